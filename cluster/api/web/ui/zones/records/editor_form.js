// The form that edits a record in its table row.
import { openRuleForm } from '../../access/grant_access.js';
import { canSave, saving } from '../review/review.js';
import { ctrlKey, viewLabel } from '../../shared/components.js';
import { types, withoutDot } from '../../shared/dns.js';
import { h } from '../../shared/dom.js';
import { isAdmin } from '../../shared/rights.js';
import * as staged from '../../shared/staged.js';
import { state } from '../../shared/state.js';
import { t } from '../../shared/text.js';
import { NOTHING } from '../../shared/view_records.js';
import { zone } from '../../shared/zone.js';
import { list } from '../../views/views.js';
import { canDisable } from './disabled_records.js';
import {
  cancelEdit,
  changeInput,
  changeType,
  disableEdited,
  editing,
  fillFromPaste,
  finishEdit,
  shownComments,
  shownTTL,
  stageEdit,
  stageRemoval,
  targetOf,
  toggleMode,
} from './editor.js';
import * as fields from './fields.js';
import { recordHint } from './record_hint.js';
import { hasOwnership, views } from './record_rows.js';

/** @typedef {import('./editor.js').Editing} Editing */

/** The name and the text that a new record of each kind starts with. */
const mailExamples = {
  SPF: { name: '@', data: 'v=spf1 mx ~all' },
  DKIM: { name: 'selector._domainkey', data: 'v=DKIM1; k=rsa; p=' },
  DMARC: { name: '_dmarc', data: 'v=DMARC1; p=none' },
};

/** The field that has the error of the form. */
let invalidField = '';

/** @param {string} field @param {(value: string) => void} [change] @returns {import('../../shared/dom.js').Props} */
const fieldProps = (field, change = (value) => changeInput({ [field]: value })) => ({
  name: field,
  autocomplete: 'off',
  spellcheck: 'false',
  autocapitalize: 'off',
  readonly: editing?.busy,
  'aria-invalid': invalidField === field ? 'true' : null,
  'aria-describedby': field === 'name' ? 'full-name remark' : 'remark',
  oninput: (/** @type {any} */ e) => change(e.target.value),
});

/** The props of a field into which a zone file line can be pasted. @param {string} field @param {(value: string) => void} [change] */
const pasteProps = (field, change = (value) => changeInput({ [field]: value })) => ({
  ...fieldProps(field, change),
  onpaste: (/** @type {ClipboardEvent} */ event) => {
    const text = event.clipboardData?.getData('text') ?? '';
    const el = /** @type {HTMLInputElement} */ (event.target);
    if (el.readOnly || el.selectionStart !== 0 || el.selectionEnd !== el.value.length || !/\S\s+\S/.test(text)) return;
    event.preventDefault();
    change(text.trim());
    staged.waitFor(fillFromPaste(text, field === 'name'));
  },
});

/** Enter submits a field with several lines; Shift+Enter starts a line. @param {KeyboardEvent} e */
function submitOnEnter(e) {
  if (e.key !== 'Enter' || e.shiftKey || e.ctrlKey || e.metaKey || e.isComposing) return;
  e.preventDefault();
  /** @type {HTMLTextAreaElement} */ (e.target).form?.requestSubmit();
}

/** A space moves to the next field. @param {KeyboardEvent} e */
function nextField(e) {
  const el = /** @type {HTMLInputElement} */ (e.target);
  const after = /** @type {HTMLInputElement | null} */ (el.closest('label')?.nextElementSibling?.querySelector('input, select') ?? null);
  if (e.key !== ' ' || !after || !el.value || el.selectionStart !== el.value.length) return;
  e.preventDefault();
  after.focus();
  after.select?.();
}

/** @param {boolean} wanted */
const focusIf = (wanted) =>
  wanted
    ? (/** @type {HTMLInputElement | HTMLTextAreaElement | HTMLSelectElement} */ el) => {
        el.focus();
        if ('setSelectionRange' in el) el.setSelectionRange(el.value.length, el.value.length);
        el.closest('tr')?.scrollIntoView({ block: 'nearest' });
      }
    : undefined;

