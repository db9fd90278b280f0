// The review and commit of staged changes: the tray, the dry run, the commit, and conflicts with
// the changes of others.
import { undoCommit } from '../history/undo.js';
import { Failure, isTemporary, requestJSON, retryPause } from '../../shared/api.js';
import { canCommit, loadStatus, servingNodes } from '../../shared/cluster_status.js';
import { ctrlKey, offlineNotice, dialog, iconButton, refusal } from '../../shared/components.js';
import { consequencesOf, isOutdated, overridesOf } from '../../shared/consequences.js';
import { displayName } from '../../shared/dns.js';
import { h } from '../../shared/dom.js';
import { clearResult, lastCommit } from '../../shared/last_commit.js';
import { overridesNotice, requiredOverrides, sendForced } from '../../shared/overrides.js';
import * as staged from '../../shared/staged.js';
import { redraw, announce, showDialog, state } from '../../shared/state.js';
import { sentence, t } from '../../shared/text.js';
import { typeName } from '../../shared/view_records.js';
import { isAboutSerial } from '../../shared/warnings.js';
import { reloadRRsets, zone } from '../../shared/zone.js';
import { conflictSection, conflictsOf } from './conflicts.js';
import { changeList } from './review_list.js';

/**
 * @typedef {import('../../shared/staged.js').Entry} Entry
 * @typedef {import('./review_list.js').Preview} Preview
 * @typedef {import('./conflicts.js').Conflict} Conflict
 */

const commit = {
  reason: '',
  /** The current step: '' | check | send | retry. */
  step: '',
  ok: false,
  error: '',
  /** The owners and guards that the change must override. @type {import('../../shared/overrides.js').Override[]} */
  overrides: [],
  /** The kinds of them that the user has overridden. @type {string[]} */
  forced: [],
  /** Undo the change unless it is confirmed. */
  needsConfirmation: false,
  /** The errors of each RRset, if the server returned several. @type {{what: string, error: string}[]} */
  rrsetErrors: [],
  /** The transactions that passed the dry run. There are several if one would be too large. @type {Entry[][]} */
  parts: [],
  /** The progress of a change in several parts. */
  progress: '',
  /** The result of the dry run. @type {Preview | null} */
  preview: null,
  /** RRsets that others changed in the meantime. @type {Conflict[]} */
  conflicts: [],
  /** The conflicts interrupted a commit, which continues once they are resolved. */
  interrupted: false,
  /** The commit would have done more or less than the review showed, so the review was replaced. */
  outdated: false,
  /** When the dry run is repeated after a temporary failure, on the clock of performance.now(). */
  retryAt: Infinity,
  /** Opens the form that has staged the only edit; null if there is none, or if the edit may have been committed. */
  reopenForm: /** @type {(() => void) | null} */ (null),
};

/**
 * What the review shows of each part. `expect` has the versions of the RRsets that only side effects change.
 * @type {WeakMap<Entry[], {expect: object[], consequences: string}>}
 */
const reviewed = new WeakMap();

/** @param {API['changesDone']} got the result of the dry run of one part */
function summarize(got) {
  const expect = (got.rrsets ?? [])
    .filter((set) => !staged.entryOf(set.zone, set))
    .map(({ zone, name, type, previous_version }) => ({ zone, name, type, version: previous_version }));
  return { expect, consequences: JSON.stringify(expect.map((one) => JSON.stringify(one)).sort()) + consequencesOf(got) };
}

/** The tray at the bottom of each page: staged changes or the last commit. */
export function changeTray() {
  const n = staged.batching ? 0 : staged.total();
  if (saving) return h('div.tray', { key: 'saving', role: 'status' }, h('p', null, commit.step === 'retry' ? t.retrying : t.saving));

  if (n > 0) {
    return h(
      'div.tray',
      { key: 'tray', role: 'region', 'aria-label': t.review },
      h('p', null, h('b', null, t.staged(n)), ` ${t.stagedMore}`),
      h('button.quiet', { type: 'button', onclick: () => confirmDiscard(discardAll) }, t.discard),
      h('button.primary', { type: 'button', onclick: openReview }, t.review, ' ', h('kbd', { 'aria-hidden': 'true' }, `${ctrlKey} \u23ce`)),
    );
  }

  const { done } = lastCommit;
  return done ? committedTray(done) : null;
}

