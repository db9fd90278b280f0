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

/**
 * Pairs each line with the row that it resembles most. No row is used twice. A line gets no row if it
 * resembles several equally, and these differ in their terms.
 * @param {Row[]} rows the records when the editor was opened
 * @param {Parsed[]} lines
 * @param {(row: Row) => string} termsOf the owner and the lease that a row passes on
 */
export function pairLines(rows, lines, termsOf) {
  /** @type {Map<Parsed, Row>} */
  const rowOf = new Map();
  const unpaired = new Set(rows);
  const undecided = new Set(lines);

  for (const shared of resemblances) {
    const keyOf = (/** @type {Fields} */ fields) => JSON.stringify(shared.map((field) => fields[field]));
    const candidates = Map.groupBy(unpaired, (row) => keyOf({ ...row, name: row.set.name.toLowerCase(), data: row.now ?? '' }));
    const ambiguous = new Set([...candidates].filter(([, group]) => new Set(group.map(termsOf)).size > 1).map(([key]) => key));

    for (const line of undecided) {
      const key = keyOf({ ...line, name: line.name.toLowerCase() });
      if (ambiguous.has(key)) {
        undecided.delete(line);
        continue;
      }

      const row = candidates.get(key)?.shift();
      if (!row) continue;
      rowOf.set(line, row);
      unpaired.delete(row);
      undecided.delete(line);
    }
  }
  return rowOf;
}
