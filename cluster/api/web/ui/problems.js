// What needs attention: the list that `eider cluster health` prints, with links to the pages that fix them.
import { badge, withCode } from './components.js';
import { displayName } from './dns.js';
import { h } from './dom.js';
import { zoneLink } from './links.js';
import { confirmChange } from './pending_changes.js';
import { isAdmin } from './rights.js';
import { state } from './state.js';
import { sentence, t, withLocalTimes } from './text.js';

/** @typedef {import('./state.js').Problem} Problem */

/** The page, or the tab of its zone, for the code or the kind of a problem. @type {Record<string, string>} */
const places = {
  pool: 'pools',
  dnssec: 'dnssec',
  partly_undone: 'history',
  change_not_undone: 'history',
  transfer_failed: 'settings',
  ptr_outdated: 'settings',
  token_expiring: 'access',
  token_expired: 'access',
  rule_unmatchable: 'access',
  join_request: 'nodes',
  even_voters: 'nodes',
  node_unreachable: 'nodes',
  node_joining: 'nodes',
  node_behind: 'nodes',
  node_catching_up: 'nodes',
  queries_dropped: 'statistics',
  zone_expired: 'zones',
  catalog_blocked: 'zones',
  pool_last_group: 'zones',
  checks_disagree: 'zones',
  wrong_ds: 'zones',
  rollover_waiting: 'zones',
  signatures_expiring: 'zones',
};
const zoneTabs = ['records', 'pools', 'dnssec', 'settings'];

/** The link to the place where a problem is fixed, if the web interface has one. @param {Problem} p */
function placeLink({ code, kind = '', zone }) {
  const place = places[code] ?? places[kind] ?? 'records';
  if (!zoneTabs.includes(place)) return (place !== 'access' || isAdmin()) && h('a.button', { href: `#/${place}` }, t.openPlace[place]);
  const tab = place === 'records' ? '' : `/${place}`;
  return zone && h('a.button', { href: zoneLink(zone) + tab, title: displayName(zone) }, t.openPlace[place]);
}

const problems = () => state.cluster?.problems ?? [];

/** @param {string} apex */
export const problemsOf = (apex) => problems().filter((p) => p.zone?.toLowerCase() === apex.toLowerCase());

/** The cause of a problem and the next step. That is a command only if the web interface cannot do it. @param {Problem} p */
export const problemText = (p) => withCode(sentence(withLocalTimes(p.code in t.remedies ? `${p.cause}. ${t.remedies[p.code]}` : p.text)));

/** @param {Problem} p */
function problemItem(p) {
  const { change } = p;
  return h(
    'li',
    null,
    h('p', { title: p.code }, problemText(p), badge(p.severity, p.severity === 'critical' ? 'stop' : 'off')),
    placeLink(p),
    change && isAdmin() && h('button', { type: 'button', onclick: () => confirmChange(change) }, t.confirmRemains),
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
