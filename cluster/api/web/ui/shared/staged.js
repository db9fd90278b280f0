// Staged changes: edits that are not committed yet. They survive a reload of the page, but not the
// end of the tab.
//
// Each entry covers one RRset, because this is the unit of conflicts. It holds the version and the
// records that the user saw, and their new values.
//
// A rename changes two RRsets. The note of the new record names its predecessor in the other one,
// which links the entries: they are discarded together, and committed in one transaction.
import { reverseOwner } from './dns.js';
import { connectedGroups } from './groups.js';
import { redraw, announce } from './state.js';
import { t } from './text.js';
import { VIEW, haveSameTTL, parseRecord, formatRecord, recordKey } from './view_records.js';

/**
 * @typedef {import('./state.js').RRset} RRset
 * @typedef {{name: string, type: string, record: string, ownership: API['Claim'], comments?: string[]}} Predecessor a
 *   stored record that an edit replaces, with its owner and lease, and the comments that it takes to another RRset
 * @typedef {{expires: string, warnings: string[], predecessor?: Predecessor, displaces?: boolean}} Note the lease that a
 *   record gets, the warnings of its parser, and the record whose owner and lease it keeps. A record displaces a stored
 *   one if it has the same data, but is another record, whose owner or lease may differ.
 * @typedef {{zone: string, name: string, type: string, version: string, had: {ttl: number, records: string[]} | null,
 *   ttl: number, now: (string | null)[], oldComments?: string[], comments?: string[], notes?: Record<string, Note>}} Entry
 * now[i] is the new value of had.records[i], or null if it is removed. Further elements are new
 * records. oldComments are those that the user saw, and comments is set if they change. notes has the keys of new values.
 */

/**
 * An entry in sessionStorage or in a link. Its keys must stay: during an upgrade, the page of another release reads it.
 * @typedef {Omit<Entry, 'oldComments' | 'comments'> & {said?: string[], says?: string[]}} StoredEntry
 */

/** @param {Entry} entry @returns {StoredEntry} */
const toStored = ({ oldComments, comments, ...rest }) => ({ ...rest, said: oldComments, says: comments });

/** @param {StoredEntry} stored @returns {Entry} */
const fromStored = ({ said, says, ...rest }) => ({ ...rest, oldComments: said, comments: says });

const storageKey = 'eider.staged';

/** @type {Map<string, Entry>} */
const entries = new Map(loadStored());
export let version = 0;
/** The idempotency key of the next commit. */
export let id = sessionStorage.getItem(`${storageKey}.id`) ?? crypto.randomUUID();

/** @returns {[string, Entry][]} */
function loadStored() {
  try {
    /** @type {[string, StoredEntry][]} */
    const stored = JSON.parse(sessionStorage.getItem(storageKey) ?? '[]');
    return stored.map(([key, e]) => [key, fromStored(e)]);
  } catch {
    return [];
  }
}

let saving = false;
/** Set while many changes are staged at once. */
export let batching = false;

/** Delays rendering and saving until many changes are staged. @param {boolean} on */
export function setBatching(on) {
  batching = on;
  if (!on) changed();
}

function changed() {
  if (batching) return;
  version++;
  if (!saving) queueMicrotask(save); // save once for all changes of this task
  saving = true;
  redraw();
}

function save() {
  saving = false;
  try {
    sessionStorage.setItem(storageKey, JSON.stringify([...entries].map(([key, e]) => [key, toStored(e)])));
    sessionStorage.setItem(`${storageKey}.id`, id);
  } catch {
    sessionStorage.removeItem(storageKey); // the browser's storage is full, and an older version would be incomplete
    announce(t.storageFull);
  }
}

/** Edits that wait for the server. @type {Promise<unknown> | null} */
let pending = null;

/** Makes later actions of the user wait for an edit. @template T @param {T} edit a promise */
export function waitFor(edit) {
  const mine = Promise.allSettled([pending, edit]);
  pending = mine;
  mine.then(() => pending === mine && (pending = null));
  return edit;
}

