// The edit of one record: its input, what the server makes of it, and its staging. editor_form.js
// shows it.
import { canSave, saveNow, saving } from '../review/review.js';
import { relativeName, shortTTL } from '../../shared/dns.js';
import { askToDiscard } from '../../shared/drafts.js';
import { toUnicode, unescapeBytes } from '../../shared/idna.js';
import { mayChange } from '../../shared/rights.js';
import { isReverse } from '../../shared/search_text.js';
import * as staged from '../../shared/staged.js';
import { currentRRset, siblingRecords, stageParsed, usualTTL } from '../../shared/staged_records.js';
import { redraw, redrawNow, state } from '../../shared/state.js';
import { sentence, t } from '../../shared/text.js';
import { editableData, editableName, parseFields, parseText } from '../../shared/typed.js';
import { formatRecord, rrsetOf, typeName } from '../../shared/view_records.js';
import { zone } from '../../shared/zone.js';
import { disableRecord } from './disabled_records.js';
import * as fields from './fields.js';
import { carriedBy, commentsOf, commentsWithout, hasRecords } from './moved_comments.js';
import { recordHint } from './record_hint.js';
import { isInPlace, rowID } from './record_rows.js';

/** @typedef {import('./record_rows.js').Row} Row @typedef {import('../../shared/typed.js').Parsed} Parsed */

/**
 * @typedef {object} Editing an edit in progress
 * @property {Row | null} row null for a new record
 * @property {import('../../shared/state.js').RRset[]} seen the zone when the user last saw what the form replaces
 * @property {string} name
 * @property {string} view
 * @property {string} type
 * @property {string | null} ttl null while the user has not entered one
 * @property {string} data
 * @property {string[] | null} parts the values of the separate data fields; null in text mode
 * @property {string | null} comments those of the RRset, one per line; null while they are unchanged
 * @property {string} expires the lease; empty if it does not change
 * @property {Parsed | null} parsed the result of the server for the input `parsedInput`
 * @property {string} parsedInput
 * @property {string} error the error of the field `at`
 * @property {string} at
 * @property {boolean} busy the form waits for the server to stage it
 * @property {boolean} save the edit is then committed
 */
/** @type {Editing | null} */
export let editing = null;
/** The input of the form when it was opened. */
let initialInput = '';
/** The last position of the edited row in the table. */
let position = 0;

/** The localStorage key that is set if the user prefers a single data field. */
const textModeKey = 'eider.text';
const prefersParts = (/** @type {string} */ type) => Boolean(fields.layout(type)) && !localStorage.getItem(textModeKey);

/** Whether the fields have other data than those of a new record. @param {Editing} one */
const hasData = (one) => (one.parts ? one.parts.some((part, i) => part && !fields.choices(one.type, i)) : one.data !== '');
/** @param {Editing} one */
const inputOf = (one) =>
  JSON.stringify([one.name, hasData(one) && (one.parts ?? one.data), one.ttl, one.comments, one.expires, one.row && [one.type, one.view]]);
export const hasInput = () => editing !== null && inputOf(editing) !== initialInput;

/** Opens the form. @param {Row | null} row */
export const startEdit = (row) => staged.afterPending(() => askToDiscard(hasInput(), () => openForm(row)));

/** Closes the form. */
export const cancelEdit = () => askToDiscard(hasInput(), () => finishEdit());

/** Discards the edit, for example when another zone is opened. */
export const discardEdit = () => (editing = null);

/** @param {Row | null} row */
async function openForm(row) {
  const { apex } = zone;
  /** @type {Editing} */
  const mine = {
    row,
    seen: zone.sets,
    name: row ? editableName(row.set.name, apex) : '',
    view: row?.view ?? '',
    type: row?.type ?? (isReverse(apex) ? 'PTR' : 'A'),
    ttl: null,
    data: row ? editableData(row.set, formatRecord({ ...row, data: row.now ?? '' }).record) : '',
    parts: null,
    comments: null,
    expires: row ? staged.leaseOf(apex, row.set, row.key) : '',
    parsed: null,
    parsedInput: '',
    error: '',
    at: '',
    busy: false,
    save: false,
  };

  if (!fields.hasLayouts() || prefersParts(mine.type)) {
    editing = null;
    redraw();
    mine.parts = await staged.waitFor(initialParts(mine));
    if (zone.apex !== apex) return;
  }

  editing = mine;
  initialInput = inputOf(mine);
  changeInput({});
}

