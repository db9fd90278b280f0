// Requests to the node that served the page.
import { trackRequest } from './progress.js';
import { state, redraw } from './state.js';
import { t } from './text.js';

/** The error of a request. Its status is 0 if the node did not respond. */
export class Failure extends Error {
  /** @param {number} status @param {string} text @param {API['errorBody']} [body] @param {boolean} [unknown] */
  constructor(status, text, body, unknown = false) {
    super(text);
    this.status = status;
    this.body = body;
    /** The request was a change that may or may not have been applied. */
    this.unknown = unknown;
    /** The parameter or member that is wrong; may be empty. @type {string} */
    this.field = body?.field ?? '';
  }
}

/** Whether a failed request can succeed if it is repeated. @param {Failure} e */
export const isTemporary = (e) => e.status === 0 || e.unknown || ['unavailable', 'rate_limited'].includes(e.body?.error_code ?? '');

/** The time in ms after which a dry run with such a failure is repeated. */
export const retryPause = 1000;

const maxErrors = 10; // that are shown
const readTimeout = 60_000; // ms
const changeTimeout = 330_000; // ms; the node works on an import for up to five minutes

/** The number of requests that the page has sent. */
export let requestCount = 0;

/** The number of finished requests that may have changed data or a session. */
export let changeCount = 0;

/** Ends the pending requests. */
let pending = new AbortController();

/** Fails all pending requests, because the node has stopped responding. */
export function abortRequests() {
  pending.abort();
  pending = new AbortController();
}

/** Whether a request can change data. @param {string} method @param {string} path */
const isChange = (method, path) => method !== 'GET' && !/[?&]dry_run=|^\/eider\/v1\/(session|parse|export)$/.test(path);

/**
 * Sends a request and reads the whole response.
 * @param {string} method
 * @param {string} path
 * @param {RequestInit & {onWarning?: (text: string) => void}} init
 * @param {number} [timeout] in ms
 */
async function send(method, path, { onWarning, ...init }, timeout = isChange(method, path) ? changeTimeout : readTimeout) {
  requestCount++;
  const signal = AbortSignal.any([pending.signal, AbortSignal.timeout(timeout)]);
  const noResponse = isChange(method, path) ? new Failure(0, t.outcomeUnknown, undefined, true) : new Failure(0, t.requestFailed);
  const answer = await trackRequest(fetch(path, { ...init, method, signal, cache: 'no-store' })).catch(() => null);
  if (isChange(method, path) || (method !== 'GET' && path === '/eider/v1/session')) changeCount++;
  const isJSON = answer?.headers.get('Content-Type')?.startsWith('application/json');
  const isFromNode = answer !== null && (isJSON || answer.status < 502); // a reverse proxy responds in place of a failed node
  setReachable(isFromNode);
  if (!isFromNode) throw noResponse;
  let out;
  try {
    out = answer.headers.get('Content-Type') === 'application/zip' ? await answer.blob() : await answer.text();
    if (isJSON && out) out = JSON.parse(/** @type {string} */ (out));
  } catch {
    throw noResponse;
  }
  const warning = answer.headers.get('Eider-Warning');
  if (warning) onWarning?.(warning);
  if (answer.ok) return out;
  if (answer.status === 401 && state.session && !(method === 'POST' && path === '/eider/v1/session')) {
    // that form shows its own error
    Object.assign(state, { session: null, sessionEnded: true });
    redraw();
  }
  const isUnknown = out.error_code === 'outcome_unknown';
  throw new Failure(answer.status, isUnknown ? t.outcomeUnknown : errorText(out) || answer.statusText, out, isUnknown);
}

/** @param {API['errorBody']} body of an error response */
function errorText(body) {
  const problems = (body.problems ?? []).slice(0, maxErrors);
  return problems.map(({ text, line }) => (line ? t.line(line, text) : text)).join('\n') || (body.message ?? body.error ?? String(body));
}

/**
 * Sends a request and returns the body of the response: parsed if it is JSON, else as text.
 * @template {string} Method
 * @template {string} Path
 * @param {Method} method
 * @param {Path} path
 * @param {unknown} [body]
 * @param {Record<string, string>} [headers]
 * @param {(text: string) => void} [onWarning] for a change that has no dry run to show its warnings
 * @returns {Promise<ResponseTo<Method, Path>>}
 */
export function requestJSON(method, path, body, headers = {}, onWarning) {
  const sent = body === undefined || typeof body === 'string' || body instanceof Blob ? body : JSON.stringify(body);
  return send(method, path, { headers, body: sent, onWarning });
}

/**
 * @template {string} Path
 * @param {Path} path
 * @param {number} [timeout] in ms
 * @returns {Promise<ResponseTo<'GET', Path>>}
 */
export const get = (path, timeout) => send('GET', path, {}, timeout);

/** Saves a ZIP archive as a file. @param {string} path @param {unknown} body @param {string} name */
export async function download(path, body, name) {
  const link = Object.assign(document.createElement('a'), {
    href: URL.createObjectURL(/** @type {Blob} */ (await requestJSON('POST', path, body))),
    download: name,
  });
  link.click();
  setTimeout(() => URL.revokeObjectURL(link.href), 60_000);
}

/** @param {boolean} answered */
function setReachable(answered) {
  if (state.nodeDown === !answered) return;
  state.nodeDown = !answered;
  redraw();
}

/** The URL path of a zone. @param {string} apex @returns {`/eider/v1/zones/${string}`} */
export const zonePath = (apex) => `/eider/v1/zones/${encodeURIComponent(apex)}`;
