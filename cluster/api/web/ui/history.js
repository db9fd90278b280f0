// The history of one or all zones, with undo and restore.
import { confirmAction, changeLines } from './confirm_action.js';
import { get, zonePath } from './api.js';
import { absoluteName, displayName, types } from './dns.js';
import { h } from './dom.js';
import { VIEW, typeName, rrsetOfLine, parseRRsetName, relativeOwner } from './view_records.js';
import { toASCII } from './idna.js';
import { emptyState, loadError } from './components.js';
import { ownerName } from './owners.js';
import { stageAndReview } from './review.js';
import { isAdmin, mayChange } from './rights.js';
import * as staged from './staged.js';
import { redraw, announce, state } from './state.js';
import { formatTime, number, relativeTime, t, userName } from './text.js';
import { loadRRset, loadZone as openZone } from './zone.js';

/**
 * @typedef {import('./confirm_action.js').ZoneDiff} ZoneDiff
 * @typedef {{zone: string, index: number, time: string, by?: string, owned_by?: string, from: number, to: number,
 * start?: boolean, deleted?: boolean, again?: boolean,
 *   removed: number, added: number, rrsets?: string[], more?: number}} Entry
 */

const list = { of: '', entries: /** @type {Entry[]} */ ([]), next: 0, done: false, why: '' };
/** The changes of opened entries, or an error. @type {Map<string, ZoneDiff | string>} */
const opened = new Map();
const pageSize = 50;
const maxUndo = 200; // records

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
    const got = await get(`${apex ? `${zonePath(apex)}/history` : '/eider/v1/changes'}?limit=${pageSize}${before ? `&before=${before}` : ''}${filter}`);
    if (list.of !== apex || filter !== filterQuery()) return;
    Object.assign(list, { entries: before ? [...list.entries, ...got.changes] : got.changes, next: got.next ?? 0, done: true, why: '' });
  } catch (e) {
    list.why = /** @type {Error} */ (e).message;
  }
  redraw();
}

/** @param {Entry} e */
const keyOf = (e) => `${e.index} ${e.zone} ${e.to}`;

/** @param {Entry} e */
async function loadDiff(e) {
  const key = keyOf(e);
  if (opened.has(key) || e.start || e.deleted) return;
  try {
    opened.set(key, await get(`${zonePath(e.zone)}/diff?from=${e.from}&to=${e.to}`));
  } catch (error) {
    opened.set(key, /** @type {Error} */ (error).message);
  }
  redraw();
}

/** Stages the reverse of a change, based on the current records. @param {Entry} e */
async function stageUndo(e) {
  await loadDiff(e);
  const did = opened.get(keyOf(e));
  if (!did || typeof did === 'string') return;
  const sets = /** @type {Map<string, {name: string, type: string, ttl: number, gone: string[], come: string[]}>} */ (new Map());
  for (const l of did.changes ?? []) {
    if (l.type === 'SOA' || l.type === 'ZONEMD') continue;
    const { name, type, ttl, record } = rrsetOfLine(l);
    const key = `${name.toLowerCase()} ${type}`;
    const set = sets.get(key) ?? { name, type, ttl, gone: [], come: [] };
    sets.set(key, set);
    if (l.sign === '-') {
      set.gone.push(record);
      set.ttl = ttl;
    } else set.come.push(record);
  }
  for (const set of sets.values()) {
    const is = await loadRRset(e.zone, set);
    const records = [...(is?.records ?? []).filter((r) => !set.come.includes(r) || set.gone.includes(r)), ...set.gone.filter((r) => !is?.records.includes(r))];
    staged.stageSet(e.zone, { name: set.name, type: set.type, ttl: set.ttl, records }, is);
  }
}

/** Restores the zone as it was before a change. @param {Entry} e */
const rollBack = (e) => confirmAction({
  title: t.restoreTitle(displayName(e.zone), e.from), text: t.restoreText, button: t.restore, method: 'POST', path: `${zonePath(e.zone)}/rollback?serial=${e.from}`, preview: true,
  done: () => {
    announce(t.zoneRestored);
    load(list.of);
    if (state.route.zone) openZone(e.zone);
  },
});