/** The tray after a commit: which nodes serve it, and its undo. @param {NonNullable<typeof lastCommit.done>} done */
function committedTray(done) {
  const nodes = servingNodes();
  const late = nodes.filter((node) => node.role === 'unreachable' || node.applied < done.index).map((node) => node.id);
  const waits = nodes.some((node) => node.role !== 'unreachable' && node.applied < done.index);

  return h(
    'div.tray',
    { key: 'done', role: 'region', 'aria-label': t.committed(done.n) },
    h(
      'p',
      null,
      h('b', null, t.committed(done.n)),
      ` ${t.toZones(done.zones)}`,
      done.serials && ` ${t.asSerial} ${done.serials}`,
      `, ${waits ? t.replicating : late.length ? t.servedSome(late) : t.servedByAll}`,
    ),
    done.changes.length > 0 &&
      h('button.quiet', { type: 'button', onclick: () => undoCommit(done.changes, () => reloadEntries(done.entries)) }, t.undoAll),
    iconButton('close', t.close, () => {
      lastCommit.done = null;
      redraw();
    }),
  );
}

const resultTime = 10_000; // ms

/**
 * Shows the replication of a commit. Then hides the result, but not under the pointer or the focus.
 * @param {import('../../shared/last_commit.js').Commit} done
 */
async function followResult(done) {
  for (let i = 0; i < 30 && state.cluster?.nodes.some((n) => n.role !== 'unreachable' && n.applied < done.index); i++) {
    await loadStatus();
    await sleep(150);
  }
  do await sleep(resultTime);
  while (lastCommit.done === done && (document.querySelector('.tray:hover') || document.activeElement?.closest('.tray')));
  if (lastCommit.done === done) clearResult();
  redraw();
}

function discardAll() {
  staged.discard(staged.all());
  announce(t.discarded);
}

/**
 * Asks for confirmation before an action that discards all staged changes.
 * @param {() => void} then
 */
export function confirmDiscard(then) {
  const n = staged.total();
  if (!n) return then();

  const proceed = () => {
    showDialog(null);
    then();
  };

  showDialog(() =>
    dialog(
      t.discardAsk(n),
      { key: 'discard', focus: 'footer button' },
      h('p', null, t.discardMore),
      h(
        'footer',
        null,
        h('button', { type: 'button', onclick: () => showDialog(null) }, t.cancel),
        h('button.danger', { type: 'button', onclick: proceed }, t.discard),
      ),
    ),
  );
}

/** Removes an RRset from the staged changes, with the other RRsets of its renames. @param {Entry} e */
async function dropEntry(e) {
  staged.discard(staged.linkedEntries(e));
  if (staged.total()) await checkChange();
  else showDialog(null);
}

/** Shows the current records of committed entries. @param {Entry[]} entries */
async function reloadEntries(entries) {
  await reloadRRsets(
    zone.apex,
    entries.filter((e) => e.zone === zone.apex),
  ).catch(() => undefined);
  if (state.route.page === 'zones' && !state.route.zone) dispatchEvent(new Event('reloadpage'));
}

/**
 * Runs a function that stages the result of one action. The review opens if nothing else is staged.
 * @param {() => unknown} stage
 */
export async function stageAndReview(stage) {
  const [isOnlyEdit, { route }] = [!staged.total(), state];
  await staged.waitFor(stage());
  if (isOnlyEdit && state.route === route && !state.dialog) openReview();
}

export const openReview = () => staged.afterPending(showReview);

async function showReview() {
  if (!staged.total() || staged.batching || saving) return;
  if (isSending()) return showDialog(reviewDialog);
  resetOptions();
  showDialog(reviewDialog);
  await checkChange();
}

function resetOptions() {
  clearResult();
  Object.assign(commit, { conflicts: [], interrupted: false, forced: [], needsConfirmation: false, reopenForm: null });
}

/** Whether Save is in progress. No other edit may be staged in the meantime. */
export let saving = false;

/** Whether a new edit would be the only one, so that Save can commit it. */
export const canSave = () => !staged.total() && canCommit();

/**
 * Commits the staged edit without a review, unless the dry run has something that the user must read.
 * @param {boolean} [hasWarning] the form has shown a warning
 * @param {(() => void) | null} [reopenForm] opens the form again, with its input
 */
