// The Nodes page: the members of the cluster.
import { nodeAddresses, nodeStatus } from '../overview/overview.js';
import { get } from '../../shared/api.js';
import { canCommit, leader, loadStatus } from '../../shared/cluster_status.js';
import { formField, notice, row, dialog, table, pageHeader, loadError } from '../../shared/components.js';
import { confirmAction } from '../../shared/confirm_action.js';
import { shellWord } from '../../shared/controls.js';
import { h } from '../../shared/dom.js';
import { disposableInput } from '../../shared/drafts.js';
import { icon } from '../../shared/icons.js';
import { redraw, announce, showDialog, state } from '../../shared/state.js';
import { nodeName, number, t, capitalizeNode } from '../../shared/text.js';
import { clusterSettings, loadClusterSettings } from './cluster_settings.js';

/**
 * @typedef {API['Member']} Member
 * @typedef {API['Members']} Members
 */

/** Reload interval in ms while the page is shown, to notice nodes that want to join. */
const reloadInterval = 5000;

/** @type {{members: Members | null, error: string, read: number}} */
const view = { members: null, error: '', read: 0 };
const newMember = { id: '', address: '', vote: true, replaces: '' };

export async function load() {
  view.read = Date.now();
  loadClusterSettings();
  try {
    Object.assign(view, { members: await get('/eider/v1/members'), error: '' });
  } catch (e) {
    view.error = /** @type {Error} */ (e).message;
  }
  redraw();
}

export function reloadIfDue() {
  if (Date.now() - view.read > reloadInterval) load();
}

/**
 * @param {string} act
 * @param {string} id
 * @param {{title: string, text: string, button: string, danger?: boolean}} words
 * @param {string} [more]
 */
const changeMember = (act, id, words, more = '') =>
  confirmAction({
    ...words,
    method: 'POST',
    path: `/eider/v1/members/${act}?id=${encodeURIComponent(id)}${more}`,
    done: () => {
      announce(t.done);
      load();
      loadStatus();
    },
  });

/** The buttons for a node. @param {Member} m */
function memberActions(m) {
  const name = nodeName(m.id);
  const now = state.cluster?.nodes.find((n) => n.id === m.id);
  const dead = !now || now.role === 'unreachable';

  const button = (/** @type {string} */ text, /** @type {() => void} */ onclick, danger = false) =>
    h('button', { type: 'button', class: danger ? 'danger' : '', onclick, disabled: !canCommit() }, text);

  if (!m.in) {
    return button(t.withdraw, () => changeMember('remove', m.id, { title: t.withdraw, text: t.withdrawText(name), button: t.withdraw }));
  }

  if (dead) {
    return [
      button(t.replace, () => {
        Object.assign(newMember, { id: '', address: '', vote: m.voter, replaces: m.id });
        showDialog(newNodeDialog);
      }),
      button(
        t.removeNode,
        () => changeMember('remove', m.id, { title: t.removeNodeTitle(name), text: t.removeNodeText, button: t.removeNode, danger: true }),
        true,
      ),
    ];
  }

  return [
    m.voter &&
      !now.witness &&
      m.id !== leader() &&
      button(t.makeLeader, () =>
        changeMember('transfer', m.id, { title: t.makeLeaderTitle(name), text: t.makeLeaderText, button: t.makeLeader }),
      ),
    m.voter
      ? button(t.demote, () => changeMember('demote', m.id, { title: t.demoteTitle(name), text: t.demoteText, button: t.demote }))
      : button(t.promote, () => changeMember('promote', m.id, { title: t.promoteTitle(name), text: t.promoteText, button: t.promote })),
  ];
}

/** @param {Member} m */
function memberRow(m) {
  const now = state.cluster?.nodes.find((n) => n.id === m.id);
  const up = now && now.role !== 'unreachable';
  return row(
    { key: m.id, class: up || !m.in ? '' : 'down' },
    [capitalizeNode(nodeName(m.id)), m.replaces && h('small', null, ` ${t.inPlaceOf(nodeName(m.replaces))}`)],
    [
      !m.in ? t.expected : now ? nodeStatus(now) : t.unreachable,
      up &&
        h(
          'small',
          null,
          ` ${m.voter ? t.votes : t.votesNot}`,
          !now.witness && `, ${t.perSecond(number(Math.round(now.queries_per_second)))}`,
          now.release && `, ${now.release}`,
        ),
    ],
    [nodeAddresses(now), m.address && h('small.mono', null, ` ${t.clusterPort(m.address)}`)],
    state.session?.role === 'admin' && h('div.acts', null, memberActions(m)),
  );
}

