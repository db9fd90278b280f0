// The parts of an access rule as text.
import { notice } from '../shared/components.js';
import { withoutDot } from '../shared/dns.js';
import { describeRule } from '../shared/rights.js';
import { t } from '../shared/text.js';

/** @typedef {API['AccessRule']} Rule */

/** The identity and the addresses of a rule as text. @param {Rule} r */
export const ruleSubject = (r) =>
  [
    r.token && (r.token === '*' ? t.anyToken : `${t.token} ${r.token}`),
    r.person,
    r.group && `${t.group} ${r.group}`,
    r.key && `${t.key} ${withoutDot(r.key)}`,
    r.principal && `${t.principal} ${r.principal}`,
    r.realm && `${t.realm} ${r.realm}`,
    r.prefixes?.join(', '),
    r.tls && t.overTLS,
  ]
    .filter(Boolean)
    .join(', ');

/** The permissions of a rule as text. @param {Rule} r */
export const rulePermission = (r) =>
  r.allow.map((a) => t.operations[a] ?? a).join(', ') + (r.owner === 'any' && !r.types?.length && !r.own ? '' : `: ${describeRule(r)}`);

/** What else limits a rule, with an empty element for each option that it lacks. @param {Rule} r */
export const ruleLimits = (r) => [
  r.except_keys && t.exceptKeys(r.except_keys.map(withoutDot).join(', ')),
  r.view && t.inView(r.view),
  r.hidden && t.hidesZone,
];

/**
 * States what a rule for updates lets its subject read. Keys and addresses have no access to the API, and read nothing.
 * @param {string} subject as "KIND NAME"
 * @param {string} zone its display name; empty if it is not known yet
 * @param {boolean} [isConfined] the rule hides other names or the records of others
 */
export const readingNotice = (subject, zone, isConfined = false) =>
  /^(person|group|token)\b/.test(subject) && !isConfined && notice('', t.readsWholeZone, t.readsWholeZoneHow(zone));
