// The parts of a change that an undo or a rollback leaves alone.
import { dialog } from './components.js';
import { h } from './dom.js';
import { announce, showDialog, state } from './state.js';
import { sentence, t } from './text.js';

/**
 * The response to an undo or a rollback, or to its dry run.
 * @typedef {{status?: string, note?: string, remark?: string, conflict?: boolean, not_undone?: string[], other_owners?: number,
 *   ended_leases?: number, incomplete?: boolean}} Outcome
 */

const maxNamed = 20; // RRsets

/** @param {Outcome} got */
const hasOmissions = (got) => Boolean(got.not_undone?.length || got.other_owners || got.ended_leases || got.incomplete);

/** Lists the omissions, and any other remark of the server. @param {Outcome} got */
function omissionLines(got) {
  const kept = got.not_undone ?? [];
  return [
    kept.length > 0 &&
      h(
        'p',
        { key: 'kept' },
        t.changedAgain,
        ' ',
        h('span.mono', null, kept.slice(0, maxNamed).join(', ')),
        kept.length > maxNamed && ` ${t.andMore(kept.length - maxNamed)}`,
      ),
    got.other_owners ? h('p', { key: 'owners' }, t.otherOwners(got.other_owners)) : null,
    got.ended_leases ? h('p', { key: 'leases' }, t.endedLeases(got.ended_leases)) : null,
    got.incomplete && h('p', { key: 'incomplete' }, t.incompleteHistory),
    got.remark && h('p', { key: 'remark' }, sentence(got.remark)),
  ];
}

/**
 * The omissions of a dry run.
 * @param {Outcome} got
 * @param {(() => void) | false} includeOthers repeats the dry run with the records of other owners
 */
export const omissionsNotice = (got, includeOthers) =>
  (hasOmissions(got) || Boolean(got.remark)) &&
  h(
    'div.notice',
    { key: 'omissions', role: 'status' },
    hasOmissions(got) && h('b', null, t.leftAlone),
    omissionLines(got),
    Boolean(got.other_owners) && includeOthers && h('button', { type: 'button', onclick: includeOthers }, t.includeOtherOwners),
  );

/**
 * Reports the result of an undo or a rollback. A partial result opens a dialog.
 * @param {Outcome} got
 * @param {string} complete the message if nothing was omitted
 * @param {string} partial the message otherwise
 */
export function reportOutcome(got, complete, partial) {
  if (!hasOmissions(got) && !got.conflict) return announce(got.status === 'OK' ? complete : t.nothingChanged);
  announce(partial);
  const interrupted = state.dialog; // the user has opened it while waiting
  showDialog(() =>
    dialog(
      partial,
      { key: 'partial', focus: 'footer button' },
      h('div.notice', { role: 'alert' }, h('b', null, t.leftAlone), omissionLines(got)),
      h('footer', null, h('button.primary', { type: 'button', onclick: () => showDialog(interrupted) }, t.close)),
    ),
  );
}