/** Runs a function now, or after the pending edits. @template T @param {() => T} action */
export const afterPending = (action) => (pending ? pending.then(action) : action());

/** Discards the staged changes of another user in the same tab. @param {string} who */
export function setOwner(who) {
  const before = sessionStorage.getItem(`${storageKey}.who`);
  sessionStorage.setItem(`${storageKey}.who`, who);
  if (before !== null && before !== who && entries.size) discard(all());
}

/** @param {string} zone @param {{name: string, type: string}} set */
export const keyOf = (zone, set) => `${zone} ${set.name.toLowerCase()} ${set.type}`;

/** @param {string} zone @param {{name: string, type: string}} set */
export const entryOf = (zone, set) => entries.get(keyOf(zone, set));

let summary = { version: -1, list: /** @type {Entry[]} */ ([]), changes: 0, zones: /** @type {string[]} */ ([]) };
/** The staged changes, the number of changed records, and their zones. The result is cached. */
function summarize() {
  if (summary.version !== version) {
    const list = [...entries.values()];
    summary = { version, list, changes: list.reduce((n, e) => n + changeCount(e), 0), zones: [...new Set(list.map((e) => e.zone))] };
  }
  return summary;
}
export const total = () => summarize().changes;
export const zones = () => summarize().zones;
/** @param {string} [zone] */
export const all = (zone) => (zone ? summarize().list.filter((e) => e.zone === zone) : summarize().list);

/** The records of an entry after the change. @param {Entry} e @returns {string[]} */
export const remainingRecords = (e) => [...new Set(/** @type {string[]} */ (e.now.filter((r) => r !== null)))];

/** The number of records that an entry changes. @param {Entry} e */
export function changeCount(e) {
  const n = e.now.filter((r, i) => r !== (e.had?.records[i] ?? null)).length;
  return n || 1; // only the TTL changes
}

/**
 * @param {string} zone
 * @param {{name: string, type: string}} set
 * @param {RRset | null} had
 * @param {number} ttl
 * @returns {Entry}
 */
function openEntry(zone, set, had, ttl) {
  const e = entryOf(zone, set);
  if (e) return e;
  const before = !had?.records.length ? null : { ttl: had.ttl, records: [...had.records] };
  const now = [...(before?.records ?? [])];
  const seen = { version: had?.version ?? 'none', had: before, oldComments: had?.comments && commentTexts(had) };
  return { zone, name: set.name, type: set.type, ...seen, ttl: before?.ttl ?? ttl, now };
}

/** Whether an entry leaves its records unchanged. @param {Entry} e */
const isUnchanged = (e) =>
  e.had
    ? e.ttl === e.had.ttl && e.now.length === e.had.records.length && e.now.every((r, i) => r === e.had?.records[i])
    : remainingRecords(e).length === 0;

/** Whether a note may change the owner or the lease of a record that stays. @param {Note} [note] */
export const changesTerms = (note) => Boolean(note?.expires || note?.displaces);

/** @param {Entry} e */
function saveEntry(e) {
  const key = keyOf(e.zone, e);
  if (!remainingRecords(e).length) e.comments = undefined; // they go with the last record
  e.notes &&= Object.fromEntries(notesOf(e).map(([record, note]) => [recordKey(e, record), note])); // and a note with its record

  const changesAttributes = e.comments || notesOf(e).some(([, note]) => changesTerms(note)) || arrivals(e).length > 0;
  if (isUnchanged(e) && !changesAttributes) entries.delete(key);
  else entries.set(key, e);
  id = crypto.randomUUID();
  changed();
}

/** The position of a record in `e.now`, or -1. A changed record keeps the key of its old value. @param {Entry} e @param {string} key */
const positionOf = (e, key) => e.now.findIndex((now, i) => recordKey(e, e.had?.records[i] ?? now ?? '') === key);