/** How far the invited node has come. @param {string} id */
function joinProgress(id) {
  const m = view.members?.nodes.find((n) => n.id === id);
  const now = state.cluster?.nodes.find((n) => n.id === id);
  if (!m) return t.joinWaiting;
  if (!m.in) return t.joinStarting;
  if (!now || now.role === 'unreachable') return t.joinUnreachable(m.address ?? '');
  if (now.staleness_seconds < 0 || (now.to_vote && !m.voter)) return t.joinCopying;
  return m.replaces ? t.joinRemoving(nodeName(m.replaces)) : t.joinDone(nodeName(id));
}

function newNodeDialog() {
  const { vote, replaces } = newMember;
  const id = newMember.id.trim() || 'ID';

  const onchange = (/** @type {any} */ e) => {
    newMember.vote = e.target.checked;
    redraw();
  };

  return dialog(
    replaces ? t.replaceTitle(nodeName(replaces)) : t.addNode,
    { key: 'node', focus: 'input.mono' },
    h(
      'div.form',
      disposableInput,
      replaces
        ? h('p', null, t.replaceText(nodeName(replaces)))
        : h('label.check', null, h('input', { type: 'checkbox', checked: vote, onchange }), t.nodeVotes),
      formField(newMember, 'id', t.nodeID, t.nodeIDHow),
      joinSteps(id, vote, replaces),
      h(
        'footer',
        { key: 'foot' },
        h('p', { role: 'status' }, joinProgress(id)),
        h('button', { type: 'button', onclick: () => showDialog(null) }, t.close),
      ),
    ),
  );
}

/**
 * The commands that add a node, with their explanations. They depend on whether the nodes have certificates.
 * @param {string} id of the new node
 * @param {boolean} vote
 * @param {string} replaces the ID of the node that it replaces, or ''
 */
function joinSteps(id, vote, replaces) {
  const role = vote || replaces ? [] : ['--non-voter'];
  const command = (/** @type {string[]} */ ...words) => h('pre.mono', { tabindex: 0 }, words.map(shellWord).join(' '));

  const usesTLS = state.cluster?.nodes.some((n) => n.certificate_expires);
  if (!usesTLS) {
    return [
      view.members?.nodes.length === 1 && [
        h('p', null, t.nodeTakeOver),
        command('sudo', 'eider', 'setup', 'ns1=ADDRESS', '--from', 'eider-data'),
      ],
      h('p', null, t.nodeWithoutTLS),
      command('eider', 'cluster', ...(replaces ? ['replace', replaces] : ['admit']), id, ...role),
    ].flat();
  }

  const typed = newMember.address.trim() || 'ADDRESS';
  const isBareIPv6 = /^[\da-f:]+$/i.test(typed) && /::|(:.*){7}/.test(typed);
  const address = isBareIPv6 ? `[${typed}]` : typed;
  return [
    formField(newMember, 'address', t.address, t.nodeAddressHow),
    h('p', null, t.nodeInvite),
    command('sudo', 'eider', 'cluster', 'invite', `${id}=${address}`, ...role, ...(replaces ? ['--replace', replaces] : [])),
    h('p', null, t.nodeJoin),
    command('sudo', 'eider', 'setup', '--join', 'TOKEN'),
  ];
}

export function nodesPage() {
  const m = view.members;
  return h(
    'div',
    { key: 'nodes' },
    pageHeader(
      '',
      t.nodes,
      state.session?.role === 'admin' && h('button', { type: 'button', onclick: openNewNode }, icon('add'), t.addNode),
    ),
    loadError(view.error),
    (m?.asking ?? []).map(admissionNotice),
    m && table('members', t.nodes, [t.node, t.status, t.address, t.colActions], m.nodes.map(memberRow)),
    m && clusterSettings(),
  );
}

function openNewNode() {
  Object.assign(newMember, { id: '', address: '', vote: true, replaces: '' });
  showDialog(newNodeDialog);
}

/** Offers to admit a node that asks to join. @param {{id: string, address: string}} asking */
function admissionNotice({ id, address }) {
  const admit = () => changeMember('join', id, { title: t.admitTitle(nodeName(id)), text: t.admitText, button: t.admit });
  return notice('', t.asks(nodeName(id), address), h('button', { type: 'button', onclick: admit }, t.admit));
}
