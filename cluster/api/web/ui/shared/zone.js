// The records of the open zone. They are loaded page by page.
import { Failure, get, zonePath } from './api.js';
import { compareNames } from './dns.js';
import { redraw } from './state.js';

/** @typedef {import('./state.js').RRset} RRset */

export const zone = {
  apex: '',
  serial: 0,
  /** The log index of the serial. */
  index: 0,
  /** In canonical order, starting with the SOA. @type {RRset[]} */
  sets: [],
  done: false,
  missing: false,
  /** Whether the zone is transferred from other servers. */
  secondary: false,
  error: '',
  /** Incremented when records are loaded. */
  version: 0,
};

const firstPage = 200;
const pageSize = 10_000;

/** Whether the server stores the RRset in place of a secondary zone's first transfer. @param {RRset} set */
export const isPlaceholder = (set) =>
  set.ttl === 0 && (set.type === 'SOA' ? set.records[0] === '. . 0 0 0 0 0' : set.type === 'NS' && set.records[0] === '.');

/** Loads a zone. The previous records stay visible until the first page is loaded. @param {string} apex */
export const loadZone = (apex) => (loading = loadPages(apex));
let loading = Promise.resolve();

/** @param {string} apex */
async function loadPages(apex) {
  if (zone.apex !== apex) {
    Object.assign(zone, { apex, serial: 0, index: 0, sets: [], missing: false, secondary: false, version: zone.version + 1 });
  }
  Object.assign(zone, { done: false, error: '' });
  const mine = ++reading;

  get(zonePath(apex)).then(
    (line) => {
      if (mine === reading) zone.secondary = Boolean(line.secondary);
      redraw();
    },
    () => undefined,
  ); // the request for the records reports the error

  /** @type {RRset[]} */
  let sets = [];
  const whole = zone.sets.length > firstPage; // avoids a short flash of a shorter list

  try {
    for (let after = '', limit = firstPage; ; limit = pageSize) {
      const got = await get(`${zonePath(apex)}/rrsets?details=1&limit=${limit}&after=${encodeURIComponent(after)}`);
      if (mine !== reading) return;

      if (!after) firstPageIndex = got.index ?? 0;
      if (got.serial || !got.rrsets.every(isPlaceholder)) sets = sets.concat(got.rrsets);
      after = got.next ?? '';
      if (!whole || !after) Object.assign(zone, { sets, serial: got.serial, apex: got.zone, done: !after, version: zone.version + 1 });
      redraw();
      if (!after) return;
    }
  } catch (e) {
    if (mine !== reading) return;
    const missing = e instanceof Failure && e.status === 404;
    Object.assign(zone, { done: true, missing, error: missing ? '' : String(/** @type {Error} */ (e).message) });
    redraw();
  }
}
let reading = 0;

/** The log index at which the oldest page of the open zone was read; 0 if there is none. */
export async function loadedIndex() {
  await loading;
  return firstPageIndex;
}
let firstPageIndex = 0;

/**
 * Loads one RRset; null if it does not exist.
 * @param {string} apex
 * @param {{name: string, type: string}} set
 * @returns {Promise<RRset | null>}
 */
export async function loadRRset(apex, set) {
  return (await get(`${zonePath(apex)}/rrsets?details=1&name=${encodeURIComponent(set.name)}&type=${set.type}`)).rrsets[0] ?? null;
}

/**
 * Reloads all RRsets of some names of the open zone. A change of generated addresses thus updates
 * their POOL or ALIAS.
 * @param {string} apex
 * @param {{name: string}[]} which
 */
export async function reloadRRsets(apex, which) {
  if (!apex || apex !== zone.apex) return;
  const names = [...new Set([apex, ...which.map((set) => set.name)].map((name) => name.toLowerCase()))]; // the apex has the serial
  if (names.length > 20) {
    await loadZone(apex);
    return;
  }
  while (!zone.done) await loading; // its pages may be older than the change
  const pages = await Promise.all(
    names.map((name) => get(`${zonePath(apex)}/rrsets?details=1&limit=${firstPage}&name=${encodeURIComponent(name)}`)),
  );
  if (apex !== zone.apex || (!pages[0].serial && pages[0].rrsets.every(isPlaceholder))) return;
  const sets = [...zone.sets];
  names.forEach((name, i) => {
    const end = findPosition(sets, { name, type: '' }).index;
    let start = end;
    while (sets[start - 1]?.name.toLowerCase() === name) start--;
    sets.splice(start, end - start, ...pages[i].rrsets);
  });
  Object.assign(zone, { sets, serial: pages[0].serial, version: zone.version + 1 });
  redraw();
}

/**
 * Finds the position of an RRset in canonical order.
 * @param {{name: string, type: string}[]} sets
 * @param {{name: string, type: string}} set
 */
export function findPosition(sets, set) {
  const name = set.name.toLowerCase();
  let low = 0;
  let high = sets.length;
  while (low < high) {
    const mid = (low + high) >> 1;
    if (compareNames(sets[mid], set) < 0) low = mid + 1;
    else high = mid;
  }
  for (let i = low; i < sets.length && sets[i].name.toLowerCase() === name; i++)
    if (sets[i].type === set.type) return { index: i, there: true };
  while (low < sets.length && sets[low].name.toLowerCase() === name) low++; // after the other types of this name
  return { index: low, there: false };
}
