// Helpers for record data: validation hints while the user types, and completion of short input.
// The server validates every change.

import { NOTHING } from './view_records.js';
import { toASCII, toUnicode, escapeBytes } from './idna.js';
import { unfoldLines } from './zone_file.js';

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

/** Parses a TTL such as 300, 5m or 1h30m; returns NaN if it is invalid. @param {string} text */
export function parseTTL(text) {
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
 * The absolute name for a relative or absolute owner, such as www, @ or www.example.org.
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

/** @type {Record<string, number[]>} */
const nameFields = { ALIAS: [0], CNAME: [0], DNAME: [0], NS: [0], PTR: [0], MX: [1], SRV: [3], SVCB: [1], HTTPS: [1], SOA: [0, 1] }; // positions of names in the data

/**
 * Completes user input: adds quotes to text, the trailing dot to host names, and the zone to single
 * labels.
 * @param {string} type
 * @param {string} data
 * @param {string} apex
 */
export function completeData(type, data, apex) {
  const d = /^\(\s*"/.test(data.trim()) || (type !== 'TXT' && data.includes('(')) ? unfoldLines(data).trim() : data.trim();
  if (type === 'TXT' && d && !d.startsWith('"')) return escapeBytes(quoteTXT(d));
  if (!(type in nameFields)) return escapeBytes(d);
  let i = 0;
  return escapeBytes(
    (d.includes('"') ? d : d.replace(/\s+/g, ' ')).replace(/\S+/g, (word) => {
      if (!nameFields[type].includes(i++)) return word;
      const name = toASCII(word);
      return name === '@' ? apex : name.endsWith('.') ? name : name.includes('.') ? `${name}.` : absoluteName(name, apex);
    }),
  );
}

/** Splits a text into quoted strings of at most 255 bytes for a TXT record. @param {string} text */
function quoteTXT(text) {
  const out = [];
  let part = '';
  let size = 0;
  for (const c of text) {
    const n = new TextEncoder().encode(c).length;
    if (size + n > 255) {
      out.push(part);
      part = '';
      size = 0;
    }
    part += c === '"' || c === '\\' ? `\\${c}` : c;
    size += n;
  }
  return [...out, part].map((s) => `"${s}"`).join(' ');
}

const v4 = /^(25[0-5]|2[0-4]\d|1?\d?\d)(\.(25[0-5]|2[0-4]\d|1?\d?\d)){3}$/;

/** Whether the text is not a valid prefix. @param {string} text */
export function isInvalidPrefix(text) {
  const [, address, bits] = /^([^/]+)\/(\d{1,3})$/.exec(text) ?? [];
  return (
    !address ||
    !(v4.test(address) ? Number(bits) <= 32 : address.includes(':') && URL.canParse(`http://[${address}]/`) && Number(bits) <= 128)
  );
}

/**
 * Checks data while the user types.
 * @param {string} type
 * @param {string} data
 * @returns {'' | 'none' | 'v4' | 'v6' | 'mx' | 'srv'} a key of `t.dataErrors`, or empty if no error is known
 */
export function dataError(type, data) {
  if (!data) return type === NOTHING ? '' : 'none';
  if (type === 'A' && !v4.test(data)) return 'v4';
  if (type === 'AAAA' && !(/^[0-9a-f:.]+$/i.test(data) && data.includes(':'))) return 'v6';
  if (type === 'MX' && !/^\d+ \S+$/.test(data)) return 'mx';
  if (type === 'SRV' && !/^\d+ \d+ \d+ \S+$/.test(data)) return 'srv';
  return '';
}

/**
 * Finds an address or a URL in place of a host name. Both are valid DNS names, so the server accepts them.
 * @param {string} type
 * @param {string} data
 * @returns {'' | 'address' | 'link'} a key of `t.dataErrors`
 */
export function hostError(type, data) {
  const name = hostOf(type, data);
  if (v4.test(withoutDot(name)) || /^[0-9a-f]*:[0-9a-f]*:/i.test(name)) return 'address';
  return /:|\/(?!\d)/.test(name) ? 'link' : ''; // RFC 2317 uses labels such as 0/25
}

/** The first host name in the data; empty if the type has none. @param {string} type @param {string} data */
const hostOf = (type, data) => (type in nameFields && data.split(/\s+/)[nameFields[type][0]]) || '';

/**
 * Finds some of the problems that `eider zone check` reports.
 * @param {string} type @param {string} data @param {string} apex
 * @param {(name: string, type: string) => boolean} has reports whether the zone has an RRset
 * @returns {'' | 'alias' | 'missing'} a key of `t.dataWarnings`
 */
export function dataWarning(type, data, apex, has) {
  const name = hostOf(type, data);
  if (!['MX', 'NS', 'SRV'].includes(type) || name === '.') return '';
  if (has(name, 'CNAME')) return 'alias'; // RFC 2181 section 10.3
  return isInZone(name, apex) && !['A', 'AAAA', 'POOL', 'ALIAS'].some((kind) => has(name, kind)) ? 'missing' : '';
}

/** A key that sorts names in canonical order (RFC 4034 section 6.1). @param {string} name */
const sortKey = (name) => name.toLowerCase().split('.').reverse().join('\u0001');

/** Compares owner names in canonical order. @param {{name: string}} a @param {{name: string}} b */
export function compareNames(a, b) {
  const x = sortKey(a.name);
  const y = sortKey(b.name);
  return x < y ? -1 : Number(x > y);
}
