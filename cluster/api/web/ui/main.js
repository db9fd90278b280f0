// The page frame: navigation, routing, keyboard shortcuts and announcements.
import { accessPage, searchAccess } from './access/access.js';
import { loadPermissions } from './access/permission_query.js';
import { accountPage } from './account/account.js';
import { load as loadSessions, reloadAccount } from './account/sessions.js';
import { loadProvider, loadSession, signInPage, signOut } from './account/signin.js';
import * as alerts from './cluster/alerts/alerts.js';
import { backupsPage } from './cluster/backups/backups.js';
import * as delegation from './zones/delegation/delegation.js';
import * as signing from './zones/dnssec/signing.js';
import * as history from './zones/history/history.js';
import { load as loadUnconfirmed, unconfirmedNotices } from './zones/history/pending_changes.js';
import { lookupPage } from './lookup/lookup.js';
import * as members from './cluster/nodes/nodes.js';
import { loadLatest, overviewPage, reloadStepsIfDue } from './cluster/overview/overview.js';
import * as pools from './pools/pools.js';
import { discardEdit, editing, hasInput } from './zones/records/editor.js';
import * as records from './zones/records/records.js';
import { checkIfDue, confirmDiscard, openReview, changeTray } from './zones/review/review.js';
import * as secondaries from './zones/secondaries/secondaries.js';
import * as settings from './zones/settings/settings.js';
import { load as loadAccess } from './shared/access_lists.js';
import { requestCount } from './shared/api.js';
import { subscribe, onChange, replayAfter } from './shared/cluster_status.js';
import { nodeDots, clusterNotices, dialog, pageHeader, notice } from './shared/components.js';
import { previewIfDue } from './shared/confirm_action.js';
import { withoutDot, displayName } from './shared/dns.js';
import { h, paint } from './shared/dom.js';
import { askToDiscard, dialogHasInput, showsSecret } from './shared/drafts.js';
import { icon } from './shared/icons.js';
import { toASCII, asciiIfDifferent } from './shared/idna.js';
import { clearResult } from './shared/last_commit.js';
import { helpLink, zoneLink } from './shared/links.js';
import { LongTable } from './shared/long_table.js';
import { movedNotice } from './shared/other_nodes.js';
import { reloader } from './shared/reloading.js';
import { isAdmin, isRestricted, reloadRights } from './shared/rights.js';
import { afterPending, total as stagedCount } from './shared/staged.js';
import { redrawNow, setRenderer, redraw, showDialog, state } from './shared/state.js';
import { t, userName } from './shared/text.js';
import { parseRRsetName } from './shared/view_records.js';
import { loadZone, loadedIndex, reloadRRsets, zone } from './shared/zone.js';
import * as queryCounts from './cluster/statistics/query_counts.js';
import * as statistics from './cluster/statistics/statistics.js';
import * as views from './views/views.js';
import { zoneActions } from './zones/zone_actions.js';
import { privacyOfOpenZone, reloadStatesIfDue, tabState } from './zones/zone_states.js';
import * as zones from './zones/zones.js';

const pages = [
  ['overview', t.overview],
  ['zones', t.zones],
  ['views', t.views],
  ['history', t.history],
  ['statistics', t.statistics],
  ['lookup', t.lookup],
  ['access', t.access],
  ['nodes', t.nodes],
];
const tabs = [
  ['', t.records],
  ['pools', t.pools],
  ['history', t.history],
  ['queries', t.queriesTab],
  ['dnssec', t.dnssec],
  ['delegation', t.delegation],
  ['secondaries', t.secondaries],
  ['settings', t.settings],
];
const tabPages = new Map([
  ['pools', pools.poolsPage],
  ['history', history.historyPage],
  ['queries', queryCounts.queriesPage],
  ['dnssec', signing.signingPage],
  ['delegation', delegation.delegationPage],
  ['secondaries', secondaries.secondariesPage],
  ['settings', settings.settingsPage],
]);

/** The URL of the page that is shown. */
let shownURL = location.href;

