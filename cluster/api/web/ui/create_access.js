// Forms that create tokens, users, TSIG keys and access rules. Secrets are shown once.
import { lists, load } from './access_lists.js';
import { requestJSON, get } from './api.js';
import { withoutDot, splitList, parsePrefixes, parseTTL } from './dns.js';
import { h } from './dom.js';
import { icon } from './icons.js';
import { formField, formFooter, dialog } from './components.js';
import { switchControl } from './controls.js';
import { redraw, announce, showDialog, state } from './state.js';
import { formatTime, t } from './text.js';

/** @typedef {import('./access_lists.js').Kind | 'reset'} Kind */

/** @type {{kind: Kind, fields: Record<string, string>, why: string, busy: boolean}} */
const form = { kind: 'tokens', fields: {}, why: '', busy: false };

/** The result of the last form, shown in its own dialog. */
const created = { title: '', how: '', secret: '', copied: false };

/** @type {Record<Kind, Record<string, string>>} */
const defaults = {
  tokens: { name: '', role: 'rules', life: '2160h' },
  people: { name: '', role: 'admin' },
  reset: { name: '' },
  keys: { name: '', algorithm: 'hmac-sha256', secret: '' },
  rules: { zone: '', who: '', prefixes: '', allow: 'update', scope: 'any', owner: '', types: '', expires: '' },
};

/** @param {Kind} kind @param {string} [name] */
export const openCreate = (kind, name = '') => openForm(kind, name ? { name } : {});

/** @param {Kind} kind @param {Record<string, string>} known prefilled fields */
function openForm(kind, known) {
  Object.assign(form, { kind, fields: { ...defaults[kind], ...known }, why: '', busy: false });
  showDialog(createDialog);
}

/**
 * Opens the form for an access rule that covers one RRset.
 * @param {string} zone
 * @param {{name: string, type: string}} set
 */
export function openRuleForm(zone, set) {
  const [person] = lists.people.filter((x) => x.role === 'rules');
  const [token] = lists.tokens.filter((x) => x.role === 'rules');
  openForm('rules', {
    zone: withoutDot(zone),
    scope: 'exact',
    owner: withoutDot(set.name),
    types: set.type,
    who: person ? `person ${person.name}` : token ? `token ${token.name}` : '',
  });
  load(); // for the choice of users and keys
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

/** The method and body of the create request. @returns {[string, unknown]} */
function buildRequest() {
  const f = form.fields;
  if (form.kind === 'reset') return [`/eider/v1/people/${encodeURIComponent(f.name)}/reset`, {}];
  if (form.kind !== 'rules') return [`/eider/v1/${form.kind}`, f];
  const [kind, ...name] = f.who.split(' ');
  return [
    '/eider/v1/rules',
    {
      zone: f.zone.trim() || '*',
      ...(name.length && { [kind]: name.join(' ') }),
      allow: [f.allow],
      owner: ruleNames(),
      ...(mayBeOwner() && f.own && { own: true }),
      ...(addsOwnRecords() && f.shared && { shared: true }),
      ...(addsOwnRecords() && f.expires && { expires: parseTTL(f.expires) }),
      ...(f.prefixes.trim() && { prefixes: parsePrefixes(f.prefixes) }),
      ...(f.allow === 'update' && f.types.trim() && { types: splitList(f.types.toUpperCase()) }),
    },
  ];
}

/** Replaces a loopback address in a link by the address of this page, so that other users can open it. @param {string} link */
const reachable = (link) => link.replace(/^https?:\/\/(localhost|127[\d.]+|\[::1\])(:\d+)?(?=\/)/, location.origin);

/** @param {Event} event */
async function submit(event) {
  event.preventDefault();
  Object.assign(form, { busy: true, why: '' });
  redraw();
  try {
    const got = await requestJSON('POST', ...buildRequest());
    load();
    if (got.token && form.kind === 'tokens') showSecret(t.newToken(got.name), t.newTokenHelp, got.token);
    else if (got.link) showSecret(t.inviteLink(got.name), t.inviteLinkHelp(formatTime(got.until)), reachable(got.link));
    else if (got.secret) showSecret(t.keySecret(withoutDot(got.name)), t.keySecretHelp, got.secret);
    else {
      showDialog(null);
      announce(t.done);
    }
  } catch (e) {
    form.why = /** @type {Error} */ (e).message;
  }
  form.busy = false;
  redraw();
}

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

/** @param {string} name @param {string} label @param {[string, string][]} options */
const selectField = (name, label, options) =>
  h(
    'label',
    { key: name },
    h('b', null, label),
    h(
      'select',
      {
        name,
        value: form.fields[name],
        onchange: (/** @type {any} */ e) => {
          form.fields[name] = e.target.value;
          redraw();
        },
      },
      options.map(([value, text]) => h('option', { value }, text)),
    ),
  );

/** @param {string[]} names */
const roleOptions = (names) => /** @type {[string, string][]} */ (names.map((r) => [r, t.roles[r]]));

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
    formField(form.fields, 'name', t.colName, t.personName, { required: true }),
    selectField('role', t.role, roleOptions(['admin', 'read', 'rules'])),
  ],
  reset: () => [h('p', null, t.resetHow(form.fields.name))],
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
    selectField('who', t.appliesTo, [
      ['', t.anyone],
      ...lists.people.filter((x) => x.role === 'rules').map((x) => /** @type {[string, string]} */ ([`person ${x.name}`, x.name])),
      ...(state.session?.groups ?? []).map((name) => /** @type {[string, string]} */ ([`group ${name}`, `${t.group} ${name}`])),
      ...lists.tokens
        .filter((x) => x.role === 'rules')
        .map((x) => /** @type {[string, string]} */ ([`token ${x.name}`, `${t.token} ${x.name}`])),
      ...lists.keys.map((k) => /** @type {[string, string]} */ ([`key ${k.name}`, `${t.key} ${withoutDot(k.name)}`])),
    ]),
    formField(form.fields, 'prefixes', t.from, t.fromHow, { placeholder: '192.0.2.0/24', required: !form.fields.who }),
    selectField('allow', t.may, Object.entries(t.operations)),
    formField(form.fields, 'zone', t.zone, t.ruleZone, { placeholder: 'example.org' }),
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
