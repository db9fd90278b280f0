// The Access page: tokens, users, TSIG keys, access rules and sessions.
import { sessions } from '../account/sessions.js';
import { kinds, lists, load, rulePath, subjectOf } from '../shared/access_lists.js';
import { emptyState, row, table, pageHeader, loadError, searchField } from '../shared/components.js';
import { confirmAction } from '../shared/confirm_action.js';
import { withoutDot, displayName } from '../shared/dns.js';
import { h } from '../shared/dom.js';
import { icon } from '../shared/icons.js';
import { menu } from '../shared/menu.js';
import { zonesOf } from '../shared/rights.js';
import { searchable } from '../shared/search_text.js';
import { redraw, announce, state } from '../shared/state.js';
import { capitalize, formatDate, t, formatTime } from '../shared/text.js';
import { list as zoneList, loadZones } from '../shared/zone_list.js';
import { confirmDisconnect, openConnect } from './connect.js';
import { openCreate, openEditRule, openForm, showKey } from './create_access.js';
import { permissionForm } from './permission_query.js';
import { ruleLimits, rulePermission, ruleSubject } from './rule_text.js';
import { openRoleForm } from './user_role.js';

/**
 * @typedef {API['Token']} Token
 * @typedef {API['Person']} User
 * @typedef {API['KeyInfo']} Key
 * @typedef {API['AccessRule']} Rule
 * @typedef {import('../shared/dom.js').Kid} Kid
 */

/** @typedef {import('../shared/access_lists.js').Kind} Kind */

/** @param {string} title @param {string} text @param {string} path */
const confirmRemoval = (title, text, path) =>
  confirmAction({
    title,
    text,
    button: t.removeButton,
    danger: true,
    method: 'DELETE',
    path,
    preview: true,
    brief: true,
    done: () => {
      announce(t.done);
      load();
    },
  });

/** @param {Kind} kind @param {string | number} id @param {string} name @param {any} entry as its row shows it */
function remove(kind, id, name, entry) {
  if (kind === 'rules') load(); // replaces a stale row
  confirmRemoval(t.removeOne(name), t.removeText[kind], kind === 'rules' ? rulePath(entry) : `/eider/v1/${kind}/${encodeURIComponent(id)}`);
}

/** @param {string} name */
const removeFactor = (name) =>
  confirmRemoval(t.forgetFactor(name), t.forgetFactorHow, `/eider/v1/people/${encodeURIComponent(name)}/factor`);

/** @param {Rule} r */
const searchText = (r) => searchable(`${ruleSubject(r)} ${r.owner} ${zonesOf(r).join(' ')} ${t.ruleNumber(r.id ?? 0).toLowerCase()}`);

const maxRows = 100; // of each list; the search finds the others
const maxZones = 3; // of a rule
let search = '';

/** Shows only the entries that match a name or a zone. @param {string} text */
export function searchAccess(text) {
  if (!search) loadZones();
  search = text;
  redraw();
}

/** The zones of a rule as text, starting with those that match the search. @param {Rule} r */
function ruleZone(r) {
  const zones = zonesOf(r).toSorted((a, b) => Number(b.includes(search.toLowerCase())) - Number(a.includes(search.toLowerCase())));
  const name = (/** @type {string} */ zone) => (r.members ? t.withMembers(displayName(zone)) : displayName(zone));
  const text = (/** @type {string[]} */ list) => list.map((zone) => (/^\*\.?$/.test(zone) ? t.everyZone : name(zone))).join(', ');
  if (zones.length <= maxZones) return text(zones);
  return h('details', null, h('summary', null, text(zones.slice(0, 1)), t.otherZonesOfRule(zones.length - 1)), text(zones.slice(1)));
}

/** @param {Token} x */
const tokenValidity = (x) => (!x.expires ? t.noExpiry : new Date(x.expires) < new Date() ? t.isExpired : t.until(formatDate(x.expires)));

/** @param {Token} x */
const previousSecret = ({ previous_expires: end }) =>
  end && new Date(end) > new Date() && h('small.annotation', null, t.previousSecret(formatTime(end)));

/** An item of the menu of a row. @param {string} text @param {string} title also names the row @param {() => void} onclick */
const menuItem = (text, title, onclick) => h('button', { key: text, type: 'button', title, onclick }, text);

