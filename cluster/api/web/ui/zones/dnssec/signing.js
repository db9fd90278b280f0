// The DNSSEC page of a zone: next steps, the DS record for the parent zone, and the keys.
import { problemsOf } from '../../cluster/overview/problems.js';
import { formatServers, parseServer, serverList } from '../settings/setting_forms.js';
import { get, zonePath } from '../../shared/api.js';
import { canCommit } from '../../shared/cluster_status.js';
import { timeAgo, emptyState, formFooter, notice, row, dialog, table, loadError, withCode } from '../../shared/components.js';
import { confirmAction } from '../../shared/confirm_action.js';
import { amountControl, copyLine, equivalentCommand, formatAmount, parseDuration, switchControl } from '../../shared/controls.js';
import { displayName, withoutDot } from '../../shared/dns.js';
import { h } from '../../shared/dom.js';
import { zoneLink } from '../../shared/links.js';
import { redraw, announce, showDialog, state } from '../../shared/state.js';
import { formatTime, number, sentence, t } from '../../shared/text.js';
import { verdictKey, verdictNotice } from '../parent_verdict.js';
import { loadStates } from '../zone_states.js';

/**
 * @typedef {API['Step']} Step
 * @typedef {API['DSForms']} Forms
 * @typedef {API['Key']} Key
 * @typedef {API['SignedZone']} Signing
 */

/** Reload interval in ms while the page is shown; keys also change over time. */
const every = 10_000;

const view = {
  zone: '',
  /** @type {Signing | null} */
  data: null,
  read: 0,
  error: '',
  form: 'ds',
  checking: false,
  /** The progress or the result of the last check of the DS record. */
  dsCheck: '',
  /** The `verdictKey` after that check; empty until it is known. */
  checkedVerdict: '',
  /** @type {API['Report'] | null} */
  report: null,
};

let currentLoad = 0;

/** @param {string} apex */
export async function load(apex) {
  const mine = ++currentLoad;
  if (view.zone !== apex) Object.assign(view, { zone: apex, data: null, report: null, dsCheck: '' });
  view.read = Date.now();
  try {
    const got = await get(`${zonePath(apex)}/dnssec`);
    if (view.zone === apex) Object.assign(view, { data: got, error: '' });
    if (mine === currentLoad) dropOutdatedCheck();
  } catch (e) {
    if (view.zone === apex) view.error = /** @type {Error} */ (e).message;
  }
  redraw();
}

/** Removes the result of the last check once the verdict has changed since. */
function dropOutdatedCheck() {
  if (view.dsCheck === t.verifying) return;
  view.checkedVerdict ||= verdictKey(view.data);
  if (view.checkedVerdict !== verdictKey(view.data)) view.dsCheck = '';
}

export function reloadIfDue() {
  if (view.data && Date.now() - view.read > every) load(view.zone);
}

async function check() {
  const { zone } = view;
  Object.assign(view, { checking: true, report: null, error: '' });
  redraw();
  try {
    const got = await get(`${zonePath(zone)}/dnssec/check`);
    if (view.zone === zone) view.report = got;
  } catch (e) {
    view.error = /** @type {Error} */ (e).message;
  }
  view.checking = false;
  redraw();
}

/** Has the node compare the DS records in the parent zone with the keys. */
async function checkDS() {
  const { zone } = view;
  view.dsCheck = t.verifying;
  redraw();
  const text = await get(`${zonePath(zone)}/delegation`).then(
    (report) => report.checks.at(-1)?.text ?? '',
    (e) => e.message,
  );
  if (view.zone !== zone) return;
  Object.assign(view, { dsCheck: sentence(text), checkedVerdict: '' });
  load(zone);
  loadStates();
}

const canChange = () => state.session?.role === 'admin';

/** @typedef {Pick<import('../../shared/confirm_action.js').Action, 'title' | 'text' | 'button' | 'danger' | 'controls'>} Words */

/**
 * A change of the zone's signing that needs confirmation.
 * @param {Words} words
 * @param {string} path
 * @param {unknown} body
 * @param {() => void} [back]
 */
