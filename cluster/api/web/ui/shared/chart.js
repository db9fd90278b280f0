// Line charts over time.
import { h } from './dom.js';
import { redraw } from './state.js';
import { formatMinute, t } from './text.js';

const width = 240;
const height = 64;

/** The value under the pointer. */
const pointed = { title: '', index: 0 };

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
 * @param {{every?: number, least?: number, start?: number, highest?: string}} [scale] the seconds between values, and the
 * lowest end of the axis. With the time of the first value, the legend shows the highest values or those
 * under the pointer instead of the latest ones; `highest` says what these are
 */
export function chart(title, lines, format, { every = 1, least = 1, start = 0, highest = t.highestAverage(every) } = {}) {
  const top = Math.max(0, ...lines.flatMap((l) => l.values.map((v) => v ?? 0)));
  const most = axisMaximum(Math.max(top, least));
  const steps = Math.max(1, ...lines.map((l) => l.values.length)) - 1;

  const at = start && pointed.title === title ? pointed.index : -1;
  const legend = lines.map((l) => ({ name: l.name, value: start && at < 0 ? peak(l.values) : (l.values.at(at) ?? null) }));
  const heading = start > 0 && `${at < 0 ? highest : formatMinute(start + at * every * 1000)}:`;

  /** @param {any} e */
  const point = (e) => {
    const box = e.currentTarget.getBoundingClientRect();
    const share = Math.min(1, Math.max(0, (e.clientX - box.left) / box.width));
    Object.assign(pointed, { title: e.type === 'pointerleave' ? '' : title, index: Math.round(share * steps) });
    redraw();
  };

  return h(
    'figure.chart',
    { key: title },
    h('figcaption', null, title),
    h(
      'div.plot',
      { 'aria-hidden': 'true' },
      h('span', null, format(most)),
      h('span', null, '0'),
      h(
        'svg',
        { viewBox: `0 0 ${width} ${height}`, preserveAspectRatio: 'none', ...(start && { onpointermove: point, onpointerleave: point }) },
        h('path.grid', { d: `M0 1H${width}M0 ${height - 1}H${width}${at < 0 ? '' : `M${(at / steps) * width} 0V${height}`}` }),
        lines.map((l, i) => h('path', { key: l.name, class: `line n${i % 6}`, d: path(l.values, most) })),
      ),
      h('span', null, start ? formatMinute(start) : t.ago(steps * every)),
      h('span', null, t.chartNow),
    ),
    chartLegend(heading, legend, format),
  );
}

/**
 * The legend, as a sentence for screen readers and as a list with the colours of the lines.
 * @param {string | false} heading
 * @param {{name: string, value: number | null}[]} entries
 * @param {(n: number) => string} format
 */
function chartLegend(heading, entries, format) {
  const valueText = (/** @type {number | null} */ value) => (value === null ? '-' : format(value));
  const sentence = entries.map((l) => `${l.name} ${valueText(l.value)}`).join(', ');
  const items = entries.map((l, i) =>
    h('li', { key: l.name }, h('i', { class: `n${i % 6}` }), h('span', null, l.name), h('b.mono', null, valueText(l.value))),
  );

  return [h('p.sr', null, heading, ' ', sentence), h('ul', { 'aria-hidden': 'true' }, heading && h('li.muted', null, heading), items)];
}

/** @param {(number | null)[]} values */
const peak = (values) => values.reduce((a, b) => (a === null || (b ?? 0) > a ? b : a), null);

/** @param {(number | null)[]} values @param {number} most */
function path(values, most) {
  let d = '';
  let pen = 'M';
  values.forEach((v, i) => {
    if (v === null) {
      pen = 'M';
      return;
    }
    const x = (values.length > 1 ? i / (values.length - 1) : 1) * width;
    const y = height - 1 - (v / most) * (height - 2);
    d += `${pen}${x.toFixed(1)} ${y.toFixed(1)}`;
    if (pen === 'M') d += 'h0'; // a single value becomes a dot
    pen = 'L';
  });
  return d;
}