/**
 * The value of a record after the staged changes; null if it is removed.
 * @param {string} zone @param {{name: string, type: string}} set @param {string} record
 */
export function stagedValue(zone, set, record) {
  const e = entryOf(zone, set);
  const at = e ? positionOf(e, recordKey(set, record)) : -1;
  return e && at >= 0 ? e.now[at] : record;
}

/**
 * Stages the change of one record.
 * @param {string} zone @param {{name: string, type: string}} set
 * @param {RRset | null} had the RRset as the user saw it
 * @param {string | null} key of the record (`recordKey`), or null for a new one
 * @param {string | null} data null removes the record
 * @param {number} [ttl] of the RRset; by default it stays
 */
export function stage(zone, set, had, key, data, ttl) {
  const e = openEntry(zone, set, had, ttl ?? 0);
  const at = key === null ? -1 : positionOf(e, key);
  putRecord(e, at < 0 ? e.now.length : at, data);
  if (data !== null) {
    e.ttl = ttl ?? e.ttl;
    unifyTTL(e, data);
  }
  saveEntry(e);
}

/**
 * Sets a value of `e.now`. A record that the RRset had returns to its own position, so that each key
 * occurs once.
 * @param {Entry} e @param {number} at @param {string | null} data
 */
function putRecord(e, at, data) {
  const old = e.had?.records ?? [];
  const key = data === null ? null : recordKey(e, data);
  const isSame = (/** @type {string | null} */ other) => other !== null && recordKey(e, other) === key;
  const now = e.now.map((other) => (isSame(other) ? null : other));
  const home = old.findIndex(isSame);
  now[at] = home < 0 ? data : now[home];
  if (home >= 0) now[home] = data;
  e.now = now.filter((other, i) => other !== null || i < old.length);
}

/**
 * Sets the TTL of a changed record for all records with the same view and type.
 * @param {Entry} e
 * @param {string} record
 */
function unifyTTL(e, record) {
  if (e.type !== VIEW) return;
  const one = parseRecord(e, record);
  e.now = e.now.map((other) =>
    other !== null && haveSameTTL(parseRecord(e, other), one) ? formatRecord({ ...parseRecord(e, other), ttl: one.ttl }).record : other,
  );
}

/**
 * Sets the note of a record that an RRset has after the change. Without a predecessor, the record is a new one.
 * @param {string} zone @param {{name: string, type: string}} set @param {RRset | null} had
 * @param {string} record
 * @param {Note} note
 */
export function annotate(zone, set, had, record, note) {
  const e = openEntry(zone, set, had, 0);
  const key = recordKey(set, record);
  const { predecessor } = note;
  const isItself = predecessor && !isElsewhere(e, predecessor) && recordKey(e, predecessor.record) === key;
  const takesPlace = !isItself && e.type !== VIEW && Boolean(e.had?.records.includes(record));
  const passesOn = predecessor && (hasTerms(predecessor) || isElsewhere(e, predecessor));
  const displaces = takesPlace && Boolean(passesOn || (had && hasTerms(asPredecessor(had, record))));

  // The position in `e.now` does not tell which stored record a value comes from, so only the note does.
  const needsOrigin = !isItself && (predecessor || e.had);
  if (note.expires || note.warnings.length || needsOrigin) (e.notes ??= {})[key] = { ...note, displaces };
  else delete e.notes?.[key];
  saveEntry(e);
}

/**
 * The staged lease of a record; empty if there is none.
 * @param {string} zone @param {{name: string, type: string}} set @param {string} key
 */
export function leaseOf(zone, set, key) {
  const e = entryOf(zone, set);
  return e?.notes?.[recordKey(e, e.now[positionOf(e, key)] ?? '')]?.expires ?? '';
}

/**
 * A stored record as a predecessor. An automatic PTR record passes nothing on, since an edit makes it a manual one.
 * @param {RRset} set @param {string} record
 * @returns {Predecessor}
 */
