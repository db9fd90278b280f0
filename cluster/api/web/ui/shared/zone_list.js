// The list of all zones. It is loaded page by page.
import { get } from './api.js';
import { isRestricted } from './rights.js';
import { sortedBy, zoneKey } from './search_text.js';
import { redraw } from './state.js';

/**
 * @typedef {API['ZoneLine']} Zone
 * @typedef {API['DeletedZone']} DeletedZone
 */

export const list = {
  /** @type {DeletedZone[]} */
  deleted: [],
  zones: /** @type {Zone[]} */ ([]),
  done: false,
  error: '',
  find: '',
};

/** Loads all zones. */
export async function loadZones() {
  /** @type {Zone[]} */
  const zones = [];
  const mine = ++reading;
  list.error = '';

  if (!isRestricted()) {
    get('/eider/v1/deleted').then(
      (deleted) => {
        list.deleted = deleted;
        redraw();
      },
      () => undefined,
    ); // the request for the zones reports the error
  }

  try {
    for (let after = '', limit = 200; ; limit = 5000) {
      const got = await get(`/eider/v1/zones?states=1&limit=${limit}&after=${encodeURIComponent(after)}`);
      if (mine !== reading) return;

      zones.push(...got.zones);
      after = got.next ?? '';
      if (!after || zones.length > list.zones.length) Object.assign(list, { zones: sortedBy(zones, (z) => zoneKey(z.name)), done: !after });
      redraw();
      if (!after) return;
    }
  } catch (e) {
    list.error = /** @type {Error} */ (e).message;
    redraw();
  }
}
let reading = 0;
