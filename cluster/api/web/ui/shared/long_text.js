// Long record data in tables, such as a DKIM key, takes two lines until the user expands it. The
// search of the browser still finds all of it.
import { h } from './dom.js';
import { redraw } from './state.js';
import { t } from './text.js';

const maxLength = 150; // characters

const expanded = new Set();

/** @param {string} text @param {string} id identifies it among all rows @returns {import('./dom.js').Kid} */
export function longText(text, id) {
  if (text.length <= maxLength) return text;
  const isOpen = expanded.has(id);
  const toggle = () => {
    if (!expanded.delete(id)) expanded.add(id);
    redraw();
  };
  return h(
    'span.long',
    null,
    h('span', { class: isOpen ? '' : 'clamped' }, text),
    h('button', { type: 'button', 'aria-expanded': String(isOpen), onclick: toggle }, isOpen ? t.showLess : t.showAll),
  );
}
