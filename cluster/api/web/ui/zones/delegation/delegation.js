// The Delegation tab of a zone: what to enter at the registrar, and the verification of the result.
import { get, zonePath } from '../../shared/api.js';
import { loadError, notice } from '../../shared/components.js';
import { copyLine, shellWord } from '../../shared/controls.js';
import { isInZone, withoutDot } from '../../shared/dns.js';
import { h } from '../../shared/dom.js';
import { zoneLink } from '../../shared/links.js';
import { isAdmin } from '../../shared/rights.js';
import { redraw } from '../../shared/state.js';
import { formatTime, t } from '../../shared/text.js';
import { findPosition, zone } from '../../shared/zone.js';
import { verdictKey, verdictNotice } from '../parent_verdict.js';
import { loadStates } from '../zone_states.js';

const reloadInterval = 10_000; // ms; the DS record becomes ready without an event

const view = { zone: '', read: 0, signing: /** @type {import('../dnssec/signing.js').Signing | null} */ (null), error: '' };

/**
 * @typedef {API['DelegationReport']} Report
 */

/** `verdict` identifies what the cluster concluded after the report; it is empty until that is known. */
const verification = { zone: '', busy: false, time: 0, error: '', verdict: '', report: /** @type {Report | null} */ (null) };

/** Compares the zone with its parent zone. It runs only on request, since it queries other servers. */
async function verify() {
  const { apex } = zone;
  if (verification.busy && verification.zone === apex) return;
  Object.assign(verification, { zone: apex, busy: true, error: '', report: null });
  redraw();
  const result = await get(`${zonePath(apex)}/delegation`).then(
    (report) => ({ report }),
    (e) => ({ error: e.message }),
  );
  if (verification.zone === apex) Object.assign(verification, result, { busy: false, time: Date.now(), verdict: '' });
  loadStates();
  if (view.zone === apex) load(apex);
  redraw();
}

function verificationResult() {
  const { report, busy, error } = verification;
  if (verification.zone !== zone.apex) return [];
  if (!report) return [busy ? h('p.muted', null, t.verifying) : loadError(error, verify)];
  return [
    notice(
      { ok: 'good', error: 'stop' }[report.status] ?? '',
      t.delegationResults[report.status],
      t.verifiedAt(formatTime(verification.time)),
    ),
    h(
      'ul.steps.verified',
      null,
      report.checks.map((c) =>
        h(
          'li',
          { key: c.subject, class: c.status },
          h('b', null, t.delegationStatuses[c.status]),
          h('p', null, h('strong', null, t.delegationSubjects[c.subject], ': '), c.text, '.'),
        ),
      ),
    ),
    ...report.servers.filter((s) => s.error).map((s) => h('p.muted.forms', null, t.parentServerFailed(withoutDot(s.name), s.error ?? ''))),
  ];
}

let currentLoad = 0;

/** @param {string} apex */
export async function load(apex) {
  const mine = ++currentLoad;
  if (view.zone !== apex) Object.assign(view, { zone: apex, signing: null, error: '' });
  view.read = Date.now();

  try {
    const [signing, { states }] = await Promise.all([get(`${zonePath(apex)}/dnssec`), get(`${zonePath(apex)}?states=1`)]);
    if (view.zone === apex) Object.assign(view, { signing, error: '' });
    if (mine === currentLoad && verification.zone === apex) dropOutdatedReport(verdictKey(signing) + states?.delegation?.state);
  } catch (e) {
    if (view.zone === apex) view.error = /** @type {Error} */ (e).message;
  }
  redraw();
}

/** Removes the last report once the cluster has come to another conclusion. @param {string} verdict */
function dropOutdatedReport(verdict) {
  if (!verification.report) return;
  verification.verdict ||= verdict;
  if (verification.verdict !== verdict) verification.report = null;
}

export function reloadIfDue() {
  if (view.zone && Date.now() - view.read > reloadInterval) load(view.zone);
}

