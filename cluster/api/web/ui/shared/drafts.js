// The question before typed text, or a secret that is shown only once, is lost.
import { dialog } from './components.js';
import { h } from './dom.js';
import { redrawNow, showDialog, state } from './state.js';
import { t } from './text.js';

/** The last question, and the dialog that it has replaced. */
let question = { dialog: state.dialog, form: state.dialog };
const isAsking = () => state.dialog !== null && state.dialog === question.dialog;

/** The last dialog with a secret. */
let secretDialog = state.dialog;

/** Opens a dialog with a secret that cannot be shown again, which counts as input. @param {NonNullable<typeof state.dialog>} sheet */
export function showSecretDialog(sheet) {
  showDialog(sheet);
  state.typedIn = secretDialog = sheet;
}

/** Whether such a dialog is open, or the question before it is closed. */
export const showsSecret = () => secretDialog !== null && (isAsking() ? question.form : state.dialog) === secretDialog;

/** The attributes of a form that only composes a command. It submits nothing, so closing it needs no question. */
export const disposableInput = { oninput: (/** @type {Event} */ e) => e.stopPropagation() };

addEventListener('input', (e) => {
  if (e.target instanceof Element && e.target.matches('dialog :is(textarea, input:not([type=checkbox], [type=radio], [type=file]))'))
    state.typedIn = state.dialog;
});

/** Whether closing the open dialog would lose typed text. */
export const dialogHasInput = () => isAsking() || (state.dialog !== null && state.dialog === state.typedIn);

/**
 * Runs a function that discards the input of a form.
 * @param {boolean} hasInput ask first
 * @param {() => void} discard
 * @param {() => void} [kept] is called if the user keeps the input
 */
export function askToDiscard(hasInput, discard, kept) {
  if (!hasInput) return discard();

  const form = isAsking() ? question.form : state.dialog;
  const keep = () => {
    kept?.();
    showDialog(form);
    redrawNow(); // after Esc, the browser closes the question, which must not close the form
  };
  const closeAndDiscard = () => {
    showDialog(null);
    redrawNow(); // the page cannot take the focus while the question is open
    discard();
  };

  const words = form && form === secretDialog ? t.discardSecret : t.discardInput;
  showDialog(() =>
    dialog(
      words.title,
      { key: 'discard input', focus: 'footer button', oncancel: keep },
      h('p', null, words.text),
      h(
        'footer',
        null,
        h('button', { type: 'button', onclick: keep }, words.keep),
        h('button.danger', { type: 'button', onclick: closeAndDiscard }, t.discard),
      ),
    ),
  );

  question = { dialog: state.dialog, form };
  redrawNow(); // an earlier question looks the same, but its button would discard something else
}

/** The `oncancel` handler of a dialog with a form. @param {() => boolean} hasInput */
export const askBeforeClosing = (hasInput) => (/** @type {Event} */ event) => {
  event.preventDefault();
  if (event.target instanceof HTMLInputElement) return; // the file chooser was canceled
  askToDiscard(hasInput(), () => showDialog(null));
  redrawNow();
};

// Esc asks in every dialog with typed text. The browser would not let a dialog refuse it twice in a row.
addEventListener('keydown', (e) => {
  if (e.key !== 'Escape' || e.isComposing || !dialogHasInput()) return;
  e.preventDefault();
  const sheet = document.querySelector('dialog');
  if (sheet?.oncancel) sheet.oncancel(new Event('cancel'));
  else askToDiscard(true, () => showDialog(null));
});

/** Replaces the open dialog by another step of the same form, which holds its typed text. @param {() => void} show */
export function keepInput(show) {
  const hasInput = dialogHasInput();
  show();
  if (hasInput) state.typedIn = state.dialog;
}
