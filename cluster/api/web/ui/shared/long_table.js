// Renders only the visible rows of a long table and fills the rest with spacers. Rows can have
// different heights, which are measured once.

import { h } from './dom.js';

const blockSize = 40; // rows
const overscan = 1200; // px rendered above and below the visible area
const coveredEdge = 130; // px at the top and bottom of the window that bars can cover

/** A spacer in place of hidden rows. @param {string} key @param {number} px */
export const spacer = (key, px) =>
  px > 0 &&
  h(
    'tbody.room',
    { key, role: 'presentation' },
    h('tr', { role: 'presentation', style: { height: `${px}px` } }, h('td', { role: 'presentation' })),
  );

const maxSmallTable = 500; // rows; all are rendered, so that the search of the browser finds them
const maxPrintedRows = 20_000; // rows; longer tables are not printed in full

export class LongTable {
  /** All rows are rendered while the page is printed. */
  static printing = false;

  /** @param {() => void} redraw */
  constructor(redraw) {
    /** @type {number[]} */
    this.heights = [];
    this.guess = 37;
    this.first = 0;
    this.last = 3;
    /** @type {HTMLElement | null} */
    this.table = null;
    this.redraw = redraw;
    this.count = 0;
    /** The user has scrolled to the end, whose position changes when its rows are rendered. */
    this.isAtEnd = false;
  }

  /** @param {number} i */
  height(i) {
    return this.heights[i] ?? this.guess * Math.min(blockSize, this.count - i * blockSize);
  }

  /**
   * The rows to render, and the spacer heights above and below them in px.
   * @param {number} count all rows
   */
  visibleRange(count) {
    if (count < this.count) this.heights.length = Math.min(this.heights.length, Math.floor(count / blockSize));
    this.count = count;
    const blocks = Math.ceil(count / blockSize);
    this.findVisible(blocks);
    let above = 0;
    let below = 0;
    for (let i = 0; i < this.first; i++) above += this.height(i);
    for (let i = this.last; i < blocks; i++) below += this.height(i);
    return { from: this.first * blockSize, to: Math.min(this.last * blockSize, count), above, below };
  }

  /** Finds the visible blocks. @param {number} blocks */
  findVisible(blocks) {
    const top = this.table ? -this.table.getBoundingClientRect().top : 0;
    let y = 0;
    let first = 0;
    while (first < blocks - 1 && y + this.height(first) < top - overscan) y += this.height(first++);
    let last = first;
    while (last < blocks && y < top + innerHeight + overscan) y += this.height(last++);
    const showsAll = this.count <= (LongTable.printing ? maxPrintedRows : maxSmallTable);
    this.first = showsAll ? 0 : first;
    this.last = showsAll ? blocks : Math.max(last, Math.min(blocks, first + 1));
  }

  /** Renders other rows after scrolling, if necessary. */
  onScroll() {
    const { first, last } = this;
    this.findVisible(Math.ceil(this.count / blockSize));
    if (first === this.first && last === this.last) return;
    this.isAtEnd = scrollY > 0 && scrollY + innerHeight >= document.documentElement.scrollHeight - 1;
    this.redraw();
  }

  /**
   * Scrolls until a row is visible.
   * @param {number} row
   * @param {() => void} render renders the page immediately
   */
  scrollToRow(row, render) {
    for (let attempt = 0; attempt < 4 && this.table; attempt++) {
      // each attempt replaces estimated heights with measured ones
      render();
      const box = this.table.querySelector(`tr[data-row="${row}"]`)?.getBoundingClientRect();
      if (box && box.top > coveredEdge && box.bottom < innerHeight - coveredEdge) return;
      let top = this.table.getBoundingClientRect().top + (row % blockSize) * this.guess;
      for (let i = 0; i < Math.floor(row / blockSize); i++) top += this.height(i);
      scrollBy(0, (box?.top ?? top) - innerHeight / 2);
    }
  }

  /** Measures the rendered rows. */
  measureRows() {
    if (!this.table) return;
    const rows = /** @type {HTMLElement[]} */ ([...this.table.querySelectorAll('tr[data-row]')]);
    const sums = /** @type {Map<number, number[]>} */ (new Map());
    for (const row of rows) {
      const i = Math.floor(Number(row.dataset.row) / blockSize);
      const have = sums.get(i) ?? [0, 0];
      sums.set(i, [have[0] + row.offsetHeight, have[1] + 1]);
    }
    for (const [i, [height, n]] of sums) if (n === Math.min(blockSize, this.count - i * blockSize)) this.heights[i] = height;
    if (this.isAtEnd && this.table.isConnected) scrollTo(scrollX, document.documentElement.scrollHeight);
    this.isAtEnd = false;
  }
}
