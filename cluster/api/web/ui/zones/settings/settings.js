// The settings page of a zone.
import { loadKeys } from '../../shared/access_lists.js';
import { get, zonePath } from '../../shared/api.js';
import { canCommit } from '../../shared/cluster_status.js';
import { loadError, refusal } from '../../shared/components.js';
import { submitAction } from '../../shared/confirm_action.js';
import { isOutdated } from '../../shared/consequences.js';
import { equivalentCommand } from '../../shared/controls.js';
import { withoutDot, displayName } from '../../shared/dns.js';
import { h } from '../../shared/dom.js';
import { zoneLink } from '../../shared/links.js';
import { isAdmin, isUser } from '../../shared/rights.js';
import { isReverse } from '../../shared/search_text.js';
import { redraw } from '../../shared/state.js';
import { capitalize, formatTime, t } from '../../shared/text.js';
import { zone, loadZone } from '../../shared/zone.js';
import { templateFromZone } from '../templates.js';
import { deleteZone } from '../zone_actions.js';
import { formOf, isOnlyRemovable, settingForms } from './setting_forms.js';

/** @typedef {API['ZoneSettingInfo']} Setting */

/**
 * A setting with its form. `saved` is the draft's text before any edit.
 * @typedef {Setting & {draft: any, saved: string, isChangedByOther?: boolean}} Field
 */

const view = {
  zone: '',
  account: '',
  fields: /** @type {Field[]} */ ([]),
  completeSince: '',
  loadError: '',
  error: '',
  busy: false,
  isSaved: false,
};

/** @param {Setting} s */
const storedText = (s) => (s.set ? s.value : '');

/** @param {Setting} s @returns {Field} */
function newField(s) {
  const draft = formOf(s.key).parse(storedText(s));
  return { ...s, draft, saved: formOf(s.key).format(draft), isChangedByOther: false };
}

/**
 * Bases an edited field on the current setting. The controls that the user has not changed get its values.
 * @param {Field} field @param {Setting} s
 * @returns {Field}
 */
function rebaseField(field, s) {
  if (storedText(field) === storedText(s)) return field;
  const [before, current] = [newField(field).draft, newField(s)];
  const typed = Object.entries(field.draft).filter(([name, value]) => JSON.stringify(value) !== JSON.stringify(before[name]));
  const draft = Array.isArray(field.draft) ? field.draft : { ...current.draft, ...Object.fromEntries(typed) };
  return { ...current, draft, isChangedByOther: true };
}

/** The keys and new values of the edited settings. */
const edits = () => view.fields.map((f) => [f.key, formOf(f.key).format(f.draft)]).filter(([, value], i) => value !== view.fields[i].saved);

/** Whether the form has edits that are not saved. */
export const hasEdits = () => edits().length > 0;

/** @param {string} apex */
export async function load(apex) {
  if (view.zone !== apex) Object.assign(view, { zone: apex, account: '', fields: [] });
  Object.assign(view, { error: '', loadError: '', isSaved: false });
  loadKeys();
  try {
    const got = await get(`${zonePath(apex)}/settings`);
    if (view.zone !== apex) return;
    const edited = new Map(edits().map(([key]) => [key, view.fields.find((f) => f.key === key)]));
    view.account = got.account ?? '';
    view.completeSince = got.history_complete_since ?? '';
    const order = Object.keys(settingForms);
    view.fields = got.settings.map((s) => {
      const field = edited.get(s.key);
      return field ? rebaseField(field, s) : newField(s);
    });
    view.fields.sort((a, b) => order.indexOf(a.key) - order.indexOf(b.key));
  } catch (e) {
    view.loadError = /** @type {Error} */ (e).message;
  }
  redraw();
}

