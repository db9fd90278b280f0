// The choice between two versions of an RRset, after the server has reported that another user
// changed it.
import { displayName, shortTTL } from '../../shared/dns.js';
import { h } from '../../shared/dom.js';
import { unescapeBytes } from '../../shared/idna.js';
import { ownershipOf, ownerName } from '../../shared/owners.js';
import * as staged from '../../shared/staged.js';
import { relativeTime, t, userName } from '../../shared/text.js';
import { VIEW, parseRecord, typeName, zoneFileLine } from '../../shared/view_records.js';

/**
 * @typedef {{entry: staged.Entry, current: API['rrsetNow']}} Conflict
 * @typedef {{ttl: number, records: string[], comments: string[]}} Version
 */

/** The types of which a name has one record in each view. */
const singleTypes = ['ALIAS', 'CNAME', 'DNAME', 'POOL', 'SOA'];

/** The conflicts in an error response. @param {API['errorBody']} [body] @returns {Conflict[]} */
export const conflictsOf = (body) =>
  (body?.now?.rrsets ?? []).flatMap((current) => {
    const entry = staged.entryOf(current.zone ?? '', current);
    return entry ? [{ entry, current: { ...current, records: current.records ?? [] } }] : [];
  });

/**
 * Combines two changes of a list, without the elements that either has removed.
 * @param {string[]} before @param {string[]} a @param {string[]} b
 */
const merge = (before, a, b) => [...new Set([...a, ...b])].filter((x) => !before.includes(x) || (a.includes(x) && b.includes(x)));

/**
 * The possible results. The user's version keeps the records, the TTL and the comments of the other
 * one if the user has not changed them.
 * @param {Conflict} c
 */
function versionsOf({ entry, current }) {
  const theirs = { ttl: current.ttl, records: current.records, comments: staged.commentTexts(current) };
  const [before, records] = [entry.had?.records ?? [], staged.remainingRecords(entry)];
  const keepsRecords = current.records.length > 0 && records.length === before.length && records.every((r) => before.includes(r));
  const ttl = current.records.length && entry.ttl === entry.had?.ttl ? current.ttl : entry.ttl;
  const mine = { ttl, records: keepsRecords ? current.records : records, comments: entry.comments ?? theirs.comments };
  const comments = entry.comments ? merge(entry.oldComments ?? [], theirs.comments, entry.comments) : theirs.comments;
  return { theirs, mine, both: { ttl, records: merge(before, theirs.records, records), comments } };
}

/** @param {Version} v */
const recordsOf = (v) => JSON.stringify(v.records.toSorted());

/** Whether a name can have all these records. @param {staged.Entry} entry @param {Version} v */
function canCoexist(entry, v) {
  const single = v.records.map((record) => parseRecord(entry, record)).filter((one) => singleTypes.includes(one.type));
  return new Set(single.map((one) => `${one.view} ${one.type}`)).size === single.length;
}

/** @param {Conflict} c @param {(version: Version | null) => void} choose null keeps the version of the other user */
export function conflictSection(c, choose) {
  const { entry, current } = c;
  const { theirs, mine, both } = versionsOf(c);

  const line = (/** @type {Version} */ v, /** @type {string} */ record) => {
    const owner = ownerName(ownershipOf(current, record));
    const text = entry.type === VIEW ? zoneFileLine('@', entry, record) : `${shortTTL(v.ttl)} ${record}`;
    return h('p.mono', null, unescapeBytes(text), owner && h('small.annotation', null, t.ownerMark(owner)));
  };

  const column = (/** @type {string} */ head, /** @type {Version} */ v) =>
    h(
      'div',
      { key: head },
      h('h4', null, head),
      v.records.length ? v.records.map((record) => line(v, record)) : h('p', null, t.noRecords),
      v.records.length > 0 && v.comments.map((text) => h('p.annotation', null, text)),
    );

  const linked = staged.linkedEntries(entry).filter((other) => other !== entry);
  const canKeepBoth = canCoexist(entry, both) && ![theirs, mine].map(recordsOf).includes(recordsOf(both));
  return h(
    'section.conflict',
    { key: `${entry.zone} ${entry.name} ${entry.type}` },
    h(
      'h3',
      null,
      `${displayName(entry.name)} ${typeName(entry.type)}`,
      current.by && current.time && `, ${t.changedBy(userName(current.by), relativeTime(current.time))}`,
    ),
    h('div.versions', null, column(t.theirs, theirs), column(t.mine, mine)),
    linked.length > 0 && h('p.muted', null, t.partOfRename(linked.map((other) => `${displayName(other.name)} ${typeName(other.type)}`))),
    h(
      'div.acts',
      null,
      h('button', { type: 'button', onclick: () => choose(null) }, t.useTheirs),
      h('button', { type: 'button', onclick: () => choose(mine) }, t.useMine),
      canKeepBoth && h('button', { type: 'button', onclick: () => choose(both) }, t.useBoth),
    ),
  );
}
