// The dialog that connects a program or a colleague, and ends with the text to paste.
import { get, requestJSON } from '../shared/api.js';
import { zoneChoices, zoneField } from '../shared/choices.js';
import { dialog, formField, formFooter, formSelect } from '../shared/components.js';
import { confirmAction, submitAction } from '../shared/confirm_action.js';
import { switchControl } from '../shared/controls.js';
import { absoluteName, splitList, withoutDot } from '../shared/dns.js';
import { h } from '../shared/dom.js';
import { announce, redraw, showDialog } from '../shared/state.js';
import { sentence, t } from '../shared/text.js';
import { lifetimes, reachable, showSecret, showSecretOnce } from './create_access.js';
import { readingNotice } from './rule_text.js';

/** @type {API['Client'][]} */
let clients = [];
const empty = { client: '', zone: '', names: '', address: '', credential: '', life: '', error: '', at: '', busy: false };
const form = { ...empty, allZones: false, force: false, mayForce: false };

const purpose = () => clients.find((c) => c.id === form.client)?.purpose ?? 'certificates';
const isForAllZones = () => purpose() === 'secondary' && form.allZones;

/** @param {{client?: string, name?: string}} [known] */
export async function openConnect({ client = 'certbot', name = '' } = {}) {
  Object.assign(form, empty, {
    client,
    zone: name && absoluteName(name, '.'),
    names: withoutDot(name),
    allZones: false,
    force: false,
    mayForce: false,
  });
  try {
    if (!clients.length) clients = await get('/eider/v1/connect');
  } catch (e) {
    form.error = /** @type {Error} */ (e).message;
  }
  showDialog(connectDialog);
}

/** Adds the remaining batches of zones to the catalog, and describes the result. @param {API['Connection']} got @param {object} body */
async function addAllZones(got, body) {
  let { added = 0, left_out: leftOut = [] } = got;
  try {
    for (let batch = got; batch.next;) {
      showSecret(t.connectClient, t.addingZones(added), '');
      batch = /** @type {API['Connection']} */ (await requestJSON('POST', '/eider/v1/connect', { ...body, after: batch.next }));
      [added, leftOut] = [added + (batch.added ?? 0), leftOut.concat(batch.left_out ?? [])];
    }
  } catch (e) {
    return [t.catalogIncomplete(added), sentence(/** @type {Error} */ (e).message)];
  }
  const reasons = Map.groupBy(leftOut, (z) => z.reason);
  return [
    t.addedToCatalog(added, withoutDot(got.catalog ?? '')),
    ...[...reasons].map(([reason, all]) =>
      t.leftOut(
        reason,
        all.map((z) => withoutDot(z.zone)),
      ),
    ),
  ];
}

/** @param {API['Connection']} got @param {object} body */
async function showText(got, body) {
  const userTitle = got.existed ? t.connectClient : t.inviteLink(got.credential);
  const title = got.kind === 'user' ? userTitle : t.textFor(clients.find((c) => c.id === form.client)?.title ?? '');
  const notes = got.catalog ? await addAllZones(got, body) : [];
  dispatchEvent(new Event('reloadpage'));
  const outcome = got.adopted ? t.adoptedKey(got.credential) : t.connected(got.kind, got.credential, got.existed);
  showSecretOnce(title, `${outcome} ${sentence(got.usage)}`, reachable(got.text), notes);
}

/** @param {Event} event */
async function submit(event) {
  event.preventDefault();
  if (form.busy) return;
  Object.assign(form, { busy: true, error: '', at: '' });
  redraw();
  const body = {
    client: form.client,
    names: splitList(form.names).map((name) => (form.zone && !name.includes('.') ? absoluteName(name, form.zone) : name)),
    credential: form.credential.trim(),
    address: purpose() === 'secondary' ? form.address.trim() : '',
    life: purpose() === 'address' ? form.life : '',
    ...(isForAllZones() && { names: [], all_zones: true, force: form.force }),
  };
  const done = (/** @type {API['Connection']} */ got) => showText(got, body);
  try {
    await submitAction({ title: t.connectClient, button: t.connect, method: 'POST', path: '/eider/v1/connect', body, done });
  } catch (e) {
    const { message: error, field } = /** @type {import('../shared/api.js').Failure} */ (e);
    form.mayForce ||= field === 'force';
    Object.assign(form, { error, at: document.querySelector(`dialog input.mono[name="${CSS.escape(field)}"]`) ? field : '' });
  }
  form.busy = false;
  redraw();
}

/** @param {'tokens' | 'people' | 'keys'} list @param {string} credential @param {() => void} reload @param {string} [text] */
export const confirmDisconnect = (list, credential, reload, text = t.disconnectHow) =>
  confirmAction({
    title: t.disconnectOne(credential),
    text,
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
      purpose() === 'secondary' && switchControl(form, 'allZones', t.ruleForAllZones),
      !isForAllZones() && formField(form, 'names', label, how, { required: true, placeholder, ...zoneField }),
      zoneChoices(form.names),
      purpose() === 'secondary' && formField(form, 'address', t.addressOfSecondary, '', { required: true, placeholder: '192.0.2.53' }),
      purpose() === 'colleague'
        ? formField(form, 'credential', t.nameOrEmail, t.userNameHint, { required: true })
        : formField(form, 'credential', t.credentialName, t.credentialNameHow),
      purpose() === 'colleague' && readingNotice('person', ''),
      purpose() === 'address' && formSelect(form, 'life', t.valid, lifetimes),
      isForAllZones() && form.mayForce && switchControl(form, 'force', t.forceConnect),
      formFooter(form, t.connect),
    ),
  );
}
