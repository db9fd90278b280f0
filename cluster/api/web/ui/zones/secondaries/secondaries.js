// The Secondaries tab of a zone: the serial that each secondary serves.
import { confirmDisconnect, openConnect } from '../../access/connect.js';
import { parseServer } from '../settings/setting_forms.js';
import { get, zonePath } from '../../shared/api.js';
import { emptyState, loadError, row, table, timeAgo, withCode } from '../../shared/components.js';
import { withoutDot } from '../../shared/dns.js';
import { h } from '../../shared/dom.js';
import { icon } from '../../shared/icons.js';
import { zoneLink } from '../../shared/links.js';
import { isAdmin } from '../../shared/rights.js';
import { redraw } from '../../shared/state.js';
import { capitalize, formatTime, sentence, t } from '../../shared/text.js';

/**
 * @typedef {API['SecondaryPlace']} Secondary
 * @typedef {API['UnprovenServer']} Unproven
 * @typedef {API['ZoneWhere']} Propagation
 */

const reloadInterval = 10_000; // ms

const view = { zone: '', data: /** @type {Propagation | null} */ (null), busy: false, read: 0, error: '' };

/** Has the node query all secondaries. @param {string} apex */
export async function load(apex) {
  Object.assign(view, { zone: apex, busy: true, data: view.zone === apex ? view.data : null });
  redraw();
  const result = await get(`${zonePath(apex)}/where`).then(
    (data) => ({ data, error: '' }),
    (e) => ({ data: null, error: e.message }),
  );
  if (view.zone === apex) Object.assign(view, result, { busy: false, read: Date.now() });
  redraw();
}

export function reloadIfDue() {
  if (view.zone && !view.busy && Date.now() - view.read > reloadInterval) load(view.zone);
}

/** The result of the last queries, for the tab's mark. @returns {import('../zone_states.js').States} */
export function observed() {
  const all = view.data?.secondaries ?? [];
  return all.length
    ? { secondaries: { state: all.every((s) => s.has) ? 'current' : 'behind', checked: new Date(view.read).toJSON() } }
    : {};
}

/** @param {number | undefined} serial */
function serialCell(serial) {
  return [h('span.unit', null, `${t.serial} `), serial === undefined ? t.unknown : h('span.mono', null, serial)];
}

/** A name server that does not count as a secondary. @param {Unproven} s */
function unprovenRow(s) {
  return row(
    { key: `${s.name} ${s.address}` },
    [h('span.mono', null, s.address ?? withoutDot(s.name)), s.address && h('small', null, ` ${withoutDot(s.name)}`)],
    serialCell(s.serial),
    [h('span.state', null, t.notCounted), h('small', null, withCode(sentence(s.why)))],
    '',
    ...(isAdmin() ? [''] : []),
  );
}

/** Removes the key of a secondary, without which it cannot transfer. @param {string} key */
function disconnectButton(key) {
  const onclick = () => confirmDisconnect('keys', key, () => load(view.zone), t.disconnectSecondaryHow(key));
  return h('button', { type: 'button', 'aria-label': t.disconnectOne(key), onclick }, t.disconnect);
}

/** @param {Secondary} s */
function secondaryRow(s) {
  const { key } = parseServer(s.secondary);
  const status = s.has ? t.follows : s.changes ? t.entriesBehind(s.changes) : t.behind;
  return row(
    { key: s.secondary },
    [h('span.mono', null, s.secondary.split('%')[0]), key && h('small', null, ` ${t.key} ${key}`)],
    serialCell(s.serial),
    [h('span.state', { class: s.has ? 'good' : 'warm' }, status), s.why && h('small', null, withCode(sentence(s.why)))],
    s.since && timeAgo(s.since),
    ...(isAdmin() ? [key && disconnectButton(withoutDot(key))] : []),
  );
}

export function secondariesPage() {
  const { data, zone } = view;

  const connect = () => openConnect({ client: 'bind', name: withoutDot(zone) });
  const add = isAdmin() && h('button.primary', { key: 'add', type: 'button', id: 'add', onclick: connect }, icon('add'), t.addSecondary);
  const rows = [...(data?.secondaries ?? []).map(secondaryRow), ...(data?.unproven ?? []).map(unprovenRow)];

  return h(
    'section.secondaries',
    { key: `secondaries ${zone}` },
    loadError(view.error),
    !data && !view.error && h('p.muted', null, t.queryingSecondaries),
    data &&
      (rows.length
        ? [
            h(
              'div.tools',
              { key: 'tools' },
              h('p.count', null, t.currentSerial(data.serial), t.verifiedAt(formatTime(view.read))),
              h('button', { key: 'check', type: 'button', onclick: () => view.busy || load(zone) }, t.checkNow),
              isAdmin() && h('a.button', { href: `${zoneLink(zone)}/settings` }, t.edit('')),
              add,
            ),
            table('', t.secondaries, [capitalize(t.server), t.serial, t.status, t.since, ...(isAdmin() ? [t.colActions] : [])], rows),
            isAdmin() && h('p.muted', { key: 'removal' }, t.removeSecondaryHow),
          ]
        : emptyState(t.noSecondaries, t.noSecondariesHow, add)),
  );
}
