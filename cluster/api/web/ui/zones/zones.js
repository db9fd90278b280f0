// The Zones page, including the search for records.
import { rightsSection } from '../account/account.js';
import { firstSteps } from '../cluster/overview/first_steps.js';
import { problemsLine, problemsOf } from '../cluster/overview/problems.js';
import { formOf, isOnlyRemovable, settingForms } from './settings/setting_forms.js';
import { loadKeys } from '../shared/access_lists.js';
import { get, download, zonePath } from '../shared/api.js';
import { timeAgo, emptyState, formFooter, tableHead, searchField, dialog, pageHeader, loadError, wrapName } from '../shared/components.js';
import { confirmAction } from '../shared/confirm_action.js';
import { selectControl, switchControl } from '../shared/controls.js';
import { withoutDot, displayName } from '../shared/dns.js';
import { h, memo } from '../shared/dom.js';
import { icon } from '../shared/icons.js';
import { asciiIfDifferent } from '../shared/idna.js';
import { zoneLink } from '../shared/links.js';
import { LongTable, spacer } from '../shared/long_table.js';
import { afterProgress } from '../shared/progress.js';
import { isRestricted } from '../shared/rights.js';
import { searchable } from '../shared/search_text.js';
import { redraw, announce, showDialog, state } from '../shared/state.js';
import { number, relativeTime, t } from '../shared/text.js';
import { list, loadZones } from '../shared/zone_list.js';
import { addRecordToZones } from './add_to_zones.js';
import { deletedZones } from './deleted_zones.js';
import { openNewZone } from './new_zone.js';
import * as everywhere from './record_search.js';
import { deletionText } from './zone_actions.js';
import { filterControls, filtered, loadFiltered, wantsDeleted } from './zone_filter.js';
import { zoneStatus } from './zone_states.js';

/** @typedef {import('../shared/zone_list.js').Zone} Zone */

const longTable = new LongTable(redraw);
addEventListener('scroll', () => longTable.onScroll(), { passive: true });

/** Loads the zones, and repeats the search for records. */
export const load = () => Promise.all([everywhere.refreshResults(), loadZones(), loadFiltered()]);

let timer = 0;

/** Searches zones and records. @param {string} text */
export function searchZones(text) {
  list.find = text;
  clearTimeout(timer);
  timer = setTimeout(() => everywhere.searchRecords(text), 250);
  afterProgress(list.zones.length, redraw);
}

/** The names of the selected zones. */
const picked = new Set();

/** @param {string[]} names @param {boolean} on */
const selectZones = (names, on) =>
  afterProgress(names.length, () => {
    for (const name of names) {
      if (on) picked.add(name);
      else picked.delete(name);
    }
    redraw();
  });

/**
 * A change of all selected zones, with a preview.
 * @param {Zone[]} some
 * @param {Pick<import('../shared/confirm_action.js').Action, 'title' | 'text' | 'button' | 'danger' | 'controls' | 'conflict'>} words
 * @param {(z: Zone) => object} step
 * @param {{back?: () => void, expect?: object[]}} [more] the previous form, and the conditions of the change
 */
const changeZones = (some, words, step, { back, expect } = {}) =>
  confirmAction({
    ...words,
    back,
    about: some.map((z) => z.name),
    method: 'POST',
    path: '/eider/v1/changes',
    body: { toJSON: () => ({ ops: some.map(step), expect }) }, // with the current values of the controls
    preview: true,
    brief: true,
    done: () => {
      picked.clear();
      announce(t.done);
      load();
    },
  });

/** @param {Zone[]} some */
function signZones(some) {
  const choice = { parent: true };
  const controls = () => switchControl(choice, 'parent', t.watchParent);
  const words = { title: t.signTitle(t.zonesCount(some.length)), text: t.signText, button: t.signZones, conflict: t.signingOutdated };
  const step = (/** @type {Zone} */ z) => ({
    do: 'set-zone',
    name: z.name,
    settings: { dnssec: 'on', ...(choice.parent && !z.parent && { parent: 'auto' }) },
  });
  changeZones(some, { ...words, controls }, step, { expect: some.map((z) => ({ zone: z.name, settings: { dnssec: z.unsigning ?? '' } })) });
}

