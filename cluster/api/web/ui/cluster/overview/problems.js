// What needs attention: the list that `eider cluster health` prints, with links to the pages that fix them.
import { confirmChange } from '../../zones/history/pending_changes.js';
import { badge, withCode, wrapName } from '../../shared/components.js';
import { displayName } from '../../shared/dns.js';
import { h } from '../../shared/dom.js';
import { manualLink, zoneLink } from '../../shared/links.js';
import { isAdmin } from '../../shared/rights.js';
import { state } from '../../shared/state.js';
import { sentence, t, withLocalTimes } from '../../shared/text.js';

/** @typedef {import('../../shared/state.js').Problem} Problem */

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
  updates_refused: 'access',
  rule_unmatchable: 'access',
  rule_matches_proxy: 'access',
  join_request: 'nodes',
  settings_differ: 'nodes',
  even_voters: 'nodes',
  node_joining: 'nodes',
  node_behind: 'nodes',
  node_catching_up: 'nodes',
  queries_dropped: 'statistics',
  zone_expired: 'settings',
  catalog_blocked: 'settings',
  secondary_behind: 'secondaries',
  delegation_wrong: 'delegation',
  secondary_incomplete: 'secondaries',
  catalog_held: 'secondaries',
  serial_reused: 'settings',
  closed_zone_published: 'settings',
  zone_left_out: 'settings',
  zone_move_waiting: 'settings',
  zone_follows_secondary: 'settings',
  alias_unresolved: 'search',
  addresses_outdated: 'search',
};
const zoneTabs = ['records', 'pools', 'dnssec', 'delegation', 'secondaries', 'settings'];

/** The link to the place where a problem is fixed, or else to its steps in the manual. @param {Problem} p */
function placeLink({ code, kind = '', zone, subject = '' }) {
  const place = places[code] ?? places[kind] ?? 'records';
  const link = (/** @type {string} */ href) => h('a.button', { href }, t.openPlace[place]);
  if (place === 'search') return link(`#/zones?${encodeURIComponent(subject)}`);
  if (zoneTabs.includes(place) ? !zone : place === 'access' && !isAdmin())
    return h('a.button', manualLink(`problems.md#${code}`), t.howToFix);
  if (!zone || !zoneTabs.includes(place)) return link(`#/${place}`);
  return link(zoneLink(zone) + (place === 'records' ? '' : `/${place}`));
}

const problems = () => state.cluster?.problems?.filter((p) => !p.hint) ?? [];

/** @param {string} apex */
export const problemsOf = (apex) => problems().filter((p) => p.zone?.toLowerCase() === apex.toLowerCase());

/** The cause of a problem and the next step. That is a command only if the web interface cannot do it. @param {Problem} p */
export const problemText = (p) => withCode(sentence(withLocalTimes(p.code in t.remedies ? `${p.cause}. ${t.remedies[p.code]}` : p.text)));

/** Reports whether a few words after the subject can stand for the cause. @param {Problem} p */
const hasShortCause = ({ code, subject }) => Boolean(subject) && code in t.shortCauses;

/** Equal for problems that have one cause, or whose rows would look alike. @param {Problem} p */
const rowKey = (p) => p.group ?? `${p.code} ${p.subject} ${p.change} ${hasShortCause(p) ? '' : p.cause}`;

/** @param {Problem[]} list */
const byCause = (list) => [...Map.groupBy(list, rowKey).values()];

/** The problems by cause, the most severe first. */
const causes = () => byCause(problems());

/** @param {Problem} p */
const severityBadge = ({ severity }) => badge(severity, { critical: 'stop', warning: 'warm' }[severity] ?? 'off');

/** @param {Problem} p */
function headline(p) {
  const { code, cause, subject = '' } = p;
  if (!hasShortCause(p)) return withCode(sentence(withLocalTimes(cause)));
  return [h('b', null, subject.includes(' ') ? sentence(subject) : wrapName(displayName(subject))), ` ${t.shortCauses[code]}`];
}

/** One row, which opens to the complete texts. @param {Problem[]} group */
function problemRow(group) {
  const [p] = group;
  const { change } = p;
  return h(
    'li',
    { key: `${p.code} ${p.subject}`, title: p.code },
    h(
      'details',
      null,
      h('summary', null, !p.hint && severityBadge(p), h('span', null, headline(p))),
      [...Map.groupBy(group, (one) => one.text).values()].map(([one]) => h('p', null, problemText(one))),
    ),
    placeLink(p),
    change && isAdmin() && h('button', { type: 'button', onclick: () => confirmChange(change) }, t.confirmRemains),
  );
}

export const problemsSection = () =>
  problems().length > 0 && h('section.problems', { key: 'problems' }, h('h2', null, t.problems), h('ul', null, causes().map(problemRow)));

/** What could be improved, but needs no attention. */
export function hintsSection() {
  const rows = byCause(state.cluster?.problems?.filter((p) => p.hint) ?? []).map(problemRow);
  return rows.length > 0 && h('section.problems.hints', { key: 'hints' }, h('h2', null, t.hints), h('ul', null, rows));
}

/** A single line for all problems. */
export function problemsLine() {
  const all = causes();
  return (
    all.length > 0 &&
    h(
      'p.problems.line',
      { key: 'problems' },
      severityBadge(all[0][0]),
      h('span', null, headline(all[0][0])),
      h('a', { href: '#/overview' }, t.allProblems(all.length)),
    )
  );
}