function asPredecessor(set, record) {
  const ownership = set.claims?.find((claim) => claim.record === record && claim.owned_by !== reverseOwner);
  return { name: set.name, type: set.type, record, ownership: ownership ?? { record } };
}

/**
 * The record whose owner and lease the next value of a record keeps: the stored record, or its own
 * predecessor. A record that is only staged may have none.
 * @param {string} zone @param {RRset} set as the user saw it @param {string} key
 * @returns {Predecessor | undefined}
 */
export function predecessorOf(zone, set, key) {
  const e = entryOf(zone, set);
  const now = e && e.now[positionOf(e, key)];
  const note = now && e?.notes?.[recordKey(set, now)];
  if (note) return note.predecessor;

  const isStored = !e || e.had?.records.some((record) => recordKey(set, record) === key);
  return isStored ? asPredecessor(set, key) : undefined;
}

/** Whether a stored record is still there after the staged changes. @param {string} zone @param {RRset} set @param {string} key */
export function remainsStored(zone, set, key) {
  const e = entryOf(zone, set);
  const hasKey = (/** @type {string} */ record) => recordKey(set, record) === key;
  return e ? Boolean(e.had?.records.some(hasKey)) && remainingRecords(e).some(hasKey) : set.records.some(hasKey);
}

/** Whether a record has an owner or a lease. @param {Predecessor} p */
const hasTerms = ({ ownership }) => Boolean(ownership.owned_by || ownership.expires);

/** Whether a predecessor is in another RRset than an entry. @param {Entry} e @param {Predecessor} p */
export const isElsewhere = (e, p) => keyOf(e.zone, p) !== keyOf(e.zone, e);

/** The records of an entry after the change that have a note, each with it. @param {Entry} e @returns {[string, Note][]} */
const notesOf = (e) =>
  (e.notes ? remainingRecords(e) : []).flatMap((record) => {
    const note = e.notes?.[recordKey(e, record)];
    return note ? [[record, note]] : [];
  });

/** The records of other RRsets that were renamed to that of an entry. @param {Entry} e */
export const arrivals = (e) => notesOf(e).flatMap(([, { predecessor: p }]) => (p && isElsewhere(e, p) ? [p] : []));

let links = { version: -1, groupOf: /** @type {Map<Entry, Entry[]>} */ (new Map()) };

/** The entries that renames link with an entry, including itself. The groups are cached. @param {Entry} e */
export function linkedEntries(e) {
  if (links.version !== version) {
    const rrsetsOf = (/** @type {Entry} */ one) => [one, ...arrivals(one)].map((set) => keyOf(one.zone, set));
    const groups = connectedGroups(all(), rrsetsOf);
    links = { version, groupOf: new Map(groups.flatMap((group) => group.map((one) => [one, group]))) };
  }
  return links.groupOf.get(e) ?? [e];
}

/** The warnings about what the user typed for the new records of an entry. @param {Entry} e */
export const typedWarnings = (e) =>
  e.notes ? remainingRecords(e).flatMap((r) => (!e.had?.records.includes(r) && e.notes?.[recordKey(e, r)]?.warnings) || []) : [];

/** Identifies a stored record among the staged changes. @param {string} zone @param {Omit<Predecessor, 'ownership'>} one */
const storedID = (zone, one) => `${keyOf(zone, one)} ${one.record}`;

/** The ops that set the owners and leases of an entry. @param {Entry} e */
const leaseOps = (e) =>
  notesOf(e).flatMap(([record, { expires, predecessor: p, displaces }]) => {
    const isAnother = displaces || !e.had?.records.includes(record);
    const inherits = isAnother && p && p.type !== VIEW && hasTerms(p);
    const succeeds = inherits ? { name: p.name, type: p.type, record: p.record } : undefined;
    const op = { do: 'add', records: [record], expires: expires || undefined, succeeds, as_new: displaces || undefined };
    return expires || succeeds || displaces ? [op] : [];
  });

