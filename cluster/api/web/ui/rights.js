// The permissions of the signed-in user, used to hide actions that the server would reject.
import { get } from './api.js';
import { isInZone, withoutDot } from './dns.js';
import { VIEW } from './view_records.js';
import { redraw, state } from './state.js';
import { t } from './text.js';

/** @typedef {import('./access.js').Rule} Rule */

/** Whether the signed-in user is an administrator. */
export const isAdmin = () => state.session?.role === 'admin';

/** Whether access rules restrict the signed-in user. */
export const isRestricted = () => state.session?.role === 'rules';

/** Reloads the access rules of the signed-in user. */
export async function reloadRights() {
  const who = await get('/eider/v1/session').catch(() => null);
  if (!who || who.who !== state.session?.who) return;
  state.session = who;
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
  const at = r.owner.indexOf(':');
  return at < 0 ? [r.owner, ''] : [r.owner.slice(0, at), r.owner.slice(at + 1).replace(/^\*\./, '') || '.'];
}

/** @param {Rule} r @param {string} apex */
const appliesToZone = (r, apex) => zonesOf(r).some((zone) => /^\*\.?$/.test(zone) || zone.toLowerCase() === apex.toLowerCase());

/** @param {Rule} r @param {{name: string, type: string}} set */
function covers(r, set) {
  if ((r.types?.length || ['POOL', 'ALIAS', VIEW].includes(set.type)) && !r.types?.includes(set.type)) return false;
  const [how, name] = ruleOwner(r);
  if (how === 'self') return `token ${withoutDot(set.name)}`.toLowerCase() === withoutDot(state.session?.who ?? '').toLowerCase();
  const same = set.name.toLowerCase() === name.toLowerCase();
  return how === 'any' || (how === 'exact' ? same : isInZone(set.name, name) && !(how === 'wildcard' && same));
}

/**
 * Whether the signed-in user can change an RRset, or any RRset of the zone if none is given.
 * @param {string} apex
 * @param {{name: string, type: string}} [set]
 */
export const mayChange = (apex, set) =>
  isAdmin() ||
  (isRestricted() &&
    (state.session?.may ?? []).some((r) => appliesToZone(r, apex) && (!set || (covers(r, set) && !(r.own && belongsToZone(apex, set))))));

/** Whether no client can own an RRset. @param {string} apex @param {{name: string, type: string}} set */
const belongsToZone = (apex, set) => set.type === 'SOA' || (set.type === 'NS' && set.name.toLowerCase() === apex.toLowerCase());

/** The names and types of a rule as text. @param {Rule} r */
export function describeRule(r) {
  const [how, name] = ruleOwner(r);
  return (
    [
      how === 'any'
        ? t.everyName
        : how === 'subtree'
          ? t.andBelow(withoutDot(name))
          : how === 'wildcard'
            ? t.allBelow(withoutDot(name))
            : how === 'self'
              ? t.ownName
              : withoutDot(name),
      r.types?.length && `(${r.types.join(', ')})`,
    ]
      .filter(Boolean)
      .join(' ') +
    [r.own && t.ownRecordsOnly, r.shared && t.sharedNames, r.replace_ptr && t.replacesPTR, r.expires && t.ruleLease(r.expires)]
      .map((text) => (text ? `, ${text}` : ''))
      .join('')
  );
}

/** Whether a user signed in, not a token. */
export const isUser = () => !state.session?.who.startsWith('token ');