/** The values of the separate data fields; null if the data is edited as text. @param {Editing} one */
async function initialParts(one) {
  await fields.loadLayouts();
  if (!prefersParts(one.type)) return null;

  const parsed = await parseInput(one).catch(() => null);
  return parsed?.parts ?? null;
}

/**
 * The row that the form replaces, or the row before which it is shown; otherwise -1. The form stays
 * in place if its record is removed or hidden by a filter.
 * @param {Row[]} rows
 */
export function editorPosition(rows) {
  const id = editing?.row?.id;
  if (!id) return { replaces: -1, before: editing ? 0 : -1 };
  const replaces = rows[position]?.id === id ? position : rows.findIndex((row) => row.id === id);
  if (replaces >= 0) position = replaces;
  return { replaces, before: replaces < 0 ? position : -1 };
}

/** The name, type and view of the record, as far as the server has resolved them. @param {Editing} one */
export const targetOf = (one) => ({
  name: one.parsed?.name ?? one.row?.set.name ?? zone.apex,
  type: one.type,
  view: one.view || (one.name.includes('@') && one.parsed?.view) || '',
});

/** The RRset that stores the record. @param {Editing} one */
export const targetRRset = (one) => rrsetOf(targetOf(one).name, one.type, targetOf(one).view);

/** The TTL in the form. A record keeps its own, unless it joins others. @param {Editing} one */
export function shownTTL(one) {
  const target = targetOf(one);
  const keepsOwn = one.row && (isInPlace(one.row, target) || !siblingRecords(target).length);
  return one.ttl ?? shortTTL(one.row && keepsOwn ? one.row.ttl : usualTTL(target));
}

/** The comments in the form, one per line. A record takes its comments along to another name or type. @param {Editing} one */
export function shownComments(one) {
  const { row, comments } = one;
  const set = targetRRset(one);
  if (comments !== null) return comments;
  if (!row || rowID(row.set, '') === rowID(set, '')) return commentsOf(set).join('\n');

  const existing = hasRecords(set) ? commentsOf(set) : [];
  return [...new Set([...existing, ...carriedBy(row)])].join('\n');
}

/** @param {string} text one comment per line */
const splitComments = (text) =>
  text
    .split('\n')
    .map((line) => line.trim())
    .filter(Boolean);

/** Disables the edited record, with the comments in the form. It asks before it discards other input. */
export function disableEdited() {
  if (!editing?.row) return;

  const { row, comments } = editing;
  const hasOtherInput = inputOf({ ...editing, comments: null }) !== initialInput;
  askToDiscard(hasOtherInput, () => disableRecord(row, comments === null ? null : splitComments(comments), () => finishEdit()));
}

/** Asks the server what the input means, unless that is known. @param {Editing} one */
async function parseInput(one) {
  const request = () => {
    const { row, view, type, data, parts } = one;
    const name = row && one.name === editableName(row.set.name, zone.apex) ? row.set.name : one.name;
    return { zone: zone.apex, name, view, type, ttl: one.ttl ?? '', ...(parts ? { parts } : { data }) };
  };
  const input = JSON.stringify(request());
  if (one.parsed && input === one.parsedInput) return one.parsed;
  const [parsed] = await parseFields([request()]);
  if (input === JSON.stringify(request())) Object.assign(one, { parsed, parsedInput: input });
  redraw();
  return parsed;
}

let timer = 0;
const typingPause = 200; // ms