const changeSigning = (words, path, body, back) =>
  confirmAction({
    ...words,
    back,
    method: 'POST',
    path,
    body,
    conflict: t.signingOutdated,
    done: () => {
      announce(t.done);
      view.dsCheck = '';
      load(view.zone);
      if (path.endsWith('/ds-seen')) checkDS();
    },
  });

/**
 * The request that changes settings of the zone, unless they differ from those that the user saw.
 * @param {Record<string, string>} settings
 * @param {Record<string, string>} seen
 */
const settingsRequest = (settings, seen) => ({
  ops: [{ do: 'set-zone', name: view.zone, settings }],
  expect: [{ zone: view.zone, settings: seen }],
});

/** @param {string} dnssec @param {string} seen its previous value @param {Words} words @param {() => void} [back] */
const setDNSSEC = (dnssec, seen, words, back) =>
  changeSigning(words, '/eider/v1/changes', settingsRequest({ dnssec }, { dnssec: seen }), back);

/** A rollover cannot be canceled, so its confirmation counts as dangerous. */
async function rollKeys() {
  const { route } = state;
  await load(view.zone); // the options may have changed a moment ago
  if (state.route !== route) return;

  // Another algorithm would replace a running rollover. Without one, the server refuses the request.
  const isRolling = view.data?.keys?.some((k) => k.leaves && !k.other);
  const algorithm = isRolling ? '' : (view.data?.new_algorithm ?? '');
  const algorithmName = t.signingChoices.algorithm.options[choices.algorithm.indexOf(algorithm)] ?? algorithm;
  const text = isRolling ? t.rollText : `${t.rollText} ${t.rollAlgorithm(algorithmName)}`;
  const words = { title: t.rollTitle(displayName(view.zone)), text, button: t.roll, danger: true };
  changeSigning(words, `${zonePath(view.zone)}/dnssec/roll`, { ksk: true, zsk: true, algorithm });
}

/** Enables DNSSEC, and offers parent=auto unless the zone has that setting. @param {string} dnssec @param {() => void} [back] */
async function enableDNSSEC(dnssec, back) {
  const { route } = state;
  const got = await get(`${zonePath(view.zone)}/settings`).catch(() => null);
  if (state.route !== route) return;
  const isOffered = got?.settings.some((s) => s.key === 'parent' && !s.set);
  const choice = { parent: isOffered };
  const words = {
    title: t.signTitle(displayName(view.zone)),
    text: t.signText,
    button: t.sign,
    controls: () => isOffered && switchControl(choice, 'parent', t.watchParent),
  };

  const seen = { dnssec: '' };
  const request = () =>
    choice.parent ? settingsRequest({ dnssec, parent: 'auto' }, { ...seen, parent: '' }) : settingsRequest({ dnssec }, seen);
  changeSigning(words, '/eider/v1/changes', { toJSON: request }, back);
}

/** The choices of the dnssec setting. Other options of the setting are kept. */
const choices = { algorithm: ['ecdsa', 'ed25519'], keys: ['', 'ksk+zsk'], denial: ['', 'nsec3', 'nsec3-optout'] };
const form = {
  /** The setting that the form replaces; empty if the zone is not signed. */
  seen: '',
  isChangedByOther: false,
  algorithm: '',
  keys: '',
  denial: '',
  signers: /** @type {import('../settings/setting_forms.js').Server[]} */ ([]),
  rest: /** @type {string[]} */ ([]),
  durations: /** @type {Record<string, import('../../shared/controls.js').Amount>} */ ({}),
};
/** The options that are durations, with their usual unit. */
const durationUnits = { zsk: 'd', validity: 'd', propagation: 'h' };
const signerOption = 'multi-signer=';

/** The algorithm that new keys get with the current setting. */
const usualAlgorithm = () => view.data?.new_algorithm ?? choices.algorithm[0];

