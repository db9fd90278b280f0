// The Views page.
import { get } from '../shared/api.js';
import { emptyState, formField, formFooter, row, dialog, table, iconButton, pageHeader, loadError } from '../shared/components.js';
import { confirmAction, submitAction } from '../shared/confirm_action.js';
import { isOutdated } from '../shared/consequences.js';
import { parsePrefixes, isInvalidPrefix } from '../shared/dns.js';
import { h } from '../shared/dom.js';
import { icon } from '../shared/icons.js';
import { isAdmin, isRestricted } from '../shared/rights.js';
import { redraw, announce, showDialog } from '../shared/state.js';
import { t } from '../shared/text.js';
import * as places from './countries.js';
import { explainForm, loadExplanation } from './explain.js';
import * as countrymap from './geoip.js';

/**
 * A view from the server. It may have fields that this page does not know.
 * @typedef {API['CountedView']} View
 */

export const list = { views: /** @type {View[]} */ ([]), done: false, error: '' };

/** Loads the list of views, which forms on other pages also offer. */
export async function load() {
  if (isRestricted()) return; // restricted users cannot list views
  try {
    Object.assign(list, { views: await get('/eider/v1/views'), done: true, error: '' });
  } catch (e) {
    list.error = /** @type {Error} */ (e).message;
  }
  redraw();
}

/** Loads the list, and the answer that depends on it. */
export const reload = () => Promise.all([load(), loadExplanation()]);

/** Loads all data of the page. */
export async function loadPage() {
  if (isRestricted()) return;
  const [error] = await Promise.all([countrymap.load().catch((e) => e.message), reload()]);
  list.error ||= error ?? '';
  redraw();
}

const form = {
  was: /** @type {View | null} */ (null),
  name: '',
  prefixes: '',
  keys: '',
  countries: '',
  continents: /** @type {string[]} */ ([]),
  at: '',
  error: '',
  busy: false,
};

/** The values of the fields for the clients of a view. @param {View | null} v */
const clientFields = (v) => ({
  prefixes: (v?.prefixes ?? []).join('\n'),
  keys: (v?.keys ?? []).join('\n'),
  countries: places.formatCountries(v?.countries ?? []),
  continents: v?.continents ?? [],
});

/** Opens the form for a view. @param {string} [name] default: a new view */
async function openForm(name) {
  await load(); // an outdated version would be a conflict
  const was = list.views.find((v) => v.name === name) ?? null;
  Object.assign(form, { ...clientFields(was), was, name: name ?? '', at: '', error: '', busy: false });
  showDialog(viewDialog);
}

/** Bases the form on the view as another user has left it. The fields that this user has not changed get its values. */
async function showConflict() {
  await load();
  if (!form.was) return showError('name', t.viewExists);

  const current = list.views.find((v) => v.name === form.name) ?? null;
  const [before, after] = [clientFields(form.was), clientFields(current ?? form.was)];
  for (const name of /** @type {const} */ (['prefixes', 'keys', 'countries', 'continents'])) {
    if (String(form[name]) === String(before[name])) Object.assign(form, { [name]: after[name] });
  }

  form.was = current;
  showError('', current ? t.viewChanged([...(current.prefixes ?? []), ...namedClients(current)].join(', ')) : t.viewRemoved);
}

/** @param {string} at name of the field; empty for a general error @param {string} error */
function showError(at, error) {
  Object.assign(form, { busy: false, at, error });
  redraw();
  /** @type {HTMLElement | null} */ (document.querySelector(`dialog [name="${at}"]`))?.focus();
}

/** @param {Event} event */
async function save(event) {
  event.preventDefault();
  const name = form.name.trim();

  if (!/^[a-z0-9](?:[a-z0-9_-]{0,30}[a-z0-9])?$/.test(name)) return showError('name', t.viewNameWrong);

  const none = parsePrefixes(form.prefixes).find(isInvalidPrefix);
  if (none) return showError('prefixes', t.noPrefix(none));

  const countries = places.parseCountries(form.countries, form.was?.countries);
  if (countries.none) return showError('countries', t.noCountry(countries.none));

  Object.assign(form, { busy: true, at: '', error: '' });
  redraw();
  const body = {
    ...form.was,
    name,
    prefixes: parsePrefixes(form.prefixes),
    keys: form.keys.split(/[\s,]+/).filter(Boolean),
    countries: countries.codes,
    continents: form.continents,
    expect: form.was ?? {},
  };
  const done = () => {
    announce(t.saved);
    reload();
  };
  try {
    await submitAction({ title: formTitle(), button: formButton(), method: 'POST', path: '/eider/v1/views', body, done });
  } catch (e) {
    if (isOutdated(e)) return showConflict();
    const { field, message } = /** @type {import('../shared/api.js').Failure} */ (e);
    return showError(field, places.withPlaceNames(message));
  }

  form.busy = false;
  redraw();
}

