// Separate fields for the parts of record data. The server defines the parts of each type and
// parses the joined data. This module only splits and joins it.
import { Failure, requestJSON, get } from './api.js';
import { redraw } from './state.js';
import { capitalize, t } from './text.js';

/**
 * The parts of a type and the words of an example.
 * @typedef {{parts: {what: string, optional?: boolean}[], example: string[]}} Layout
 */
/** @type {Map<string, Layout>} */
const layouts = new Map();
/** @type {Map<string, string>} */
const examples = new Map();
/** @type {Promise<void> | null} */
let loading = null;

/** An example of the data of a type. @param {string} type */
export const exampleData = (type) => examples.get(type) ?? '';

/** Loads the parts of all types once. */
export const loadLayouts = () => (loading ??= fetchLayouts());

async function fetchLayouts() {
  try {
    for (const { type, parts, example } of await get('/eider/v1/types')) {
      examples.set(type, example);
      if (parts.length > 1) layouts.set(type, { parts, example: splitWords(example, parts.length) });
    }
    redraw();
  } catch {
    loading = null; // all data is edited as text until then
  }
}

/** Splits a text into at most `most` words; the last one holds the rest. @param {string} text @param {number} most */
function splitWords(text, most) {
  const words = [...text.matchAll(/"(?:[^"\\]|\\.)*"|(?:[^\s"\\]|\\.)+/g)];
  return words.slice(0, most).map((word, i) => (i === most - 1 ? text.slice(word.index).trim() : word[0]));
}

/** @param {string} type */
export const layout = (type) => layouts.get(type);

/** Whether a part is quoted in zone files. Users enter it without quotes. @param {Layout} l @param {number} i */
const isQuoted = (l, i) => Boolean(l.example[i]?.startsWith('"'));

/** The valid values of a part, if there are only a few. @param {string} type @param {number} i */
export const choices = (type, i) => t.choices[type]?.[i];

/**
 * Splits data into its parts.
 * @param {string} type @param {string} data
 * @param {boolean} [fresh] the data is new or of another type; invalid choices become those of the
 * example
 */
export function splitData(type, data, fresh) {
  const l = layouts.get(type);
  if (!l) return null;
  const words = splitWords(data, l.parts.length);
  return l.parts.map((_, i) => {
    const word = words[i] ?? '';
    if (fresh && choices(type, i) && !(word in (choices(type, i) ?? {}))) return l.example[i];
    return isQuoted(l, i) ? word.replace(/^"((?:[^"\\]|\\.)*)"$/, '$1') : word;
  });
}

/** The index of the first missing part, or -1. @param {string} type @param {string[]} parts */
export function missingPart(type, parts) {
  const l = layouts.get(type);
  return l ? l.parts.findIndex((part, i) => !parts[i].trim() && !part.optional && !(isQuoted(l, i) && i < l.parts.length - 1)) : -1;
}

/** Whether the data has all parts. @param {string} type @param {string} data */
export function isComplete(type, data) {
  const parts = splitData(type, data) ?? [];
  return missingPart(type, parts) < 0 && parts.every((part, i) => part in (choices(type, i) ?? { [part]: '' }));
}

/** Joins parts to data in zone file format. @param {string} type @param {string[]} parts */
export const joinParts = (type, parts) => formatParts(type, parts).filter(Boolean).join(' ');

/** @param {string} type @param {string[]} parts */
function formatParts(type, parts) {
  const l = layouts.get(type);
  return parts.map((part, i) => {
    if (!l || !isQuoted(l, i) || part.startsWith('"')) return part.trim();
    return part || i < parts.length - 1 ? `"${part.replace(/\\.|"/g, (c) => (c === '"' ? '\\"' : c))}"` : '';
  });
}

/** The short label of a part, from its description in error messages. @param {string} what */
export function partLabel(what) {
  const short = what
    .replace(/^(the|an?) /, '')
    .replace(/( (from|such as|as|in|of letters)\b|,).*$/, '')
    .replace(/^(number or )?name of (an?|the) /, '');
  return capitalize(short);
}

/**
 * Validates data on the server with a dry run. Returns the error and its field, or null if the data
 * is valid or the server cannot be reached.
 * @param {string} type
 * @param {string} name
 * @param {string} data
 * @returns {Promise<{why: string, at: string} | null>}
 */
export async function validateData(type, name, data) {
  try {
    await requestJSON('POST', '/eider/v1/changes?dry_run=1', { ops: [{ do: 'add', name, type, records: [data] }] });
  } catch (e) {
    const [first] = /** @type {Failure} */ (e).body?.errors ?? [];
    const [, column, why] = /^ops\[0\]: \S+ \S+ "(?:[^"\\]|\\.)*": (?:column (\d+): )?(.*)$/s.exec(first ?? '') ?? [];
    if (!why) return null; // the error is not about the data
    return {
      why: capitalize(why).replace(/(, got the end of the record)?; for example:.*$/s, ''),
      at: fieldAt(type, data, Number(column ?? 0)),
    };
  }
  return null;
}

/** The field that contains a column of the data. @param {string} type @param {string} data @param {number} column */
function fieldAt(type, data, column) {
  const l = layouts.get(type);
  if (!l) return 'data';
  let at = -1;
  for (const word of data.matchAll(/"(?:[^"\\]|\\.)*"|(?:[^\s"\\]|\\.)+/g)) if (word.index < Math.max(column, 1)) at++;
  if (column > data.length) at++;
  return `data${Math.min(Math.max(at, 0), l.parts.length - 1)}`;
}
