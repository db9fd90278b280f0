// RRsets as the forms see them: with the staged changes.
import { defaultTTL } from './dns.js';
import * as staged from './staged.js';
import { formatRecord, haveSameTTL, parseRecord, recordKey, rrsetOf } from './view_records.js';
import { findPosition, zone } from './zone.js';

/** @typedef {import('./state.js').RRset} RRset */

/**
 * The last loaded version of an RRset of the open zone.
 * @param {{name: string, type: string}} set
 * @param {RRset[]} [sets] an earlier state of the zone
 */
export function currentRRset(set, sets = zone.sets) {
  const at = findPosition(sets, set);
  return at.there ? sets[at.index] : null;
}

/**
 * The records of a name, type and view, including staged changes.
 * @param {{name: string, type: string, view: string}} one
 * @param {string} [apex]
 * @param {RRset | null} [had] the stored RRset; by default from the open zone
 */
export function siblingRecords(one, apex = zone.apex, had = currentRRset(rrsetOf(one.name, one.type, one.view))) {
  const entry = staged.entryOf(apex, rrsetOf(one.name, one.type, one.view));
  const current = entry ? { ...entry, records: staged.remainingRecords(entry) } : had;
  return current ? current.records.map((r) => parseRecord(current, r)).filter((other) => haveSameTTL(other, one)) : [];
}

/** The TTL of a record for which the user has entered none. @param {Parameters<typeof siblingRecords>} of */
export const usualTTL = (...of) => siblingRecords(...of)[0]?.ttl ?? defaultTTL(of[0].type);

/**
 * Stages a record that the server has parsed, and returns its key.
 * @param {import('./typed.js').Parsed} one
 * @param {RRset | null} had its RRset as the user saw it
 * @param {string | null} [replaced] the key of the record that it replaces
 * @param {{expires?: string, predecessor?: staged.Predecessor}} [note] by default, that of the replaced record stays
 */
export function stageParsed(one, had, replaced = null, note = {}) {
  const set = rrsetOf(one.name, one.type, one.view);
  const { record, ttl } = formatRecord({ ...one, ttl: one.ttl ?? usualTTL(one, one.zone, had) });
  const expires = note.expires ?? (replaced === null ? '' : staged.leaseOf(one.zone, set, replaced));
  const key = recordKey(set, record);
  const edited = replaced ?? (had && staged.remainsStored(one.zone, had, key) ? key : null);
  const predecessor = note.predecessor ?? (had && edited !== null ? staged.predecessorOf(one.zone, had, edited) : undefined);
  staged.stage(one.zone, set, had, replaced, record, ttl);
  staged.annotate(one.zone, set, had, record, { expires, warnings: one.warnings, predecessor });
  return key;
}