/** The fields for countries and continents. */
const placeFields = () => [
  formField(form, 'countries', t.countries, t.countriesHow, { list: 'countries', placeholder: places.formatCountries(['DE', 'AT', 'CH']) }),
  h(
    'datalist',
    { key: 'countries', id: 'countries' },
    places.suggestCountries(form.countries, countrymap.geoip.now?.countries).map((value) => h('option', { key: value, value })),
  ),
  h(
    'fieldset.continents',
    { key: 'continents' },
    h('legend', null, h('b', null, t.continents), h('small', null, t.continentsHow)),
    Object.keys(t.continentNames).map(continentCheckbox),
    form.at === 'continents' && h('small.bad', { key: 'bad', role: 'alert' }, form.error),
  ),
  countrymap.geoip.now === null &&
    (form.countries.trim() || form.continents.length > 0) &&
    h('p.checked', { key: 'nomap', role: 'status' }, t.noGeoIPHelp),
];

/** @param {string} code */
function continentCheckbox(code) {
  const onchange = (/** @type {any} */ e) => {
    form.continents = e.target.checked ? [...form.continents, code] : form.continents.filter((one) => one !== code);
    if (form.at === 'continents') Object.assign(form, { at: '', error: '' });
    redraw();
  };

  return h(
    'label.check',
    { key: code },
    h('input', {
      type: 'checkbox',
      name: 'continents',
      checked: form.continents.includes(code),
      'aria-invalid': form.at === 'continents' ? 'true' : null,
      onchange,
    }),
    places.continentName(code),
  );
}

const formTitle = () => (form.was ? t.changeView(form.was.name) : t.addView);
const formButton = () => (form.was ? t.saveView : t.addView);

const viewDialog = () =>
  dialog(
    formTitle(),
    { key: 'view', focus: form.was ? 'textarea' : 'input' },
    h(
      'form.form',
      { onsubmit: save },
      !form.was && formField(form, 'name', t.colName, t.viewName, { required: true, placeholder: 'office' }),
      formField(form, 'prefixes', t.prefixes, t.prefixesHow, { rows: 4, placeholder: '10.0.0.0/8\n2001:db8:5::/48' }),
      placeFields(),
      formField(form, 'keys', t.viewKeys, t.viewKeysHow, { rows: 2, placeholder: 'partner' }),
      formFooter(form, formButton()),
    ),
  );

/** @param {string} name */
const remove = (name) =>
  confirmAction({
    title: t.removeOne(t.inView(name)),
    text: t.removeView,
    button: t.removeButton,
    danger: true,
    method: 'DELETE',
    path: `/eider/v1/views/${encodeURIComponent(name)}`,
    preview: true,
    brief: true,
    done: () => {
      announce(t.done);
      reload();
    },
  });

/** The names of the countries and continents of a view. @param {View} v */
const viewPlaces = (v) => [
  ...places.sortNames((v.countries ?? []).map(places.countryName)),
  ...(v.continents ?? []).map(places.continentName),
];

/** The clients of a view, except for its prefixes. @param {View} v */
const namedClients = (v) => [...viewPlaces(v), ...(v.keys ?? []).map((key) => t.viewKey(key))];

/** @param {View} v */
const viewRow = (v) =>
  row(
    { key: v.name },
    v.name,
    [
      v.prefixes?.length && h('span.mono', null, v.prefixes.join(' ')),
      v.prefixes?.length && namedClients(v).length > 0 && ', ',
      namedClients(v).join(', '),
    ],
    [
      h('span.unit', null, `${t.ownRecords} `),
      v.names ? h('a', { href: `#/zones?${encodeURIComponent(`@${v.name}`)}` }, t.ownNames(v.names)) : t.noneYet,
    ],
    ...(isAdmin()
      ? [
          h(
            'div.do',
            null,
            iconButton('edit', t.changeView(v.name), () => openForm(v.name), { key: 'edit' }),
            iconButton('remove', t.removeOne(t.inView(v.name)), () => remove(v.name), { key: 'remove' }),
          ),
        ]
      : []),
  );

export function viewsPage() {
  const placed = list.views.filter((v) => viewPlaces(v).length).map((v) => v.name);
  if (isRestricted())
    return h('div', { key: 'views' }, pageHeader('', t.views), emptyState(t.administratorsOnly, t.administratorsOnlyHelp));
  const add = isAdmin() && h('button', { type: 'button', id: 'add', onclick: () => openForm() }, icon('add'), t.addView);
  return h(
    'div',
    { key: 'views' },
    pageHeader('', t.views, list.views.length > 0 && add),
    loadError(list.error),
    countrymap.missingNotice(placed),
    explainForm(),
    list.views.length > 0 &&
      h(
        'section.access',
        { key: 'list' },
        table('views', t.views, [t.colName, t.clients, t.ownRecords, ...(isAdmin() ? [t.colActions] : [])], list.views.map(viewRow)),
      ),
    (countrymap.geoip.now || (list.views.length > 0 && !placed.length)) && countrymap.geoipSection(),
    list.done && !list.views.length && emptyState(t.noViews, t.noViewsHow, add),
  );
}
