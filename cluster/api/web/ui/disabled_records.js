// Disabled records are stored but not served. They are changed immediately instead of staged.
import { get, zonePath } from './api.js';
import { iconButton, loadError } from './components.js';
import { confirmAction } from './confirm_action.js';
import { relativeName } from './dns.js';
import { h } from './dom.js';
import { toUnicode, unescapeBytes } from './idna.js';
import * as staged from './staged.js';
import { announce, redraw } from './state.js';
import { t } from './text.js';
import { VIEW } from './view_records.js';
import { reloadRRsets, zone } from './zone.js';

/**
 * @typedef {{name: string, type: string, ttl: number, data: string}} OneRecord
 * @typedef {import('./record_rows.js').Row} Row
 */

/** The disabled records of the open zone. `read` is the version of the zone that they belong to. */
export const disabled = { apex: '', read: -1, version: 0, loading: false, why: '', sets: /** @type {import('./state.js').RRset[]} */ ([]) };

async function load() {
  const { apex, version } = zone;
  Object.assign(disabled, { read: version, loading: true });
  try {
    const sets = [];
    for (let after = '', more = true; more; more = Boolean(after)) {
      const got = await get(`${zonePath(apex)}/rrsets?disabled=1&limit=10000&after=${encodeURIComponent(after)}`);
      for (const set of got.rrsets) sets.push({ ...set, isDisabled: true });
      after = got.next ?? '';
    }
    const isSame = sets.length + disabled.sets.length === 0;
    if (disabled.apex === apex) Object.assign(disabled, { sets, why: '', version: disabled.version + Number(!isSame) });
  } catch (e) {
    if (disabled.apex === apex) disabled.why = /** @type {Error} */ (e).message;
  }
  disabled.loading = false;
  redraw();
}

/** Loads the disabled records after each change of the zone. It returns the notice about a failure. */
export function followDisabled() {
  if (disabled.apex !== zone.apex || (!zone.sets.length && disabled.sets.length))
    Object.assign(disabled, { apex: zone.apex, read: -1, why: '', sets: [], version: disabled.version + 1 });
  if (zone.done && !zone.why && !disabled.loading && disabled.read !== zone.version) load();
  return loadError(disabled.why, load);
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
    path: `/api/v1/servers/localhost/zones/${encodeURIComponent(apex)}`,
    body: { rrsets: [rrset] },
    done: () => {
      then?.();
      announce(t.done);
      reloadRRsets(apex, [one]).catch(() => undefined); // the event of the change reloads them, too
    },
  });
}

/** @param {Row} row @returns {OneRecord} */
const recordOf = ({ set, key }) => ({ name: set.name, type: set.type, ttl: set.ttl, data: key });

/** @param {Row} row */
export const canDisable = ({ set }) => !['SOA', 'POOL', VIEW].includes(set.type) && !staged.entryOf(zone.apex, set);

/** @param {Row} row @param {() => void} then */
export const disableRecord = (row, then) => change(recordOf(row), 'disable', then);

/** The buttons of a disabled record. @param {Row} row */
export function disabledActions(row) {
  const one = recordOf(row);
  return [
    h(
      'button.quiet.enable',
      { type: 'button', 'aria-label': `${t.enable} ${describe(one)}`, onclick: () => change(one, 'enable') },
      t.enable,
    ),
    iconButton('remove', `${t.delete} ${describe(one)}`, () => change(one, 'delete'), { key: 'delete' }),
  ];
}
