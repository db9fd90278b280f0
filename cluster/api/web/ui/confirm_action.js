// Dialogs that preview and confirm an action other than an edit of records.
import { Failure, requestJSON } from './api.js';
import { changeLines, significantLines } from './change_lines.js';
import { displayName } from './dns.js';
import { h } from './dom.js';
import { formFooter, dialog, refusal } from './components.js';
import { equivalentCommand } from './controls.js';
import { clearResult } from './last_commit.js';
import { omissionsNotice } from './omissions.js';
import { mayOverride, overridesNotice, requiredOverrides, sendForced } from './overrides.js';
import { redraw, announce, showDialog, state } from './state.js';
import { sentence, t } from './text.js';

/**
 * @typedef {import('./change_lines.js').ZoneDiff} ZoneDiff
 * @typedef {{title: string, text: string, button: string, danger?: boolean, method: string, path:
 * string, body?: unknown, headers?: Record<string, string>, about?: string[], back?: () => void, command?: string[],
 *   preview?: boolean, restores?: boolean, anySerial?: boolean, done: (got: any, stayed: boolean) => void}} Action
 * about: the affected zones; back: opens the previous form; preview: the server supports a dry run;
 * restores: an undo or a rollback; anySerial: the action keeps the changes made after its preview;
 * command: the arguments of the equivalent command; stayed: the user is still on the same page
 * @typedef {{act: Action, busy: boolean, ready: boolean, why: string, overrides: import('./overrides.js').Override[],
 *   forced: string[], outdated: boolean, diff: ZoneDiff[],
 *   outcome: import('./omissions.js').Outcome, warnings: {line?: number, column?: number, text: string}[], key: string}} Confirmation
 * outdated: the zone changed, and the preview was replaced; outcome: the response to the dry run
 */

/** @type {Confirmation | null} */
let current = null;
const maxListed = 300; // zones or warnings
const maxOpen = 5; // warnings that are shown without a click
const maxAttempts = 5;

/** @param {Action} act */
export async function confirmAction(act) {
  current = {
    act,
    busy: false,
    ready: !act.preview,
    why: '',
    overrides: [],
    forced: [],
    outdated: false,
    diff: [],
    outcome: {},
    warnings: [],
    key: crypto.randomUUID(),
  };
  showDialog(actionDialog);
  if (act.preview) await preview(current);
}

/** Requests a dry run and shows its changes. @param {Confirmation} mine */
async function preview(mine) {
  Object.assign(mine, { ready: false, key: crypto.randomUUID() });
  redraw();
  try {
    showPreview(mine, await send(mine, true));
    mine.ready = true;
  } catch (e) {
    showPreview(mine, /** @type {Failure} */ (e).body?.preview ?? {});
    showFailure(mine, e);
  }
  redraw();
}

/** @param {Confirmation} mine @param {any} got the response to a dry run */
function showPreview(mine, got) {
  /** @type {Confirmation['warnings']} */
  const all = got.warnings ?? [];
  const warnings = mine.act.restores ? all.filter((w) => w.text !== got.note) : all; // omissions.js shows the note
  Object.assign(mine, { outcome: got, diff: got.diff ?? [], warnings, overrides: got.overrides ?? [] });
}

/** @param {Confirmation} mine @param {unknown} e */
function showFailure(mine, e) {
  mine.overrides = requiredOverrides(/** @type {Failure} */ (e));
  mine.why = /** @type {Failure} */ (e).message;
}

/** Repeats the action with overrides. @param {string[]} forced their kinds @param {boolean} [isComplete] no other kind is required */
function override(forced, isComplete = true) {
  if (!current || current.busy) return;
  Object.assign(current, { forced, key: crypto.randomUUID(), why: isComplete ? '' : current.why });
  if (isComplete && current.act.preview) preview(current);
  else redraw();
}

/** Sends the action. It fails if its only zone has changed since the preview. @param {Confirmation} mine @param {boolean} dry */
function send({ act, key, forced, diff: [one, more] }, dry) {
  const needsSerial = Boolean(one) && !dry && !act.anySerial && !more && !one.start;
  const headers = { 'Idempotency-Key': key, ...(needsSerial ? { 'If-Match': `"${one.from}"` } : {}), ...act.headers };
  return sendForced(forced, (force) => {
    const query = String(new URLSearchParams({ ...force, ...(dry && { dry_run: '1' }) }));
    return requestJSON(act.method, act.path + (query && `${act.path.includes('?') ? '&' : '?'}${query}`), act.body, headers);
  });
}