/** Changes the input, and has it parsed after a short pause. @param {Partial<Editing>} input */
export function changeInput(input) {
  const mine = editing;
  if (!mine) return;
  if (mine.comments === null) mine.seen = zone.sets;
  Object.assign(mine, input, { error: '', at: '' });
  clearTimeout(timer);
  timer = setTimeout(() => editing === mine && parseInput(mine).catch(() => undefined), typingPause); // staging reports a failure
  redraw();
}

/** @param {string} type */
export function changeType(type) {
  if (!editing) return;
  const empty = prefersParts(type) ? fields.emptyParts(type) : null;
  const hasSameParts = JSON.stringify(fields.layout(type)?.parts) === JSON.stringify(fields.layout(editing.type)?.parts);
  changeInput({ type, parts: hasSameParts ? editing.parts : empty });
}

/** Switches between separate fields and text. Only valid text can be split. */
export async function toggleMode() {
  const mine = editing;
  if (!mine) return;
  const parsed = await staged.waitFor(parseInput(mine).catch(() => null));
  if (editing !== mine) return;
  const wasUnchanged = !hasInput();
  if (mine.parts) {
    localStorage.setItem(textModeKey, '1');
    changeInput({ data: parsed?.readable_data || (hasData(mine) ? mine.parts.join(' ').trim() : ''), parts: null });
  } else if (parsed?.parts || !mine.data.trim()) {
    localStorage.removeItem(textModeKey);
    changeInput({ parts: parsed?.parts ?? fields.emptyParts(mine.type), data: '' });
  } else showError('data', sentence(parsed?.error?.text ?? t.requestFailed));
  if (wasUnchanged) initialInput = inputOf(mine);
}

/** The data fields for a parsed record. @param {Parsed} one */
const dataOf = (one) => ({ data: one.readable_data, parts: (prefersParts(one.type) && one.parts) || null });

/**
 * Fills all fields from a zone file line, and reports whether the text is one.
 * @param {Editing} mine
 * @param {string} text
 * @param {boolean} inName the text was entered as the name, so it may rename an existing record
 */
async function fillFromLine(mine, text, inName) {
  if (mine.row?.set.type === 'SOA') return false;
  const before = inputOf(mine);
  const [one, more] = await parseText([zone.apex], text).catch(() => []);
  const mayBeData = !inName && mine.type === 'TXT' && !one?.explicit;
  if (!one || more || mayBeData || editing !== mine || inputOf(mine) !== before) return false;
  const setsName = inName || (!mine.row && !/^\s/.test(text));
  changeInput({
    type: one.type,
    ...dataOf(one),
    ...(one.ttl !== undefined && { ttl: shortTTL(one.ttl) }),
    ...(setsName && { name: editableName(one.name, zone.apex), view: one.view }),
  });
  return true;
}

/**
 * Handles pasted text that has replaced a field: a line fills all fields, and complete data all parts.
 * @param {string} text
 * @param {boolean} inName
 */
export async function fillFromPaste(text, inName) {
  const mine = editing;
  if (!mine || (await fillFromLine(mine, text, inName)) || inName) return;
  if (!mine.parts && (mine.type === 'TXT' || !text.trim().includes('\n'))) return;
  const before = inputOf(mine);
  const [one] = await parseFields([{ zone: zone.apex, name: '', type: mine.type, data: text }]).catch(() => []);
  if (one && !one.error && editing === mine && inputOf(mine) === before) changeInput(dataOf(one));
}

/** @param {string} at name of the field @param {string} error */
function showError(at, error) {
  if (editing) Object.assign(editing, { at, error, busy: false });
  redrawNow();
  /** @type {HTMLElement | null} */ (document.querySelector(`.fields [name="${at}"]`))?.focus();
  return false;
}

