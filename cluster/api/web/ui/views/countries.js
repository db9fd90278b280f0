// Names of countries and continents in the language of the browser.
import { t } from '../shared/text.js';

/** Codes that browsers have names for although ISO 3166-1 does not assign them. */
const notCountries = /^(?:AC|C[PQ]|DG|E[AUZ]|IC|QO|TA|UN|X[AB]|ZZ)$/;
const englishNames = new Intl.DisplayNames('en', { type: 'region', fallback: 'none' });
const localNames = new Intl.DisplayNames([...navigator.languages, 'en'], { type: 'region', fallback: 'none' });

/** Translated by text.js because many browsers have no names of continents. @param {string} code */
export const continentName = (code) => t.continentNames[code] ?? code;
/** @param {string} code */
export const countryName = (code) => (/^[A-Z]{2}$/.test(code) && localNames.of(code)) || code;

/** Removes accents and punctuation. @param {string} text */
const normalizeName = (text) =>
  text
    .normalize('NFD')
    .replace(/[\u0300-\u036f]/g, '')
    .toLowerCase()
    .replace(/[^\p{L}\p{M}\p{N}]+/gu, ' ')
    .trim();

/** Maps the names and codes of all countries to their codes. @type {Map<string, string>} */
const codes = new Map();
function countryCodes() {
  const letters = codes.size ? [] : [...'ABCDEFGHIJKLMNOPQRSTUVWXYZ'];
  for (const code of letters.flatMap((a) => letters.map((b) => a + b))) {
    const now = new Intl.Locale(`und-${code}`).region ?? code; // maps UK to GB and DD to DE
    const name = !notCountries.test(now) && localNames.of(now);
    if (!name) continue;
    for (const word of [code, name, englishNames.of(now) ?? code]) {
      codes.set(word.toLowerCase(), now); // the exact name, before names without accents
      if (!codes.has(normalizeName(word))) codes.set(normalizeName(word), now);
    }
  }
  return codes;
}

/** @param {string[]} names */
export const sortNames = (names) => names.sort((a, b) => a.localeCompare(b));

/** The name of a country for a comma-separated list, or its code if the name contains a comma. @param {string} code */
const listName = (code) => (countryName(code).includes(',') ? code : countryName(code));

/** @param {string[]} list country codes */
export const formatCountries = (list) => sortNames(list.map(listName)).join(', ');

/**
 * Parses a list of countries. `codes` are their codes, `none` is the first unknown country.
 * @param {string} text
 * @param {string[]} [had] codes to accept even if this browser does not know them
 */
export function parseCountries(text, had = []) {
  const codeOf = (/** @type {string} */ s) =>
    countryCodes().get(s.toLowerCase()) ?? countryCodes().get(normalizeName(s)) ?? had.find((code) => code === s) ?? '';
  const parts = text
    .split(/[,;\n]/)
    .map((s) => s.trim())
    .filter(Boolean)
    .flatMap((s) => (!codeOf(s) && /^[a-z]{2}(\s+[a-z]{2})+$/i.test(s) ? s.split(/\s+/) : [s]));
  return { codes: [...new Set(parts.map(codeOf))], none: parts.find((s) => !codeOf(s)) };
}

const maxSuggestions = 8;

/**
 * Suggests completions for the last country of a list.
 * @param {string} text
 * @param {string[]} [some] countries to suggest; default: all
 */
export function suggestCountries(text, some) {
  const [, before, last] = /** @type {RegExpExecArray} */ (/^(.*[,;\n]\s*|)(.*)$/s.exec(text));
  const start = normalizeName(last);
  if (!start) return [];
  return [...new Set(some ?? countryCodes().values())]
    .filter((code) => ` ${normalizeName(countryName(code))}`.includes(` ${start}`))
    .map((code) => before + listName(code))
    .sort()
    .slice(0, maxSuggestions);
}

/** Replaces country and continent codes in a server message by names. @param {string} text */
export const withPlaceNames = (text) =>
  text
    .replace(/\b(country=|no address in )([A-Z]{2})\b/g, (_, how, code) => how.replace('country=', '') + countryName(code))
    .replace(/\bcontinent=([A-Z]{2})\b/g, (_, code) => continentName(code));
