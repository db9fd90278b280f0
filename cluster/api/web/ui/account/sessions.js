// Browser sessions: your own on the Account page, those of all users on the Access page.
import { get } from '../shared/api.js';
import { timeAgo, row, table, iconButton, loadError } from '../shared/components.js';
import { confirmAction } from '../shared/confirm_action.js';
import { h } from '../shared/dom.js';
import { reloadRights, reloadRole } from '../shared/rights.js';
import { redraw, announce, state } from '../shared/state.js';
import { t, userName } from '../shared/text.js';

/** @typedef {API['BrowserSession']} Session */

const view = { list: /** @type {Session[]} */ ([]), error: '' };

export async function load() {
  try {
    Object.assign(view, { list: await get('/eider/v1/sessions'), error: '' });
  } catch (e) {
    view.error = /** @type {Error} */ (e).message;
  }
  redraw();
}

/** Reloads the user's own session, with the state of the second factor, and the list of sessions. */
export async function reloadAccount() {
  await reloadRole(); // a second factor may have opened the other pages
  if (!state.session || state.session.role === 'unready') return;
  await Promise.all([reloadRights(), load()]);
}

/** Browser and system names in a User-Agent. Names that also occur for other products come last. */
const browsers = ['Firefox', 'Edg', 'OPR', 'Chrome', 'Safari'];
const systems = ['Android', 'iPhone', 'iPad', 'Windows', 'Mac OS X', 'CrOS', 'Linux'];
/** @type {Record<string, string>} */
const names = { Edg: 'Edge', OPR: 'Opera', 'Mac OS X': 'macOS', CrOS: 'ChromeOS' };

/** The common name of a browser and its system. @param {string} agent its User-Agent */
export function browserName(agent) {
  const found = [browsers, systems].map((words) => words.find((word) => agent.includes(word))).filter((word) => word !== undefined);
  return found.map((word) => names[word] ?? word).join(', ') || agent.split('/')[0];
}

/** @param {Session} s */
const end = (s) =>
  confirmAction({
    title: t.endSession,
    text: t.endSessionHow(userName(s.who), browserName(s.browser ?? '')),
    button: t.signOut,
    danger: true,
    method: 'DELETE',
    path: `/eider/v1/sessions/${s.id}`,
    done: () => {
      announce(t.done);
      load();
    },
  });

/** @param {Session} s @param {boolean} everyone */
const line = (s, everyone) =>
  row(
    { key: s.id },
    everyone ? userName(s.who) : browserName(s.browser ?? '') || t.unknownBrowser,
    everyone ? browserName(s.browser ?? '') : s.from,
    timeAgo(s.begun),
    timeAgo(s.until),
    s.current
      ? t.thisBrowser
      : h(
          'div.do',
          null,
          iconButton('close', t.endSessionOf(everyone ? userName(s.who) : browserName(s.browser ?? '')), () => end(s)),
        ),
  );

/** The list of open sessions. @param {boolean} everyone include the sessions of all users */
export function sessions(everyone) {
  const list = view.list.filter((s) => everyone || s.who === state.session?.who);
  return h(
    'section',
    { key: 'sessions', class: everyone ? 'access' : 'mine access' },
    h('h2', null, t.sessions),
    loadError(view.error),
    list.length > 0 &&
      table(
        '',
        t.sessions,
        [everyone ? t.user : t.browser, everyone ? t.browser : t.clientAddress, t.signedInAt, t.expires, t.colActions],
        list.map((s) => line(s, everyone)),
      ),
  );
}
