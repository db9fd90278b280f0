// The warnings of a dry run, each with an action in place of its command if the web interface has one.
import { withCode } from './components.js';
import { h } from './dom.js';
import { zoneLink } from './links.js';
import { sentence, t } from './text.js';

/**
 * @typedef {API['Warning'] & Partial<API['importFinding']>} Warning
 * The actions that a form offers, by the code of a warning.
 * @typedef {Record<string, {label: string, run: () => void}>} Fixes
 */

/** The page for the code of a warning. @type {Record<string, string>} */
const places = {
  existing_rules: 'access',
  no_rules: 'access',
  key_missing: 'access',
  rule_limited: 'access',
  secondary_limited: 'access',
  zone_missing: 'zones',
  records_hidden: 'records',
  delegation_remains: 'records',
  delegation_missing: 'records',
};

/** Other pages open in a new tab, since the change is not committed yet. @param {Warning} w @param {Fixes} fixes */
function actionFor({ code = '', zone = '' }, fixes) {
  const [fix, place] = [fixes[code], places[code]];
  if (fix) return h('button', { type: 'button', onclick: fix.run }, fix.label);
  return place && h('a.button', { href: place === 'records' ? zoneLink(zone) : `#/${place}`, target: '_blank' }, t.openPlace[place]);
}

/** @param {Warning} w @param {Fixes} [fixes] */
export function warningLine(w, fixes = {}) {
  const action = actionFor(w, fixes);
  const position = w.line ? h('span.mono', null, `${w.line}:${w.column ?? 0} `) : null;
  return h('div.warned', null, h('p', null, position, withCode(sentence((action && w.message) || w.text))), action);
}

/** Whether a warning says that the cluster has replaced the given serial. @param {Warning} warning */
export const isAboutSerial = ({ type, zone }) => type === 'SOA' && !zone;
