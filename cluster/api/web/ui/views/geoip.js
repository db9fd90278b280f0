// The GeoIP database of the cluster, used for views by country.
import { Failure, requestJSON, get } from '../shared/api.js';
import { formFooter, notice, dialog } from '../shared/components.js';
import { confirmAction } from '../shared/confirm_action.js';
import { isOutdated } from '../shared/consequences.js';
import { h } from '../shared/dom.js';
import { isAdmin } from '../shared/rights.js';
import { redraw, announce, showDialog, state } from '../shared/state.js';
import { formatDate, capitalize, t } from '../shared/text.js';

/** @typedef {API['Summary']} CountryMap */

/** The installed database; null if none is installed, undefined before it is loaded. */
export const geoip = { now: /** @type {CountryMap | null | undefined} */ (undefined) };

export async function load() {
  try {
    geoip.now = await get('/eider/v1/countries');
  } catch (e) {
    if (!(e instanceof Failure && e.status === 404)) throw e;
    geoip.now = null;
  }
}

/** `seen` is the database that the upload replaces. */
const form = { file: /** @type {File | null} */ (null), seen: '', at: '', error: '', busy: false };

const describeCurrent = () => JSON.stringify({ kind: geoip.now?.kind, built: geoip.now?.built });

function openUpload() {
  Object.assign(form, { file: null, seen: describeCurrent(), at: '', error: '', busy: false });
  showDialog(uploadDialog);
}

/** @param {Event} event */
async function upload(event) {
  event.preventDefault();
  if (form.busy) return;
  Object.assign(form, { at: '', error: '', busy: true });
  redraw();
  try {
    geoip.now = await requestJSON('PUT', `/eider/v1/countries?expect=${encodeURIComponent(form.seen)}`, form.file);
    if (state.dialog === uploadDialog) showDialog(null);
    announce(t.geoipInstalled);
  } catch (e) {
    const { status, message } = /** @type {Failure} */ (e);
    Object.assign(form, { at: status === 422 || status === 413 ? 'file' : '', error: capitalize(message) });
    if (isOutdated(e)) await rebaseForm();
  }
  form.busy = false;
  redraw();
}

/** Bases the form on the database that another user has installed. */
async function rebaseForm() {
  await load().catch(() => undefined); // the next upload fails again
  form.seen = describeCurrent();
  if (geoip.now) form.error = t.geoipChanged(geoip.now.kind, formatDate(geoip.now.built));
}

const uploadDialog = () =>
  dialog(
    t.uploadGeoIP,
    { key: 'map', focus: 'input' },
    h(
      'form.form',
      { onsubmit: upload },
      h(
        'label',
        { key: 'file' },
        h('b', null, t.geoipFile),
        h('small', null, t.geoipFileHelp),
        h('input', {
          type: 'file',
          name: 'file',
          accept: '.mmdb',
          required: true,
          'aria-invalid': form.at ? 'true' : null,
          onchange: (/** @type {any} */ e) => {
            Object.assign(form, { file: e.target.files[0] ?? null, at: '', error: '' });
            redraw();
          },
        }),
        form.at && h('small.bad', { role: 'alert' }, form.error),
      ),
      form.busy && h('p.checked', { key: 'busy', role: 'status' }, t.geoipCopying),
      formFooter(form, t.upload),
    ),
  );

const remove = () =>
  confirmAction({
    title: t.removeOne(t.geoipName),
    text: t.removeGeoIPHelp,
    button: t.removeButton,
    danger: true,
    method: 'DELETE',
    path: '/eider/v1/countries',
    done: () => {
      geoip.now = null;
      announce(t.done);
    },
  });

const uploadButton = (/** @type {string} */ text) => isAdmin() && h('button', { key: 'bring', type: 'button', onclick: openUpload }, text);

/** Warns that these views need a GeoIP database. @param {string[]} views */
export const missingNotice = (views) =>
  geoip.now === null && views.length > 0 && notice('', t.noGeoIP, t.countriesWithoutEffect(views), uploadButton(t.uploadGeoIP));

/** Shows the installed database and buttons to replace or remove it. */
export const geoipSection = () =>
  geoip.now !== undefined &&
  h(
    'section.access',
    { key: 'map' },
    h(
      'div.tools',
      null,
      h('h2', null, t.geoip),
      h('p.count', null, geoip.now ? t.geoipInfo(geoip.now.kind, formatDate(geoip.now.built), geoip.now.countries.length) : t.geoipMissing),
      uploadButton(geoip.now ? t.replaceGeoIP : t.uploadGeoIP),
      geoip.now && isAdmin() && h('button.danger', { key: 'remove', type: 'button', onclick: remove }, t.removeButton),
    ),
  );
