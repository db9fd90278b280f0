// The form that edits a POOL record.
import { dialog, formFooter } from './components.js';
import { controlRow, equivalentCommand, listControl, numberControl, selectControl, switchControl, textControl } from './controls.js';
import { absoluteName, defaultTTL, isInZone, parseTTL, relativeName, shortTTL } from './dns.js';
import { h } from './dom.js';
import { viewNames } from './editor.js';
import { validateData } from './fields.js';
import { toUnicode } from './idna.js';
import { canSave, saveNow, saving } from './review.js';
import * as staged from './staged.js';
import { currentRRset, siblingRecords } from './staged_records.js';
import { redraw, showDialog, state } from './state.js';
import { t } from './text.js';
import { formatRecord, haveSameTTL, parseRecord, recordKey, rrsetOf } from './view_records.js';
import { zone } from './zone.js';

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
  return { members, nothing, kind, port, path, host, status, word, redirects, every: every && String(parseTTL(every)), unknown };
}

/** `had` is the RRset of the edited pool when the form was opened, and null for a new pool. */
const form = {
  ...parsePool(''),
  name: '',
  view: '',
  ttl: '',
  had: /** @type {import('./state.js').RRset | null} */ (null),
  why: '',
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

/** @param {import('./pools.js').Pool | null} pool null for a new one */
export function openPoolForm(pool) {
  const had =
    pool &&
    (pool.view
      ? currentRRset(pool.name, rrsetOf(pool.name, 'POOL', pool.view).type)
      : { name: pool.name, type: 'POOL', ttl: pool.ttl, records: [pool.pool] });
  Object.assign(form, parsePool(pool?.pool ?? 'check=https:/'), {
    had,
    view: pool?.view ?? '',
    name: pool ? toUnicode(relativeName(pool.name, zone.apex)) : '',
    ttl: shortTTL(pool?.ttl ?? defaultTTL('POOL')),
    why: '',
    busy: false,
  });
  if (!pool) form.members = [{ ...newMember }, { ...newMember }];
  showDialog(poolDialog);
}

const ownerName = () => absoluteName(form.name, zone.apex);

/** The error of the form; empty if it has none. @param {number} ttl @param {string} data */
async function formError(ttl, data) {
  if (!(ttl >= 0 && ttl < 2 ** 31)) return t.dataErrors.ttl;
  if (!isInZone(ownerName(), zone.apex)) return t.dataErrors.outside;
  if (!form.had && siblingRecords(ownerName(), 'POOL', form.view).length) return t.poolExists;
  return form.members.some((m) => m.address.trim())
    ? ((await validateData('POOL', ownerName(), data))?.why ?? '')
    : t.isMissing(t.ipAddress);
}

/** Stages the pool. The RRset of a view also holds the other records of the name. @param {number} ttl @param {string} data */
function stagePool(ttl, data) {
  const { had, view } = form;
  const set = rrsetOf(ownerName(), 'POOL', view);
  const old = had?.records.find((record) => haveSameTTL(parseRecord(had, record), { view, type: 'POOL' }));
  const one = formatRecord({ view, type: 'POOL', ttl, data });
  staged.stage(zone.apex, set, had ?? currentRRset(set.name, set.type), old ? recordKey(set, old) : null, one.record, one.ttl);
}

function viewControl() {
  const names = viewNames(form.view);
  const options = Object.fromEntries(names.map((name) => [name, t.inView(name)]));
  return names.length > 0 && !form.had && selectControl(form, 'view', t.forWhom, { '': t.everybody, ...options });
}

/** @param {Event} event */
async function savePool(event) {
  event.preventDefault();
  const [ttl, data] = [parseTTL(form.ttl), dataWords().join(' ')];
  form.busy = true;
  redraw();
  Object.assign(form, { why: await formError(ttl, data), busy: false });
  if (form.why || state.dialog !== poolDialog) return redraw();
  const isOnlyEdit = canSave();
  stagePool(ttl, data);
  showDialog(null);
  if (isOnlyEdit) await saveNow();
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
    form.had ? `${t.editPool}${form.view && `, ${t.inView(form.view)}`}` : t.addPool,
    { key: 'pool', class: 'wide', focus: 'input:enabled' },
    h(
      'form.form',
      { onsubmit: savePool, oninput: () => (form.why = '') },
      controlRow(
        'name',
        textControl(form, 'name', t.colName, { placeholder: '@', disabled: Boolean(form.had) }),
        textControl(form, 'ttl', t.colTTL, { inputmode: 'text' }),
        viewControl(),
      ),
      !form.had &&
        ['A', 'AAAA'].some((type) => siblingRecords(ownerName(), type, form.view).length) &&
        h('p.warning', { key: 'replaces', role: 'status' }, t.replacesAddresses),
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
      equivalentCommand(['record', 'set', `${ownerName()}${form.view && `@${form.view}`}`, form.ttl.trim(), 'POOL', ...dataWords()]),
      formFooter({ why: form.why, busy: form.busy || saving }, canSave() ? t.saveNow : t.stageEdit),
    ),
  );