/** The input for one part of the data. @param {Editing} one @param {number} i */
function partField({ row, type, parts }, i) {
  const l = fields.layout(type);
  const value = parts?.[i] ?? '';
  const part = l?.parts[i];
  const some = fields.choices(type, i);
  const change = (/** @type {string} */ text) => changeInput({ parts: editing?.parts?.with(i, text) });
  const own = { value, title: part?.what ?? '', mounted: focusIf(i === 0 && row !== null) };
  return h(
    'label',
    { key: `${type} ${i}`, class: some ? 'some' : part?.kind === 'number' ? 'number' : '' },
    h('span', null, part?.label ?? ''),
    some
      ? h(
          'select',
          { ...fieldProps(`data${i}`, change), ...own, readonly: null },
          value in some ? null : h('option', { value }, value),
          Object.entries(some).map(([word, means]) => h('option', { value: word }, `${word}: ${means}`)),
        )
      : h('input.mono', { ...pasteProps(`data${i}`, change), ...own, onkeydown: nextField, placeholder: l?.example[i] ?? '' }),
  );
}

/** @param {Editing} one */
function dataFields(one) {
  if (one.type === NOTHING) return h('p.wide.muted', { key: 'nothing' }, t.noRecordsInView);
  if (one.parts)
    return h(
      'div.parts.wide',
      { key: 'parts' },
      one.parts.map((_, i) => partField(one, i)),
    );
  const props = {
    ...pasteProps('data'),
    value: one.data,
    placeholder: fields.exampleData(one.type),
    mounted: focusIf(one.row !== null && one.type === one.row.type),
  };
  return h(
    'label.wide',
    { key: 'data' },
    h('span', null, t.colData),
    one.type === 'TXT' ? h('textarea.mono', { ...props, rows: 3, onkeydown: submitOnEnter }) : h('input.mono', props),
  );
}

/** The names of all known views. @param {string} current is included, unless it is empty */
export const viewNames = (current) =>
  [...new Set([...list.views.map((v) => v.name), ...(state.session?.views ?? []), ...views, current])].filter(Boolean).sort();

/** @param {Editing} one @param {boolean} fixed the record cannot be renamed */
function headFields(one, fixed) {
  const { parsed } = one;
  return [
    h(
      'label',
      null,
      h('span', null, t.colName),
      h('input.mono', {
        ...pasteProps('name'),
        value: one.name,
        placeholder: '@',
        title: t.ownerHint,
        disabled: fixed,
        mounted: focusIf(!one.row),
      }),
    ),
    typeField(one, fixed),
    h('label', null, h('span', null, t.colTTL), h('input.mono', { ...fieldProps('ttl'), value: shownTTL(one) })),
    h('p.mono', { id: 'full-name', key: 'full name' }, parsed?.name && withoutDot(parsed.readable_name), viewLabel(parsed?.view ?? '')),
  ];
}

/** @param {Editing} one @param {boolean} fixed */
function typeField(one, fixed) {
  const some = one.view ? [...types.filter((type) => type !== 'DS'), NOTHING] : types; // DS records cannot depend on the view
  const offered = some.includes(one.type) ? some : [one.type, ...some];

  return h(
    'label',
    null,
    h('span', null, t.colType),
    h(
      'select.mono',
      { ...fieldProps('type', changeType), value: one.type, disabled: fixed, readonly: null },
      offered.map((type) => h('option', { value: type }, type)),
    ),
  );
}

/** The view, the comments and the lease. @param {Editing} one @param {boolean} fixed */
function attributeFields(one, fixed) {
  const comments = shownComments(one);
  return h(
    'div.parts.attributes',
    { key: 'attributes' },
    viewField(one, fixed),
    h(
      'label.note',
      { key: 'note' },
      h('span', null, t.comment),
      h('textarea', { ...fieldProps('comments'), value: comments, rows: comments.split('\n').length, onkeydown: submitOnEnter }),
    ),
    !fixed && leaseField(one),
  );
}

/** @param {Editing} one */
function leaseField(one) {
  const isLeased = one.row && staged.predecessorOf(zone.apex, one.row.set, one.row.key)?.ownership.expires;
  return h(
    'label.lease',
    { key: 'lease' },
    h('span', null, t.expiresAfter),
    h('input.mono', {
      ...fieldProps('expires'),
      value: one.expires,
      title: t.expiresAfterHow,
      placeholder: isLeased ? t.leaseStays : 'never',
    }),
  );
}

