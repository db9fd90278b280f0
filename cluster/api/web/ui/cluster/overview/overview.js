// The Overview page.
import { rightsSection } from '../../account/account.js';
import { describeStep } from '../../zones/dnssec/signing.js';
import {
  commitSentence,
  foldAutomatic,
  foldSentence,
  keyOf,
  loadPage,
  minCommits,
  routineSwitch,
  toCommits,
} from '../../zones/history/history_text.js';
import { get } from '../../shared/api.js';
import { chart } from '../../shared/chart.js';
import { leader, statusHistory, isUnreachable } from '../../shared/cluster_status.js';
import { loadError, timeAgo, row, table, pageHeader } from '../../shared/components.js';
import { displayName } from '../../shared/dns.js';
import { h } from '../../shared/dom.js';
import { manualLink, zoneLink } from '../../shared/links.js';
import { isAdmin, isRestricted } from '../../shared/rights.js';
import { redraw, state } from '../../shared/state.js';
import { nodeName, number, t, capitalizeNode, userName } from '../../shared/text.js';
import { firstSteps } from './first_steps.js';
import { hintsSection, problemsOf, problemsSection } from './problems.js';

/** @typedef {import('../../shared/state.js').NodeStatus} NodeStatus */

/** @type {API['SigningNeeds']} */
let signingSteps = { zones: [] };
let lastRead = 0;
const every = 10_000; // ms

/** Loads the pending DNSSEC steps regularly while the page is shown. */
export async function reloadStepsIfDue() {
  if (isRestricted() || Date.now() - lastRead < every) return;
  lastRead = Date.now();
  signingSteps = await get('/eider/v1/dnssec').catch(() => signingSteps);
  redraw();
}

/** The zones with a pending step, except those that are listed as problems. */
const waitingZones = () => signingSteps.zones.filter((z) => !problemsOf(z.zone).some((p) => p.kind === 'dnssec'));

const signingSection = () =>
  waitingZones().length > 0 &&
  h(
    'section.waits',
    { key: 'signed' },
    h('h2', null, t.signedNeeds),
    h(
      'ol.steps',
      null,
      waitingZones().flatMap((z) =>
        z.steps.map((s, i) =>
          h(
            'li.you',
            { key: `${z.zone} ${i}` },
            h('a', { href: `${zoneLink(z.zone)}/dnssec` }, displayName(z.zone)),
            h('p', null, describeStep(s, z.zone)),
          ),
        ),
      ),
    ),
    signingSteps.more && h('p.muted', null, t.moreZones),
  );

/** A short status of a node. @param {NodeStatus} n */
export function nodeStatus(n) {
  if (isUnreachable(n)) return t.unreachable;
  if (state.nodeDown) return t.unknown;
  if (n.id === leader()) return t.isLeader;
  if (!leader()) return t.answersAlone;
  return n.lag > 0 ? t.entriesBehind(n.lag) : n.voter ? t.follows : t.followsOnly;
}

/** Responses of all nodes by rcode, most frequent first. */
function responseCodes() {
  const sums = statusHistory.map((c) => {
    const sum = /** @type {Record<string, number>} */ ({});
    for (const n of c.nodes) for (const [rcode, per] of Object.entries(n.rcodes ?? {})) sum[rcode] = (sum[rcode] ?? 0) + per;
    return sum;
  });
  const names = [...new Set(sums.flatMap((s) => Object.keys(s)))].sort((a, b) => (sums.at(-1)?.[b] ?? 0) - (sums.at(-1)?.[a] ?? 0));
  return (names.length ? names.slice(0, 4) : ['NOERROR']).map((name) => ({ name, values: sums.map((s) => s[name] ?? 0) }));
}

function charts() {
  const nodes = state.cluster?.nodes ?? [];
  const line = (/** @type {(n: NodeStatus) => number | undefined} */ of) =>
    nodes.map((n) => ({
      name: nodeName(n.id),
      values: statusHistory.map((c) => {
        const then = c.nodes.find((one) => one.id === n.id);
        return then && then.role !== 'unreachable' ? (of(then) ?? null) : null;
      }),
    }));

  return h(
    'div.charts',
    { key: 'charts' },
    chart(
      t.queries,
      line((n) => n.queries_per_second),
      (n) => number(Math.round(n)),
    ),
    chart(
      t.latency,
      line((n) => n.latency_p99_seconds),
      t.micros,
      { least: 1e-5 },
    ),
    chart(t.answers, responseCodes(), (n) => number(Math.round(n))),
    chart(
      t.lag,
      line((n) => n.lag),
      (n) => number(n),
    ),
  );
}

const nodesTable = () =>
  table(
    'nodes-list',
    t.nodes,
    [t.node, t.status, t.zones, t.address],
    (state.cluster?.nodes ?? []).map((n) =>
      row(
        { key: n.id, class: isUnreachable(n) ? 'down' : '' },
        capitalizeNode(nodeName(n.id)),
        nodeStatus(n),
        n.role !== 'unreachable' && [number(n.zones), h('span.unit', null, ` ${t.zones.toLowerCase()}`)],
        nodeAddresses(n),
      ),
    ),
  );

