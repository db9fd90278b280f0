// The status of the nodes, updated while the page is visible.
import { get } from './api.js';
import { reloadRole } from './rights.js';
import { redraw, state } from './state.js';

const pollInterval = 2000; // ms

/** The ID of the leader with the highest term that any node reports; empty if unknown. */
export function leader() {
  let found = '';
  let term = -1;
  for (const n of state.cluster?.nodes ?? []) {
    if (n.leader && n.term >= term) [found, term] = [n.leader, n.term];
  }
  return found;
}

export const unreachableNodes = () => (state.cluster?.nodes ?? []).filter((n) => n.role === 'unreachable').map((n) => n.id);

/** The nodes that answer queries. */
export const servingNodes = () => (state.cluster?.nodes ?? []).filter((n) => !n.witness);

/** Whether changes can be committed now. */
export const canCommit = () => !state.nodeDown && (!state.cluster || leader() !== '');

/** The latest statuses, newest last. @type {import('./state.js').Cluster[]} */
export const statusHistory = [];
const maxHistory = 150;

/** @param {import('./state.js').Cluster} cluster */
function addStatus(cluster) {
  state.cluster = cluster;
  statusHistory.push(cluster);
  if (statusHistory.length > maxHistory) statusHistory.shift();
  redraw();
}

export async function loadStatus() {
  try {
    addStatus(await get('/eider/v1/cluster'));
  } catch {
    // the page shows that the node is not responding
  }
}

/** @type {EventSource | null} */
let source = null;
let timer = 0;
/**
 * @typedef {{zone: string, index: number, start?: boolean, deleted?: boolean, rrsets?: string[],
 * more?: number}} Change
 */
/**
 * Called for each change of a zone. Without an argument, changes may have been missed.
 * @type {((change?: Change) => void)[]}
 */
const listeners = [];
/** @param {typeof listeners[0]} listener */
export const onChange = (listener) => listeners.push(listener);

/** Subscribes to changes and node statuses while the user is signed in and the page is visible. */
export function subscribe() {
  const wanted = Boolean(state.session) && state.session?.role !== 'unready' && document.visibilityState === 'visible';
  if (wanted === Boolean(source)) return;
  clearTimeout(timer);
  source?.close();
  source = null;
  if (!wanted) return;
  source = new EventSource('/eider/v1/watch');
  source.addEventListener('nodes', (e) => {
    clearTimeout(timer);
    state.nodeDown = false;
    addStatus(JSON.parse(e.data));
  });
  source.addEventListener('change', (e) => listeners.forEach((call) => call(JSON.parse(e.data))));
  source.addEventListener('gap', () => listeners.forEach((call) => call()));
  source.onopen = reloadRole; // it may have changed while the page was hidden
  source.onerror = pollStatus;
}
document.addEventListener('visibilitychange', subscribe);

/** Polls the status while there is no event stream. */
async function pollStatus() {
  clearTimeout(timer);
  await loadStatus();
  if (!state.nodeDown) await reloadRole(); // the node ends the stream when the role changes
  if (source?.readyState === EventSource.CLOSED) {
    source = null;
    if (state.session) timer = setTimeout(subscribe, pollInterval);
  } else if (source) timer = setTimeout(pollStatus, pollInterval);
}
