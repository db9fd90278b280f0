// The actions on a whole zone, in the header of its pages.
import { openClone } from './clone_zone.js';
import { openConnect } from './connect.js';
import { withoutDot } from './dns.js';
import { h } from './dom.js';
import { icon } from './icons.js';
import { openImport } from './import.js';
import { isAdmin, isRestricted } from './rights.js';
import { t } from './text.js';
import { zone } from './zone.js';

/** Aligns the menu with the lower right corner of its button. @param {any} event */
function placeMenu({ currentTarget: button }) {
  const { bottom, right } = button.getBoundingClientRect();
  Object.assign(button.popoverTargetElement.style, { top: `${bottom + scrollY}px`, left: `${right + scrollX}px` });
}

addEventListener('focusin', (/** @type {any} */ e) => {
  if (!e.target.closest?.('#zone-menu, [popovertarget]')) document.getElementById('zone-menu')?.togglePopover(false);
});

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
    h('button', { key: 'menu', type: 'button', popovertarget: 'zone-menu', onclick: placeMenu }, t.colActions, icon('down')),
    h(
      'div.menu',
      { id: 'zone-menu', popover: true, onclick: (/** @type {any} */ e) => e.currentTarget.hidePopover() },
      !zone.secondary && h('button', { key: 'import', type: 'button', onclick: () => openImport(apex) }, t.importTitle),
      exportLink,
      h('button', { key: 'clone', type: 'button', disabled: !zone.done || !zone.sets.length, onclick: openClone }, t.cloneZone),
    ),
  );
}
