// The less common options in the form of an access rule. An option that the rule has is always shown.
import { anyClient } from '../shared/access_lists.js';
import { formField, formSelect } from '../shared/components.js';
import { switchControl } from '../shared/controls.js';
import { splitList, withoutDot } from '../shared/dns.js';
import { t } from '../shared/text.js';
import { list } from '../views/views.js';

/** @typedef {API['AccessRule']} Rule @typedef {Record<string, string>} Fields */

/** The options that the form can only keep or remove. */
const switches = /** @type {const} */ (['tls', 'hidden', 'members', 'replace_ptr']);

/** The values of the fields for a rule. @param {Rule} rule @returns {Fields} */
export const optionValues = (rule) => ({
  view: rule.view ?? '',
  except_keys: rule.except_keys?.map(withoutDot).join(', ') ?? '',
  ...Object.fromEntries(switches.map((name) => [name, rule[name] ? 'on' : ''])),
});

/** The members of the rule for the values of the fields. @param {Fields} fields */
export const optionMembers = (fields) => ({
  ...(fields.view && { view: fields.view }),
  ...(fields.except_keys.trim() && { except_keys: splitList(fields.except_keys) }),
  ...Object.fromEntries(switches.filter((name) => fields[name]).map((name) => [name, true])),
});

/** @param {Fields} fields @param {Rule} [edited] */
export function optionFields(fields, edited) {
  const views = [...new Set([...list.views.map((v) => v.name), edited?.view ?? ''])].filter(Boolean);
  const offersKeys = fields.who === anyClient || Boolean(fields.except_keys || edited?.except_keys);

  return [
    offersKeys && formField(fields, 'except_keys', t.exceptedKeys, t.exceptedKeysHow),
    views.length > 0 && formSelect(fields, 'view', t.ruleView, [['', t.ruleHasNoView], ...views.map((name) => [name, name])]),
    ...switches.filter((name) => edited?.[name]).map((name) => switchControl(fields, name, t.ruleSwitches[name])),
  ];
}