function openOptions() {
  const words = (view.data?.policy ?? 'on').split(',').filter((w) => w !== 'on' && w !== 'off' && w !== 'nsec');
  const has = (/** @type {string[]} */ of) => of.find((w) => w && words.includes(w)) ?? '';
  Object.assign(form, { algorithm: usualAlgorithm(), keys: has(choices.keys), denial: has(choices.denial) });
  Object.assign(form, { seen: view.data?.policy ?? '', isChangedByOther: false });
  for (const [name, unit] of Object.entries(durationUnits))
    form.durations[name] = parseDuration(words.find((w) => w.startsWith(`${name}=`))?.split('=')[1] ?? '', unit);
  form.signers = words.filter((w) => w.startsWith(signerOption)).map((w) => parseServer(w.slice(signerOption.length)));
  form.rest = words.filter(
    (w) => !w.startsWith(signerOption) && !Object.values(choices).flat().includes(w) && !(w.split('=')[0] in durationUnits),
  );
  showDialog(optionsDialog);
}

/** @param {'algorithm' | 'keys' | 'denial'} name */
const choice = (name) =>
  h(
    'label',
    { key: name },
    h('b', null, t.signingChoices[name].name),
    h('small', null, t.signingChoices[name].how),
    h(
      'select',
      {
        value: form[name],
        onchange: (/** @type {any} */ e) => {
          form[name] = e.target.value;
          redraw();
        },
      },
      choices[name].map((value, i) => h('option', { value }, t.signingChoices[name].options[i])),
    ),
  );

/** The durations that apply. Only a separate ZSK has a rollover interval. */
const durationNames = () => Object.keys(durationUnits).filter((name) => form.keys || name !== 'zsk');

/** @param {string} name */
const durationField = (name) =>
  h(
    'div.duration',
    { key: name },
    amountControl(form.durations, name, t.signingDurations[name].name, t.timeUnits),
    h('small', null, t.signingDurations[name].how),
  );

/** The value of the dnssec setting. */
function policy() {
  const denial = form.denial || (view.data?.policy?.includes('nsec') ? 'nsec' : '');
  const durations = durationNames()
    .filter((name) => formatAmount(form.durations[name]))
    .map((name) => `${name}=${formatAmount(form.durations[name])}`);
  const signers = form.signers
    .map((s) => formatServers([s]))
    .filter(Boolean)
    .map((s) => signerOption + s);
  const namesAlgorithm = form.algorithm !== usualAlgorithm() || form.seen.split(',').includes(form.algorithm);
  return ['on', namesAlgorithm && form.algorithm, form.keys, denial, ...durations, ...signers, ...form.rest].filter(Boolean).join(',');
}

/** @param {Event} event */
function submitOptions(event) {
  event.preventDefault();
  const words = { title: t.signingChangeTitle(displayName(view.zone)), text: t.signingChange, button: t.save };
  if (form.seen) setDNSSEC(policy(), form.seen, words, backToOptions);
  else enableDNSSEC(policy(), backToOptions);
}

/** Returns to the form, and bases it on the current setting. */
async function backToOptions() {
  showDialog(optionsDialog);
  await load(view.zone);
  const current = view.data?.policy ?? '';
  if (current !== form.seen) Object.assign(form, { seen: current, isChangedByOther: true });
}

const optionsDialog = () =>
  dialog(
    t.signingHow,
    { key: 'signing', focus: 'select' },
    h(
      'form.form',
      { onsubmit: submitOptions },
      form.isChangedByOther && h('p.bad', { key: 'changed', role: 'alert' }, t.settingChanged(form.seen || 'off')),
      choice('algorithm'),
      choice('keys'),
      choice('denial'),
      durationNames().map(durationField),
      h(
        'fieldset',
        { key: 'signers' },
        h('legend', null, h('b', null, t.otherSigners), h('small', null, t.otherSignersHow)),
        serverList(form.signers, {}, t.otherSigner),
      ),
      form.rest.length > 0 && h('p.muted', { key: 'rest' }, t.signingRest(form.rest.join(', '))),
      equivalentCommand(['zone', 'set', withoutDot(view.zone), `dnssec=${policy()}`]),
      formFooter({ error: '', busy: false }, t.next),
    ),
  );

