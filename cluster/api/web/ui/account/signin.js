// Sign-in with a link, a password or a token. The session cookie is not accessible to scripts.
import { Failure, requestJSON, get } from '../shared/api.js';
import { formField, formFooter, dialog, notice } from '../shared/components.js';
import { h } from '../shared/dom.js';
import { arrive } from '../shared/other_nodes.js';
import { all, setOwner, discard as forgetStaged, total } from '../shared/staged.js';
import { redraw, announce, showDialog, state } from '../shared/state.js';
import { capitalize, sentence, t } from '../shared/text.js';
import { codeField } from './second_factor.js';

const form = {
  name: '',
  password: '',
  again: '',
  token: '',
  invite: '',
  error: '',
  busy: false,
  code: '',
  /** Ask for the second factor. */ second: false,
};

/** The host name of the OpenID provider; undefined before it is loaded. @type {string | undefined} */
let provider;

/** Loads the OpenID provider. */
export async function loadProvider() {
  if (provider !== undefined) return;
  provider = '';
  provider = (await get('/eider/v1/signin').catch(() => null))?.openid ?? '';
  redraw();
}

/** Reads a value from the URL fragment and removes it from the address bar. @param {string} key */
function takeFromURL(key) {
  const found = new RegExp(`^#${key}=(.+)$`).exec(location.hash)?.[1] ?? '';
  if (found) history.replaceState(null, '', location.pathname);
  return decodeURIComponent(found);
}

/** The localStorage key that is set after the first sign-in. Without it, no session is requested. */
const signedInKey = 'eider.signedin';

const sessionTimeout = 10_000; // ms

/** The user whose data the modules hold. It stays if the session expires, so that this user can continue. */
let loadedFor = '';

/** Drops the data of all modules. Without a session, the page shows none of it and does not ask about input. */
function reloadPage() {
  state.session = undefined;
  location.reload();
}

/** @param {NonNullable<typeof state.session>} session */
function startSession(session) {
  Object.assign(state, { session, sessionEnded: false });
  localStorage.setItem(signedInKey, '1');
  setOwner(session.who);
  loadedFor ||= session.who;
  if (loadedFor !== session.who) reloadPage();
}

/** Restores the session, or signs in with a link. @returns {Promise<void>} */
export async function loadSession() {
  const link = takeFromURL('link');
  const brought = takeFromURL('staged');
  const refused = takeFromURL('refused');

  if (refused) {
    localStorage.removeItem(signedInKey);
    form.error = t.openIDErrors[refused] ?? t.openIDErrors.wrong;
  }

  if (brought) arrive(brought);
  form.invite ||= takeFromURL('invite');

  if (form.invite) state.session = null;
  else if (link) await signIn({ link });
  else if (!brought && !localStorage.getItem(signedInKey)) state.session = null;
  else {
    try {
      startSession(await get('/eider/v1/session', sessionTimeout));
    } catch (e) {
      const { status } = /** @type {Failure} */ (e);
      if (status === 0 || status === 429 || status >= 500) {
        localStorage.setItem(signedInKey, '1');
        redraw();
        await new Promise((next) => setTimeout(next, 1000));
        return loadSession(); // until the node responds
      }
      localStorage.removeItem(signedInKey);
      Object.assign(state, { session: null, sessionEnded: status === 401 && !brought });
    }
  }
  redraw();
}

/** The error of a sign-in as a sentence. @param {unknown} e */
const errorText = (e) => (e instanceof Failure && e.body?.code ? t.wrongCode : capitalize(/** @type {Error} */ (e).message));

/** @param {Record<string, string>} shown */
async function signIn(shown) {
  Object.assign(form, { busy: true, error: '' });
  redraw();
  try {
    startSession(await requestJSON('POST', '/eider/v1/session', shown));
    Object.assign(form, { name: '', password: '', again: '', token: '', invite: '', code: '', second: false });
  } catch (e) {
    state.session = null;
    const asked = e instanceof Failure && e.body?.code; // the password is correct
    form.error = asked && !form.second ? '' : errorText(e);
    if (asked) form.second = true;
  }
  form.busy = false;
  redraw();
}

/** @param {Event} event */
async function submit(event) {
  event.preventDefault();
  const { name, password, again, token, invite } = form;
  /** @type {Record<string, string>} */
  const code = form.second ? { code: form.code.trim() } : {};
  if (invite && password !== again) {
    form.error = t.passwordsDiffer;
    redraw();
    return;
  }
  await signIn(invite ? { invite, password, ...code } : token.trim() ? { token: token.trim() } : { name: name.trim(), password, ...code });
  if (state.session) dispatchEvent(new Event('hashchange')); // open the requested page
}

/** The form that changes the password. */
const passwordForm = { old: '', fresh: '', again: '', code: '', error: '', busy: false };

/** Whether the user signed in with a password. */
export const hasPassword = () => Boolean(state.session?.password);

/** Opens the form that changes the password. */
export function changePassword() {
  Object.assign(passwordForm, { old: '', fresh: '', again: '', code: '', error: '', busy: false });
  showDialog(passwordDialog);
}

