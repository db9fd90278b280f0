// The rows of a zone's table: its records, including staged changes, filtered by the search.
import { canonicalAddress, hasAddress, hasAddressLabels } from '../../shared/addresses.js';
import { relativeName, displayName, withoutDot, withoutSerial } from '../../shared/dns.js';
import { ownershipOf, ownerName } from '../../shared/owners.js';
import { isRestricted, mayChange } from '../../shared/rights.js';
import { addressKey, isReverse, numericKey, searchable, sortedBy } from '../../shared/search_text.js';
import * as staged from '../../shared/staged.js';
import { VIEW, parseRecord, recordKey } from '../../shared/view_records.js';
import { findPosition, zone } from '../../shared/zone.js';

/**
 * @typedef {import('../../shared/state.js').RRset} RRset
 * @typedef {{id: string, set: RRset, key: string, name: string, view: string, type: string,
 *   was: string | null, now: string | null, ttl: number, hadTTL: number,
 *   how: '' | 'added' | 'edited' | 'removed', first: boolean, last: boolean, comments: string[], isDisabled?: boolean,
 * ownership?: import('../../shared/owners.js').Ownership, dataKey?: string}} Row
 * key identifies the record in its RRset, and id in the zone. view, type, was, now and the TTLs are display values
 * (see view_records.js). comments are those
 * of the RRset, set for its first record only.
 * @typedef {'name' | 'type' | 'ttl' | 'data'} Column
 * @typedef {{find: string, type: string, whom: string, onlyOwn: boolean, sort: Column, descending: boolean}} Filter
 * whom is a view. onlyOwn hides the records that the user cannot change.
 */

let cacheKey = '';
/** @type {Row[]} */
let rows = [];
/** The number of records in the zone. */
export let total = 0;
/** The record types in the zone. @type {string[]} */
export let types = [];
/** The views that have records in the zone. @type {string[]} */
export let views = [];
/** Whether any record of the zone has an owner or a lease. */
export let zoneHasOwnership = false;
/** Whether any of the rows has. */
export let hasOwnership = false;
/** The number of characters of the longest name in the rows. */
export let longestName = 0;
/** The filter value for records without a view. It is not a valid view name. */
export const noView = '@';

/**
 * Cached values of each RRset: its relative name, the searchable forms of its name and of the rest,
 * and its rows.
 * @type {WeakMap<RRset, {name: string, nameText: string, text: string, rows: Row[]}>}
 */
const cache = new WeakMap();

/** An SOA record stays the same row when its serial changes. @param {{name: string, type: string}} set @param {string} record its key */
export const rowID = (set, record) => `${set.name.toLowerCase()} ${set.type} ${set.type === 'SOA' ? withoutSerial(record) : record}`;

/** Whether a row keeps its name, type and view. @param {Row} row @param {{name: string, type: string, view: string}} target */
export const isInPlace = (row, { name, type, view }) =>
  row.set.name.toLowerCase() === name.toLowerCase() && row.type === type && row.view === view;

/** @param {RRset} set */
function cachedRows(set) {
  let m = cache.get(set);
  if (!m) {
    const name = relativeName(set.name, zone.apex);
    const disabled = set.disabled ?? [];
    m = {
      name,
      nameText: searchable(name),
      text: searchable([...set.records, ...disabled, ...staged.commentTexts(set), ...(set.claims ?? []).map(ownerName)].join('\n')),
      rows: set.records.map((data) => newRow(set, name, data, data, set.ttl, set.ttl, '')),
    };
    for (const data of disabled) {
      const row = newRow(set, name, data, data, set.ttl, set.ttl, '');
      m.rows.push({ ...row, id: `${row.id} disabled`, isDisabled: true });
    }
    if (set.comments && m.rows.length) m.rows[0].comments = staged.commentTexts(set);
    cache.set(set, m);
  }
  return m;
}

