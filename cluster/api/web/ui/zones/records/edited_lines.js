// Matches each edited line of the text editor with its row in the table.
import { certainPairs } from './alignment.js';

/** @typedef {import('./record_rows.js').Row} Row @typedef {import('../../shared/typed.js').Parsed} Parsed */
/** @typedef {{name: string, view: string, type: string, data: string}} Fields */

/**
 * The fields that a line must share with its row, from the most to the least certain. A line that has
 * neither the name nor the data of a row is a new record.
 * @type {(keyof Fields)[][]}
 */
const resemblances = [
  ['name', 'view', 'type', 'data'],
  ['name', 'type', 'data'],
  ['name', 'data'],
  ['type', 'data'],
  ['name', 'view', 'type'],
  ['name'],
  ['data'],
];

/** @param {Row} row @returns {Fields} */
const fieldsOfRow = (row) => ({ ...row, name: row.set.name.toLowerCase(), data: row.now ?? '' });
/** @param {Parsed} line @returns {Fields} */
const fieldsOfLine = (line) => ({ ...line, name: line.name.toLowerCase() });

/**
 * The value of a pair in an alignment; 0 if the line is not clearly an edit of the row. The number of pairs
 * counts most. Among as many pairs, a record rather keeps its data than its name.
 * @param {Fields} was @param {Fields} is
 */
function likeness(was, is) {
  const [hasName, hasType, hasData] = [is.name === was.name, is.type === was.type, is.data === was.data];
  const pair = 10_000;
  if (hasData && (hasName || hasType)) return pair + (hasName ? 2 : 1);
  return hasName && hasType && is.view === was.view ? pair : 0;
}

/**
 * Pairs the lines between two unchanged ones with their rows. If there are as many lines as before, and each
 * has the name or the data of its row, all were edited in place. Otherwise some were also added or deleted.
 * @param {Row[]} rows @param {Parsed[]} lines
 * @returns {[Parsed, Row][]}
 */
function pairBlock(rows, lines) {
  const [was, is] = [rows.map(fieldsOfRow), lines.map(fieldsOfLine)];
  const isInPlace = is.length === was.length && is.every((one, i) => one.name === was[i].name || one.data === was[i].data);
  if (isInPlace) return lines.map((line, i) => [line, rows[i]]);
  return certainPairs(was, is, likeness).map(([row, line]) => [lines[line], rows[row]]);
}

/**
 * Pairs the lines that were edited in place. Only their order tells swapped names from swapped data.
 * @param {Row[]} rows
 * @param {Parsed[]} lines
 * @param {Map<Parsed, Row>} unchanged
 * @returns {[Parsed, Row][]}
 */
function pairInPlace(rows, lines, unchanged) {
  const unchangedRows = new Set(unchanged.values());
  const rowsAfter = groupByPreceding(rows, (row) => (unchangedRows.has(row) ? row : undefined));
  const linesAfter = groupByPreceding(lines, (line) => unchanged.get(line));

  return [...linesAfter].flatMap(([preceding, edited]) => pairBlock(rowsAfter.get(preceding) ?? [], edited));
}

/**
 * Groups the changed rows or lines by the unchanged row before them, which is null at the start.
 * @template T
 * @param {T[]} items
 * @param {(item: T) => Row | undefined} unchangedRowOf
 */
function groupByPreceding(items, unchangedRowOf) {
  /** @type {T[]} */
  let group = [];
  const groups = new Map([[/** @type {Row | null} */ (null), group]]);
  for (const item of items) {
    const row = unchangedRowOf(item);
    if (!row) {
      group.push(item);
      continue;
    }
    group = [];
    groups.set(row, group);
  }
  return groups;
}

/**
 * Pairs each line with the row in its place, or else with the row that it resembles most.
 * No row is used twice. A line is unclear, and gets no row, if it resembles several equally that differ in their terms.
 * @param {Row[]} rows the records when the editor was opened
 * @param {Parsed[]} lines
 * @param {(row: Row) => string} termsOf the owner and the lease that a row passes on
 */
export function pairLines(rows, lines, termsOf) {
  /** @type {Map<Parsed, Row>} */
  const rowOf = new Map();
  const unpaired = new Set(rows);
  const undecided = new Set(lines);
  /** @type {Parsed[]} */
  const unclear = [];

  const pair = (/** @type {Parsed} */ line, /** @type {Row} */ row) => {
    rowOf.set(line, row);
    unpaired.delete(row);
    undecided.delete(line);
  };

  for (const shared of resemblances) {
    const keyOf = (/** @type {Fields} */ fields) => JSON.stringify(shared.map((field) => fields[field]));
    const candidates = Map.groupBy(unpaired, (row) => keyOf(fieldsOfRow(row)));
    const ambiguous = new Set([...candidates].filter(([, group]) => new Set(group.map(termsOf)).size > 1).map(([key]) => key));

    for (const line of undecided) {
      const key = keyOf(fieldsOfLine(line));
      if (ambiguous.has(key)) {
        undecided.delete(line);
        unclear.push(line);
        continue;
      }

      const row = candidates.get(key)?.shift();
      if (row) pair(line, row);
    }

    const hasPairedUnchanged = shared === resemblances[0];
    if (hasPairedUnchanged) for (const [line, row] of pairInPlace(rows, lines, rowOf)) pair(line, row);
  }
  return { rowOf, unclear };
}
