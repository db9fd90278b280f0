// The records of the open zone, as the forms see them: with the staged changes.
import * as staged from './staged.js';
import { parseRecord, rrsetOf } from './view_records.js';
import { findPosition, zone } from './zone.js';

/** The last loaded version of an RRset. @param {string} name @param {string} type */
export function currentRRset(name, type) {
  const at = findPosition(zone.sets, { name, type });
  return at.there ? zone.sets[at.index] : null;
}

/**
 * The records of a name, type and view, including staged changes.
 * @param {string} name
 * @param {string} type
 * @param {string} view
 */
export function siblingRecords(name, type, view) {
  const set = rrsetOf(name, type, view);
  const entry = staged.entryOf(zone.apex, set);
  const is = entry ? { ...set, ttl: entry.ttl, records: staged.remainingRecords(entry) } : currentRRset(name, set.type);
  return is ? is.records.map((r) => parseRecord(is, r)).filter((one) => one.type === type && one.view === view) : [];
}