/**
 * The columns of each list between the permissions and the actions, with their cells and the actions that only this list has.
 * @type {Record<Kind, {columns: string[], row: (x: any) => {cells: (Kid | Kid[])[], more?: Kid | Kid[]}}>}
 */
const listColumns = {
  tokens: {
    columns: [t.valid],
    row: (/** @type {Token} */ x) => ({
      cells: [[tokenValidity(x), previousSecret(x)]],
      more: menuItem(t.addKind.rotate, t.rotateToken(x.name), () => openCreate('rotate', x.name)),
    }),
  },
  people: {
    columns: [t.password],
    row: (/** @type {User} */ x) => ({
      cells: [[x.password ? t.isSet : x.invited ? t.invited(formatDate(x.invited)) : t.notSet, x.factor && t.withFactor]],
      more: [
        menuItem(t.addKind.reset, t.reset(x.name), () => openCreate('reset', x.name)),
        menuItem(t.changeRole, t.changeRoleOf(x.name), () => openRoleForm(x, load)),
        x.factor && menuItem(t.menuItems.forgetFactor, t.forgetFactor(x.name), () => removeFactor(x.name)),
      ],
    }),
  },
  keys: {
    columns: [],
    row: (/** @type {Key} */ x) => ({
      cells: [],
      more: menuItem(t.menuItems.showSecret, t.showSecret(withoutDot(x.name)), () => showKey(x.name)),
    }),
  },
  rules: { columns: [], row: () => ({ cells: [] }) },
};

/** The subject that the rules of a credential have. @param {Kind} kind @param {{name: string}} x */
const subjectFor = (kind, x) => `${{ tokens: 'token', people: 'person', keys: 'key', rules: '' }[kind]} ${x.name}`;

/** The rules of each credential by its subject, and the other rules under "". */
function groupRules() {
  /** @type {Map<string, Rule[]>} */
  const groups = new Map([['', []]]);
  for (const kind of /** @type {const} */ (['tokens', 'people', 'keys'])) for (const x of lists[kind]) groups.set(subjectFor(kind, x), []);
  for (const r of lists.rules) (groups.get(subjectOf(r)) ?? groups.get(''))?.push(r);
  return groups;
}

/** @param {{role?: string}} x a credential */
const dependsOnRules = (x) => !x.role || x.role === 'rules';

/** A rule in the row of its client, with the number by which the menu names it. @param {Rule} r @param {Kid[]} conditions */
function ruleLine(r, conditions) {
  const dormancy = r.dormant && t.dormantIn(r.dormant.map((zone) => displayName(zone)).join(', '));
  const details = [...conditions, ...ruleLimits(r), dormancy].filter(Boolean).join(', ');
  return h(
    'div.rule',
    { key: r.id },
    h('div', null, t.mayIn(rulePermission(r)), ruleZone(r), details && h('span.muted', null, ` (${details})`)),
    h('small.muted', null, t.ruleNumber(r.id ?? 0)),
  );
}

/** The menu items for the rules of a row. @param {Rule[]} rules @param {string} client */
const ruleItems = (rules, client) =>
  rules.flatMap((r) => {
    const id = r.id ?? 0;
    const name = t.ruleOf(id, client);
    return [
      menuItem(t.editRule(id), t.editRule(id), () => openEditRule(r)),
      menuItem(t.removeRuleNumber(id), t.remove(name), () => remove('rules', '', name, r)),
    ];
  });

/** The only control of a row. @param {Kind} kind @param {string} name @param {...(Kid | Kid[])} items */
const rowMenu = (kind, name, ...items) =>
  h('div.row-menu', null, menu(`menu-${kind}-${encodeURIComponent(name)}`, { class: 'quiet', 'aria-label': t.actionsFor(name) }, ...items));

/**
 * @param {Kind} kind
 * @param {{name: string} & Partial<Token & User & Key>} x a credential
 * @param {Rule[]} rules those to show
 * @param {boolean} isUseless
 */
