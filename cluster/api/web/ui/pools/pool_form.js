// The form that edits a POOL record.
import { viewNames } from '../zones/records/editor_form.js';
import { replacesAddresses } from '../zones/records/record_hint.js';
import { canSave, saveNow, saving, stageAndReview } from '../zones/review/review.js';
import { dialog, formFooter, viewLabel } from '../shared/components.js';
import {
  controlRow,
  equivalentCommand,
  listControl,
  numberControl,
  selectControl,
  switchControl,
  textControl,
} from '../shared/controls.js';
import { defaultTTL, displayName, secondsOf, shortTTL } from '../shared/dns.js';
import { h } from '../shared/dom.js';
import { askBeforeClosing } from '../shared/drafts.js';
import * as staged from '../shared/staged.js';
import { currentRRset, siblingRecords, stageParsed } from '../shared/staged_records.js';
import { redraw, showDialog, state } from '../shared/state.js';
import { sentence, t } from '../shared/text.js';
import { editableName, parseFields } from '../shared/typed.js';
import { haveSameTTL, parseRecord, recordKey, rrsetOf } from '../shared/view_records.js';
import { loadRRset, zone } from '../shared/zone.js';

const newMember = { address: '', group: '0', weight: '' };

/** Parses the data of a POOL in the form that the server returns. @param {string} data */
export function parsePool(data) {
  const members = [];
  /** @type {Record<string, string>} */
  const options = {};
  let [group, nothing] = [0, false];
  for (const word of data.split(' ').filter(Boolean)) {
    const [, key, value] = /^(\w+)=(.*)$/.exec(word) ?? [];
    if (key) options[key] = value;
    else if (word === 'else') group++;
    else if (word === 'nothing') nothing = true;
    else members.push({ address: word.split('*')[0], group: String(group), weight: word.split('*')[1] ?? '' });
  }
  const { check = '', name: host = '', status = '', word = '', redirects = '', every = '', ...unknown } = options;
  const [, kind = '', port = '', path = ''] = /^(\w+):(\d*)(.*)$/.exec(check) ?? [];
  return { members, nothing, kind, port, path, host, status, word, redirects, every: every && String(secondsOf(every)), unknown };
}

/**
 * `had` is the RRset of the edited pool when the form was opened, and null if it is not stored.
 * `target` is the server's reading of the name and the view.
 */
const form = {
  ...parsePool(''),
  name: '',
  view: '',
  ttl: '',
  isEdit: false,
  had: /** @type {import('../shared/state.js').RRset | null} */ (null),
  target: { name: '', view: '', type: 'POOL' },
  nameHint: '',
  error: '',
  busy: false,
};

/** The words of the record data. */
function dataWords() {
  const groups = Object.keys(t.poolGroups).map((group) =>
    form.members.filter((m) => m.group === group && m.address.trim()).map((m) => `${m.address.trim()}${m.weight && `*${m.weight}`}`),
  );
  const addresses = [...groups, form.nothing ? ['nothing'] : []]
    .filter((group) => group.length)
    .flatMap((group, i) => (i ? ['else', ...group] : group));
  const isHTTP = form.kind.startsWith('http');
  const options = form.kind && {
    check: `${form.kind}:${form.port}${isHTTP ? form.path.trim().replace(/^\/?/, '/') : ''}`,
    ...(isHTTP && { name: form.host, status: form.status, word: form.word, redirects: form.redirects }),
    every: form.every && `${form.every}s`,
  };
  return [
    ...addresses,
    ...Object.entries({ ...options, ...form.unknown })
      .filter(([, value]) => value.trim())
      .map(([key, value]) => `${key}=${value.trim()}`),
  ];
}

const currentInput = () => JSON.stringify([form.name, form.view, form.ttl, dataWords()]);
/** The input of the form when it was opened. */
let initialInput = '';

/** @param {import('./pools.js').Pool | null} pool null for a new one */
export async function openPoolForm(pool) {
  const target = { name: pool?.name ?? zone.apex, view: pool?.view ?? '', type: 'POOL' };
  const set = rrsetOf(target.name, 'POOL', target.view);
  const had = pool && (currentRRset(set) ?? (await loadRRset(zone.apex, set).catch(() => null)));
  const [shown = pool && { data: pool.pool, ttl: pool.ttl }] = pool ? siblingRecords(target, zone.apex, had) : [];
  Object.assign(form, parsePool(shown?.data ?? 'check=https:/'), {
    isEdit: pool !== null,
    had,
    target,
    view: target.view,
    name: pool ? editableName(pool.name, zone.apex) : '',
    nameHint: '',
    ttl: shortTTL(shown?.ttl ?? defaultTTL('POOL')),
    error: '',
    busy: false,
  });
  if (!pool) form.members = [{ ...newMember }, { ...newMember }];
  initialInput = currentInput();
  showDialog(poolDialog);
}

const typedName = () => ({ zone: zone.apex, name: form.isEdit ? form.target.name : form.name, view: form.view });

/** Asks the server for the full name. */
async function resolveName() {
  const typed = JSON.stringify(typedName());
  const [one] = await parseFields([typedName()]).catch(() => []); // saving reports a failure
  if (!one || typed !== JSON.stringify(typedName())) return;
  form.nameHint = one.error?.text ?? one.warnings[0] ?? '';
  if (one.name) form.target = { name: one.name, view: one.view, type: 'POOL' };
  redraw();
}