/** @param {Zone[]} some */
function bulkActions(some) {
  const names = () => some.map((z) => z.name);
  const unsigned = some.filter((z) => !z.signed);
  const primaries = () => some.filter((z) => !z.secondary).map((z) => z.name);

  const addRecord = () => addRecordToZones(primaries(), () => picked.clear());
  const exportZones = () => download('/eider/v1/export', { zones: names() }, 'zones.zip').catch((e) => announce(e.message));
  const deleteZones = () =>
    changeZones(
      some,
      { title: t.deleteZone(t.zonesCount(some.length)), text: deletionText(some.length), button: t.delete, danger: true },
      (z) => ({ do: 'delete-zone', name: z.name }),
    );

  return h(
    'div.tools.chosen',
    { key: 'chosen' },
    h('b', { role: 'status' }, t.selected(some.length)),
    h('button', { type: 'button', disabled: !unsigned.length, onclick: () => signZones(unsigned) }, t.signZones),
    h('button', { type: 'button', onclick: addRecord, disabled: some.every((z) => z.secondary) }, t.addRecord),
    h('button', { type: 'button', onclick: () => openSettingForm(some) }, t.settings),
    h('button', { type: 'button', onclick: exportZones }, t.exportZones),
    h('button.danger', { type: 'button', onclick: deleteZones }, t.delete),
    h('button.quiet', { type: 'button', onclick: () => selectZones(names(), false) }, t.clearPicked),
  );
}

/** Asks for a setting and changes it in all selected zones. @param {Zone[]} some */
async function openSettingForm(some) {
  loadKeys();
  const fields = await loadSettingFields(some[0].name);
  const chosen = { key: 'serial' };
  const title = t.setFor(t.zonesCount(some.length));

  const view = () => {
    const field = fields.find((f) => f.key === chosen.key);
    const onsubmit = (/** @type {Event} */ e) => {
      e.preventDefault();
      const value = formOf(chosen.key).format(field?.draft);
      changeZones(
        some,
        { title, text: value ? t.setSetting(chosen.key, value) : t.resetSetting(chosen.key), button: t.save },
        (z) => ({ do: 'set-zone', name: z.name, settings: { [chosen.key]: value } }),
        { back: () => showDialog(view) },
      );
    };

    return dialog(
      title,
      { key: 'setall', focus: 'select' },
      h(
        'form.form',
        { onsubmit },
        selectControl(chosen, 'key', t.setting, Object.fromEntries(fields.map((f) => [f.key, f.texts[0]]))),
        field &&
          h(
            'fieldset',
            { key: field.key },
            h('legend', null, h('small', null, field.texts[1])),
            formOf(field.key).controls(field.draft, t.settingValue),
          ),
        h('p.muted', { key: 'replaces' }, t.replacesSetting),
        formFooter({ error: '', busy: !field }, t.next),
      ),
    );
  };

  showDialog(view);
}

/** An empty draft and the texts of each setting, or none if they cannot be loaded. @param {string} apex */
async function loadSettingFields(apex) {
  const got = await get(`${zonePath(apex)}/settings`).catch(() => ({ settings: [] }));
  return got.settings
    .filter((s) => !isOnlyRemovable(s.key))
    .map(({ key, help }) => ({
      key,
      draft: formOf(key).parse(''),
      texts: (key in settingForms && t.settingTexts[key]) || [key, help ?? ''],
    }));
}

/** @param {Zone} z */
const checkboxCell = (z) =>
  h(
    'td.pick',
    { role: 'cell' },
    state.session?.role === 'admin' &&
      h('input', {
        type: 'checkbox',
        'aria-label': t.select(displayName(z.name)),
        checked: picked.has(z.name),
        onchange: (/** @type {any} */ e) => selectZones([z.name], e.target.checked),
      }),
  );

/** @param {Zone} z @param {number} i */
const row = (z, i) =>
  h(
    'tr.first',
    { key: z.name, role: 'row', 'data-row': i, 'aria-rowindex': i + 2 },
    checkboxCell(z),
    h(
      'th',
      { role: 'rowheader', scope: 'row' },
      h('a', { href: zoneLink(z.name) }, wrapName(displayName(z.name))),
      asciiIfDifferent(z.name) && h('small.mono', null, ` ${withoutDot(z.name)}`),
    ),
    h(
      'td',
      { role: 'cell', title: `${t.serial} ${z.serial}` },
      z.secondary && !z.serial ? t.noneYet : z.records ? [number(z.records), h('span.unit', null, ` ${t.records.toLowerCase()}`)] : '',
    ),
    h('td', { role: 'cell' }, zoneStatus(z)),
    h('td', { role: 'cell' }, z.changed && timeAgo(z.changed)),
  );

