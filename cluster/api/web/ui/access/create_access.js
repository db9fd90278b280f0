// Forms that create tokens, users, TSIG keys and access rules. Secrets are shown once.
import { anyClient, lists, load, rulePath, ruleSubjects, subjectField, subjectOf } from '../shared/access_lists.js';
import { get, zonePath } from '../shared/api.js';
import { zoneChoices, zoneField } from '../shared/choices.js';
import { formField, formFooter, dialog, formSelect, withCode } from '../shared/components.js';
import { submitAction } from '../shared/confirm_action.js';
import { copyButton, formatAmount, parseDuration, switchControl } from '../shared/controls.js';
import { withoutDot, splitList } from '../shared/dns.js';
import { h } from '../shared/dom.js';
import { askBeforeClosing, dialogHasInput, showSecretDialog } from '../shared/drafts.js';
import { zonesOf } from '../shared/rights.js';
import { redraw, announce, showDialog } from '../shared/state.js';
import { formatTime, sentence, t } from '../shared/text.js';
import { parseSeconds, parseZoneName } from '../shared/typed.js';
import { optionFields, optionMembers, optionValues } from './rule_options.js';
import { readingNotice } from './rule_text.js';

/** @typedef {import('../shared/access_lists.js').Kind | 'reset' | 'rotate'} Kind */

/** @type {{kind: Kind, fields: Record<string, string>, error: string, busy: boolean, edited?: import('./access.js').Rule}} */
const form = { kind: 'tokens', fields: {}, error: '', busy: false };

/** The result of the last form, shown in its own dialog. */
const created = { title: '', how: '', secret: '', notes: /** @type {string[]} */ ([]) };

/** @type {Record<Kind, Record<string, string>>} */
const defaults = {
  tokens: { name: '', role: 'rules', life: '2160h' },
  people: { name: '', role: 'rules', names: '' },
  reset: { name: '' },
  rotate: { name: '', keep: '24h' },
  keys: { name: '', algorithm: 'hmac-sha256', secret: '' },
  rules: {
    zone: '',
    who: '',
    prefixes: '',
    allow: 'update',
    scope: 'any',
    owner: '',
    types: '',
    expires: '',
    narrow: 'on',
    view: '',
    except_keys: '',
  },
};

/** @param {Kind} kind @param {string} [name] */
export const openCreate = (kind, name = '') => openForm(kind, name ? { name } : {});

/** @param {Kind} kind @param {Record<string, string>} known prefilled fields @param {import('./access.js').Rule} [edited] */
export function openForm(kind, known, edited) {
  Object.assign(form, { kind, fields: { ...defaults[kind], ...known }, error: '', busy: false, edited });
  showDialog(createDialog);
}

/** @param {import('./access.js').Rule} rule */
export function openEditRule(rule) {
  const [scope] = rule.owner.split(':');
  const everyZone = rule.zone === '*.' ? 'on' : '';
  const known = {
    ...optionValues(rule),
    everyZone,
    zone: everyZone ? '' : zonesOf(rule).join(', '),
    who: subjectOf(rule),
    prefixes: rule.prefixes?.join(', ') ?? '',
    allow: rule.allow.join(),
    scope,
    owner: rule.owner.slice(scope.length + 1),
    types: rule.types?.join(', ') ?? '',
    own: rule.own ? 'on' : '',
    shared: rule.shared ? 'on' : '',
    narrow: rule.narrow ? 'on' : '',
    expires: rule.expires ? formatAmount(parseDuration(`${rule.expires}s`, 's')) : '',
  };
  openForm('rules', known, rule);
}

const allowsUpdates = () => form.fields.allow.split(',').includes('update');

/** Whether the rule in the form is limited to a name. */
const needsName = () => allowsUpdates() && !['any', 'self'].includes(form.fields.scope);

/** Whether the rule can be limited to own records. An address cannot own records. */
const mayBeOwner = () => ![anyClient, ''].includes(form.fields.who) && (allowsUpdates() || form.fields.allow === 'transfer');

/** Whether the rule lets a writer add its own records, so that they can be shared or leased. */
const addsOwnRecords = () => mayBeOwner() && Boolean(form.fields.own) && allowsUpdates();

/** Whether the rule is for a token and a single name, so that it can limit reading to that name. */
const canBeNarrow = () => form.fields.who.startsWith('token ') && allowsUpdates() && ['exact', 'self'].includes(form.fields.scope);

/** The names of the rule in the syntax of the API. */
function ruleNames() {
  const { scope, owner } = form.fields;
  if (!needsName()) return allowsUpdates() ? scope : 'any';
  return `${scope}:${scope === 'wildcard' ? owner.trim().replace(/^(\*\.)?/, '*.') : owner.trim()}`;
}

/**
 * The zone for a name or a network. It throws an error if there is none: a rule for a name below a zone
 * would let the user read that whole zone.
 * @param {string} typed
 */
async function existingZone(typed) {
  try {
    return (await get(zonePath(await parseZoneName(typed)))).name;
  } catch (e) {
    throw Object.assign(/** @type {Error} */ (e), { field: 'names' });
  }
}

