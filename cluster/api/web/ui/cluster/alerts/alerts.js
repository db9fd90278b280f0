// The Alerts page, on which administrators add, test and remove targets.
import { get, requestJSON } from '../../shared/api.js';
import {
  badge,
  dialog,
  emptyState,
  formField,
  formFooter,
  formSelect,
  loadError,
  pageHeader,
  row,
  table,
  withCode,
} from '../../shared/components.js';
import { confirmAction } from '../../shared/confirm_action.js';
import { h } from '../../shared/dom.js';
import { askBeforeClosing, dialogHasInput } from '../../shared/drafts.js';
import { icon } from '../../shared/icons.js';
import { isAdmin } from '../../shared/rights.js';
import { announce, redraw, showDialog, state } from '../../shared/state.js';
import { nodeName, sentence, t } from '../../shared/text.js';

/**
 * @typedef {API['AlertTarget']} Target
 * @typedef {{text: string, failed?: boolean, running?: boolean}} Test
 */

const path = '/eider/v1/alerts';
const words = t.alertsPage;
const reloadInterval = 2000; // ms; the event stream only reports changes of zones

const view = {
  targets: /** @type {Target[] | null} */ (null),
  error: '',
  warning: '',
  reloadAt: 0,
  tests: /** @type {Map<string, Test>} */ (new Map()),
};
const form = { url: '', format: 'json', error: '', busy: false };

export function load() {
  view.tests.clear();
  view.warning = '';
  if (isAdmin()) loadTargets();
}

async function loadTargets() {
  view.reloadAt = Infinity; // slow requests must not pile up
  try {
    Object.assign(view, { targets: (await get(path)) ?? [], error: '' });
  } catch (e) {
    view.error = /** @type {Error} */ (e).message;
  }
  view.reloadAt = Date.now() + reloadInterval;
  redraw();
}

export function reloadIfDue() {
  if (isAdmin() && Date.now() > view.reloadAt) loadTargets();
}

function finishChange() {
  announce(t.done);
  load();
}

/** @param {Event} event */
async function add(event) {
  event.preventDefault();
  Object.assign(form, { busy: true, error: '' });
  redraw();

  try {
    let warning = '';
    await requestJSON('POST', path, { url: form.url.trim(), format: form.format }, {}, (text) => (warning = text));
    form.url = ''; // it is a secret
    showDialog(null);
    finishChange();
    view.warning = warning;
  } catch (e) {
    form.error = /** @type {Error} */ (e).message;
  }

  form.busy = false;
  redraw();
}

const addDialog = () =>
  dialog(
    words.add,
    { key: 'new alert', focus: '[name=url]', oncancel: askBeforeClosing(dialogHasInput) },
    h(
      'form.form',
      { onsubmit: add },
      formField(form, 'url', words.url, words.urlHow, { required: true, placeholder: 'https://' }),
      formSelect(form, 'format', words.kind, Object.entries(words.formats)),
      formFooter(form, words.add),
    ),
  );

function openAddDialog() {
  Object.assign(form, { url: '', format: 'json', error: '', busy: false });
  showDialog(addDialog);
}

/** @param {Target} target @returns {Promise<Test>} */
async function sendTest({ id, format }) {
  try {
    const [{ node, error }] = await requestJSON('POST', `${path}/test`, { target: id });
    if (error) return { text: words.failed(nodeName(node), error), failed: true };
    return { text: (format === 'heartbeat' ? words.heartbeatSent : words.messageSent)(nodeName(node)) };
  } catch (e) {
    return { text: /** @type {Error} */ (e).message, failed: true };
  }
}

/** @param {Target} target */
async function test(target) {
  if (view.tests.get(target.id)?.running) return;
  view.tests.set(target.id, { text: words.testing, running: true });
  redraw();

  view.tests.set(target.id, await sendTest(target));
  redraw();
}

/** @param {'remove' | 'resume'} action @param {Target} target */
const confirmChange = (action, { id, host }) =>
  confirmAction({
    title: `${words[action]} ${host} (${id})?`,
    text: words[`${action}How`],
    button: words[action],
    danger: action === 'remove',
    method: 'POST',
    path: `${path}/${action}`,
    body: { target: id },
    command: ['alert', action, id],
    done: finishChange,
  });

/** A line for each node whose last delivery to a target has failed. @param {Target} target */
const deliveryFailures = ({ id }) =>
  (state.cluster?.nodes ?? []).map((node) => {
    const failure = node.alerts?.failures?.find((one) => one.id === id);
    const isShownAsTest = view.tests.get(id)?.failed && node.id === state.cluster?.asked;
    return failure && !isShownAsTest && h('p.bad', { key: node.id }, withCode(words.undelivered(nodeName(node.id), failure.error)));
  });

/** @param {Target} target */
function targetRow(target) {
  const result = view.tests.get(target.id);
  const button = (/** @type {string} */ text, /** @type {() => void} */ onclick) =>
    h('button', { key: text, type: 'button', 'aria-label': `${text} ${target.host} (${target.id})`, onclick }, text);

  return row(
    { key: target.id },
    [target.host, ...(target.paused ? badge(t.alertsPaused) : []), h('small.mono', null, target.id)],
    words.formats[target.format] ?? target.format,
    [...deliveryFailures(target), h('span', { role: 'status', class: result?.failed ? 'bad' : '' }, withCode(result?.text ?? ''))],
    h(
      'div.acts',
      null,
      target.paused ? button(words.resume, () => confirmChange('resume', target)) : button(words.test, () => test(target)),
      button(words.remove, () => confirmChange('remove', target)),
    ),
  );
}

/** @param {Target[]} targets */
function targetList(targets) {
  if (!targets.length) return emptyState(words.none, words.how);
  return [h('p.muted', null, words.how), table('alerts', t.alerts, words.columns, targets.map(targetRow))];
}

export function alertsPage() {
  const overview = h('a', { href: '#/overview' }, t.overview);
  if (!isAdmin()) return h('div', { key: 'alerts' }, pageHeader(overview, t.alerts), h('p', null, words.onlyAdmins));

  return h(
    'div',
    { key: 'alerts' },
    pageHeader(overview, t.alerts, h('button.primary', { type: 'button', id: 'add', onclick: openAddDialog }, icon('add'), words.add)),
    loadError(view.error),
    view.warning && h('p.notice', { key: 'warning', role: 'alert' }, sentence(view.warning)),
    view.targets && targetList(view.targets),
  );
}
