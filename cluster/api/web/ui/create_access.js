// Forms that create tokens, users, TSIG keys and access rules. Secrets are shown once.
import { load, ruleSubjects, subjectField } from './access_lists.js';
import { get } from './api.js';
import { zoneChoices, zoneField } from './choices.js';
import { submitAction } from './confirm_action.js';
import { withoutDot, splitList } from './dns.js';
import { h } from './dom.js';
import { icon } from './icons.js';
import { formField, formFooter, dialog, formSelect } from './components.js';
import { switchControl } from './controls.js';
import { redraw, announce, showDialog } from './state.js';
import { formatTime, t } from './text.js';
import { parseSeconds } from './typed.js';

/** @typedef {import('./access_lists.js').Kind | 'reset' | 'rotate'} Kind */

/** @type {{kind: Kind, fields: Record<string, string>, why: string, busy: boolean}} */
const form = { kind: 'tokens', fields: {}, why: '', busy: false };

/** The result of the last form, shown in its own dialog. */
const created = { title: '', how: '', secret: '', copied: false };

/** @type {Record<Kind, Record<string, string>>} */
const defaults = {
  tokens: { name: '', role: 'rules', life: '2160h' },
  people: { name: '', role: 'rules' },
  reset: { name: '' },
  rotate: { name: '', keep: '24h' },
  keys: { name: '', algorithm: 'hmac-sha256', secret: '' },
  rules: { zone: '', who: '', prefixes: '', allow: 'update', scope: 'any', owner: '', types: '', expires: '' },
};

/** @param {Kind} kind @param {string} [name] */
export const openCreate = (kind, name = '') => openForm(kind, name ? { name } : {});

/** @param {Kind} kind @param {Record<string, string>} known prefilled fields */
export function openForm(kind, known) {
  Object.assign(form, { kind, fields: { ...defaults[kind], ...known }, why: '', busy: false });
  showDialog(createDialog);
}

/** Whether the rule in the form is limited to a name. */
const needsName = () => form.fields.allow === 'update' && !['any', 'self'].includes(form.fields.scope);

/** Whether the rule can be limited to own records. An address cannot own records. */
const mayBeOwner = () => Boolean(form.fields.who) && ['update', 'transfer'].includes(form.fields.allow);

/** Whether the rule lets a writer add its own records, so that they can be shared or leased. */
const addsOwnRecords = () => mayBeOwner() && Boolean(form.fields.own) && form.fields.allow === 'update';

/** The names of the rule in the syntax of the API. */
function ruleNames() {
  const { allow, scope, owner } = form.fields;
  if (!needsName()) return allow === 'update' ? scope : 'any';
  return `${scope}:${scope === 'wildcard' ? owner.trim().replace(/^(\*\.)?/, '*.') : owner.trim()}`;
}

/** The path and body of the create request. @returns {Promise<[string, unknown]>} */
async function buildRequest() {
  const f = form.fields;
  if (form.kind === 'reset') return [`/eider/v1/people/${encodeURIComponent(f.name)}/reset`, {}];
  if (form.kind === 'rotate') return [`/eider/v1/tokens/${encodeURIComponent(f.name)}/rotate`, { keep: f.keep }];
  if (form.kind !== 'rules') return [`/eider/v1/${form.kind}`, f];
  const zones = splitList(f.zone);
  return [
    '/eider/v1/rules',
    {
      ...(zones.length > 1 ? { zones } : { zone: f.zone.trim() ? zones[0] : '*' }),
      ...subjectField(f.who),
      allow: [f.allow],
      owner: ruleNames(),
      ...(mayBeOwner() && f.own && { own: true }),
      ...(addsOwnRecords() && f.shared && { shared: true }),
      ...(addsOwnRecords() && f.expires && { expires: await parseSeconds(f.expires) }),
      ...(f.prefixes.trim() && { prefixes: splitList(f.prefixes) }),
      ...(f.allow === 'update' && f.types.trim() && { types: splitList(f.types.toUpperCase()) }),
    },
  ];
}

/** Replaces a loopback address in a link by the address of this page, so that other users can open it. @param {string} link */
const reachable = (link) => link.replace(/^https?:\/\/(localhost|127[\d.]+|\[::1\])(:\d+)?(?=\/)/, location.origin);

/** @param {any} got the response to the form */
function showCreated(got) {
  load();
  const previous = got.previous_expires ? ` ${t.previousSecret(formatTime(got.previous_expires))}` : '';
  if (got.link) showInvitation(got);
  else if (got.token && got.name) showSecret(t.newToken(got.name), t.newTokenHelp + previous, got.token);
  else if (got.secret) showSecret(t.keySecret(withoutDot(got.name)), t.keySecretHelp, got.secret);
  else announce(t.done);
}

/** @param {Event} event */
async function submit(event) {
  event.preventDefault();
  Object.assign(form, { busy: true, why: '' });
  redraw();
  try {
    const [path, body] = await buildRequest();
    const title = t.addKind[form.kind];
    await submitAction({ title, button: title, method: 'POST', path, body, done: showCreated });
  } catch (e) {
    form.why = /** @type {Error} */ (e).message;
  }
  form.busy = false;
  redraw();
}

