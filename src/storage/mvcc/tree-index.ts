// `TreeIndex` maps each key to its `KeyIndex`. It stores the keys twice: in a B+tree in byte order
// for range operations, and in hash maps for single-key operations. Those are the majority, and a
// hash lookup is four times as fast as a tree lookup. Restored keys are added to the hash maps
// lazily, on first access, because hashing all of them would take half of the restore time.
//
// Each tree node counts the live (not deleted) keys in its subtree, so counting the keys in a range
// at the latest revision takes two descents instead of a scan. Every range response includes that
// count, even if it is limited to one key.
//
//     inner node         [ "", "g", "q" ]      the first key of each child; the first child has
//                       /       |        \     no lower bound, regardless of its key
//     leaves   [a b c d e]  [g h k m]   [q s z]
//
// Ranges are [start, end) over Latin-1 strings, and `openEnd` sorts after every key.
import { KeyIndex } from './key-index.js'

/**
 * A range end that is greater than any Latin-1 string, because its only character is above 0xff.
 */
export const openEnd = '\uffff'

/**
 * The maximum number of entries in a leaf or children in an inner node. Searching 64 strings takes
 * about as long as a cache miss.
 */
const nodeSizeMax = 64

interface LeafNode {
  readonly children: undefined
  readonly keys: string[]
  readonly entries: KeyIndex[]
  liveCount: number
}

interface InnerNode {
  readonly children: TreeNode[]
  readonly keys: string[]
  readonly entries: undefined
  liveCount: number
}

type TreeNode = LeafNode | InnerNode

/**
 * The number of hash maps that the keys are spread over, so that rehashing one of them does not
 * cause a long pause.
 */
const shardCount = 64

/** The result of splitting a full node: its new right sibling and that sibling's first key. */
interface Split {
  readonly key: string
  readonly right: TreeNode
}

export class TreeIndex {
  private root: TreeNode = { children: undefined, keys: [], entries: [], liveCount: 0 }
  private keyCount = 0
  private keyLengthSum = 0
  /** The number of keys that are in the tree but not yet in `shards`. */
  private unhashedCount = 0
  private readonly shards = Array.from({ length: shardCount }, () => new Map<string, KeyIndex>())

  /** The number of keys that have at least one record, including deleted keys. */
  get size(): number {
    return this.keyCount
  }

  get liveCount(): number {
    return this.root.liveCount
  }

  /** The total length of all keys. */
  get totalKeyLength(): number {
    return this.keyLengthSum
  }

  get(key: string): KeyIndex | undefined {
    const shard = this.shardFor(key)
    const hashedIndex = shard.get(key)
    if (hashedIndex !== undefined || this.unhashedCount === 0) return hashedIndex
    const existingIndex = findInTree(this.root, key)
    if (existingIndex === undefined) return undefined
    shard.set(key, existingIndex)
    this.unhashedCount--
    return existingIndex
  }

  /**
   * Returns the `KeyIndex` for `key`, adding an empty one if the key is new. This is for restores
   * only: the live counts are wrong until `recountLive()` is called.
   */
  findOrAdd(key: string): KeyIndex {
    const leaf = findLeaf(this.root, key)
    const position = lowerBound(leaf.keys, key)
    const existingIndex = leaf.keys[position] === key ? leaf.entries[position] : undefined
    if (existingIndex !== undefined) return existingIndex
    const index = new KeyIndex(key)
    this.unhashedCount++
    if (leaf.keys.length === nodeSizeMax) this.addToTree(index)
    else {
      insertAt(leaf.keys, position, key)
      insertAt(leaf.entries, position, index)
      this.keyCount++
      this.keyLengthSum += key.length
    }
    return index
  }

  recountLive(): void {
    recountSubtree(this.root)
  }

  /** Inserts a key that is not in the tree yet. It is counted as live if `index.isLive` is true. */
  insert(index: KeyIndex): void {
    this.shardFor(index.key).set(index.key, index)
    this.addToTree(index)
  }

  private addToTree(index: KeyIndex): void {
    const split = insertInto(this.root, index)
    this.keyCount++
    this.keyLengthSum += index.key.length
    if (split === undefined) return
    const { root } = this
    const liveCount = root.liveCount + split.right.liveCount
    this.root = {
      children: [root, split.right],
      keys: ['', split.key],
      entries: undefined,
      liveCount,
    }
  }

