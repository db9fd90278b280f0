// The Statistics page: the queries of all nodes during the last hour, day, week or month.
import { get } from '../../shared/api.js';
import { chart } from '../../shared/chart.js';
import { emptyState, loadError, notice, pageHeader, row, table, withCode } from '../../shared/components.js';
import { displayName } from '../../shared/dns.js';
import { h } from '../../shared/dom.js';
import { manualLink, zoneLink } from '../../shared/links.js';
import { isAdmin } from '../../shared/rights.js';
import { redraw } from '../../shared/state.js';
import { capitalizeNode, formatTime, nodeName, number, t } from '../../shared/text.js';

/**
 * @typedef {Record<string, number>} Counts
 * @typedef {API['QueryInterval']} Interval
 * @typedef {API['NodeStatistics']} NodeStatistics
 * @typedef {API['QueryStatistics']} Statistics
 * @typedef {API['TopOne']} TopEntry
 * @typedef {API['TopQueries']} Top
 */

const reloadInterval = 15_000; // ms
const maxRows = 8; // of the tables of rcodes, types and transports
const maxRcodeLines = 4;

const view = {
  period: 'day',
  read: 0,
  isLoading: false,
  error: '',
  all: /** @type {Statistics | null} */ (null),
  top: /** @type {Top | null} */ (null),
  /** Unlike the counts, the names and clients need a quorum. */
  topError: '',
};
let currentLoad = 0;

export async function load() {
  const mine = ++currentLoad;
  view.read = Infinity; // no reload until this one has ended
  const [all, top] = await Promise.allSettled([
    get(`/eider/v1/statistics?period=${view.period}`),
    isAdmin() ? get(`/eider/v1/statistics/top?period=${view.period}`) : null,
  ]);
  const result = {
    ...(all.status === 'fulfilled' ? { all: all.value, error: '' } : { all: null, error: all.reason.message }),
    ...(top.status === 'fulfilled' ? { top: top.value, topError: '' } : { top: null, topError: top.reason.message }),
  };
  if (mine === currentLoad) Object.assign(view, result, { read: Date.now(), isLoading: false });
  redraw();
}

export function reloadIfDue() {
  if (Date.now() - view.read > reloadInterval) load();
}

/** @param {string} period */
function selectPeriod(period) {
  Object.assign(view, { period, isLoading: true });
  redraw();
  load();
}

/** @param {number} n */
const formatRate = (n) => number(n < 100 ? Number(n.toPrecision(2)) : Math.round(n));

/** The entries with the largest count first. @param {Counts} [counts] */
const sorted = (counts) => Object.entries(counts ?? {}).sort((a, b) => b[1] - a[1]);

/** @param {Statistics} all */
function charts(all) {
  const start = Date.parse(all.start);
  const step = all.step_seconds * 1000;

  /** The sum over nodes for each interval. @param {NodeStatistics[]} nodes @param {(i: Interval) => number | undefined} of */
  const values = (nodes, of) => {
    const sums = /** @type {(number | null)[]} */ (Array(all.steps).fill(null));
    for (const interval of nodes.flatMap((n) => n.intervals)) {
      const [i, value] = [Math.round((Date.parse(interval.start) - start) / step), of(interval)];
      if (i in sums && value !== undefined) sums[i] = (sums[i] ?? 0) + value;
    }
    return sums;
  };

  const nodes = all.nodes.filter((n) => !n.error);
  const perNode = (/** @type {(i: Interval) => number | undefined} */ of) =>
    nodes.map((n) => ({ name: nodeName(n.node), values: values([n], of) }));
  const rate = (/** @type {Interval} */ i) => i.queries / i.seconds;
  const scale = { every: all.step_seconds, start, least: 0.01 };

  return h(
    'div.charts.wide',
    null,
    chart(t.queries, [{ name: t.allNodes, values: values(nodes, rate) }], formatRate, scale),
    chart(t.queriesByNode, perNode(rate), formatRate, scale),
    chart(
      t.answers,
      sorted(all.rcodes)
        .slice(0, maxRcodeLines)
        .map(([name]) => ({ name, values: values(nodes, (i) => (i.rcodes?.[name] ?? 0) / i.seconds) })),
      formatRate,
      scale,
    ),
    chart(
      t.latency,
      perNode((i) => i.latency_p99_seconds),
      t.micros,
      { ...scale, least: 1e-5, highest: t.highestPercentile(all.step_seconds) },
    ),
  );
}

