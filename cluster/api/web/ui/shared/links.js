// Links to zones and to the manual.
import { h } from './dom.js';
import { icon } from './icons.js';
import { state } from './state.js';
import { t } from './text.js';

/** @param {string} apex */
export const zoneLink = (apex) => `#/zones/${encodeURIComponent(apex)}`;

const manual = 'manual/';

/** The section of the manual for each page, and for each tab of a zone. @type {Record<string, string>} */
const sections = {
  overview: 'monitoring.md',
  zones: 'zones.md',
  views: 'views.md',
  history: 'history.md',
  statistics: 'monitoring.md#query-statistics',
  lookup: 'monitoring.md#lookup',
  access: 'access.md',
  nodes: 'members.md',
  alerts: 'alerts.md',
  backups: 'recovery.md',
  account: 'access.md#users',
  'zone/': 'web.md#change-records',
  'zone/pools': 'views.md#failover-and-alias',
  'zone/history': 'web.md#undo-changes',
  'zone/queries': 'monitoring.md#watch-queries',
  'zone/dnssec': 'dnssec.md',
  'zone/delegation': 'zones.md#delegation',
  'zone/secondaries': 'secondaries.md',
  'zone/settings': 'reference/zone-settings.md',
};

/** The attributes of a link that opens the manual in a new tab. @param {string} section */
export const manualLink = (section) => ({ href: manual + section, target: '_blank', rel: 'noreferrer' });

/** The link to the manual for the current page. */
export function helpLink() {
  const { page, zone, tab } = state.route;
  return h(
    'a.help',
    { key: 'help', title: t.helpHow, ...manualLink(sections[zone ? `zone/${tab}` : page] ?? 'web.md') },
    icon('help'),
    t.help,
  );
}
