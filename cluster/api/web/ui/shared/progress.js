// The progress bar at the top of the window. The browser animates it even while a script runs, and
// only after a short delay, so that quick actions do not flash.

const manyItems = 10_000;
const actionTime = 300; // ms after user input in which a request belongs to that input

let pending = 0;
let lastInput = -Infinity;
for (const name of ['click', 'keydown', 'change', 'hashchange']) addEventListener(name, () => (lastInput = performance.now()), true);

/** Shows the bar until a promise is settled. @template T @param {Promise<T>} promise */
async function showUntil(promise) {
  document.documentElement.toggleAttribute('data-busy', ++pending > 0);
  try {
    return await promise;
  } finally {
    requestAnimationFrame(() => document.documentElement.toggleAttribute('data-busy', --pending > 0)); // the frame that shows the result
  }
}

/** Shows the bar during a request of the user, but not during polling. @param {Promise<Response>} request */
export const trackRequest = (request) => (performance.now() - lastInput < actionTime ? showUntil(request) : request);

/**
 * Runs a function immediately or, if it processes many items, after the bar is painted.
 * @param {number} items
 * @param {() => void} work
 */
export function afterProgress(items, work) {
  return items < manyItems ? work() : showUntil(new Promise((painted) => requestAnimationFrame(() => setTimeout(painted))).then(work));
}
