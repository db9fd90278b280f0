// The Lookup page: the response of each node to a query.
import { get } from '../shared/api.js';
import { emptyState, loadError, notice, pageHeader, row, table, withCode } from '../shared/components.js';
import { switchControl, textControl } from '../shared/controls.js';
import { displayName } from '../shared/dns.js';
import { h } from '../shared/dom.js';
import { unescapeBytes } from '../shared/idna.js';
import { isRestricted, isAdmin } from '../shared/rights.js';
import { redraw, state } from '../shared/state.js';
import { capitalize, capitalizeNode, nodeName, t, sentence } from '../shared/text.js';

/**
 * @typedef {API['NodeResponse']} NodeResponse
 * @typedef {API['LookupResult']} Result
 */

const commonTypes = 'A AAAA CAA CNAME DNSKEY DS HTTPS MX NS PTR SOA SRV SSHFP SVCB TLSA TXT ANY'.split(' ');

const query = { name: '', type: '', node: '', from: '', dnssec: false };
/** at: the field that the error refers to; who: the user who may see the result */
const view = { busy: false, at: '', error: '', who: '', result: /** @type {Result | null} */ (null) };

/** @param {Event} event */
async function submit(event) {
  event.preventDefault();
  if (view.busy) return;
  Object.assign(view, { busy: true, at: '', error: '', who: state.session?.who, result: null });
  redraw();
  try {
    const parameters = new URLSearchParams({
      name: query.name.trim(),
      type: query.type.trim(),
      node: query.node,
      from: isRestricted() ? '' : query.from.trim(),
      ...(query.dnssec && { dnssec: '1' }),
    });
    view.result = await get(`/eider/v1/lookup?${parameters}`);
  } catch (e) {
    const { field, message } = /** @type {import('../shared/api.js').Failure} */ (e);
    Object.assign(view, { at: field, error: message });
  }
  view.busy = false;
  redraw();
}

/** Groups the nodes whose responses differ at most in the order of records. @param {NodeResponse[]} nodes */
function groupResponses(nodes) {
  const groups = /** @type {Map<string, NodeResponse[]>} */ (new Map());
  for (const n of nodes) {
    const key = JSON.stringify({ ...n, node: '', records: n.records.map((r) => JSON.stringify(r)).sort() });
    groups.set(key, [...(groups.get(key) ?? []), n]);
  }
  return [...groups.values()];
}

/** What a response means. @param {NodeResponse} r */
function meaning({ rcode = '', records, authoritative, hidden }) {
  if (rcode !== 'NOERROR') return t.lookupMeanings[rcode];
  if (hidden || records.some((r) => r.section === 'answer')) return '';
  return t.lookupMeanings[authoritative ? 'NODATA' : 'referral'];
}

/** @param {NodeResponse[]} group */
function responseSection(group) {
  const [r] = group;
  const nodes = capitalizeNode(group.map((n) => nodeName(n.node)).join(', '));

  return h('section', { key: nodes }, h('h2', null, nodes), responseStatus(r), r.records.length > 0 && responseTable(r, nodes));
}

/** @param {NodeResponse} r @param {string} nodes the names of the nodes that gave this response */
function responseTable(r, nodes) {
  return table(
    'response',
    nodes,
    [t.colName, t.section, t.colType, t.colTTL, t.colData],
    r.records.map((x, i) =>
      row(
        { key: `${i}` },
        displayName(x.owner),
        h('span.by', null, x.section),
        h('span.mono', null, x.type),
        h('span.mono', null, x.ttl),
        h('span.mono', null, unescapeBytes(x.rdata)),
      ),
    ),
  );
}

/** The response code and what it means. @param {NodeResponse} r */
function responseStatus(r) {
  const remarks = [
    r.authoritative && t.authoritative,
    meaning(r),
    r.extended_error && t.extendedError(r.extended_error),
    r.hidden && t.hiddenRecords(r.hidden),
  ];

  return h(
    'p.forms',
    null,
    h('b', { class: r.rcode === 'NOERROR' ? '' : 'bad' }, r.rcode),
    ' ',
    h('span.muted', null, remarks.filter(Boolean).join(' ')),
  );
}

/** Names the access rules behind a REFUSED. @param {{text: string}} refusal */
export const refusingRules = ({ text }) =>
  h('p.notice', { key: 'refusal' }, withCode(sentence(text)), '. ', isAdmin() && h('a.button', { href: '#/access' }, t.openPlace.access));

/** @param {Result} result */
function resultSections({ name, type, nodes, refusal }) {
  const responses = nodes.filter((n) => !n.error);
  const groups = groupResponses(responses);
  const question = `${displayName(name)} ${type}`;
  return [
    ...nodes.filter((n) => n.error).map((n) => notice('stop', t.noResponseFrom(nodeName(n.node)), `${capitalize(n.error ?? '')}.`)),
    groups.length > 1
      ? notice('', t.responsesDiffer(question), t.responsesDifferWhy)
      : responses.length > 1
        ? notice('good', t.sameResponse(responses.length, question))
        : responses.length > 0 && h('p.muted', null, t.responseTo(question)),
    refusal && refusingRules(refusal),
    ...groups.map(responseSection),
  ];
}

export function lookupPage() {
  if (view.who !== state.session?.who) Object.assign(view, { at: '', error: '', result: null });

  return h('div.signing', { key: 'lookup' }, pageHeader('', t.lookup), lookupForm(), h('div', { role: 'status' }, lookupOutcome()));
}

/** The choice of the node to query. */
function nodeControl() {
  return h(
    'label.control',
    null,
    h('span', null, t.node),
    h(
      'select',
      { name: 'node', value: query.node, onchange: (/** @type {any} */ e) => (query.node = e.target.value) },
      h('option', { key: 'all nodes', value: '' }, t.allNodes),
      (state.cluster?.nodes ?? []).map((n) => h('option', { key: n.id, value: n.id }, capitalizeNode(nodeName(n.id)))),
    ),
  );
}

function lookupForm() {
  const invalid = (/** @type {string} */ name) => ({
    'aria-invalid': view.at === name ? 'true' : null,
    'aria-describedby': view.at === name ? 'lookup-error' : null,
  });

  return h(
    'form.controls.lookup',
    { onsubmit: submit },
    textControl(query, 'name', t.colName, { required: true, placeholder: t.lookupName, ...invalid('name') }),
    textControl(query, 'type', t.colType, { list: 'lookup-types', placeholder: t.lookupType, ...invalid('type') }),
    nodeControl(),
    !isRestricted() && textControl(query, 'from', t.lookupClient, { placeholder: t.lookupClientOptional, ...invalid('from') }),
    switchControl(query, 'dnssec', t.dnssec),
    h('button.primary', null, t.lookUp),
    h(
      'datalist',
      { id: 'lookup-types' },
      commonTypes.map((value) => h('option', { value })),
    ),
  );
}

/** The responses, or the reason why there are none. */
function lookupOutcome() {
  if (view.busy) return h('p.muted', null, t.loading);
  if (view.result) return resultSections(view.result);
  if (view.at) return h('p.bad', { id: 'lookup-error' }, capitalize(view.error));
  return loadError(view.error, submit) || emptyState(t.lookupEmpty, t.lookupHow);
}
