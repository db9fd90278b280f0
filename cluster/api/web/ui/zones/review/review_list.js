// The list of the review: each staged RRset as it will be, with the side effects of the change.
import { iconButton, viewLabel, wrapName } from '../../shared/components.js';
import { displayName, relativeName, shortTTL } from '../../shared/dns.js';
import { h } from '../../shared/dom.js';
import { toUnicode, unescapeBytes } from '../../shared/idna.js';
import { ownershipOf, ownerName } from '../../shared/owners.js';
import * as staged from '../../shared/staged.js';
import { formatTime, sentence, t } from '../../shared/text.js';
import { VIEW, parseRecord, recordKey, typeName } from '../../shared/view_records.js';

/**
 * @typedef {import('../../shared/state.js').RRset} RRset
 * @typedef {API['Warning'] & Partial<API['SideEffect']>} Remark a side effect or a warning
 * The results of the dry runs. `rrsets` has the changed RRsets by `staged.keyOf`.
 * @typedef {{serials: number[], rrsets: Map<string, RRset & {zone: string}>, effects: Remark[], warnings: Remark[],
 *   overrides: import('../../shared/overrides.js').Override[]}} Preview
 */

const maxShown = 300; // RRsets or side effects
const maxUnchecked = 50; // RRsets, until the dry run is complete
const maxReported = 10_000; // RRsets of a dry run; if it has fewer, all others are unchanged
const maxUnchanged = 4; // records of an RRset

/** @param {'' | '+' | '\u2212'} sign @param {...import('../../shared/dom.js').Kid} kids */
const line = (sign, ...kids) => h('p.mono', { class: { '': 'same', '+': 'plus', '\u2212': 'minus' }[sign] }, h('b', null, sign), ...kids);

/**
 * The removed records of an RRset, and then its resulting records.
 * @param {staged.Entry} e
 * @param {RRset} after
 * @param {boolean} isChecked it is the result of the dry run; otherwise it has the staged records, without owners and leases
 */
function recordLines(e, after, isChecked) {
  const before = { type: e.type, ttl: e.had?.ttl ?? 0 };
  const old = new Map(e.had?.records.map((record) => [recordKey(e, record), parseRecord(before, record)]));
  const describe = (/** @type {import('../../shared/view_records.js').DisplayRecord} */ one) => [
    `${shortTTL(one.ttl)} ${e.type === VIEW ? `${one.type} ` : ''}${unescapeBytes(one.data)}`,
    ...(viewLabel(one.view) || []),
  ];

  let unchanged = 0;
  const resulting = after.records.map((record) => {
    const key = recordKey(e, record);
    const [was, one] = [old.get(key), parseRecord(after, record)];
    const ownership = ownershipOf(after, record);
    old.delete(key);

    const lease = e.notes?.[key]?.expires;
    const isChanged = was?.ttl !== one.ttl || staged.changesTerms(e.notes?.[key]);
    if (!isChanged && ++unchanged > maxUnchanged) return null;

    const expiry = ownership?.expires ? t.leaseEnds(formatTime(ownership.expires)) : lease && t.stagedLease(isChecked ? 'never' : lease);
    const marks = [ownership?.owned_by && t.ownerMark(ownerName(ownership)), expiry].filter(Boolean).join(', ');
    const oldTTL = was && was.ttl !== one.ttl ? [h('del', null, shortTTL(was.ttl)), ' '] : [];
    return line(isChanged ? '+' : '', ...oldTTL, ...describe(one), marks && h('small', null, ` (${marks})`));
  });

  return [
    ...[...old.values()].map((one) => line('\u2212', ...describe(one))),
    ...resulting,
    unchanged > maxUnchanged && line('', t.moreLines(unchanged - maxUnchanged)),
  ];
}

/** The removed comments of an RRset, and then its resulting ones. @param {string[]} before @param {string[]} after */
const commentLines = (before, after) => [
  ...before.filter((text) => !after.includes(text)).map((text) => line('\u2212', `; ${text}`)),
  ...after.map((text) => line(before.includes(text) ? '' : '+', `; ${text}`)),
];

/**
 * The lines of a staged RRset. Owners and leases are only those that the dry run has reported.
 * @param {staged.Entry} e
 * @param {Preview | null} preview
 */
function rrsetLines(e, preview) {
  const { name, type, oldComments = [] } = e;
  const reported = preview?.rrsets.get(staged.keyOf(e.zone, e));
  if (reported) return [...recordLines(e, reported, true), ...commentLines(oldComments, staged.commentTexts(reported))];
  if (preview && preview.rrsets.size < maxReported) return [line('', t.staysUnchanged)];

  const records = staged.remainingRecords(e);
  const comments = records.length ? (e.comments ?? oldComments) : [];
  return [...recordLines(e, { name, type, ttl: e.ttl, records }, false), ...commentLines(oldComments, comments)];
}

/** @param {Remark} effect */
const effectLine = (effect) => h('p.effect', { class: effect.kind === 'generated' ? 'muted' : '' }, sentence(effect.text));

/**
 * @param {Preview | null} preview without one, the list shows the staged records
 * @param {boolean} isChecking
 * @param {((e: staged.Entry) => void) | null} drop removes an RRset from the change
 */
export function changeList(preview, isChecking, drop) {
  const all = staged.all();
  const some = all.slice(0, isChecking ? maxUnchecked : maxShown);
  const nameOf = (/** @type {{zone?: string, name?: string}} */ of) => `${of.zone} ${of.name?.toLowerCase()}`;
  const effects = Map.groupBy(preview?.effects ?? [], nameOf);

  const block = (/** @type {staged.Entry} */ e) => {
    const name = toUnicode(relativeName(e.name, e.zone));
    const own = effects.get(nameOf(e)) ?? [];
    effects.delete(nameOf(e));

    return h(
      'div.rrset',
      { key: staged.keyOf(e.zone, e) },
      h('h4.mono', null, h('b', null, wrapName(name)), ` ${typeName(e.type)}`),
      h('div', null, rrsetLines(e, preview), own.map(effectLine)),
      iconButton('undo', t.discardChange(`${name} ${typeName(e.type)}`), () => drop?.(e), { disabled: !drop }),
    );
  };

  const zones = [...Map.groupBy(some, (e) => e.zone)].flatMap(([apex, entries]) => [
    h('h3', { key: apex }, displayName(apex)),
    ...entries.map(block),
  ]);

  const unstaged = [...(preview?.rrsets.values() ?? [])].filter((set) => set.records.length && !staged.entryOf(set.zone, set));
  const others = [
    ...unstaged.map((set) => ({
      kind: 'generated',
      text: t.willBe(`${displayName(set.name)} ${typeName(set.type)}`, set.records.join(', ')),
    })),
    ...[...effects.values()].flat(),
  ];

  return [
    ...zones,
    all.length > some.length && h('p.muted', { key: 'more' }, t.andMore(all.length - some.length)),
    others.length > 0 && h('h3', { key: 'effects' }, t.sideEffects),
    ...others.slice(0, maxShown).map(effectLine),
    others.length > maxShown && h('p.muted', { key: 'more effects' }, t.andMore(others.length - maxShown)),
  ];
}
