// The actions on a whole zone, in the header of its pages.
import { openConnect } from '../access/connect.js';
import { confirmAction } from '../shared/confirm_action.js';
import { displayName, withoutDot } from '../shared/dns.js';
import { h } from '../shared/dom.js';
import { menu } from '../shared/menu.js';
import { isAdmin, isRestricted } from '../shared/rights.js';
import { announce } from '../shared/state.js';
import { t } from '../shared/text.js';
import { zone } from '../shared/zone.js';
import { openClone } from './clone_zone.js';
import { openImport } from './import.js';

/** Says for how long deleted zones can be restored. @param {Record<string, number>} retained the seconds by zone */
function retentionText(retained) {
  const zones = Object.keys(retained);
  const lost = zones.filter((apex) => !retained[apex]);
  if (lost.length) return t.notRestorable(lost.length === 1 ? displayName(lost[0]) : t.zonesCount(lost.length));

  return zones.length ? t.restorableFor(zones.length, retained[zones[0]]) : '';
}

/** The text of the dialog that deletes zones. @param {number} count @returns {import('../shared/confirm_action.js').Action['text']} */
export const deletionText = (count) => (preview) => `${t.deleteText(count)} ${retentionText(preview.retained_seconds ?? {})}`;

/** @param {string} apex */
export const deleteZone = (apex) =>
  confirmAction({
    title: t.deleteZone(displayName(apex)),
    text: deletionText(1),
    button: t.delete,
    danger: true,
    method: 'POST',
    path: '/eider/v1/changes',
    body: { ops: [{ do: 'delete-zone', name: apex }] },
    preview: true,
    brief: true,
    done: (_, stayed) => {
      announce(t.deleted(displayName(apex)));
      if (stayed) location.hash = '#/zones';
    },
  });

export function zoneActions() {
  if (isRestricted() || zone.error) return null;
  const { apex } = zone;
  const href = `/api/v1/servers/localhost/zones/${encodeURIComponent(apex)}/export`;
  const exportLink = h('a.button', { href, download: `${withoutDot(apex)}.zone` }, t.export);
  if (!isAdmin()) return h('div.acts.zone-actions', { key: 'actions' }, exportLink);
  return h(
    'div.acts.zone-actions',
    { key: 'actions' },
    h('button', { key: 'connect', type: 'button', title: t.connectClient, onclick: () => openConnect({ name: apex }) }, t.connect),
    menu(
      'zone-menu',
      {},
      !zone.secondary && h('button', { key: 'import', type: 'button', onclick: () => openImport(apex) }, t.importTitle),
      exportLink,
      h('button', { key: 'clone', type: 'button', disabled: !zone.done || !zone.sets.length, onclick: openClone }, t.cloneZone),
      h('button.danger', { key: 'delete', type: 'button', onclick: () => deleteZone(apex) }, t.deleteThisZone),
    ),
  );
}
