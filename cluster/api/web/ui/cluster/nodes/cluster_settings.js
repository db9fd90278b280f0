// The settings of the cluster and their origin, on the Nodes page. Only commands change them, so the page
// shows these.
import { get } from '../../shared/api.js';
import { dialog, formField, iconButton, loadError, row, table, withCode } from '../../shared/components.js';
import { copyLine, shellWord } from '../../shared/controls.js';
import { h } from '../../shared/dom.js';
import { disposableInput } from '../../shared/drafts.js';
import { manualLink } from '../../shared/links.js';
import { redraw, showDialog } from '../../shared/state.js';
import { nodeName, t } from '../../shared/text.js';

/** @typedef {API['ConfigSetting']} Setting */

const view = { settings: /** @type {Setting[]} */ ([]), unknown: /** @type {string[]} */ ([]), error: '', showsDefaults: false };

export async function loadClusterSettings() {
  try {
    const { settings, unknown = [] } = await get('/eider/v1/config');
    Object.assign(view, { settings, unknown, error: '' });
  } catch (e) {
    view.error = /** @type {Error} */ (e).message;
  }
  redraw();
}

/** @param {Setting} s */
function showCommands(s) {
  const words = t.clusterSettings;
  const form = { value: s.value };
  const hint = words.hints[s.key];
  const overriding = Object.keys(s.files ?? {}).map(nodeName);
  const isComplete = () => !hint || form.value.trim() !== '';

  showDialog(() =>
    dialog(
      words.change(s.key),
      { key: 'setting command', focus: '[name=value]' },
      h('p', null, words.changeHow),
      overriding.length > 0 && h('p.notice', null, words.overridden(overriding.join(', '))),
      h('div.form', disposableInput, formField(form, 'value', words.columns[1], hint)),
      h(
        'dl.copies',
        null,
        isComplete() && copyLine(words.set, `sudo eider config set ${shellWord(`${s.key}=${form.value.trim()}`)}`),
        s.origin === 'cluster' && copyLine(words.unset, `sudo eider config unset ${shellWord(s.key)}`),
      ),
      h('div.acts', null, h('a.button', manualLink(`reference/configuration.md#${s.key}`), words.reference)),
    ),
  );
}

/** A row for the common value, and one for each node that departs from it. @param {Setting} s */
function settingRows(s) {
  const words = t.clusterSettings;
  const empty = s.key in words.hints ? words.notSet : words.none;
  const value = (/** @type {string} */ text) => (text ? h('span.mono', null, text.replaceAll(',', ', ')) : empty);
  const change = iconButton('edit', words.change(s.key), () => showCommands(s));
  return [
    { origin: s.origin === 'cluster' ? words.cluster : words.byDefault, shown: value(s.value) },
    ...Object.entries(s.files ?? {}).map(([id, text]) => ({ origin: words.file(nodeName(id)), shown: value(text) })),
    ...Object.entries(s.ignored ?? {}).map(([id, error]) => ({ origin: words.ignored(nodeName(id)), shown: error })),
  ].map(({ origin, shown }, i) => row({ key: s.key + origin }, h('span.mono', null, s.key), shown, origin, i === 0 && change));
}

function toggleDefaults() {
  view.showsDefaults = !view.showsDefaults;
  redraw();
}

export function clusterSettings() {
  const words = t.clusterSettings;
  const rows = view.settings.filter((s) => view.showsDefaults || s.origin === 'cluster' || s.files).flatMap(settingRows);
  return h(
    'section',
    { key: 'cluster-settings' },
    h('h2', null, words.title),
    h('p.muted', null, withCode(words.how), view.unknown.length > 0 && ` ${words.unknown(view.unknown.map(nodeName).join(', '))}`),
    loadError(view.error),
    rows.length > 0
      ? table('cluster-settings', words.title, words.columns, rows)
      : view.settings.length > 0 && h('p', null, words.allDefault),
    h('p', null, h('button', { type: 'button', onclick: toggleDefaults }, view.showsDefaults ? words.hideDefaults : words.showDefaults)),
  );
}
