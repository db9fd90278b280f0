// The filters of the Zones page. The server applies them, as for `eider zone list`.
import { get } from '../shared/api.js';
import { h } from '../shared/dom.js';
import { isRestricted } from '../shared/rights.js';
import { redraw, state } from '../shared/state.js';
import { capitalize, t } from '../shared/text.js';

/** The parameters of the list of zones. The role `deleted` selects the deleted zones instead. */
const chosen = { role: '', signing: '', problem: '' };

export const filtered = {
  /** The names of the zones that pass the filters; null if there is no filter. */
  names: /** @type {Set<string> | null} */ (null),
  isLoading: false,
  error: '',
};

export const wantsDeleted = () => chosen.role === 'deleted';

let reading = 0;

/** Loads the names of the zones that pass the filters. */
export async function loadFiltered() {
  const mine = ++reading;
  const query = new URLSearchParams(Object.entries(chosen).filter(([, value]) => value));
  if (!query.size || wantsDeleted()) {
    Object.assign(filtered, { names: wantsDeleted() ? new Set() : null, isLoading: false, error: '' });
    return redraw();
  }

  const names = new Set();
  let error = '';
  try {
    let after = '';
    do {
      const got = await get(`/eider/v1/zones?${query}&limit=10000&after=${encodeURIComponent(after)}`);
      for (const z of got.zones) names.add(z.name);
      after = got.next ?? '';
    } while (after && mine === reading);
  } catch (e) {
    names.clear();
    error = /** @type {Error} */ (e).message;
  }

  if (mine === reading) Object.assign(filtered, { names, isLoading: false, error });
  redraw();
}

/** @param {Partial<typeof chosen>} change */
function choose(change) {
  Object.assign(chosen, change);
  // The zones of the previous filter must not be selected for a change in the meantime.
  Object.assign(filtered, { names: new Set(), isLoading: true });
  loadFiltered();
  redraw();
}

/** @param {keyof typeof chosen} name @param {string[][]} options each with its value and its text */
const filterSelect = (name, options) =>
  h(
    'label.filter',
    { key: name },
    h('span.sr', null, t.zoneFilters[name]),
    h(
      'select',
      {
        name,
        value: chosen[name],
        disabled: name !== 'role' && wantsDeleted(),
        onchange: (/** @type {any} */ e) => choose({ [name]: e.target.value }),
      },
      options.map(([value, text]) => h('option', { key: value, value }, text)),
    ),
  );

/** The codes of the current problems with zones, and the chosen one. */
function problemCodes() {
  const codes = (state.cluster?.problems ?? []).filter((p) => p.zone || p.code === 'keys_stolen').map((p) => p.code);
  return [...new Set([...codes, chosen.problem])].filter(Boolean).sort();
}

export function filterControls() {
  const roles = Object.entries(t.zoneRoles).filter(([role]) => role !== 'deleted' || !isRestricted());
  const problems = problemCodes().map((code) => [code, capitalize(code.replaceAll('_', ' '))]);
  return [
    filterSelect('role', roles),
    filterSelect('signing', Object.entries(t.zoneSignings)),
    problems.length > 0 && filterSelect('problem', [['', t.anyHealth], ...problems]),
  ];
}
