// The last commit of staged changes, which the tray shows with its Undo button.

/**
 * `changes` identifies its parts in the history, and is empty if one is missing there.
 * @typedef {{n: number, index: number, serials: string, zones: string[], entries: import('./staged.js').Entry[],
 *   changes: import('../zones/history/undo.js').ChangeRef[]}} Commit
 */

export const lastCommit = { done: /** @type {Commit | null} */ (null) };

/** Hides the result of the last commit. */
export const clearResult = () => (lastCommit.done = null);
