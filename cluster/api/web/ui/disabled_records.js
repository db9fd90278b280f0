// Disabled records are stored but not served. Only the PowerDNS API has them, so they are changed
// immediately instead of staged, and finding them requires reading the whole zone.
import { get } from './api.js';
import { iconButton, loadError, row, table } from './components.js';
import { confirmAction } from './confirm_action.js';
import { relativeName, shortTTL } from './dns.js';
import { h } from './dom.js';
import { toUnicode, unescapeBytes } from './idna.js';
import { mayChange } from './rights.js';
import * as staged from './staged.js';
import { announce, redraw, state } from './state.js';
import { t } from './text.js';
import { VIEW } from './view_records.js';
import { reloadRRsets, zone } from './zone.js';

/** @typedef {{name: string, type: string, ttl: number, data: string}} OneRecord */

const maxAutomatic = 2000; // RRsets; a larger zone is only read while the list is open

const list = { apex: '', version: -1, loading: false, open: false, why: '', records: /** @type {OneRecord[] | null} */ (null) };

/** @param {string} apex */
const powerDNSPath = (apex) => `/api/v1/servers/localhost/zones/${encodeURIComponent(apex)}`;

async function load() {
  const { apex, version } = zone;
  Object.assign(list, { version, loading: true });
  try {
    /** @type {{name: string, type: string, ttl: number, records: {content: string, disabled: boolean}[]}[]} */
    const sets = (await get(powerDNSPath(apex))).rrsets;
    const records = sets.flatMap(({ name, type, ttl, records }) =>
      records.filter((r) => r.disabled).map((r) => ({ name, type, ttl, data: r.content })),
    );
    if (list.apex === apex) Object.assign(list, { records, why: '' });
  } catch (e) {
    if (list.apex === apex) list.why = /** @type {Error} */ (e).message;
  }
  list.loading = false;
  redraw();
}

/** @param {OneRecord} one */
const describe = (one) => `${toUnicode(relativeName(one.name, zone.apex))} ${one.type} ${unescapeBytes(one.data)}`;

/**
 * @param {OneRecord} one
 * @param {'disable' | 'enable' | 'delete'} action
 * @param {() => void} [then]
 */
function change(one, action, then) {
  const { apex } = zone;
  const { name, type, ttl, data } = one;
  const rrset = {
    name,
    type,
    ttl,
    changetype: action === 'delete' ? 'PRUNE' : 'EXTEND',
    records: [{ content: data, disabled: action !== 'enable' }],
  };
  confirmAction({
    title: `${t[action]} ${describe(one)}`,
    text: t.disabledHelp[action],
    button: t[action],
    danger: action === 'delete',
    method: 'PATCH',
    path: powerDNSPath(apex),
    body: { rrsets: [rrset] },
    done: () => {
      list.open = true;
      then?.();
      announce(t.done);
      reloadRRsets(apex, [one]).catch(() => undefined); // the event of the change reloads them, too
    },
  });
}

/** @param {import('./record_rows.js').Row} record */
export const canDisable = ({ set }) => !['SOA', 'POOL', VIEW].includes(set.type) && !staged.entryOf(zone.apex, set);

/** @param {import('./record_rows.js').Row} record @param {() => void} then */
export const disableRecord = ({ set, key }, then) => change({ name: set.name, type: set.type, ttl: set.ttl, data: key }, 'disable', then);

/** The disabled records of the open zone. */
export function disabledSection() {
  if (list.apex !== zone.apex) Object.assign(list, { apex: zone.apex, version: -1, open: false, why: '', records: null });
  if (zone.secondary) return null;
  const isLarge = zone.sets.length > maxAutomatic;
  if (zone.done && (!isLarge || list.open) && !list.loading && list.version !== zone.version) load();
  const { records } = list;
  return (
    (isLarge || Boolean(records?.length || (list.why && !state.nodeDown))) &&
    h(
      'details.disabled',
      {
        key: 'disabled',
        open: list.open,
        ontoggle: (/** @type {any} */ e) => {
          list.open = e.target.open;
          redraw();
        },
      },
      h('summary', null, t.disabledRecords(records?.length)),
      loadError(list.why, load),
      list.open && !records && !list.why && h('p.muted', { role: 'status' }, t.loading),
      list.open &&
        records &&
        records.length > 0 &&
        table(
          '',
          t.disabledRecords(),
          [t.colName, t.colType, t.colTTL, t.colData, t.colActions],
          records.map((one) =>
            row(
              { key: describe(one) },
              toUnicode(relativeName(one.name, zone.apex)),
              h('span.mono', null, one.type),
              h('span.mono', null, shortTTL(one.ttl)),
              h('span.mono', null, unescapeBytes(one.data)),
              mayChange(zone.apex, one) &&
                h(
                  'div.acts',
                  null,
                  h(
                    'button',
                    { type: 'button', 'aria-label': `${t.enable} ${describe(one)}`, onclick: () => change(one, 'enable') },
                    t.enable,
                  ),
                  iconButton('remove', `${t.delete} ${describe(one)}`, () => change(one, 'delete')),
                ),
            ),
          ),
        ),
    )
  );
}
