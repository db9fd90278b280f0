// Aligns two lists in their order, as a diff does, but by the likeness of their items.

const maxCells = 1_000_000; // of the table; longer lists are not aligned

/**
 * The pairs with the highest sum of likeness that keep the order of both lists. A tie goes to the earlier items.
 * @param {number} height the length of the first list @param {number} width that of the second
 * @param {(i: number, j: number) => number} likeness 0 if the items are no pair
 * @returns {Map<number, number>} the position in the second list by that in the first
 */
function align(height, width, likeness) {
  const best = Array.from({ length: height + 1 }, () => new Uint32Array(width + 1)); // the sum for the items from i and j on
  for (let i = height - 1; i >= 0; i--) {
    for (let j = width - 1; j >= 0; j--) best[i][j] = Math.max(best[i + 1][j], best[i][j + 1], best[i + 1][j + 1] + likeness(i, j));
  }

  const pairs = new Map();
  for (let i = 0, j = 0; i < height && j < width;) {
    const value = likeness(i, j);
    if (value > 0 && best[i][j] === best[i + 1][j + 1] + value) pairs.set(i++, j++);
    else if (best[i][j] === best[i + 1][j]) i++;
    else j++;
  }
  return pairs;
}

/**
 * The positions of the items that are paired both when the lists are aligned from their start, and from their end.
 * @template T
 * @param {T[]} first @param {T[]} second
 * @param {(a: T, b: T) => number} likeness 0 if the items are no pair
 * @returns {[number, number][]}
 */
export function certainPairs(first, second, likeness) {
  const [height, width] = [first.length, second.length];
  if (height * width > maxCells) return [];

  const forward = align(height, width, (i, j) => likeness(first[i], second[j]));
  const backward = align(height, width, (i, j) => likeness(first[height - 1 - i], second[width - 1 - j]));
  return [...forward].filter(([i, j]) => backward.get(height - 1 - i) === width - 1 - j);
}