export async function saveNow(hasWarning = false, reopenForm = null) {
  if (!staged.total()) return;
  resetOptions();
  commit.reopenForm = reopenForm;
  commit.reason = '';
  saving = true;
  const { version } = staged;
  await checkChange();
  commit.interrupted = commit.conflicts.length > 0;
  if (version === staged.version && !hasWarning && isClean()) await commitChange();
  else if (version === staged.version) showDialog(reviewDialog);
  saving = false;
  redraw();
}

/** Whether the change can be committed, and its dry run found nothing that the user must read. */
const isClean = () =>
  commit.ok &&
  canCommit() &&
  !commit.overrides.length &&
  !warnings().length &&
  !commit.preview?.effects.some((e) => e.kind !== 'generated');
const isSending = () => commit.step === 'send' || commit.step === 'retry';
const sleep = (/** @type {number} */ ms) => new Promise((done) => setTimeout(done, ms));
let currentCheck = 0;

/** Sends the change as a dry run. It halves the change until the server accepts the size of each part. */
async function checkChange() {
  const mine = ++currentCheck;
  const all = staged.all();

  Object.assign(commit, { outdated: false, retryAt: Infinity });
  Object.assign(commit, { step: 'check', ok: false, error: '', overrides: [], rrsetErrors: [], preview: null, parts: [], progress: '' });
  redraw();
  if (all.length > maxRRsets) await sleep(100); // the dialog appears first

  /** @type {Preview} */
  const preview = { serials: [], rrsets: new Map(), effects: [], warnings: [], overrides: [] };
  const parts = staged.split(all, maxRRsets);
  let isRefused = false;

  for (let i = 0, checked = 0; i < parts.length;) {
    const got = await postChange(parts[i], { dry_run: '1' }).catch((e) => /** @type {Failure} */ (e));
    if (mine !== currentCheck) return;

    const isTooLarge = got instanceof Failure && got.body?.error_code === 'too_large';
    const halves = isTooLarge ? staged.split(parts[i], Math.ceil(parts[i].length / 2)) : [];
    if (halves.length > 1) {
      parts.splice(i, 1, ...halves);
      continue;
    }

    const result = got instanceof Failure ? got.body?.preview : got;
    if (!result) return showFailure(/** @type {Failure} */ (got), parts[i]);
    isRefused ||= got instanceof Failure;

    addToPreview(preview, result);
    if (result.conflict) commit.error ||= skippedRenameError(parts[i], preview);
    reviewed.set(parts[i], summarize(result));

    checked += parts[i++].length;
    if (parts.length > 1) commit.progress = t.doneOf(checked, all.length);
    redraw();
  }

  Object.assign(commit, { ok: !isRefused && !commit.error, step: '', preview, overrides: preview.overrides, parts, progress: '' });
  redraw();
}

/**
 * The server skips the names that a user with only own records cannot use. If that is the new name of a record,
 * the commit would only remove the record.
 * @param {Entry[]} part
 * @param {Preview} preview
 * @returns {string} empty if no rename is affected
 */
function skippedRenameError(part, preview) {
  const skipped = part.find((e) => staged.arrivals(e).length > 0 && !preview.rrsets.has(staged.keyOf(e.zone, e)));
  return skipped ? t.renameSkipped(displayName(skipped.name)) : '';
}

/** Repeats the dry run of the open review after a temporary failure. */
export async function checkIfDue() {
  if (performance.now() < commit.retryAt || state.dialog !== reviewDialog || !canCommit()) return;

  const { progress } = commit; // earlier parts may have been committed
  await checkChange();
  if (!commit.step) commit.progress = progress;
}

/** Moves the only edit from the staged changes back to its form. */
function backToForm() {
  staged.discard(staged.all());
  commit.reopenForm?.();
}

/** @param {Preview} preview @param {API['changesDone']} got the result of the dry run of one part */
function addToPreview(preview, got) {
  for (const { serial } of got.zones) preview.serials.push(serial);
  for (const set of got.rrsets ?? []) preview.rrsets.set(staged.keyOf(set.zone, set), set);
  preview.effects.push(...(got.effects ?? []));
  preview.warnings.push(...(got.warnings ?? []));
  preview.overrides.push(...(got.overrides ?? []));
}

