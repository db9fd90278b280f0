// Lists the sections of the manual that best match the query in the URL.
//
// The ranking follows BM25F: a rare word counts more than a common one, a word in a title more than
// one in the text, and each repetition less than the one before. Readers use other words than the
// manual, so a section need not contain all of them, and other forms and synonyms match, too.

/** @typedef {{Link: string, Page: string, Title: string, Text: string}} Section */
/** @typedef {{section: Section, page: string[], title: string[], text: string[]}} Entry a section with the terms of its parts */

const maxResults = 40;
const context = 100; // characters before and after the first match

const titleWeight = 5; // compared to a word of the text
const pageWeight = 1.5;
const openingWeight = 1.5; // in addition, since a section opens with its purpose
const openingLength = 15; // words
const looseWeight = 0.6; // of a synonym or a longer word, compared to the word itself
const minPrefix = 4; // letters that a word needs to match longer ones
const saturation = 2; // the frequency at which a word earns half of its points
const usualLength = 150; // words of a section
const verbWeight = 0.5; // of a general verb, compared to the subject of a query
const pairBonus = 0.3; // if the words follow each other as in the query
const titleBonus = 0.3; // if the title has the same words as the query

const stopWords = new Set('a an and are can do does for from how i in is it my of on or our the to we what with'.split(' '));
const generalVerbs = termsOf('configure enable find get make see set show use');

const synonyms = [
  'add create generate new',
  'remove delete decommission',
  'change edit modify update',
  'show list print display',
  'check verify validate test',
  'undo revert rollback',
  'restrict limit',
  'enable activate',
  'disable stop off',
  'migrate import move',
  'export dump',
  'many bulk batch mass',
  'dead failed broken crashed down',
  'node server host member',
  'quorum majority',
  'zone domain',
  'primary master',
  'secondary slave',
  'transfer axfr ixfr xfr',
  'apex root naked',
  'alias aname flattening',
  'rollover roll rotate',
  'dnssec sign',
  'ddns nsupdate dynamic',
  'acme letsencrypt certbot',
  'acl access permission rbac',
  'openid oidc sso',
  'web gui ui',
  'container docker podman',
  'kubernetes k8s helm',
  'deb debian ubuntu apt',
  'mail email',
  'geoip geodns geo country',
  'history audit',
  'status health',
].map(termsOf);

const query = new URLSearchParams(location.search).get('q')?.trim() ?? '';
const phrase = query.toLowerCase().replace(/\s+/g, ' ');
const terms = [...new Set(termsOf(query))];

/** Removes English endings, so that "delegate" finds "delegations". @param {string} word */
function stem(word) {
  return word
    .replace(/(?<=..)ie[sd]$/, 'y')
    .replace(/(?<=..[^su])s$/, '')
    .replace(/(?<=...)(ing|ed|e)$|(?<=...t)ion$/, '')
    .replace(/(?<=..)([gnpr])\1$/, '$1');
}

/** Returns the stems of the words. Digits are words of their own, so "rfc2136" finds "RFC 2136". @param {string} text */
function termsOf(text) {
  const words = text.toLowerCase().match(/\p{L}+\d\p{L}+|\p{L}+|\d+/gu) ?? [];
  return words.filter((word) => !stopWords.has(word)).map(stem);
}

/** Returns the points that each entry earns for one term of the query. @param {Entry[]} entries @param {string} term */
function rateTerm(entries, term) {
  const related = new Set(synonyms.filter((group) => group.includes(term)).flat());
  const isLooseMatch = (/** @type {string} */ word) => related.has(word) || (term.length >= minPrefix && word.startsWith(term));
  const count = (/** @type {string[]} */ words) =>
    words.reduce((sum, word) => sum + (word === term ? 1 : looseWeight * +isLooseMatch(word)), 0);

  const frequencies = entries.map(({ page, title, text }) => {
    const relativeLength = (1 + text.length / usualLength) / 2;
    const opening = text.slice(0, openingLength);
    return titleWeight * count(title) + pageWeight * count(page) + openingWeight * count(opening) + count(text) / relativeLength;
  });
  const rarity = Math.log(1 + entries.length / (1 + frequencies.filter(Boolean).length));
  const weight = rarity * (generalVerbs.includes(term) ? verbWeight : 1);
  return frequencies.map((frequency) => (weight * frequency) / (frequency + saturation));
}

/** Returns a factor that favors entries with the wording of the query. @param {Entry} entry */
function closeness({ title, text }) {
  const words = [...title, ...text];
  const pairs = terms.slice(1).map((second, i) => [terms[i], second]);
  const foundPairs = pairs.filter(([first, second]) => words.some((word, i) => word === first && words[i + 1] === second));
  const foundInTitle = title.filter((word) => terms.includes(word) && !generalVerbs.includes(word));
  return (
    1 + pairBonus * (foundPairs.length / (pairs.length || 1)) + titleBonus * (foundInTitle.length / Math.max(title.length, terms.length, 1))
  );
}

/** Most readers have a task, so the guide precedes the reference, unless the query is a title. @param {Section} section */
function prominence({ Link, Title, Text }) {
  if (Title.toLowerCase() === phrase) return 3;
  if (!Text || /^(README|project\/)/.test(Link)) return 0.5;
  return /^(problems|reference\/)/.test(Link) ? 0.8 : 1;
}

/** Returns the matching sections, the best first. @param {Section[]} index */
function rank(index) {
  const entries = index.map((section) => ({
    section,
    page: termsOf(section.Page),
    title: termsOf(section.Title),
    text: termsOf(section.Text),
  }));
  const pointsByTerm = terms.map((term) => rateTerm(entries, term));

  const rated = index.map((section, i) => {
    const earned = pointsByTerm.map((points) => points[i]).filter(Boolean);
    const sum = earned.reduce((a, b) => a + b, 0);
    return { section, points: sum * prominence(section) * closeness(entries[i]), hasAllTerms: earned.length === terms.length };
  });
  return rated.filter(({ points }) => points > 0).sort((a, b) => b.points - a.points);
}

/** @param {string} tag @param {object} props @param {...(Node | string)} kids */
function element(tag, props, ...kids) {
  const el = Object.assign(document.createElement(tag), props);
  el.append(...kids);
  return el;
}

/** @param {Section} section */
function result({ Link, Page, Title, Text }) {
  const at = [phrase, ...terms].map((word) => Text.toLowerCase().indexOf(word)).find((i) => i >= 0) ?? 0;
  const excerpt = Text.slice(Math.max(0, at - context), at + context).replace(at > context ? /^\S*/ : /^/, at > context ? '\u2026' : '');
  const link = element('a', { href: Link }, Page === Title ? Title : `${Page} \u203a ${Title}`);
  return element('p', {}, link, element('br', {}), at + context < Text.length ? excerpt.replace(/\S*$/, '\u2026') : excerpt);
}

async function search() {
  const found = rank(await (await fetch('search.json')).json());
  const best = found.slice(0, maxResults);
  const summary = best.length < found.length ? `The best ${best.length} of ${found.length} results` : `Results: ${found.length}`;
  const notice = found.some(({ hasAllTerms }) => hasAllTerms) ? '' : 'No section contains all of these words. ';
  return [notice + summary, ...best.map(({ section }) => result(section))];
}

Object.assign(document.querySelector('[name=q]') ?? {}, { value: query });
const [status, ...results] = query
  ? await search().catch(() => ['Failed to load the index. Reload the page.'])
  : ['Enter words to search for.'];
document.querySelector('main')?.append(element('p', { className: 'muted', role: 'status' }, status), ...results);
export {};
