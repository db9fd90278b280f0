// The form "Who can change this name?".
import { get } from '../shared/api.js';
import { absoluteName, types } from '../shared/dns.js';
import { h } from '../shared/dom.js';
import { redraw } from '../shared/state.js';
import { t } from '../shared/text.js';
import { VIEW, typeName } from '../shared/view_records.js';
import { ruleLimits, rulePermission, ruleSubject } from './rule_text.js';

const permissionQuery = { name: '', type: 'A', error: '', answer: /** @type {API['mayBody'] | null} */ (null) };

/** The parameters of the last request; empty before the first one. */
let submitted = '';

/** @param {Event} event */
function queryPermissions(event) {
  event.preventDefault();
  Object.assign(permissionQuery, { error: '', answer: null });
  submitted = String(new URLSearchParams({ name: absoluteName(permissionQuery.name, '.'), type: permissionQuery.type }));
  loadPermissions();
}

/** Requests the answer to the last query. */
export async function loadPermissions() {
  const mine = submitted;
  if (!mine) return;

  const result = await get(`/eider/v1/may?${mine}`).then(
    (answer) => ({ answer, error: '' }),
    (e) => ({ answer: null, error: e.message }),
  );
  if (mine !== submitted) return;

  Object.assign(permissionQuery, result);
  if (result.error) submitted = '';
  redraw();
}

/** A rule that allows the change, with all of its conditions. @param {API['AccessRule']} r */
function ruleItem(r) {
  const details = [...ruleLimits(r), rulePermission(r), t.ruleNumber(r.id ?? 0)].filter(Boolean).join('; ');
  return h('li', { key: r.id }, h('b', null, ruleSubject(r)), h('span.muted', null, ` (${details})`));
}

export function permissionForm() {
  const { answer } = permissionQuery;
  const all = answer ? [...answer.people.map((p) => p.name), ...answer.tokens.map((x) => `${t.token} ${x.name}`)] : [];

  return h(
    'form.may',
    { key: 'may', onsubmit: queryPermissions },
    permissionNameField(),
    permissionTypeField(),
    h('button', null, t.show),
    h(
      'div.answer',
      { role: 'status' },
      permissionQuery.error && h('p.bad', null, permissionQuery.error),
      answer && h('p', null, t.administrators, ' ', h('b', null, all.join(', ') || t.nobody)),
      answer && h('p', null, t.byAccessRule, ' ', !answer.rules.length && h('b', null, t.nobody)),
      answer &&
        answer.rules.length > 0 &&
        h(
          'ul',
          null,
          answer.rules.map(({ rule }) => ruleItem(rule)),
        ),
    ),
  );
}

function permissionNameField() {
  return h(
    'label',
    null,
    h('span', null, t.whoCanChange),
    h('input.mono', {
      value: permissionQuery.name,
      required: true,
      placeholder: 'www.example.org',
      autocomplete: 'off',
      spellcheck: 'false',
      autocapitalize: 'off',
      oninput: (/** @type {any} */ e) => (permissionQuery.name = e.target.value),
    }),
  );
}

function permissionTypeField() {
  return h(
    'label',
    null,
    h('span', null, t.colType),
    h(
      'select.mono',
      { value: permissionQuery.type, onchange: (/** @type {any} */ e) => (permissionQuery.type = e.target.value) },
      [...types, VIEW].map((type) => h('option', { value: type }, typeName(type))),
    ),
  );
}