/**
 * @param {RRset} set
 * @param {string} name
 * @param {string | null} was the current record
 * @param {string | null} now the staged record
 * @param {number} ttl of the RRset
 * @param {number} hadTTL
 * @param {Row['how']} how
 * @returns {Row}
 */
function newRow(set, name, was, now, ttl, hadTTL, how) {
  const key = recordKey(set, was ?? now ?? '');
  const one = {
    id: rowID(set, key),
    set,
    key,
    name,
    view: '',
    type: set.type,
    was,
    now,
    ttl,
    hadTTL,
    how,
    first: false,
    last: false,
    comments: [],
    ownership: ownershipOf(set, was),
  };
  if (set.type !== VIEW) return one;
  const had = was === null ? null : parseRecord(set, was);
  const has = now === null ? had : parseRecord(set, now);
  return Object.assign(one, has, { was: had && had.data, now: now === null ? null : has?.data, hadTTL: (had ?? has)?.ttl });
}

/**
 * All rows that match the filter. They are cached until the data changes.
 * @param {Filter} filter
 * @returns {Row[]}
 */
export function findRows({ find, type, whom: view, onlyOwn, sort, descending }) {
  const versions = [zone.apex, zone.version, staged.version];
  const wanted = JSON.stringify([versions, find, type, view, onlyOwn, sort, descending, isRestricted()]);
  if (wanted === cacheKey) return rows;
  cacheKey = wanted;

  const needle = find.trim().toLowerCase();
  const nameNeedle = relativeNeedle(needle);
  const address = canonicalAddress(needle);

  const mine = staged.all(zone.apex);
  const touched = new Set(mine.map((e) => `${e.name.toLowerCase()} ${e.type}`));

  const ofTypes = new Set();
  const ofViews = new Set();
  rows = [];
  total = 0;
  zoneHasOwnership = false;
  for (const set of listedSets(mine)) {
    zoneHasOwnership ||= Boolean(set.claims);
    total += set.records.length + (set.disabled?.length ?? 0);

    const forViews = set.type === VIEW;
    if (!forViews) ofTypes.add(set.type);
    if (!forViews && ((type && set.type !== type) || (view && view !== noView))) continue;

    const entry = touched.size > 0 && touched.has(keyOf(set)) ? staged.entryOf(zone.apex, set) : undefined;
    const cached = cachedRows(set);
    const all = entry ? [...stagedRows(set, entry), ...cached.rows.filter((one) => one.isDisabled)] : cached.rows;
    if (forViews) {
      for (const one of all) {
        ofTypes.add(one.type);
        ofViews.add(one.view);
      }
    }

    const nameMatches = matchesName(cached, nameNeedle, address);
    if (!nameMatches && needle === '@') continue;
    // The cached text lacks staged records, and can spell an IPv6 address differently.
    if (!nameMatches && !entry && !cached.text.includes(address.includes(':') ? ':' : needle)) continue;

    for (const one of all) {
      if (forViews && ((type && one.type !== type) || (view && one.view !== view))) continue;
      if (nameMatches || one.how || matchesData(one, needle, address)) rows.push(one);
    }
  }

  sortRows(sort, descending);
  if (isRestricted()) {
    const own = new Set(rows.filter((one) => mayChange(one.set)));
    rows = [...own, ...(onlyOwn ? [] : rows.filter((one) => !own.has(one)))];
  }

  hasOwnership = zoneHasOwnership && rows.some((one) => one.ownership);
  longestName = rows.reduce((most, one) => Math.max(most, one.name.length), 0);
  markNameGroups(rows);

  types = /** @type {string[]} */ ([...ofTypes]).sort();
  views = /** @type {string[]} */ ([...ofViews]).sort();
  return rows;
}

/**
 * @param {{name: string, nameText: string}} cached the name of an RRset, and its searchable text
 * @param {string} needle
 * @param {string} address the search text as an IP address, or ''
 */
function matchesName({ name, nameText }, needle, address) {
  if (address) return hasAddressLabels(name, address);
  return needle === '@' ? name === '@' : nameText.includes(needle);
}

