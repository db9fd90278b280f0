// The permissions of the signed-in user, used to hide actions that the server would reject.
import { get } from './api.js';
import { displayName } from './dns.js';
import { redraw, state } from './state.js';
import { t } from './text.js';
import { loadZone } from './zone.js';

/** @typedef {import('../access/access.js').Rule} Rule */

/** Whether the signed-in user is an administrator. */
export const isAdmin = () => state.session?.role === 'admin';

/** Whether access rules restrict the signed-in user. */
export const isRestricted = () => state.session?.role === 'rules';

/** Reloads the access rules of the signed-in user. */
export async function reloadRights() {
  const who = await get('/eider/v1/session').catch(() => null);
  if (!who || who.who !== state.session?.who) return;
  const hasOtherRules = JSON.stringify(who.may) !== JSON.stringify(state.session?.may);
  state.session = who;
  if (hasOtherRules && state.route.zone) loadZone(state.route.zone); // other RRsets are read-only now
  redraw();
}

/** Reloads the page's data if the role of the signed-in user has changed. */
export async function reloadRole() {
  const session = state.session && (await get('/eider/v1/session').catch(() => null));
  if (!session || session.who !== state.session?.who || session.role === state.session?.role) return;
  state.session = session;
  dispatchEvent(new Event('hashchange'));
}

/** @param {Rule} r */
export const zonesOf = (r) => r.zones ?? [r.zone ?? ''];

/** The owner names of a rule. @param {Rule} r @returns {[string, string]} the kind of match and the name */
function ruleOwner(r) {
  const [how] = r.owner.split(':');
  const name = r.owner.slice(how.length + 1);
  return [how, displayName((how === 'wildcard' ? name.replace(/^\*\./, '') : name) || '.')];
}

/**
 * Whether the signed-in user can change an RRset or a parsed record, according to the server. Without
 * one: any RRset of a zone. Restricted users see only zones in which they can.
 * @param {{read_only?: boolean}} [set]
 */
export const mayChange = (set) => isAdmin() || (isRestricted() && !set?.read_only);

/** The names and types of a rule as text. @param {Rule} r */
export function describeRule(r) {
  const [how, name] = ruleOwner(r);
  const namesAndTypes = [describeOwner(how, name), r.types?.length && `(${r.types.join(', ')})`].filter(Boolean).join(' ');

  const options = [
    r.own && t.ownRecordsOnly,
    r.shared && t.sharedNames,
    r.narrow && t.readsNoOtherNames,
    r.replace_ptr && t.replacesPTR,
    r.expires && t.ruleLease(r.expires),
  ];
  return namesAndTypes + options.map((text) => (text ? `, ${text}` : '')).join('');
}

/** The names that a rule covers. The parameters are the result of ruleOwner. @param {string} how @param {string} name */
function describeOwner(how, name) {
  if (how === 'any') return t.everyName;
  if (how === 'subtree') return t.andBelow(name);
  if (how === 'wildcard') return t.allBelow(name);
  if (how === 'label') return `${name}.*`;
  if (how === 'self') return t.ownName;
  return name;
}

/** Whether a user signed in, not a token. */
export const isUser = () => !state.session?.who.startsWith('token ');
