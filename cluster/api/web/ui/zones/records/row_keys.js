// The arrow keys in a table of records.

/** The controls of a row that can have the focus. @param {Element} row */
const controlsOf = (row) =>
  /** @type {HTMLElement[]} */ ([...row.querySelectorAll('input, button')]).filter((el) =>
    el.checkVisibility({ visibilityProperty: true }),
  );

/** Moves the focus to the same control in the next or previous row, or else to its main one. @param {KeyboardEvent} event */
export function moveBetweenRows(event) {
  const from = /** @type {HTMLElement} */ (event.target);
  const step = /** @type {const} */ ({ ArrowDown: 'nextElementSibling', ArrowUp: 'previousElementSibling' })[event.key];
  if (!step || event.altKey || event.ctrlKey || event.metaKey || from.closest('.editing')) return;
  event.preventDefault();
  const kind = (/** @type {HTMLElement} */ el) => el.getAttribute('aria-label')?.split(' ')[0];
  for (let row = from.closest('tr')?.[step]; row; row = row[step]) {
    const controls = row.matches('.editing') ? [] : controlsOf(row);
    const to = controls.find((el) => kind(el) === kind(from)) ?? controls.find((el) => el.matches('[data-edit], .enable')) ?? controls[0];
    if (to) return to.focus();
  }
}