/** @param {Row} row @param {string} needle @param {string} address the search text as an IP address, or '' */
function matchesData(row, needle, address) {
  return address ? hasAddress(row.now ?? '', address) : rowText(row).includes(needle);
}

/** Marks the first and the last of consecutive rows with the same name. @param {Row[]} rows */
function markNameGroups(rows) {
  rows.forEach((one, i) => {
    one.first = rows[i - 1]?.name !== one.name;
    one.last = rows[i + 1]?.name !== one.name;
  });
}

/** The search text as a relative name, such as www for www.example.org. @param {string} needle */
function relativeNeedle(needle) {
  const name = withoutDot(needle);
  const apex = [withoutDot(zone.apex), displayName(zone.apex)].find((form) => `.${name}`.endsWith(`.${form.toLowerCase()}`));
  return apex ? name.slice(0, -apex.length - 1) || '@' : name;
}

/** @param {Row} one */
const rowText = (one) => searchable([one.now, one.view, ownerName(one.ownership), ...one.comments].join('\n'));

/** @param {Row} one */
const dataKey = (one) => (one.dataKey ??= numericKey(one.now ?? one.was ?? ''));

/** Sorts the rows, which start in the order of their names. @param {Column} column @param {boolean} descending */
function sortRows(column, descending) {
  if (column !== 'name') {
    const keyOfRow = column === 'data' ? dataKey : (/** @type {Row} */ one) => one[column];
    const sign = descending ? -1 : 1;
    rows.sort((a, b) => sign * (keyOfRow(a) < keyOfRow(b) ? -1 : Number(keyOfRow(a) > keyOfRow(b))));
  } else if (descending) rows.reverse();
}

/** The RRsets of the zone, to find new ones among the staged changes. */
const known = { version: -1, keys: /** @type {Set<string>} */ (new Set()) };
/** @param {{name: string, type: string}} set */
const keyOf = (set) => `${set.name.toLowerCase()} ${set.type}`;

const sorted = { version: '', sets: /** @type {RRset[]} */ ([]) };

/** The RRsets in canonical order; in a reverse zone, by address. @param {staged.Entry[]} mine */
function listedSets(mine) {
  if (!isReverse(zone.apex)) return withStagedSets(mine);
  const version = `${zone.version} ${staged.version}`;
  if (sorted.version !== version) Object.assign(sorted, { version, sets: sortedBy(withStagedSets(mine), (set) => addressKey(set.name)) });
  return sorted.sets;
}

/** The zone's RRsets and those that only exist as staged changes. @param {staged.Entry[]} mine */
function withStagedSets(mine) {
  if (mine.length && known.version !== zone.version) Object.assign(known, { version: zone.version, keys: new Set(zone.sets.map(keyOf)) });
  const fresh = mine.filter((e) => !known.keys.has(keyOf(e)));
  if (!fresh.length) return zone.sets;
  const sets = [...zone.sets];
  for (const e of fresh) sets.splice(findPosition(sets, e).index, 0, { name: e.name, type: e.type, ttl: e.ttl, records: [] });
  return sets;
}

/** @param {RRset} set @param {staged.Entry} e @returns {Row[]} */
function stagedRows(set, e) {
  const name = relativeName(set.name, zone.apex);
  const rows = e.now.map((now, i) => {
    const was = e.had?.records[i] ?? null;
    const hadTTL = e.had?.ttl ?? e.ttl;
    const isEdited = now !== was || hadTTL !== e.ttl || staged.changesTerms(e.notes?.[recordKey(e, now ?? '')]);
    const how = was === null ? 'added' : now === null ? 'removed' : isEdited ? 'edited' : '';
    return newRow(set, name, was, now, e.ttl, hadTTL, how);
  });
  if (rows.length) rows[0].comments = e.comments ?? staged.commentTexts(set);
  if (e.comments && rows.length) rows[0].how ||= 'edited';
  return rows;
}
