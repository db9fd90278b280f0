// The search for records in all zones, and bulk changes of its results.
import { stageAndReview } from './review/review.js';
import { canonicalAddress, hasAddress, hasAddressLabels } from '../shared/addresses.js';
import { get } from '../shared/api.js';
import { tableHead, viewLabel, loadError, badge, wrapName } from '../shared/components.js';
import { displayName, relativeName, shortTTL } from '../shared/dns.js';
import { h } from '../shared/dom.js';
import { unescapeBytes } from '../shared/idna.js';
import { zoneLink } from '../shared/links.js';
import { LongTable, spacer } from '../shared/long_table.js';
import { longText } from '../shared/long_text.js';
import { ownershipCell, ownershipOf } from '../shared/owners.js';
import { afterProgress } from '../shared/progress.js';
import { mayChange } from '../shared/rights.js';
import { searchable } from '../shared/search_text.js';
import * as staged from '../shared/staged.js';
import { stageParsed } from '../shared/staged_records.js';
import { redraw, announce } from '../shared/state.js';
import { number, t } from '../shared/text.js';
import { editableData, parseFields, parseSeconds } from '../shared/typed.js';
import { VIEW, parseRecord, formatRecord, recordKey } from '../shared/view_records.js';
import { isPlaceholder } from '../shared/zone.js';

/**
 * @typedef {API['foundRRset']} FoundRRset
 * @typedef {{set: FoundRRset, i: number, isDisabled: boolean, id: string, one: import('../shared/view_records.js').DisplayRecord}} Hit
 */

export const results = {
  q: '',
  /** Set if the search is for a view, such as @office. */
  view: '',
  /** @type {Hit[]} */
  hits: [],
  done: true,
  error: '',
};
const edit = { picked: /** @type {Set<string>} */ (new Set()), from: '', to: '', ttl: '', at: '', error: '' };
const longTable = new LongTable(redraw);
addEventListener('scroll', () => longTable.onScroll(), { passive: true });
export const measureTable = () => longTable.measureRows();
let reading = 0;
let loading = false;
/** A change arrived while the results were loading. */
let outdated = false;

/** Searches all records, page by page. The text needs at least two characters. @param {string} text */
export async function searchRecords(text) {
  const q = text.trim();
  const view = /^@([\w-]+)$/.exec(q)?.[1].toLowerCase() ?? '';
  Object.assign(results, { q, view, hits: [], done: q.length < 2, error: '' });
  Object.assign(edit, { from: view ? '' : q, to: '', ttl: '', error: '' });
  edit.picked.clear();
  longTable.heights = [];
  redraw();
  await loadResults();
}

/** Repeats the search after a change. The results, the selection and the form stay until it is complete. */
export async function refreshResults() {
  if (loading)
    outdated = true; // restarting would never finish while changes keep arriving
  else await loadResults();
}

async function loadResults() {
  const mine = ++reading;
  const { q, view, done: isRefresh } = results;
  [loading, outdated] = [q.length >= 2, false];

  /** @type {Hit[]} */
  let hits = [];
  try {
    const filter = new URLSearchParams(view ? { type: VIEW, q: `${view} *` } : { q });
    for (let after = ''; loading;) {
      const got = await get(`/eider/v1/rrsets?details=1&limit=2000&${filter}&after=${encodeURIComponent(after)}`);
      if (mine !== reading) return;

      hits = hits.concat(got.rrsets.filter((set) => !(set.secondary && isPlaceholder(set))).flatMap(hitsOf));
      after = got.next ?? '';
      loading = Boolean(after);
      if (!isRefresh || !loading) Object.assign(results, { hits, done: !loading, error: '' });
      redraw();
    }
  } catch (e) {
    if (mine !== reading) return;
    loading = false;
    Object.assign(results, { done: true, error: /** @type {Error} */ (e).message });
    redraw();
  }

  if (outdated) await loadResults();
}

/** The matching records of an RRset: all of them if its name matches. @param {FoundRRset} set @returns {Hit[]} */
function hitsOf(set) {
  const q = results.q.toLowerCase();
  const all = [...set.records, ...(set.disabled ?? [])].map((record, i) => ({
    set,
    i,
    isDisabled: i >= set.records.length,
    id: `${set.zone} ${set.name} ${set.type} ${record}`,
    one: parseRecord(set, record),
  }));
  if (results.view) return all.filter((hit) => hit.one.view === results.view);
  const address = canonicalAddress(q);
  if (address) return all.filter(({ one }) => hasAddress(one.data, address) || hasAddressLabels(set.name, address));
  return /[*?]/.test(q) || [set.name, ...staged.commentTexts(set)].some((text) => searchable(text).includes(q))
    ? all
    : all.filter(({ one }) => searchable(`${one.data} ${one.view}`).includes(q));
}

/** Whether the user can change the record here. @param {Hit} hit */
const isEditable = (hit) => mayChange(hit.set) && !hit.set.secondary && !hit.isDisabled && hit.set.type !== 'SOA';

