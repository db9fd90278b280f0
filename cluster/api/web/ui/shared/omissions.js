// The parts of a change that an undo or a rollback leaves alone.
import { dialog } from './components.js';
import { h } from './dom.js';
import { announce, showDialog, state } from './state.js';
import { sentence, t } from './text.js';

/**
 * The response to an undo or a rollback, or to its dry run.
 * @typedef {Partial<API['changesDone']>} Outcome
 * @typedef {API['refusedItem']} Refused an item of not_undone that the cluster would refuse to restore
 */

const maxNamed = 20; // RRsets

/** @param {Outcome} got */
const hasOmissions = (got) =>
  Boolean(got.not_undone?.length || got.other_owners || got.hosts || got.absent_hosts || got.ended_leases || got.incomplete);

/** @param {string[]} items */
const itemList = (items) => [
  h('span.mono', null, items.slice(0, maxNamed).join(', ')),
  items.length > maxNamed && ` ${t.andMore(items.length - maxNamed)}`,
];

/** Lists what the cluster refuses to restore, with one line for each reason. @param {Refused[]} refused */
function refusalLines(refused) {
  const reasons = [...new Set(refused.map((r) => r.reason))].slice(0, maxNamed);
  const more = refused.filter((r) => !reasons.includes(r.reason)).length;
  const lines = reasons.map((reason) => {
    const items = refused.filter((r) => r.reason === reason).map((r) => r.item);
    return h('p', { key: `refused ${reason}` }, t.cannotBeRestored, ' ', itemList(items), `. ${sentence(reason)}`);
  });
  return more > 0 ? [...lines, h('p', { key: 'more refused' }, t.andMore(more))] : lines;
}

/** Lists the omissions, and any other remark of the server. @param {Outcome} got */
function omissionLines(got) {
  const refused = got.refused ?? [];
  const refusedItems = new Set(refused.map((r) => r.item));
  const kept = (got.not_undone ?? []).filter((item) => !refusedItems.has(item));
  return [
    kept.length > 0 && h('p', { key: 'kept' }, t.changedAgain, ' ', itemList(kept)),
    ...refusalLines(refused),
    got.other_owners ? h('p', { key: 'owners' }, t.otherOwners(got.other_owners)) : null,
    got.hosts ? h('p', { key: 'hosts' }, t.keptHosts(got.hosts)) : null,
    got.absent_hosts ? h('p', { key: 'absent hosts' }, t.absentHosts(got.absent_hosts)) : null,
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
