// The deleted zones that can be restored, on the Zones page.
import { zonePath } from '../shared/api.js';
import { row, table } from '../shared/components.js';
import { confirmAction } from '../shared/confirm_action.js';
import { displayName } from '../shared/dns.js';
import { h } from '../shared/dom.js';
import { announce } from '../shared/state.js';
import { formatDate, formatTime, t, userName } from '../shared/text.js';
import { loadZones } from '../shared/zone_list.js';

/** @typedef {import('../shared/zone_list.js').DeletedZone} DeletedZone */

const maxRows = 100; // the search finds the others

/** @param {DeletedZone} z */
const confirmRestore = (z) =>
  confirmAction({
    title: t.undeleteTitle(displayName(z.zone)),
    text: `${t.undeleteText} ${t.deletedVersion(z.serial, formatTime(z.deleted))}`,
    button: t.undelete,
    method: 'POST',
    path: `${zonePath(z.zone)}/undelete?serial=${z.serial}`,
    preview: true,
    brief: true,
    done: () => {
      announce(t.undeleted(displayName(z.zone)));
      loadZones();
    },
  });

/** @param {DeletedZone} z */
const deletedRow = (z) =>
  row(
    { key: `${z.zone} ${z.serial}` },
    displayName(z.zone),
    t.recordsAtSerial(z.records, z.serial),
    [formatTime(z.deleted), z.by && ` ${t.deletedBy(userName(z.by))}`, `, ${t.keptUntil(formatDate(z.until))}`],
    h('button', { type: 'button', onclick: () => confirmRestore(z) }, t.undelete),
  );

/** @param {DeletedZone[]} zones @param {boolean} isOpen the user has searched or filtered for them */
export const deletedZones = (zones, isOpen) =>
  zones.length > 0 &&
  h(
    'details.deleted',
    { key: 'deleted', open: isOpen },
    h('summary', null, t.deletedZones(zones.length), zones.length > maxRows && t.partOfList(maxRows, zones.length)),
    table('', t.deletedZones(zones.length), [t.colName, t.records, t.deletedWhen, t.colActions], zones.slice(0, maxRows).map(deletedRow)),
  );
