// The records page of a zone.
import { problemText, problemsOf } from '../../cluster/overview/problems.js';
import { saving, stageAndReview } from '../review/review.js';
import { requestJSON } from '../../shared/api.js';
import { emptyState, viewLabel, searchField, iconButton, loadError, badge, wrapName } from '../../shared/components.js';
import { displayName, relativeName, shortTTL } from '../../shared/dns.js';
import { h } from '../../shared/dom.js';
import { icon } from '../../shared/icons.js';
import { asciiIfDifferent, toUnicode, unescapeBytes } from '../../shared/idna.js';
import { zoneLink } from '../../shared/links.js';
import { LongTable, spacer } from '../../shared/long_table.js';
import { longText } from '../../shared/long_text.js';
import { ownershipCell, reloadIfExpired } from '../../shared/owners.js';
import { afterProgress } from '../../shared/progress.js';
import { isAdmin, isRestricted, mayChange } from '../../shared/rights.js';
import * as staged from '../../shared/staged.js';
import { redraw, redrawNow } from '../../shared/state.js';
import { capitalize, t } from '../../shared/text.js';
import { parseSeconds } from '../../shared/typed.js';
import { NOTHING, formatRecord } from '../../shared/view_records.js';
import { zone } from '../../shared/zone.js';
import { load } from '../../views/views.js';
import { openImport } from '../import.js';
import { disabledActions } from './disabled_records.js';
import { startEdit, editing, discardEdit, editorPosition, describeRow, stageRemoval, setRevealRow } from './editor.js';
import { editorRow } from './editor_form.js';
import { loadLayouts } from './fields.js';
import { noView, findRows, hasOwnership, total, types, views, zoneHasOwnership, longestName } from './record_rows.js';
import { moveBetweenRows } from './row_keys.js';
import { openTextEditor as openText } from './text_editor.js';

/** @typedef {import('./record_rows.js').Row} Row */

const noFilter = { find: '', type: '', whom: '', onlyOwn: false };
const view = {
  ...noFilter,
  sort: /** @type {import('./record_rows.js').Column} */ ('name'),
  descending: false,
  /** The row where a range starts. */ anchor: '',
  ttl: '',
  ttlError: '',
  refreshStatus: '',
  doing: '',
  picked: /** @type {Set<string>} */ (new Set()),
  /** Incremented when the selection changes. */ picks: 0,
};
/** The filter of the shown rows. In a large zone, it follows the controls once progress is shown. */
let applied = { ...view };
const usualNameLength = 16; // characters that fit into the column
const toolbarHeight = 56; // px, as in records.css
const longTable = new LongTable(redraw);
addEventListener(
  'scroll',
  () => {
    longTable.onScroll();
    markPinned();
  },
  { passive: true },
);
addEventListener('resize', () => longTable.onScroll(), { passive: true });

setRevealRow((id) => {
  const position = () => currentRows().findIndex((row) => row.id === id);
  // The search never hides staged records.
  if (position() < 0 && (view.type || view.whom)) applied = { ...Object.assign(view, { type: '', whom: '' }) };
  if (position() >= 0) longTable.scrollToRow(position(), redrawNow);
});

const currentRows = () => findRows(applied);

export function reloadIfDue() {
  if (!hasOwnership) return;

  const rows = currentRows();
  const { from, to } = longTable.visibleRange(rows.length);
  reloadIfExpired(rows.slice(from, to));
}

/** Resets the page. @param {string} find search text */
export function reset(find) {
  discardEdit();
  loadLayouts();
  if (isAdmin()) load(); // users and keys for access rules
  Object.assign(view, noFilter, { find, sort: 'name', descending: false, anchor: '', ttl: '', ttlError: '', refreshStatus: '' });
  view.picked.clear();
  view.picks++;
  applied = { ...view };
  longTable.heights = [];
}

/** Requests a zone transfer from the primaries and shows the result. */
async function refreshZone() {
  view.refreshStatus = t.loading;
  redraw();
  try {
    await requestJSON('PUT', `/api/v1/servers/localhost/zones/${encodeURIComponent(zone.apex)}/axfr-retrieve`);
    view.refreshStatus = t.refreshRequested;
  } catch (e) {
    view.refreshStatus = /** @type {Error} */ (e).message;
  }
  redraw();
}

