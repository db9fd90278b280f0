// Dialogs that preview and confirm an action other than an edit of records.
import { requestJSON } from './api.js';
import { displayName, shortTTL } from './dns.js';
import { h } from './dom.js';
import { relativeOwner } from './view_records.js';
import { diffLines, formFooter, dialog } from './components.js';
import { equivalentCommand } from './controls.js';
import { overrideLabel } from './owners.js';
import { isUser, clearResult } from './review.js';
import { redraw, announce, showDialog, state } from './state.js';
import { sentence, t } from './text.js';

/**
 * @typedef {{changes?: {sign: string, owner: string, ttl: number, type: string, rdata: string}[],
 * removed: number, added: number, zone: string, from: number, start?: boolean}} ZoneDiff
 * @typedef {{title: string, text: string, button: string, danger?: boolean, method: string, path:
 * string, body?: unknown, headers?: Record<string, string>, about?: string[], back?: () => void, command?: string[],
 *   preview?: boolean, done: (got: any, stayed: boolean) => void}} Action
 * about: the affected zones; back: opens the previous form; preview: the server supports a dry run;
 * command: the arguments of the equivalent command; stayed: the user is still on the same page
 */

/**
 * @type {{act: Action, busy: boolean, ready: boolean, why: string, guarded: boolean, diff: ZoneDiff[],
 * warnings: {line: number, column: number, text: string}[], key: string} | null}
 */
let current = null;
const maxLines = 300;

/** @param {Action} act */
export async function confirmAction(act) {
  current = { act, busy: false, ready: !act.preview, why: '', guarded: false, diff: [], warnings: [], key: crypto.randomUUID() };
  showDialog(actionDialog);
  if (act.preview) await preview(current);
}

/** Requests a dry run and shows its changes. @param {NonNullable<typeof current>} mine */
async function preview(mine) {
  const { act } = mine;
  try {
    const got = await send(mine, true);
    mine.diff = got.diff ?? [];
    mine.warnings = got.warnings ?? [];
    const [one, more] = mine.diff;
    if (one && !more && !one.start) act.headers = { 'If-Match': `"${one.from}"`, ...act.headers }; // fails if the zone changes after the preview
    mine.ready = true;
  } catch (e) {
    showFailure(mine, e);
  }
  redraw();
}

/** @param {NonNullable<typeof current>} mine @param {unknown} e */
function showFailure(mine, e) {
  const { message, body } = /** @type {import('./api.js').Failure} */ (e);
  Object.assign(mine, { why: message, guarded: Boolean(body?.rule) });
}

/** Repeats the action and overrides guards and owners. */
function overrideGuard() {
  if (!current) return;
  current.act.path += `${current.act.path.includes('?') ? '&' : '?'}force=1`;
  Object.assign(current, { why: '', guarded: false, key: crypto.randomUUID() });
  if (current.act.preview) preview(current);
  else redraw();
}

/** @param {NonNullable<typeof current>} one @param {boolean} dry */
const send = ({ act, key }, dry) => requestJSON(act.method, act.path + (dry ? `${act.path.includes('?') ? '&' : '?'}dry_run=1` : ''), act.body, { 'Idempotency-Key': key, ...act.headers });

/** @param {Event} event */
async function submit(event) {
  event.preventDefault();
  const mine = current;
  if (!mine || mine.busy) return;
  mine.busy = true;
  redraw();
  const stayed = () => state.dialog === actionDialog && current === mine;
  try {
    const got = await send(mine, false);
    clearResult();
    const there = stayed();
    if (there) showDialog(null);
    mine.act.done(got, there);
  } catch (e) {
    showFailure(mine, e);
    if (!stayed()) announce(`${mine.act.title}: ${mine.why}`);
  }
  mine.busy = false;
  redraw();
}

/**
 * Formats changes as diff lines, without the SOA and other lines that every change has.
 * @param {ZoneDiff[]} list
 * @param {number} [most]
 */
export function changeLines(list, most = maxLines) {
  const all = list.flatMap((d) => (d.changes ?? []).filter((l) => l.type !== 'SOA' && l.type !== 'ZONEMD').map((l) => ({ sign: l.sign, name: relativeOwner(l.owner, d.zone), ttl: shortTTL(l.ttl), type: l.type, data: l.rdata })));
  const order = new Map(all.map((l, i) => [l, i]));
  all.sort((a, b) => (a.name === b.name ? a.type.localeCompare(b.type) || /** @type {number} */ (order.get(a)) - /** @type {number} */ (order.get(b)) : a.name < b.name ? -1 : 1));
  return [...diffLines(all.slice(0, most)), all.length > most && h('p.muted', null, t.moreLines(all.length - most))];
}

function actionDialog() {
  if (!current) return dialog('', {});
  const { act, busy, ready, why } = current;
  return dialog(act.title, { key: `act ${act.title}` }, !(act.preview && why) && h('p', null, act.text), act.about && h('p.muted', { key: 'about' }, act.about.slice(0, maxLines).map(displayName).join(', '), act.about.length > maxLines && ` ${t.andMore(act.about.length - maxLines)}`),
    current.warnings.length > 0 && h('details.notice', { key: 'warnings' }, h('summary', null, h('b', null, t.warnings(current.warnings.length))),
      current.warnings.slice(0, maxLines).map((w) => h('p', null, w.line > 0 && h('span.mono', null, `${w.line}:${w.column} `), w.text))),
    act.preview && !ready && !why && h('p.checked', { role: 'status' }, t.checking),
    current.diff.length > 0 && h('p.muted', null, current.diff.map((d) => t.counts(d.added, d.removed)).join('; ')),
    h('div.diff', { tabindex: act.preview ? 0 : null, role: 'group', 'aria-label': act.title }, changeLines(current.diff), act.preview && ready && !current.diff.length && h('p.muted', null, t.noDifference)),
    why && h('div.notice.stop', { role: 'alert' }, h('p', null, h('b', null, t.refused), ' ', sentence(why)), current.guarded && isUser() && h('button', { type: 'button', onclick: overrideGuard }, overrideLabel(why))),
    act.command && equivalentCommand(act.command),
    h('form.commit', { id: 'commit', onsubmit: submit }, formFooter({ why: '', busy: busy || !ready }, act.button, { danger: act.danger, beside: h('button', { type: 'button', onclick: act.back ?? (() => showDialog(null)) }, act.back ? t.backToPassword : t.cancel) })));
}
