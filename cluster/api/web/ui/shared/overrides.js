// The owners, guards and hazards that refuse a change, and their override by an administrator.
import { displayName } from './dns.js';
import { h } from './dom.js';
import { isAdmin, isUser } from './rights.js';
import { sentence, t } from './text.js';

/** @typedef {API['Override']} Override */

const maxListed = 20; // of each kind

/** The rules that refused a request; empty if it failed for another reason. @param {import('./api.js').Failure} e @returns {Override[]} */
export const requiredOverrides = (e) => (e.body?.error_code === 'override_required' && e.body.overrides) || [];

/** Whether a kind of rule is a harm, which any administrator can accept, also with a token. @param {string} [kind] */
export const isHazard = (kind) => ['exposure', 'secondary', 'replace', 'memory'].includes(kind ?? '');

/** Whether the signed-in user can override owners and guards. */
export const mayOverride = () => isAdmin() && isUser();

/**
 * Sends a request that overrides some kinds of rules.
 * @template T
 * @param {string[]} kinds
 * @param {(query: {force?: string}) => Promise<T>} send
 */
export const sendForced = (kinds, send) => send(kinds.length ? { force: kinds.join(',') } : {});

/** A rule that no longer refuses the change. @param {Override} rule */
const describe = ({ zone = '', name, type, owner, guard }) =>
  t.overriddenRule([displayName(name ?? zone), type].filter(Boolean).join(' '), owner ?? guard ?? '');

/**
 * Names each rule, with a button for each kind that is not overridden yet.
 * @param {Override[]} rules
 * @param {string[]} forced the kinds that the user has overridden
 * @param {(kinds: string[], isComplete: boolean) => void} override is called with the new kinds
 */
export function overridesNotice(rules, forced, override) {
  const kinds = [...new Set(rules.map((rule) => rule.kind))];
  const missing = kinds.filter((kind) => !forced.includes(kind));

  const section = (/** @type {string} */ kind) => {
    const isMissing = missing.includes(kind);
    const textOf = (/** @type {Override} */ rule) => (isMissing || isHazard(kind) ? sentence(rule.text) : describe(rule));
    const texts = [...new Set(rules.filter((rule) => rule.kind === kind).map(textOf))];
    const limit = isHazard(kind) ? texts.length : maxListed; // consent covers each harm, so each is shown

    return h(
      'div.rules',
      { key: kind },
      !isMissing && h('b', null, t.overridden[kind]),
      texts.slice(0, limit).map((text) => h('p', null, text)),
      texts.length > limit && h('p', null, t.andMore(texts.length - limit)),
      isMissing &&
        (isHazard(kind) ? isAdmin() : mayOverride()) &&
        h('button.danger', { type: 'button', onclick: () => override([...forced, kind], missing.length === 1) }, t.override[kind]),
    );
  };

  return (
    kinds.length > 0 &&
    h(
      'div.notice',
      { key: 'overrides', tabindex: 0, class: missing.length ? 'stop' : '', role: missing.length ? 'alert' : 'status' },
      missing.length > 0 && h('b', null, t.refused),
      kinds.map(section),
    )
  );
}
