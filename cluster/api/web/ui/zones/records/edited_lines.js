// Matches each edited line of the text editor with its row in the table.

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
  ['name', 'view', 'type'],
  ['name', 'data'],
  ['type', 'data'],
  ['name'],
  ['data'],
];

/** @param {Row} row @returns {Fields} */
const fieldsOfRow = (row) => ({ ...row, name: row.set.name.toLowerCase(), data: row.now ?? '' });
/** @param {Parsed} line @returns {Fields} */
const fieldsOfLine = (line) => ({ ...line, name: line.name.toLowerCase() });

/**
 * Pairs the lines that were edited in place: between two unchanged lines, there are as many lines as
 * before, and each has the name or the data of its row. Only this order tells swapped names from swapped data.
 * @param {Row[]} rows
 * @param {Parsed[]} lines
 * @param {Map<Parsed, Row>} unchanged
 * @returns {[Parsed, Row][]}
 */
function pairInPlace(rows, lines, unchanged) {
  const unchangedRows = new Set(unchanged.values());
  const rowsAfter = groupByPreceding(rows, (row) => (unchangedRows.has(row) ? row : undefined));
  const linesAfter = groupByPreceding(lines, (line) => unchanged.get(line));

  return [...linesAfter].flatMap(([preceding, edited]) => {
    const original = rowsAfter.get(preceding) ?? [];
    const resemblesRow = (/** @type {Parsed} */ line, /** @type {number} */ i) => {
      const [is, was] = [fieldsOfLine(line), fieldsOfRow(original[i])];
      return is.name === was.name || is.data === was.data;
    };
    const isInPlace = edited.length === original.length && edited.every(resemblesRow);
    return isInPlace ? edited.map((line, i) => /** @type {[Parsed, Row]} */ ([line, original[i]])) : [];
  });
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
 * No row is used twice. A line gets no row if it resembles several equally, and these differ in their terms.
 * @param {Row[]} rows the records when the editor was opened
 * @param {Parsed[]} lines
 * @param {(row: Row) => string} termsOf the owner and the lease that a row passes on
 */
export function pairLines(rows, lines, termsOf) {
  /** @type {Map<Parsed, Row>} */
  const rowOf = new Map();
  const unpaired = new Set(rows);
  const undecided = new Set(lines);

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
        continue;
      }

      const row = candidates.get(key)?.shift();
      if (row) pair(line, row);
    }

    const hasPairedUnchanged = shared === resemblances[0];
    if (hasPairedUnchanged) for (const [line, row] of pairInPlace(rows, lines, rowOf)) pair(line, row);
  }
  return rowOf;
}
