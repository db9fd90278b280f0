// The history of one or all zones, with undo and restore.
import { get, zonePath } from '../../shared/api.js';
import { changeLines, significantLines } from '../../shared/change_lines.js';
import { emptyState, loadError, diffLines } from '../../shared/components.js';
import { absoluteName, displayName, types } from '../../shared/dns.js';
import { h } from '../../shared/dom.js';
import { toASCII } from '../../shared/idna.js';
import { isAdmin, mayChange, isRestricted } from '../../shared/rights.js';
import { redraw, state } from '../../shared/state.js';
import { capitalize, formatClock, formatDay, formatTime, t } from '../../shared/text.js';
import { parseFields } from '../../shared/typed.js';
import { VIEW, typeName } from '../../shared/view_records.js';
import { loadZone as openZone } from '../../shared/zone.js';
import { commitSentence, foldAutomatic, foldSentence, keyOf, loadPage, routineSwitch, toCommits } from './history_text.js';
import { rollBack, undoChange } from './undo.js';

/**
 * @typedef {import('./history_text.js').Entry} Entry
 * @typedef {import('./history_text.js').Commit} Commit
 */

const list = {
  of: '',
  entries: /** @type {Entry[]} */ ([]),
  short: /** @type {import('./history_text.js').ShortHistory} */ ({}),
  next: 0,
  done: false,
  error: '',
  isPaged: false,
};
/** The opened entries with their lines, or an error. @type {Map<string, Entry | string>} */
const opened = new Map();
/** The rows that are open, by the keys of their commits. They stay open if they move into a fold. */
const expanded = { commits: new Set(), folds: new Set() };
const pageSize = 50;

/** The filter of the history; empty fields match everything. */
const filters = { name: '', type: '', by: '', since: '', until: '' };
let showsRoutine = false;
let timer = 0;

/**
 * Loads the latest changes of a zone, or of all zones.
 * @param {string} apex
 * @param {string} [find] filter for "NAME TYPE"
 */
export async function load(apex, find) {
  if (list.of !== apex || find) {
    const [name = '', type = ''] = find?.split(' ') ?? [];
    Object.assign(filters, { name, type, by: '', since: '', until: '' });
    showsRoutine = Boolean(find); // the last change of a record may be a routine one
    Object.assign(list, { of: apex, entries: [], short: {}, done: false });
    forgetPages();
  }
  await loadEntries();
}

/** The filter as a query string. */
function filterQuery() {
  const q = new URLSearchParams();
  const day = (/** @type {string} */ text, more = 0) => new Date(new Date(`${text}T00:00:00`).getTime() + more).toISOString();
  if (filters.name.trim()) q.set('name', toASCII(list.of ? absoluteName(filters.name.trim(), list.of) : filters.name.trim()));
  if (filters.type) q.set('type', filters.type);
  if (filters.by.trim()) q.set('by', filters.by.trim());
  if (filters.since) q.set('since', day(filters.since));
  if (filters.until) q.set('until', day(filters.until, 86400e3)); // include the whole day
  return q.size ? `&${q}` : '';
}

function forgetPages() {
  Object.assign(list, { next: 0, isPaged: false });
  expanded.commits.clear();
  expanded.folds.clear();
}

/** Requests run one after the other, since each continues the list that the previous one has left. */
let loading = Promise.resolve();
let isReloadQueued = false;

/** Loads the newest entries. If the user has loaded or opened some, it reloads all of these, whose status may have changed. */
function loadEntries() {
  if (isReloadQueued) return loading;
  isReloadQueued = true;
  return update(async (getPage) => {
    isReloadQueued = false;
    const page = await getPage(0, pageSize);
    const isInUse = list.isPaged || expanded.commits.size + expanded.folds.size > 0;
    const oldest = (isInUse && list.entries.at(-1)?.index) || Infinity;
    while (page.next > oldest) {
      const more = await getPage(page.next, list.entries.length);
      const known = more.entries.filter((e) => e.index >= oldest);
      Object.assign(page, { entries: page.entries.concat(known), next: known.length < more.entries.length ? oldest : more.next });
      page.short = more.short;
    }
    return page;
  });
}

const loadOlder = () =>
  update(async (getPage) => {
    if (!list.next) return {};
    const { entries, next, short } = await getPage(list.next, pageSize);
    return { entries: list.entries.concat(entries), next, short, isPaged: true };
  });