/** The committed records of an RRset. @param {string} name @param {string} type */
function recordsOf(name, type) {
  const at = findPosition(zone.sets, { name, type });
  return at.there ? zone.sets[at.index].records : [];
}

/** @param {string} title @param {...(import('../../shared/dom.js').Kid | import('../../shared/dom.js').Kid[])} kids */
const step = (title, ...kids) => h('section', { key: title }, h('h2', null, title), ...kids);

/** @param {import('../dnssec/signing.js').Signing} z */
function dsStep(z) {
  const isReady = Boolean(z.ds?.length) && !z.early && z.state === 'signed';
  const href = `${zoneLink(zone.apex)}/dnssec`;

  let advice = z.verdict === 'matches' ? '' : t.delegationDSHow;
  if (!isReady) advice = z.state === 'unsigned' ? t.delegationUnsigned : t.delegationNoDSYet;
  return step(
    t.delegationDS,
    z.state !== 'unsigned' && verdictNotice(z),
    advice && h('p.muted', null, advice),
    isReady &&
      h(
        'dl.copies',
        null,
        (z.ds ?? []).map((k) => copyLine(`${t.dsLine} ${k.tag}`, k.ds)),
      ),
    isAdmin() && h('div.acts.forms', null, h('a.button', { href }, z.state === 'unsigned' ? t.setUpDNSSEC : t.manageDNSSEC)),
  );
}

export function delegationPage() {
  const error = loadError(zone.error || view.error);
  if (error || !zone.done || !zone.sets.length) {
    return h('div', { key: 'delegation' }, error || (!zone.error && h('p.muted', null, zone.done ? t.delegationAfterTransfer : t.loading)));
  }

  const servers = recordsOf(zone.apex, 'NS');
  const inZone = servers
    .filter((name) => isInZone(name, zone.apex))
    .map((name) => ({ name: withoutDot(name), addresses: [...recordsOf(name, 'A'), ...recordsOf(name, 'AAAA')] }));
  const glue = inZone.filter((s) => s.addresses.length);
  const problems = [
    ...inZone.filter((s) => !s.addresses.length).map((s) => t.serverWithoutAddress(s.name)),
    ...(servers.length < 2 ? [t.onlyOneServer] : []),
  ];

  return h(
    'div.signing',
    { key: 'delegation' },
    problems.length > 0 &&
      notice('', t.needsAttention, problems.join(' '), isAdmin() && h('a.button', { href: zoneLink(zone.apex) }, t.editRecords)),
    serversStep(servers, glue),
    testStep(servers),
    view.signing && dsStep(view.signing),
  );
}

/** What to enter at the registrar. @param {string[]} servers @param {{name: string, addresses: string[]}[]} glue */
function serversStep(servers, glue) {
  return step(
    t.delegationServers,
    h('p.muted', null, t.delegationServersHow),
    h(
      'dl.copies',
      null,
      servers.map((server, i) => copyLine(t.nameserverNumber(i + 1), withoutDot(server))),
    ),
    glue.length > 0 && h('p.muted.forms', null, t.delegationGlue),
    glue.length > 0 &&
      h(
        'dl.copies',
        null,
        glue.flatMap((s) => s.addresses.map((address) => copyLine(s.name, address))),
      ),
  );
}

/** The button and the commands that test the delegation. @param {string[]} servers */
function testStep(servers) {
  const name = withoutDot(zone.apex);
  return step(
    t.delegationTest,
    h('p.muted', null, t.verifyDelegationHow),
    h('div.acts.forms', null, h('button.primary', { type: 'button', onclick: verify }, t.verifyDelegation)),
    h('div', { role: 'status' }, verificationResult()),
    h('p.muted.forms', null, t.delegationTestHow),
    h(
      'dl.copies',
      null,
      copyLine(t.parentZone, `dig +trace ${shellWord(name)} NS`),
      servers.map((server, i) =>
        copyLine(t.nameserverNumber(i + 1), `dig +norecurse ${shellWord(`@${withoutDot(server)}`)} ${shellWord(name)} SOA`),
      ),
    ),
  );
}
