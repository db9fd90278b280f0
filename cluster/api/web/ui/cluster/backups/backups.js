// The Backups page. Backups are files on the hosts, so it shows the commands for them.
import { isUnreachable, servingNodes } from '../../shared/cluster_status.js';
import { pageHeader, row, table, timeAgo } from '../../shared/components.js';
import { copyLine } from '../../shared/controls.js';
import { h } from '../../shared/dom.js';
import { manualLink } from '../../shared/links.js';
import { isRestricted } from '../../shared/rights.js';
import { t } from '../../shared/text.js';

const words = t.backupsPage;

/** @param {import('../../shared/state.js').NodeStatus} n */
function lastBackup(n) {
  if (n.last_backup) return timeAgo(n.last_backup);
  return isUnreachable(n) ? words.nodeDown : t.noBackup;
}

export function backupsPage() {
  const header = pageHeader(h('a', { href: '#/overview' }, t.overview), words.title);
  if (isRestricted()) return h('div', { key: 'backups' }, header, h('p', null, words.restricted));

  const rows = servingNodes().map((n) => row({ key: n.id }, n.id, lastBackup(n)));

  return h(
    'div',
    { key: 'backups' },
    header,
    h('p.muted', null, words.lastHow),
    table('shares backups', words.title, [t.node, t.lastBackup], rows),
    h(
      'section.access',
      null,
      h('h2', null, words.commands),
      h('p.muted', null, words.how),
      h(
        'dl.copies',
        null,
        copyLine(words.write, 'sudo eider backup eider.backup'),
        copyLine(words.interval, 'sudo eider config set backup.every=6h'),
      ),
      h('div.acts.forms', null, h('a.button', manualLink('recovery.md#automatic-backups'), words.schedule)),
    ),
  );
}
