// The settings page of a zone.
import { openClone } from './clone_zone.js';
import { confirmAction } from './confirm_action.js';
import { requestJSON, get, zonePath } from './api.js';
import { withoutDot, displayName } from './dns.js';
import { h } from './dom.js';
import { openImport } from './import.js';
import { canCommit } from './cluster_status.js';
import { notice } from './components.js';
import { redraw, announce, state } from './state.js';
import { templateFromZone } from './templates.js';
import { t } from './text.js';
import { zone } from './zone.js';

/** @typedef {{key: string, value: string, set?: boolean, help?: string}} Setting */

const view = { zone: '', settings: /** @type {Setting[]} */ ([]), edits: /** @type {Record<string, string>} */ ({}), head: '', why: '', busy: false };

/** @param {string} apex */
export async function load(apex) {
  if (view.zone !== apex) Object.assign(view, { zone: apex, settings: [], edits: {}, why: '' });
  try {
    const got = await get(`${zonePath(apex)}/settings`);
    if (view.zone === apex) view.settings = got.settings;
  } catch (e) {
    Object.assign(view, { head: t.loadFailed, why: /** @type {Error} */ (e).message });
  }
  redraw();
}

/** @param {Event} event */
async function save(event) {
  event.preventDefault();
  Object.assign(view, { busy: true, head: t.refused, why: '' });
  redraw();
  try {
    await requestJSON('PATCH', `${zonePath(view.zone)}/settings`, view.edits);
    view.edits = {};
    announce(t.saved);
    await load(view.zone);
  } catch (e) {
    view.why = /** @type {Error} */ (e).message;
  }
  view.busy = false;
  redraw();
}

const zoneAPI = () => `/api/v1/servers/localhost/zones/${encodeURIComponent(view.zone)}`;

const deleteZone = () => confirmAction({
  title: t.deleteZone(displayName(view.zone)), text: t.deleteText, button: t.delete, danger: true, method: 'DELETE', path: zoneAPI(),
  done: (_, stayed) => {
    announce(t.deleted(displayName(view.zone)));
    if (stayed) location.hash = '#/zones';
  },
});

/** @param {Setting} s */
function settingField(s) {
  const value = view.edits[s.key] ?? (s.set ? s.value : '');
  return h('label.setting', { key: s.key },
    h('span', null, h('b', null, s.key), h('small', null, s.help ?? '')),
    h('input.mono', { value, placeholder: s.set ? '' : s.value || t.notSet, autocomplete: 'off', spellcheck: 'false', disabled: state.session?.role !== 'admin', oninput: (/** @type {any} */ e) => {
      if (e.target.value === (s.set ? s.value : '')) delete view.edits[s.key];
      else view.edits[s.key] = e.target.value;
      redraw();
    } }));
}

export const settingsPage = () =>
  h('form.settings', { key: `settings ${view.zone}`, onsubmit: save },
    view.settings.length > 0 && h('p.muted', null, t.settingsHow),
    h('div.rows', null, view.settings.map(settingField)),
    view.why && notice('stop', view.head, view.why),
    view.settings.length > 0 && h('div.acts.end', null,
      state.session?.role === 'admin' && h('button.primary', { disabled: view.busy || !Object.keys(view.edits).length || !canCommit() }, t.save),
      state.session?.role === 'admin' && h('button', { type: 'button', onclick: () => openImport(view.zone) }, t.importTitle),
      state.session?.role === 'admin' && zone.done && zone.sets.length < 100 && h('button', { key: 'template', type: 'button', onclick: templateFromZone }, t.templateOf),
      state.session?.role === 'admin' && h('button', { key: 'clone', type: 'button', disabled: !zone.done || !zone.sets.length, onclick: openClone }, t.clone),
      h('a.button', { key: 'export', href: `${zoneAPI()}/export`, download: `${withoutDot(view.zone)}.zone` }, t.export),
      state.session?.role === 'admin' && h('button.danger', { type: 'button', onclick: deleteZone }, t.deleteZone(''))));
