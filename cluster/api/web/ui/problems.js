// What needs attention: the list that `eider cluster health` prints, with links to the zones.
import { badge } from './components.js';
import { displayName } from './dns.js';
import { h } from './dom.js';
import { zoneLink } from './links.js';
import { confirmTrial } from './pending_changes.js';
import { isAdmin } from './rights.js';
import { state } from './state.js';
import { sentence, t, withLocalTimes } from './text.js';

/** @typedef {import('./state.js').Problem} Problem */

/** The tab of a zone that explains a kind of problem. @type {Record<string, string>} */
const tabs = { pool: '/pools', dnssec: '/dnssec' };

const problems = () => state.cluster?.problems ?? [];

/** @param {string} apex */
export const problemsOf = (apex) => problems().filter((p) => p.zone?.toLowerCase() === apex.toLowerCase());

/** The text of a problem, with its commands as code. @param {Problem} p */
export const problemText = (p) =>
  sentence(withLocalTimes(p.text))
    .split('`')
    .map((part, i) => (i % 2 ? h('code', null, part) : part));

/** @param {Problem} p */
function problemItem(p) {
  const { zone, change, kind = '' } = p;
  return h(
    'li',
    null,
    h('p', null, problemText(p), badge(`${p.severity}: ${p.code}`, p.severity === 'critical' ? 'stop' : 'off')),
    zone && h('a.button', { href: zoneLink(zone) + (tabs[kind] ?? ''), title: displayName(zone) }, t.openProblem[kind] ?? t.openZone),
    change && isAdmin() && h('button', { type: 'button', onclick: () => confirmTrial(change) }, t.confirmRemains),
  );
}

/** @param {number} [most] the number of problems to show; a link leads to the others */
export function problemsSection(most = Infinity) {
  const all = problems();
  return (
    all.length > 0 &&
    h(
      'section.problems',
      { key: 'problems' },
      h('h2', null, t.problems),
      h('ul', null, all.slice(0, most).map(problemItem)),
      all.length > most && h('a', { href: '#/overview' }, t.allProblems(all.length)),
    )
  );
}