/** A record after the staged changes, with its data as a form shows it; null if it is removed. @param {Hit} hit */
function stagedRecord({ set, i }) {
  const record = staged.stagedValue(set.zone, set, set.records[i]);
  return record === null ? null : { ...parseRecord(staged.entryOf(set.zone, set) ?? set, record), text: editableData(set, record) };
}

/** @param {Hit} hit */
const keyOf = ({ set, i }) => recordKey(set, set.records[i]);

/** Stages a change of each record, in addition to earlier ones. @param {Hit[]} hits @param {(hit: Hit, at: number) => void} stage */
function stageHits(hits, stage) {
  hits.forEach(stage);
  announce(t.stagedIn(hits.length, new Set(hits.map((hit) => hit.set.zone)).size));
  edit.picked.clear();
  redraw();
}

/** @param {Hit[]} hits @param {number | null} ttl null removes the records */
function changeHits(hits, ttl) {
  const stage = (/** @type {Hit} */ hit) => {
    const one = stagedRecord(hit);
    const now = one && ttl !== null ? formatRecord({ ...one, ttl }) : null;
    if (one) staged.stage(hit.set.zone, hit.set, hit.set, keyOf(hit), now && now.record, now?.ttl);
  };
  return afterProgress(hits.length, () => stageHits(hits, stage));
}

/** @param {Hit[]} hits */
const setTTL = (hits) => stageAndReview(() => parseSeconds(edit.ttl).then((seconds) => changeHits(hits, seconds), showError('ttl')));

/** @param {string} at name of the field */
const showError = (at) => (/** @type {Error} */ e) => {
  Object.assign(edit, { at, error: e.message });
  redraw();
};

/** The records of hits after the staged changes, as the server parses them. @param {Hit[]} hits */
const fieldsOf = (hits) =>
  hits.map((hit) => {
    const { set, one } = hit;
    return { zone: set.zone, name: set.name, view: one.view, type: one.type, data: stagedRecord(hit)?.text ?? '' };
  });

/** Stages the replacement in the records that match, if the server accepts all new data. @param {Hit[]} picked */
async function replaceInHits(picked) {
  try {
    const all = await parseFields(fieldsOf(picked), { old: edit.from, new: edit.to });
    const hits = picked.filter((_, at) => all[at].replaced);
    const parsed = all.filter((one) => one.replaced);
    if (!hits.length) throw new Error(t.nothingToReplace);

    const bad = parsed.findIndex((one) => one.error);
    if (bad >= 0) throw new Error(`${displayName(hits[bad].set.name)} ${hits[bad].one.type}: ${parsed[bad].error?.text}`);
    stageHits(hits, (hit, at) => stageParsed(parsed[at], hit.set, keyOf(hit)));
  } catch (e) {
    showError('to')(/** @type {Error} */ (e));
  }
}

/** The records and zones that the replacement would change, for the text and the records in `key`. */
const matches = { key: '', records: 0, zones: 0, isCounting: false };

/** The count that the form lacks. @type {{key: string, old: string, fields: import('../shared/typed.js').Fields[]} | null} */
let missingCount = null;

/** Returns the matches among the selected records, or null until the server has counted them. @param {Hit[]} picked */
function knownMatches(picked) {
  const fields = fieldsOf(picked);
  const key = JSON.stringify([edit.from, fields]);
  missingCount = key === matches.key ? null : { key, old: edit.from, fields };
  return missingCount ? null : matches;
}

export async function countMatchesIfDue() {
  if (!missingCount || matches.isCounting) return;

  const { key, old, fields } = missingCount;
  matches.isCounting = true;
  const parsed = await parseFields(fields, { old, new: old }).catch(() => []); // submitting the form shows the error

  const zones = parsed.filter((one) => one.replaced).map((one) => one.zone);
  Object.assign(matches, { key, records: zones.length, zones: new Set(zones).size, isCounting: false });
  missingCount = null;
  redraw();
}

/**
 * @param {'from' | 'to' | 'ttl'} name
 * @param {string} label
 * @param {import('../shared/dom.js').Props} [props]
 */
const field = (name, label, props) =>
  h(
    'label',
    { key: name },
    h('span', null, label),
    h('input.mono', {
      name,
      value: edit[name],
      autocomplete: 'off',
      spellcheck: 'false',
      'aria-invalid': edit.error && edit.at === name ? 'true' : null,
      ...props,
      oninput: (/** @type {any} */ e) => {
        Object.assign(edit, { [name]: e.target.value, error: '' });
        redraw();
      },
    }),
  );

/**
 * Each action has a form of its own, so that Enter in a field runs the action of that field.
 * @param {() => void} run
 * @param {...import('../shared/dom.js').Kid} controls
 */
function actionForm(run, ...controls) {
  const onsubmit = (/** @type {Event} */ e) => {
    e.preventDefault();
    run();
  };
  return h('form', { onsubmit }, controls);
}

