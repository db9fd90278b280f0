// Components that several pages use.
import { canCommit, leader, servingNodes, unreachableNodes, isUnreachable } from './cluster_status.js';
import { h } from './dom.js';
import { icon } from './icons.js';
import { otherNodeLinks } from './other_nodes.js';
import { redraw, showDialog, state } from './state.js';
import { formatTime, nodeName, relativeTime, sentence, t, capitalizeNode, withLocalTimes } from './text.js';

/** @typedef {import('./dom.js').Kid} Kid */

const maxUnbroken = 24; // characters of a label that fit into a column of names in a wide window

/** A domain name that wraps after its dots, rather than at a hyphen or within a label. @param {string} name @returns {Kid[]} */
export const wrapName = (name) =>
  name
    .split(/(?<=\.)/)
    .flatMap((label, i) => [
      i > 0 && h('wbr'),
      label.includes('-') && label.length <= maxUnbroken ? h('span.unbroken', null, label) : label,
    ]);

/**
 * The header of a page.
 * @param {Kid} above the parent page
 * @param {string} title
 * @param {...Kid} beside buttons
 */
export const pageHeader = (above, title, ...beside) =>
  h('header.top', null, h('div', null, above && h('p.crumb', null, above), h('h1', { tabindex: -1 }, wrapName(title))), ...beside);

/** @param {string} label @param {string} value @param {(text: string) => void} change */
export const searchField = (label, value, change) =>
  h(
    'label.search',
    { key: 'search' },
    icon('search'),
    h('span.sr', null, t.search),
    h('input', {
      type: 'search',
      placeholder: label,
      value,
      autocomplete: 'off',
      spellcheck: 'false',
      oninput: (/** @type {any} */ e) => change(e.target.value),
    }),
    h('kbd', { 'aria-hidden': 'true' }, '/'),
  );

/**
 * A button that only shows an icon.
 * @param {string} name
 * @param {string} title
 * @param {(event: Event) => void} onclick
 * @param {import('./dom.js').Props} [props]
 */
export const iconButton = (name, title, onclick, props) =>
  h('button.icon-only', { type: 'button', title, 'aria-label': title, onclick, ...props }, icon(name));

const enterPause = 500; // ms

/**
 * Lets Enter on the title of a confirmation press its primary button. The button cannot take the
 * focus itself, since it is disabled during the dry run. Enter needs a pause before it, so that a held
 * or repeated key does not confirm a dialog that it has just opened.
 * @param {HTMLDialogElement} el
 */
function confirmOnEnter(el) {
  let pauseStart = performance.now();
  el.querySelector('h2')?.addEventListener('keydown', (e) => {
    if (e.key !== 'Enter' || e.ctrlKey || e.metaKey) return;
    const isDeliberate = !e.repeat && e.timeStamp - pauseStart >= enterPause;
    pauseStart = e.timeStamp;
    if (isDeliberate) /** @type {HTMLElement | null} */ (el.querySelector('#commit button.primary'))?.click();
  });
}

/**
 * A dialog over the page. `props.oncancel` replaces the effect of Esc and of its close button.
 * @param {string} title
 * @param {import('./dom.js').Props} props
 * @param {...(Kid | Kid[])} kids
 */
export const dialog = (title, props, ...kids) =>
  h(
    'dialog',
    {
      'aria-labelledby': 'sheet-title',
      ...props,
      mounted: (/** @type {any} */ el) => {
        el.showModal();
        el.querySelector(props.focus ?? 'h2')?.focus();
        confirmOnEnter(el);
      },
      onclose: (/** @type {any} */ e) => e.target.isConnected && showDialog(null),
    },
    h(
      'div.sheet',
      null,
      h(
        'header',
        null,
        h('h2', { id: 'sheet-title', tabindex: -1 }, title),
        iconButton('close', t.close, props.oncancel ?? (() => showDialog(null))),
      ),
      ...kids,
    ),
  );

/**
 * A field of a form in a dialog. With `rows` it is a textarea.
 * @param {any} form holds the values by field name; if `at` is the name of the field, `error` is its
 * error
 * @param {string} name
 * @param {string} label
 * @param {string} [how] a hint
 * @param {import('./dom.js').Props} [props]
 */