/**
 * Whether a warning says that the cluster chooses the serial, although the user has typed none.
 * @param {Preview['warnings'][number]} warning
 */
function isAboutUntouchedSerial(warning) {
  if (!isAboutSerial(warning)) return false;

  const serialOf = (/** @type {string | null | undefined} */ soa) => soa?.split(' ').at(-5);
  return staged.all().every((e) => e.type !== 'SOA' || serialOf(e.had?.records[0]) === serialOf(e.now[0]));
}

/** The warnings of the dry run, and those about the typed text, which the dry run does not have. */
function warnings() {
  const checked = [...new Set(commit.preview?.warnings.filter((w) => !isAboutUntouchedSerial(w)).map((w) => w.text))];
  const typed = [...new Set(staged.all().flatMap(staged.typedWarnings))];
  return [...typed.filter((text) => !checked.some((other) => other.includes(text))), ...checked];
}

/**
 * @param {Entry[]} part @param {Record<string, string>} query @param {Record<string, string>} [headers]
 * @param {object[]} [conditions] besides those of the entries
 */
const postChange = (part, query, headers, conditions = []) =>
  sendForced(commit.forced, (force) => {
    const { ops, expect } = staged.buildRequest(part);
    const body = { ops, expect: [...expect, ...conditions], reason: commit.reason.trim() };
    return requestJSON('POST', `/eider/v1/changes?${new URLSearchParams({ ...query, ...force })}`, body, headers);
  });

/** Repeats the dry run of a part, and reports whether its result differs from the review. @param {Entry[]} part */
async function differsFromReview(part) {
  try {
    return summarize(await postChange(part, { dry_run: '1' })).consequences !== reviewed.get(part)?.consequences;
  } catch (e) {
    if (!isOutdated(e)) throw e;
    return false; // the commit gets the same conflict, or the result of an earlier attempt with its key
  }
}

/**
 * Commits one transaction, and retries while there is no leader. It returns null if the transaction
 * would not do what the review showed.
 * @param {Entry[]} part
 */
async function sendPart(part) {
  const query = { ...(commit.needsConfirmation && commit.parts.length === 1 && { confirm: '10m' }) };
  const key = staged.id;
  let conditions = reviewed.get(part)?.expect ?? [];
  let unknown = null; // an attempt that may have been applied, whatever later ones report
  for (let attempt = 0; ; attempt++) {
    try {
      if (!unknown && (await differsFromReview(part))) return null;
      return await postChange(part, query, { 'Idempotency-Key': key }, conditions);
    } catch (e) {
      const failure = /** @type {Failure} */ (e);
      if (failure.unknown) unknown = failure;
      if (isOutdated(e) && conditions.length && !conflictsOf(failure.body).length) return null;
      if (failure.body?.error_code === 'too_large' && conditions.length) {
        conditions = []; // the dry run had none
        continue;
      }
      if (!isTemporary(failure)) throw e;
      if (attempt >= 5) throw unknown ?? e;
      commit.step = 'retry'; // the same key prevents that the change is applied twice
      redraw();
      await sleep(1000);
    }
  }
}

async function commitChange() {
  if (commit.step || !commit.ok || !canCommit()) return;

  const { parts, reopenForm } = commit;
  commit.reopenForm = null;
  const all = staged.all();
  const { version } = staged;
  const n = staged.total();
  const zones = staged.zones().map(displayName);

  let got;
  const changes = [];
  for (const [i, part] of parts.entries()) {
    Object.assign(commit, { step: 'send', error: '', outdated: false, progress: parts.length > 1 ? t.doneOf(i + 1, parts.length) : '' });
    redraw();

    try {
      got = await sendPart(part);
    } catch (e) {
      showFailure(/** @type {Failure} */ (e), part);
      Object.assign(commit, { interrupted: true, parts: parts.slice(i) });
      commit.progress = i > 0 ? t.partlyCommitted(i, parts.length) : '';
      if (version === staged.version && !commit.ok) commit.reopenForm = reopenForm;
      if (!state.dialog) showDialog(reviewDialog);
      return;
    }

    if (!got) return reviewAgain(i > 0 ? t.partlyCommitted(i, parts.length) : '');
    if (got.status === 'OK') changes.push(got.diff[0]);
    if (i < parts.length - 1) staged.discard(part);
  }

  if (!got) return; // there were no parts

  await showCommitted(
    {
      n,
      index: got.index,
      serials: zones.length > 1 && parts.length > 1 ? '' : serials(got.zones.map((z) => z.serial)),
      zones,
      entries: all,
      changes: changes.every((one) => one?.change) ? changes : [],
    },
    parts[parts.length - 1],
  );
}

