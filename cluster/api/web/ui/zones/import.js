// The import of a zone file, with a preview of its changes.
import { zonePath } from '../shared/api.js';
import { formField, dialog } from '../shared/components.js';
import { confirmAction } from '../shared/confirm_action.js';
import { radioControl, switchControl } from '../shared/controls.js';
import { displayName } from '../shared/dns.js';
import { h } from '../shared/dom.js';
import { askBeforeClosing, keepInput } from '../shared/drafts.js';
import { toASCII } from '../shared/idna.js';
import { zoneLink } from '../shared/links.js';
import { redraw, announce, showDialog, state } from '../shared/state.js';
import { t } from '../shared/text.js';
import { parseZoneName, zoneOfFile } from '../shared/typed.js';
import { loadZone as openZone, zone } from '../shared/zone.js';
import { list } from '../shared/zone_list.js';
import { loadServersInUse, serversField, splitServers } from './name_servers.js';
import { autoPTRField, wantsAutoPTR } from './reverse_zone.js';

const maxEditable = 256_000; // bytes; larger files are not shown

const emptyForm = { text: '', mode: 'replace', replacesServers: false, servers: '', proposed: '', autoPTR: false, at: '', error: '' };
/**
 * `file` is sent as it is, until the user edits its text. `apex` is the zone for which the form was opened, and
 * `suggested` the last zone that was detected.
 */
const form = { ...emptyForm, apex: '', name: '', suggested: '', file: /** @type {File | null} */ (null) };

/** @param {string} apex of the zone; empty if it must be detected @param {Partial<typeof form>} [preset] */
export function openImport(apex, preset) {
  Object.assign(form, emptyForm, { apex, name: displayName(apex), suggested: '', file: null }, preset);
  showDialog(importDialog);
  if (!apex) loadServersInUse();
}

function isNewZone() {
  const name = toASCII(form.name.trim().replace(/\.?$/, '.')).toLowerCase();
  return !state.route.zone && !list.zones.some((z) => z.name.toLowerCase() === name);
}

/** The form offers no mode for a new zone, so one that was chosen for another zone does not apply. */
const importMode = () => (isNewZone() ? 'replace' : form.mode);

/** @param {Event} event */
async function submitPreview(event) {
  event.preventDefault();
  const name = await parseZoneName(form.name).catch((e) => void Object.assign(form, { at: 'name', error: e.message }));
  if (!name || state.dialog !== importDialog) return redraw();

  form.name = displayName(name); // a network may stand for an existing zone
  preview(name, isNewZone() && form.replacesServers ? `&ns=${encodeURIComponent(splitServers(form.servers).join(' '))}` : '');
}

/**
 * @param {string} name of the zone
 * @param {string} servers the parameter that replaces the name servers of the file
 * @param {string} conversion the parameter that converts an export of Cloudflare
 */
function preview(name, servers, conversion = '') {
  const options = servers + conversion + (isNewZone() && wantsAutoPTR(form) ? '&auto_ptr=1' : '');
  const convert = { label: t.convertCloudflare, run: () => preview(name, servers, '&cloudflare=1') };
  let needsConversion = false; // the file is refused without it, so there are no warnings with a button

  confirmAction({
    title: t.importInto(displayName(name)),
    text: importMode() === 'merge' ? t.importMerge : t.importReplace,
    button: t.importDo,
    method: 'POST',
    path: `${zonePath(name)}/import?mode=${importMode()}${options}`,
    createPath: `${zonePath(name)}/import?mode=create${options}`,
    body: form.file ?? form.text,
    preview: true,
    back: () => showDialog(importDialog),

    fixes: {
      name_servers_replaced: { label: t.keepServers, run: () => preview(name, '&keep_ns=1', conversion) },
      cloudflare_export: convert,
    },
    controls: () => needsConversion && h('p', null, h('button', { type: 'button', onclick: convert.run }, convert.label)),
    onField: (e) => {
      needsConversion = e.field === 'cloudflare';
      if (e.field !== 'ns') return;
      Object.assign(form, { at: 'servers', error: e.message });
      keepInput(() => showDialog(importDialog));
    },

    done: (_, stayed) => {
      announce(t.imported(displayName(name)));
      if (state.route.zone && zone.apex === name) openZone(name);
      if (stayed) location.hash = zoneLink(name);
    },
  });
}

let timer = 0;
const typingPause = 200; // ms

/** Fills the field for the zone, unless the user has chosen one. @param {string} text the beginning of the file */
async function suggestZone(text) {
  const isFree = () => ['', form.suggested].includes(form.name);
  if (!isFree()) return;

  const { file, text: shown } = form;
  const name = await zoneOfFile(file?.name ?? '', text);
  if (form.file === file && form.text === shown && isFree()) form.name = form.suggested = name;
  redraw();
}

/** A zone that was entered for an earlier file does not apply to the next one. @param {File | null} file */
function chooseFile(file) {
  if (form.file || form.text.trim()) form.name = displayName(form.apex);
  Object.assign(form, { file, text: '', at: '', error: '' });
  if (file) readFile(file);
  redraw();
}

/** Shows a file, and detects the zone name from its text or its name. @param {File} file */
async function readFile(file) {
  const head = await file.slice(0, maxEditable).text();
  if (form.file !== file) return;
  form.text = file.size > maxEditable ? '' : head;
  redraw();
  await suggestZone(head);
}

/** A new file input is empty, for example after Back. @param {HTMLInputElement} input */
function showChosenFile(input) {
  const chosen = new DataTransfer();
  if (form.file) chosen.items.add(form.file);
  input.files = chosen.files;
}

const importDialog = () =>
  dialog(
    t.importTitle,
    { key: 'import', class: 'wide', focus: 'input', oncancel: askBeforeClosing(() => !form.file && form.text.trim() !== '') },
    h(
      'form.form',
      { onsubmit: submitPreview },
      h(
        'label',
        null,
        h('b', null, t.importFile),
        h('input', { type: 'file', mounted: showChosenFile, onchange: (/** @type {any} */ e) => chooseFile(e.target.files[0] ?? null) }),
      ),
      (form.file?.size ?? 0) <= maxEditable &&
        h(
          'label.grow',
          { key: 'text' },
          h('b', null, form.file ? t.importContents : t.importText),
          h('textarea.mono', {
            value: form.text,
            spellcheck: 'false',
            placeholder: '$TTL 1h\n@   SOA  ns1 hostmaster 1 2h 15m 2w 5m\n@   NS   ns1\nns1 A    192.0.2.1',
            oninput: (/** @type {any} */ e) => {
              Object.assign(form, { text: e.target.value, file: null });
              clearTimeout(timer);
              timer = setTimeout(() => suggestZone(form.text), typingPause);
              showChosenFile(e.target.form.querySelector('[type=file]'));
              redraw();
            },
          }),
        ),
      formField(form, 'name', t.zone, '', { required: true, placeholder: 'example.com' }),
      isNewZone()
        ? [switchControl(form, 'replacesServers', t.replaceServers), form.replacesServers && serversField(form), autoPTRField(form)]
        : radioControl(form, 'mode', t.importTitle, { replace: t.modeReplace, merge: t.modeMerge }),
      h('footer', null, h('p', null, t.importHow), h('button.primary', { disabled: !form.file && !form.text.trim() }, t.importPreview)),
    ),
  );
