// The dialog that connects a program or a colleague, and ends with the text to paste.
import { get } from './api.js';
import { zoneChoices, zoneField } from './choices.js';
import { dialog, formField, formFooter, formSelect } from './components.js';
import { confirmAction, submitAction } from './confirm_action.js';
import { lifetimes, reachable, showSecret } from './create_access.js';
import { absoluteName, splitList, withoutDot } from './dns.js';
import { h } from './dom.js';
import { announce, redraw, showDialog } from './state.js';
import { sentence, t } from './text.js';

/** @type {{id: string, title: string, purpose: keyof typeof t.connectPurposes}[]} */
let clients = [];
const empty = { client: '', zone: '', names: '', address: '', credential: '', life: '', why: '', at: '', busy: false };
const form = { ...empty };

const purpose = () => clients.find((c) => c.id === form.client)?.purpose ?? 'certificates';

/** @param {{client?: string, name?: string}} [known] */
export async function openConnect({ client = 'certbot', name = '' } = {}) {
  Object.assign(form, empty, { client, zone: name && absoluteName(name, '.'), names: withoutDot(name) });
  try {
    if (!clients.length) clients = await get('/eider/v1/connect');
  } catch (e) {
    form.why = /** @type {Error} */ (e).message;
  }
  showDialog(connectDialog);
}

/** @param {{text: string, usage: string, kind: string, credential: string, existed: boolean}} got */
function showText(got) {
  dispatchEvent(new Event('reloadpage'));
  const title = got.kind === 'user' ? t.inviteLink(got.credential) : t.textFor(clients.find((c) => c.id === form.client)?.title ?? '');
  showSecret(title, `${t.connected(got.kind, got.credential, got.existed)} ${sentence(got.usage)}`, reachable(got.text));
}

/** @param {Event} event */
async function submit(event) {
  event.preventDefault();
  if (form.busy) return;
  Object.assign(form, { busy: true, why: '', at: '' });
  redraw();
  const body = {
    client: form.client,
    names: splitList(form.names).map((name) => (form.zone && !name.includes('.') ? absoluteName(name, form.zone) : name)),
    credential: form.credential.trim(),
    address: purpose() === 'secondary' ? form.address.trim() : '',
    life: purpose() === 'address' ? form.life : '',
  };
  try {
    await submitAction({ title: t.connectClient, button: t.connect, method: 'POST', path: '/eider/v1/connect', body, done: showText });
  } catch (e) {
    const { message, field } = /** @type {import('./api.js').Failure} */ (e);
    const why = message.replace(' (--credential)', '');
    Object.assign(form, { why, at: ['names', 'address', 'credential'].includes(field) ? field : '' });
  }
  form.busy = false;
  redraw();
}

/** @param {'tokens' | 'people' | 'keys'} list @param {string} credential @param {() => void} reload */
export const confirmDisconnect = (list, credential, reload) =>
  confirmAction({
    title: t.disconnectOne(credential),
    text: t.disconnectHow,
    button: t.disconnect,
    danger: true,
    method: 'POST',
    path: '/eider/v1/disconnect',
    body: { credential, kind: { tokens: 'token', people: 'user', keys: 'key' }[list] },
    preview: true,
    brief: true,
    done: () => {
      announce(t.done);
      reload();
    },
  });

function connectDialog() {
  const [, label, how, placeholder] = t.connectPurposes[purpose()];
  const options = clients.map((c) => [c.id, `${t.connectPurposes[c.purpose][0]}: ${c.title}`]);
  return dialog(
    t.connectClient,
    { key: 'connect', focus: 'select' },
    h(
      'form.form',
      { onsubmit: submit },
      formSelect(form, 'client', t.whatToConnect, options),
      formField(form, 'names', label, how, { required: true, placeholder, ...zoneField }),
      zoneChoices(form.names),
      purpose() === 'secondary' && formField(form, 'address', t.addressOfSecondary, '', { required: true, placeholder: '192.0.2.53' }),
      purpose() === 'colleague'
        ? formField(form, 'credential', t.nameOrEmail, t.userNameHint, { required: true })
        : formField(form, 'credential', t.credentialName, t.credentialNameHow),
      purpose() === 'address' && formSelect(form, 'life', t.valid, lifetimes),
      formFooter(form, t.connect),
    ),
  );
}