/** @param {Partial<import('./record_rows.js').Filter>} only filters to change */
function setFilter(only) {
  Object.assign(view, only);
  afterProgress(total, () => {
    applied = { ...view };
    longTable.heights = [];
    const top = longTable.table?.getBoundingClientRect().top ?? 0;
    if (top < 0) scrollBy(0, top - toolbarHeight); // the first rows of the new list
    redraw();
  });
}

/** @param {import('../../shared/state.js').RRset} [set] default: any RRset */
const mayEdit = (set) => !zone.secondary && mayChange(set);

/** @param {Row} row */
const pickable = (row) => row.set.type !== 'SOA' && !row.isDisabled && mayEdit(row.set);

let last = { rows: /** @type {Row[]} */ ([]), picks: -1, picked: /** @type {Row[]} */ ([]), all: false };
/** The selected rows, and whether all are selected. The result is cached. @param {Row[]} rows */
function selected(rows) {
  if (last.rows !== rows || last.picks !== view.picks) {
    const picked = view.picked.size ? rows.filter((r) => view.picked.has(r.id)) : [];
    last = { rows, picks: view.picks, picked, all: picked.length > 0 && rows.every((r) => view.picked.has(r.id) || !pickable(r)) };
  }
  return last;
}

/** Whether the table is filtered. */
const isFiltered = () => Boolean(applied.find || applied.type || applied.whom || applied.onlyOwn);

/** @param {'type' | 'whom'} name @param {string} label @param {string[][]} options */
const filter = (name, label, options) =>
  h(
    'label.filter',
    { key: name },
    h('span.sr', null, label),
    h(
      'select',
      { value: view[name], onchange: (/** @type {any} */ e) => setFilter({ [name]: e.target.value }) },
      options.map(([value, text]) => h('option', { value }, text)),
    ),
  );

/** @param {Row[]} rows */
function toolbar(rows) {
  const { picked } = selected(rows);
  const name = h('b.zone-name', { key: 'zone', 'aria-hidden': 'true' }, displayName(zone.apex));
  if (picked.length) return h('div.tools.sticky', { key: 'tools' }, name, bulkActions(picked));

  return h(
    'div.tools.sticky',
    { key: 'tools' },
    name,
    searchField(zoneHasOwnership ? t.recordsFindOwner : t.recordsFind, view.find, (find) => setFilter({ find })),
    filter('type', t.typeFilter, [['', t.allTypes], ...types.map((type) => [type, type])]),
    (views.length > 0 || view.whom) &&
      filter('whom', t.viewFilter, [
        ['', t.allViews],
        [noView, t.forEverybody],
        ...views.map((name) => [name, capitalize(t.inView(name))]),
      ]),
    isRestricted() && mayEdit() && onlyOwnCheckbox(),
    h('p.count', { role: 'status' }, t.recordsCount(isFiltered() ? rows.length : total, !zone.done)),
    mayEdit() && isAdmin() && textEditorButton(rows),
    mayEdit() &&
      h('button', { type: 'button', id: 'add', class: editing ? '' : 'primary', onclick: () => startEdit(null) }, icon('add'), t.addRecord),
  );
}

function onlyOwnCheckbox() {
  return h(
    'label.check',
    { key: 'own' },
    h('input', {
      type: 'checkbox',
      name: 'own',
      checked: view.onlyOwn,
      onchange: (/** @type {any} */ e) => setFilter({ onlyOwn: e.target.checked }),
    }),
    t.onlyOwn,
  );
}

/** @param {Row[]} rows */
function textEditorButton(rows) {
  const open = () =>
    openText(
      rows.filter((row) => !row.isDisabled),
      isFiltered(),
    );
  return h('button.quiet.text', { type: 'button', onclick: open }, t.asText);
}

/**
 * Stages changes of many rows in batches, so the page stays responsive.
 * @param {Row[]} rows
 * @param {number | null} ttl null removes the records
 * @param {(done: number) => void} shown is called with the progress
 */
