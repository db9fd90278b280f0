// The editor for records as text. It stages the differences.
import { absoluteName, completeData, dataError, parseTTL, relativeName, shortTTL, types, defaultTTL } from './dns.js';
import { h } from './dom.js';
import { NOTHING, rrsetOf, splitOwner, formatRecord, joinOwner } from './view_records.js';
import { dialog } from './components.js';
import { askBeforeClosing } from './drafts.js';
import * as staged from './staged.js';
import { redraw, showDialog } from './state.js';
import { t } from './text.js';
import { findPosition, zone } from './zone.js';

/** @typedef {import('./state.js').RRset} RRset @typedef {import('./record_rows.js').Row} Row */

const maxRows = 5000;
const editor = { value: '', initial: '', why: '', part: false, many: false, sets: /** @type {Set<string>} */ (new Set()) };

/** @param {{name: string, type: string}} set */
const keyOf = (set) => `${set.name.toLowerCase()} ${set.type}`;

/** Opens the editor. @param {Row[]} rows @param {boolean} part whether the rows are filtered */
export function openTextEditor(rows, part) {
  const many = rows.length > maxRows;
  const lines = many ? [] : rows.filter((r) => r.now !== null && r.set.type !== 'SOA');
  const names = lines.map((r) => joinOwner(r.name, r.view));
  const width = Math.min(32, Math.max(4, ...names.map((name) => name.length)));
  Object.assign(editor, {
    value: lines.map((r, i) => `${names[i].padEnd(width)} ${shortTTL(r.ttl).padEnd(3)} ${r.type.padEnd(5)} ${r.now}\n`).join(''),
    why: '',
    part,
    many,
    sets: new Set(lines.map((r) => keyOf(r.set))),
  });
  editor.initial = editor.value;
  shownRecords = new Map();
  for (const r of lines)
    shownRecords.set(keyOf(r.set), [
      ...(shownRecords.get(keyOf(r.set)) ?? []),
      formatRecord({ ...r, data: /** @type {string} */ (r.now) }).record,
    ]);
  showDialog(textDialog);
}
/** The records of each RRset in the text. A filter may hide some records of an RRset. @type {Map<string, string[]>} */
let shownRecords = new Map();

/** Removes a comment, but not a semicolon inside quotes. @param {string} line */
function stripComment(line) {
  let quoted = false;
  for (let i = 0; i < line.length; i++) {
    if (line[i] === '\\') i++;
    else if (line[i] === '"') quoted = !quoted;
    else if (line[i] === ';' && !quoted) return line.slice(0, i);
  }
  return line;
}

/** @param {string} value @returns {Map<string, RRset>} */
function parseLines(value) {
  const sets = /** @type {Map<string, RRset>} */ (new Map());
  const ttls = /** @type {Map<string, number>} */ (new Map());
  let [owner, view] = [zone.apex, ''];
  value.split('\n').forEach((raw, i) => {
    const fail = (/** @type {string} */ why) => new Error(t.line(i + 1, why));
    const line = stripComment(raw.replace(/\r$/, ''));
    if (!line.trim()) return;
    const words = [...line.matchAll(/\S+/g)];
    if (!/^\s/.test(line)) {
      [owner, view] = splitOwner(words.shift()?.[0] ?? '@');
      owner = absoluteName(owner, zone.apex);
    }
    let ttl = -1;
    for (let word = words[0]?.[0] ?? ''; word.toUpperCase() === 'IN' || !Number.isNaN(parseTTL(word)); word = words[0]?.[0] ?? '') {
      if (word.toUpperCase() !== 'IN') ttl = parseTTL(word);
      words.shift();
    }
    const type = (words.shift()?.[0] ?? '').toUpperCase();
    const nothing = type === NOTHING && view !== '';
    if (!type || !words.length !== nothing) throw fail(t.lineForm);
    if (!types.includes(type) && !/^[A-Z][A-Z0-9-]*$/.test(type)) throw fail(t.lineType(type));
    const data = completeData(type, words.length ? line.slice(words[0].index) : '', zone.apex);
    const why = dataError(type, data);
    if (why) throw fail(t.dataErrors[why]);
    if (!`.${owner.toLowerCase()}`.endsWith(`.${zone.apex === '.' ? '' : zone.apex.toLowerCase()}`)) throw fail(t.dataErrors.outside);
    const all = `${owner.toLowerCase()} ${view} ${type}`;
    const common = ttls.get(all) ?? (ttl < 0 ? defaultTTL(type) : ttl);
    if (ttl >= 0 && ttl !== common) throw fail(t.lineTTL);
    ttls.set(all, common);
    const one = formatRecord({ view, type, ttl: common, data });
    const at = rrsetOf(owner, type, view);
    const set = sets.get(keyOf(at)) ?? { ...at, ttl: one.ttl, records: [] };
    sets.set(keyOf(at), set);
    if (!set.records.includes(one.record)) set.records.push(one.record);
  });
  return sets;
}

function stageText() {
  let want;
  try {
    want = parseLines(editor.value);
  } catch (e) {
    editor.why = /** @type {Error} */ (e).message;
    redraw();
    return;
  }
  for (const key of new Set([...editor.sets, ...want.keys()])) {
    const line = want.get(key);
    const [name, type] = key.split(' ');
    const at = findPosition(zone.sets, { name, type });
    const had = at.there ? zone.sets[at.index] : null;
    const entry = staged.entryOf(zone.apex, { name, type });
    const now = entry ? staged.remainingRecords(entry) : (had?.records ?? []);
    const hidden = now.filter((r) => !shownRecords.get(key)?.includes(r));
    const records = [...(line?.records ?? []), ...hidden.filter((r) => !line?.records.includes(r))];
    const ttl = line?.ttl ?? entry?.ttl ?? had?.ttl ?? defaultTTL(type);
    const set = had ?? line ?? { name, type };
    if (ttl !== (entry?.ttl ?? had?.ttl) || records.length !== now.length || records.some((r) => !now.includes(r)))
      staged.stageSet(zone.apex, { name: set.name, type, ttl, records }, had);
  }
  showDialog(null);
}

const textDialog = () =>
  dialog(
    t.textTitle(relativeName(zone.apex, '.')),
    { key: 'text', class: 'wide', focus: 'textarea', oncancel: askBeforeClosing(() => editor.value !== editor.initial) },
    h('p.checked', null, editor.many ? t.textMany(maxRows) : editor.part ? `${t.textHow} ${t.textFiltered}` : t.textHow),
    !editor.many &&
      h('textarea.mono', {
        'aria-label': t.records,
        'aria-describedby': 'text-why',
        value: editor.value,
        spellcheck: 'false',
        autocapitalize: 'off',
        placeholder: 'www 5m A 192.0.2.10',
        oninput: (/** @type {any} */ e) => {
          editor.value = e.target.value;
          if (editor.why) redraw();
          editor.why = '';
        },
      }),
    h(
      'footer',
      null,
      h('p.bad', { id: 'text-why', role: 'alert' }, editor.why),
      !editor.many && h('button.primary', { type: 'button', onclick: stageText }, t.textStage),
    ),
  );
