// Small labeled controls for forms that replace the syntax of commands. Each one edits the
// property `name` of a draft object.
import { iconButton } from './components.js';
import { secondsOf } from './dns.js';
import { h } from './dom.js';
import { icon } from './icons.js';
import { announce, redraw, redrawNow } from './state.js';
import { t } from './text.js';

/** @typedef {import('./dom.js').Kid} Kid */

/** @param {any} draft @param {string} name */
const assign = (draft, name) => (/** @type {any} */ e) => {
  draft[name] = e.target.type === 'checkbox' ? e.target.checked : e.target.value;
  redraw();
};

/** @param {any} draft @param {string} name @param {string} label @param {import('./dom.js').Props} [props] */
export const textControl = (draft, name, label, props) =>
  h(
    'label.control',
    { key: name, class: props?.inputmode ? 'short' : '' },
    h('span', null, label),
    h('input.mono', {
      name,
      value: draft[name],
      autocomplete: 'off',
      spellcheck: 'false',
      autocapitalize: 'off',
      ...props,
      oninput: assign(draft, name),
    }),
  );

/** @param {any} draft @param {string} name @param {string} label @param {string} [placeholder] */
export const numberControl = (draft, name, label, placeholder) =>
  textControl(draft, name, label, { inputmode: 'numeric', pattern: '\\d*', title: t.wholeNumber, placeholder });

/**
 * @param {any} draft @param {string} name @param {string} label
 * @param {Record<string, string>} options texts by value; an unknown current value is added
 * @param {boolean} [hideLabel] the label is only for screen readers
 */
export const selectControl = (draft, name, label, options, hideLabel) =>
  h(
    'label.control',
    { key: name },
    h('span', { class: hideLabel ? 'sr' : '' }, label),
    h(
      'select',
      { name, value: draft[name], onchange: assign(draft, name) },
      Object.entries({ ...options, [draft[name]]: options[draft[name]] ?? draft[name] }).map(([value, text]) =>
        h('option', { value }, text),
      ),
    ),
  );

/** @param {any} draft @param {string} name @param {string} label */
export const switchControl = (draft, name, label) =>
  h('label.check', { key: name }, h('input', { type: 'checkbox', name, checked: draft[name], onchange: assign(draft, name) }), label);

/** @param {any} draft @param {string} name @param {string} label @param {Record<string, string>} options texts by value */
export const radioControl = (draft, name, label, options) =>
  h(
    'fieldset',
    { key: name },
    h('legend.sr', null, label),
    Object.entries(options).map(([value, text]) =>
      h(
        'label.check',
        { key: value },
        h('input', { type: 'radio', name, value, checked: draft[name] === value, onchange: assign(draft, name) }),
        text,
      ),
    ),
  );

/** A number with a unit. @typedef {{n: string, unit: string}} Amount */

/** Parses a duration such as 90d or 1h30m0s. @param {string} text @param {string} unit for an empty text @returns {Amount} */
export function parseDuration(text, unit) {
  const seconds = secondsOf(text);
  const [name, size] = Object.entries({ d: 86400, h: 3600, m: 60, s: 1 }).find(([, n]) => seconds % n === 0) ?? [];
  return name && size ? { n: String(seconds / size), unit: name } : { n: text.replace(/\D+$/, ''), unit: /\D+$/.exec(text)?.[0] ?? unit };
}

/** @param {Amount} amount */
export const formatAmount = ({ n, unit }) => n.trim() && `${n.trim()}${unit}`;

/** @param {any} draft @param {string} name @param {string} label @param {Record<string, string>} units @param {string} [placeholder] */
export const amountControl = (draft, name, label, units, placeholder) =>
  h(
    'div.amount',
    { key: name, 'data-name': name },
    numberControl(draft[name], 'n', label, placeholder),
    selectControl(draft[name], 'unit', t.unitOf(label), units, true),
  );

/** Controls next to each other. @param {string} key @param {...(Kid | Kid[])} controls */
export const controlRow = (key, ...controls) => h('div.controls', { key }, ...controls);

/**
 * A list with buttons to add and remove items.
 * @template T
 * @param {T[]} items
 * @param {string} noun what an item is, such as "server"
 * @param {T} empty a new item
 * @param {(item: T) => Kid[]} controls
 */
export function listControl(items, noun, empty, controls) {
  /** Changes the list and keeps the focus in it. @param {() => void} change */
  const update = (change) => (/** @type {any} */ e) => {
    const list = e.currentTarget.closest('.items');
    change();
    redrawNow();
    (list.querySelector('.controls:last-of-type input') ?? list.lastElementChild).focus();
  };
  return h(
    'div.items',
    { key: `list ${noun}` },
    items.map((item, i) =>
      controlRow(
        `${i}`,
        controls(item),
        iconButton(
          'remove',
          t.remove(`${noun} ${i + 1}`),
          update(() => items.splice(i, 1)),
        ),
      ),
    ),
    h('button.quiet', { key: 'add', type: 'button', onclick: update(() => items.push({ ...empty })) }, icon('add'), t.add(noun)),
  );
}

/** Quotes a word for a POSIX shell. @param {string} word */
export const shellWord = (word) => (/^[\w@%+=:,./-]+$/.test(word) ? word : `'${word.replaceAll("'", "'\\''")}'`);

/** The command that does the same as a form. @param {string[]} words its arguments */
export const equivalentCommand = (words) =>
  h(
    'details.command',
    { key: 'command' },
    h('summary', null, t.equivalentCommand),
    h('pre.mono', null, ['eider', ...words.map(shellWord)].join(' ')),
  );

/** The text of the last click on a copy button, and the label that reports the result. */
let lastCopy = { text: '', label: t.copy };

/** @param {string} text */
async function copy(text) {
  try {
    await navigator.clipboard.writeText(text);
    lastCopy = { text, label: t.copied };
  } catch {
    lastCopy = { text, label: t.copyDenied };
  }
  announce(lastCopy.label);
}

/** @param {string} text */
const copyLabel = (text) => (lastCopy.text === text ? lastCopy.label : t.copy);

/** A button that copies a text, if the browser offers its clipboard. @param {string} text @param {import('./dom.js').Props} props */
export const copyButton = (text, props) =>
  navigator.clipboard && h('button', { type: 'button', onclick: () => copy(text), ...props }, icon('copy'), copyLabel(text));

/** A line of a `dl.copies`, with a button that copies its value. @param {string} name @param {string} value */
export const copyLine = (name, value) =>
  h(
    'div.copy',
    { key: name },
    h('dt', null, name),
    h('dd.mono', null, value),
    h('dd', null, copyButton(value, { class: 'quiet', 'aria-label': `${copyLabel(value)} ${name}` })),
  );
