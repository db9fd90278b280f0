// Records as the user typed them. The server converts them to the form in which they are staged.
import { requestJSON } from './api.js';
import { isInZone, relativeName, withoutDot } from './dns.js';
import { toUnicode, unescapeBytes } from './idna.js';
import { sentence, t } from './text.js';
import { parseRecord } from './view_records.js';

/**
 * A record in a form. `parts` replaces `data`.
 * @typedef {{zone: string, name: string, view?: string, type?: string, ttl?: string, data?: string, parts?: string[]}} Fields
 * An address or a word, and the text that takes its place.
 * @typedef {{old: string, new: string}} Replacement
 * @typedef {API['inputProblem']} Problem
 * A record in canonical form. `ttl` is missing if none was typed; `explicit` is set if its line has a TTL or a class.
 * @typedef {API['parsedRecord'] & Required<Pick<API['parsedRecord'], 'name' | 'readable_name' | 'view' | 'type'>> &
 *   {error?: Problem, warnings: string[]}} Parsed
 */

const batchSize = 2000; // records in one request
const maxFileHead = 16_000; // characters in which the SOA record is expected

/**
 * @param {{records: Fields[], replace?: Replacement} | {zones: string[], text: string}} body
 * @returns {Promise<{records: Parsed[], errors: Problem[], warnings: Problem[]}>}
 */
async function parse(body) {
  const got = await requestJSON('POST', '/eider/v1/parse', body);
  return { ...got, records: got.records.map((one) => /** @type {Parsed} */ ({ view: '', warnings: [], ...one })) };
}

/**
 * Parses the records of forms. An invalid record has an `error`, and its valid members.
 * @param {Fields[]} list
 * @param {Replacement} [replace] what the server first replaces in their data
 */
export async function parseFields(list, replace) {
  const all = [];
  for (let i = 0; i < list.length; i += batchSize) {
    const { records, errors, warnings } = await parse({ records: list.slice(i, i + batchSize), replace });
    for (const p of errors) records[p.record ?? 0].error ??= p;
    for (const p of warnings) records[p.record ?? 0].warnings.push(p.text);
    all.push(...records);
  }
  return all;
}

/**
 * Parses zone file lines, once for each zone. It throws an error that names the invalid lines.
 * @param {string[]} zones
 * @param {string} text
 */
export async function parseText(zones, text) {
  const { records, errors, warnings } = await parse({ zones, text });
  const describe = (/** @type {Problem} */ p) => (p.line && text.includes('\n') ? t.line(p.line, p.text) : sentence(p.text));
  if (errors.length) throw new Error([...new Set(errors.map(describe))].slice(0, 3).join('\n'));
  const inOneZone = records.filter((one) => one.zone === records[0].zone);
  for (const p of warnings) inOneZone.findLast((one) => (one.line ?? 0) <= (p.line ?? 0))?.warnings.push(p.text);
  return records;
}

/** The canonical name of a zone. It throws an error if the name is invalid. @param {string} text */
export async function parseZoneName(text) {
  const [{ zone, error }] = await parseFields([{ zone: text, name: '' }]);
  if (error) throw new Error(sentence(error.text));
  return zone;
}

/** The seconds of a TTL or another duration. It throws an error if the text is invalid. @param {string} text */
export async function parseSeconds(text) {
  const [{ ttl = 0, error }] = await parseFields([{ zone: '.', name: '', ttl: text }]);
  if (error) throw new Error(sentence(error.text));
  return ttl;
}

/** The readable name of the zone of a file; empty if it is unknown. @param {string} name @param {string} text */
export async function zoneOfFile(name, text) {
  const got = await requestJSON('POST', '/eider/v1/parse', { file: { name, text: text.slice(0, maxFileHead) } }).catch(() => null);
  return withoutDot(got?.zones[0]?.readable ?? '');
}

/** A name as a form shows it: relative, unless that would be read as another name. @param {string} name @param {string} apex */
export function editableName(name, apex) {
  const relative = relativeName(name, apex);
  return toUnicode(apex !== '.' && isInZone(`${relative}.`, apex) ? name : relative);
}

/** The data of a record as a form shows it. @param {import('./state.js').RRset} set @param {string} record stored or staged */
export function editableData(set, record) {
  if (!record.includes('\\') && !set.readable_records) return parseRecord(set, record).data;
  return parseRecord(set, (set.readable_records ?? set.records)[set.records.indexOf(record)] ?? unescapeBytes(record)).data;
}
