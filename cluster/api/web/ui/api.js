// Requests to the node that served the page.
import { trackRequest } from './progress.js';
import { state, redraw } from './state.js';
import { t } from './text.js';

/** The error of a request. Its status is 0 if the node did not respond. */
export class Failure extends Error {
  /** @param {number} status @param {string} text @param {any} [body] */
  constructor(status, text, body) {
    super(text);
    this.status = status;
    this.body = body;
  }
}

const maxErrors = 10; // that are shown

/**
 * Sends a request and returns the body of the response: parsed if it is JSON, else as text.
 * @param {string} method
 * @param {string} path
 * @param {unknown} [body]
 * @param {Record<string, string>} [headers]
 * @returns {Promise<any>}
 */
export async function requestJSON(method, path, body, headers = {}) {
  const sent = body === undefined || typeof body === 'string' || body instanceof Blob ? body : JSON.stringify(body);
  let answer;
  try {
    answer = await trackRequest(fetch(path, { method, headers, body: sent, cache: 'no-store' }));
  } catch {
    setReachable(false);
    throw new Failure(0, t.requestFailed);
  }
  setReachable(true);
  const text = await answer.text().catch(() => '');
  const json = answer.headers.get('Content-Type')?.startsWith('application/json');
  let out;
  try {
    out = json && text ? JSON.parse(text) : text;
  } catch {
    throw new Failure(0, t.incompleteResponse);
  }
  if (answer.ok) return out;
  if (answer.status === 401 && state.session && !(method === 'POST' && path === '/eider/v1/session')) {
    // that form shows its own error
    state.session = null;
    redraw();
  }
  throw new Failure(answer.status, shortError(out?.errors?.slice(0, maxErrors).join('\n') || out?.error || text || answer.statusText), out);
}

/**
 * Shortens an error message of a node: removes request positions, HTTP status names and hints to
 * use a command.
 * @param {string} text
 */
export const shortError = (text) =>
  text
    .replace(/([.;] ((?![.;] ).)*(`eider |: eider |--force)|: eider ).*$/gm, '')
    .replace(/^(ops|expect)\[\d+\]: |^([A-Z][a-z]+ ?)+: |dial \w+ \S+: (connect: )?/gm, '');

/** @param {string} path */
export const get = (path) => requestJSON('GET', path);

/** Saves a response as a file. @param {string} path @param {unknown} body @param {string} name */
export async function download(path, body, name) {
  const answer = await trackRequest(fetch(path, { method: 'POST', body: JSON.stringify(body) }));
  if (!answer.ok) throw new Failure(answer.status, (await answer.json()).error);
  const link = Object.assign(document.createElement('a'), { href: URL.createObjectURL(await answer.blob()), download: name });
  link.click();
  setTimeout(() => URL.revokeObjectURL(link.href), 60_000);
}

/** @param {boolean} answered */
function setReachable(answered) {
  if (state.nodeDown === !answered) return;
  state.nodeDown = !answered;
  redraw();
}

/** The URL path of a zone. @param {string} apex */
export const zonePath = (apex) => `/eider/v1/zones/${encodeURIComponent(apex)}`;