/** Replaces an outdated review. Other rules need a new override. @param {string} progress of the earlier parts */
async function reviewAgain(progress) {
  const overridden = overridesOf(commit.overrides);
  if (!state.dialog) showDialog(reviewDialog);
  await checkChange();
  if (commit.forced.length && overridesOf(commit.overrides) !== overridden) {
    commit.forced = [];
    await checkChange();
  }
  Object.assign(commit, { outdated: true, progress });
  redraw();
}

/**
 * @param {import('../../shared/last_commit.js').Commit} done
 * @param {Entry[]} lastPart is shown as staged until the records are reloaded
 */
async function showCommitted(done, lastPart) {
  await reloadEntries(done.entries);
  if (done.entries.some((e) => e.zone === zone.apex)) zone.index = Math.max(zone.index, done.index);
  Object.assign(commit, { step: '', ok: false, reason: '', progress: '' });
  lastCommit.done = done;
  staged.discard(lastPart);
  if (state.dialog === reviewDialog) showDialog(null);
  announce(t.committed(done.n));
  followResult(done);
}

/** The errors of a change by RRset. @param {API['Problem'][]} problems @param {Entry[]} part */
function errorsByRRset(problems, part) {
  const { ops } = staged.buildRequest(part);
  return problems.map(({ op = -1, text }) => ({
    what: ops[op] ? `${displayName(ops[op].name)} ${typeName(ops[op].type)}` : '',
    error: text,
  }));
}

/** @param {Failure} e @param {Entry[]} part the entries of the failed request */
function showFailure(e, part) {
  redraw();
  Object.assign(commit, {
    step: '',
    ok: e.unknown, // the same key makes another attempt safe
    retryAt: isTemporary(e) && !e.unknown ? performance.now() + retryPause : Infinity,
    progress: '',
    error: e.message,
    overrides: requiredOverrides(e),
    rrsetErrors: errorsByRRset(e.body?.problems ?? [], part),
    conflicts: conflictsOf(e.body),
  });
}

/** @param {Conflict} c @param {import('./conflicts.js').Version | null} chosen null keeps the current RRset */
async function resolveConflict(c, chosen) {
  const resolved = chosen ? [c.entry] : staged.linkedEntries(c.entry);
  if (chosen) staged.rebase(c.entry, c.current, chosen);
  else staged.discard(resolved);
  commit.conflicts = commit.conflicts.filter((other) => !resolved.includes(other.entry));
  reloadRRsets(c.entry.zone, resolved).catch(() => undefined);

  if (commit.conflicts.length) return redraw();
  if (!staged.total()) return showDialog(null);
  const { version } = staged;
  await checkChange();
  if (commit.interrupted && version === staged.version && state.dialog === reviewDialog && isClean()) await commitChange();
}

/** @param {string[]} forced the kinds of rules @param {boolean} isComplete no other kind is required */
function override(forced, isComplete) {
  commit.forced = forced;
  if (isComplete) checkChange();
  else redraw();
}

/** The result of the dry run. */
function checkStatus() {
  if (commit.step === 'retry') return h('p.checked', { role: 'status' }, t.retrying);
  if (commit.step === 'check') return h('p.checked', { role: 'status' }, `${t.checking} ${commit.progress}`);
  if (commit.overrides.some((rule) => !commit.forced.includes(rule.kind))) return null;

  if (commit.rrsetErrors.length) {
    return h(
      'div.notice.stop',
      { role: 'alert' },
      h('b', null, t.refused),
      commit.rrsetErrors.map((f, i) => h('p', { key: `${i}` }, f.what && h('b.mono', null, f.what), ` ${f.error}`)),
    );
  }

  if (commit.error) return [refusal(commit.error), state.nodeDown && offlineNotice()];
  if (!canCommit()) return offlineNotice();

  return (
    commit.ok &&
    h(
      'p.checked',
      { role: 'status' },
      h('i', { 'aria-hidden': 'true' }, '\u2713'),
      t.checked(state.cluster?.asked ?? ''),
      commit.parts.length === 1 && commit.preview?.serials.length
        ? [` ${t.asSerial} `, h('span.mono', { key: 'serials' }, serials(commit.preview.serials))]
        : null,
    )
  );
}

