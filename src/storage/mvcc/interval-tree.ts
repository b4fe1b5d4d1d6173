// `IntervalTree` efficiently finds the intervals [start, end) that contain a key. It is a treap: a
// search tree by (start, end) that is also a heap by priority. The priority is a hash of the
// interval, so the tree is balanced without randomness and has the same shape on every run. Each
// node stores the greatest end in its subtree (`maxEnd`), which lets a search skip subtrees that
// end too early:
//
//               [c, f) maxEnd z
//              /               \
//     [a, b) maxEnd b        [d, z) maxEnd z         a search for "g" skips [a, b)

interface Node<T> {
  readonly start: string
  readonly end: string
  readonly priority: number
  readonly items: Set<T>
  left: Node<T> | undefined
  right: Node<T> | undefined
  /** The greatest `end` in this subtree. */
  maxEnd: string
}

export class IntervalTree<T> {
  #root: Node<T> | undefined

  add(start: string, end: string, item: T): void {
    const node = findNode(this.#root, start, end)
    if (node !== undefined) node.items.add(item)
    else this.#root = insert(this.#root, createNode(start, end, item))
  }

  delete(start: string, end: string, item: T): void {
    const node = findNode(this.#root, start, end)
    if (node === undefined) return
    node.items.delete(item)
    if (node.items.size === 0) this.#root = remove(this.#root, start, end)
  }

  /** Calls `visit` for each item whose interval contains `key`. */
  visit(key: string, visit: (item: T) => void): void {
    visitNode(this.#root, key, visit)
  }
}

function createNode<T>(start: string, end: string, item: T): Node<T> {
  const priority = hash(end, hash(start, 0x811c9dc5))
  const items = new Set([item])
  return { start, end, priority, items, left: undefined, right: undefined, maxEnd: end }
}

/**
 * Computes FNV-1a over the characters, with a final mix so that similar keys also differ in their
 * high bits.
 */
function hash(text: string, basis: number): number {
  let state = basis
  for (let i = 0; i < text.length; i++) state = Math.imul(state ^ text.charCodeAt(i), 0x01000193)
  state = Math.imul(state ^ (state >>> 15), 0x2c1b3c6d)
  return (state ^ (state >>> 13)) >>> 0
}

const isBefore = (node: { start: string; end: string }, start: string, end: string): boolean =>
  node.start < start || (node.start === start && node.end < end)

function findNode<T>(root: Node<T> | undefined, start: string, end: string): Node<T> | undefined {
  let node = root
  while (node !== undefined && (node.start !== start || node.end !== end)) {
    node = isBefore(node, start, end) ? node.right : node.left
  }
  return node
}

function updateMaxEnd<T>(node: Node<T>): Node<T> {
  let { end } = node
  if (node.left !== undefined && node.left.maxEnd > end) end = node.left.maxEnd
  if (node.right !== undefined && node.right.maxEnd > end) end = node.right.maxEnd
  node.maxEnd = end
  return node
}

function insert<T>(node: Node<T> | undefined, nodeToAdd: Node<T>): Node<T> {
  if (node === undefined) return nodeToAdd
  if (isBefore(node, nodeToAdd.start, nodeToAdd.end)) {
    node.right = insert(node.right, nodeToAdd)
    return updateMaxEnd(node.right.priority > node.priority ? rotateLeft(node, node.right) : node)
  }
  node.left = insert(node.left, nodeToAdd)
  return updateMaxEnd(node.left.priority > node.priority ? rotateRight(node, node.left) : node)
}

function rotateLeft<T>(node: Node<T>, right: Node<T>): Node<T> {
  node.right = right.left
  right.left = updateMaxEnd(node)
  return right
}

function rotateRight<T>(node: Node<T>, left: Node<T>): Node<T> {
  node.left = left.right
  left.right = updateMaxEnd(node)
  return left
}

function remove<T>(node: Node<T> | undefined, start: string, end: string): Node<T> | undefined {
  if (node === undefined) return undefined
  if (node.start === start && node.end === end) return merge(node.left, node.right)
  if (isBefore(node, start, end)) node.right = remove(node.right, start, end)
  else node.left = remove(node.left, start, end)
  return updateMaxEnd(node)
}

/** Merges two treaps. Every interval in `left` must sort before every interval in `right`. */
function merge<T>(left: Node<T> | undefined, right: Node<T> | undefined): Node<T> | undefined {
  if (left === undefined || right === undefined) return left ?? right
  if (left.priority > right.priority) {
    left.right = merge(left.right, right)
    return updateMaxEnd(left)
  }
  right.left = merge(left, right.left)
  return updateMaxEnd(right)
}

function visitNode<T>(node: Node<T> | undefined, key: string, visit: (item: T) => void): void {
  if (node === undefined || node.maxEnd <= key) return
  visitNode(node.left, key, visit)
  if (node.start > key) return
  if (key < node.end) for (const item of node.items) visit(item)
  visitNode(node.right, key, visit)
}