/** @param {Event} event */
async function submitPassword(event) {
  event.preventDefault();
  Object.assign(passwordForm, { error: passwordForm.fresh === passwordForm.again ? '' : t.passwordsDiffer });
  if (!passwordForm.error) {
    passwordForm.busy = true;
    redraw();
    try {
      await requestJSON('POST', '/eider/v1/session', {
        name: state.session?.who.replace('person ', ''),
        password: passwordForm.old,
        new_password: passwordForm.fresh,
        ...(passwordForm.code && { code: passwordForm.code.trim() }),
      });
      showDialog(null);
      announce(t.passwordChanged);
    } catch (e) {
      passwordForm.error = errorText(e);
    }
    passwordForm.busy = false;
  }
  redraw();
}

/** @param {'old' | 'fresh' | 'again'} name @param {string} label @param {string} kind */
const passwordField = (name, label, kind) =>
  formField(passwordForm, name, label, '', { type: 'password', required: true, autocomplete: kind, minlength: name === 'old' ? null : 12 });

const passwordDialog = () =>
  dialog(
    t.changePassword,
    { key: 'password', focus: 'input' },
    h(
      'form.form',
      { onsubmit: submitPassword },
      passwordField('old', t.currentPassword, 'current-password'),
      passwordField('fresh', t.newPassword, 'new-password'),
      passwordField('again', t.passwordAgain, 'new-password'),
      state.session?.factor && codeField(passwordForm),
      formFooter(passwordForm, t.changePassword),
    ),
  );

/** @param {string} error */
const signOutFailure = (error) =>
  dialog(
    t.signOutFailed,
    { key: 'sign-out', focus: 'footer button.primary' },
    notice('stop', t.stillSignedIn, sentence(error)),
    h(
      'footer',
      null,
      h('button', { type: 'button', onclick: () => showDialog(null) }, t.cancel),
      h('button.primary', { type: 'button', onclick: signOut }, t.tryAgain),
    ),
  );

/** Only the node can end the session or remove its cookie, so the user stays signed in if the request fails. */
export async function signOut() {
  showDialog(null);
  try {
    await requestJSON('DELETE', '/eider/v1/session');
  } catch (e) {
    const { status, message } = /** @type {Failure} */ (e);
    if (status !== 401) return showDialog(() => signOutFailure(message));
  }

  localStorage.removeItem(signedInKey);
  forgetStaged(all());
  reloadPage();
}

/**
 * @param {'name' | 'password' | 'again' | 'token' | 'code'} field
 * @param {string} label
 * @param {import('../shared/dom.js').Props} props
 */
const signInField = (field, label, props) =>
  h(
    'label',
    { key: field },
    h('span', null, label),
    h('input', {
      name: field,
      type: 'password',
      value: form[field],
      'aria-describedby': 'signin-error',
      oninput: (/** @type {any} */ e) => (form[field] = e.target.value),
      ...props,
    }),
  );

const focus = { mounted: (/** @type {HTMLElement} */ el) => el.focus() };

/** Asks for a code after the password was accepted. */
const codeStep = () => [
  signInField('code', t.code, { type: 'text', class: 'mono', autocomplete: 'one-time-code', required: true, ...focus }),
  h('p.muted', { key: 'codes' }, t.codeOrRecoveryCode),
];

/** Redirects to the provider. It redirects back to this page, which then loads the session. */
const providerButton = () =>
  provider && [
    h(
      'a.button',
      { key: 'provider', href: '/eider/v1/signin/openid', onclick: () => localStorage.setItem(signedInKey, '1') },
      t.signInAt(provider),
    ),
    h('p.or', { key: 'or' }, t.orUserName),
  ];

/** Says why the user must sign in, and what becomes of staged changes. */
const signInReason = () =>
  (state.sessionEnded || total() > 0) &&
  notice('', state.sessionEnded ? t.sessionEnded : t.signInToContinue, total() > 0 && t.stagedAreSafe(total()));

export function signInPage() {
  const { invite } = form;

  return h(
    'main.signin',
    { key: 'signin', id: 'page' },
    h(
      'form',
      { onsubmit: submit },
      h('img', { src: 'icon.svg', alt: '', width: 48, height: 48 }),
      h('h1', { tabindex: -1 }, invite ? t.setPassword : t.signIn),
      h('p.muted', null, t.signInTo(location.host)),
      !invite && signInReason(),
      !invite && !form.second && providerButton(),
      form.second ? codeStep() : credentialFields(invite),
      h('p.bad', { key: 'error', id: 'signin-error', role: 'alert' }, form.error),
      h('button.primary', { disabled: form.busy }, invite ? t.setPassword : t.signIn),
      form.second && h('button.quiet', { key: 'back', type: 'button', onclick: leaveCodeStep }, t.backToPassword),
      !invite && !form.second && h('p.muted', { key: 'how' }, t.noAccount),
      !invite && !form.second && h('code', null, t.linkCommand),
    ),
  );
}

/** The fields to sign in, or with an invitation to set a password. @param {string} invite */
function credentialFields(invite) {
  if (invite) {
    return [
      signInField('password', t.newPassword, { autocomplete: 'new-password', required: true, minlength: 12, ...focus }),
      signInField('again', t.passwordAgain, { autocomplete: 'new-password', required: true }),
    ];
  }

  return [
    signInField('name', t.colName, { type: 'text', autocomplete: 'username', autocapitalize: 'off', ...focus }),
    signInField('password', t.password, { autocomplete: 'current-password' }),
    signInField('token', t.orToken, { autocomplete: 'off', class: 'mono' }),
  ];
}

function leaveCodeStep() {
  Object.assign(form, { second: false, code: '', error: '' });
  redraw();
}