/** The addresses at which a node answers queries. @param {NodeStatus} [n] */
export const nodeAddresses = (n) => (n?.witness ? t.witness : h('span.mono', null, (n?.public_addrs ?? n?.query_addrs ?? []).join(' ')));

const latest = { who: '', entries: /** @type {import('../../zones/history/history_text.js').Entry[]} */ ([]), error: '' };
let showsRoutine = false;

export async function loadLatest() {
  const withRoutine = showsRoutine;
  const who = state.session?.who;
  if (latest.who !== who) Object.assign(latest, { who, entries: [] });
  const result = await loadPage('/eider/v1/changes?all=1&brief=1&limit=50', 0, withRoutine).then(
    ({ entries }) => ({ entries, error: '' }),
    (e) => ({ error: e.message }),
  );
  if (latest.who === who && withRoutine === showsRoutine) Object.assign(latest, result);
  redraw();
}

/** @param {import('../../zones/history/history_text.js').Commit[]} commits one, or several automatic ones */
function latestRow(commits) {
  const [first] = commits[0];
  const hasOneZone = first.zone && commits.flat().every((e) => e.zone === first.zone && !e.deleted);
  const text = commits.length > 1 ? foldSentence(commits, true) : commitSentence(commits[0], true);
  return row(
    { key: keyOf(first) },
    h('a', { href: hasOneZone ? `${zoneLink(first.zone)}/history` : '#/history' }, text),
    timeAgo(first.time),
  );
}

/** @param {boolean} isShown */
function showRoutine(isShown) {
  showsRoutine = isShown;
  loadLatest();
}

/** @param {boolean} hasNoZones otherwise the switch may reveal changes, even if there are no others */
function changesSection(hasNoZones) {
  const rows = foldAutomatic(toCommits(latest.entries)).slice(0, minCommits).map(latestRow);
  if (hasNoZones && !rows.length) return false;
  return h(
    'section',
    { key: 'latest' },
    h('h2', null, t.latest),
    routineSwitch(showsRoutine, showRoutine),
    rows.length > 0 && table('latest', t.latest, [t.change, t.time], rows),
  );
}

/**
 * @param {string} label
 * @param {import('../../shared/dom.js').Props} link
 * @param {import('../../shared/dom.js').Kid} value
 * @param {string} [more]
 */
const figure = (label, link, value, more) =>
  h(
    'a',
    { key: label, ...link },
    h('span', null, label),
    h('b', null, state.nodeDown ? t.unknown : value),
    !state.nodeDown && h('small', null, more),
  );

/** @param {NonNullable<NodeStatus['alerts']>} alerts */
function alertsFigure({ targets = 0, heartbeats = 0, paused = 0 }) {
  const link = isAdmin() ? { href: '#/alerts' } : manualLink('alerts.md');
  if (targets + heartbeats) return figure(t.alerts, link, t.alertsOn, t.alertTargets(targets, heartbeats));
  if (paused) return figure(t.alerts, link, t.alertsPaused, t.resumeAlerts);
  return figure(t.alerts, link, t.noAlerts, t.setUpAlerts);
}

/** @param {NodeStatus[]} nodes */
function figures(nodes) {
  const up = nodes.filter((n) => !isUnreachable(n));
  const [backup] = nodes.filter((n) => n.last_backup).sort((a, b) => String(b.last_backup).localeCompare(String(a.last_backup)));
  const queries = up.reduce((sum, n) => sum + n.queries_per_second, 0);
  return h(
    'div.figures',
    { key: 'figures' },
    figure(
      t.nodes,
      { href: '#/nodes', class: up.length < nodes.length ? 'bad' : '' },
      t.nodesUp(up.length, nodes.length),
      leader() ? t.leaderIs(leader()) : t.noLeader,
    ),
    figure(t.zones, { href: '#/zones' }, number(nodes.find((n) => n.id === state.cluster?.asked)?.zones ?? 0)),
    figure(t.queriesTab, { href: '#/statistics' }, number(Math.round(queries)), t.perSecondInTotal),
    backup?.last_backup
      ? figure(t.lastBackup, { href: '#/backups' }, timeAgo(backup.last_backup), t.at(backup.id))
      : figure(t.lastBackup, { href: '#/backups' }, t.noBackup, t.scheduleBackups),
    alertsFigure(nodes.find((n) => n.id === state.cluster?.asked)?.alerts ?? {}),
  );
}

export function overviewPage() {
  const { cluster } = state;
  if (!cluster) return h('div', { key: 'overview' }, pageHeader('', t.overview));
  const hasNoZones = Boolean(leader()) && cluster.nodes.every((n) => !n.zones);
  return h(
    'div',
    { key: 'overview' },
    pageHeader('', t.overview),
    !isRestricted() && figures(cluster.nodes),
    problemsSection(),
    loadError(latest.error),
    isRestricted() ? rightsSection() : [hasNoZones && firstSteps(), signingSection(), charts(), nodesTable()],
    changesSection(hasNoZones),
    hintsSection(),
    h('p.me', null, userName(state.session?.who ?? ''), h('a.button', { href: '#/account' }, t.account)),
  );
}