/** The button of a step. @param {Step} step @param {Signing} z */
function stepButton(step, z) {
  if (!canChange()) return null;
  const tags = (z.keys ?? []).filter((k) => k.asked).map((k) => k.tag);
  const saw = (/** @type {string} */ button, /** @type {string} */ text, /** @type {number[]} */ list) =>
    h(
      'button',
      {
        type: 'button',
        onclick: () =>
          changeSigning({ title: button, text, button, danger: true }, `${zonePath(z.zone)}/dnssec/ds-seen`, { tags: list, ttl: 0 }),
      },
      button,
    );
  if (['delegate', 'keyless', 'soa-expire', 'above'].includes(step.what))
    return h('a.button', { href: zoneLink(step.what === 'above' ? (z.above?.zone ?? z.zone) : z.zone) }, t.editRecords);
  if (step.what === 'ds') return saw(t.dsPublished, t.dsPublishedText(tags.join(', ')), tags);
  if (step.what === 'no-ds') return saw(t.dsRemoved, t.dsRemovedText, []);
  return null;
}

/** The text of a step, from text.js if available. @param {Step} step @param {string} zone */
export const describeStep = (step, zone) =>
  t.signingSteps[step.what]?.(displayName(zone), step.until ? formatTime(step.until) : '') ?? withCode(step.text);

/** @param {Signing} z */
const steps = (z) =>
  (z.steps ?? []).length > 0 &&
  h(
    'section',
    { key: 'steps' },
    h('h2', null, t.whatNext),
    h(
      'ol.steps',
      null,
      (z.steps ?? []).map((s, i) =>
        h(
          'li',
          { key: `${i}`, class: s.who },
          h('b', null, t.stepWho[s.who] ?? s.who),
          h('p', null, describeStep(s, z.zone)),
          stepButton(s, z),
        ),
      ),
    ),
  );

/** @type {Record<string, (k: Forms) => [string, string][]>} */
const forms = {
  ds: (k) => [[t.dsLine, k.ds]],
  fields: (k) => [
    [t.keyTag, String(k.tag)],
    [t.algorithm, `${k.algorithm}`],
    [t.digestType, '2'],
    [t.digest, k.digest],
  ],
  dnskey: (k) => [
    [t.flags, String(k.flags)],
    [t.protocol, '3'],
    [t.algorithm, `${k.algorithm}`],
    [t.publicKey, k.public_key],
  ],
  sha384: (k) => [[t.dsLine, k.ds_sha384]],
};

/** @param {Signing} z */
const dsSection = (z) =>
  (z.ds ?? []).length > 0 &&
  h(
    'section',
    { key: 'ds' },
    h('h2', null, t.dsForParent),
    z.early
      ? notice('', t.dsEarly, z.parent_request?.from ? t.dsEarlyUntil(formatTime(z.parent_request.from)) : t.dsEarlyMore)
      : h('p.muted', null, t.dsForParentHelp),
    h(
      'div.acts.forms',
      { role: 'group', 'aria-label': t.dsForms },
      Object.keys(forms).map((f) =>
        h(
          'button',
          {
            key: f,
            type: 'button',
            'aria-pressed': String(view.form === f),
            onclick: () => {
              view.form = f;
              redraw();
            },
          },
          t.dsForm[f],
        ),
      ),
    ),
    (z.ds ?? []).map((k) =>
      h(
        'dl.copies',
        { key: `${k.tag}` },
        forms[view.form](k).map(([name, value]) => copyLine(name, value)),
      ),
    ),
  );

/** The type of a key. @param {Key} k */
const keyPurpose = (k) => (k.ksk && k.zsk ? t.keyBoth : k.ksk ? t.keyKSK : t.keyZSK);
/** The status of a key. @param {Key} k */
const keyStatus = (k) =>
  [
    k.other ? t.keyOther : k.signs || k.signs_keys ? t.keySigns : k.shown ? t.keyPublished : t.keyUnpublished,
    k.leaves && !k.other && t.keyRetiring,
    k.kept && t.keyKept,
  ]
    .filter(Boolean)
    .join(', ');
/** @type {Record<number, string>} */
const algorithms = { 8: 'RSA/SHA-256', 10: 'RSA/SHA-512', 13: 'ECDSA P-256', 14: 'ECDSA P-384', 15: 'Ed25519', 16: 'Ed448' };