/** @param {Hit[]} picked */
function bulkForm(picked) {
  const isComplete = Boolean(edit.from.trim() && edit.to.trim()) && edit.to !== edit.from;
  const counted = isComplete ? knownMatches(picked) : null;
  return h(
    'div.everywhere',
    { key: 'bulk' },
    h('b', { key: 'n', role: 'status' }, t.selected(picked.length)),
    actionForm(
      () => stageAndReview(() => replaceInHits(picked)),
      field('from', t.replaceFrom),
      field('to', t.replaceTo),
      h('button.primary', { disabled: !isComplete }, t.replaceIn(counted?.records ?? 0, counted?.zones ?? 0)),
    ),
    actionForm(() => setTTL(picked), field('ttl', t.colTTL, { placeholder: '5m' }), h('button', { disabled: !edit.ttl.trim() }, t.setTTL)),
    h('button.danger', { key: 'gone', type: 'button', onclick: () => stageAndReview(() => changeHits(picked, null)) }, t.removeButton),
    edit.error && h('p.bad', { key: 'error', role: 'alert' }, edit.error),
  );
}

/** @param {Hit} hit @param {number} at */
function hitRow(hit, at) {
  const { set, i, id, one } = hit;
  const name = displayName(set.name);

  return h(
    'tr.first',
    { key: id, role: 'row', 'data-row': at, 'aria-rowindex': at + 2 },
    h('td.pick', { role: 'cell' }, isEditable(hit) && hitCheckbox(hit, name)),
    h(
      'th',
      { role: 'rowheader', scope: 'row' },
      h('a', { href: `${zoneLink(set.zone)}?${encodeURIComponent(relativeName(set.name, set.zone))}` }, wrapName(name)),
    ),
    h('td.mono.type', { role: 'cell' }, one.type),
    h('td.mono', { role: 'cell' }, shortTTL(one.ttl)),
    h(
      'td.mono.data',
      { role: 'cell' },
      longText(unescapeBytes(one.data), id),
      hit.isDisabled && badge(t.disabledMark, 'off'),
      viewLabel(one.view),
      h('span.ownership', null, ownershipCell(ownershipOf(set, hit.isDisabled ? one.data : set.records[i]))),
      !hit.isDisabled && staged.entryOf(set.zone, set) && h('em', null, t.isStaged),
      i === 0 && staged.commentTexts(set).map((text, n) => h('small.annotation', { key: `comment ${n}` }, text)),
    ),
  );
}

/** @param {Hit} hit @param {string} name as displayed */
function hitCheckbox({ id, one }, name) {
  return h('input', {
    type: 'checkbox',
    'aria-label': t.select(`${name} ${one.type}${one.view && `, ${t.inView(one.view)}`}`),
    checked: edit.picked.has(id),
    onchange: (/** @type {any} */ e) => {
      if (e.target.checked) edit.picked.add(id);
      else edit.picked.delete(id);
      redraw();
    },
  });
}

/** The search results and the form for bulk changes. */
export function resultsSection() {
  const { hits, done, error } = results;
  if (!hits.length && (done || results.q.length < 2) && !error) return null;

  const editable = hits.filter(isEditable);
  const picked = editable.filter((hit) => edit.picked.has(hit.id));
  const { from, to, above, below } = longTable.visibleRange(hits.length);

  return h(
    'section',
    { key: 'found' },
    h('h2', null, t.recordsFound),
    h('p.muted', { role: 'status' }, t.foundIn(number(hits.length), new Set(hits.map((hit) => hit.set.zone)).size, !done)),
    loadError(error),
    picked.length > 0 && bulkForm(picked),
    hits.length > 0 &&
      h(
        'table.list.found',
        {
          role: 'table',
          'aria-label': t.recordsFound,
          'aria-rowcount': hits.length + 1,
          mounted: (/** @type {HTMLElement} */ el) => (longTable.table = el),
        },
        tableHead([t.colName, t.colType, t.colTTL, t.colData], selectAllCheckbox(editable, picked)),
        spacer('above', above),
        h(
          'tbody',
          { key: 'rows', role: 'rowgroup' },
          hits.slice(from, to).map((hit, i) => hitRow(hit, from + i)),
        ),
        spacer('below', below),
      ),
  );
}

/** @param {Hit[]} editable @param {Hit[]} picked those of them that are selected */
function selectAllCheckbox(editable, picked) {
  const onchange = (/** @type {any} */ e) => {
    const chosen = e.target.checked ? editable : [];
    afterProgress(chosen.length, () => {
      edit.picked = new Set(chosen.map((hit) => hit.id));
      redraw();
    });
  };

  return h('input', {
    type: 'checkbox',
    'aria-label': t.selectAll,
    checked: editable.length > 0 && picked.length === editable.length,
    indeterminate: picked.length > 0 && picked.length < editable.length,
    disabled: !editable.length,
    onchange,
  });
}