/** @param {Event} event */
async function save(event) {
  event.preventDefault();
  Object.assign(view, { busy: true, error: '' });
  redraw();

  const apex = view.zone;
  const settings = Object.fromEntries(edits());
  const seen = Object.fromEntries(view.fields.filter((f) => f.key in settings).map((f) => [f.key, storedText(f)]));

  try {
    await submitAction({
      title: t.settingsOf(displayName(apex)),
      button: t.save,
      method: 'POST',
      path: '/eider/v1/changes',
      body: { ops: [{ do: 'set-zone', name: apex, settings }], expect: [{ zone: apex, settings: seen }] },
      done: async () => {
        if (view.zone !== apex) return;
        for (const f of view.fields) f.saved = settings[f.key] ?? f.saved;
        if ('primaries' in settings && zone.apex === apex) loadZone(apex);
        await load(apex);
        view.isSaved = true;
      },
    });
  } catch (e) {
    if (isOutdated(e)) await load(view.zone);
    view.error = isOutdated(e) ? t.settingsOutdated : /** @type {Error} */ (e).message;
  }

  view.busy = false;
  redraw();
}

/** Whether a setting applies to the zone. @param {Field} field */
function isRelevant({ key, set }) {
  if (key === 'template') return set || view.fields.some((f) => f.key === 'catalog' && f.draft.value === 'consumer');
  if (key === 'reverse') return set || (!zone.secondary && isReverse(view.zone));
  if (key === 'dnssec-validation') return set || !view.fields.some((f) => f.key === 'dnssec' && f.set && f.value !== 'off');
  return set || !isOnlyRemovable(key);
}

/** @param {Field} field */
function settingRow({ key, help, draft, set, value, effect, isChangedByOther }) {
  const [title, how] = t.settingTexts[key] ?? [key, help];
  return h(
    'div.setting',
    { key, role: 'group', 'aria-labelledby': `setting-${key}`, 'data-setting': key },
    h(
      'div',
      null,
      h('b', { id: `setting-${key}` }, title),
      ' ',
      h('span.mono.muted', null, key),
      h('small', null, how),
      effect && h('small', null, `${capitalize(effect)}.`),
      key === 'journal' && view.completeSince && h('small', null, t.completeSince(t.theZone, formatTime(view.completeSince))),
      isChangedByOther && h('p.bad', { role: 'alert' }, t.settingChanged(value)),
    ),
    key === 'dnssec'
      ? h(
          'div.acts',
          null,
          h('a.button', { href: `${zoneLink(view.zone)}/dnssec` }, set && draft.value !== 'off' ? t.manageDNSSEC : t.setUpDNSSEC),
        )
      : h('fieldset', { disabled: !isAdmin() || (key === 'guard' && !isUser()) }, formOf(key).controls(draft, title)),
  );
}

/** The bar that saves the edits. It stays in the window once there are any. */
function saveBar() {
  const changed = edits();

  return h(
    'div.save-bar',
    { key: 'save', class: changed.length || view.isSaved ? 'pending' : '' },
    view.error && refusal(view.error),
    isAdmin() &&
      view.fields.length > 0 &&
      h(
        'div.acts',
        null,
        h('button.primary', { disabled: view.busy || !changed.length || !canCommit() }, t.save),
        changed.length > 0 && h('button', { key: 'reset', type: 'button', onclick: discardEdits }, t.cancel),
        h('span.muted', { role: 'status' }, changed.length ? t.unsavedSettings(changed.length) : view.isSaved && t.saved),
      ),
    changed.length > 0 && equivalentCommand(['zone', 'set', withoutDot(view.zone), ...changed.map((pair) => pair.join('='))]),
  );
}

export function discardEdits() {
  Object.assign(view, { fields: view.fields.map(newField), error: '' });
  redraw();
}

export const settingsPage = () =>
  h(
    'form.settings',
    { key: `settings ${view.zone}`, onsubmit: save },
    loadError(view.loadError),
    view.account && h('p', { key: 'account' }, h('b', null, t.account), ' ', view.account),
    h('div.rows', null, view.fields.filter(isRelevant).map(settingRow)),
    saveBar(),
    isAdmin() &&
      view.fields.length > 0 &&
      h(
        'div.acts.end',
        { key: 'zone' },
        zone.done && zone.sets.length < 100 && h('button', { key: 'template', type: 'button', onclick: templateFromZone }, t.templateOf),
        h('button.danger', { type: 'button', onclick: () => deleteZone(view.zone) }, t.deleteZone('')),
      ),
  );