/** The comments of an RRset as text. @param {RRset | null} set */
export const commentTexts = (set) => (set?.comments ?? []).map((c) => c.text);

/**
 * Stages new comments of an RRset.
 * @param {string} zone
 * @param {{name: string, type: string}} set
 * @param {RRset | null} had
 * @param {string[]} comments
 */
export function stageComments(zone, set, had, comments) {
  const e = openEntry(zone, set, had, 0);
  e.oldComments ??= commentTexts(had);
  e.comments = comments.join('\n') === e.oldComments.join('\n') ? undefined : comments;
  saveEntry(e);
}

/**
 * Stages the new content of an RRset. Without records, it is removed.
 * @param {string} zone
 * @param {RRset} want
 * @param {RRset | null} had
 */
export function stageSet(zone, want, had) {
  const e = openEntry(zone, want, had, want.ttl);
  const come = want.records.filter((r) => !e.had?.records.includes(r));
  const fresh = [...come];
  const old = e.had?.records ?? [];
  const instead = (/** @type {string} */ r) => {
    const at = fresh.findIndex((other) => haveSameTTL(parseRecord(want, r), parseRecord(want, other)));
    return at < 0 ? null : fresh.splice(at, 1)[0];
  };
  e.now = old.map((r) => (want.records.includes(r) ? r : instead(r)));
  e.now.push(...fresh);
  for (const r of come) unifyTTL(e, r);
  e.ttl = want.records.length || !e.had ? want.ttl : e.had.ttl;
  saveEntry(e);
}

/** Whether the record at a position of an entry was renamed, to or from its RRset. @param {Entry} e @param {number} at */
function isRenamed(e, at) {
  const predecessor = e.notes?.[recordKey(e, e.now[at] ?? '')]?.predecessor;
  if (predecessor && isElsewhere(e, predecessor)) return true;

  const stored = storedID(e.zone, { ...e, record: recordKey(e, e.had?.records[at] ?? '') });
  return all(e.zone).some((other) => arrivals(other).some((p) => storedID(e.zone, p) === stored));
}

/** Discards the staged change of a record, or of all RRsets of its rename. @param {Entry} e @param {string} key */
export function unstage(e, key) {
  const at = positionOf(e, key);
  if (at < 0) return;
  const hasDisplaced = notesOf(e).some(([, note]) => note.displaces); // such edits of an RRset depend on each other
  if (isRenamed(e, at) || hasDisplaced) return discard(linkedEntries(e));

  const old = e.had?.records[at] ?? null;
  delete e.notes?.[recordKey(e, e.now[at] ?? '')];
  if (e.now[at] === old) Object.assign(e, { ttl: e.had?.ttl ?? e.ttl, comments: undefined });
  else putRecord(e, at, old);
  if (old !== null) unifyTTL(e, old);
  if (e.had && e.now.every((r, n) => r === e.had?.records[n])) e.ttl = e.had.ttl;
  saveEntry(e);
}

/**
 * Bases an entry on the current RRset.
 * @param {Entry} e
 * @param {RRset} had the current RRset
 * @param {import('../zones/review/conflicts.js').Version} want
 */
export function rebase(e, had, { ttl, records, comments }) {
  entries.delete(keyOf(e.zone, e));
  stageSet(e.zone, { name: e.name, type: e.type, ttl, records }, had);
  if (e.comments && records.length) stageComments(e.zone, e, had, comments);

  // The notes stay as they are: a record that another user has added in the meantime is not displaced.
  saveEntry({ ...openEntry(e.zone, e, had, ttl), notes: e.notes });
  updatePredecessors(e.zone, had);
}

/**
 * Gives the predecessors in an RRset their current owners and leases. One that is gone stays as it was,
 * so that the server warns about what its successor loses.
 * @param {string} zone @param {RRset} current
 */
