// The shared state of the page, and its rendering.

/**
 * @typedef {API['ownRRset']} RRset
 * answered: the current addresses of a POOL or ALIAS. records is empty if all are disabled.
 * @typedef {API['NodeStatus']} NodeStatus
 * @typedef {API['MonitorProblem']} Problem
 * @typedef {API['clusterBody']} Cluster
 */

export const state = {
  route: { page: '', zone: '', tab: '' },
  /**
   * The signed-in user; undefined before the session is loaded, null if signed out.
   * @type {API['sessionBody'] | null | undefined}
   */
  session: undefined,
  /** The session expired or was ended elsewhere. */
  sessionEnded: false,
  /** @type {Cluster | null} */
  cluster: null,
  /** The node that served the page is not responding. */
  nodeDown: false,
  /** A message for screen readers. */
  announcement: '',
  /** The open dialog. @type {(() => import('./dom.js').Node) | null} */
  dialog: null,
  /** The dialog in which the user has typed. @type {(() => import('./dom.js').Node) | null} */
  typedIn: null,
};

let frameRequest = 0;
let redrawCount = 0;
/** @type {() => void} */
let renderPage = () => {};

/** @param {() => void} paint */
export function setRenderer(paint) {
  renderPage = paint;
}

/** Renders the page before the next frame, or immediately after user input. */
export function redraw() {
  redrawCount++;
  frameRequest ||= requestAnimationFrame(redrawNow);
}

/** Renders the page immediately, so the next action of the user applies to what is shown. */
export function redrawNow() {
  cancelAnimationFrame(frameRequest);
  frameRequest = 0;
  renderPage();
}

// Event handlers belong to the last rendered state, so user input is rendered before the next
// click. The listeners run after those of the page. For checkboxes, the click event comes before
// the change event.
for (const name of ['click', 'input', 'change', 'submit']) {
  let before = 0;
  addEventListener(name, () => (before = redrawCount), true);
  addEventListener(name, () => redrawCount !== before && redrawNow());
}

// Render pending input before Enter submits a form, because the submit button may still be
// disabled.
addEventListener('keydown', (e) => frameRequest && e.key === 'Enter' && redrawNow(), true);

/** @param {string} text */
export function announce(text) {
  state.announcement = text;
  redraw();
}

/** @param {(() => import('./dom.js').Node) | null} sheet */
export function showDialog(sheet) {
  state.dialog = sheet;
  if (!sheet) state.typedIn = null;
  redraw();
}
