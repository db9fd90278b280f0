// The editor for records as text. It stages the differences.
import { dialog } from '../../shared/components.js';
import { displayName, shortTTL } from '../../shared/dns.js';
import { h } from '../../shared/dom.js';
import { askBeforeClosing } from '../../shared/drafts.js';
import * as staged from '../../shared/staged.js';
import { currentRRset, usualTTL } from '../../shared/staged_records.js';
import { redraw, showDialog, state } from '../../shared/state.js';
import { t } from '../../shared/text.js';
import { editableData, editableName, parseText } from '../../shared/typed.js';
import { formatRecord, haveSameTTL, joinOwner, recordKey, rrsetOf } from '../../shared/view_records.js';
import { zone } from '../../shared/zone.js';
import { pairLines } from './edited_lines.js';
import { carriedBy, commentsWithout } from './moved_comments.js';

/**
 * @typedef {import('../../shared/state.js').RRset} RRset
 * @typedef {import('./record_rows.js').Row} Row
 * @typedef {import('../../shared/typed.js').Parsed} Parsed
 */

const maxRows = 5000;
/** `rows` are the records in the text; a filter may hide other records of their RRsets. `seen` is the zone at that time. */
const editor = {
  value: '',
  initial: '',
  error: '',
  busy: false,
  part: false,
  many: false,
  rows: /** @type {Row[]} */ ([]),
  seen: /** @type {RRset[]} */ ([]),
};

/** @param {Row} row */
const recordOf = (row) => formatRecord({ ...row, data: row.now ?? '' }).record;

/** Opens the editor. @param {Row[]} shown @param {boolean} part whether the rows are filtered */
export function openTextEditor(shown, part) {
  const many = shown.length > maxRows;
  const rows = many ? [] : shown.filter((r) => r.now !== null && r.set.type !== 'SOA');
  const names = rows.map((r) => joinOwner(editableName(r.set.name, zone.apex), r.view));
  const width = Math.min(32, Math.max(4, ...names.map((name) => name.length)));
  const value = rows
    .map((r, i) => `${names[i].padEnd(width)} ${shortTTL(r.ttl).padEnd(3)} ${r.type.padEnd(5)} ${editableData(r.set, recordOf(r))}\n`)
    .join('');
  Object.assign(editor, { value, initial: value, error: '', busy: false, part, many, rows, seen: zone.sets });
  showDialog(textDialog);
}

/**
 * Stages one RRset of the text, if it differs.
 * @param {{name: string, type: string}} set
 * @param {Row[]} rows its records when the editor was opened
 * @param {Parsed[]} lines its records now
 * @param {Map<Parsed, staged.Note>} notes of all lines
 */
function stageRRset(set, rows, lines, notes) {
  const { apex } = zone;
  const had = currentRRset(set, editor.seen);
  const entry = staged.entryOf(apex, set);
  const now = entry ? staged.remainingRecords(entry) : (had?.records ?? []);
  const ttlOf = (/** @type {Parsed} */ one) =>
    one.ttl ?? lines.find((other) => haveSameTTL(one, other) && other.ttl !== undefined)?.ttl ?? usualTTL(one, apex, had);
  const typed = lines.map((one) => formatRecord({ ...one, ttl: ttlOf(one) }));
  const inText = new Set([...rows.map(recordOf), ...typed.map((one) => one.record)].map((record) => recordKey(set, record)));
  const records = [...new Set(typed.map((one) => one.record)), ...now.filter((record) => !inText.has(recordKey(set, record)))];
  const oldTTL = entry?.ttl ?? had?.ttl ?? 0;
  const ttl = typed[0]?.ttl ?? oldTTL;
  if (ttl === oldTTL && records.length === now.length && records.every((record) => now.includes(record))) return;
  staged.stageSet(apex, { name: set.name, type: set.type, ttl, records }, had);
  typed.forEach(({ record }, i) => {
    const note = notes.get(lines[i]);
    if (note && !now.includes(record)) staged.annotate(apex, set, had, record, note);
  });
}

/** The owner and the lease that a row passes on, stored or staged, as a text to compare. @param {Row} row */
function termsOf(row) {
  const ownership = staged.predecessorOf(zone.apex, row.set, row.key)?.ownership;
  return JSON.stringify([ownership?.owned_by, ownership?.expires, staged.leaseOf(zone.apex, row.set, row.key)]);
}

/** @param {Parsed} line */
const setOf = (line) => rrsetOf(line.name, line.type, line.view);

/** Whether a line is in another RRset than its row. @param {Parsed} line @param {Row} row */
const isMoved = (line, row) => staged.keyOf('', setOf(line)) !== staged.keyOf('', row.set);

/** The note of a line. An edited line keeps the owner and the lease of its record. @param {Parsed} line @param {Row} [row] */
function noteOf(line, row) {
  if (!row) return { expires: '', warnings: line.warnings };

  let predecessor = staged.predecessorOf(zone.apex, row.set, row.key);
  if (predecessor && isMoved(line, row)) predecessor = { ...predecessor, comments: carriedBy(row) };
  return { expires: staged.leaseOf(zone.apex, row.set, row.key), warnings: line.warnings, predecessor };
}