function updatePredecessors(zone, current) {
  for (const [, { predecessor: p }] of all(zone).flatMap(notesOf)) {
    const isStored = p && keyOf(zone, p) === keyOf(zone, current) && current.records.includes(p.record);
    if (isStored) p.ownership = asPredecessor(current, p.record).ownership;
  }
}

/** @param {Entry[]} some */
export function discard(some) {
  for (const e of some) entries.delete(keyOf(e.zone, e));
  id = crypto.randomUUID();
  changed();
}

/**
 * Splits entries into parts of about `size` entries. The RRsets of a name stay together, since a
 * CNAME can only replace other records in one change. So do those of a rename.
 * @param {Entry[]} some
 * @param {number} size
 */
export function split(some, size) {
  if (some.length <= size) return [some];
  /** @type {Entry[][]} */
  const parts = [[]];
  const namesOf = (/** @type {Entry} */ e) => [e, ...arrivals(e)].map((set) => set.name.toLowerCase());
  for (const group of connectedGroups(some, namesOf)) {
    if (parts[parts.length - 1].length + group.length > size) parts.push([]);
    parts[parts.length - 1].push(...group);
  }
  return parts.filter((part) => part.length);
}

/** The body of POST /eider/v1/changes for the staged entries. @param {Entry[]} some */
export function buildRequest(some) {
  const ops = some.flatMap((e) => {
    const records = remainingRecords(e);
    const op = records.length ? { do: 'replace', ttl: e.ttl, records } : { do: 'delete' };
    const commentOps = e.comments && records.length ? [{ do: 'comment', comments: e.comments }] : [];
    return [...(isUnchanged(e) ? [] : [op]), ...leaseOps(e), ...commentOps].map((one) => ({
      ...one,
      zone: e.zone,
      name: e.name,
      type: e.type,
    }));
  });
  ops.sort((a, b) => Number(b.do === 'delete') - Number(a.do === 'delete')); // deletions first, so that a CNAME can replace other records
  return { ops, expect: some.map(({ zone, name, type, version }) => ({ zone, name, type, version })) };
}

/** Serializes the staged changes for a link to another node. */
export const serialize = () => JSON.stringify({ id, entries: [...entries.values()].map(toStored) });

/** @param {any} list */
const areStrings = (list) => Array.isArray(list) && list.every((text) => typeof text === 'string');

/** @param {any} p */
const isValidPredecessor = (p) =>
  Boolean(p?.ownership) && areStrings([p.name, p.type, p.record, p.ownership.owned_by ?? '']) && areStrings(p.comments ?? []);

/** @param {any} note */
const isValidNote = (note) =>
  typeof note?.expires === 'string' && areStrings(note.warnings) && (!note.predecessor || isValidPredecessor(note.predecessor));

/** Validates an entry from a link, which anyone can create. @param {any} e @returns {e is Entry} */
const isValidEntry = (e) =>
  areStrings([e?.zone, e?.name, e?.type, e?.version]) &&
  Object.values(e.notes ?? {}).every(isValidNote) &&
  Number.isInteger(e.ttl) &&
  Array.isArray(e.now) &&
  areStrings(e.now.filter((/** @type {any} */ r) => r !== null)) &&
  areStrings(e.oldComments ?? []) &&
  areStrings(e.comments ?? []) &&
  (e.had === null || (Number.isInteger(e.had?.ttl) && areStrings(e.had.records)));

/**
 * Imports staged changes from another node. Invalid text is ignored.
 * @param {string} text
 */
export function deserialize(text) {
  try {
    const got = JSON.parse(text);
    const all = got.entries.filter(Boolean).map(fromStored).filter(isValidEntry);
    if (!all.length) return;
    id = String(got.id);
    for (const e of all) entries.set(keyOf(e.zone, e), e);
    changed();
  } catch {
    // invalid
  }
}
