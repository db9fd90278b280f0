// Dialogs that preview and confirm an action other than an edit of records.
import { Failure, isTemporary, requestJSON, retryPause } from './api.js';
import { changeLines, recordCounts, significantLines } from './change_lines.js';
import { canCommit } from './cluster_status.js';
import { formFooter, dialog, refusal } from './components.js';
import { consequencesOf, isOutdated, overridesOf } from './consequences.js';
import { equivalentCommand } from './controls.js';
import { displayName, withoutSerial } from './dns.js';
import { h } from './dom.js';
import { askBeforeClosing, dialogHasInput, keepInput } from './drafts.js';
import { clearResult } from './last_commit.js';
import { omissionsNotice } from './omissions.js';
import { isHazard, mayOverride, overridesNotice, requiredOverrides, sendForced } from './overrides.js';
import { redraw, announce, showDialog, state } from './state.js';
import { t } from './text.js';
import { isAboutSerial, warningLine } from './warnings.js';

/**
 * @typedef {import('./change_lines.js').ZoneDiff} ZoneDiff
 * @typedef {import('./omissions.js').Outcome} Outcome
 */

/**
 * @template [Response=Outcome]
 * @typedef {{title: string, text: string | ((preview: Outcome) => string), button: string, danger?: boolean, method: string, path:
 * string, body?: unknown, headers?: Record<string, string>, about?: string[], back?: () => void, command?: string[],
 *   createPath?: string, preview?: boolean, restores?: boolean, anySerial?: boolean, brief?: boolean, conflict?: string,
 *   fixes?: import('./warnings.js').Fixes, controls?: () => import('./dom.js').Kid, onField?: (e: Failure) => void,
 *   noDifference?: string, done: (got: Response, stayed: boolean) => void}} Action
 * about: the affected zones; back: opens the previous form; preview: the server supports a dry run;
 * brief: the preview has warnings and overrides, but no records; conflict: the error if a condition in the body fails;
 * createPath: replaces path if the preview creates the zone, and fails if it exists; noDifference: the text for an empty preview;
 * restores: an undo or a rollback; anySerial: the action keeps the changes made after its preview;
 * controls: options that do not affect the preview; onField: marks the invalid field in the previous form;
 * command: the arguments of the equivalent command; stayed: the user is still on the same page
 */

/**
 * @typedef {{act: Action<any>, busy: boolean, ready: boolean, error: string, overrides: import('./overrides.js').Override[],
 *   forced: string[], outdated: boolean, unknownKey?: string, retryAt?: number, diff: ZoneDiff[],
 *   outcome: Outcome, warnings: import('./warnings.js').Warning[], key: string}} Confirmation
 * outdated: the zone changed, and the preview was replaced; outcome: the response to the dry run;
 * unknownKey: the key of a request with an unknown outcome; retryAt: when a failed dry run is repeated
 */

/** @type {Confirmation | null} */
let current = null;
const maxListed = 300; // zones or warnings
const maxOpen = 5; // warnings that are shown without a click
const maxAttempts = 5;

/** @template [Response=Outcome] @param {Action<Response>} act */
export async function confirmAction(act) {
  current = {
    act,
    busy: false,
    ready: !act.preview,
    error: '',
    overrides: [],
    forced: [],
    outdated: false,
    diff: [],
    outcome: {},
    warnings: [],
    key: crypto.randomUUID(),
  };
  if (act.back) keepInput(() => showDialog(actionDialog));
  else showDialog(actionDialog);
  if (act.preview) await preview(current);
}

/**
 * Applies the action of a form after a dry run, like Save in the editor: the dialog opens only if there
 * is something to read or to override. Other errors are thrown, for the form to show.
 * @template [Response=Outcome]
 * @param {Omit<Action<Response>, 'text'>} act
 */
export async function submitAction(act) {
  const { dialog: form, route } = state;
  const stayed = () => state.dialog === form && state.route === route;
  let needsReview = true;
  try {
    const path = `${act.path}${act.path.includes('?') ? '&' : '?'}dry_run=1`;
    const { warnings } = /** @type {Outcome} */ (await requestJSON(act.method, path, act.body));
    needsReview = Boolean(warnings?.length);
  } catch (e) {
    if (!requiredOverrides(/** @type {Failure} */ (e)).length) throw e;
  }
  if (form && !stayed()) return; // canceled
  if (needsReview) return confirmAction({ text: t.readWarnings, preview: true, brief: true, back: () => showDialog(form), ...act });
  const got = /** @type {Response} */ (await requestJSON(act.method, act.path, act.body));
  const there = stayed();
  if (there) showDialog(null);
  await act.done(got, there);
}

/** Requests a dry run and shows its changes. @param {Confirmation} mine */
async function preview(mine) {
  Object.assign(mine, { ready: false, key: crypto.randomUUID(), retryAt: undefined });
  redraw();
  try {
    showPreview(mine, await send(mine, true));
    mine.ready = true;
  } catch (e) {
    showPreview(mine, /** @type {Failure} */ (e).body?.preview ?? {});
    showFailure(mine, e);
    if (e instanceof Failure && isTemporary(e)) mine.retryAt = performance.now() + retryPause;
    if (e instanceof Failure && e.field && state.dialog === actionDialog) mine.act.onField?.(e);
  }
  redraw();
}

