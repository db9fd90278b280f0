// The form that edits a record in its table row.
import { absoluteName, completeData, dataError, hostError, isInZone, parseTTL, relativeName, shortTTL, types, defaultTTL } from './dns.js';
import { ctrlKey } from './components.js';
import { canDisable, disableRecord } from './disabled_records.js';
import { h } from './dom.js';
import * as fields from './fields.js';
import { openRuleForm } from './grant_access.js';
import { NOTHING, VIEW, rrsetOf, typeName, splitOwner, parseRecord, formatRecord, recordKey } from './view_records.js';
import { toUnicode, unescapeBytes } from './idna.js';
import { mailExamples } from './mail_records.js';
import { askToDiscard } from './drafts.js';
import { recordHint } from './record_hint.js';
import { canSave, saveNow, saving } from './review.js';
import { isAdmin, mayChange } from './rights.js';
import { hasClaims, rowID, views } from './record_rows.js';
import * as staged from './staged.js';
import { redraw, state } from './state.js';
import { t } from './text.js';
import { list } from './views.js';
import { currentRRset, siblingRecords } from './staged_records.js';
import { zone } from './zone.js';
import { parseLine, unfoldLines } from './zone_file.js';

/** @typedef {import('./record_rows.js').Row} Row */

/**
 * An edit in progress. `row` is null for a new record. `had` is the RRset when the edit began, to
 * detect concurrent changes. `parts` are the values of the separate data fields, null in text mode.
 * `usual` is the suggested TTL while the user has not entered one. `says` are the comments of the
 * RRset, one per line; null while they are unchanged. `why` is the error of the field `at`.
 * @typedef {{row: Row | null, had: import('./state.js').RRset | null, name: string, view: string,
 * type: string, ttl: string, usual?: string, data: string, parts: string[] | null, says: string |
 * null, why: string, at: string}} Editing
 */
/** @type {Editing | null} */
export let editing = null;

/** The localStorage key that is set if the user prefers a single data field. */
const textModeKey = 'eider.text';

/** The input of the form when it was opened. */
let initialInput = '';
/** The last position of the edited row in the table. */
let position = 0;

/** @param {Editing} one */
const inputOf = (one) => JSON.stringify([one.name, one.data.replace(/\s+/g, ' '), one.says, one.row && [one.type, one.view, one.ttl]]);
const hasInput = () => editing !== null && inputOf(editing) !== initialInput;

/** Opens the form. @param {Row | null} row */
export const startEdit = (row) => askToDiscard(hasInput(), () => openForm(row));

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

/** @param {Row | null} row */
function openForm(row) {
  if (row)
    editing = {
      row,
      had: currentRRset(row.set.name, row.set.type),
      name: toUnicode(row.name),
      view: row.view,
      type: row.type,
      ttl: shortTTL(row.ttl),
      data: unescapeBytes(row.now ?? ''),
      parts: null,
      says: null,
      why: '',
      at: '',
    };
  else
    editing = {
      row: null,
      had: null,
      name: '',
      view: '',
      type: 'A',
      ttl: '',
      usual: '',
      data: '',
      parts: null,
      says: null,
      why: '',
      at: '',
    };
  fields.loadLayouts().then(() => updateParts(editing?.type));
  updateParts();
  initialInput = inputOf(editing);
}

/**
 * Splits the data into fields if the type has several and the user does not prefer text.
 * @param {string} [type] the new type
 */
function updateParts(type = editing?.type) {
  if (!editing || !type) return;
  if (
    editing.type !== type &&
    editing.parts &&
    editing.data === fields.joinParts(editing.type, fields.splitData(editing.type, '', true) ?? [])
  )
    editing.data = ''; // nothing entered yet
  const parts = localStorage.getItem(textModeKey) ? null : fields.splitData(type, editing.data, editing.type !== type || !editing.data);
  if (!parts || editing.type !== type || !editing.parts || fields.joinParts(type, editing.parts) !== editing.data)
    Object.assign(editing, { type, parts });
  if (editing.parts) editing.data = fields.joinParts(type, editing.parts);
  redraw();
}

