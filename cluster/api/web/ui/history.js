// The history of one or all zones, with undo and restore.
import { get, zonePath } from './api.js';
import { changeLines, significantLines, briefChange, shorten } from './change_lines.js';
import { absoluteName, displayName, types } from './dns.js';
import { h } from './dom.js';
import { parseFields } from './typed.js';
import { VIEW, typeName, relativeOwner } from './view_records.js';
import { toASCII, toUnicode, unescapeBytes } from './idna.js';
import { badge, emptyState, loadError, diffLines } from './components.js';
import { ownerName } from './owners.js';
import { isAdmin, mayChange, isRestricted } from './rights.js';
import { redraw, state } from './state.js';
import { formatTime, number, relativeTime, t, userName } from './text.js';
import { rollBack, undoChange } from './undo.js';
import { loadZone as openZone } from './zone.js';

/**
 * @typedef {import('./change_lines.js').ZoneDiff & import('./undo.js').ChangeRef & {time: string, by?: string,
 *   reason?: string, owned_by?: string, to: number,
 *   again?: boolean, annotated?: number, undone?: string, rrsets?: string[], more?: number, read_only?: boolean, event?: Event}} Entry
 * A change of something other than records. Its entry may have no zone.
 * @typedef {{kind: string, name?: string, action: string, before?: string, after?: string}} Event
 */

const list = { of: '', entries: /** @type {Entry[]} */ ([]), next: 0, done: false, why: '' };
/** The opened entries with their lines, or an error. @type {Map<string, Entry | string>} */
const opened = new Map();
const pageSize = 50;

/** The filter of the history; empty fields match everything. */
const filters = { name: '', type: '', by: '', since: '', until: '' };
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
    Object.assign(list, { of: apex, entries: [], next: 0, done: false });
  }
  await loadPage(apex, 0);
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

/** @param {string} apex @param {number} before */
async function loadPage(apex, before) {
  const filter = filterQuery();
  try {
    const path = apex ? `${zonePath(apex)}/history` : '/eider/v1/changes';
    const got = await get(`${path}?all=1&brief=1&limit=${pageSize}${before ? `&before=${before}` : ''}${filter}`);
    if (list.of !== apex || filter !== filterQuery()) return;
    Object.assign(list, { entries: before ? [...list.entries, ...got.changes] : got.changes, next: got.next ?? 0, done: true, why: '' });
  } catch (e) {
    list.why = /** @type {Error} */ (e).message;
  }
  redraw();
}

/** Identifies an entry. One log index can have several changes of a zone, even with the same serial. @param {Entry} e */
export const keyOf = (e) => `${e.index} ${e.change} ${e.zone} ${e.from} ${e.to} ${Boolean(e.deleted)} ${e.event?.kind} ${e.event?.name}`;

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
    /** @type {{changes: Entry[]}} */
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

/** @param {Event} event */
function summarizeEvent({ kind, name, action, before = '', after = '' }) {
  const subject = [t.eventKinds[kind] ?? kind, name, t.eventActions[action] ?? action].filter(Boolean).join(' ');
  const maxValue = 200; // characters; enough for a usual access rule
  const values = [before, after]
    .filter(Boolean)
    .map((v) => shorten(v, maxValue))
    .join(' \u2192 ');
  return values ? `${subject}: ${values}` : subject;
}

/** The complete values before and after an event. @param {Event} event */
function eventDetails({ before = '', after = '' }) {
  const lines = [
    { sign: '-', data: before },
    { sign: '+', data: after },
  ].filter((l) => l.data);
  return h('div.what', null, diffLines(lines.map((l) => ({ ...l, name: '', ttl: '', type: '' }))), h('p.muted', null, t.noUndo));
}

/** A short summary of a change. @param {Entry} e */
export function summarize(e) {
  if (e.event) return summarizeEvent(e.event);
  if (e.deleted) return t.wasDeleted;
  if (e.again) return t.wasRestored;
  if (e.start) return t.wasCreated;
  const brief = briefChange(e);
  if (brief) return e.annotated ? `${brief} ${t.andMore(e.annotated)}` : brief;
  return (
    [
      e.annotated && !e.added && !e.removed && t.attributesOf,
      e.added > 0 && `+${number(e.added)}`,
      e.removed > 0 && `\u2212${number(e.removed)}`,
      e.rrsets?.map((s) => `${unescapeBytes(toUnicode(relativeOwner(s.split(' ')[0], '.')))} ${s.split(' ')[1]}`).join(', '),
      e.more && t.andMore(e.more),
    ]
      .filter(Boolean)
      .join(' ') || t.onlySerial
  );
}

/** A label for a change that is pending or was undone. @param {Entry} e */
export function statusBadge(e) {
  const text = t.changeStatuses[e.undone ?? e.trial ?? ''];
  return text ? badge(text, e.undone === 'partly undone' ? 'stop' : '') : [];
}

/** The buttons of an entry. @param {Entry} e @param {Entry | string} [did] the entry with its lines */
function entryActions(e, did) {
  const sets = e.rrsets ?? [];
  const hasLines = sets.length > 0 || (typeof did === 'object' && significantLines(did).length > 0);
  const isWholeZone = e.start || e.deleted;
  const mayUndo = isAdmin() || (sets.length > 0 && typeof did === 'object' && mayChange(did));
  const offersUndo = mayUndo && Boolean(e.change) && e.undone !== 'undone' && (hasLines || isWholeZone);
  const offersRestore = isAdmin() && !isWholeZone && hasLines && e.from !== e.to; // a serial includes the later changes without one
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

/** The author of a change, without the reason that follows it. @param {Entry} e */
export const authorOf = ({ by = '', reason }) => userName(reason ? by.slice(0, -`: ${reason}`.length) : by);

/** @param {Entry} e */
function historyEntry(e) {
  const who = authorOf(e);
  return h(
    'details.entry',
    { key: keyOf(e), ontoggle: (/** @type {any} */ event) => event.target.open && loadLines(e) },
    h(
      'summary',
      null,
      h('time', { datetime: e.time, title: formatTime(e.time) }, relativeTime(e.time)),
      h(
        'span.did',
        null,
        !list.of && e.zone && h('b', null, displayName(e.zone), ' '),
        h('span', null, summarize(e)),
        statusBadge(e),
        e.reason && h('span.why', null, ` ${e.reason}`),
      ),
      h('span.by', null, who, e.owned_by && ownerName(e) !== who && t.asOwner(ownerName(e))),
    ),
    e.event ? eventDetails(e.event) : changeDetails(e),
  );
}

/** @param {Entry} e */
function changeDetails(e) {
  const did = opened.get(keyOf(e));
  return h(
    'div.what',
    null,
    h(
      'p.muted',
      null,
      e.change ? t.changeNumber(e.change) : '',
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
 * @param {import('./dom.js').Props} [props]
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
  timer = setTimeout(() => loadPage(list.of, 0), 250);
  redraw();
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

/** An error notice if the history could not be loaded. */
export const historyError = () => loadError(list.why);

export const historyPage = () =>
  h(
    'section.history',
    { key: `history ${list.of}` },
    filter(),
    historyError(),
    list.entries.map(historyEntry),
    list.done &&
      !list.entries.length &&
      (filterQuery() ? emptyState(t.noMatchingChanges, t.noMatchingChangesHelp) : emptyState(t.noHistory, t.noHistoryHow)),
    list.next > 0 && h('button', { type: 'button', onclick: () => loadPage(list.of, list.next) }, t.older),
  );

/** The latest changes for the Overview page. @param {number} n */
export const latestChanges = (n) => list.entries.slice(0, n);
