// What a dry run says that a change will do, in a form that can be compared with a later dry run.
// Serials, the ends of leases and generated records are omitted: they vary while nobody changes anything.
import { Failure } from './api.js';
import { isHazard } from './overrides.js';

/** @param {API['Warning'] & {kind?: string}} item a side effect, a warning or an override @param {unknown[]} more */
const identify = ({ kind, zone, name, type }, ...more) => JSON.stringify([kind, zone, name, type, ...more]);

/** The owners, guards and harms that a change overrides. @param {import('./overrides.js').Override[]} [rules] */
export const overridesOf = (rules = []) =>
  JSON.stringify(rules.map((rule) => identify(rule, rule.owner, rule.guard, isHazard(rule.kind) && rule.text)).sort());

/** The side effects, warnings and overrides of a change. @param {Partial<API['changesDone']>} got the response to a dry run */
export function consequencesOf(got) {
  const { effects, warnings } = got;
  return JSON.stringify([
    (effects ?? []).flatMap((e) => (e.kind === 'generated' ? [] : identify(e, e.record))).sort(),
    (warnings ?? []).map((w) => identify(w, w.text)).sort(),
    overridesOf(got.overrides),
    got.retained_seconds,
  ]);
}

/** Whether a request failed because of a change of another user. @param {unknown} e */
export const isOutdated = (e) => e instanceof Failure && ['precondition_failed', 'exists'].includes(e.body?.error_code ?? '');