export const formField = (form, name, label, how, props) =>
  h(
    'label',
    { key: name },
    h('b', null, label),
    how && h('small', null, how),
    h(props?.rows ? 'textarea.mono' : 'input.mono', {
      name,
      value: form[name],
      autocomplete: 'off',
      spellcheck: 'false',
      autocapitalize: 'off',
      'aria-invalid': form.at === name ? 'true' : null,
      ...props,
      oninput: (/** @type {any} */ e) => {
        form[name] = e.target.value;
        if (form.at === name) Object.assign(form, { at: '', error: '' });
        redraw();
      },
    }),
    form.at === name && h('small.bad', { role: 'alert' }, form.error),
  );

/**
 * A list of options in a form in a dialog.
 * @param {any} form holds the values by field name
 * @param {string} name
 * @param {string} label
 * @param {string[][]} options each with its value and its text
 * @param {import('./dom.js').Props} [props]
 */
export const formSelect = (form, name, label, options, props) =>
  h(
    'label',
    { key: name },
    h('b', null, label),
    h(
      'select',
      {
        name,
        value: form[name],
        ...props,
        onchange: (/** @type {any} */ e) => {
          form[name] = e.target.value;
          redraw();
        },
      },
      options.map(([value, text]) => h('option', { key: value, value }, text)),
    ),
  );

/**
 * The end of a form in a dialog: its error and the submit button.
 * @param {{error: string, busy: boolean, at?: string}} form
 * @param {string} button
 * @param {{danger?: boolean, beside?: Kid}} [more]
 */
export const formFooter = (form, button, { danger, beside } = {}) => [
  form.error &&
    !form.at &&
    h('div', { key: 'refusal', mounted: (/** @type {HTMLElement} */ el) => el.scrollIntoView({ block: 'nearest' }) }, refusal(form.error)),
  !canCommit() && offlineNotice(),
  h(
    'footer',
    { key: 'foot' },
    beside || h('button', { key: 'cancel', type: 'button', onclick: () => showDialog(null) }, t.cancel),
    h(danger ? 'button.danger' : 'button.primary', { disabled: form.busy || !canCommit() }, button),
  ),
];

/** A message of the server, with its commands as code. @param {string} text */
export const withCode = (text) => text.split('`').map((part, i) => (i % 2 ? h('code', null, part) : part));

/** The heading for the error of a change. @param {string} error */
export const failureTitle = (error) => (error === t.outcomeUnknown ? t.notConfirmed : t.refused);

/** Explains why a change was rejected. @param {string} error */
export const refusal = (error) => notice('stop', failureTitle(error), ...withCode(sentence(error)));

/** Explains why data is missing or old. @param {string} error @param {(e: Event) => unknown} [retry] default: load the page again */
export const loadError = (error, retry = () => dispatchEvent(new Event('reloadpage'))) =>
  Boolean(error) &&
  (state.nodeDown
    ? h('p.muted.offline', { key: 'offline' }, t.loadsLater)
    : notice('stop', t.loadFailed, sentence(error), h('button', { type: 'button', onclick: retry }, t.tryAgain)));

/** Explains why changes are not possible now. */
export const offlineNotice = () =>
  state.nodeDown ? notice('stop', t.nodeDown, otherNodeLinks()) : notice('stop', t.noMajority, t.cannotCommit);

/** The problems of the cluster, shown at the top of every page. A banner stays in view. @returns {Kid} */
export function clusterNotices() {
  if (state.nodeDown) return notice('stop banner', t.nodeDown, t.nodeDownHelp, otherNodeLinks());
  if (!state.cluster) return null;
  if (!leader()) return notice('stop', t.noMajority, t.noMajorityHelp(state.cluster.asked));
  const down = unreachableNodes();
  if (down.length > 0) return notice('', t.nodesDown(down), t.nodesDownHelp);
  if (state.route.page === 'overview' && state.cluster.problems) return null; // it lists them
  const expiring = state.cluster.problems?.find((p) => ['certificate_expiring', 'certificate_expired'].includes(p.code));
  return (
    !!expiring &&
    notice('', t.renewCertificate, sentence(withLocalTimes(expiring.cause)), ' ', h('a', { href: '#/overview' }, t.howToRenew))
  );
}

