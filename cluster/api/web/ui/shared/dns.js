// Helpers for names, TTLs and prefixes. Records are parsed by the server (typed.js).
import { canonicalAddress } from './addresses.js';
import { toASCII, toUnicode } from './idna.js';

export const types = [
  'A',
  'AAAA',
  'ALIAS',
  'CAA',
  'CNAME',
  'DNAME',
  'DS',
  'HTTPS',
  'MX',
  'NAPTR',
  'NS',
  'POOL',
  'PTR',
  'SRV',
  'SSHFP',
  'SVCB',
  'TLSA',
  'TXT',
];

/** @type {Record<string, number>} */
const units = { w: 604800, d: 86400, h: 3600, m: 60, s: 1 };

/** Formats a TTL with units, such as 5m or 1h. @param {number} seconds */
export function shortTTL(seconds) {
  for (const [unit, n] of Object.entries(units)) if (seconds >= n && seconds % n === 0) return `${seconds / n}${unit}`;
  return `${seconds}s`;
}

/** The seconds of a duration that the server has returned, such as 300 or 1h30m; NaN for other text. @param {string} text */
export function secondsOf(text) {
  const t = text.trim().toLowerCase();
  if (/^\d+$/.test(t)) return Number(t);
  if (!/^(\d+[wdhms])+$/.test(t)) return NaN;
  return [...t.matchAll(/(\d+)([wdhms])/g)].reduce((sum, [, n, unit]) => sum + Number(n) * units[unit], 0);
}

/** The default TTL. It is short for POOL because its answers depend on health checks. @param {string} type */
export const defaultTTL = (type) => (type === 'POOL' ? 60 : 3600);

/** Splits a list at spaces and commas. @param {string} text */
export const splitList = (text) => text.split(/[\s,]+/).filter(Boolean);

/** Parses a list of prefixes. An address becomes a prefix of full length. @param {string} text */
export const parsePrefixes = (text) => splitList(text).map((p) => (p.includes('/') ? p : `${p}/${p.includes(':') ? 128 : 32}`));

/** Removes the trailing dot. @param {string} name */
export const withoutDot = (name) => (name === '.' ? '.' : name.replace(/\.$/, ''));

/** A name for display: decoded from punycode and without the trailing dot. @param {string} name */
export const displayName = (name) => toUnicode(withoutDot(name));

/** Whether an absolute name is at or below the apex. @param {string} name @param {string} apex */
export const isInZone = (name, apex) => apex === '.' || `.${name.toLowerCase()}`.endsWith(`.${apex.toLowerCase()}`);

/** The name relative to its zone: www, or @ for the apex. @param {string} name @param {string} apex */
export function relativeName(name, apex) {
  if (name.toLowerCase() === apex.toLowerCase()) return '@';
  const tail = apex === '.' ? '.' : `.${apex}`;
  return name.toLowerCase().endsWith(tail.toLowerCase()) ? name.slice(0, -tail.length) : name;
}

/**
 * The absolute name for a query or a filter, such as www, @ or www.example.org.
 * @param {string} text
 * @param {string} apex
 */
export function absoluteName(text, apex) {
  const t = toASCII(text.trim());
  if (t === '' || t === '@') return apex;
  if (t.endsWith('.') && !t.endsWith('\\.')) return t;
  const whole = `${t}.`;
  if (apex !== '.' && (whole.toLowerCase() === apex.toLowerCase() || whole.toLowerCase().endsWith(`.${apex.toLowerCase()}`))) return whole;
  return apex === '.' ? whole : `${t}.${apex}`;
}

/** Whether the text is not a valid prefix. @param {string} text */
export function isInvalidPrefix(text) {
  const [, address, bits] = /^([^/]+)\/(\d{1,3})$/.exec(text) ?? [];
  return !address || !canonicalAddress(address) || Number(bits) > (address.includes(':') ? 128 : 32);
}

/** A key that sorts names in canonical order (RFC 4034 section 6.1). @param {string} name */
const sortKey = (name) => name.toLowerCase().split('.').reverse().join('\u0001');

/** Compares owner names in canonical order. @param {{name: string}} a @param {{name: string}} b */
export function compareNames(a, b) {
  const x = sortKey(a.name);
  const y = sortKey(b.name);
  return x < y ? -1 : Number(x > y);
}

/** The data of an SOA record without its serial. @param {string} data canonical */
export const withoutSerial = (data) => data.replace(/ \d+(?=( \d+){4}$)/, '');

/** The owner of the PTR records that the cluster maintains. */
export const reverseOwner = 'auto:reverse';
