// The comments of a record that is renamed. Comments belong to an RRset, and go with its last record. A
// renamed record takes along those of the RRset in which it is stored, however often it is renamed.
import * as staged from '../../shared/staged.js';
import { currentRRset } from '../../shared/staged_records.js';
import { zone } from '../../shared/zone.js';

/** @typedef {import('./record_rows.js').Row} Row @typedef {import('../../shared/view_records.js').RRsetKey} RRsetKey */

/** The comments of an RRset of the open zone, with the staged changes. @param {RRsetKey} set */
export const commentsOf = (set) => staged.entryOf(zone.apex, set)?.comments ?? staged.commentTexts(currentRRset(set));

/** Whether an RRset has records after the staged changes, served or disabled. @param {RRsetKey} set */
export function hasRecords(set) {
  const [entry, stored] = [staged.entryOf(zone.apex, set), currentRRset(set)];
  return (entry ? staged.remainingRecords(entry) : (stored?.records ?? [])).length > 0 || Boolean(stored?.disabled?.length);
}

/** The comments that a row has brought from another RRset; undefined if it has not moved. @param {Row} row */
function broughtBy(row) {
  const entry = staged.entryOf(zone.apex, row.set);
  const predecessor = staged.predecessorOf(zone.apex, row.set, row.key);
  return entry && predecessor && staged.isElsewhere(entry, predecessor) ? (predecessor.comments ?? []) : undefined;
}

/** The comments that a row takes to another RRset. @param {Row} row */
export function carriedBy(row) {
  const entry = staged.entryOf(zone.apex, row.set);
  const current = commentsOf(row.set);
  if (!entry) return current;

  // The comments that other records have brought stay with these, and so do the stored ones.
  const own = broughtBy(row) ?? entry.oldComments ?? [];
  const ofOthers = [...(entry.oldComments ?? []), ...staged.arrivals(entry).flatMap((p) => p.comments ?? [])];
  return current.filter((text) => own.includes(text) || !ofOthers.includes(text));
}

/**
 * The comments of an RRset after rows have left it: without those that only these rows have brought.
 * @param {RRsetKey} set
 * @param {Row[]} leaving
 */
export function commentsWithout(set, leaving) {
  const entry = staged.entryOf(zone.apex, set);
  if (!entry) return commentsOf(set);

  const brought = leaving.flatMap((row) => broughtBy(row) ?? []);
  const gone = leaving.map((row) => staged.predecessorOf(zone.apex, row.set, row.key));
  const others = staged.arrivals(entry).filter((p) => !gone.includes(p));
  const staying = [...(entry.oldComments ?? []), ...others.flatMap((p) => p.comments ?? [])];
  return commentsOf(set).filter((text) => staying.includes(text) || !brought.includes(text));
}