/** The request that adds a user and, in the same change, the access rules for the zones. @returns {Promise<[string, unknown]>} */
async function userRequest() {
  const { role } = form.fields;
  const name = form.fields.name.trim();
  const names = role === 'rules' ? splitList(form.fields.names) : [];

  // Connecting would give the zones to an existing user with this name, whereas adding reports the conflict.
  const exists = lists.people.some((user) => user.name === name);
  if (exists || !names.length) return ['/eider/v1/people', { name, role }];
  return ['/eider/v1/connect', { client: 'colleague', credential: name, names: await Promise.all(names.map(existingZone)) }];
}

/** The path and body of the create request. @returns {Promise<[string, unknown]>} */
async function buildRequest() {
  const f = form.fields;
  if (form.kind === 'reset') return [`/eider/v1/people/${encodeURIComponent(f.name)}/reset`, {}];
  if (form.kind === 'rotate') return [`/eider/v1/tokens/${encodeURIComponent(f.name)}/rotate`, { keep: f.keep }];
  if (form.kind === 'people') return userRequest();
  if (form.kind !== 'rules') return [`/eider/v1/${form.kind}`, { ...f, at: undefined, error: undefined }];
  const zones = f.everyZone ? ['*'] : splitList(f.zone);
  return [
    form.edited ? rulePath(form.edited) : '/eider/v1/rules',
    {
      ...optionMembers(f),
      ...(zones.length > 1 ? { zones } : { zone: zones[0] }),
      ...subjectField(f.who),
      allow: f.allow.split(','),
      owner: ruleNames(),
      ...(canBeNarrow() && { narrow: Boolean(f.narrow) }),
      ...(mayBeOwner() && f.own && { own: true }),
      ...(addsOwnRecords() && f.shared && { shared: true }),
      ...(addsOwnRecords() && f.expires && { expires: await parseSeconds(f.expires) }),
      ...(f.prefixes.trim() && { prefixes: splitList(f.prefixes) }),
      ...(allowsUpdates() && f.types.trim() && { types: splitList(f.types.toUpperCase()) }),
    },
  ];
}

const loopbackOrigin = /^https?:\/\/(localhost|127[\d.]+|\[::1\])(:\d+)?(?=\/)/;

/** Replaces a loopback address in a link by the address of this page, so that other users can open it. @param {string} link */
export const reachable = (link) => link.replace(loopbackOrigin, location.origin);

/** @param {Partial<API['NewPerson'] & API['NewToken'] & API['AdminKey'] & API['Connection']>} got the response to the form */
function showCreated(got) {
  const { name = '', usage = '', text = '', algorithm = '' } = got;
  load();
  const previous = got.previous_expires ? ` ${t.previousSecret(formatTime(got.previous_expires))}` : '';
  if (got.link) showInvitation(got);
  else if (got.credential) showSecretOnce(t.inviteLink(got.credential), `${sentence(usage)}.`, reachable(text));
  else if (got.token && name) showSecretOnce(t.newToken(name), t.newTokenHelp + previous, got.token);
  else if (got.secret) showSecret(t.keySecret(withoutDot(name)), t.keySecretHelp(algorithm), got.secret);
  else announce(t.done);
}

const formTitle = () => (form.edited ? t.editRule(form.edited.id ?? 0) : t.addKind[form.kind]);
const formButton = () => (form.edited ? t.saveRule : t.addKind[form.kind]);

/** @param {Event} event */
async function submit(event) {
  event.preventDefault();
  Object.assign(form, { busy: true, error: '' });
  form.fields.at = '';
  redraw();
  try {
    const [path, body] = await buildRequest();
    const method = form.edited ? 'PUT' : 'POST';
    await submitAction({ title: formTitle(), button: formButton(), method, path, body, done: (got) => showCreated(got ?? {}) });
  } catch (e) {
    const { message, field } = /** @type {import('../shared/api.js').Failure} */ (e);
    if (field && document.querySelector(`dialog input.mono[name="${CSS.escape(field)}"]`))
      Object.assign(form.fields, { at: field, error: message });
    else form.error = message;
    if (form.edited) load(); // replaces a stale row
  }
  form.busy = false;
  redraw();
}

/** @param {Partial<API['NewPerson']>} user */
export const showInvitation = ({ name = '', link = '', until = '' }) =>
  showSecretOnce(t.inviteLink(name), t.inviteLinkHelp(formatTime(until)), reachable(link));

/** @param {string} name of the key */
export async function showKey(name) {
  try {
    const key = await get(`/eider/v1/keys/${encodeURIComponent(name)}`);
    showSecret(t.keySecret(withoutDot(name)), t.keySecretHelp(key.algorithm), key.secret);
  } catch (e) {
    showSecret(t.keySecret(withoutDot(name)), /** @type {Error} */ (e).message, '');
  }
}

/** @param {string} title @param {string} how @param {string} secret @param {string[]} [notes] */
export function showSecret(title, how, secret, notes = []) {
  Object.assign(created, { title, how, secret, notes });
  showDialog(secretDialog);
}

