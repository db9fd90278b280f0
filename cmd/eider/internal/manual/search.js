// Lists the sections of the manual that contain all words of the query in the URL, or else the most words.

/** @typedef {{Link: string, Page: string, Title: string, Text: string}} Section */

const maxResults = 40;
const context = 100; // characters before and after the first match

const query = new URLSearchParams(location.search).get('q')?.trim() ?? '';
const words = query.toLowerCase().split(/\s+/);
const phrase = words.join(' ');

/** Titles count most. @param {Section} section */
function rate(section) {
  const [page, title, text] = [section.Page, section.Title, section.Text].map((part) => part.toLowerCase());
  const perWord = words.map((word) => 10 * +title.includes(word) + 3 * +page.includes(word) + Math.min(text.split(word).length - 1, 4));
  const points = perWord.reduce((a, b) => a + b) + 20 * +(title === phrase) + 5 * +text.includes(phrase);
  return { section, points, matchedWords: perWord.filter((n) => n > 0).length };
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
  const rated = index.map(rate);

  // Readers use other words than the manual, so one unknown word must not hide all results.
  const mostWords = Math.max(1, ...rated.map(({ matchedWords }) => matchedWords));
  const found = rated.filter(({ matchedWords }) => matchedWords === mostWords);
  const best = found.sort((a, b) => b.points - a.points).slice(0, maxResults);
  const summary = best.length < found.length ? `The best ${best.length} of ${found.length} results` : `Results: ${found.length}`;
  const notice = mostWords === words.length && found.length ? '' : 'No section contains all of these words. ';
  return [notice + summary, ...best.map(({ section }) => result(section))];
}

Object.assign(document.querySelector('[name=q]') ?? {}, { value: query });
const [status, ...results] = query
  ? await search().catch(() => ['Failed to load the index. Reload the page.'])
  : ['Enter words to search for.'];
document.querySelector('main')?.append(element('p', { className: 'muted', role: 'status' }, status), ...results);
export {};