/** @param {number[]} list */
const serials = (list) => [...new Set(list)].join(', ');

const maxWarnings = 50;
const maxRRsets = 10_000; // in one part

function warningList() {
  const all = warnings();
  return (
    all.length > 0 &&
    h(
      'div.notice',
      { key: 'warned', tabindex: 0, role: 'group', 'aria-label': t.warnings(all.length) },
      h('b', null, t.warnings(all.length)),
      all.slice(0, maxWarnings).map((w) => h('p', { key: w }, sentence(w))),
      all.length > maxWarnings && h('p', null, t.andMore(all.length - maxWarnings)),
    )
  );
}

/** Tells that earlier parts were committed before one failed. */
const partialNotice = () => !commit.step && commit.progress && h('p.bad', { key: 'partial', role: 'alert' }, commit.progress);

function reviewDialog() {
  if (commit.conflicts.length) return conflictsDialog();

  return dialog(
    t.reviewTitle(staged.total()),
    { key: 'review', class: 'review' },
    h(
      'div.diff',
      { tabindex: 0, role: 'group', 'aria-label': t.review },
      changeList(commit.preview, commit.step === 'check', commit.step ? null : dropEntry),
    ),
    warningList(),
    overridesNotice(commit.overrides, commit.forced, override),
    partialNotice(),
    commit.outdated && h('p.bad', { key: 'outdated', role: 'alert' }, commit.progress ? t.restOutdated : t.previewOutdated),
    checkStatus(),
    commitForm(),
  );
}

function reasonField() {
  return h(
    'label.reason',
    null,
    h('span', null, h('b', null, t.reason), ` ${t.reasonMore}`),
    h('input', {
      value: commit.reason,
      placeholder: t.reasonHint,
      autocomplete: 'off',
      maxlength: 200,
      oninput: (/** @type {any} */ e) => (commit.reason = e.target.value),
    }),
  );
}

/** The choice to undo the change unless it is confirmed. */
function confirmationCheckbox() {
  return h(
    'label.check',
    null,
    h('input', {
      type: 'checkbox',
      checked: commit.needsConfirmation,
      onchange: (/** @type {any} */ e) => (commit.needsConfirmation = e.target.checked),
    }),
    ' ',
    t.undoUnlessConfirmed,
  );
}

/** Replaces the review while others have changed the staged RRsets. */
function conflictsDialog() {
  return dialog(
    t.reviewTitle(staged.total()),
    { key: 'review', class: 'review' },
    h(
      'p.notice',
      { role: 'alert' },
      h('b', null, t.conflict),
      ' ',
      commit.progress || t.nothingCommitted,
      ' ',
      commit.interrupted ? t.chooseToCommit : t.chooseRecords,
    ),
    h(
      'div.diff',
      { tabindex: 0, role: 'group', 'aria-label': t.conflict },
      commit.conflicts.map((c) => conflictSection(c, (chosen) => resolveConflict(c, chosen))),
    ),
  );
}

function commitForm() {
  const removesRecords = staged.all().some((e) => e.had && staged.remainingRecords(e).length < e.had.records.length);
  const onsubmit = (/** @type {Event} */ e) => {
    e.preventDefault();
    commitChange();
  };

  return h(
    'form.commit',
    { id: 'commit', onsubmit },
    reasonField(),
    commit.parts.length < 2 && confirmationCheckbox(),
    h(
      'footer',
      null,
      h('p', null, commit.parts.length > 1 ? t.severalChanges(commit.parts.length) : t.oneChange),
      commit.reopenForm && h('button', { key: 'back', type: 'button', disabled: Boolean(commit.step), onclick: backToForm }, t.backToForm),
      h(
        removesRecords ? 'button.danger' : 'button.primary',
        { disabled: Boolean(commit.step) || !commit.ok || !canCommit() },
        isSending() ? `${t.committing} ${commit.progress}` : t.commitTo(staged.zones().map(displayName)),
      ),
    ),
  );
}
