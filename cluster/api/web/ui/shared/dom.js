// A minimal virtual DOM. Pages return descriptions made by h, and paint updates only the elements
// that differ, so focus, selection and scroll positions are kept. Text is always inserted as text
// nodes or attributes, never as HTML.

/**
 * @typedef {Record<string, any>} Props
 * @typedef {{tag: string, props: Props, kids: Kid[]}} Node
 * @typedef {Node | string | number | null | undefined | false} Kid
 */

/**
 * Describes an element. `tag` can include classes: 'p.notice.stop'. Special props: `key` identifies
 * the element among its siblings, `mounted` is called with the element after it is inserted,
 * `on...` are event handlers, and `style` is an object. All others are attributes.
 * @param {string} tag
 * @param {Props | null} [props]
 * @param {...(Kid | Kid[])} kids
 * @returns {Node}
 */
export function h(tag, props, ...kids) {
  const [name, ...classes] = tag.split('.');
  const all = { ...props };
  if (classes.length) all.class = [...classes, all.class].filter(Boolean).join(' ');
  return { tag: name, props: all, kids: /** @type {Kid[]} */ (kids.flat()) };
}

/** @type {WeakMap<object, {inputs: unknown[], node: Node}>} */
const memos = new WeakMap();

/**
 * Returns the previous description of an object while its inputs are the same, which paint then skips.
 * @param {object} subject
 * @param {unknown[]} inputs all that the description depends on, besides the subject
 * @param {() => Node} describe
 */
export function memo(subject, inputs, describe) {
  const previous = memos.get(subject);
  if (previous?.inputs.every((input, i) => input === inputs[i])) return previous.node;

  const node = describe();
  memos.set(subject, { inputs, node });
  return node;
}

/** The description each element was last painted from. @type {WeakMap<globalThis.Node, Node>} */
const paintedFrom = new WeakMap();
/** @type {(() => void)[]} */
let afterPaint = [];

/** Updates the children of an element to match the descriptions. @param {Element} parent @param {Kid[]} kids */
export function paint(parent, kids) {
  updateChildren(parent, kids);
  const calls = afterPaint;
  afterPaint = [];
  for (const call of calls) call();
}

/** @param {Element} parent @param {Kid[]} kids */
function updateChildren(parent, kids) {
  const reusable = /** @type {Map<string, globalThis.Node[]>} */ (new Map());
  for (const el of parent.childNodes) {
    const name = nodeKey(paintedFrom.get(el));
    const list = reusable.get(name);
    if (list) list.push(el);
    else reusable.set(name, [el]);
  }
  const next = [];
  for (const kid of kids) {
    if (kid === null || kid === undefined || kid === false || kid === '') continue;
    const node = typeof kid === 'object' ? kid : undefined;
    const old = reusable.get(nodeKey(node))?.shift();
    next.push(node ? updateElement(node, /** @type {Element} */ (old), parent) : updateText(String(kid), old));
  }
  for (const list of reusable.values()) for (const el of list) removeNode(el);
  let at = parent.firstChild;
  for (const el of next) {
    if (el === at) at = at.nextSibling;
    else parent.insertBefore(el, at);
  }
}

/** @param {Node | undefined} node */
const nodeKey = (node) => (node ? `${node.tag} ${node.props.key ?? ''}` : '');

/** @param {string} value @param {globalThis.Node | undefined} old */
function updateText(value, old) {
  if (!old) return document.createTextNode(value);
  if (old.nodeValue !== value) old.nodeValue = value;
  return old;
}

/** @param {globalThis.Node} el */
function removeNode(el) {
  if (el instanceof HTMLDialogElement && el.open) el.close(); // restores the focus
  /** @type {ChildNode} */ (el).remove();
}

/**
 * @param {Node} node
 * @param {Element | undefined} old
 * @param {Element} parent
 * @returns {Element}
 */
function updateElement(node, old, parent) {
  if (old && paintedFrom.get(old) === node) return old; // see memo

  const { tag, props, kids } = node;
  const ns = tag === 'svg' ? 'http://www.w3.org/2000/svg' : parent.namespaceURI;
  const el = old ?? document.createElementNS(ns, tag);
  const oldProps = paintedFrom.get(el)?.props ?? {};
  paintedFrom.set(el, node);
  for (const name in oldProps) if (!(name in props)) setProp(el, name, undefined, oldProps[name]);
  for (const name in props) if (name !== 'value' && props[name] !== oldProps[name]) setProp(el, name, props[name], oldProps[name]);
  updateChildren(el, kids);
  // The options of a select must exist first.
  if ('value' in props && props.value !== oldProps.value) setProp(el, 'value', props.value, oldProps.value);
  if (!old && props.mounted) afterPaint.push(() => props.mounted(el));
  return el;
}

/** @param {any} el @param {string} name @param {any} value @param {any} oldValue */
function setProp(el, name, value, oldValue) {
  if (name === 'key' || name === 'mounted') return;
  if (name === 'style') {
    for (const p in oldValue) if (!value || !(p in value)) el.style.removeProperty(p);
    for (const p in value) el.style.setProperty(p, value[p]);
  } else if (name.startsWith('on')) {
    el[name] = value ?? null;
  } else if (name === 'value' && 'value' in el) {
    if (el.value !== String(value ?? '')) el.value = value ?? '';
  } else if (name === 'checked' || name === 'indeterminate') {
    el[name] = Boolean(value);
  } else if (value === undefined || value === null || value === false) {
    el.removeAttribute(name);
  } else {
    el.setAttribute(name, value === true ? '' : String(value));
  }
}