/**
 * Applies the action. Programs change a shared zone all the time, so a rollback is repeated as long
 * as a new preview has the lines that the user has seen. Otherwise it returns null.
 * @param {Confirmation} mine
 */
async function apply(mine) {
  const lines = () => JSON.stringify(mine.diff.map(significantLines));
  const seen = lines();
  for (let attempt = 1; ; attempt++) {
    try {
      return { got: await send(mine, false) };
    } catch (e) {
      if (!mine.act.restores || !(e instanceof Failure && e.status === 412) || attempt === maxAttempts) throw e;
    }
    await preview(mine);
    mine.outdated = mine.ready && lines() !== seen;
    if (!mine.ready || mine.outdated) return null;
  }
}

/** @param {Event} event */
async function submit(event) {
  event.preventDefault();
  const mine = current;
  if (!mine || mine.busy) return;
  Object.assign(mine, { busy: true, why: '', outdated: false });
  redraw();
  const stayed = () => state.dialog === actionDialog && current === mine;
  try {
    const applied = await apply(mine);
    if (applied) {
      clearResult();
      const there = stayed();
      if (there) showDialog(null);
      mine.act.done(applied.got, there);
    }
  } catch (e) {
    showFailure(mine, e);
  }
  if ((mine.why || mine.outdated) && !stayed()) announce(`${mine.act.title}: ${mine.why || t.previewOutdated}`);
  mine.busy = false;
  redraw();
}

/** The effect on one zone in a few words; empty if only attributes change. @param {ZoneDiff} d */
const describeDiff = (d) =>
  d.deleted ? t.zoneWillBeDeleted(displayName(d.zone)) : d.added + d.removed > 0 ? t.counts(d.added, d.removed) : '';

function actionDialog() {
  if (!current) return dialog('', {});
  const { act, busy, ready, why, diff, outcome, overrides, forced } = current;
  const includeOthers = mayOverride() && !forced.includes('owner') && (() => override([...forced, 'owner']));
  const needsOverride = overrides.some((rule) => !forced.includes(rule.kind));
  const counts = diff.map(describeDiff).filter(Boolean).join('; ');
  const hasNoEffect = Boolean(act.restores) && outcome.status !== 'OK';
  const hasNoLines = ready && !counts && !diff.some((d) => d.start || significantLines(d).length) && (hasNoEffect || !outcome.note);
  return dialog(
    act.title,
    { key: `act ${act.title}` },
    !(act.preview && why) && h('p', null, act.text),
    act.about &&
      h(
        'p.muted',
        { key: 'about' },
        act.about.slice(0, maxListed).map(displayName).join(', '),
        act.about.length > maxListed && ` ${t.andMore(act.about.length - maxListed)}`,
      ),
    current.warnings.length > 0 &&
      h(
        'details.notice',
        { key: 'warnings', open: current.warnings.length <= maxOpen },
        h('summary', null, h('b', null, t.warnings(current.warnings.length))),
        current.warnings
          .slice(0, maxListed)
          .map((w) => h('p', null, w.line ? h('span.mono', null, `${w.line}:${w.column ?? 0} `) : null, sentence(w.text))),
      ),
    act.preview && !ready && !why && h('p.checked', { role: 'status' }, t.checking),
    counts && h('p.muted', null, counts),
    h(
      'div.diff',
      { tabindex: act.preview ? 0 : null, role: 'group', 'aria-label': act.title },
      changeLines(diff),
      act.preview && hasNoLines && h('p.muted', null, t.noDifference),
    ),
    act.restores && ready && omissionsNotice(outcome, includeOthers),
    overridesNotice(overrides, forced, override),
    current.outdated && h('p.bad', { key: 'outdated', role: 'alert' }, t.previewOutdated),
    why && !needsOverride && refusal(why),
    act.command && equivalentCommand(act.command),
    h(
      'form.commit',
      { id: 'commit', onsubmit: submit },
      formFooter({ why: '', busy: busy || !ready || hasNoEffect }, act.button, {
        danger: act.danger || diff.some((d) => d.deleted),
        beside: h('button', { type: 'button', onclick: act.back ?? (() => showDialog(null)) }, act.back ? t.backToPassword : t.cancel),
      }),
    ),
  );
}
