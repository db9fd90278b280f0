// The form that adds one record to many zones. It is staged in each zone.
import { canSave, saveNow } from './review/review.js';
import { dialog } from '../shared/components.js';
import { displayName } from '../shared/dns.js';
import { h } from '../shared/dom.js';
import { askBeforeClosing } from '../shared/drafts.js';
import { siblingRecords, stageParsed } from '../shared/staged_records.js';
import { redraw, announce, showDialog, state } from '../shared/state.js';
import { t } from '../shared/text.js';
import { parseText } from '../shared/typed.js';
import { rrsetOf } from '../shared/view_records.js';
import { loadRRset } from '../shared/zone.js';

const batchSize = 50; // zones that are checked in one request
const maxSaved = 20; // zones; a record for more zones is always reviewed
const form = { zones: /** @type {string[]} */ ([]), text: '', error: '', done: -1 };
let onStaged = () => {};

/** @param {string[]} zones @param {() => void} then called once the record is staged */
export function addRecordToZones(zones, then) {
  Object.assign(form, { zones, text: '', error: '', done: -1 });
  onStaged = then;
  showDialog(addRecordDialog);
}

const offersSave = () => form.zones.length <= maxSaved && canSave();

/** @param {Event} event @param {boolean} [save] also commit the record */
async function stageRecord(event, save) {
  event.preventDefault();
  const { zones, text } = form;
  const records = [];
  /** @type {(import('../shared/state.js').RRset | null)[]} */
  const had = [];
  try {
    for (form.done = 0; form.done < zones.length; form.done += batchSize) {
      redraw();
      const some = await parseText(zones.slice(form.done, form.done + batchSize), text.trim());
      if (!some.length) return showError(t.noRecordTyped);
      records.push(...some);
      had.push(...(await Promise.all(some.map((one) => loadRRset(one.zone, rrsetOf(one.name, one.type, one.view))))));
      if (form.zones !== zones || state.dialog !== addRecordDialog) return; // the form was closed or reopened for other zones
    }
  } catch (e) {
    return showError(/** @type {Error} */ (e).message);
  }
  const hasWarning = records.some((one, i) => changesTTL(one, had[i]));
  records.forEach((one, i) => stageParsed(one, had[i]));
  showDialog(null);
  announce(t.stagedIn(zones.length, zones.length));
  onStaged();
  if (save) await saveNow(hasWarning, reopenForm);
}

/**
 * Whether a new record changes the TTL of existing ones, which the form does not show.
 * @param {import('../shared/typed.js').Parsed} one
 * @param {import('../shared/state.js').RRset | null} had
 */
const changesTTL = (one, had) => one.ttl !== undefined && siblingRecords(one, one.zone, had).some((other) => other.ttl !== one.ttl);

function reopenForm() {
  form.done = -1;
  showDialog(addRecordDialog);
  state.typedIn = addRecordDialog;
}

/** @param {string} error */
function showError(error) {
  Object.assign(form, { error, done: -1 });
  redraw();
}

const addRecordDialog = () =>
  dialog(
    t.addTo(t.zonesCount(form.zones.length)),
    { key: 'addall', focus: 'input', oncancel: askBeforeClosing(() => form.text.trim() !== '') },
    h(
      'form.form',
      { onsubmit: stageRecord },
      form.zones.length <= maxSaved && h('p.muted', null, form.zones.map(displayName).join(', ')),
      h(
        'label',
        null,
        h('b', null, t.record),
        h('small', null, t.addToHow),
        h('input.mono', {
          name: 'record',
          value: form.text,
          required: true,
          placeholder: '@ 1h MX 10 mail.example.net.',
          autocomplete: 'off',
          spellcheck: 'false',
          'aria-invalid': form.error ? 'true' : null,
          oninput: (/** @type {any} */ e) => {
            Object.assign(form, { text: e.target.value, error: '' });
            redraw();
          },
        }),
      ),
      h(
        'p',
        { class: form.error ? 'bad' : 'checked', role: 'status' },
        form.error || (form.done >= 0 && t.doneOf(form.done, form.zones.length)),
      ),
      h(
        'footer',
        null,
        h('button.primary', { key: 'stage', title: t.stageHow, disabled: form.done >= 0 }, t.stageNew),
        offersSave() &&
          h(
            'button',
            {
              key: 'save',
              type: 'button',
              title: t.saveNowHow,
              disabled: form.done >= 0,
              onclick: (/** @type {Event} */ e) => stageRecord(e, true),
            },
            t.saveNow,
          ),
      ),
    ),
  );
