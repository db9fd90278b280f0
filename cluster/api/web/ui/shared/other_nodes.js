// Continuing on another node if this one fails. The staged changes move with the user, so that they
// are not staged in two places.
import { h } from './dom.js';
import * as staged from './staged.js';
import { redraw, state } from './state.js';
import { nodeName, t } from './text.js';

/** The sessionStorage key of the last move. It allows to take the changes back. */
const movedKey = 'eider.moved';

const isLoopback = (/** @type {string} */ host) => /^(localhost|127\.|\[::1\])/.test(host);

/** The open page on another node. @param {import('./state.js').NodeStatus} n @param {object} changes */
const linkTo = (n, changes) => `${n.web}/ui/#staged=${encodeURIComponent(JSON.stringify({ ...changes, page: location.hash }))}`;

/** @param {import('./state.js').NodeStatus} n @param {MouseEvent} event */
function moveTo(n, event) {
  if (!staged.total() || event.ctrlKey || event.metaKey || event.shiftKey) return; // a new tab starts without the changes
  event.preventDefault();
  const changes = staged.serialize();
  const moved = JSON.stringify({ who: state.session?.who, node: n.id, count: staged.total(), changes });
  staged.discard(staged.all());
  setTimeout(() => {
    location.assign(linkTo(n, JSON.parse(changes)));
    sessionStorage.setItem(movedKey, moved); // the discarded changes have made room by now
  });
}

/** Links to the other nodes. A URL that several nodes share, such as a loopback address or a proxy, may lead to this one. */
export function otherNodeLinks() {
  const nodes = state.cluster?.nodes ?? [];
  const isDistinct = (/** @type {string} */ web) =>
    new URL(web).origin !== location.origin && nodes.filter((n) => n.web === web).length === 1;
  const isReachable = (/** @type {string} */ web) => isLoopback(location.hostname) || !isLoopback(new URL(web).hostname);
  const links = nodes
    .filter((n) => n.web && n.id !== state.session?.node && n.role !== 'unreachable' && isDistinct(n.web) && isReachable(n.web))
    .map((n) => h('a.button', { key: n.id, href: linkTo(n, {}), onclick: (/** @type {MouseEvent} */ e) => moveTo(n, e) }, nodeName(n.id)));
  return links.length > 0 && h('span.elsewhere', null, t.continueAt(staged.total()), links);
}

/** Takes over what a link of another node carries, and opens its page. @param {string} text */
export function arrive(text) {
  staged.deserialize(text);
  try {
    const { page } = JSON.parse(text);
    history.replaceState(null, '', /^#\//.test(page) ? page : '#/');
  } catch {
    // anyone can create a link
  }
}

/** Tells where the staged changes of this tab have gone. */
export function movedNotice() {
  const moved = JSON.parse(sessionStorage.getItem(movedKey) ?? 'null');
  if (!moved || moved.who !== state.session?.who) return null;
  const close = () => {
    sessionStorage.removeItem(movedKey);
    redraw();
  };
  const takeBack = () => {
    staged.deserialize(moved.changes);
    close();
  };
  return h(
    'div.notice',
    { key: 'moved' },
    h('p', null, h('b', null, t.movedTo(moved.count, moved.node)), ' ', t.movedHelp),
    h(
      'div.acts',
      null,
      h('button', { type: 'button', onclick: close }, t.close),
      h('button.quiet', { type: 'button', onclick: takeBack }, t.stageAgain),
    ),
  );
}