/** Repeats the dry run of the open dialog after a temporary failure. */
export function previewIfDue() {
  if (!current?.retryAt || performance.now() < current.retryAt) return;
  if (state.dialog !== actionDialog || !canCommit()) return;

  current.error = '';
  preview(current);
}

/** @param {Confirmation} mine @param {Outcome} got the response to a dry run */
function showPreview(mine, got) {
  const all = (got.warnings ?? []).filter((w) => !isHazard(w.code)); // these are among the overrides

  // An undo never restores a serial, so that is no news. omissions.js shows the note.
  const warnings = mine.act.restores ? all.filter((w) => w.text !== got.note && !isAboutSerial(w)) : all;
  const outcome = got.remark === all.find(isAboutSerial)?.text ? { ...got, remark: '' } : got;

  Object.assign(mine, { outcome, diff: (!mine.act.brief && got.diff) || [], warnings, overrides: got.overrides ?? [] });
}

/** @param {Confirmation} mine @param {unknown} e */
function showFailure(mine, e) {
  mine.overrides = requiredOverrides(/** @type {Failure} */ (e));
  mine.error = (isOutdated(e) && mine.act.conflict) || /** @type {Failure} */ (e).message;
}

/** Repeats the action with overrides. @param {string[]} forced their kinds @param {boolean} [isComplete] no other kind is required */
function override(forced, isComplete = true) {
  if (!current || current.busy) return;
  Object.assign(current, { forced, outdated: false, key: crypto.randomUUID(), error: isComplete ? '' : current.error });
  if (isComplete && current.act.preview) preview(current);
  else redraw();
}

/**
 * The request that fails if the only zone has changed since the preview; null if there is none.
 * @param {Confirmation} mine
 * @returns {{path: string, headers: Record<string, string>} | null}
 */
function conditionOf({ act, diff: [one, more] }) {
  if (!one || more || act.anySerial) return null;
  if (!one.start) return { path: act.path, headers: { 'If-Match': `"${one.from}"` } };
  return act.createPath && !one.from ? { path: act.createPath, headers: {} } : null;
}

/** Sends the action. @param {Confirmation} mine @param {boolean} dry */
async function send(mine, dry) {
  const { act, key, forced } = mine;
  const { path, headers } = (!dry && conditionOf(mine)) || { path: act.path, headers: {} };
  const got = await sendForced(forced, (force) => {
    const query = String(new URLSearchParams({ ...force, ...(dry && { dry_run: '1' }) }));
    const url = path + (query && `${path.includes('?') ? '&' : '?'}${query}`);
    const allHeaders = { 'Idempotency-Key': key, ...headers, ...act.headers };
    return /** @type {Promise<Outcome>} */ (requestJSON(act.method, url, act.body, allHeaders));
  });
  return dry && act.brief ? { ...got, diff: [] } : got;
}

/** What the dialog shows of a dry run, without serials and ends of leases, which programs change. @param {Outcome} got */
function summarize(got) {
  const diff = (got.diff ?? []).map((d) => [
    d.zone,
    d.start && d.from,
    significantLines(d).map((line) => ({
      ...line,
      rdata: line.type === 'SOA' ? withoutSerial(line.rdata ?? '') : line.rdata,
      expires: Boolean(line.expires),
    })),
  ]);
  const warnings = got.warnings?.filter((w) => w.text !== got.note && !isAboutSerial(w)); // the note names what stays as it is
  return JSON.stringify(diff) + consequencesOf({ ...got, warnings });
}

/** A partial preview may hide a difference. @param {Outcome} a @param {Outcome} b */
const isSamePreview = (a, b) => summarize(a) === summarize(b) && ![a, b].some((got) => got.diff?.some((d) => d.partial));

/**
 * Repeats the dry run, and reports whether its result differs from the dialog. That is unnecessary
 * if a condition covers the records and nothing is overridden. An action with an unknown outcome is
 * repeated as it was, to get its result.
 * @param {Confirmation} mine
 */
async function differsFromDialog(mine) {
  const isCovered = !mine.forced.length && (!mine.act.preview || conditionOf(mine) !== null);
  if (isCovered || mine.unknownKey === mine.key) return false;
  const got = await send(mine, true);
  if (mine.act.preview) return summarize(got) !== summarize(mine.outcome);
  const differs = overridesOf(got.overrides) !== overridesOf(mine.overrides);
  if (differs) Object.assign(mine, { overrides: got.overrides ?? [], forced: [] });
  return differs;
}

/** Replaces an outdated preview. Other rules need a new override. @param {Confirmation} mine */
async function previewAgain(mine) {
  const overridden = overridesOf(mine.overrides);
  await preview(mine);
  if (!mine.forced.length || overridesOf(mine.overrides) === overridden) return;
  mine.forced = [];
  await preview(mine);
}

