// Templates for new zones. They are created from a zone and edited as text.
import { requestJSON, get } from '../shared/api.js';
import { canCommit } from '../shared/cluster_status.js';
import { formField, formFooter, dialog } from '../shared/components.js';
import { isOutdated } from '../shared/consequences.js';
import { withoutDot, relativeName } from '../shared/dns.js';
import { h } from '../shared/dom.js';
import { redraw, announce, showDialog } from '../shared/state.js';
import { t } from '../shared/text.js';
import { zoneFileLine } from '../shared/view_records.js';
import { zone } from '../shared/zone.js';

/** @typedef {API['Template']} Template */

const path = '/eider/v1/templates';
/** @type {Template[]} */
export let templates = [];

/** Loads the templates. */
export async function load() {
  const all = await get(path).catch(() => []);
  templates = all.filter((one) => one.name !== '*'); // the server applies it if no template is chosen
  redraw();
}

const form = { name: '', records: '', settings: '', error: '', busy: false };
/** The stored template that the user has seen, and so may replace. @type {Template | undefined} */
let seen;
/** Whether that template is shown, since another user has stored it. */
let isConflict = false;

/** @param {Template} one */
const settingWords = (one) => Object.entries(one.settings ?? {}).map((pair) => pair.join('='));

/** Opens the form for a template. @param {Template} one @param {() => void} [then] called after it is saved */
export function openTemplate(one, then = () => showDialog(null)) {
  Object.assign(form, { ...one, settings: settingWords(one).join(' '), error: '', busy: false });
  seen = templates.includes(one) ? one : undefined;
  isConflict = false;
  onSaved = then;
  showDialog(templateDialog);
}
let onSaved = () => {};

/** Creates a template from the records of the open zone. {zone} replaces its name. */
export function templateFromZone() {
  const apex = withoutDot(zone.apex);
  const lines = zone.sets
    .filter((set) => set.type !== 'SOA')
    .flatMap((set) =>
      set.records.map((record) => `${zoneFileLine(relativeName(set.name, zone.apex), set, record.replaceAll(apex, '{zone}'))}\n`),
    );
  openTemplate({ name: apex, records: lines.join('') });
}

/** @param {string} method @param {string} at @param {unknown} [body] */
async function send(method, at, body) {
  Object.assign(form, { busy: true, error: '' });
  redraw();
  try {
    await requestJSON(method, at, body);
    announce(t.saved);
    await load();
    onSaved();
  } catch (e) {
    form.error = /** @type {Error} */ (e).message;
    if (isOutdated(e)) await showConflict();
  }
  form.busy = false;
  redraw();
}

/** Shows the template that the form would have replaced. The next attempt replaces it. */
async function showConflict() {
  const all = await get(path).catch(() => null);
  if (!all) return;

  seen = all.find((one) => one.name === form.name.trim());
  isConflict = seen !== undefined;
  if (isConflict) form.error = t.templateChanged;
}

/** The template that saving replaces. */
const replaced = () => (seen?.name === form.name.trim() ? seen : undefined);

function conflictingTemplate() {
  const one = isConflict && replaced();
  return one && h('pre.mono', { key: 'stored', tabindex: 0 }, [one.records.trim(), ...settingWords(one)].join('\n'));
}

/** @param {Event} event */
function saveTemplate(event) {
  event.preventDefault();
  const settings = Object.fromEntries(
    form.settings
      .split(/\s+/)
      .filter(Boolean)
      .map((word) => [word.split('=')[0], word.slice(word.indexOf('=') + 1)]),
  );
  send('POST', path, { name: form.name.trim(), records: form.records, settings, expect: replaced() ?? {} });
}

const templateDialog = () =>
  dialog(
    t.template,
    { key: 'template', class: 'wide', focus: 'input' },
    h(
      'form.form',
      { onsubmit: saveTemplate },
      formField(form, 'name', t.colName, '', { required: true }),
      h(
        'label.grow',
        null,
        h('b', null, t.records),
        h('small', null, t.templateHow),
        h('textarea.mono', {
          name: 'records',
          value: form.records,
          spellcheck: 'false',
          placeholder: '@ NS ns1.example.net.\n@ MX 10 mail.example.net.',
          oninput: (/** @type {any} */ e) => (form.records = e.target.value),
        }),
      ),
      formField(form, 'settings', t.settings, '', { placeholder: 'dnssec=on' }),
      conflictingTemplate(),
      formFooter(form, isConflict && replaced() ? t.templateReplace : t.templateKeep, {
        beside:
          templates.some((one) => one.name === form.name) &&
          h(
            'button.danger',
            {
              type: 'button',
              disabled: form.busy || !canCommit(),
              onclick: () => send('DELETE', `${path}/${encodeURIComponent(form.name)}`),
            },
            t.removeButton,
          ),
      }),
    ),
  );
