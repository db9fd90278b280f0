// The reloading of data that changes without an event, since the event stream only reports changes of zones.
import { changeCount } from './api.js';
import { state } from './state.js';

const interval = 5000; // ms

/**
 * Returns a function for a timer. It loads data after each change that this page has sent, and at an interval
 * for the changes of others. It waits while a dialog is open, since some forms replace the session cookie, and a
 * request with the previous one would look like the end of the session.
 * @param {() => Promise<unknown>} load
 */
export function reloader(load) {
  let isLoading = false;
  let loadedChanges = changeCount;
  let dueAt = performance.now() + interval;

  return async () => {
    const isDue = loadedChanges !== changeCount || performance.now() > dueAt;
    if (!isDue || isLoading || state.dialog) return;

    isLoading = true;
    loadedChanges = changeCount;
    await load();
    isLoading = false;
    dueAt = performance.now() + interval;
  };
}