/** Suggests the TTL of the sibling records unless the user has entered one. */
function suggestTTL() {
  if (!editing || editing.row || editing.ttl !== editing.usual) return;
  const { view, type } = editing;
  const set = targetRRset(editing);
  const beside = view ? siblingRecords(set.name, type, view)[0] : (staged.entryOf(zone.apex, set) ?? currentRRset(set.name, set.type));
  editing.ttl = editing.usual = shortTTL(beside?.ttl ?? defaultTTL(type));
}

/** The name and type of the edited RRset. @param {Editing} one */
const targetRRset = (one) => rrsetOf(absoluteName(one.name, zone.apex), one.type, one.view);

/** Switches between separate fields and text; keeps the input. */
function toggleMode() {
  if (!editing) return;
  if (editing.parts) localStorage.setItem(textModeKey, '1');
  else localStorage.removeItem(textModeKey);
  Object.assign(editing, { parts: null, why: '', at: '' });
  updateParts();
}

/** Discards the edit, for example when another zone is opened. */
export const discardEdit = () => (editing = null);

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

/** @param {string} at name of the field @param {string} why */
function showError(at, why) {
  if (editing) Object.assign(editing, { at, why });
  redraw();
  /** @type {HTMLElement | null} */ (document.querySelector(`.fields [name=${at}]`))?.focus();
}

/** @param {Event} event @param {boolean} [save] also commit the edit, if it is the only one */
async function stageEdit(event, save) {
  event.preventDefault();
  if (!editing || saving) return;
  if (/(?<!\\)\s/.test(editing.name.trim()) && !fillFromLine(editing.name.trim(), true)) return showError('name', t.dataErrors.space);
  const mine = editing;
  const { row, type, view } = mine;
  const set = targetRRset(mine);
  const { name } = set;
  const ttl = parseTTL(editing.ttl);
  const data = type === NOTHING ? '' : completeData(type, editing.data, zone.apex);
  if (!(ttl >= 0 && ttl < 2 ** 31)) return showError('ttl', t.dataErrors.ttl);
  if (!isInZone(name, zone.apex)) return showError('name', t.dataErrors.outside);
  if (!mayChange(zone.apex, set))
    return showError('name', t.changeNotAllowed(`${relativeName(name, zone.apex)} ${typeName(set.type)}`, state.session?.ask ?? ''));
  const lacks = mine.parts ? fields.missingPart(type, mine.parts) : -1;
  if (lacks >= 0) return showError(`data${lacks}`, t.isMissing(fields.partLabel(fields.layout(type)?.parts[lacks].what ?? '')));
  const why = !mine.parts && dataError(type, data);
  if (why) return showError('data', t.dataErrors[why]);
  const notHost = data !== row?.now && hostError(type, data);
  if (notHost)
    return showError(
      mine.parts
        ? `data${Math.max(
            0,
            mine.parts.findIndex((part) => /[.:/]/.test(part)),
          )}`
        : 'data',
      t.dataErrors[notHost],
    );
  const bad = ['A', 'AAAA', NOTHING].includes(type) ? null : await fields.validateData(type, name, data);
  if (editing !== mine) return; // closed in the meantime
  if (bad) return showError(mine.parts ? bad.at : 'data', bad.why);
  const one = formatRecord({ view, type, ttl, data });
  const there = row?.set.type === set.type && row.set.name.toLowerCase() === name.toLowerCase(); // in the same RRset
  const same = there && row.view === view && row.type === type;
  const had = there ? editing.had : currentRRset(name, set.type);
  const have = staged.entryOf(zone.apex, set)?.now ?? had?.records ?? [];
  const is = (/** @type {string} */ r) => formatRecord({ ...parseRecord({ ...set, ttl }, r), ttl }).record === one.record;
  if (have.some((r) => r !== null && is(r) && !(same && row.now !== null && parseRecord({ ...set, ttl }, r).data === row.now)))
    return showError(mine.parts ? 'data0' : 'data', t.dataErrors.there);
  const isOnlyEdit = canSave();
  if (row && !same) staged.stage(zone.apex, row.set, editing.had, row.key, null);
  staged.stage(zone.apex, set, had, same ? row.key : null, one.record, one.ttl);
  if (mine.says !== null)
    staged.stageComments(
      zone.apex,
      { ...set, ttl: one.ttl, records: [] },
      had,
      mine.says
        .split('\n')
        .map((text) => text.trim())
        .filter(Boolean),
    );
  finishEdit(same && row.was !== null ? row.id : rowID(set, recordKey(set, one.record)));
  if (save && isOnlyEdit) await saveNow();
}

