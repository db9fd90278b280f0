// Groups of items that are connected, directly or through other items.

/**
 * Puts items that have a label in common into one group. The groups are in the order of their first items.
 * @template T
 * @param {T[]} items
 * @param {(item: T) => string[]} labelsOf
 */
export function connectedGroups(items, labelsOf) {
  /** @type {Map<string, T[]>} */
  const byLabel = new Map();
  for (const item of items) {
    for (const label of labelsOf(item)) {
      if (!byLabel.has(label)) byLabel.set(label, []);
      byLabel.get(label)?.push(item);
    }
  }

  const groups = [];
  const ungrouped = new Set(items);
  for (const first of ungrouped) {
    const group = new Set([first]);
    // The iterator of a Set also visits the items that the loop adds.
    for (const item of group) {
      ungrouped.delete(item);
      for (const label of labelsOf(item)) {
        for (const other of byLabel.get(label) ?? []) group.add(other);
        byLabel.delete(label);
      }
    }
    groups.push([...group]);
  }
  return groups;
}
