// The choice between two versions of an RRset, after the server has reported that another user
// changed it.
import { displayName, shortTTL } from './dns.js';
import { h } from './dom.js';
import { unescapeBytes } from './idna.js';
import { ownershipOf, ownerName } from './owners.js';
import * as staged from './staged.js';
import { relativeTime, t, userName } from './text.js';
import { VIEW, parseRecord, typeName, zoneFileLine } from './view_records.js';

/**
 * @typedef {{entry: staged.Entry, is: import('./state.js').RRset & {by?: string, time?: string}}} Conflict
 * @typedef {{ttl: number, records: string[], comments: string[]}} Version
 */

/** The types of which a name has one record in each view. */
const singleTypes = ['ALIAS', 'CNAME', 'DNAME', 'POOL', 'SOA'];

/** The conflicts in an error response. @param {any} body @returns {Conflict[]} */
export const conflictsOf = (body) =>
  (body?.now?.rrsets ?? []).flatMap((/** @type {any} */ is) => {
    const entry = staged.entryOf(is.zone, is);
    return entry ? [{ entry, is: { ...is, records: is.records ?? [] } }] : [];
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
function versionsOf({ entry, is }) {
  const theirs = { ttl: is.ttl, records: is.records, comments: staged.commentTexts(is) };
  const [before, records] = [entry.had?.records ?? [], staged.remainingRecords(entry)];
  const keepsRecords = is.records.length > 0 && records.length === before.length && records.every((r) => before.includes(r));
  const ttl = is.records.length && entry.ttl === entry.had?.ttl ? is.ttl : entry.ttl;
  const mine = { ttl, records: keepsRecords ? is.records : records, comments: entry.says ?? theirs.comments };
  const comments = entry.says ? merge(entry.said ?? [], theirs.comments, entry.says) : theirs.comments;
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
  const { entry, is } = c;
  const { theirs, mine, both } = versionsOf(c);

  const line = (/** @type {Version} */ v, /** @type {string} */ record) => {
    const owner = ownerName(ownershipOf(is, record));
    const text = entry.type === VIEW ? zoneFileLine('@', entry, record) : `${shortTTL(v.ttl)} ${record}`;
    return h('p.mono', null, unescapeBytes(text), owner && h('small.said', null, t.ownerMark(owner)));
  };

  const column = (/** @type {string} */ head, /** @type {Version} */ v) =>
    h(
      'div',
      { key: head },
      h('h4', null, head),
      v.records.length ? v.records.map((record) => line(v, record)) : h('p', null, t.noRecords),
      v.records.length > 0 && v.comments.map((text) => h('p.said', null, text)),
    );

  const canKeepBoth = canCoexist(entry, both) && ![theirs, mine].map(recordsOf).includes(recordsOf(both));
  return h(
    'section.conflict',
    { key: `${entry.zone} ${entry.name} ${entry.type}` },
    h(
      'h3',
      null,
      `${displayName(entry.name)} ${typeName(entry.type)}`,
      is.by && is.time && `, ${t.changedBy(userName(is.by), relativeTime(is.time))}`,
    ),
    h('div.versions', null, column(t.theirs, theirs), column(t.mine, mine)),
    h(
      'div.acts',
      null,
      h('button', { type: 'button', onclick: () => choose(null) }, t.useTheirs),
      h('button', { type: 'button', onclick: () => choose(mine) }, t.useMine),
      canKeepBoth && h('button', { type: 'button', onclick: () => choose(both) }, t.useBoth),
    ),
  );
}
