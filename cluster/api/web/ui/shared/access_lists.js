// The tokens, users, TSIG keys and access rules of the cluster.
import { get } from './api.js';
import { withoutDot } from './dns.js';
import { redraw, state } from './state.js';
import { t } from './text.js';

export const lists = {
  tokens: /** @type {import('../access/access.js').Token[]} */ ([]),
  people: /** @type {import('../access/access.js').User[]} */ ([]),
  keys: /** @type {import('../access/access.js').Key[]} */ ([]),
  rules: /** @type {import('../access/access.js').Rule[]} */ ([]),
  done: false,
  error: '',
};
/** @typedef {'tokens' | 'people' | 'keys' | 'rules'} Kind */
export const kinds = /** @type {Kind[]} */ (['tokens', 'people', 'keys', 'rules']);

export const load = () => loadKinds(kinds);

/** Loads the keys that forms offer. */
export const loadKeys = () => loadKinds(['keys']);

/** @param {Kind[]} some */
async function loadKinds(some) {
  if (state.session?.role !== 'admin') return;
  try {
    const got = await Promise.all(some.map((kind) => get(`/eider/v1/${kind}`)));
    some.forEach((kind, i) => Object.assign(lists, { [kind]: got[i] ?? [] }));
    if (some === kinds) Object.assign(lists, { done: true, error: '' });
  } catch (e) {
    lists.error = /** @type {Error} */ (e).message;
  }
  redraw();
}

/** The users, groups, tokens and keys that a rule can apply to, each as "KIND NAME" and as text. */
export const ruleSubjects = () => [
  ...lists.people.filter((x) => x.role === 'rules').map((x) => [`person ${x.name}`, x.name]),
  ...(state.session?.groups ?? []).map((name) => [`group ${name}`, `${t.group} ${name}`]),
  ...lists.tokens.filter((x) => x.role === 'rules').map((x) => [`token ${x.name}`, `${t.token} ${x.name}`]),
  ...lists.keys.map((k) => [`key ${k.name}`, `${t.key} ${withoutDot(k.name)}`]),
];

/** The subject of a rule that only names addresses. */
export const anyClient = 'any';

/** The subject of a rule as "KIND NAME". @param {import('../access/access.js').Rule} rule */
export function subjectOf(rule) {
  const kind = /** @type {const} */ (['token', 'person', 'key', 'group', 'principal', 'realm']).find((k) => rule[k]);
  return kind ? `${kind} ${rule[kind]}` : anyClient;
}

/** The path of a rule, on the condition that it is unchanged, since numbers are reused. @param {import('../access/access.js').Rule} rule */
export const rulePath = (rule) => `/eider/v1/rules/${rule.id}?expect=${encodeURIComponent(JSON.stringify(rule))}`;

/** The field of a rule for one of these. @param {string} subject empty: none */
export function subjectField(subject) {
  const [kind, ...name] = subject.split(' ');
  return name.length ? { [kind]: name.join(' ') } : {};
}
