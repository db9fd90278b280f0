// The observed states of a zone, on its tabs and in the list of zones.
import { problemsOf } from '../cluster/overview/problems.js';
import { get, zonePath } from '../shared/api.js';
import { withoutDot } from '../shared/dns.js';
import { h } from '../shared/dom.js';
import { icon } from '../shared/icons.js';
import { zoneLink } from '../shared/links.js';
import { isAdmin } from '../shared/rights.js';
import { redraw } from '../shared/state.js';
import { formatTime, sentence, t, withLocalTimes } from '../shared/text.js';
import { zone } from '../shared/zone.js';

/**
 * @typedef {API['ObservedState']} Observed
 * By the name of the tab that has the details. A zone without the feature has no entry.
 * @typedef {API['ZoneStates']} States
 */

const stateTabs = /** @type {const} */ (['delegation', 'dnssec', 'secondaries', 'pools']);

const tones = Object.entries({
  good: ['ok', 'matches', 'current', 'preferred'],
  warm: ['warning', 'missing', 'behind', 'degraded', 'standby'],
  stop: ['error', 'wrong', 'invalid', 'failed', 'down'],
});

/** The state for a tab. @param {States | null | undefined} states @param {string} tab @returns {Observed | undefined} */
function stateOf(states, tab) {
  const name = stateTabs.find((known) => known === tab);
  const observed = name && states?.[name];
  return observed?.state === 'preferred' && states?.unhealthy_address ? { state: 'degraded' } : observed;
}

/** Empty if nothing was observed, or a step is under way. @param {Observed} [observed] */
const toneOf = (observed) => tones.find(([, states]) => states.includes(observed?.state ?? ''))?.[0] ?? '';

/** The mark of a private zone. For administrators, it leads to the access rules. @param {string} apex */
function privateMark(apex) {
  const props = { key: 'private', title: t.privateHow };
  if (!isAdmin()) return h('span.state.private', props, t.privateMark);
  return h('a.state.private', { ...props, href: `#/access?${encodeURIComponent(withoutDot(apex))}` }, t.privateMark);
}

/** The kind of a zone, and links to what needs attention. @param {import('../shared/zone_list.js').Zone} z */
export function zoneStatus(z) {
  const problems = problemsOf(z.name);
  const title = problems.map((p) => sentence(withLocalTimes(p.cause))).join('\n');
  const link = (/** @type {string} */ href, /** @type {string} */ tone, /** @type {string} */ text) =>
    h('a.state', { key: href, href, class: tone, title }, text);
  const findings = stateTabs.flatMap((tab) => {
    const observed = stateOf(z.states, tab);
    const tone = toneOf(observed);
    return observed && tone && tone !== 'good'
      ? link(`${zoneLink(z.name)}/${tab}`, tone, `${t[tab]}: ${t.zoneStates[tab][observed.state]}`)
      : [];
  });
  if (z.expired && z.serial) findings.push(link(zoneLink(z.name), 'stop', t.expired));
  const worst = problems.some((p) => p.severity === 'critical') ? 'stop' : 'warm';
  const isShown = findings.some((f) => worst === 'warm' || f.props.class.includes(worst));
  if (problems.length && !isShown) findings.unshift(link('#/overview', worst, t.problems));

  const kind = h('span.state', null, z.secondary ? t.secondary : t.primary, z.signed && `, ${t.signedMark}`);
  return [kind, z.private && privateMark(z.name), ...findings];
}

const reloadInterval = 3000; // ms; states change without an event

const header = { zone: '', read: 0, states: /** @type {States | null} */ (null), isPrivate: false };

/** Loads the states of the open zone. The node sends no queries for that. */
export async function loadStates() {
  const { apex } = zone;
  if (header.zone !== apex) Object.assign(header, { zone: apex, states: null, isPrivate: false });
  header.read = Date.now();

  const got = await get(`${zonePath(apex)}?states=1`).catch(() => null); // the tab reports the error
  if (header.zone === apex) Object.assign(header, { states: got?.states ?? null, isPrivate: got ? got.private : header.isPrivate });
  redraw();
}

/** The entry for the header of the open zone, if that is private. */
export const privacyOfOpenZone = () =>
  header.zone === zone.apex &&
  header.isPrivate &&
  h('div.privacy', { key: 'privacy' }, h('dt', null, t.access), h('dd', null, privateMark(zone.apex)));

export function reloadStatesIfDue() {
  if (header.zone !== zone.apex || Date.now() - header.read > reloadInterval) loadStates();
}

/** The mark on a tab of the open zone. @param {string} tab @param {States} newer the results of queries of the open tab */
export function tabState(tab, newer) {
  if (header.zone !== zone.apex) return null;

  const observed = stateOf(newer, tab) ?? stateOf(header.states, tab);
  const tone = toneOf(observed);
  if (!observed || !tone) return null;
  const text = t.zoneStates[tab][observed.state];
  const title = observed.checked ? `${text}. ${t.verifiedAt(formatTime(observed.checked))}` : text;
  return h('span.state', { class: tone, title }, ' ', tone === 'good' ? [icon('check'), h('span.sr', null, text)] : text);
}
