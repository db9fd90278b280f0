// The status of the nodes, updated while the page is visible.
import { get, Failure, abortRequests } from './api.js';
import { reloadRole } from './rights.js';
import { redraw, state } from './state.js';

const pollInterval = 2000; // ms
const heartbeatTimeout = 5000; // ms; the node sends its status at least every two seconds
const statusTimeout = 6000; // ms

/** The ID of the leader with the highest term that any node reports; empty if unknown. */
export function leader() {
  let found = '';
  let term = -1;
  for (const n of state.cluster?.nodes ?? []) {
    if (n.leader && n.term >= term) [found, term] = [n.leader, n.term];
  }
  return found;
}

/** Whether a node is known to have failed. @param {import('./state.js').NodeStatus} n */
export const isUnreachable = (n) => n.role === 'unreachable' || (state.nodeDown && n.id === state.cluster?.asked);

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
    addStatus(await get('/eider/v1/cluster', statusTimeout));
  } catch (e) {
    if (e instanceof Failure && e.status === 0) abortRequests(); // the page shows that the node is not responding
  }
}

/** @type {EventSource | null} */
let source = null;
let timer = 0;
/**
 * @typedef {API['ChangeEntry']} Change
 */
/**
 * Called for each change of a zone. Without an argument, changes may have been missed.
 * @type {((change?: Change) => void)[]}
 */
const listeners = [];
/** @param {typeof listeners[0]} listener */
export const onChange = (listener) => listeners.push(listener);

/** The log index up to which the listeners know all changes; empty before the first event. */
let lastIndex = '';
/** The log index of the first event. */
let firstIndex = 0;
/** Whether the page has had data but no event stream. */
let wasUnsubscribed = false;

/** Subscribes to changes and node statuses while the user is signed in and the page is visible. */
export function subscribe() {
  const wanted = Boolean(state.session) && state.session?.role !== 'unready' && document.visibilityState === 'visible';
  wasUnsubscribed ||= !wanted && Boolean(state.session);
  if (wanted === Boolean(source)) return;

  unsubscribe();
  if (!wanted) return;

  source = new EventSource(`/eider/v1/watch?after=${lastIndex || 0}`); // the node first sends the missed changes
  /** @param {string} name @param {(data: any) => void} handle */
  const on = (name, handle) =>
    source?.addEventListener(name, (e) => {
      if (!lastIndex && wasUnsubscribed) listeners.forEach((call) => call());
      else if (!lastIndex) dispatchEvent(new Event('subscribed'));
      lastIndex = e.lastEventId || lastIndex;
      firstIndex ||= Number(lastIndex);
      expectHeartbeat();
      handle(JSON.parse(e.data));
    });

  on('nodes', (cluster) => {
    state.nodeDown = false;
    addStatus(cluster);
  });
  on('change', (change) => listeners.forEach((call) => call(change)));
  on('gap', () => listeners.forEach((call) => call()));

  source.onopen = reloadRole; // it may have changed while the page was hidden
  source.onerror = reconnect;
  expectHeartbeat();
}
document.addEventListener('visibilitychange', subscribe);

/** Has the node send the changes between a log index and the first event. @param {number} index 0 for none */
export function replayAfter(index) {
  if (!index || index >= firstIndex) return;
  [firstIndex, lastIndex] = [index, String(index)];
  unsubscribe();
  subscribe();
}

function unsubscribe() {
  clearTimeout(timer);
  source?.close();
  source = null;
}

/** A node that hangs does not close the stream, so silence counts as an error. */
function expectHeartbeat() {
  clearTimeout(timer);
  timer = setTimeout(reconnect, heartbeatTimeout);
}

/** Requests the status in place of a failed event stream, and then opens a new stream. */
async function reconnect() {
  unsubscribe();
  wasUnsubscribed = true;
  await loadStatus();
  if (!state.nodeDown) await reloadRole(); // the node ends the stream when the role changes
  if (!source) timer = setTimeout(subscribe, pollInterval);
}
