// A button that opens a menu of actions.
import { h } from './dom.js';
import { icon } from './icons.js';
import { t } from './text.js';

/** @typedef {import('./dom.js').Kid} Kid */

/**
 * Aligns the menu with the right edge of its button: below it, or above it if there is much more room.
 * @param {any} button
 */
function placeMenu(button) {
  const { top, bottom, right } = button.getBoundingClientRect();
  const menu = button.popoverTargetElement;
  const opensUpward = top > 2 * (innerHeight - bottom);
  Object.assign(menu.style, {
    top: `${(opensUpward ? top : bottom) + scrollY}px`,
    left: `min(${right + scrollX}px, 100%)`, // the window may shrink before the menu is placed again
    translate: opensUpward ? '-100% calc(-100% - 0.25rem)' : '',
  });
}

addEventListener('resize', () => {
  const button = document.querySelector('button:has(+ .menu:popover-open)');
  if (button) placeMenu(button);
});

addEventListener('focusin', (/** @type {any} */ e) => {
  const open = /** @type {HTMLElement | null} */ (document.querySelector('.menu:popover-open'));
  if (open && !open.contains(e.target) && e.target.popoverTargetElement !== open) open.hidePopover();
});

/**
 * @param {string} id unique in the page
 * @param {import('./dom.js').Props} props of the button
 * @param {...(Kid | Kid[])} items buttons and links
 */
export const menu = (id, props, ...items) => [
  h(
    'button',
    { key: 'menu', type: 'button', popovertarget: id, onclick: (/** @type {Event} */ e) => placeMenu(e.currentTarget), ...props },
    t.colActions,
    icon('down'),
  ),
  h('div.menu', { id, popover: true, onclick: (/** @type {any} */ e) => e.currentTarget.hidePopover() }, ...items),
];