/** The choice of a view, if there is any. @param {Editing} one @param {boolean} fixed */
function viewField(one, fixed) {
  const shownView = targetOf(one).view; // the name can select it
  const whom = fixed || !(isAdmin() || state.session?.views) ? [] : viewNames(shownView);
  if (!whom.length) return false;

  const changeView = (/** @type {string} */ view) => {
    if (!view && one.type === NOTHING) changeType('A');
    changeInput({ view });
  };
  return h(
    'label.whom',
    { key: 'whom' },
    h('span', null, t.forWhom),
    h(
      'select',
      { ...fieldProps('view', changeView), value: shownView, disabled: shownView !== one.view, readonly: null },
      h('option', { value: '' }, t.everybody),
      whom.map((view) => h('option', { value: view }, t.inView(view))),
    ),
  );
}

/** A button that fills the form with an example. @param {[string, {name: string, data: string}]} example */
const exampleButton = ([kind, { name, data }]) =>
  h(
    'button.quiet',
    {
      key: kind,
      type: 'button',
      title: t.mailExamples[kind],
      onclick: () => {
        changeInput({ name: editing?.name || name, data });
        /** @type {HTMLElement | null} */ (document.querySelector('.fields [name=data]'))?.focus();
      },
    },
    kind,
  );

/** @param {Editing} one @param {boolean} fixed */
const buttons = ({ row, type, data, parts }, fixed) =>
  h(
    'div.acts',
    null,
    canSave() &&
      h(
        'button',
        { key: 'save', type: 'button', title: t.saveNowHow, onclick: (/** @type {Event} */ e) => stageEdit(e, true) },
        t.saveNow,
        h('kbd', { 'aria-hidden': 'true' }, `${ctrlKey} \u23ce`),
      ),
    h(
      'button.primary',
      { key: 'stage', title: t.stageHow, disabled: saving },
      row ? t.stageEdit : t.stageNew,
      h('kbd', { 'aria-hidden': 'true' }, '\u23ce'),
    ),
    h('button', { type: 'button', onclick: () => finishEdit() }, t.cancel),
    fields.layout(type) && h('button.quiet', { key: 'turn', type: 'button', onclick: toggleMode }, parts ? t.inText : t.inFields),
    !row && type === 'TXT' && !data && Object.entries(mailExamples).map(exampleButton),
    row &&
      !fixed &&
      h(
        'button.danger',
        {
          type: 'button',
          onclick: () => {
            stageRemoval(row);
            finishEdit();
          },
        },
        t.removeButton,
      ),
    row && canDisable(row) && h('button.quiet', { key: 'disable', type: 'button', onclick: disableEdited }, t.disable),
    row && !fixed && isAdmin() && h('button.quiet', { type: 'button', onclick: () => openRuleForm(zone.apex, row.set) }, t.grantAccess),
  );

/** @param {KeyboardEvent} e */
function onKey(e) {
  if (e.key === 'Escape') cancelEdit();
  else if (e.key === 'Enter' && (e.ctrlKey || e.metaKey) && canSave()) stageEdit(e, true);
  else return;
  e.preventDefault();
  e.stopPropagation();
}

/** The table row with the form. @param {number} [i] row number in the table */
export function editorRow(i) {
  if (!editing) return null;
  const { row, parts, type } = editing;
  const fixed = row?.set.type === 'SOA';
  const hint = recordHint(editing, targetOf(editing));
  invalidField = hint.at ?? '';
  return h(
    'tr.editing',
    { key: `form ${row?.id}`, role: 'row', 'data-row': i },
    h(
      'td',
      { colspan: hasOwnership ? 7 : 6, role: 'cell' },
      h(
        'form.fields',
        { class: parts || type === 'TXT' ? 'apart' : '', 'aria-busy': editing.busy && 'true', onsubmit: stageEdit, onkeydown: onKey },
        headFields(editing, fixed),
        dataFields(editing),
        h('p', { id: 'remark', key: 'remark', class: hint.severity, 'aria-live': 'polite' }, hint.text),
        attributeFields(editing, fixed),
        buttons(editing, fixed),
      ),
    ),
  );
}
