// The first steps in a cluster without zones.
import { dialog, emptyState } from '../../shared/components.js';
import { h } from '../../shared/dom.js';
import { manualLink } from '../../shared/links.js';
import { showDialog, state } from '../../shared/state.js';
import { t } from '../../shared/text.js';
import { openImport } from '../../zones/import.js';
import { openNewZone } from '../../zones/new_zone.js';

const servers = [
  ['BIND', '/etc/bind/named.conf'],
  ['Knot DNS', '/etc/knot/knot.conf'],
  ['NSD', '/etc/nsd/nsd.conf'],
  ['PowerDNS', '/etc/powerdns/pdns.conf'],
];

/** Shows commands, since the import reads files on the host of the other server. */
const migrateDialog = () =>
  dialog(
    t.migrate,
    {},
    h('p', null, t.migrateHow),
    servers.map(([name, file]) => h('div', { key: name }, h('p.muted', null, name), h('pre', null, `eider import ${file} --dry-run`))),
    h('p', null, t.migrateNext),
    h('p', null, h('a.button', manualLink('migration.md'), t.migrateGuide)),
  );

/** Offers administrators the ways to add a first zone. */
export function firstSteps() {
  if (state.session?.role !== 'admin') return emptyState(t.noZones, t.noZonesAdmin);
  return emptyState(
    t.noZones,
    t.noZonesHow,
    h('button.primary', { type: 'button', id: 'add', onclick: () => openNewZone() }, t.newZone),
    h('button', { type: 'button', onclick: () => openImport('') }, t.importZoneFile),
    h('button', { type: 'button', onclick: () => showDialog(migrateDialog) }, t.migrate),
  );
}