/** Stages the input, and reports whether it was valid. @param {Editing} mine */
async function stageInput(mine) {
  if (/\s/.test(mine.name.trim())) await fillFromLine(mine, mine.name.trim(), true);

  const { row } = mine;
  const dataField = (part = 0) => (mine.parts ? `data${part}` : 'data');
  let one;
  try {
    one = await parseInput(mine);
  } catch (e) {
    return editing === mine && showError(dataField(), /** @type {Error} */ (e).message);
  }
  if (editing !== mine) return false;

  if (one.error) {
    const field = one.error.field === 'data' ? dataField(one.error.part) : (one.error.field ?? '');
    return showError(field, sentence(one.error.text));
  }

  const set = rrsetOf(one.name, one.type, one.view);
  if (!mayChange(one)) {
    return showError('name', t.changeNotAllowed(`${relativeName(one.name, zone.apex)} ${typeName(set.type)}`, state.session?.ask ?? ''));
  }

  const inSameRRset = row !== null && rowID(row.set, '') === rowID(set, '');
  const replaces = row !== null && isInPlace(row, one);
  const isDuplicate = siblingRecords(one).some((other) => other.data === one.data) && !(replaces && row.now === one.data);
  if (isDuplicate) return showError(dataField(), t.recordExists);

  const had = inSameRRset ? row.set : currentRRset(set, mine.comments === null ? zone.sets : mine.seen);
  const ttl = one.ttl ?? (replaces || siblingRecords(one).length ? undefined : row?.ttl);
  const comments = row && !inSameRRset ? shownComments(mine) : mine.comments;

  let predecessor = row ? staged.predecessorOf(zone.apex, row.set, row.key) : undefined;
  if (row && !inSameRRset) {
    predecessor &&= { ...predecessor, comments: carriedBy(row) };
    staged.stageComments(zone.apex, row.set, row.set, commentsWithout(row.set, [row]));
  }
  if (row && !replaces) stageRemoval(row);

  const key = stageParsed({ ...one, ttl }, had, replaces ? row.key : null, { expires: mine.expires.trim(), predecessor });
  if (comments !== null) staged.stageComments(zone.apex, set, had, splitComments(comments));

  finishEdit(rowID(set, replaces && row.was !== null ? row.key : key));
  return true;
}

/** @param {Event} event @param {boolean} [save] also commit the edit, if it is the only one */
export async function stageEdit(event, save = false) {
  event.preventDefault();
  const mine = editing;
  if (!mine || saving) return;
  mine.save = save || (mine.busy && mine.save);
  if (mine.busy) return;
  const isOnlyEdit = canSave();
  mine.busy = true;
  redraw();
  let hasWarning = false;
  const stage = async () => {
    await parseInput(mine).catch(() => undefined); // for the hint; stageInput reports a failure
    hasWarning = recordHint(mine, targetOf(mine)).severity === 'warning';
    return stageInput(mine);
  };
  const isStaged = await staged.waitFor(staged.afterPending(stage));
  if (isStaged && mine.save && isOnlyEdit) await saveNow(hasWarning);
}

/** @param {Row} row */
export function stageRemoval(row) {
  if (!saving) staged.stage(zone.apex, row.set, row.set, row.key, null);
}

/** Ends the edit. @param {string} [id] row that gets the focus */
export function finishEdit(id = editing?.row?.id) {
  editing = null;
  redraw();
  if (id) revealRow(id);
  requestAnimationFrame(() =>
    requestAnimationFrame(() => {
      if (document.activeElement !== document.body) return; // the user is already in another field
      /** @type {HTMLElement | null} */ (document.querySelector(id ? `[data-edit="${CSS.escape(id)}"]` : '#add'))?.focus({
        preventScroll: true,
      });
    }),
  );
}

/** Scrolls to a row. The table sets this function. @type {(id: string) => void} */
let revealRow = () => {};
/** @param {(id: string) => void} how scrolls to the row */
export const setRevealRow = (how) => (revealRow = how);

/** A label of the row for screen readers. @param {Row} row */
export function describeRow(row) {
  const name = toUnicode(relativeName(row.set.name, zone.apex));
  const data = unescapeBytes(row.now ?? row.was ?? '');
  const view = row.view && `, ${t.inView(row.view)}`;
  return `${name} ${row.type} ${data}${view}`;
}
