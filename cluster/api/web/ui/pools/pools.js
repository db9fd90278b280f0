// The Pools tab of a zone: the addresses of each POOL record with their health.
import { saving } from '../zones/review/review.js';
import { get, zonePath } from '../shared/api.js';
import { canCommit } from '../shared/cluster_status.js';
import { emptyState, loadError, row, table, timeAgo, viewLabel } from '../shared/components.js';
import { confirmAction } from '../shared/confirm_action.js';
import { displayName, shortTTL } from '../shared/dns.js';
import { h } from '../shared/dom.js';
import { icon } from '../shared/icons.js';
import { isAdmin } from '../shared/rights.js';
import * as staged from '../shared/staged.js';
import { announce, redraw } from '../shared/state.js';
import { formatTime, nodeName, t, userName } from '../shared/text.js';
import { parseRecord, rrsetOf } from '../shared/view_records.js';
import { zone } from '../shared/zone.js';
import { openPoolForm, parsePool, removePool } from './pool_form.js';

/**
 * @typedef {API['Address']} Member
 * @typedef {API['poolLine']} Pool
 */

const reloadInterval = 5000; // ms; the results of single nodes change without an event
const pageSize = 50; // pools

const view = { zone: '', pools: /** @type {Pool[] | null} */ (null), error: '', read: 0, version: 0, shown: pageSize };

/** @param {string} apex */
export async function load(apex) {
  if (view.zone !== apex) Object.assign(view, { zone: apex, pools: null, error: '', shown: pageSize });
  Object.assign(view, { read: Date.now(), version: zone.version });
  try {
    const pools = await get(`${zonePath(apex)}/pools?brief=1`);
    if (view.zone === apex) Object.assign(view, { pools, error: '' });
  } catch (e) {
    if (view.zone === apex) view.error = /** @type {Error} */ (e).message;
  }
  redraw();
}

export function reloadIfDue() {
  if (view.zone && (Date.now() - view.read > reloadInterval || view.version !== zone.version)) load(view.zone);
}

/** Returns the names whose pools contain an address, in all zones. @param {string} address */
async function namesWith(address) {
  const members = await get('/eider/v1/checks');
  return [...new Set(members.filter((m) => m.address === address).flatMap((m) => m.names))];
}

/** Starts or ends the maintenance of an address. @param {Member} m */
async function toggleDrain(m) {
  let names;
  try {
    names = await namesWith(m.address);
  } catch (e) {
    view.error = /** @type {Error} */ (e).message;
    redraw();
    return;
  }

  const action = m.state === 'drained' ? 'undrain' : 'drain';
  confirmAction({
    title: `${t[action]} ${m.address}`,
    text: t.drainHelp[action],
    noDifference: t.noDifferenceOutsideViews,
    about: names,
    button: t[action],
    command: ['check', action, m.address],
    method: action === 'drain' ? 'PUT' : 'DELETE',
    path: `/eider/v1/checks/${encodeURIComponent(m.address)}`,
    body: action === 'drain' ? { state: 'drained' } : undefined,
    preview: true,
    anySerial: true,
    done: () => {
      announce(t.done);
      load(view.zone);
    },
  });
}

/** @param {Member} m */
function memberStatus(m) {
  if (m.assumed) return m.nodes?.length ? t.notReached : t.notProbed;
  return m.state === 'up' && !m.check ? t.notChecked : (t.memberStates[m.state] ?? m.state);
}

/** @param {Pool} pool @param {Member} m */
function memberRow(pool, m) {
  const { group = '0', weight = '' } = parsePool(pool.pool).members.find((one) => one.address === m.address) ?? {};
  const action = m.state === 'drained' ? t.undrain : t.drain;

  return row(
    { key: m.address, class: m.state === 'down' ? 'down' : '' },
    [h('span.mono', null, m.address), h('small', null, ` ${t.poolGroups[group]}${weight && `, ${t.weight.toLowerCase()} ${weight}`}`)],
    [memberStatus(m), h('small', null, pool.answers.includes(m.address) ? t.inResponses : t.notInResponses)],
    [
      m.since && timeAgo(m.since),
      m.by && h('small', null, t.decidedBy(userName(m.by))),
      m.until && h('small', null, t.until(formatTime(m.until))),
    ],
    [
      m.error || m.note || (!m.check && t.noCheck),
      m.nodes && h('small', null, m.nodes.map((n) => `${nodeName(n.node)}: ${n.up ? t.probePassed : t.probeFailed}`).join(', ')),
    ],
    isAdmin() &&
      h(
        'button',
        { type: 'button', 'aria-label': `${action} ${m.address}`, disabled: !canCommit(), onclick: () => toggleDrain(m) },
        action,
      ),
  );
}

/** @param {Pool} pool */
function poolSection(pool) {
  const name = `${displayName(pool.name)}${pool.view ? `, ${t.inView(pool.view)}` : ''}`;
  const isStaged = Boolean(staged.entryOf(zone.apex, rrsetOf(pool.name, 'POOL', pool.view ?? '')));

  return h(
    'div.pool',
    { key: name },
    h(
      'div.tools',
      null,
      h('h2', null, displayName(pool.name), viewLabel(pool.view ?? '')),
      h('p.count', null, `${t.colTTL} ${shortTTL(pool.ttl)}`, isStaged && `, ${t.poolStaged}`),
      mayEdit() &&
        h(
          'button',
          { type: 'button', 'aria-label': `${t.editPool} ${name}`, disabled: !zone.done || saving, onclick: () => openPoolForm(pool) },
          t.editPool,
        ),
      mayEdit() &&
        h(
          'button.danger',
          { type: 'button', 'aria-label': `${t.removePool} ${name}`, disabled: !zone.done || saving, onclick: () => removePool(pool) },
          t.removePool,
        ),
    ),
    pool.members.length > 0 &&
      table(
        'members',
        name,
        [t.ipAddress, t.status, t.since, t.healthCheck, t.colActions],
        pool.members.map((m) => memberRow(pool, m)),
      ),
  );
}

/**
 * The pools that are staged but not stored, so that their form can be opened again.
 * @param {Pool[]} stored
 * @returns {Pool[]}
 */
const newPools = (stored) =>
  staged
    .all(zone.apex)
    .flatMap((e) => staged.remainingRecords(e).map((record) => ({ ...parseRecord(e, record), name: e.name })))
    .filter((one) => one.type === 'POOL' && !stored.some((pool) => pool.name === one.name && (pool.view ?? '') === one.view))
    .map(({ name, view, ttl, data }) => ({ name, view, ttl, pool: data, answers: [], members: [] }));

const mayEdit = () => isAdmin() && !zone.secondary;

export function poolsPage() {
  const pools = view.pools && [...newPools(view.pools), ...view.pools];

  const add =
    mayEdit() &&
    h('button', { key: 'add', type: 'button', id: 'add', class: 'primary', onclick: () => openPoolForm(null) }, icon('add'), t.addPool);

  return h(
    'section.pools',
    { key: `pools ${view.zone}` },
    loadError(view.error),
    pools &&
      (pools.length
        ? [
            h('div.tools', { key: 'tools' }, h('p.count', null, t.poolsCount(pools.length)), add),
            ...pools.slice(0, view.shown).map(poolSection),
          ]
        : emptyState(t.noPools, t.noPoolsHow, add)),
    pools && pools.length > view.shown && morePoolsButton(),
  );
}

function morePoolsButton() {
  const showMore = () => {
    view.shown += pageSize;
    redraw();
  };
  return h('div.acts.end', { key: 'more' }, h('button', { type: 'button', onclick: showMore }, t.morePools));
}