function parseRoute() {
  const [path, find = ''] = location.hash.replace(/^#\/?/, '').split('?');
  const [page = '', named = '', tab = ''] = path.split('/').map(decodeURIComponent);
  const name = named && toASCII(named.replace(/\.?$/, '.'));
  return { page, name, tab, find };
}

/** Whether a form of the open zone has input that is neither staged nor saved. */
const zoneHasInput = () => hasInput() || settings.hasEdits();

/** Follows a link or the browser's history. It asks first if that would lose typed text. */
function followURL() {
  const leavesZone = parseRoute().name !== state.route.zone;
  const leave = () => {
    if (leavesZone) {
      discardEdit();
      settings.discardEdits();
    }
    loadRoute();
  };
  const losesInput = Boolean(state.session) && (dialogHasInput() || (leavesZone && zoneHasInput()));
  askToDiscard(losesInput, leave, () => window.history.pushState(null, '', shownURL));
}

async function loadRoute() {
  if (/^#(link|invite|staged)=/.test(location.hash)) await loadSession();
  const { page, name, tab, find } = parseRoute();
  shownURL = location.href;
  const before = state.route;
  state.route = { page: page || 'overview', zone: name, tab };
  state.dialog = state.typedIn = null;
  if (name !== before.zone || state.route.page !== before.page) clearResult(); // its Undo would refer to another page
  subscribe();
  if (!state.session) return reloadDueData();
  if (state.session.role === 'unready') return redraw();
  if (name && (name !== before.zone || !zone.apex || zone.missing)) {
    records.reset(tab ? '' : decodeURIComponent(find));
    loadZone(name);
  }
  loadPage(find);
  reloadDueData();
  redrawNow();
  scrollTo(0, 0);
  // Later, it would steal the focus from keyboard users.
  /** @type {HTMLElement | null} */ (document.querySelector('h1'))?.focus({ preventScroll: true });
}

/** Loads the data of the current page. @param {string} [find] the query of its URL */
function loadPage(find = '') {
  const { zone: name, tab } = state.route;
  if (isRestricted()) reloadRights();
  if (name && zone.error) loadZone(name);
  if (tab === 'settings') settings.load(name);
  else if (tab === 'dnssec') signing.load(name);
  else if (tab === 'delegation') delegation.load(name);
  else if (tab === 'secondaries') secondaries.load(name);
  else if (state.route.page === 'overview') loadLatest();
  else if (tab === 'pools') pools.load(name);
  else if (tab === 'queries') queryCounts.load(name);
  else if (tab === 'history' || state.route.page === 'history') history.load(name, decodeURIComponent(find));
  else if (state.route.page === 'nodes') members.load();
  else if (state.route.page === 'alerts') alerts.load();
  else if (state.route.page === 'statistics') statistics.load();
  else if (state.route.page === 'access') {
    if (find) searchAccess(decodeURIComponent(find));
    reloadAccess();
    if (isAdmin()) views.load(); // for the form of a rule
  } else if (state.route.page === 'account') reloadAccount();
  else if (state.route.page === 'views') views.loadPage();
  else if (!name) {
    zones.load();
    if (find) zones.searchZones(decodeURIComponent(find));
  }
}

/** Loads all parts of the Access page. */
const reloadAccess = () => Promise.all([loadAccess(), loadSessions(), loadPermissions()]);

/** The function that keeps the data of each page current, and that of each tab of a zone. */
const reloaders = new Map([
  ['overview', reloadStepsIfDue],
  ['zones', zones.reloadIfDue],
  ['statistics', statistics.reloadIfDue],
  ['nodes', members.reloadIfDue],
  ['alerts', alerts.reloadIfDue],
  ['access', reloader(reloadAccess)],
  ['account', reloader(reloadAccount)],
  ['views', reloader(views.reload)],
  ['zone/', records.reloadIfDue],
  ['zone/pools', pools.reloadIfDue],
  ['zone/dnssec', signing.reloadIfDue],
  ['zone/delegation', delegation.reloadIfDue],
  ['zone/secondaries', secondaries.reloadIfDue],
]);

/** Whether the node has failed to respond since the page loaded its data. */
let wasDown = false;

/** Requests the data that changes without an event. Each module has its own interval. */
function reloadDueData() {
  if (state.session === null) loadProvider();

  if (!state.session || state.nodeDown || document.hidden) return;
  if (state.session.role === 'unready') return void reloaders.get('account')?.();

  if (wasDown) loadPage();
  wasDown = false;
  loadUnconfirmed();
  checkIfDue();
  previewIfDue();

  const { page, zone: apex, tab } = state.route;
  if (apex && (zone.missing || !zone.apex)) return;
  if (apex && !isRestricted()) reloadStatesIfDue();
  reloaders.get(apex ? `zone/${tab}` : page)?.();
}

const dueCheckInterval = 250; // ms
setInterval(reloadDueData, dueCheckInterval);

/** Whether a phone shows the serial, the actions and the filters of a zone. Larger screens always do. */
let showsMore = false;

function toggleMore() {
  showsMore = !showsMore;
  redraw();
}

function zonePage() {
  if (zone.missing) {
    return h(
      'div',
      { key: 'missing' },
      pageHeader('', t.noZone(displayName(state.route.zone))),
      h('a.button', { href: '#/zones' }, t.allZones),
    );
  }

  return h(
    'div.zone',
    { key: 'zone', class: showsMore ? '' : 'brief' },
    zoneHeader(),
    zoneTabs(),
    (tabPages.get(state.route.tab) ?? records.recordsPage)(),
  );
}

function zoneHeader() {
  return pageHeader(
    h('span', null, h('a', { href: '#/zones' }, t.zones), asciiIfDifferent(zone.apex) && h('span.mono', null, ` ${withoutDot(zone.apex)}`)),
    displayName(zone.apex),
    h('button.more', { type: 'button', 'aria-expanded': String(showsMore), onclick: toggleMore }, t.more),
    !zone.error &&
      h(
        'dl',
        null,
        privacyOfOpenZone(),
        zone.serial > 0 && h('div', null, h('dt', null, t.serial), h('dd.mono', null, zone.serial)),
        h('div', null, h('dt', null, t.servedBy), h('dd', null, zone.serial || !zone.done ? nodeDots(zone.index) : t.notTransferred)),
      ),
    zoneActions(),
  );
}

function zoneTabs() {
  return h(
    'nav.tabs',
    { 'aria-label': t.tabs },
    tabs
      .filter(([tab]) => !isRestricted() || ['', 'history'].includes(tab))
      .map(([tab, text]) =>
        h(
          'a',
          { key: tab, href: `${zoneLink(zone.apex)}${tab && `/${tab}`}`, 'aria-current': state.route.tab === tab ? 'page' : null },
          text,
          !isRestricted() && tabState(tab, state.route.tab === 'secondaries' ? secondaries.observed() : {}),
        ),
      ),
  );
}

function currentPage() {
  if (state.session?.role === 'unready') return accountPage();
  const { page: name, zone: apex } = state.route;
  document.title = `${apex ? withoutDot(apex) : ((pages.find(([one]) => one === name) ?? [])[1] ?? t.overview)} - ${t.name}`;
  if (apex) return zonePage();
  if (name === 'zones') return zones.zonesPage();
  if (name === 'history') return h('div', { key: 'history' }, pageHeader('', t.history), history.historyPage());
  if (name === 'nodes') return members.nodesPage();
  if (name === 'alerts') return alerts.alertsPage();
  if (name === 'backups') return backupsPage();
  if (name === 'statistics') return statistics.statisticsPage();
  if (name === 'lookup') return lookupPage();
  if (name === 'access') return accessPage();
  if (name === 'views') return views.viewsPage();
  if (name === 'account') return accountPage();
  return overviewPage();
}

/** Whether the navigation offers a page to the signed-in user. @param {string} name */
function mayUse(name) {
  if (name === 'access') return isAdmin();
  return state.session?.role !== 'unready' && !(isRestricted() && ['views', 'statistics', 'nodes'].includes(name));
}

function renderFrame() {
  if (state.session === undefined) return [waitingPage()];
  // The change that has created a secret may have ended the session.
  if (state.session === null) return [signInPage(), showsSecret() && state.dialog?.()];

  return [
    skipLink(),
    navigationRail(state.session),
    h(
      'main',
      { key: 'main', id: 'page' },
      clusterNotices(),
      movedNotice(),
      state.session.role !== 'unready' && unconfirmedNotices(),
      h('div.page', { key: 'page' }, currentPage(), helpLink()),
    ),
    changeTray(),
    state.dialog?.(),
    h('p.sr', { key: 'announcement', 'aria-live': 'polite' }, state.announcement),
  ];
}

/** The page until the node has said whether the user is signed in. */
function waitingPage() {
  const status = state.nodeDown ? notice('stop', t.nodeDown, t.nodeDownHelp) : h('p.sr', null, t.loading);
  return h(
    'main.signin',
    { key: 'wait', id: 'page', 'aria-busy': String(!state.nodeDown) },
    state.nodeDown && h('h1.sr', null, t.name),
    status,
  );
}

/** The link with which keyboard users skip the navigation. */
function skipLink() {
  return h(
    'a.skip',
    {
      key: 'skip',
      href: '#page',
      onclick: (/** @type {Event} */ e) => {
        e.preventDefault(); // the fragment holds the route
        /** @type {HTMLElement | null} */ (document.querySelector('h1'))?.focus();
      },
    },
    t.skip,
  );
}

const askAndSignOut = () => askToDiscard(zoneHasInput(), () => confirmDiscard(signOut));

/** @param {NonNullable<typeof state.session>} session */
function navigationRail(session) {
  const current = (/** @type {string} */ page) => (state.route.page === page ? 'page' : null);
  const links = pages
    .filter(([name]) => mayUse(name))
    .map(([name, text]) => h('a', { key: name, href: `#/${name}`, 'aria-current': current(name) }, icon(name), text));

  const user = h(
    'div.who',
    null,
    h('span', null, userName(session.who), h('small', null, t.at(session.node), session.role === 'read' && `, ${t.readOnly}`)),
    h('a', { key: 'account', href: '#/account', 'aria-current': current('account') }, t.account),
    h('button.quiet', { key: 'out', type: 'button', onclick: askAndSignOut }, t.signOut),
  );

  return h(
    'nav.rail',
    { key: 'rail', 'aria-label': t.navigation },
    h('a.brand', { href: '#/' }, h('img', { src: 'icon.svg', alt: '', width: 28, height: 28 }), t.name),
    links,
    user,
  );
}

/** Other bars stick below the banner. */
function measureBanner() {
  const banner = /** @type {HTMLElement | null} */ (document.querySelector('.banner'));
  document.documentElement.style.setProperty('--banner', `${banner?.offsetHeight ?? 0}px`);
}

function paintAll() {
  wasDown ||= state.nodeDown;
  paint(document.body, renderFrame());
  measureBanner();
  records.measureTable();
  zones.measureTables();
}
setRenderer(paintAll);
for (const [event, whole] of /** @type {[string, boolean][]} */ ([
  ['beforeprint', true],
  ['afterprint', false],
])) {
  addEventListener(event, () => {
    LongTable.printing = whole; // paper does not scroll
    redrawNow();
  });
}

const shortcutsDialog = () =>
  dialog(
    t.keys,
    { key: 'keys' },
    h(
      'dl.keys',
      null,
      t.keysList.map(([key, does]) => h('div', { key }, h('dt', null, h('kbd', null, key)), h('dd', null, does))),
    ),
    h(
      'label.check',
      null,
      h('input', {
        type: 'checkbox',
        checked: !localStorage.getItem('eider.noletters'),
        onchange: (/** @type {any} */ e) => {
          if (e.target.checked) localStorage.removeItem('eider.noletters');
          else localStorage.setItem('eider.noletters', '1');
        },
      }),
      t.letters,
    ),
  );

addEventListener('keydown', (e) => {
  if (!state.session) return;
  if (e.key === 'Enter' && (e.ctrlKey || e.metaKey)) {
    if (e.repeat) return e.preventDefault(); // it would commit the review that it has opened
    const form = /** @type {HTMLFormElement | null} */ (document.getElementById('commit'));
    if (form) form.requestSubmit();
    else if (!state.dialog) openReview();
    e.preventDefault();
    return;
  }
  const typing = e.target instanceof HTMLElement && e.target.matches('input:not([type=checkbox]), select, textarea');
  if (typing || e.ctrlKey || e.metaKey || e.altKey || state.dialog || localStorage.getItem('eider.noletters')) return;
  if (e.key === '/') /** @type {HTMLElement | null} */ (document.querySelector('.search input'))?.focus();
  else if (e.key === 'n' && !editing && document.getElementById('add')) document.getElementById('add')?.click();
  else if (e.key === '?') showDialog(shortcutsDialog);
  else return;
  e.preventDefault();
});

onChange((change) => {
  const { page, zone: apex, tab } = state.route;
  reloadLater('unconfirmed', () => loadUnconfirmed(true));
  if (apex) {
    if (!change || change.zone === zone.apex) onRemoteChange(change);
    if (tab === 'history') reloadLater('history', () => state.route.zone === apex && history.load(apex));
    if (tab === 'dnssec') reloadLater('dnssec', () => state.route.zone === apex && signing.load(apex));
  } else if (page === 'zones') reloadLater('zones', zones.load);
  else if (page === 'overview') reloadLater('latest', loadLatest);
  else if (page === 'history') reloadLater('history', () => !state.route.zone && history.load(''));
});

/** The reloads that wait for the next round, by their subject. @type {Map<string, () => unknown>} */
const dueReloads = new Map();
let isReloading = false;
let nextRound = 0; // on the clock of performance.now()
const minPause = 500; // ms
const maxPause = 5000; // ms
const pausePerRequest = 200; // ms

/**
 * Reloads data once after a series of changes. All reloads share one throttle: the more requests and time a
 * round takes, the later the next one starts.
 * @param {string} what
 * @param {() => unknown} load
 */
async function reloadLater(what, load) {
  dueReloads.set(what, load);
  if (isReloading) return;

  isReloading = true;
  while (dueReloads.size) {
    await sleep(Math.max(minPause, nextRound - performance.now()));
    const loads = [...dueReloads.values()];
    dueReloads.clear();

    const start = performance.now();
    const earlierRequests = requestCount;
    await Promise.race([Promise.allSettled(loads.map(async (call) => call())), sleep(maxPause)]);

    const end = performance.now();
    nextRound = end + Math.min(maxPause, pausePerRequest * (requestCount - earlierRequests) + 4 * (end - start));
  }
  isReloading = false;
}

/** @param {number} ms */
const sleep = (ms) => new Promise((done) => setTimeout(done, ms));

/**
 * RRsets of the open zone that others changed; null if the whole zone must be reloaded.
 * @type {{name: string, type: string}[] | null}
 */
let remoteChanges = [];
/** The log index of the latest of these changes. */
let newestIndex = 0;

/** @param {import('./shared/cluster_status.js').Change} [change] */
function onRemoteChange(change) {
  const sets = change?.start || change?.deleted || change?.more ? null : (change?.rrsets ?? null);
  if (!sets) remoteChanges = null;
  else remoteChanges?.push(...sets.map(parseRRsetName));
  newestIndex = Math.max(newestIndex, change?.index ?? Infinity); // without an argument, changes were missed
  reloadLater('records', () => {
    const [which, index] = [remoteChanges, newestIndex];
    [remoteChanges, newestIndex] = [[], 0];
    // A large change of this page, or another zone is open now.
    if ((!which && index <= zone.index) || state.route.zone !== zone.apex) return;
    if (index < Infinity) zone.index = Math.max(zone.index, index);
    if (!which) return loadZone(zone.apex);
    return reloadRRsets(zone.apex, which).catch(() => loadZone(zone.apex)); // which shows the error
  });
}

addEventListener('hashchange', () => (editing?.busy ? afterPending(followURL) : followURL()));
// The first records were requested without waiting for the stream.
addEventListener('subscribed', async () => replayAfter(await loadedIndex()));
addEventListener('beforeunload', (e) => {
  if (state.session === undefined) return; // the page reloads itself

  // Only this tab has the staged changes, also after the end of the session. A reload looks the same, but keeps them.
  const hasInput = state.session && (dialogHasInput() || zoneHasInput());
  if (hasInput || showsSecret() || stagedCount() > 0) e.preventDefault();
});
addEventListener('reloadpage', () => loadPage());
document.body.replaceChildren();
redraw();
await loadSession();
await loadRoute();