/**
 * A table of counts with their shares of a total.
 * @param {string} title @param {[import('../../shared/dom.js').Kid, number][]} entries @param {number} total
 */
const shareTable = (title, entries, total) =>
  table(
    'shares',
    title,
    [title, t.queriesTab],
    entries.map(([name, n], i) => row({ key: `${i}` }, name, [number(n), h('span.by', null, ` ${t.percent(n / total)}`)])),
  );

/** @param {Top} top */
function topSection(top) {
  const disabled = top.nodes.filter((n) => !n.enabled && !n.error).map((n) => n.node);

  /** @param {string} title @param {TopEntry[]} list @param {(of: string) => import('../../shared/dom.js').Kid} format */
  const topTable = (title, list, format) =>
    shareTable(
      title,
      list.map((e) => [format(e.of), e.queries]),
      top.queries,
    );

  return h(
    'section.most',
    null,
    h('h2', null, t.topQueries),
    !top.since
      ? h('p.muted', null, withCode(t.topDisabled), ' ', h('a', manualLink('monitoring.md#top-names-and-clients'), t.topEnableHow))
      : h(
          'p.muted',
          null,
          top.queries ? t.topSince(formatTime(top.since)) : t.topNone,
          disabled.length > 0 && ` ${t.topWithout(disabled)}`,
        ),
    top.queries > 0 &&
      h(
        'div.columns',
        null,
        topTable(t.colName, top.names, displayName),
        topTable(t.client, top.clients, (of) => of),
        topTable(t.zone, top.zones, (of) => (of ? h('a', { href: zoneLink(of) }, displayName(of)) : t.outsideZones)),
      ),
  );
}

/** @param {Statistics} all */
function content(all) {
  const countTable = (/** @type {string} */ title, /** @type {Counts | undefined} */ counts) =>
    shareTable(
      title,
      sorted(counts)
        .slice(0, maxRows)
        .map(([name, n]) => [name === 'other' ? name : name.toUpperCase(), n]),
      all.queries,
    );

  return [
    ...all.nodes
      .filter((n) => n.error)
      .map((n) => notice('', t.missingNode(capitalizeNode(nodeName(n.node))), t.missingNodeWhy(n.error ?? ''))),
    ...(all.queries
      ? [
          charts(all),
          h(
            'div.columns',
            null,
            countTable(t.rcode, all.rcodes),
            countTable(t.queryType, all.types),
            countTable(t.transport, all.transports),
          ),
        ]
      : [emptyState(t.noQueriesInPeriod, t.statisticsHow)]),
    isAdmin() && view.top && topSection(view.top),
    view.topError && h('section.most', null, h('h2', null, t.topQueries), loadError(view.topError)),
  ];
}

export function statisticsPage() {
  const { all } = view;
  return h(
    'div',
    { key: 'statistics' },
    pageHeader('', t.statistics),
    h(
      'div.tools.periods',
      { role: 'group', 'aria-label': t.period },
      Object.entries(t.periods).map(([period, text]) =>
        h(
          'button',
          { key: period, type: 'button', 'aria-pressed': String(period === view.period), onclick: () => selectPeriod(period) },
          text,
        ),
      ),
      h('p.count', null, view.isLoading || !(all || view.error) ? t.loading : all && t.queryTotal(all.queries)),
    ),
    loadError(view.error),
    all && content(all),
  );
}
