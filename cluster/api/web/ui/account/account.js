// The Account page: permissions and credentials of the signed-in user.
import { confirmDiscard } from '../zones/review/review.js';
import { notice, row, table, pageHeader } from '../shared/components.js';
import { displayName } from '../shared/dns.js';
import { h } from '../shared/dom.js';
import { zoneLink } from '../shared/links.js';
import { isRestricted, describeRule, zonesOf } from '../shared/rights.js';
import { state } from '../shared/state.js';
import { t, userName } from '../shared/text.js';
import { factorSection } from './second_factor.js';
import { sessions } from './sessions.js';
import { changePassword, hasPassword, signOut } from './signin.js';

/** Lists the access rules of the signed-in user. */
export function rightsSection() {
  const rules = state.session?.may ?? [];
  return h(
    'section.mine',
    { key: 'rights' },
    h('h2', null, t.yourPermissions),
    rules.length > 0 &&
      table(
        '',
        t.yourPermissions,
        [t.zone, t.youMayChange],
        rules.flatMap((r) =>
          zonesOf(r).map((zone) =>
            row(
              { key: `${r.id} ${zone}` },
              /^\*\.?$/.test(zone) ? t.everyZone : h('a', { href: zoneLink(zone) }, displayName(zone)),
              describeRule(r),
            ),
          ),
        ),
      ),
    h('p.muted', null, rules.length ? t.moreRights : t.noAccess, ' ', state.session?.ask, '.'),
  );
}

export function accountPage() {
  const { session: who } = state;
  return h(
    'div',
    { key: 'account' },
    pageHeader(t.account, userName(who?.who ?? ''), h('button', { type: 'button', onclick: () => confirmDiscard(signOut) }, t.signOut)),
    who?.role === 'unready'
      ? notice('', t.needsFactor, t.needsFactorHow)
      : isRestricted()
        ? rightsSection()
        : h('p.muted', { key: 'role' }, t.yourRole[who?.role ?? '']),
    hasPassword() &&
      h(
        'section.mine',
        { key: 'password' },
        h('h2', null, t.password),
        h('button', { type: 'button', onclick: changePassword }, t.changePassword),
      ),
    hasPassword() && factorSection(),
    who?.role !== 'unready' && sessions(false),
  );
}