/** Shows a secret that the cluster cannot show again. @param {Parameters<typeof showSecret>} content */
export function showSecretOnce(...content) {
  showSecret(...content);
  if (created.secret) showSecretDialog(secretDialog);
}

const secretDialog = () =>
  dialog(
    created.title,
    { key: 'once', oncancel: askBeforeClosing(dialogHasInput) },
    [...created.notes, created.how].map((text) => h('p', null, withCode(text))),
    loopbackOrigin.test(created.secret) && h('p.muted', null, withCode(t.loopbackLink)),
    created.secret && h('pre.mono', { tabindex: 0 }, created.secret),
    created.secret &&
      h(
        'div.acts',
        null,
        copyButton(created.secret, { class: 'primary' }),
        dialogHasInput() && h('button', { type: 'button', onclick: () => showDialog(null) }, t.secretSaved),
      ),
  );

/** @param {string} name @param {string} label @param {string[][]} options */
const selectField = (name, label, options) => formSelect(form.fields, name, label, options);

/** @param {string[]} names */
const roleOptions = (names) => names.map((r) => [r, t.roles[r]]);

export const lifetimes = [...[30, 90, 365].map((days) => [`${days * 24}h`, t.days(days)]), ['', t.noExpiry]];

function subjectOptions() {
  const options = [['', t.chooseSubject], ...ruleSubjects(), ['token *', t.anyToken], [anyClient, t.anyone]];
  const stored = form.edited ? subjectOf(form.edited) : '';
  return options.some(([value]) => value === stored) ? options : [...options, [stored, stored]];
}

const operationOptions = () =>
  [...new Set([...Object.keys(t.operations), 'update,transfer', form.edited?.allow.join() ?? 'update'])].map((list) => [
    list,
    list
      .split(',')
      .map((name) => t.operations[name])
      .join(', '),
  ]);

/** @type {Record<Kind, () => import('../shared/dom.js').Kid[]>} */
const fields = {
  tokens: () => [
    formField(form.fields, 'name', t.colName, t.tokenName, { required: true }),
    selectField('role', t.role, roleOptions(['rules', 'admin', 'read', 'metrics'])),
    form.fields.role === 'rules' && h('p.muted', null, t.tokenNeedsRule),
    selectField('life', t.valid, lifetimes),
  ],
  people: () => [
    formField(form.fields, 'name', t.nameOrEmail, t.userNameHint, { required: true }),
    selectField('role', t.role, roleOptions(['rules', 'read', 'admin'])),
    h('p.muted', null, t.rolesHow[form.fields.role]),
    form.fields.role === 'rules' &&
      formField(form.fields, 'names', t.zones, t.userZonesHow, { placeholder: 'example.org, example.net', ...zoneField }),
    zoneChoices(form.fields.names),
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
  rules: ruleFields,
};

/** The fields of an access rule. Which of them appear depends on the values of the earlier ones. */
function ruleFields() {
  return [
    formSelect(form.fields, 'who', t.appliesTo, subjectOptions(), { required: true }),
    formField(form.fields, 'prefixes', t.from, t.fromHow, { placeholder: '192.0.2.0/24', required: form.fields.who === anyClient }),
    selectField('allow', t.may, operationOptions()),
    !form.fields.everyZone &&
      formField(form.fields, 'zone', t.zone, t.ruleZone, { required: true, placeholder: 'example.org', ...zoneField }),
    switchControl(form.fields, 'everyZone', t.ruleForAllZones),
    zoneChoices(form.fields.zone),
    allowsUpdates() && selectField('scope', t.names, Object.entries(t.nameScopes)),
    needsName() && formField(form.fields, 'owner', t.colName, '', { required: true, placeholder: 'www.example.org' }),
    allowsUpdates() && formField(form.fields, 'types', t.ruleTypes, t.ruleTypesHow, { placeholder: 'TXT' }),
    canBeNarrow() && h('div', { key: 'narrow' }, switchControl(form.fields, 'narrow', t.readOnlyName), h('small', null, t.readOnlyNameHow)),
    mayBeOwner() && h('div', { key: 'own' }, switchControl(form.fields, 'own', t.onlyOwnRecords), h('small', null, t.onlyOwnRecordsHow)),
    addsOwnRecords() && h('div', { key: 'shared' }, switchControl(form.fields, 'shared', t.shareNames), h('small', null, t.shareNamesHow)),
    addsOwnRecords() &&
      formField(form.fields, 'expires', t.maxLease, t.maxLeaseHow, {
        placeholder: '8d',
        pattern: '([1-9]\\d*[wdhms])+',
        title: t.maxLeaseFormat,
      }),
    ...optionFields(form.fields, form.edited),
    allowsUpdates() && form.fields.scope !== 'any' && !canBeNarrow() && readingNotice(form.fields.who, '', Boolean(form.fields.own)),
  ];
}

const createDialog = () =>
  dialog(
    formTitle(),
    { key: `grant ${form.kind}`, focus: 'input, select' },
    h('form.form', { onsubmit: submit }, fields[form.kind](), formFooter(form, formButton())),
  );