/** Has the server parse the form. It throws an error if the form is invalid. */
async function parseForm() {
  if (!form.members.some((m) => m.address.trim())) throw new Error(t.isMissing(t.ipAddress));
  const [one] = await parseFields([{ ...typedName(), type: 'POOL', ttl: form.ttl, data: dataWords().join(' ') }]);
  if (one.error) throw new Error(sentence(one.error.text));
  if (!form.isEdit && siblingRecords(one).length) throw new Error(t.poolExists);
  return one;
}

/**
 * The key of the stored or staged record of a pool, or null. The RRset of a view also holds the other records of the name.
 * @param {{name: string, view: string, type: string}} pool
 * @param {import('../shared/state.js').RRset | null} had
 */
function keyOfPool(pool, had) {
  const set = rrsetOf(pool.name, 'POOL', pool.view);
  const entry = staged.entryOf(zone.apex, set);
  const candidates = [...(had?.records ?? []), ...(entry ? staged.remainingRecords(entry) : [])];
  const found = candidates.find((record) => haveSameTTL(parseRecord({ ...set, ttl: 0 }, record), pool));
  return found ? recordKey(set, found) : null;
}

/** @param {import('../shared/typed.js').Parsed} one */
function stagePool(one) {
  if (form.isEdit) stageParsed(one, form.had, keyOfPool(one, form.had));
  else stageParsed(one, currentRRset(rrsetOf(one.name, 'POOL', one.view)));
}

/** Stages the removal of a pool, and opens the review. @param {import('./pools.js').Pool} pool */
export const removePool = ({ name, view = '' }) =>
  stageAndReview(() => {
    const set = rrsetOf(name, 'POOL', view);
    const had = currentRRset(set);
    const key = keyOfPool({ name, view, type: 'POOL' }, had);
    if (key !== null) staged.stage(zone.apex, set, had, key, null);
  });

function viewControl() {
  const names = viewNames(form.view);
  const options = Object.fromEntries(names.map((name) => [name, t.inView(name)]));
  return names.length > 0 && !form.isEdit && selectControl(form, 'view', t.forWhom, { '': t.everybody, ...options });
}

/** @param {Event} event */
async function savePool(event) {
  event.preventDefault();
  if (form.busy) return;
  Object.assign(form, { busy: true, error: '' });
  redraw();
  const one = await parseForm().catch((e) => void (form.error = e.message));
  form.busy = false;
  if (!one || state.dialog !== poolDialog) return redraw();
  const isOnlyEdit = canSave();
  stagePool(one);
  showDialog(null);
  if (isOnlyEdit) await saveNow(replacesAddresses(one), reopenForm);
}

function reopenForm() {
  showDialog(poolDialog);
  state.typedIn = poolDialog;
}

/** @param {any} event */
function onInput(event) {
  form.error = '';
  if (['name', 'view'].includes(event.target.name)) resolveName();
}

function checkControls() {
  const isHTTP = form.kind.startsWith('http');
  return [
    controlRow(
      'kind',
      selectControl(form, 'kind', t.protocol, t.checkKinds),
      form.kind && numberControl(form, 'port', t.port, { http: '80', https: '443' }[form.kind]),
      form.kind && numberControl(form, 'every', t.checkInterval, '10'),
    ),
    isHTTP && controlRow('request', textControl(form, 'path', t.checkPath, { placeholder: '/' }), textControl(form, 'host', t.checkHost)),
    isHTTP &&
      controlRow(
        'response',
        textControl(form, 'status', t.checkStatus, { placeholder: '200-299' }),
        textControl(form, 'word', t.checkWord),
        numberControl(form, 'redirects', t.checkRedirects, '0'),
      ),
  ];
}

const poolDialog = () =>
  dialog(
    form.isEdit ? `${t.editPool}${form.view && `, ${t.inView(form.view)}`}` : t.addPool,
    { key: 'pool', class: 'wide', focus: 'input:enabled', oncancel: askBeforeClosing(() => currentInput() !== initialInput) },
    h(
      'form.form',
      { onsubmit: savePool, oninput: onInput, onchange: onInput },
      controlRow(
        'name',
        textControl(form, 'name', t.colName, { placeholder: '@', disabled: form.isEdit }),
        textControl(form, 'ttl', t.colTTL, { inputmode: 'text' }),
        viewControl(),
      ),
      h('p.mono.muted', { key: 'full name' }, displayName(form.target.name), viewLabel(form.target.view)),
      form.nameHint && h('p.warning', { key: 'name', role: 'status' }, sentence(form.nameHint)),
      !form.isEdit && replacesAddresses(form.target) && h('p.warning', { key: 'replaces', role: 'status' }, t.replacesAddresses),
      h(
        'fieldset',
        { key: 'members' },
        h('legend', null, h('b', null, t.poolAddresses), h('small', null, t.poolAddressesHow)),
        listControl(form.members, t.poolAddress, newMember, (m) => [
          textControl(m, 'address', t.ipAddress),
          selectControl(m, 'group', t.poolGroup, t.poolGroups),
          numberControl(m, 'weight', t.weight),
        ]),
        switchControl(form, 'nothing', t.poolNothing),
      ),
      h('fieldset', { key: 'check' }, h('legend', null, h('b', null, t.healthCheck), h('small', null, t.healthCheckHow)), checkControls()),
      equivalentCommand([
        'record',
        'set',
        `${form.target.name}${form.target.view && `@${form.target.view}`}`,
        form.ttl.trim(),
        'POOL',
        ...dataWords(),
      ]),
      formFooter({ error: form.error, busy: form.busy || saving }, canSave() ? t.saveNow : t.stageEdit),
    ),
  );