  /** Updates the live counts after a key that is in the tree was recreated (1) or deleted (-1). */
  adjustLive(key: string, delta: 1 | -1): void {
    let node = this.root
    for (;;) {
      node.liveCount += delta
      if (node.children === undefined) return
      node = node.children[childIndex(node.keys, key)] as TreeNode
    }
  }

  /** Removes a key, which must be in the tree and not live. */
  remove(key: string): void {
    if (!this.shardFor(key).delete(key)) this.unhashedCount--
    removeFrom(this.root, key)
    this.keyCount--
    this.keyLengthSum -= key.length
    while (this.root.children?.length === 1) this.root = this.root.children[0] as TreeNode
    if (this.root.children?.length === 0) {
      this.root = { children: undefined, keys: [], entries: [], liveCount: 0 }
    }
  }

  /** Returns the number of live keys in [start, end) at the latest revision. */
  countLiveIn(start: string, end: string): number {
    return Math.max(0, countLiveBefore(this.root, end) - countLiveBefore(this.root, start))
  }

  /** Visits the keys in [start, end) in order until `visit` returns false. */
  walk(start: string, end: string, visit: (index: KeyIndex) => boolean): void {
    if (start < end) walkNode(this.root, { start, end, visit })
  }

  /**
   * Selects a shard by the key's last two characters, because keys that are adjacent in order
   * usually differ at their end.
   */
  private shardFor(key: string): Map<string, KeyIndex> {
    const { length } = key
    const hash = length < 2 ? length : key.charCodeAt(length - 1) + 31 * key.charCodeAt(length - 2)
    // The index is less than `shardCount`, so the element exists.
    return this.shards[hash % shardCount] as Map<string, KeyIndex>
  }

  walkAll(visit: (index: KeyIndex) => void): void {
    this.walk('', openEnd, (index) => {
      visit(index)
      return true
    })
  }
}

/** Returns the index of the first element that is not less than `key`. */
function lowerBound(keys: readonly string[], key: string): number {
  let low = 0
  let high = keys.length
  while (low < high) {
    const middle = (low + high) >>> 1
    if ((keys[middle] as string) < key)
      low = middle + 1 // `middle < high <= keys.length`, so the element exists.
    else high = middle
  }
  return low
}

/**
 * Returns the index of the child that covers `key`: the last one that starts at or before it, or
 * else the first.
 */
function childIndex(keys: readonly string[], key: string): number {
  let low = 1
  let high = keys.length
  while (low < high) {
    const middle = (low + high) >>> 1
    if ((keys[middle] as string) <= key) low = middle + 1
    else high = middle
  }
  return low - 1
}

/** Returns the leaf that contains `key` or would contain it. */
function findLeaf(root: TreeNode, key: string): LeafNode {
  let node = root
  while (node.children !== undefined) node = node.children[childIndex(node.keys, key)] as TreeNode
  return node
}

function findInTree(root: TreeNode, key: string): KeyIndex | undefined {
  const { keys, entries } = findLeaf(root, key)
  const position = lowerBound(keys, key)
  return keys[position] === key ? entries[position] : undefined
}

function recountSubtree(node: TreeNode): number {
  node.liveCount = 0
  if (node.children !== undefined)
    for (const child of node.children) node.liveCount += recountSubtree(child)
  else for (const entry of node.entries) if (entry.isLive) node.liveCount++
  return node.liveCount
}

function insertInto(node: TreeNode, index: KeyIndex): Split | undefined {
  if (index.isLive) node.liveCount++
  if (node.children === undefined) {
    const position = lowerBound(node.keys, index.key)
    insertAt(node.keys, position, index.key)
    insertAt(node.entries, position, index)
    return node.keys.length > nodeSizeMax ? splitLeaf(node, position) : undefined
  }
  const position = childIndex(node.keys, index.key)
  const split = insertInto(node.children[position] as TreeNode, index)
  if (split === undefined) return undefined
  insertAt(node.keys, position + 1, split.key)
  insertAt(node.children, position + 1, split.right)
  return node.keys.length > nodeSizeMax ? splitInner(node, position + 1) : undefined
}

