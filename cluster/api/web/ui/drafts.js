// The question before typed text is lost.
import { dialog } from './components.js';
import { h } from './dom.js';
import { redrawNow, showDialog, state } from './state.js';
import { t } from './text.js';

/**
 * Runs a function that discards the input of a form.
 * @param {boolean} hasInput ask first
 * @param {() => void} discard
 */
export function askToDiscard(hasInput, discard) {
  if (!hasInput) return discard();
  const form = state.dialog;
  const keep = () => {
    showDialog(form);
    redrawNow(); // after Esc, the browser closes the question, which must not close the form
  };
  showDialog(() =>
    dialog(
      t.discardInput,
      { key: 'discard input', focus: 'footer button', oncancel: keep },
      h('p', null, t.discardInputMore),
      h(
        'footer',
        null,
        h('button', { type: 'button', onclick: keep }, t.keepEditing),
        h(
          'button.danger',
          {
            type: 'button',
            onclick: () => {
              showDialog(null);
              redrawNow(); // the page cannot take the focus while the question is open
              discard();
            },
          },
          t.discard,
        ),
      ),
    ),
  );
}

/** The `oncancel` handler of a dialog with a form. @param {() => boolean} hasInput */
export const askBeforeClosing = (hasInput) => (/** @type {Event} */ event) => {
  event.preventDefault();
  if (event.target instanceof HTMLInputElement) return; // the file chooser was canceled
  askToDiscard(hasInput(), () => showDialog(null));
  redrawNow();
};
