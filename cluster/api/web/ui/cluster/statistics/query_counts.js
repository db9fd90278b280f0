// The Queries tab of a zone. The node only counts queries while the page is open.
import { get, zonePath } from '../../shared/api.js';
import { chart } from '../../shared/chart.js';
import { emptyState, row, table, loadError } from '../../shared/components.js';
import { displayName } from '../../shared/dns.js';
import { h } from '../../shared/dom.js';
import { isAdmin } from '../../shared/rights.js';
import { redraw, state } from '../../shared/state.js';
import { nodeName, number, t } from '../../shared/text.js';

const interval = 2; // seconds
const maxValues = 150; // values in the chart

const counts = { zone: '', past: /** @type {number[]} */ ([]), sum: 0, names: /** @type {Map<string, number>} */ (new Map()), error: '' };
let currentLoad = 0;

/** Counts queries until another page is opened. @param {string} apex */
export async function load(apex) {
  const mine = ++currentLoad;
  if (counts.zone !== apex) Object.assign(counts, { zone: apex, past: [], sum: 0, names: new Map(), error: '' });
  const here = () => mine === currentLoad && state.session && state.route.zone === apex && state.route.tab === 'queries';
  while (here()) {
    try {
      if (document.hidden) throw new Error(''); // continues when the page is visible again
      const got = await get(`${zonePath(apex)}/queries?for=${interval}s`);
      if (!here()) return;
      counts.past.push(got.queries / got.seconds);
      if (counts.past.length > maxValues) counts.past.shift();
      counts.sum += got.queries;
      for (const { of, queries } of got.names) counts.names.set(of, (counts.names.get(of) ?? 0) + queries);
      counts.error = '';
    } catch (e) {
      counts.error = /** @type {Error} */ (e).message;
      await new Promise((done) => setTimeout(done, interval * 1000));
    }
    redraw();
  }
}

export function queriesPage() {
  return h(
    'section',
    { key: 'asked' },
    loadError(counts.error),
    h('p.muted', null, t.queriesHelp(state.session?.node ?? '')),
    h(
      'div.charts',
      null,
      chart(t.queries, [{ name: nodeName(state.session?.node ?? ''), values: counts.past }], (n) => number(Math.round(n * 10) / 10), {
        every: interval,
      }),
    ),
    queriedNames(),
  );
}

/** The most frequent names and types, or the reason why there are none. */
function queriedNames() {
  const names = [...counts.names].sort((a, b) => b[1] - a[1]).slice(0, 50);
  if (!names.length) return isAdmin() ? emptyState(t.noQueries, '') : h('p.muted', null, t.queryNamesHidden);

  const rows = names.map(([of, n]) => {
    const cut = of.lastIndexOf(' ');
    return row({ key: of }, displayName(of.slice(0, cut)), h('span.mono', null, of.slice(cut + 1)), [
      number(n),
      h('span.by', null, ` ${Math.round((100 * n) / counts.sum)} %`),
    ]);
  });
  return table('asked', t.queriedNames, [t.queriedNames, t.colType, t.queriesTab], rows);
}