/** @param {(getPage: (before: number, limit: number) => ReturnType<typeof loadPage>) => Promise<object>} read */
function update(read) {
  const currentURL = () => `${list.of ? `${zonePath(list.of)}/history` : '/eider/v1/changes'}?all=1&brief=1${filterQuery()}`;
  return (loading = loading.then(async () => {
    try {
      const url = currentURL();
      const withRoutine = showsRoutine;
      const result = await read((before, limit) => loadPage(`${url}&limit=${limit || pageSize}`, before, withRoutine));
      if (url === currentURL() && withRoutine === showsRoutine) Object.assign(list, result, { done: true, error: '' });
    } catch (e) {
      isReloadQueued = false;
      list.error = /** @type {Error} */ (e).message;
    }
    redraw();
  }));
}

/** Asks the server whether the user lacks the permission for an RRset that an entry names. @param {Entry} e */
async function hasReadOnlyRRset({ zone, rrsets = [] }) {
  const sets = await parseFields(rrsets.map((set) => set.split(' ')).map(([name, type]) => ({ zone, name, type })));
  return sets.some((set) => set.read_only);
}

/** Loads the lines of an entry. @param {Entry} e */
async function loadLines(e) {
  const key = keyOf(e);
  if (typeof opened.get(key) === 'object' || e.start || e.deleted || e.event) return;
  try {
    const got = await get(`${zonePath(e.zone)}/history?diff=1&limit=1&before=${e.index + 1}`); // all changes of the log entry
    const found = got.changes.find((one) => keyOf(one) === key);
    opened.set(key, found ? { ...found, read_only: isRestricted() && (await hasReadOnlyRRset(e)) } : t.leftHistory);
  } catch (error) {
    opened.set(key, /** @type {Error} */ (error).message);
  }
  redraw();
}

/** Shows the effects of an undo or a rollback. */
function reload() {
  load(list.of);
  if (state.route.zone) openZone(state.route.zone);
}

/** The kinds of events whose values say more than their sentence. */
const kindsWithValues = ['setting', 'config', 'dnssec', 'view', 'template'];

/** @param {import('./history_text.js').Event} event */
function eventDetails({ kind, text = '', before = '', after = '' }) {
  const lines = [
    { sign: '-', data: before },
    { sign: '+', data: after },
  ].filter((l) => l.data);
  const values = diffLines(lines.map((l) => ({ ...l, name: '', ttl: '', type: '' })));
  return h(
    'div.what',
    null,
    h('p.muted', null, `${capitalize(text)}. ${t.noUndo}`),
    kindsWithValues.includes(kind) ? values : h('details.command', null, h('summary', null, t.storedValues), values),
  );
}

/** The buttons of an entry. @param {Entry} e @param {Entry | string} [did] the entry with its lines */
function entryActions(e, did) {
  const sets = e.rrsets ?? [];
  const hasLines = sets.length > 0 || (typeof did === 'object' && significantLines(did).length > 0);
  const isWholeZone = e.start || e.deleted;
  const mayUndo = isAdmin() || (sets.length > 0 && typeof did === 'object' && mayChange(did));
  const offersUndo = mayUndo && Boolean(e.change) && e.undone !== 'undone' && (hasLines || isWholeZone);
  const hasOwnSerial = e.from !== e.to; // a serial includes the later changes without one
  const offersRestore = isAdmin() && !isWholeZone && !e.archived && hasLines && hasOwnSerial;
  return (
    (offersUndo || offersRestore) &&
    h(
      'div.acts',
      null,
      offersUndo && h('button', { key: 'undo', type: 'button', title: t.undoThisHow, onclick: () => undoChange(e, reload) }, t.undoThis),
      offersRestore &&
        h(
          'button',
          { key: 'restore', type: 'button', title: t.restoreSerialHelp, onclick: () => rollBack(e.zone, e.from, reload) },
          t.restoreSerial(e.from),
        ),
    )
  );
}

/** @param {Entry} first @param {import('../../shared/dom.js').Kid[]} text */
const rowSummary = ({ time }, text) =>
  h('summary', null, h('time', { datetime: time, title: formatTime(time) }, formatClock(time)), h('span.did', null, text));

/** @param {Commit} commit */
function commitRow(commit) {
  const key = keyOf(commit[0]);
  const shown = commit.slice(0, pageSize);
  const ontoggle = (/** @type {any} */ event) => {
    expanded.commits[event.target.open ? 'add' : 'delete'](key);
    if (event.target.open) shown.forEach(loadLines);
    redraw();
  };
  const isOpen = expanded.commits.has(key);
  const hasSeveralZones = commit.some((e) => e.zone && e.zone !== commit[0].zone);
  return h(
    'details.entry',
    { key, open: isOpen, ontoggle },
    rowSummary(commit[0], commitSentence(commit, !list.of)),
    isOpen && shown.map((e) => (e.event ? eventDetails(e.event) : changeDetails(e, hasSeveralZones))),
    isOpen && commit.length > shown.length && h('p.what.muted', null, t.andMore(commit.length - shown.length)),
  );
}

