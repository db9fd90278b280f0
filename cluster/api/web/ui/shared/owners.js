// The owners and leases of records.
import { reverseOwner } from './dns.js';
import { h } from './dom.js';
import { state } from './state.js';
import { formatTime, relativeTime, t } from './text.js';
import { reloadRRsets, zone } from './zone.js';

/** The owner and the lease of a record. @typedef {API['Claim']} Ownership */

/** The owners and leases of each RRset by record. @type {WeakMap<Ownership[], Map<string | null, Ownership>>} */
const indexes = new WeakMap();

/** @param {import('./state.js').RRset} set @param {string | null} record */
export function ownershipOf({ claims }, record) {
  if (!claims) return undefined;
  if (!indexes.has(claims)) indexes.set(claims, new Map(claims.map((ownership) => [ownership.record, ownership])));
  return indexes.get(claims)?.get(record);
}

/** The display name of an owner, in the form of authors; empty if there is none. @param {{owned_by?: string}} [of] */
export const ownerName = (of) =>
  of?.owned_by === reverseOwner ? t.automaticPTR : (of?.owned_by ?? '').replace(/^user:/, '').replace(/^(key|token):/, '$1 ');

/** The remaining time of a lease in ms. @param {Ownership} [ownership] */
const timeLeft = (ownership) => (ownership?.expires ? Date.parse(ownership.expires) - Date.now() : Infinity);

/** @param {Ownership} [ownership] */
export const ownershipCell = (ownership) => [
  ownerName(ownership),
  ownership?.expires &&
    h(
      'small',
      { title: formatTime(ownership.expires) },
      timeLeft(ownership) < 60_000 ? t.leaseEndsSoon : t.leaseEnds(relativeTime(ownership.expires)),
    ),
];

/** Explains the effect of editing a record. @param {Ownership} [ownership] */
export function ownershipHint(ownership) {
  if (ownership?.owned_by === reverseOwner) return t.isAutomaticPTR;
  const isOwn = ownership?.owned_by === state.session?.who.replace(/^person /, 'user ').replace(' ', ':');
  return ownership?.owned_by && !isOwn ? t.belongsTo(ownerName(ownership)) : '';
}

const reloadInterval = 10_000; // ms
const maxReloaded = 19; // names; more would reload the whole zone
let lastReload = 0;

/**
 * Reloads rows whose lease is about to end, because renewals send no event.
 * @param {import('../zones/records/record_rows.js').Row[]} rows
 */
export function reloadIfExpired(rows) {
  const sets = [...new Set(rows.filter((row) => timeLeft(row.ownership) < 60_000).map((row) => row.set))];
  if (!sets.length || !zone.done || Date.now() - lastReload < reloadInterval) return;
  lastReload = Date.now();
  reloadRRsets(zone.apex, sets.slice(0, maxReloaded)).catch(() => undefined); // the next attempt follows
}