async function stageAll(rows, ttl, shown) {
  const { apex } = zone;
  staged.setBatching(true);
  for (let i = 0; i < rows.length && zone.apex === apex;) {
    for (const end = performance.now() + 16; i < rows.length && performance.now() < end; i++) {
      const row = rows[i];
      const one = ttl === null || row.now === null ? null : formatRecord({ ...row, ttl, data: row.now });
      if (one || ttl === null) staged.stage(apex, row.set, row.set, row.key, one && one.record, one?.ttl);
    }
    shown(i);
    if (i < rows.length) await new Promise((next) => setTimeout(next));
  }
  staged.setBatching(false);
}

/** @param {Row[]} picked */
function bulkActions(picked) {
  const setTTL = (/** @type {Event} */ e) => {
    e.preventDefault();
    if (view.ttl.trim()) stageBulkEdit(picked, view.ttl);
  };
  const cancel = () => {
    endBulkEdit();
    redraw();
  };

  return h(
    'form.bulk',
    { onsubmit: setTTL },
    h('b', { role: 'status' }, view.doing || t.selected(picked.length)),
    bulkTTLField(),
    h('button', { disabled: !view.ttl.trim() }, t.setTTL),
    h('button.danger', { type: 'button', onclick: () => stageBulkEdit(picked, null) }, t.removeButton),
    h('button.quiet', { type: 'button', onclick: cancel }, t.clearPicked),
    view.ttlError && h('small.bad', { role: 'alert' }, view.ttlError),
  );
}

function bulkTTLField() {
  return h(
    'label',
    null,
    t.colTTL,
    h('input.mono', {
      value: view.ttl,
      placeholder: '5m',
      'aria-invalid': view.ttlError ? 'true' : null,
      autocomplete: 'off',
      oninput: (/** @type {any} */ e) => {
        Object.assign(view, { ttl: e.target.value, ttlError: '' });
        redraw();
      },
    }),
  );
}

/** Stages a new TTL for the rows. @param {Row[]} rows @param {string | null} typedTTL null removes the records */
function stageBulkEdit(rows, typedTTL) {
  if (view.doing || saving) return;

  stageAndReview(async () => {
    const { apex } = zone;
    const ttl = typedTTL === null ? null : await parseSeconds(typedTTL).catch((e) => void (view.ttlError = e.message));
    if (ttl === undefined || zone.apex !== apex) return redraw();

    await stageAll(rows, ttl, (n) => {
      view.doing = t.doneOf(n, rows.length);
      redraw();
    });
    endBulkEdit();
    redraw();
  });
}

/** Clears the selection and the form for it. */
function endBulkEdit() {
  view.picked.clear();
  view.picks++;
  view.ttl = view.ttlError = view.doing = '';
}

/** Selects or deselects a row; with Shift, all rows since the previous click. @param {number} at @param {MouseEvent} event */
function selectRow(at, event) {
  const rows = currentRows();
  const anchor = event.shiftKey ? rows.findIndex((row) => row.id === view.anchor) : -1;
  const from = anchor < 0 ? at : anchor;
  for (const row of rows.slice(Math.min(from, at), Math.max(from, at) + 1).filter(pickable)) {
    if (/** @type {HTMLInputElement} */ (event.target).checked) view.picked.add(row.id);
    else view.picked.delete(row.id);
  }
  view.anchor = rows[at].id;
  view.picks++;
  redraw();
}

/** @param {Row} row @param {number} at */
function recordRow(row, at) {
  const what = describeRow(row);
  const { isDisabled } = row;

  return h(
    'tr',
    {
      key: row.id,
      role: 'row',
      class: `${row.how} ${isDisabled ? 'disabled' : ''} ${row.first ? 'first' : ''} ${row.last ? 'last' : ''}`,
      'data-row': at,
      'aria-rowindex': at + 2,
    },
    selectionCell(row, at, what),
    h(
      'th',
      { role: 'rowheader', scope: 'row' },
      wrapName(toUnicode(row.name)),
      row.first && asciiIfDifferent(row.name) && h('small.mono', null, ' ', wrapName(row.name)),
    ),
    h('td.type.mono', { role: 'cell' }, row.type),
    ttlCell(row),
    dataCell(row),
    hasOwnership && ownerCell(row),
    h('td.do', { role: 'cell' }, historyButton(row, what), editButtons(row, what)),
  );
}

