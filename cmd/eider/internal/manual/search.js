// Lists the sections of the manual that contain all words of the query in the URL.

/** @typedef {{Link: string, Page: string, Title: string, Text: string}} Section */

const maxResults = 40;
const context = 100; // characters before and after the first match

const query = new URLSearchParams(location.search).get('q')?.trim() ?? '';
const words = query.toLowerCase().split(/\s+/);
const phrase = words.join(' ');

/** Titles count most. The score is 0 if a word is missing. @param {Section} section */
function score({ Page, Title, Text }) {
  const [page, title, text] = [Page, Title, Text].map((part) => part.toLowerCase());
  const points = words.map((word) => 10 * +title.includes(word) + 3 * +page.includes(word) + Math.min(text.split(word).length - 1, 4));
  return points.includes(0) ? 0 : points.reduce((a, b) => a + b) + 20 * +(title === phrase) + 5 * +text.includes(phrase);
}

/** @param {string} tag @param {object} props @param {...(Node | string)} kids */
function element(tag, props, ...kids) {
  const el = Object.assign(document.createElement(tag), props);
  el.append(...kids);
  return el;
}

/** @param {Section} section */
function result({ Link, Page, Title, Text }) {
  const at = [phrase, ...words].map((word) => Text.toLowerCase().indexOf(word)).find((i) => i >= 0) ?? 0;
  const excerpt = Text.slice(Math.max(0, at - context), at + context).replace(at > context ? /^\S*/ : /^/, at > context ? '\u2026' : '');
  const link = element('a', { href: Link }, Page === Title ? Title : `${Page} \u203a ${Title}`);
  return element('p', {}, link, element('br', {}), at + context < Text.length ? excerpt.replace(/\S*$/, '\u2026') : excerpt);
}

async function search() {
  /** @type {Section[]} */
  const index = await (await fetch('search.json')).json();
  const found = index.map((section) => ({ section, points: score(section) })).filter(({ points }) => points > 0);
  const best = found.sort((a, b) => b.points - a.points).slice(0, maxResults);
  const summary = best.length < found.length ? `The best ${best.length} of ${found.length} results` : `Results: ${found.length}`;
  return [found.length ? summary : 'No section contains all of these words.', ...best.map(({ section }) => result(section))];
}

Object.assign(document.querySelector('[name=q]') ?? {}, { value: query });
const [status, ...results] = query
  ? await search().catch(() => ['Failed to load the index. Reload the page.'])
  : ['Enter words to search for.'];
document.querySelector('main')?.append(element('p', { className: 'muted', role: 'status' }, status), ...results);
export {};
