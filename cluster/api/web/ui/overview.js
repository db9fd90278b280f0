// The Overview page.
import { rightsSection } from './account.js';
import { get } from './api.js';
import { chart } from './chart.js';
import { displayName } from './dns.js';
import { h } from './dom.js';
import { firstSteps } from './first_steps.js';
import { keyOf, latestChanges, statusBadge, summarize, historyError, authorOf } from './history.js';
import { leader, statusHistory, isUnreachable } from './cluster_status.js';
import { timeAgo, row, table, pageHeader, wrapName } from './components.js';
import { zoneLink } from './links.js';
import { problemsSection } from './problems.js';
import { isRestricted } from './rights.js';
import { describeStep } from './signing.js';
import { redraw, state } from './state.js';
import { nodeName, number, t, capitalizeNode, userName } from './text.js';

/** @typedef {import('./state.js').NodeStatus} NodeStatus */

/** @type {{zones: {zone: string, steps: import('./signing.js').Step[]}[], more?: boolean}} */
let signingSteps = { zones: [] };
let lastRead = 0;
const every = 10_000; // ms

/** Loads the pending DNSSEC steps regularly while the page is shown. */
async function load() {
  if (isRestricted() || Date.now() - lastRead < every) return;
  lastRead = Date.now();
  signingSteps = await get('/eider/v1/dnssec').catch(() => signingSteps);
  redraw();
}

const signingSection = () =>
  signingSteps.zones.length > 0 &&
  h(
    'section.waits',
    { key: 'signed' },
    h('h2', null, t.signedNeeds),
    h(
      'ol.steps',
      null,
      signingSteps.zones.flatMap((z) =>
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
export const nodeAddresses = (n) => (n?.witness ? t.witness : h('span.mono', null, (n?.query_addrs ?? []).join(' ')));

function changesSection() {
  const last = latestChanges(8);
  return (
    last.length > 0 &&
    h(
      'section',
      { key: 'latest' },
      h('h2', null, t.latest),
      table(
        'latest',
        t.latest,
        [t.zone, t.change, t.author, t.time],
        last.map((e) =>
          row(
            { key: keyOf(e) },
            e.zone ? h('a', { href: zoneLink(e.zone) }, wrapName(displayName(e.zone))) : h('span.muted', null, t.wholeCluster),
            [summarize(e), ...statusBadge(e)],
            authorOf(e),
            timeAgo(e.time),
          ),
        ),
      ),
    )
  );
}

export function overviewPage() {
  const { cluster } = state;
  if (!cluster) return h('div', { key: 'overview' }, pageHeader('', t.overview));
  load();
  const up = cluster.nodes.filter((n) => n.role !== 'unreachable').length;
  const first = leader();
  const hasNoZones = Boolean(first) && cluster.nodes.every((n) => !n.zones);
  return h(
    'div',
    { key: 'overview' },
    pageHeader(
      '',
      t.overview,
      !state.nodeDown && h('p.muted', null, t.answer(up, cluster.nodes.length), first && `, ${t.leaderIs(first)}`),
    ),
    problemsSection(),
    historyError(),
    isRestricted() ? rightsSection() : [hasNoZones && firstSteps(), signingSection(), charts(), nodesTable()],
    changesSection(),
    h('p.me', null, userName(state.session?.who ?? ''), h('a.button', { href: '#/account' }, t.account)),
  );
}