/** @param {Row} row @param {number} at @param {string} what describes the row */
function selectionCell(row, at, what) {
  return h(
    'td.pick',
    { role: 'cell' },
    pickable(row) &&
      h('input', {
        type: 'checkbox',
        'aria-label': t.select(what),
        checked: view.picked.has(row.id),
        onclick: (/** @type {MouseEvent} */ e) => selectRow(at, e),
      }),
  );
}

/** @param {Row} row */
function ttlCell(row) {
  return h(
    'td.ttl.mono',
    { role: 'cell' },
    row.how === 'edited' && row.ttl !== row.hadTTL && h('del', null, shortTTL(row.hadTTL)),
    shortTTL(row.how === 'removed' ? row.hadTTL : row.ttl),
  );
}

/** @param {Row} row */
function ownerCell(row) {
  return h(
    'td.owner',
    { key: 'owner', role: 'cell' },
    row.ownership?.owned_by && h('span.unit', null, `${t.colOwner} `),
    ownershipCell(row.ownership),
  );
}

/** @param {Row} row */
function dataCell(row) {
  return h(
    'td.data.mono',
    { role: 'cell' },
    row.was !== null && row.was !== row.now && h('del', null, longText(unescapeBytes(row.was), `${row.id} was`)),
    row.type === NOTHING && row.how !== 'removed' ? h('i', null, t.noRecordsInView) : longText(unescapeBytes(row.now ?? ''), row.id),
    row.isDisabled && badge(t.disabledMark, 'off'),
    viewLabel(row.view),
    row.how && h('em', null, t.stagedMarks[row.how]),
    row.comments.map((text, i) => h('small.annotation', { key: `comment ${i}` }, text)),
    row.set.answered && !row.how && h('small.annotation', { key: 'answered' }, t.answeredNow(row.set.answered)),
  );
}

/** @param {Row} row @param {string} what describes the row */
function historyButton(row, what) {
  if (row.how === 'added' || row.isDisabled) return false;

  const showHistory = () =>
    (location.hash = `${zoneLink(zone.apex)}/history?${encodeURIComponent(`${relativeName(row.set.name, zone.apex)} ${row.set.type}`)}`);
  return iconButton('history', t.whoChangedRecord(what), showHistory, { key: 'history' });
}

/** @param {Row} row @param {string} what describes the row */
function editButtons(row, what) {
  if (!mayEdit(row.set)) return false;
  if (row.isDisabled) return disabledActions(row);

  const entry = row.how && staged.entryOf(zone.apex, row.set);
  const fixed = row.set.type === 'SOA';
  return [
    entry && iconButton('undo', t.undo(what), () => staged.unstage(entry, row.key), { key: 'undo' }),
    row.how !== 'removed' && iconButton('edit', t.edit(what), () => startEdit(row), { key: 'edit', 'data-edit': row.id }),
    !row.how && !fixed && iconButton('remove', t.remove(what), () => stageRemoval(row), { key: 'remove' }),
  ];
}

/** @param {import('./record_rows.js').Column} sort @param {string} title */
function columnHeader(sort, title) {
  const isSorted = applied.sort === sort;
  return h(
    'th',
    { key: sort, role: 'columnheader', scope: 'col', 'aria-sort': isSorted && (applied.descending ? 'descending' : 'ascending') },
    h(
      'button.sort',
      { type: 'button', title: t.sortBy(title), onclick: () => setFilter({ sort, descending: isSorted && !view.descending }) },
      title,
      icon('up'),
    ),
  );
}

/** @param {Row[]} rows */
function table(rows) {
  const { from, to, above, below } = longTable.visibleRange(rows.length);
  const shown = [];
  const form = editorPosition(rows);
  for (let i = from; i < to; i++) shown.push(form.replaces === i ? editorRow(i) : recordRow(rows[i], i));
  if (form.before >= 0) shown.splice(Math.max(form.before - from, 0), 0, editorRow());

  return h(
    'table.records',
    {
      role: 'table',
      'aria-label': t.records,
      style: { '--name-length': String(longestName) },
      class: longestName > usualNameLength ? 'long-names' : '',
      'aria-rowcount': rows.length + 1,
      mounted: (/** @type {HTMLElement} */ el) => (longTable.table = el),
    },
    recordsHead(rows),
    spacer('above', above),
    h('tbody', { key: 'rows', role: 'rowgroup', onkeydown: moveBetweenRows }, shown),
    spacer('below', below),
  );
}

