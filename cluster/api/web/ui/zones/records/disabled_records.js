// Disabled records are stored but not served. They are changed immediately instead of staged.
import { iconButton } from '../../shared/components.js';
import { confirmAction } from '../../shared/confirm_action.js';
import { h } from '../../shared/dom.js';
import { toUnicode, unescapeBytes } from '../../shared/idna.js';
import * as staged from '../../shared/staged.js';
import { announce } from '../../shared/state.js';
import { t } from '../../shared/text.js';
import { VIEW } from '../../shared/view_records.js';
import { reloadRRsets, zone } from '../../shared/zone.js';

/** @typedef {import('./record_rows.js').Row} Row */

/** @param {Row} row @param {'disable' | 'enable' | 'delete'} action */
const title = (row, action) => `${t[action]} ${toUnicode(row.name)} ${row.type} ${unescapeBytes(row.key)}`;

/**
 * @param {Row} row
 * @param {'disable' | 'enable' | 'delete'} action
 * @param {() => void} [then]
 * @param {string[] | null} [comments] replace those of the RRset
 */
function change(row, action, then, comments) {
  const { apex } = zone;
  const { name, type, version } = row.set;
  const target = { zone: apex, name, type };
  const op = { ...target, do: action === 'delete' ? 'remove-disabled' : action, records: [row.key] };

  confirmAction({
    title: title(row, action),
    text: t.disabledHelp[action],
    button: t[action],
    danger: action === 'delete',
    method: 'POST',
    path: '/eider/v1/changes',
    body: comments ? { ops: [op, { ...target, do: 'comment', comments }], expect: [{ ...target, version }] } : { ops: [op] },
    preview: true,
    anySerial: true,
    done: () => {
      then?.();
      announce(t.done);
      reloadRRsets(apex, [row.set]).catch(() => undefined); // the event of the change reloads them, too
    },
  });
}

/** @param {Row} row */
export const canDisable = ({ set }) => !['SOA', 'POOL', VIEW].includes(set.type) && !staged.entryOf(zone.apex, set);

/** @param {Row} row @param {string[] | null} comments null keeps them @param {() => void} then */
export const disableRecord = (row, comments, then) => change(row, 'disable', then, comments);

/** The buttons of a disabled record. @param {Row} row */
export const disabledActions = (row) => [
  h('button.quiet.enable', { type: 'button', 'aria-label': title(row, 'enable'), onclick: () => change(row, 'enable') }, t.enable),
  iconButton('remove', title(row, 'delete'), () => change(row, 'delete'), { key: 'delete' }),
];