/** @param {Commit[]} commits automatic ones */
function foldRow(commits) {
  const keys = commits.map((commit) => keyOf(commit[0]));
  const isOpen = keys.some((key) => expanded.folds.has(key) || expanded.commits.has(key));
  const ontoggle = (/** @type {any} */ event) => {
    for (const key of keys) {
      if (event.target.open) expanded.folds.add(key);
      else for (const set of Object.values(expanded)) set.delete(key);
    }
    redraw();
  };
  return h(
    'details.entry.fold',
    { key: `fold ${keys.at(-1)}`, open: isOpen, ontoggle },
    rowSummary(commits[0][0], foldSentence(commits, !list.of)),
    isOpen && commits.map(commitRow),
  );
}

/** The rows below a heading for each day. The changes of a selected author are not folded. */
const days = () =>
  [...Map.groupBy(toCommits(list.entries), ([e]) => new Date(e.time).toDateString())].map(([day, commits]) =>
    h(
      'div.day',
      { key: day },
      h('h2', null, formatDay(commits[0][0].time)),
      filters.by ? commits.map(commitRow) : foldAutomatic(commits).map((some) => (some.length > 1 ? foldRow(some) : commitRow(some[0]))),
    ),
  );

/** @param {Entry} e @param {boolean} namesZone */
function changeDetails(e, namesZone) {
  const did = opened.get(keyOf(e));
  return h(
    'div.what',
    null,
    h(
      'p.muted',
      null,
      namesZone && h('b', null, `${displayName(e.zone)}: `),
      e.change ? t.changeNumber(e.change) : '',
      e.archived && t.tooOldForUndo,
      e.from === e.to && !e.start && !e.deleted ? t.sameSerial(e.to) : t.serials(e.from, e.to),
    ),
    e.start || e.deleted
      ? h('p.muted', null, t.noBefore)
      : typeof did === 'string'
        ? h('p.bad', null, did)
        : did
          ? changeLines([did])
          : h('p.muted', null, t.loading),
    entryActions(e, did),
  );
}

/**
 * @param {'name' | 'by' | 'since' | 'until'} name
 * @param {string} label
 * @param {import('../../shared/dom.js').Props} [props]
 */
const field = (name, label, props) =>
  h(
    'label',
    { key: name },
    h('span', null, label),
    h('input', {
      value: filters[name],
      autocomplete: 'off',
      spellcheck: 'false',
      ...props,
      oninput: (/** @type {any} */ e) => setFilter(name, e.target.value),
    }),
  );

/** @param {keyof typeof filters} name @param {string} value */
function setFilter(name, value) {
  filters[name] = value;
  clearTimeout(timer);
  forgetPages();
  timer = setTimeout(loadEntries, 250);
  redraw();
}

/** @param {boolean} isShown */
function showRoutine(isShown) {
  showsRoutine = isShown;
  forgetPages();
  loadEntries();
}

const filter = () =>
  h(
    'div.narrow',
    { key: 'narrow', role: 'search', 'aria-label': t.whoChanged },
    field('name', t.colName, { placeholder: list.of ? 'www' : 'www.example.org' }),
    h(
      'label',
      { key: 'type' },
      h('span', null, t.colType),
      h(
        'select',
        { value: filters.type, onchange: (/** @type {any} */ e) => setFilter('type', e.target.value) },
        ['', ...types, VIEW].map((type) => h('option', { value: type }, typeName(type) || t.allTypes)),
      ),
    ),
    field('by', t.author),
    field('since', t.from, { type: 'date' }),
    field('until', t.to, { type: 'date' }),
  );

/** Says where the history of zones starts, if that is within the period of the list. */
function shortHistoryNotice() {
  const { history_starts: starts = [], more_history_starts: more } = list.short;
  if (!starts.length) return false;

  const sentences = starts.map((s) => t.completeSince(displayName(s.zone), formatTime(s.complete_since)));
  if (more) sentences.push(t.moreShortHistories(more));
  return h('p.muted', { key: 'short' }, [...sentences, t.olderByPeople].join(' '));
}

export const historyPage = () =>
  h(
    'section.history',
    { key: `history ${list.of}` },
    filter(),
    routineSwitch(showsRoutine, showRoutine),
    loadError(list.error),
    shortHistoryNotice(),
    days(),
    list.done &&
      !list.next &&
      !toCommits(list.entries).length &&
      (filterQuery() ? emptyState(t.noMatchingChanges, t.noMatchingChangesHelp) : emptyState(t.noHistory, t.noHistoryHow)),
    list.next > 0 && h('button', { type: 'button', onclick: loadOlder }, t.older),
  );