function credentialRow(kind, x, rules, isUseless) {
  const name = kind === 'keys' ? withoutDot(x.name) : x.name;
  const { cells, more } = listColumns[kind].row(x);
  const canDisconnect = kind !== 'rules' && dependsOnRules(x) && rules.length > 0;
  const permissions = [
    isUseless ? h('span.badge.off', null, t.noPermissions) : x.role && !dependsOnRules(x) && capitalize(t.roles[x.role] ?? x.role),
    ...rules.map((r) => ruleLine(r, [r.prefixes?.join(', '), r.tls && t.overTLS, !dependsOnRules(x) && t.ruleHasNoEffect])),
    x.settings ? h('div', null, t.usedBySettings(x.settings)) : null,
  ];
  const actions = rowMenu(
    kind,
    name,
    more,
    dependsOnRules(x) && menuItem(t.menuItems.addRule, t.addRuleFor(name), () => openForm('rules', { who: subjectFor(kind, x) })),
    ruleItems(rules, name),
    canDisconnect && menuItem(t.disconnect, t.disconnectOne(name), () => confirmDisconnect(kind, name, load)),
    menuItem(t.removeButton, t.remove(name), () => remove(kind, x.name, name, x)),
  );
  return row({ key: x.name }, name, permissions, ...cells, actions);
}

/** @param {Kind} kind @param {Map<string, Rule[]>} groups */
function section(kind, groups) {
  const text = search.trim().toLowerCase();
  const findsZone = text && zoneList.zones.some((z) => searchable(z.name).includes(text));
  const matches = (/** @type {Rule} */ r) => !text || searchText(r).includes(text) || (findsZone && (r.zone === '*.' || r.members));

  const others = groups.get('') ?? [];
  /** @type {any[]} */
  const all = kind === 'rules' ? [...Map.groupBy(others, ruleSubject)].map(([name, rules]) => ({ name, rules })) : lists[kind];
  /** @returns {Rule[]} */
  const rulesOf = (/** @type {any} */ x) => (x.rules ?? groups.get(subjectFor(kind, x)) ?? []).filter(matches);

  const hasRuleForHosts = kind === 'tokens' && others.some((r) => r.token === '*');
  const isUseless = (/** @type {any} */ x) =>
    dependsOnRules(x) && !x.settings && groups.get(subjectFor(kind, x))?.length === 0 && !(hasRuleForHosts && x.name.includes('.'));

  const found = text ? all.filter((x) => searchable(x.name).includes(text) || rulesOf(x).length) : all;
  const shown = found.slice(0, maxRows);

  const columns = kind === 'rules' ? [t.appliesTo, t.may, t.colActions] : [t.colName, t.may, ...listColumns[kind].columns, t.colActions];
  const rowOf = (/** @type {any} */ x) =>
    kind === 'rules'
      ? row(
          { key: x.name },
          x.name,
          rulesOf(x).map((r) => ruleLine(r, [r.token && r.token !== '*' && t.tokenMissing])),
          rowMenu(kind, x.name, ruleItems(rulesOf(x), x.name)),
        )
      : credentialRow(kind, x, rulesOf(x), isUseless(x));

  return h(
    'section.access.credentials',
    { key: kind },
    h(
      'div.tools',
      null,
      h('h2', null, t.kinds[kind]),
      h(
        'p.count',
        null,
        t.kindsHow[kind],
        !all.length && `; ${t.noneYet}`,
        shown.length < all.length && t.partOfList(shown.length, all.length),
      ),
      h('button', { type: 'button', onclick: () => openCreate(kind) }, icon('add'), t.addKind[kind]),
    ),
    shown.length > 0 && table('', t.kinds[kind], columns, shown.map(rowOf)),
  );
}

export function accessPage() {
  if (state.session?.role !== 'admin')
    return h('div', { key: 'access' }, pageHeader('', t.access), emptyState(t.administratorsOnly, t.administratorsOnlyHelp));
  const groups = groupRules();
  return h(
    'div',
    { key: 'access' },
    pageHeader(
      '',
      t.access,
      (search || kinds.some((kind) => lists[kind].length > 10)) && searchField(t.searchAccess, search, searchAccess),
      h('button.primary', { key: 'connect', type: 'button', onclick: () => openConnect() }, t.connectClient),
    ),
    loadError(lists.error),
    permissionForm(),
    lists.done && kinds.map((kind) => section(kind, groups)),
    sessions(true),
  );
}