/**
 * The comments of the RRsets that records leave or join. It must be called before the text is staged.
 * @param {Map<Parsed, Row>} rowOf
 * @param {Map<string, Parsed[]>} linesOf by RRset
 */
function commentsAfterMoves(rowOf, linesOf) {
  const moves = [...rowOf].filter(([line, row]) => isMoved(line, row));
  const leaving = Map.groupBy(moves, ([, row]) => staged.keyOf('', row.set));
  const arriving = Map.groupBy(moves, ([line]) => staged.keyOf('', setOf(line)));
  const shown = Map.groupBy(editor.rows, (row) => staged.keyOf('', row.set));
  const sets = new Map(moves.flatMap(([line, row]) => [setOf(line), row.set]).map((set) => [staged.keyOf('', set), set]));

  return [...sets].map(([key, set]) => {
    const [stored, entry] = [currentRRset(set, editor.seen), staged.entryOf(zone.apex, set)];
    const served = entry ? staged.remainingRecords(entry) : (stored?.records ?? []);
    const hidden = served.length + (stored?.disabled?.length ?? 0) - (shown.get(key)?.length ?? 0);
    const arrivals = arriving.get(key) ?? [];
    const hasOwnRecords = hidden > 0 || (linesOf.get(key)?.length ?? 0) > arrivals.length;

    const leavingRows = (leaving.get(key) ?? []).map(([, row]) => row);
    const own = hasOwnRecords ? commentsWithout(set, leavingRows) : [];
    return { set, stored, comments: [...new Set([...own, ...arrivals.flatMap(([, row]) => carriedBy(row))])] };
  });
}

/** Stages the differences between the rows and the lines of the text. @param {Parsed[]} lines @param {Map<Parsed, Row>} rowOf */
function stageLines(lines, rowOf) {
  const before = Map.groupBy(editor.rows, (row) => staged.keyOf('', row.set));
  const after = Map.groupBy(lines, (line) => staged.keyOf('', setOf(line)));

  const notes = new Map(lines.map((line) => [line, noteOf(line, rowOf.get(line))]));
  const commented = commentsAfterMoves(rowOf, after);

  for (const key of new Set([...before.keys(), ...after.keys()])) {
    const [rows, typed] = [before.get(key) ?? [], after.get(key) ?? []];
    stageRRset(rows[0]?.set ?? setOf(typed[0]), rows, typed, notes);
  }
  for (const { set, stored, comments } of commented) staged.stageComments(zone.apex, set, stored, comments);
}

/** The warnings about edited lines that stage nothing, so that no review can show them. @param {Parsed[]} records */
function unstagedWarnings(records) {
  const [before, lines] = [new Set(editor.initial.split('\n')), editor.value.split('\n')];
  const shown = new Set(editor.rows.map((row) => JSON.stringify([row.set.name.toLowerCase(), row.view, row.type, row.now])));
  return records
    .filter((one) => !before.has(lines[(one.line ?? 0) - 1]))
    .filter((one) => shown.has(JSON.stringify([one.name.toLowerCase(), one.view, one.type, one.data])))
    .flatMap((one) => one.warnings.map((text) => t.line(one.line ?? 0, text)));
}

async function stageText() {
  const { value } = editor;
  editor.busy = true;
  redraw();
  try {
    const records = await parseText([zone.apex], value);
    if (state.dialog !== textDialog || editor.value !== value) return;
    const { rowOf, unclear } = pairLines(editor.rows, records, termsOf);
    const warnings = [...unclear.map((one) => t.line(one.line ?? 0, t.textUnclear)), ...unstagedWarnings(records)].slice(0, 3);
    const error = warnings.length ? [...warnings, t.textStageAnyway].join('\n') : '';
    if (error && error !== editor.error) return void (editor.error = error);
    stageLines(records, rowOf);
    showDialog(null);
  } catch (e) {
    editor.error = /** @type {Error} */ (e).message;
  } finally {
    editor.busy = false;
    redraw();
  }
}

const textDialog = () =>
  dialog(
    t.textTitle(displayName(zone.apex)),
    { key: 'text', class: 'wide', focus: 'textarea', oncancel: askBeforeClosing(() => editor.value !== editor.initial) },
    h('p.checked', null, editor.many ? t.textMany(maxRows) : editor.part ? `${t.textHow} ${t.textFiltered}` : t.textHow),
    !editor.many &&
      h('textarea.mono', {
        'aria-label': t.records,
        'aria-describedby': 'text-error',
        value: editor.value,
        spellcheck: 'false',
        autocapitalize: 'off',
        placeholder: 'www 5m A 192.0.2.10',
        oninput: (/** @type {any} */ e) => {
          editor.value = e.target.value;
          if (editor.error) redraw();
          editor.error = '';
        },
      }),
    h(
      'footer',
      null,
      h('p.bad', { id: 'text-error', role: 'alert' }, editor.error),
      !editor.many && h('button.primary', { type: 'button', disabled: editor.busy, onclick: stageText }, t.textStage),
    ),
  );
