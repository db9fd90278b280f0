// The differences that the server reports for a change, as diff lines.
import { diffLines } from './components.js';
import { displayName, shortTTL, withoutSerial } from './dns.js';
import { h } from './dom.js';
import { toUnicode, unescapeBytes } from './idna.js';
import { ownerName } from './owners.js';
import { formatTime, t } from './text.js';
import { relativeOwner } from './view_records.js';

/**
 * A served record, or without a TTL: the attributes of a record, or a comment.
 * @typedef {API['AttributeLine']} Line
 * @typedef {API['ChangeEntry']} ZoneDiff
 */

const maxLines = 300;
/** The type of the placeholder at a POOL or ALIAS without addresses. */
export const NO_ADDRESS = 'TYPE65300';

/** @param {Line} l */
const isPlaceholder = (l) => l.type === NO_ADDRESS && l.rdata === '\\# 1 00';

/** The numbers of added and removed records, without the placeholders. @param {ZoneDiff} d */
export function recordCounts(d) {
  const placeholders = (/** @type {string} */ sign) => (d.changes ?? []).filter((l) => l.sign === sign && isPlaceholder(l)).length;
  return { ...d, added: d.added - placeholders('+'), removed: d.removed - placeholders('-') };
}

/** The lines of a difference, without those that change with each serial or stand in for addresses. @param {ZoneDiff} d */
export function significantLines(d) {
  const changes = (d.changes ?? []).filter((l) => !isPlaceholder(l));
  const hasNewSOA = new Set(changes.filter((l) => l.type === 'SOA').map((l) => `${l.ttl} ${withoutSerial(l.rdata ?? '')}`)).size > 1;
  return [...changes.filter((l) => l.type !== 'ZONEMD' && (l.type !== 'SOA' || hasNewSOA)), ...(d.attributes ?? [])];
}

/** @param {Line} l */
function describeAttributes(l) {
  const text = [l.disabled && t.disabledMark, l.owned_by && t.ownerMark(ownerName(l)), l.expires && t.leaseEnds(formatTime(l.expires))]
    .filter(Boolean)
    .join(', ');
  return text || (l.ttl === undefined && !l.comment ? t.noOwnerMark : '');
}

/** Reduces a replaced SOA record to the fields that differ, each with its name. @param {Line[]} lines */
function withChangedSOAFields(lines) {
  const pair = lines.filter((l) => l.type === 'SOA' && l.ttl !== undefined);
  const fields = pair.map((l) => l.rdata?.split(' ') ?? []);
  if (pair.length !== 2 || fields.some((one) => one.length !== t.soaFields.length)) return lines;
  const changed = (/** @type {string[]} */ values) =>
    t.soaFields.flatMap((name, i) => (name && fields[0][i] !== fields[1][i] ? `${name} ${values[i]}` : [])).join(', ');
  return lines.map((l) => (pair.includes(l) ? { ...l, rdata: changed(fields[pair.indexOf(l)]) } : l));
}

/** The lines of one zone by name and type, the removed ones first. @param {ZoneDiff} d */
const zoneLines = (d) =>
  withChangedSOAFields(significantLines(d))
    .map((l) => ({ line: l, name: toUnicode(relativeOwner(l.owner, d.zone)) }))
    .sort((a, b) =>
      a.name === b.name
        ? a.line.type.localeCompare(b.line.type) || Number(b.line.sign === '-') - Number(a.line.sign === '-')
        : a.name < b.name
          ? -1
          : 1,
    );

/** Formats differences, with a heading for each zone if there are several. @param {ZoneDiff[]} list */
export function changeLines(list) {
  let total = 0;
  const shown = list.flatMap((d) => {
    const all = zoneLines(d);
    const some = all.slice(0, Math.max(0, maxLines - total));
    total += all.length;
    return [
      list.length > 1 && some.length > 0 && h('h3', { key: d.zone }, displayName(d.zone)),
      ...diffLines(
        some.map(({ line, name }) => ({
          sign: line.sign,
          name,
          ttl: line.ttl === undefined ? '' : shortTTL(line.ttl),
          type: line.type,
          data: line.comment ? `; ${line.comment}` : unescapeBytes(line.rdata ?? ''),
          mark: describeAttributes(line),
        })),
      ),
    ];
  });
  return [...shown, total > maxLines && h('p.muted', null, t.moreLines(total - maxLines))];
}

const maxBrief = 80; // characters of a value

/** Omits the middle of a long value. @param {string} text */
export const shorten = (text, max = maxBrief) => (text.length > max ? `${text.slice(0, max / 2)}\u2026${text.slice(-max / 2)}` : text);

/** The name of an RRset in a sentence. That of an IPv4 address would be a bare number. @param {string} owner @param {string} zone */
export function shortOwner(owner, zone) {
  const octets = /^(\d+)\.(\d+)\.(\d+)\.(\d+)\.in-addr\.arpa\.$/i.exec(owner)?.slice(1);
  return octets?.reverse().join('.') ?? unescapeBytes(toUnicode(relativeOwner(owner, zone)));
}

/**
 * The served records of a small change in one line, such as "changed www A 192.0.2.1 → 192.0.2.2"; empty if
 * its lines are unknown.
 * @param {ZoneDiff} d
 */
export function briefChange(d) {
  const sets = Map.groupBy(zoneLines({ ...d, attributes: [] }), ({ line }) => `${shortOwner(line.owner, d.zone)} ${line.type}`);
  return [...sets]
    .map(([set, rows]) =>
      briefRRset(
        set,
        rows.map((row) => row.line),
        d.attributes ?? [],
      ),
    )
    .join(', ');
}

/** @param {string} set its name and type @param {Line[]} lines @param {Line[]} attributes of the whole change */
function briefRRset(set, lines, attributes) {
  const togglesDisabled = lines.every((l) => attributes.some((a) => a.disabled && a.owner === l.owner && a.rdata === l.rdata));
  const [gone, come] = togglesDisabled ? [t.disabledMark, t.enabledMark] : [t.removed, t.added];
  const [removed, added] = ['-', '+'].map((sign) => lines.filter((l) => l.sign === sign));
  const dataOnlyIn = (/** @type {Line[]} */ some, /** @type {Line[]} */ others) =>
    some
      .filter((l) => !others.some((other) => other.rdata === l.rdata))
      .map((l) => shorten(unescapeBytes(l.rdata ?? '')))
      .join(', ');
  const [was, is] = [dataOnlyIn(removed, added), dataOnlyIn(added, removed)];
  const ttls = [...new Set(lines.map((l) => shortTTL(l.ttl ?? 0)))];
  const data = [was, is].filter(Boolean).join(' \u2192 ');
  const verb = !added.length || (was && !is) ? gone : !removed.length || (is && !was) ? come : t.wasChanged;
  return `${verb} ${set} ${[data, ttls.length > 1 && `${t.colTTL} ${ttls.join(' \u2192 ')}`].filter(Boolean).join(', ')}`;
}
