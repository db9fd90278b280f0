// The form that adds one record to many zones. It is staged in each zone.
import { absoluteName, completeData, displayName, parseTTL, defaultTTL } from './dns.js';
import { h } from './dom.js';
import { validateData } from './fields.js';
import { NOTHING, rrsetOf, splitOwner, parseRecord, formatRecord } from './view_records.js';
import { dialog } from './components.js';
import { canSave, saveNow } from './review.js';
import * as staged from './staged.js';
import { redraw, announce, showDialog } from './state.js';
import { capitalize, t } from './text.js';
import { loadRRset } from './zone.js';
import { parseLine } from './zone_file.js';

const batchSize = 50; // zones that are checked in one request
const maxSaved = 20; // zones; a record for more zones is always reviewed
const form = { zones: /** @type {string[]} */ ([]), text: '', why: '', done: -1 };
let onStaged = () => {};

/** @param {string[]} zones @param {() => void} then called once the record is staged */
export function addRecordToZones(zones, then) {
  Object.assign(form, { zones, text: '', why: '', done: -1 });
  onStaged = then;
  showDialog(addRecordDialog);
}

const offersSave = () => form.zones.length <= maxSaved && canSave();

/** @param {Event} event @param {boolean} [save] also commit the record */
async function stageRecord(event, save) {
  event.preventDefault();
  const got = parseLine(form.text, '');
  const { zones } = form;
  if (!got) return showError(capitalize(t.lineForm));
  const { type } = got;
  const [name, view] = splitOwner(got.name);
  const at = (/** @type {string} */ apex) => rrsetOf(absoluteName(name, apex), type, view);
  try {
    const bad = type === NOTHING ? null : await validateData(type, at(zones[0]).name, completeData(type, got.data, zones[0]));
    if (bad) return showError(bad.why);
    for (form.done = 0; form.done < zones.length; form.done += batchSize) {
      redraw();
      const some = zones.slice(form.done, form.done + batchSize);
      const had = await Promise.all(some.map((apex) => loadRRset(apex, at(apex))));
      if (form.zones !== zones) return; // the form was closed or reopened for other zones
      some.forEach((apex, i) => {
        const is = had[i];
        const beside = is?.records.map((r) => parseRecord(is, r)).find((one) => one.type === type && one.view === view);
        const one = formatRecord({
          view,
          type,
          ttl: parseTTL(got.ttl || '') || beside?.ttl || defaultTTL(type),
          data: completeData(type, got.data, apex),
        });
        staged.stage(apex, at(apex), is, null, one.record, one.ttl);
      });
    }
  } catch (e) {
    return showError(/** @type {Error} */ (e).message);
  }
  showDialog(null);
  announce(t.stagedIn(zones.length, zones.length));
  onStaged();
  if (save) await saveNow();
}

/** @param {string} why */
function showError(why) {
  Object.assign(form, { why, done: -1 });
  redraw();
}

const addRecordDialog = () =>
  dialog(
    t.addTo(t.zonesCount(form.zones.length)),
    { key: 'addall', focus: 'input' },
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
          'aria-invalid': form.why ? 'true' : null,
          oninput: (/** @type {any} */ e) => {
            Object.assign(form, { text: e.target.value, why: '' });
            redraw();
          },
        }),
      ),
      h(
        'p',
        { class: form.why ? 'bad' : 'checked', role: 'status' },
        form.why || (form.done >= 0 && t.doneOf(form.done, form.zones.length)),
      ),
      h(
        'footer',
        null,
        h('button', { key: 'stage', class: offersSave() ? '' : 'primary', title: t.stageHow, disabled: form.done >= 0 }, t.stageNew),
        offersSave() &&
          h(
            'button.primary',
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
