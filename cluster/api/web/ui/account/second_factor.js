// Two-factor authentication: codes of an authenticator app, and recovery codes.
import { Failure, requestJSON, get } from '../shared/api.js';
import { formField, formFooter, dialog } from '../shared/components.js';
import { copyButton } from '../shared/controls.js';
import { h } from '../shared/dom.js';
import { askBeforeClosing, showSecretDialog } from '../shared/drafts.js';
import { redraw, announce, showDialog, state } from '../shared/state.js';
import { t } from '../shared/text.js';
import { reloadAccount } from './sessions.js';

/** @typedef {API['factorOffer']} Offer */

const form = { password: '', code: '', error: '', busy: false, offer: /** @type {Offer | null} */ (null) };
/** New recovery codes. They are shown once. @type {string[]} */
let recoveryCodes = [];

/**
 * Returns the response, or null after an error.
 * @template {string} Path
 * @param {Path} path
 * @param {Record<string, string>} [more]
 */
async function send(path, more) {
  Object.assign(form, { busy: true, error: '' });
  redraw();
  try {
    return await requestJSON('POST', path, { password: form.password, code: form.code.trim(), ...more });
  } catch (e) {
    form.error = e instanceof Failure && e.body?.code ? t.wrongCode : /** @type {Error} */ (e).message;
    return null;
  } finally {
    form.busy = false;
    redraw();
  }
}

/** Splits a secret into groups of four letters. @param {string} text */
const groupLetters = (text) => (text.match(/.{1,4}/g) ?? []).join(' ');

/** @param {string[]} rows */
const qrImage = (rows) => {
  const size = rows.length + 8; // with the quiet zone
  const path = rows
    .flatMap((row, y) => [...row.matchAll(/1+/g)].map((m) => `M${m.index + 4} ${y + 4}h${m[0].length}v1h-${m[0].length}z`))
    .join('');
  return h('svg.qr', { viewBox: `0 0 ${size} ${size}`, role: 'img', 'aria-label': t.qr }, h('path', { d: path }));
};

/** The field for a code. @param {any} form @param {string} [how] a hint */
export const codeField = (form, how) => formField(form, 'code', t.code, how, { required: true, autocomplete: 'one-time-code' });

const passwordField = () =>
  formField(form, 'password', t.password, '', { type: 'password', required: true, autocomplete: 'current-password' });

const setUpDialog = () =>
  dialog(
    t.setUpFactor,
    { key: 'factor', focus: 'input' },
    h(
      'form.form',
      {
        onsubmit: async (/** @type {Event} */ e) => {
          e.preventDefault();
          const got = await send('/eider/v1/account/factor', { secret: form.offer?.secret ?? '' });
          if (!got) return;
          ({ paper: recoveryCodes } = got);
          showSecretDialog(recoveryCodesDialog);
        },
      },
      h('p', { key: 'how' }, t.scan),
      form.offer && qrImage(form.offer.qr),
      h('p', { key: 'secret' }, h('small', null, t.orType), ' ', h('code', null, groupLetters(form.offer?.secret ?? ''))),
      codeField(form, t.codeHow),
      passwordField(),
      formFooter(form, t.turnOn),
    ),
  );

/** Shows a new secret and asks for a code to confirm it. */
export async function setUp() {
  Object.assign(form, { password: '', code: '', error: '', busy: false, offer: null });
  try {
    form.offer = await get('/eider/v1/account/factor');
    showDialog(setUpDialog);
  } catch (e) {
    announce(/** @type {Error} */ (e).message);
  }
}

function closeRecoveryCodes() {
  showDialog(null);
  reloadAccount();
}

const recoveryCodesDialog = () =>
  dialog(
    t.recoveryCodesTitle,
    { key: 'paper', oncancel: askBeforeClosing(() => true) },
    h('p', null, t.recoveryCodesHelp),
    h('pre.mono.paper', { tabindex: 0 }, recoveryCodes.join('\n')),
    h(
      'div.acts',
      null,
      copyButton(recoveryCodes.join('\n'), { class: 'primary' }),
      h('button', { type: 'button', onclick: closeRecoveryCodes }, t.recoveryCodesSaved),
    ),
  );

const removeDialog = () =>
  dialog(
    t.removeFactor,
    { key: 'nofactor', focus: 'input' },
    h(
      'form.form',
      {
        onsubmit: async (/** @type {Event} */ e) => {
          e.preventDefault();
          if ((await send('/eider/v1/account/factor/remove')) === null) return;
          showDialog(null);
          announce(t.done);
          await reloadAccount();
        },
      },
      h('p', { key: 'how' }, t.removeFactorHow),
      passwordField(),
      codeField(form),
      formFooter(form, t.removeButton, { danger: true }),
    ),
  );

function remove() {
  Object.assign(form, { password: '', code: '', error: '', busy: false });
  showDialog(removeDialog);
}

/** The section of the Account page. */
export function factorSection() {
  const { session: who } = state;
  return h(
    'section.mine',
    { key: 'factor' },
    h('h2', null, t.factor),
    h('p.muted', null, who?.factor ? t.factorOn(who.paper_codes ?? 0) : t.factorOff),
    h(
      'div.acts',
      null,
      who?.factor
        ? h('button', { key: 'remove', type: 'button', onclick: remove }, t.removeFactor)
        : h('button', { key: 'set', type: 'button', class: who?.role === 'unready' ? 'primary' : '', onclick: setUp }, t.setUpFactor),
    ),
  );
}