/** Inserts an item like `splice()`, but without allocating an array of removed items. */
function insertAt<T>(list: T[], position: number, item: T): void {
  list.push(item)
  // `i > 0`, so the element exists.
  for (let i = list.length - 1; i > position; i--) list[i] = list[i - 1] as T
  list[position] = item
}

/**
 * Returns the index at which to split a node. After an insert at the end, only the new element
 * moves, so that keys that are inserted in order fill their leaves completely.
 */
const splitPoint = (size: number, insertedAt: number): number =>
  insertedAt === size - 1 ? size - 1 : size >>> 1

function splitLeaf(node: LeafNode, insertedAt: number): Split {
  const from = splitPoint(node.keys.length, insertedAt)
  const entries = node.entries.splice(from)
  const keys = node.keys.splice(from)
  const liveCount = entries.reduce((count, entry) => count + (entry.isLive ? 1 : 0), 0)
  node.liveCount -= liveCount
  return { key: keys[0] as string, right: { children: undefined, keys, entries, liveCount } }
}

function splitInner(node: InnerNode, insertedAt: number): Split {
  const from = splitPoint(node.keys.length, insertedAt)
  const children = node.children.splice(from)
  const keys = node.keys.splice(from)
  const liveCount = children.reduce((count, child) => count + child.liveCount, 0)
  node.liveCount -= liveCount
  return { key: keys[0] as string, right: { children, keys, entries: undefined, liveCount } }
}

function removeFrom(node: TreeNode, key: string): void {
  if (node.children === undefined) {
    const position = lowerBound(node.keys, key)
    node.keys.splice(position, 1)
    node.entries.splice(position, 1)
    return
  }
  const position = childIndex(node.keys, key)
  const child = node.children[position] as TreeNode
  removeFrom(child, key)
  if (child.keys.length === 0) dropChild(node, position)
  else if (child.keys.length < nodeSizeMax / 4) mergeWithSibling(node, position)
}

function dropChild(node: InnerNode, position: number): void {
  node.keys.splice(position, 1)
  node.children.splice(position, 1)
}

/**
 * Merges a small child with a sibling so that sparse nodes do not accumulate, unless the merged
 * node would be more than half full.
 */
function mergeWithSibling(node: InnerNode, position: number): void {
  const leftPosition = position > 0 ? position - 1 : position
  const left = node.children[leftPosition]
  const right = node.children[leftPosition + 1]
  if (left === undefined || right === undefined) return
  if (left.keys.length + right.keys.length > nodeSizeMax / 2) return
  if (left.children === undefined) {
    left.keys.push(...right.keys)
    left.entries.push(...(right.entries ?? []))
  } else {
    // The first key of an inner node is never compared and may be inaccurate, so use the parent's
    // separator key in its place.
    left.keys.push(node.keys[leftPosition + 1] as string, ...right.keys.slice(1))
    left.children.push(...(right.children ?? []))
  }
  left.liveCount += right.liveCount
  dropChild(node, leftPosition + 1)
}

function countLiveBefore(root: TreeNode, key: string): number {
  let node = root
  let liveCount = 0
  while (node.children !== undefined) {
    const position = childIndex(node.keys, key)
    for (let i = 0; i < position; i++) liveCount += (node.children[i] as TreeNode).liveCount
    node = node.children[position] as TreeNode
  }
  const end = lowerBound(node.keys, key)
  for (let i = 0; i < end; i++) if (node.entries[i]?.isLive) liveCount++
  return liveCount
}

interface WalkParams {
  readonly start: string
  readonly end: string
  readonly visit: (index: KeyIndex) => boolean
}

function walkNode(node: TreeNode, walk: WalkParams): boolean {
  const { start, end, visit } = walk
  if (node.children !== undefined) {
    for (let i = childIndex(node.keys, start); i < node.children.length; i++) {
      if (i > 0 && (node.keys[i] as string) >= end) return false
      if (!walkNode(node.children[i] as TreeNode, walk)) return false
    }
    return true
  }
  for (let i = lowerBound(node.keys, start); i < node.keys.length; i++) {
    if ((node.keys[i] as string) >= end) return false
    if (!visit(node.entries[i] as KeyIndex)) return false
  }
  return true
}