/** @param {Signing} z */
const keys = (z) =>
  (z.keys ?? []).length > 0 &&
  h(
    'section',
    { key: 'keys' },
    h('h2', null, t.signingKeys),
    table(
      '',
      t.signingKeys,
      [t.keyTag, t.keyFor, t.algorithm, t.status, t.keyMade],
      (z.keys ?? []).map((k) =>
        row(
          { key: `${k.tag} ${k.algorithm}` },
          h('span.mono', null, k.tag),
          keyPurpose(k),
          algorithms[k.algorithm] ?? k.algorithm,
          keyStatus(k),
          k.made && timeAgo(k.made),
        ),
      ),
    ),
  );

/** Whether the parent zone is on this cluster, which updates its DS records. @param {Signing} z */
const hasLocalParent = (z) => Boolean(z.above && !z.above.lacks_ns);

const checkButton = () => h('button', { type: 'button', onclick: () => view.dsCheck === t.verifying || checkDS() }, t.checkDS);
const dsCheckResult = () => h('p.checked', { key: 'ds-check', role: 'status' }, view.dsCheck);

function checkReport() {
  if (view.checking) return h('p.checked', { key: 'checking', role: 'status' }, t.checking);
  const r = view.report;
  if (!r) return null;
  if (!r.problems?.length)
    return h('p.checked', { key: 'good', role: 'status' }, h('i', null, '\u2713'), t.signaturesGood(number(r.signatures)));
  return notice(
    'stop',
    t.signaturesBad(r.problems.length),
    h(
      'ul',
      null,
      r.problems.map((p, i) => h('li', { key: `${i}` }, p)),
    ),
  );
}

/** Disables DNSSEC. The setting keeps its options, for the case that the user returns. @param {Signing} z */
function disableDNSSEC({ zone, policy }) {
  const words = { title: t.unsignTitle(displayName(zone)), text: t.unsignText, button: t.unsign, danger: true };
  const options = policy.split(',').filter((option) => option !== 'on' && !option.startsWith(signerOption));
  setDNSSEC(['off', ...options].join(','), policy, words);
}

/** Enables DNSSEC again while it is being disabled. @param {Signing} z */
function keepDNSSEC({ zone, policy }) {
  const words = { title: t.keepSigningTitle(displayName(zone)), text: t.keepSigningText, button: t.keepSigning };
  setDNSSEC(policy.replace(/^off(,force)?/, 'on'), policy, words);
}

/** The buttons that change the signing of a zone. @param {Signing} z */
function changeButtons(z) {
  const props = { type: 'button', disabled: !canCommit() };
  if (['leaving', 'ending'].includes(z.state)) return [h('button', { ...props, key: 'keep', onclick: () => keepDNSSEC(z) }, t.keepSigning)];

  return [
    z.state === 'signed' && h('button', { ...props, key: 'roll', onclick: rollKeys }, t.roll),
    h('button', { key: 'options', type: 'button', onclick: openOptions }, t.signingHow),
    h('button.danger', { ...props, key: 'disable', onclick: () => disableDNSSEC(z) }, t.unsign),
  ];
}

/** @param {Signing} z */
const signingActions = (z) =>
  h(
    'div.acts',
    { key: 'acts' },
    h('button', { type: 'button', onclick: check, disabled: view.checking }, t.checkSignatures),
    canChange() && changeButtons(z),
  );

export function signingPage() {
  const z = view.data;

  const error = loadError(view.error);
  if (!z || z.state === 'unsigned') {
    return h(
      'div.signing',
      { key: `signing ${view.zone}` },
      error,
      z && problemsOf(view.zone).some((p) => p.code === 'wrong_ds') && h('p.bad', { key: 'wrong' }, t.leftoverDS, ' ', checkButton()),
      dsCheckResult(),
      z &&
        emptyState(
          t.unsigned,
          t.unsignedMore,
          canChange() && h('button.primary', { type: 'button', disabled: !canCommit(), onclick: () => enableDNSSEC('on') }, t.sign),
          canChange() && h('button.quiet', { type: 'button', onclick: openOptions }, t.signingHow),
        ),
    );
  }

  return h(
    'div.signing',
    { key: `signing ${view.zone}` },
    error,
    verdictNotice(z, !hasLocalParent(z) && checkButton()),
    dsCheckResult(),
    steps(z),
    dsSection(z),
    keys(z),
    z.expires && h('p.muted', { key: 'expires' }, t.goodUntil(formatTime(z.expires))),
    checkReport(),
    signingActions(z),
  );
}
