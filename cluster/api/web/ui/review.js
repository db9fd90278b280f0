// The review and commit of staged changes: the tray, the dry run, the commit, and conflicts with
// the changes of others.
import { Failure, requestJSON, shortError } from './api.js';
import { withoutDot, displayName, hostError, relativeName, shortTTL } from './dns.js';
import { h } from './dom.js';
import { VIEW, parseRecord, typeName, zoneFileLine, rrsetOfLine, relativeOwner } from './view_records.js';
import { canCommit, loadStatus, servingNodes } from './cluster_status.js';
import { ctrlKey, diffLines, offlineNotice, dialog, iconButton } from './components.js';
import { clearResult, lastCommit } from './last_commit.js';
import { overrideLabel } from './owners.js';
import { isAdmin, isUser } from './rights.js';
import * as staged from './staged.js';
import { redraw, announce, showDialog, state } from './state.js';
import { relativeTime, sentence, t, userName } from './text.js';
import { undoCommit } from './undo.js';
import { reloadRRsets, zone } from './zone.js';

/**
 * @typedef {import('./staged.js').Entry} Entry
 * @typedef {{sign: string, owner: string, ttl: number, type: string, rdata: string}} Line
 * @typedef {{zones: {zone: string, serial: number}[], lines: Map<string, Line[]>, warnings: string[], notHosts: string[]}} Preview
 * @typedef {{entry: Entry, is: import('./state.js').RRset & {by?: string, time?: string}}} Conflict
 */

const commit = {
  reason: '',
  /** The current step: '' | check | send | retry. */
  step: '',
  ok: false,
  why: '',
  /** A guard or the owner of a record rejected the change. The user can override it. */
  guarded: false,
  force: false,
  /** Undo the change unless it is confirmed. */
  trial: false,
  /** The errors of each RRset, if the server returned several. @type {{what: string, why: string}[]} */
  rrsetErrors: [],
  /** The transactions that passed the dry run. There are several if one would be too large. @type {Entry[][]} */
  parts: [],
  /** The progress of a change in several parts. */
  progress: '',
  /** The result of the dry run, with the lines of each RRset. @type {Preview | null} */
  preview: null,
  /** RRsets that others changed in the meantime. @type {Conflict[]} */
  conflicts: [],
  /** The conflicts interrupted a commit, which continues once they are resolved. */
  interrupted: false,
};