/** @param {string} kind @param {string} head @param {...Kid} more */
export const notice = (kind, head, ...more) =>
  h('p.notice', { class: kind, key: head, role: kind.startsWith('stop') ? 'alert' : null }, h('b', null, head), ' ', ...more);

/**
 * The header row of a table.
 * @param {string[]} names of its columns
 * @param {Kid} [all] the checkbox that selects all rows; it gets its own column
 */
export const tableHead = (names, all) =>
  h(
    'thead',
    { key: 'head', role: 'rowgroup' },
    h(
      'tr',
      { role: 'row' },
      all !== undefined && h('th.pick', { key: 'all', role: 'columnheader' }, all || h('span.sr', null, t.select(''))),
      names.map((name) => h('th', { key: name, role: 'columnheader', scope: 'col' }, name)),
    ),
  );

/**
 * A table whose first column holds names.
 * @param {string} classes
 * @param {string} label
 * @param {string[]} columns
 * @param {Kid[]} rows made by `row`
 */
export const table = (classes, label, columns, rows) =>
  h('table.list', { class: classes, role: 'table', 'aria-label': label }, tableHead(columns), h('tbody', { role: 'rowgroup' }, rows));

/**
 * @param {import('./dom.js').Props} props must include a key
 * @param {Kid | Kid[]} name
 * @param {...(Kid | Kid[])} cells
 */
export const row = (props, name, ...cells) =>
  h(
    'tr.first',
    { role: 'row', ...props },
    h('th', { role: 'rowheader', scope: 'row' }, typeof name === 'string' ? wrapName(name) : name),
    cells.map((cell) => h('td', { role: 'cell' }, ...[cell].flat())),
  );

/** Marks a record that belongs to a view. @param {string} view */
export const viewLabel = (view) => view && [' ', h('span.view', { key: 'view' }, t.inView(view))];

/** A short label next to a name. @param {string} text @param {string} [kind] */
export const badge = (text, kind) => [' ', h('span.badge', { key: text, class: kind }, text)];

/** A relative time with the exact time as its title. @param {string} time */
export const timeAgo = (time) => h('span', { title: formatTime(time) }, relativeTime(time));

/** A dot for each node, filled if the node has applied the log entry. @param {number} index */
export const nodeDots = (index) =>
  h(
    'ul.nodes',
    null,
    servingNodes().map((n) => {
      const known = n.applied >= index ? 'has' : 'late';
      const how = isUnreachable(n) ? 'down' : state.nodeDown ? 'unknown' : known;
      const status = { unknown: t.statusUnknown, down: t.unreachable, has: t.serves, late: t.behind }[how];
      return h(
        'li',
        { key: n.id, class: how, title: `${capitalizeNode(nodeName(n.id))} ${status}` },
        h('i'),
        n.id,
        h('span.sr', null, ` ${status}`),
      );
    }),
  );

/**
 * Lines of a diff.
 * @param {{sign: string, name: string, ttl: string, type: string, data: string, mark?: string}[]} list mark: the attributes of the record
 */
export const diffLines = (list) =>
  list.map((l) =>
    h(
      'p.mono',
      { class: l.sign === '-' ? 'minus' : 'plus' },
      h('b', null, l.sign === '-' ? '\u2212' : '+'),
      [l.name, l.ttl, l.type, l.data].filter(Boolean).join(' '),
      l.mark && h('small', null, ` (${l.mark})`),
    ),
  );

/**
 * A message for an empty list, with buttons to fill it.
 * @param {string} head
 * @param {string} more
 * @param {...Kid} ways
 */
export const emptyState = (head, more, ...ways) =>
  h('div.empty', null, h('h2', null, head), h('p', null, more), h('div.acts', null, ...ways));

/** The modifier key of shortcuts on this system. */
export const ctrlKey = /Mac|iPhone|iPad/.test(navigator.platform) ? '\u2318' : 'Ctrl';