/** @param {Row} row */
export function stageRemoval(row) {
  if (!saving) staged.stage(zone.apex, row.set, row.set, row.key, null);
}

/**
 * Fills all fields from a zone file line, and reports whether the text is one.
 * @param {string} text
 * @param {boolean} inName the text was entered as the name, so it may rename an existing record
 */
function fillFromLine(text, inName) {
  const line = editing && editing.row?.set.type !== 'SOA' && parseLine(text, inName ? '' : editing.type);
  if (!editing || !line) return false;
  const [name, view] = splitOwner(line.name);
  Object.assign(
    editing,
    { type: line.type, data: line.data, parts: null, why: '', at: '' },
    line.ttl && { ttl: line.ttl },
    name && (inName || !editing.row) && { name, view },
  );
  updateParts();
  return true;
}

/**
 * Handles a pasted zone file line: a full line fills all fields, and multi-line data is joined.
 * @param {ClipboardEvent} event
 */
function onPaste(event) {
  const text = event.clipboardData?.getData('text') ?? '';
  const el = /** @type {HTMLInputElement} */ (event.target);
  if (!editing || el.selectionEnd !== el.value.length || el.selectionStart !== 0) return; // paste into the middle of the text as usual
  if (fillFromLine(text, el.name === 'name')) return event.preventDefault();
  if (el.name === 'name') return;
  if (el === document.querySelector('.parts input') && fields.isComplete(editing.type, text)) editing.data = text.trim();
  else if (/^\s*[("]/.test(text) || (text.trim().includes('\n') && editing.type !== 'TXT')) editing.data = unfoldLines(text).trim();
  else return;
  event.preventDefault();
  Object.assign(editing, { parts: null, why: '', at: '' });
  updateParts();
}

let timer = 0;
/** Validates the data on the server after a short pause in typing. */
function validateLater() {
  clearTimeout(timer);
  timer = setTimeout(async () => {
    const mine = editing;
    if (!mine?.parts) return;
    const { data } = mine;
    const lacks = fields.missingPart(mine.type, mine.parts);
    const some = fields.joinParts(mine.type, lacks < 0 ? mine.parts : mine.parts.slice(0, lacks)); // up to the current field
    const bad =
      some && (await fields.validateData(mine.type, absoluteName(mine.name, zone.apex), completeData(mine.type, some, zone.apex)));
    if (!bad || bad.at === `data${lacks}` || editing !== mine || mine.data !== data || mine.why) return;
    Object.assign(mine, bad);
    redraw();
  }, 400);
}

/** A space moves to the next field. @param {KeyboardEvent} e */
function nextField(e) {
  const el = /** @type {HTMLInputElement} */ (e.target);
  const after = /** @type {HTMLInputElement | null} */ (el.closest('label')?.nextElementSibling?.querySelector('input, select') ?? null);
  if (e.key !== ' ' || !after || !el.value || el.selectionStart !== el.value.length) return;
  e.preventDefault();
  after.focus();
  after.select?.();
}

/** The input for one part of the data. @param {string} type @param {number} i */
function partField(type, i) {
  const l = fields.layout(type);
  const value = editing?.parts?.[i] ?? '';
  const what = l?.parts[i].what ?? '';
  const some = fields.choices(type, i);
  const own = {
    ...fieldProps(`data${i}`),
    value,
    title: what,
    oninput: (/** @type {any} */ e) => {
      if (!editing?.parts) return;
      editing.parts[i] = e.target.value;
      Object.assign(editing, { data: fields.joinParts(type, editing.parts), why: '', at: '' });
      validateLater();
      redraw();
    },
    mounted: i === 0 ? focusIf(Boolean(editing?.row)) : undefined,
  };
  return h(
    'label',
    { key: `${type} ${i}`, class: some ? 'some' : /from \d|seconds/.test(what) ? 'number' : '' },
    h('span', null, fields.partLabel(what)),
    some
      ? h(
          'select',
          own,
          value in some ? null : h('option', { value }, value),
          Object.entries(some).map(([word, means]) => h('option', { value: word }, `${word}: ${means}`)),
        )
      : h('input.mono', { ...own, onpaste: onPaste, onkeydown: nextField, placeholder: l?.example[i]?.replace(/^"|"$/g, '') ?? '' }),
  );
}

/** @param {string} field @returns {import('./dom.js').Props} */
const fieldProps = (field) => ({
  name: field,
  autocomplete: 'off',
  spellcheck: 'false',
  autocapitalize: 'off',
  'aria-invalid': editing?.at === field ? 'true' : null,
  'aria-describedby': 'remark',
  oninput: (/** @type {any} */ e) => {
    if (!editing) return;
    if (field === 'type') updateParts(e.target.value);
    else if (field === 'view' && !e.target.value && editing.type === NOTHING) updateParts('A');
    if (field !== 'type') Object.assign(editing, { [field]: e.target.value });
    Object.assign(editing, { why: '', at: '' });
    redraw();
  },
});

/** The comments of the edited RRset, one per line. */
function commentText() {
  if (!editing) return '';
  const set = targetRRset(editing);
  return editing.says ?? (staged.entryOf(zone.apex, set)?.says ?? staged.commentTexts(currentRRset(set.name, set.type))).join('\n');
}

/** A button that fills the form with an example. @param {[string, {name: string, data: string}]} example */
const exampleButton = ([kind, { name, data }]) =>
  h(
    'button.quiet',
    {
      key: kind,
      type: 'button',
      title: t.mailExamples[kind],
      onclick: () => {
        if (editing) Object.assign(editing, { name: editing.name || name, data, why: '', at: '' });
        redraw();
        /** @type {HTMLElement | null} */ (document.querySelector('.fields [name=data]'))?.focus();
      },
    },
    kind,
  );

/** The names of all known views. @param {string} current is included, unless it is empty */
export const viewNames = (current) =>
  [...new Set([...list.views.map((v) => v.name), ...(state.session?.views ?? []), ...views, current])].filter(Boolean).sort();

/** The table row with the form. @param {number} [i] row number in the table */
export function editorRow(i) {
  if (!editing) return null;
  suggestTTL(); // the sibling records may have loaded in the meantime
  const { row } = editing;
  const fixed = row?.set.type === 'SOA';
  const some = editing.view ? [...types.filter((type) => type !== 'DS'), NOTHING] : types; // DS records cannot depend on the view
  const offered = some.includes(editing.type) ? some : [editing.type, ...some];
  const whom = fixed || !mayChange(zone.apex, { name: targetRRset(editing).name, type: VIEW }) ? [] : viewNames(editing.view);
  const [severity, hint] = recordHint(editing, targetRRset(editing).name);
  return h(
    'tr.editing',
    { key: `form ${row?.id}`, role: 'row', 'data-row': i },
    h(
      'td',
      { colspan: hasClaims ? 7 : 6, role: 'cell' },
      h(
        'form.fields',
        {
          class: editing.parts ? 'apart' : '',
          onsubmit: stageEdit,
          onkeydown: (/** @type {KeyboardEvent} */ e) => {
            if (e.key === 'Escape') askToDiscard(hasInput(), () => finishEdit());
            else if (e.key === 'Enter' && (e.ctrlKey || e.metaKey) && canSave()) stageEdit(e, true);
            else return;
            e.preventDefault();
            e.stopPropagation();
          },
        },
        h(
          'label',
          null,
          h('span', null, t.colName),
          h('input.mono', {
            ...fieldProps('name'),
            value: editing.name,
            onpaste: onPaste,
            placeholder: '@',
            title: t.ownerHint,
            disabled: fixed,
            mounted: focusIf(!row),
          }),
        ),
        h(
          'label',
          null,
          h('span', null, t.colType),
          h(
            'select.mono',
            { ...fieldProps('type'), value: editing.type, disabled: fixed },
            offered.map((type) => h('option', { value: type }, type)),
          ),
        ),
        h('label', null, h('span', null, t.colTTL), h('input.mono', { ...fieldProps('ttl'), value: editing.ttl })),
        editing.type === NOTHING
          ? h('p.wide.muted', { key: 'nothing' }, t.noRecordsInView)
          : editing.parts
            ? h(
                'div.parts.wide',
                { key: 'parts' },
                editing.parts.map((_, i) => partField(/** @type {Editing} */ (editing).type, i)),
              )
            : h(
                'label.wide',
                { key: 'data' },
                h('span', null, t.colData),
                h('input.mono', {
                  ...fieldProps('data'),
                  value: editing.data,
                  onpaste: onPaste,
                  placeholder: fields.exampleData(editing.type),
                  mounted: focusIf(Boolean(row)),
                }),
              ),
        whom.length > 0 &&
          h(
            'label.whom',
            { key: 'whom' },
            h('span', null, t.forWhom),
            h(
              'select',
              { ...fieldProps('view'), value: editing.view },
              h('option', { value: '' }, t.everybody),
              whom.map((view) => h('option', { value: view }, t.inView(view))),
            ),
          ),
        h(
          'label.note',
          { key: 'note' },
          h('span', null, t.comment),
          h('textarea', {
            ...fieldProps('says'),
            value: commentText(),
            rows: commentText().split('\n').length,
            onkeydown: (/** @type {KeyboardEvent} */ e) => {
              if (e.key !== 'Enter' || e.shiftKey || e.ctrlKey || e.metaKey) return;
              e.preventDefault();
              /** @type {HTMLTextAreaElement} */ (e.target).form?.requestSubmit();
            },
          }),
        ),
        h(
          'div.acts',
          null,
          canSave() &&
            h(
              'button.primary',
              { key: 'save', type: 'button', title: t.saveNowHow, onclick: (/** @type {Event} */ e) => stageEdit(e, true) },
              t.saveNow,
              h('kbd', { 'aria-hidden': 'true' }, `${ctrlKey} \u23ce`),
            ),
          h(
            'button',
            { key: 'stage', class: canSave() ? '' : 'primary', title: t.stageHow, disabled: saving },
            row ? t.stageEdit : t.stageNew,
            h('kbd', { 'aria-hidden': 'true' }, '\u23ce'),
          ),
          h('button', { type: 'button', onclick: () => finishEdit() }, t.cancel),
          fields.layout(editing.type) &&
            h('button.quiet', { key: 'turn', type: 'button', onclick: toggleMode }, editing.parts ? t.inText : t.inFields),
          !row && editing.type === 'TXT' && !editing.data && Object.entries(mailExamples).map(exampleButton),
          row &&
            !fixed &&
            h(
              'button.danger',
              {
                type: 'button',
                onclick: () => {
                  stageRemoval(row);
                  finishEdit();
                },
              },
              t.removeButton,
            ),
          row &&
            canDisable(row) &&
            h('button.quiet', { key: 'disable', type: 'button', onclick: () => disableRecord(row, () => finishEdit()) }, t.disable),
          row &&
            !fixed &&
            isAdmin() &&
            h('button.quiet', { type: 'button', onclick: () => openRuleForm(zone.apex, row.set) }, t.grantAccess),
        ),
        h('p', { id: 'remark', class: severity, 'aria-live': 'polite' }, hint),
      ),
    ),
  );
}

/** @param {boolean} wanted */
const focusIf = (wanted) =>
  wanted
    ? (/** @type {HTMLInputElement} */ el) => {
        el.focus();
        el.setSelectionRange(el.value.length, el.value.length);
        el.closest('tr')?.scrollIntoView({ block: 'nearest' });
      }
    : undefined;

/** A label of the row for screen readers. @param {Row} row */
export const describeRow = (row) =>
  `${toUnicode(relativeName(row.set.name, zone.apex))} ${row.type} ${unescapeBytes(row.now ?? row.was ?? '')}${row.view && `, ${t.inView(row.view)}`}`;