/**
 * Applies the action, or returns null if it would not do what the dialog showed. Programs change a
 * shared zone all the time, so the action is repeated as long as a new preview is the same.
 * @param {Confirmation} mine
 */
async function apply(mine) {
  const confirmed = mine.outcome;
  for (let attempt = 1; ; attempt++) {
    try {
      if (!(await differsFromDialog(mine))) return { got: await send(mine, false) };
    } catch (e) {
      if (e instanceof Failure && e.unknown) mine.unknownKey = mine.key;
      if (!mine.act.preview || !isOutdated(e)) throw e;
    }
    if (mine.act.preview) await previewAgain(mine);
    mine.outdated = attempt === maxAttempts || !mine.act.preview || !isSamePreview(confirmed, mine.outcome);
    if (!mine.ready || mine.outdated) return null;
  }
}

/** @param {Event} event */
async function submit(event) {
  event.preventDefault();
  const mine = current;
  if (!mine || mine.busy) return;
  Object.assign(mine, { busy: true, error: '', outdated: false });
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
  if ((mine.error || mine.outdated) && !stayed()) announce(`${mine.act.title}: ${mine.error || t.previewOutdated}`);
  mine.busy = false;
  redraw();
}

/** The effect on one zone in a few words; empty if only attributes change. @param {ZoneDiff} d */
const describeDiff = (d) => (d.deleted ? t.zoneWillBeDeleted(displayName(d.zone)) : d.added + d.removed > 0 ? t.counts(d) : '');

/** @param {Action} act @param {Outcome} got the response to its dry run */
const textOf = ({ text }, got) => (typeof text === 'string' ? text : text(got));

function actionDialog() {
  if (!current) return dialog('', {});

  const { act, busy, ready, error, diff, outcome, overrides, forced } = current;
  const includeOthers = mayOverride() && !forced.includes('owner') && (() => override([...forced, 'owner']));
  const needsOverride = overrides.some((rule) => !forced.includes(rule.kind));

  const counts = diff.map(recordCounts).map(describeDiff).filter(Boolean).join('; ');
  const hasNoEffect = Boolean(act.restores) && outcome.status !== 'OK';
  const hasNoLines = ready && !counts && !diff.some((d) => d.start || significantLines(d).length) && (hasNoEffect || !outcome.note);
  const listsRecords = act.preview && !act.brief;

  return dialog(
    act.title,
    { key: `act ${act.title}`, oncancel: askBeforeClosing(dialogHasInput) },
    !(listsRecords && error) && h('p', null, textOf(act, outcome)),
    act.controls?.(),
    act.about && affectedNames(act.about),
    current.warnings.length > 0 && warningsNotice(current.warnings, act.fixes),
    act.preview && !ready && !error && h('p.checked', { role: 'status' }, t.checking),
    counts && h('p.muted', null, counts),
    diff.some((d) => d.partial) && h('p.notice', { key: 'partial' }, t.partialPreview),
    h(
      'div.diff',
      { tabindex: listsRecords ? 0 : null, role: 'group', 'aria-label': act.title },
      changeLines(diff),
      listsRecords && hasNoLines && h('p.muted', null, act.noDifference ?? t.noDifference),
    ),
    act.restores && ready && omissionsNotice(outcome, includeOthers),
    overridesNotice(overrides, forced, override),
    current.outdated && h('p.bad', { key: 'outdated', role: 'alert' }, t.previewOutdated),
    error && !needsOverride && refusal(error),
    act.command && equivalentCommand(act.command),
    actionButtons(act, busy || !ready || hasNoEffect, diff),
  );
}

/** The first of the names that an action affects. @param {string[]} names */
function affectedNames(names) {
  return h(
    'p.muted',
    { key: 'about' },
    names.slice(0, maxListed).map(displayName).join(', '),
    names.length > maxListed && ` ${t.andMore(names.length - maxListed)}`,
  );
}

/** @param {import('./warnings.js').Warning[]} warnings @param {Action['fixes']} fixes */
function warningsNotice(warnings, fixes) {
  const open = warnings.length <= maxOpen || warnings.some((w) => fixes?.[w.code ?? '']);
  return h(
    'details.notice',
    { key: 'warnings', open },
    h('summary', null, h('b', null, t.warnings(warnings.length))),
    warnings.slice(0, maxListed).map((w) => warningLine(w, fixes)),
  );
}

/** @param {Action} act @param {boolean} isDisabled @param {import('./change_lines.js').ZoneDiff[]} diff */
function actionButtons(act, isDisabled, diff) {
  const { back } = act;
  const leave = () => (back ? keepInput(back) : showDialog(null));
  const beside = h('button', { type: 'button', onclick: leave }, back ? t.backToPassword : t.cancel);
  const danger = act.danger || diff.some((d) => d.deleted || d.removed > 0);

  return h('form.commit', { id: 'commit', onsubmit: submit }, formFooter({ error: '', busy: isDisabled }, act.button, { danger, beside }));
}
