// How searches and lists treat text: as people read it, not as DNS stores it.
import { toUnicode, unescapeBytes } from './idna.js';

/** Names or record data in lower case, as stored and, if that differs, decoded. @param {string} text */
export function searchable(text) {
  const lower = text.toLowerCase();
  if (!/xn--|\\\d/.test(lower)) return lower;
  return `${lower}\n${unescapeBytes(lower.replace(/\bxn--[a-z\d-]+/g, toUnicode)).toLowerCase()}`;
}

/** A key that sorts numbers by value: 192.0.2.9 before 192.0.2.10. @param {string} text */
export const numericKey = (text) => text.toLowerCase().replace(/\d+/g, (digits) => digits.padStart(10, '0'));

/** @param {string} name */
export const isReverse = (name) => /(^|\.)(in-addr|ip6)\.arpa\.$/i.test(name);

/** A key that sorts the names of a reverse zone by their addresses. @param {string} name */
export const addressKey = (name) => (/ip6\.arpa\.$/i.test(name) ? name.toLowerCase() : numericKey(name)).split('.').reverse().join(' ');

/** A key that sorts zones alphabetically, followed by the reverse zones by address. @param {string} name */
export const zoneKey = (name) =>
  isReverse(name) ? `\uffff${addressKey(name)}` : numericKey(toUnicode(name).normalize('NFD').replace(/\p{M}/gu, '')).replaceAll('.', ' ');

/** Sorts a copy of a list. @template T @param {T[]} list @param {(item: T) => string} keyOf */
export const sortedBy = (list, keyOf) =>
  list
    .map((item) => ({ item, key: keyOf(item) }))
    .sort((a, b) => (a.key < b.key ? -1 : Number(a.key > b.key)))
    .map(({ item }) => item);
