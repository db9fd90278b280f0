// The tokens, users, TSIG keys and access rules of the cluster.
import { get } from './api.js';
import { redraw, state } from './state.js';

export const lists = {
  tokens: /** @type {import('./access.js').Token[]} */ ([]),
  people: /** @type {import('./access.js').User[]} */ ([]),
  keys: /** @type {import('./access.js').Key[]} */ ([]),
  rules: /** @type {import('./access.js').Rule[]} */ ([]),
  done: false,
  why: '',
};
/** @typedef {'tokens' | 'people' | 'keys' | 'rules'} Kind */
export const kinds = /** @type {Kind[]} */ (['tokens', 'people', 'keys', 'rules']);

export async function load() {
  if (state.session?.role !== 'admin') return;
  try {
    const got = await Promise.all(kinds.map((kind) => get(`/eider/v1/${kind}`)));
    kinds.forEach((kind, i) => Object.assign(lists, { [kind]: got[i] ?? [] }));
    Object.assign(lists, { done: true, why: '' });
  } catch (e) {
    lists.why = /** @type {Error} */ (e).message;
  }
  redraw();
}