/** A short summary of a change. @param {Entry} e */
export function summarize(e) {
  if (e.deleted) return t.wasDeleted;
  if (e.again) return t.wasRestored;
  if (e.start) return t.wasCreated;
  return [e.added > 0 && `+${number(e.added)}`, e.removed > 0 && `\u2212${number(e.removed)}`, e.rrsets?.map((s) => `${relativeOwner(s.split(' ')[0], '.')} ${s.split(' ')[1]}`).join(', '), e.more && t.andMore(e.more)].filter(Boolean).join(' ') || t.onlySerial;
}

/** Splits the author of a change from its reason. @param {string} [by] */
export const splitAuthor = (by = '') => {
  const at = by.indexOf(': ');
  return at < 0 ? [userName(by), ''] : [userName(by.slice(0, at)), by.slice(at + 2)];
};

/** @param {Entry} e */
function historyEntry(e) {
  const did = opened.get(keyOf(e));
  const [who, why] = splitAuthor(e.by);
  const sets = (e.rrsets ?? []).map(parseRRsetName);
  const mayUndo = !e.start && !e.deleted && (isAdmin() || (!e.more && sets.length > 0 && sets.every((set) => mayChange(e.zone, set))));
  return h('details.entry', { key: keyOf(e), ontoggle: (/** @type {any} */ event) => event.target.open && loadDiff(e) },
    h('summary', null,
      h('time', { datetime: e.time, title: formatTime(e.time) }, relativeTime(e.time)),
      h('span.did', null, !list.of && h('b', null, displayName(e.zone), ' '), h('span', null, summarize(e)), why && h('span.why', null, ` ${why}`)),
      h('span.by', null, who, e.owned_by && ownerName(e) !== who && t.asOwner(ownerName(e)))),
    h('div.what', null,
      h('p.muted', null, t.serials(e.from, e.to)),
      e.start || e.deleted ? h('p.muted', null, t.noBefore) : typeof did === 'string' ? h('p.bad', null, did) : did ? changeLines([did]) : h('p.muted', null, t.loading),
      mayUndo && h('div.acts', null,
        e.added + e.removed > 0 && e.added + e.removed <= maxUndo && h('button', { type: 'button', title: t.undoThisHow, onclick: () => stageAndReview(() => stageUndo(e)) }, t.undoThis),
        isAdmin() && h('button', { type: 'button', title: t.restoreSerialHelp, onclick: () => rollBack(e) }, t.restoreSerial(e.from)))));
}

/**
 * @param {'name' | 'by' | 'since' | 'until'} name
 * @param {string} label
 * @param {import('./dom.js').Props} [props]
 */
const field = (name, label, props) => h('label', { key: name }, h('span', null, label), h('input', { value: filters[name], autocomplete: 'off', spellcheck: 'false', ...props, oninput: (/** @type {any} */ e) => setFilter(name, e.target.value) }));

/** @param {keyof typeof filters} name @param {string} value */
function setFilter(name, value) {
  filters[name] = value;
  clearTimeout(timer);
  timer = setTimeout(() => loadPage(list.of, 0), 250);
  redraw();
}

const filter = () => h('div.narrow', { key: 'narrow', role: 'search', 'aria-label': t.whoChanged },
  field('name', t.colName, { placeholder: list.of ? 'www' : 'www.example.org' }),
  h('label', { key: 'type' }, h('span', null, t.colType), h('select', { value: filters.type, onchange: (/** @type {any} */ e) => setFilter('type', e.target.value) }, ['', ...types, VIEW].map((type) => h('option', { value: type }, typeName(type) || t.allTypes)))),
  field('by', t.author), field('since', t.from, { type: 'date' }), field('until', t.to, { type: 'date' }));

/** An error notice if the history could not be loaded. */
export const historyError = () => loadError(list.why);

export const historyPage = () =>
  h('section.history', { key: `history ${list.of}` }, filter(),
    historyError(),
    list.entries.map(historyEntry),
    list.done && !list.entries.length && (filterQuery() ? emptyState(t.noMatchingChanges, t.noMatchingChangesHelp) : emptyState(t.noHistory, t.noHistoryHow)),
    list.next > 0 && h('button', { type: 'button', onclick: () => loadPage(list.of, list.next) }, t.older));

/** The latest changes for the Overview page. @param {number} n */
export const latestChanges = (n) => list.entries.slice(0, n);