/** @param {{name: string, link: string, until: string}} user */
export const showInvitation = ({ name, link, until }) =>
  showSecret(t.inviteLink(name), t.inviteLinkHelp(formatTime(until)), reachable(link));

/** @param {string} name of the key */
export async function showKey(name) {
  try {
    const key = await get(`/eider/v1/keys/${encodeURIComponent(name)}`);
    showSecret(t.keySecret(withoutDot(name)), t.keySecretHelp, key.secret);
  } catch (e) {
    showSecret(t.keySecret(withoutDot(name)), /** @type {Error} */ (e).message, '');
  }
}

/** @param {string} title @param {string} how @param {string} secret */
function showSecret(title, how, secret) {
  Object.assign(created, { title, how, secret, copied: false });
  showDialog(secretDialog);
}

const secretDialog = () =>
  dialog(
    created.title,
    { key: 'once' },
    h('p', null, created.how),
    created.secret && h('pre.mono', { tabindex: 0 }, created.secret),
    created.secret &&
      navigator.clipboard &&
      h(
        'div.acts',
        null,
        h(
          'button.primary',
          {
            type: 'button',
            onclick: async () => {
              await navigator.clipboard.writeText(created.secret);
              created.copied = true;
              announce(t.copied);
            },
          },
          icon('copy'),
          created.copied ? t.copied : t.copy,
        ),
      ),
  );

/** @param {string} name @param {string} label @param {string[][]} options */
const selectField = (name, label, options) => formSelect(form.fields, name, label, options);

/** @param {string[]} names */
const roleOptions = (names) => names.map((r) => [r, t.roles[r]]);

/** @type {Record<Kind, () => import('./dom.js').Kid[]>} */
const fields = {
  tokens: () => [
    formField(form.fields, 'name', t.colName, t.tokenName, { required: true }),
    selectField('role', t.role, roleOptions(['rules', 'admin', 'read', 'metrics'])),
    selectField('life', t.valid, [
      ['720h', t.days(30)],
      ['2160h', t.days(90)],
      ['8760h', t.days(365)],
      ['', t.noExpiry],
    ]),
  ],
  people: () => [
    formField(form.fields, 'name', t.nameOrEmail, t.userNameHint, { required: true }),
    selectField('role', t.role, roleOptions(['rules', 'read', 'admin'])),
    h('p.muted', null, t.rolesHow[form.fields.role]),
  ],
  reset: () => [h('p', null, t.resetHow(form.fields.name))],
  rotate: () => [h('p', null, t.rotateHow(form.fields.name)), selectField('keep', t.keepSecret, Object.entries(t.keepOptions))],
  keys: () => [
    formField(form.fields, 'name', t.colName, t.keyName, { required: true }),
    selectField(
      'algorithm',
      t.algorithm,
      ['hmac-sha256', 'hmac-sha512', 'hmac-sha384', 'hmac-sha224', 'hmac-sha1', 'hmac-md5'].map((a) => [a, a]),
    ),
    formField(form.fields, 'secret', t.secret, t.secretHow),
  ],
  rules: () => [
    selectField('who', t.appliesTo, [['', t.anyone], ...ruleSubjects(), ['token *', t.anyToken]]),
    formField(form.fields, 'prefixes', t.from, t.fromHow, { placeholder: '192.0.2.0/24', required: !form.fields.who }),
    selectField('allow', t.may, Object.entries(t.operations)),
    formField(form.fields, 'zone', t.zone, t.ruleZone, { placeholder: 'example.org', ...zoneField }),
    zoneChoices(form.fields.zone),
    form.fields.allow === 'update' && selectField('scope', t.names, Object.entries(t.nameScopes)),
    needsName() && formField(form.fields, 'owner', t.colName, '', { required: true, placeholder: 'www.example.org' }),
    form.fields.allow === 'update' && formField(form.fields, 'types', t.ruleTypes, t.ruleTypesHow, { placeholder: 'TXT' }),
    mayBeOwner() && h('div', { key: 'own' }, switchControl(form.fields, 'own', t.onlyOwnRecords), h('small', null, t.onlyOwnRecordsHow)),
    addsOwnRecords() && h('div', { key: 'shared' }, switchControl(form.fields, 'shared', t.shareNames), h('small', null, t.shareNamesHow)),
    addsOwnRecords() &&
      formField(form.fields, 'expires', t.maxLease, t.maxLeaseHow, {
        placeholder: '8d',
        pattern: '([1-9]\\d*[wdhms])+',
        title: t.maxLeaseFormat,
      }),
  ],
};

const createDialog = () =>
  dialog(
    t.addKind[form.kind],
    { key: `grant ${form.kind}`, focus: 'input, select' },
    h('form.form', { onsubmit: submit }, fields[form.kind](), formFooter(form, t.addKind[form.kind])),
  );
