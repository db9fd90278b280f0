// Line charts of the last minutes, with one line per node.
import { h } from './dom.js';
import { t } from './text.js';

const width = 240;
const height = 64;

/** The end of an axis: the next 1, 2 or 5 times a power of ten. @param {number} n */
function axisMaximum(n) {
  const unit = 10 ** Math.floor(Math.log10(n));
  return unit * ([1, 2, 5].find((f) => f * unit >= n * 0.999) ?? 10);
}

/**
 * @param {string} title
 * @param {{name: string, values: (number | null)[]}[]} lines of the same length, latest value
 * last; null if unknown
 * @param {(n: number) => string} format returns a value with its unit
 * @param {{every?: number, least?: number}} [scale] the seconds between values, and the lowest end of the axis
 */
export function chart(title, lines, format, { every = 1, least = 1 } = {}) {
  const top = Math.max(0, ...lines.flatMap((l) => l.values.map((v) => v ?? 0)));
  const most = axisMaximum(Math.max(top, least));
  const last = lines.map((l) => ({ name: l.name, value: l.values.at(-1) ?? null }));
  const said = last.map((l) => `${l.name} ${l.value === null ? '-' : format(l.value)}`).join(', ');
  return h('figure.chart', { key: title },
    h('figcaption', null, title),
    h('div.plot', { 'aria-hidden': 'true' }, h('span', null, format(most)), h('span', null, '0'),
      h('svg', { viewBox: `0 0 ${width} ${height}`, preserveAspectRatio: 'none' },
        h('path.grid', { d: `M0 1H${width}M0 ${height - 1}H${width}` }),
        lines.map((l, i) => h('path', { key: l.name, class: `line n${i % 6}`, d: path(l.values, most) }))),
      h('span', null, t.ago((Math.max(0, ...lines.map((l) => l.values.length)) - 1) * every)), h('span', null, t.chartNow)),
    h('p.sr', null, said),
    h('ul', { 'aria-hidden': 'true' }, last.map((l, i) => h('li', { key: l.name }, h('i', { class: `n${i % 6}` }), h('span', null, l.name), h('b.mono', null, l.value === null ? '-' : format(l.value))))));
}

/** @param {(number | null)[]} values @param {number} most */
function path(values, most) {
  let d = '';
  let pen = 'M';
  values.forEach((v, i) => {
    if (v === null) {
      pen = 'M';
      return;
    }
    d += `${pen}${((i / Math.max(1, values.length - 1)) * width).toFixed(1)} ${(height - 1 - (v / most) * (height - 2)).toFixed(1)}`;
    pen = 'L';
  });
  return d;
}
