// Changes that are undone unless they are confirmed. They are shown at the top of each page.
import { requestJSON, get } from '../../shared/api.js';
import { displayName } from '../../shared/dns.js';
import { h } from '../../shared/dom.js';
import { redraw, announce, state } from '../../shared/state.js';
import { t } from '../../shared/text.js';
import { undoUnconfirmed } from './undo.js';

/** @typedef {import('./undo.js').UnconfirmedChange} UnconfirmedChange */

let list = /** @type {UnconfirmedChange[]} */ ([]);
let read = 0;
let ticking = 0;
const every = 10_000; // ms

/** Loads the pending changes, at most every 10 seconds unless `now` is set. @param {boolean} [now] */
export async function load(now) {
  if (!state.session || (!now && Date.now() - read < every)) return;
  read = Date.now();
  list = await get('/eider/v1/trials').catch(() => list);
  clearInterval(ticking);
  ticking = list.length ? setInterval(redraw, 1000) : 0;
  redraw();
}

/** Confirms a pending change, or what remains of one that was partly undone. @param {string} id */
export async function confirmChange(id) {
  try {
    await requestJSON('POST', `/eider/v1/trials/${id}/confirm`);
    announce(t.changeConfirmed);
  } catch (e) {
    announce(/** @type {Error} */ (e).message);
  }
  await load(true);
}

/** The remaining time, such as 9:41. @param {UnconfirmedChange} unconfirmed */
function timeLeft(unconfirmed) {
  const s = Math.max(0, Math.round((Date.parse(unconfirmed.until) - Date.now()) / 1000));
  return `${Math.floor(s / 60)}:${String(s % 60).padStart(2, '0')}`;
}

/** The pending changes of the signed-in user. */
export function unconfirmedNotices() {
  return list
    .filter((one) => one.mine)
    .map((one) =>
      h(
        'div.notice',
        { key: `unconfirmed ${one.id}`, role: 'region', 'aria-label': t.needsConfirmation(one.zones.map(displayName)) },
        h('p', null, h('b', null, t.needsConfirmation(one.zones.map(displayName))), ` ${t.undoneIn} `, h('span.mono', null, timeLeft(one))),
        h(
          'div.acts',
          null,
          h('button.primary', { type: 'button', onclick: () => confirmChange(one.id) }, t.confirm),
          h('button', { type: 'button', onclick: () => undoUnconfirmed(one, () => load(true)) }, t.undoNow),
        ),
      ),
    );
}