/** @param {Row[]} rows */
function recordsHead(rows) {
  return h(
    'thead',
    { role: 'rowgroup' },
    h(
      'tr',
      { role: 'row' },
      h('th.pick', { role: 'columnheader' }, mayEdit() ? selectAllCheckbox(rows) : h('span.sr', null, t.select(''))),
      columnHeader('name', t.colName),
      columnHeader('type', t.colType),
      columnHeader('ttl', t.colTTL),
      columnHeader('data', t.colData),
      hasOwnership && h('th.owner', { key: 'owner', role: 'columnheader', scope: 'col' }, t.colOwner),
      h('th.actions', { role: 'columnheader' }, h('span.sr', null, t.colActions)),
    ),
  );
}

/** @param {Row[]} rows */
function selectAllCheckbox(rows) {
  const onchange = (/** @type {any} */ e) => {
    const chosen = e.target.checked ? rows : [];
    afterProgress(chosen.length, () => {
      view.picked = new Set(chosen.filter(pickable).map((r) => r.id));
      view.picks++;
      redraw();
    });
  };
  return h('input', { type: 'checkbox', 'aria-label': t.selectAll, checked: selected(rows).all, onchange });
}

/** Measures the row heights after rendering. */
export function measureTable() {
  longTable.measureRows();
  markPinned();
}

/** The toolbar shows the name of the zone while it sticks to the top of the window. */
function markPinned() {
  const bar = document.querySelector('.sticky');
  bar?.toggleAttribute('data-pinned', bar.getBoundingClientRect().top < parseFloat(getComputedStyle(bar).top) + 1);
}

/** @param {Row[]} rows */
const list = (rows) =>
  rows.length > 0 || editing
    ? table(rows)
    : zone.done &&
      isFiltered() &&
      emptyState(t.nothingFound, t.nothingFoundHow, h('button', { type: 'button', onclick: () => setFilter(noFilter) }, t.clearSearch));

export function recordsPage() {
  const rows = currentRows();
  if (zone.error && !zone.sets.length) return loadError(zone.error);

  const bareZone =
    zone.done &&
    !isFiltered() &&
    !editing &&
    total > 0 &&
    zone.sets.every((s) => s.type === 'SOA' || s.type === 'NS') &&
    !staged.all(zone.apex).length;

  return h(
    'section',
    { key: `records ${zone.apex}` },
    loadError(zone.error),
    zone.secondary && secondaryNotice(),
    ...(zone.done && !zone.sets.length ? [] : [toolbar(rows), list(rows)]),
    bareZone && isAdmin() && mayEdit() && bareZoneHint(),
  );
}

/** Says that the zone is a secondary zone, and why its transfers fail. */
function secondaryNotice() {
  return h(
    'div.notice',
    { key: 'refreshStatus' },
    h('p', null, h('b', null, t.isSecondary), ' ', h('span.more-only', null, t.isSecondaryHelp)),
    problemsOf(zone.apex)
      .filter((p) => p.kind === 'transfer')
      .map((p) => h('p', null, problemText(p))),
    isAdmin() &&
      h(
        'div.acts',
        null,
        h('button', { type: 'button', onclick: refreshZone }, t.refreshNow),
        h('span', { role: 'status' }, view.refreshStatus),
      ),
  );
}

/** The next steps for a zone that has only SOA and NS records. */
function bareZoneHint() {
  return emptyState(
    t.onlyServers,
    t.onlyServersHow,
    h('button', { type: 'button', onclick: () => startEdit(null) }, t.addRecord),
    h('button', { type: 'button', onclick: () => openImport(zone.apex) }, t.paste),
    h('a.button', { href: `${zoneLink(zone.apex)}/delegation` }, t.setUpDelegation),
  );
}
