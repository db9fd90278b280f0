// The form that shows which answer a client gets, and why.
import { refusingRules } from '../lookup/lookup.js';
import { get } from '../shared/api.js';
import { row, table } from '../shared/components.js';
import { displayName, shortTTL } from '../shared/dns.js';
import { h } from '../shared/dom.js';
import { unescapeBytes } from '../shared/idna.js';
import { redraw } from '../shared/state.js';
import { t } from '../shared/text.js';
import { withPlaceNames } from './countries.js';

/**
 * @typedef {API['Explained']} Explanation
 */

const query = { name: '', from: '', at: '', error: '', answer: /** @type {Explanation | null} */ (null) };

/** The parameters of the last request; empty before the first one. */
let submitted = '';

/** @param {Event} event */
function submit(event) {
  event.preventDefault();
  Object.assign(query, { at: '', error: '', answer: null });
  submitted = String(new URLSearchParams({ name: query.name.trim(), from: query.from.trim() }));
  loadExplanation();
}

/** Requests the answer to the last query. */
export async function loadExplanation() {
  const mine = submitted;
  if (!mine) return;

  const result = await get(`/eider/v1/explain?${mine}`).then(
    (answer) => ({ answer, at: '', error: '' }),
    (e) => ({ answer: null, at: e.field || 'name', error: e.message }),
  );
  if (mine !== submitted) return;

  Object.assign(query, result);
  if (result.error) submitted = '';
  redraw();
}

/** @param {'name' | 'from'} name @param {string} label @param {string} placeholder */
const field = (name, label, placeholder) =>
  h(
    'label',
    { key: name },
    h('span', null, label),
    h('input.mono', {
      name,
      value: query[name],
      required: true,
      placeholder,
      autocomplete: 'off',
      spellcheck: 'false',
      autocapitalize: 'off',
      'aria-invalid': query.at === name ? 'true' : null,
      'aria-describedby': 'explained',
      oninput: (/** @type {any} */ e) => (query[name] = e.target.value),
    }),
  );

/** @param {Explanation} e */
const rows = (e) =>
  e.answers.flatMap((a) =>
    a.records.length
      ? a.records.map((r, i) =>
          row(
            { key: `${a.type} ${i}` },
            displayName(r.owner),
            h('span.mono', null, r.type),
            h('span.mono', null, shortTTL(r.ttl)),
            h('span.mono', null, unescapeBytes(r.rdata)),
            r.why,
          ),
        )
      : [row({ key: a.type }, displayName(e.name), h('span.mono', null, a.type), '', t.outcomes[a.outcome] ?? a.outcome, '')],
  );

export function explainForm() {
  const { answer: e, error } = query;
  return h(
    'form.may.client',
    { key: 'explain', onsubmit: submit },
    field('name', t.explainName, 'www.example.org'),
    field('from', t.explainClient, '10.1.2.3'),
    h('button', null, t.show),
    h(
      'div.answer',
      { id: 'explained', role: 'status' },
      error && h('p.bad', null, error),
      e && h('p', null, e.view ? t.matchesView(e.from, e.view, withPlaceNames(e.because)) : t.matchesNoView(e.from)),
      e?.refusal && refusingRules(e.refusal),
      e && table('explained', t.answersOf(displayName(e.name)), [t.colName, t.colType, t.colTTL, t.colData, t.explanation], rows(e)),
    ),
  );
}
