// Groups the entries of the history into rows, and describes them in sentences.
import { get } from '../../shared/api.js';
import { NO_ADDRESS, briefChange, shortOwner, shorten } from '../../shared/change_lines.js';
import { badge } from '../../shared/components.js';
import { displayName } from '../../shared/dns.js';
import { h } from '../../shared/dom.js';
import { ownerName } from '../../shared/owners.js';
import { t, userName } from '../../shared/text.js';

/**
 * @typedef {API['ChangeEntry'] & {read_only?: boolean}} Entry
 * A change of something other than records. Its entry may have no zone.
 * @typedef {API['Event']} Event
 * The entries of one commit, oldest first.
 * @typedef {Entry[]} Commit
 * The zones whose history does not reach back as far as a list.
 * @typedef {Pick<API['changesPage'], 'history_starts' | 'more_history_starts'>} ShortHistory
 */

const maxParts = 3; // of a sentence
const maxEventText = 240; // characters

/** Identifies an entry. One log index can have several changes of a zone, even with the same serial. @param {Entry} e */
export const keyOf = (e) => `${e.index} ${e.change} ${e.zone} ${e.from} ${e.to} ${Boolean(e.deleted)} ${e.event?.kind} ${e.event?.name}`;

/** The stored values that are only bookkeeping of the cluster, as "KIND NAME" of their events. */
const internalSettings = ['config https.revision', 'config https.previous_names', 'setting confirmed removal of members'];

/** Events have no change number, so they join a change of their author in the same log entry. @param {Entry[]} all */
export function toCommits(all) {
  const entries = all.filter((e) => !internalSettings.includes(`${e.event?.kind} ${e.event?.name}`));
  const numbers = new Map(entries.filter((e) => e.change).map((e) => [`${e.index} ${e.by}`, e.change]));
  const commits = Map.groupBy(entries, (e) => `${e.index} ${e.by} ${e.change || numbers.get(`${e.index} ${e.by}`)}`);
  return [...commits.values()].filter((commit) => commit.some((e) => describe(e, false))).map((commit) => commit.reverse());
}

export const minCommits = 8;
const maxRequests = 10;

/** @param {string} url @param {boolean} showsRoutine */
const getChanges = (url, showsRoutine) => get(showsRoutine ? url : `${url}&no_routine=1`);

/** @param {boolean} checked @param {(checked: boolean) => void} onchange */
export const routineSwitch = (checked, onchange) =>
  h(
    'label.check.routine',
    { key: 'routine', title: t.routineHelp },
    h('input', { type: 'checkbox', name: 'routine', checked, onchange: (/** @type {any} */ e) => onchange(e.target.checked) }),
    t.showRoutine,
  );

/**
 * Loads a page of entries, and further ones while too few get a row.
 * @param {string} url
 * @param {number} before 0: the newest
 * @param {boolean} showsRoutine
 */
export async function loadPage(url, before, showsRoutine) {
  const page = { entries: /** @type {Entry[]} */ ([]), next: before, short: /** @type {ShortHistory} */ ({}) };
  for (let i = 0; i === 0 || (i < maxRequests && page.next && toCommits(page.entries).length < minCommits); i++) {
    const got = /** @type {API['changesPage']} */ (await getChanges(url + (page.next ? `&before=${page.next}` : ''), showsRoutine));
    Object.assign(page, { entries: page.entries.concat(got.changes), next: got.next ?? 0, short: got });
  }
  return page;
}

/** Returns the commits of each row. Consecutive automatic ones share a row, except those of health checks. @param {Commit[]} commits */
export function foldAutomatic(commits) {
  const isAutomatic = (/** @type {Commit} */ commit) => commit.every((e) => e.automatic && !e.by?.startsWith('check'));
  const rows = /** @type {Commit[][]} */ ([]);
  for (const commit of commits) {
    const last = rows.at(-1);
    if (last && isAutomatic(commit) && isAutomatic(last[0])) last.push(commit);
    else rows.push([commit]);
  }
  return rows;
}

/** What happened to the records of a zone; empty if only its serial or signatures changed. @param {Entry} e */
function describeRecords(e) {
  const brief = briefChange(e);
  if (brief) return e.annotated ? `${brief} ${t.andMore(e.annotated)}` : brief;
  const visible = (e.rrsets ?? []).filter((s) => !s.endsWith(` ${NO_ADDRESS}`));
  const sets = visible.map((s) => `${shortOwner(s.split(' ')[0], e.zone)} ${s.split(' ')[1]}`);
  const names = sets.join(', ') + (e.more ? ` ${t.andMore(e.more)}` : '');
  return e.added || e.removed ? t.changedRecords(e, names) : names && t.changedAttributes(names);
}

/** @param {Entry} e @param {boolean} namesZone */
function describe(e, namesZone) {
  if (e.event) return shorten(e.event.text ?? '', maxEventText);
  const zone = namesZone ? displayName(e.zone) : t.theZone;
  if (e.deleted || e.start) return `${e.deleted ? t.wasDeleted : t.wasCreated} ${zone}`;
  if (e.again) return `${e.recreated || e.added || e.removed ? t.wasCreatedAgain : t.wasRestored} ${zone}`;
  const text = describeRecords(e);
  return text && namesZone ? t.inZone(text, zone) : text;
}

/** @param {string[]} parts */
const firstParts = (parts) =>
  parts.slice(0, maxParts).join(', ') + (parts.length > maxParts ? ` ${t.andMore(parts.length - maxParts)}` : '');

/** A sentence such as "alice added www A 192.0.2.1". @param {Commit} commit @param {boolean} namesZone */
export function commitSentence(commit, namesZone) {
  const [first] = commit;
  const { by = '', reason, automatic } = first;
  const who = (!automatic && userName(reason ? by.slice(0, -`: ${reason}`.length) : by)) || t.name;
  const parts = [...new Set(commit.map((e) => describe(e, namesZone)).filter(Boolean))];
  const status = t.changeStatuses[first.undone ?? first.trial ?? ''];
  const cause = automatic ? by : reason;
  return [
    h('b', null, who),
    ` ${firstParts(parts)}`,
    first.owned_by && !automatic && ownerName(first) !== who && t.asOwner(ownerName(first)),
    ...(status ? badge(status, first.undone === 'partly undone' ? 'stop' : '') : []),
    cause && h('span.cause', null, ` (${cause})`),
  ];
}

/** @param {Commit[]} commits automatic ones @param {boolean} namesZone */
export function foldSentence(commits, namesZone) {
  const text = t.automaticChanges(commits.length);
  return [
    h('span.cause', null, namesZone ? t.inZone(text, firstParts([...new Set(commits.flat().map((e) => displayName(e.zone)))])) : text),
  ];
}
