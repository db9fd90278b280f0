// Undo and rollback. The server plans both; the page shows its preview and its result.
import { get, zonePath } from '../../shared/api.js';
import { confirmAction } from '../../shared/confirm_action.js';
import { displayName } from '../../shared/dns.js';
import { reportOutcome } from '../../shared/omissions.js';
import { state } from '../../shared/state.js';
import { t } from '../../shared/text.js';

/**
 * @typedef {API['Trial']} UnconfirmedChange
 * A change in the history, or in the response to a commit.
 * @typedef {API['ChangeEntry']} ChangeRef
 */

/** @param {string} title @param {string} path @param {() => void} then is called after the undo */
const confirmUndo = (title, path, then) =>
  confirmAction({
    title,
    text: t.undoText,
    button: t.undoAll,
    method: 'POST',
    path,
    preview: true,
    restores: true,
    anySerial: true,
    done: (got) => {
      reportOutcome(got, t.changeUndone, t.partlyUndone);
      then();
    },
  });

/** Undoes a pending change. @param {UnconfirmedChange} unconfirmed @param {() => void} then */
export const undoUnconfirmed = (unconfirmed, then) => confirmUndo(t.undoPendingTitle, `/eider/v1/trials/${unconfirmed.id}/undo`, then);

/** Undoes a change of the history. @param {ChangeRef} e @param {() => void} then */
export async function undoChange(e, then) {
  /** @type {UnconfirmedChange[]} */
  const changes = e.trial === 'pending' ? await get('/eider/v1/trials').catch(() => []) : [];
  const [unconfirmed, another] = changes.filter((one) => one.mine && one.index === e.index && one.zones.includes(e.zone));
  if (unconfirmed && !another)
    await undoUnconfirmed(unconfirmed, then); // restricted users can undo a pending change only this way
  else await confirmUndo(t.undoTitle(e.change ?? 0), `/eider/v1/changes/${e.change}/undo`, then);
}

/**
 * Undoes the parts of a commit one after the other, newest first. It stops after a partial result.
 * @param {ChangeRef[]} parts
 * @param {() => void} then is called after each part
 */
export function undoCommit(parts, then) {
  undoChange(parts[parts.length - 1], () => {
    then();
    if (parts.length > 1 && !state.dialog) undoCommit(parts.slice(0, -1), then);
  });
}

/** Restores the records that a zone had at a serial. @param {string} apex @param {number} serial @param {() => void} then */
export const rollBack = (apex, serial, then) =>
  confirmAction({
    title: t.restoreTitle(displayName(apex), serial),
    text: t.restoreText,
    button: t.restore,
    method: 'POST',
    path: `${zonePath(apex)}/rollback?serial=${serial}`,
    preview: true,
    restores: true,
    done: (got) => {
      reportOutcome(got, t.zoneRestored, t.partlyRestored);
      then();
    },
  });
