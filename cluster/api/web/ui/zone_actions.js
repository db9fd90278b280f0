// The actions on a whole zone, in the header of its pages.
import { openClone } from './clone_zone.js';
import { openConnect } from './connect.js';
import { withoutDot } from './dns.js';
import { h } from './dom.js';
import { openImport } from './import.js';
import { menu } from './menu.js';
import { isAdmin, isRestricted } from './rights.js';
import { t } from './text.js';
import { zone } from './zone.js';

export function zoneActions() {
  if (isRestricted() || zone.why) return null;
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
    ),
  );
}