/** The tray at the bottom of each page: staged changes or the last commit. */
export function changeTray() {
  const n = staged.batching ? 0 : staged.total();
  if (saving) return h('div.tray', { key: 'saving', role: 'status' }, h('p', null, commit.step === 'retry' ? t.retrying : t.saving));
  if (n > 0) {
    return h(
      'div.tray',
      { key: 'tray', role: 'region', 'aria-label': t.review },
      h('p', null, h('b', null, t.staged(n)), ` ${t.stagedMore}`),
      h('button.quiet', { type: 'button', onclick: () => confirmDiscard(() => announce(t.discarded)) }, t.discard),
      h('button.primary', { type: 'button', onclick: openReview }, t.review, ' ', h('kbd', { 'aria-hidden': 'true' }, `${ctrlKey} \u23ce`)),
    );
  }
  const { done } = lastCommit;
  if (!done) return null;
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
 * @param {import('./last_commit.js').Commit} done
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

/**
 * Asks for confirmation before an action that discards all staged changes.
 * @param {() => void} then
 */
export function confirmDiscard(then) {
  const n = staged.total();
  if (!n) return then();
  showDialog(() =>
    dialog(
      t.discardAsk(n),
      { key: 'discard', focus: 'footer button' },
      h('p', null, t.discardMore),
      h(
        'footer',
        null,
        h('button', { type: 'button', onclick: () => showDialog(null) }, t.cancel),
        h(
          'button.danger',
          {
            type: 'button',
            onclick: () => {
              staged.discard(staged.all());
              showDialog(null);
              then();
            },
          },
          t.discard,
        ),
      ),
    ),
  );
}

/** Removes an RRset from the staged changes. @param {Entry} e */
async function dropEntry(e) {
  staged.discard([e]);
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
  await stage();
  if (isOnlyEdit && state.route === route && !state.dialog) openReview();
}

export async function openReview() {
  if (!staged.total() || staged.batching || saving) return;
  if (isSending()) return showDialog(reviewDialog);
  resetOptions();
  showDialog(reviewDialog);
  await checkChange();
}

function resetOptions() {
  clearResult();
  Object.assign(commit, { conflicts: [], interrupted: false, force: false, trial: false });
}

/** Whether Save is in progress. No other edit may be staged in the meantime. */
export let saving = false;

/** Whether a new edit would be the only one, so that Save can commit it. */
export const canSave = () => !staged.total() && canCommit();

/** Commits the staged edit without a review, unless the dry run has an error or a warning. */
export async function saveNow() {
  if (!staged.total()) return;
  resetOptions();
  commit.reason = '';
  saving = true;
  const { version } = staged;
  await checkChange();
  commit.interrupted = commit.conflicts.length > 0;
  if (version === staged.version && isClean()) await commitChange();
  else if (version === staged.version) showDialog(reviewDialog);
  saving = false;
  redraw();
}

/** Whether the change can be committed, and its dry run found nothing that the user must read. */
const isClean = () => commit.ok && !commit.preview?.warnings.length && !commit.preview?.notHosts.length && canCommit();
const isSending = () => commit.step === 'send' || commit.step === 'retry';
const sleep = (/** @type {number} */ ms) => new Promise((done) => setTimeout(done, ms));
const rrsetKey = (/** @type {{name: string, type: string}} */ set) => `${set.name.toLowerCase()} ${set.type}`;
const isTooLarge = (/** @type {Failure} */ e) => e.status === 413 || e.message.endsWith('; split it');
let currentCheck = 0;

/** Sends the change as a dry run. It halves the change until the server accepts the size of each part. */
async function checkChange() {
  const mine = ++currentCheck;
  const all = staged.all();
  Object.assign(commit, { step: 'check', ok: false, why: '', guarded: false, rrsetErrors: [], preview: null, parts: [], progress: '' });
  redraw();
  if (all.length > maxRRsets) await sleep(100); // the dialog appears first
  /** @type {Preview} */
  const preview = { zones: [], lines: new Map(), warnings: [], notHosts: [] };
  const parts = staged.split(all, maxRRsets);
  for (let i = 0, checked = 0; i < parts.length && mine === currentCheck;) {
    try {
      addToPreview(
        preview,
        parts[i],
        await requestJSON('POST', `/eider/v1/changes?dry_run=1${commit.force ? '&force=1' : ''}`, staged.buildRequest(parts[i])),
      );
      checked += parts[i++].length;
      if (parts.length > 1) commit.progress = t.doneOf(checked, all.length);
      if (i === parts.length && mine === currentCheck) Object.assign(commit, { ok: true, step: '', preview, parts, progress: '' });
    } catch (e) {
      const halves = isTooLarge(/** @type {Failure} */ (e)) ? staged.split(parts[i], Math.ceil(parts[i].length / 2)) : [];
      if (halves.length > 1) parts.splice(i, 1, ...halves);
      else if (mine === currentCheck) return showFailure(/** @type {Failure} */ (e), parts[i]);
    }
    redraw();
  }
}

/**
 * @param {Preview} preview
 * @param {Entry[]} part
 * @param {{zones: Preview['zones'], diff: {changes?: Line[], warnings?: string[]}[], conflict?: boolean, note?: string}} got the result of its dry run
 */
function addToPreview(preview, part, got) {
  if (got.conflict && got.note) preview.warnings.push(got.note); // the records of others are skipped
  preview.zones.push(...got.zones);
  preview.warnings.push(...got.diff.flatMap((d) => d.warnings ?? []));
  for (const line of got.diff.flatMap((d) => d.changes ?? [])) {
    const key = rrsetKey(rrsetOfLine(line));
    preview.lines.set(key, [...(preview.lines.get(key) ?? []), line]);
  }
  for (const e of part) {
    for (const record of staged.remainingRecords(e)) {
      const { type, data } = parseRecord(e, record);
      const why = !e.had?.records.includes(record) && hostError(type, data);
      if (why) preview.notHosts.push(`${withoutDot(e.name)} ${type} ${data}: ${t.dataErrors[why]}`);
    }
  }
}

/** Commits one transaction, and retries while there is no leader. @param {Entry[]} part */
async function sendPart(part) {
  const body = { ...staged.buildRequest(part), reason: commit.reason.trim() };
  const query = new URLSearchParams({
    ...(commit.force && { force: '1' }),
    ...(commit.trial && commit.parts.length === 1 && { confirm: '10m' }),
  });
  for (let attempt = 0; ; attempt++) {
    try {
      return await requestJSON('POST', `/eider/v1/changes?${query}`, body, { 'Idempotency-Key': staged.id });
    } catch (e) {
      const again = e instanceof Failure && (e.status === 0 || e.status >= 503 || e.status === 429);
      if (!again || attempt === 5) throw e;
      commit.step = 'retry'; // the same key prevents that the change is applied twice
      redraw();
      await sleep(1000);
    }
  }
}

async function commitChange() {
  if (commit.step || !commit.ok || !canCommit()) return;
  const { parts } = commit;
  const [all, n, zones] = [staged.all(), staged.total(), staged.zones().map(displayName)];
  let got;
  const changes = [];
  for (const [i, part] of parts.entries()) {
    Object.assign(commit, { step: 'send', why: '', progress: parts.length > 1 ? t.doneOf(i + 1, parts.length) : '' });
    redraw();
    try {
      got = await sendPart(part);
    } catch (e) {
      showFailure(/** @type {Failure} */ (e), part);
      commit.interrupted = true;
      commit.progress = i > 0 ? t.partlyCommitted(i, parts.length) : '';
      if (!state.dialog) showDialog(reviewDialog);
      return;
    }
    if (got.status === 'OK') changes.push(got.diff[0]);
    if (i < parts.length - 1) staged.discard(part);
  }
  await showCommitted(
    {
      n,
      index: got.index,
      serials: zones.length > 1 && parts.length > 1 ? '' : serials(got.zones),
      zones,
      entries: all,
      changes: changes.every((one) => one?.change) ? changes : [],
    },
    parts[parts.length - 1],
  );
}

/** @param {import('./last_commit.js').Commit} done @param {Entry[]} lastPart is shown as staged until the records are reloaded */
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

/** Groups the errors of a change by RRset. @param {string[]} errors @param {Entry[]} part */
function errorsByRRset(errors, part) {
  const { ops } = staged.buildRequest(part);
  return errors.map((text) => {
    const [, at, why] = /^(?:ops|expect)\[(\d+)\]: (.*)$/s.exec(text) ?? ['', '', text];
    const op = at ? ops[Number(at)] : undefined;
    return {
      what: op ? `${withoutDot(op.name)} ${typeName(op.type)}` : '',
      why: shortError(op ? why.replace(`${op.name} ${op.type} `, '') : why),
    };
  });
}

/** @param {Failure} e @param {Entry[]} part the entries of the failed request */
function showFailure(e, part) {
  redraw();
  Object.assign(commit, {
    step: '',
    ok: false,
    progress: '',
    why: e.message,
    guarded: Boolean(e.body?.rule),
    rrsetErrors: errorsByRRset(e.body?.errors ?? [], part),
  });
  commit.conflicts = [];
  for (const is of e.body?.now?.rrsets ?? []) {
    const entry = staged.all().find((one) => one.type === is.type && one.name.toLowerCase() === is.name.toLowerCase());
    if (entry) commit.conflicts.push({ entry, is: { ...is, records: is.records ?? [] } });
  }
}

/**
 * Resolves a conflict.
 * @param {Conflict} c
 * @param {string[]} records the new content of the RRset
 */
async function resolveConflict(c, records) {
  staged.rebase(c.entry, c.is.records.length ? c.is : null, records);
  commit.conflicts = commit.conflicts.filter((other) => other !== c);
  await reloadRRsets(c.entry.zone, [c.entry]).catch(() => undefined);
  if (commit.conflicts.length) return redraw();
  if (!staged.total()) return showDialog(null);
  const { version } = staged;
  await checkChange();
  if (commit.interrupted && version === staged.version && state.dialog === reviewDialog && isClean()) await commitChange();
}

/** @param {Conflict} c */
function conflictSection(c) {
  const mine = staged.remainingRecords(c.entry);
  const theirs = c.is.records;
  const had = c.entry.had?.records ?? [];
  const both = [
    ...theirs.filter((r) => mine.includes(r) || !had.includes(r)),
    ...mine.filter((r) => !theirs.includes(r) && !had.includes(r)),
  ]; // without the records that either side removed
  const other = (/** @type {string[]} */ records) => records.length !== both.length || records.some((r) => !both.includes(r));
  const list = (/** @type {string} */ head, /** @type {string[]} */ records) =>
    h(
      'div',
      { key: head },
      h('h4', null, head),
      records.length
        ? records.map((r) => h('p.mono', null, c.entry.type === VIEW ? zoneFileLine('@', c.entry, r) : r))
        : h('p', null, t.noRecords),
    );
  return h(
    'section.conflict',
    { key: `${c.entry.name} ${c.entry.type}` },
    h(
      'h3',
      null,
      `${withoutDot(c.entry.name)} ${typeName(c.entry.type)}`,
      c.is.by && c.is.time && `, ${t.changedBy(userName(c.is.by), relativeTime(c.is.time))}`,
    ),
    h('div.versions', null, list(t.theirs, theirs), list(t.mine, mine)),
    h(
      'div.acts',
      null,
      h('button', { type: 'button', onclick: () => resolveConflict(c, theirs) }, t.useTheirs),
      h('button', { type: 'button', onclick: () => resolveConflict(c, mine) }, t.useMine),
      other(theirs) &&
        other(mine) &&
        c.entry.type !== 'CNAME' &&
        c.entry.type !== 'SOA' &&
        h('button', { type: 'button', onclick: () => resolveConflict(c, both) }, t.useBoth),
    ),
  );
}

function overrideGuard() {
  commit.force = true;
  checkChange();
}

/** The result of the dry run. */
function checkStatus() {
  if (commit.step === 'retry') return h('p.checked', { role: 'status' }, t.retrying);
  if (commit.step === 'check') return h('p.checked', { role: 'status' }, `${t.checking} ${commit.progress}`);
  if (commit.rrsetErrors.length)
    return h(
      'div.notice.stop',
      { role: 'alert' },
      h('b', null, t.refused),
      commit.rrsetErrors.map((f, i) => h('p', { key: `${i}` }, f.what && h('b.mono', null, f.what), ` ${f.why}`)),
    );
  if (commit.why)
    return h(
      'div.notice.stop',
      { role: 'alert' },
      h('p', null, h('b', null, t.refused), ' ', sentence(commit.why)),
      commit.guarded && isAdmin() && isUser() && h('button.danger', { type: 'button', onclick: overrideGuard }, overrideLabel(commit.why)),
    );
  if (!canCommit()) return offlineNotice();
  if (commit.preview?.notHosts.length)
    return h(
      'div.notice.stop',
      { role: 'alert' },
      h('b', null, t.wontResolve),
      commit.preview.notHosts.slice(0, maxUnchecked).map((text) => h('p', null, text)),
    );
  return (
    commit.ok &&
    h(
      'p.checked',
      { role: 'status' },
      h('i', { 'aria-hidden': 'true' }, '\u2713'),
      t.checked(state.cluster?.asked ?? ''),
      commit.parts.length === 1 && commit.preview?.zones.length
        ? [` ${t.asSerial} `, h('span.mono', { key: 'serials' }, serials(commit.preview.zones))]
        : null,
    )
  );
}

/** @param {{serial: number}[]} zones */
const serials = (zones) => [...new Set(zones.map((z) => z.serial))].join(', ');

const maxShown = 300; // RRsets
const maxUnchecked = 50; // until the dry run is complete
const maxRRsets = 10_000; // in one part

/** The differences: from the dry run, or from the staged changes until it is complete. */
function changeList() {
  const all = staged.all();
  const some = all.slice(0, commit.step === 'check' ? maxUnchecked : maxShown);
  const more = all.length > some.length && h('p.muted', { key: 'more' }, t.andMore(all.length - some.length));
  /** @type {import('./dom.js').Node[]} */
  const out = [];
  let last = '';
  const group = (/** @type {string} */ name, /** @type {Parameters<typeof diffLines>[0]} */ lines) => {
    if (name !== last) out.push(h('h3', { key: name }, withoutDot(name)));
    last = name;
    out.push(...diffLines(lines));
  };
  if (!commit.preview) {
    for (const e of some) {
      group(`${e.name}`, [...staged.entryLines(e).map((l) => ({ ...l, ttl: shortTTL(l.ttl) })), ...staged.commentLines(e)]);
      out.push(dropButton(e));
    }
    return [...out, more];
  }
  for (const entry of some) {
    group(entry.name, [
      ...(commit.preview.lines.get(rrsetKey(entry)) ?? []).map((l) => ({
        sign: l.sign,
        name: relativeOwner(l.owner, entry.zone),
        ttl: shortTTL(l.ttl),
        type: l.type,
        data: l.rdata,
      })),
      ...staged.commentLines(entry),
    ]);
    out.push(dropButton(entry));
  }
  return [...out, more];
}

/** Removes an RRset from the commit. @param {Entry} e */
const dropButton = (e) =>
  h(
    'button.quiet.drop',
    { type: 'button', key: `drop ${e.zone} ${e.name} ${e.type}`, disabled: Boolean(commit.step), onclick: () => dropEntry(e) },
    t.discardChange(`${relativeName(e.name, e.zone)} ${typeName(e.type)}`),
  );

/** New warnings of `eider zone check`. */
function warningList() {
  const all = [...new Set(commit.preview?.warnings)];
  return (
    all.length > 0 &&
    h(
      'div.notice',
      { key: 'warned' },
      h('b', null, t.warnings(all.length)),
      all.map((w) => h('p', { key: w }, sentence(w))),
    )
  );
}

/** Tells that earlier parts were committed before one failed. */
const partialNotice = () => !commit.step && commit.progress && h('p.bad', { key: 'partial', role: 'alert' }, commit.progress);

function reviewDialog() {
  if (commit.conflicts.length) {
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
      h('div.diff', { tabindex: 0, role: 'group', 'aria-label': t.conflict }, commit.conflicts.map(conflictSection)),
    );
  }
  return dialog(
    t.reviewTitle(staged.total()),
    { key: 'review', class: 'review' },
    h('div.diff', { tabindex: 0, role: 'group', 'aria-label': t.review }, changeList()),
    warningList(),
    partialNotice(),
    checkStatus(),
    h(
      'form.commit',
      {
        id: 'commit',
        onsubmit: (/** @type {Event} */ e) => {
          e.preventDefault();
          commitChange();
        },
      },
      h(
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
      ),
      commit.parts.length < 2 &&
        h(
          'label.check',
          null,
          h('input', { type: 'checkbox', checked: commit.trial, onchange: (/** @type {any} */ e) => (commit.trial = e.target.checked) }),
          ' ',
          t.undoUnlessConfirmed,
        ),
      h(
        'footer',
        null,
        h('p', null, commit.parts.length > 1 ? t.severalChanges(commit.parts.length) : t.oneChange),
        h(
          'button.primary',
          { disabled: Boolean(commit.step) || !commit.ok || !canCommit() },
          isSending() ? `${t.committing} ${commit.progress}` : t.commitTo(staged.zones().map(displayName)),
        ),
      ),
    ),
  );
}