/** A row is only described again if it has changed: the page is rendered every second. @param {Zone} z @param {number} i */
function cachedRow(z, i) {
  const problems = problemsOf(z.name).map((p) => p.severity + p.cause);
  const inputs = [i, picked.has(z.name), state.session?.role, z.changed && relativeTime(z.changed), problems.join()];
  return memo(z, inputs, () => row(z, i));
}

/** @param {Zone[]} zones */
function table(zones) {
  const { from, to, above, below } = longTable.visibleRange(zones.length);

  return h(
    'table.list.zones',
    {
      role: 'table',
      'aria-label': t.zones,
      'aria-rowcount': zones.length + 1,
      mounted: (/** @type {HTMLElement} */ el) => (longTable.table = el),
    },
    tableHead(
      [t.colName, t.records, t.status, t.changed],
      state.session?.role === 'admin' &&
        h('input', {
          type: 'checkbox',
          'aria-label': t.selectAll,
          checked: zones.every((z) => picked.has(z.name)),
          onchange: (/** @type {any} */ e) =>
            selectZones(
              zones.map((z) => z.name),
              e.target.checked,
            ),
        }),
    ),
    spacer('above', above),
    h(
      'tbody',
      { key: 'rows', role: 'rowgroup' },
      zones.slice(from, to).map((z, i) => cachedRow(z, from + i)),
    ),
    spacer('below', below),
  );
}

export function measureTables() {
  longTable.measureRows();
  everywhere.measureTable();
}

const newZone = h('button.primary', { type: 'button', id: 'add', onclick: () => openNewZone() }, icon('add'), t.newZone);

/** The problems when the list was loaded. States such as a lagging secondary change without an event. */
let knownProblems = /** @type {string | null} */ (null);

function reloadIfProblemsDiffer() {
  if (!state.cluster) return;
  const current = String((state.cluster.problems ?? []).filter((p) => p.zone).map((p) => p.code + p.zone));
  if (knownProblems !== null && knownProblems !== current) {
    loadZones();
    loadFiltered();
  }
  knownProblems = current;
}

export function reloadIfDue() {
  reloadIfProblemsDiffer();
  everywhere.countMatchesIfDue();
}

export function zonesPage() {
  const q = list.find.trim().toLowerCase().replace(/\.$/, '');
  const { names } = filtered;
  const hasText = (/** @type {string} */ name) => !q || searchable(name).includes(q);
  const some = q || names ? list.zones.filter((z) => (!names || names.has(z.name)) && hasText(z.name)) : list.zones;
  const deleted = !names || wantsDeleted() ? list.deleted.filter((z) => hasText(z.zone)) : [];

  const isComplete = list.done && !filtered.isLoading;
  const hasOtherResults = everywhere.results.hits.length > 0 || Boolean(q && everywhere.results.error);
  const nothing = isComplete && !some.length && !hasOtherResults && !filtered.error;
  const isNarrowed = Boolean(q || names);
  const hasNoMatch = nothing && isNarrowed && !deleted.length;

  const chosen = picked.size ? some.filter((z) => picked.has(z.name)) : [];
  return h(
    'div',
    { key: 'zones' },
    pageHeader('', t.zones),
    loadError(list.error || filtered.error),
    problemsLine(),
    (list.zones.length > 0 || list.deleted.length > 0 || isNarrowed || !list.done) &&
      h(
        'div.tools.zone-tools',
        null,
        searchField(t.zonesFind, list.find, searchZones),
        filterControls(),
        h('p.count', { role: 'status' }, t.zonesCount(wantsDeleted() ? deleted.length : some.length, !isComplete)),
        state.session?.role === 'admin' && (list.zones.length > 0 || !list.done) && newZone,
      ),
    chosen.length > 0 && bulkActions(chosen),
    some.length > 0 && table(some),
    isNarrowed && deletedZones(deleted, true),
    q && everywhere.resultsSection(),
    nothing && !isNarrowed && isRestricted() && rightsSection(),
    nothing && !isNarrowed && !isRestricted() && firstSteps(),
    hasNoMatch && (everywhere.results.done || q.length < 2) && emptyState(t.noZoneFound, ''),
    !isNarrowed && deletedZones(deleted, false),
  );
}
