// `PageBuilder` synchronously encodes buckets and their items into bbolt pages. Finished pages
// accumulate in `readyChunks`, in file order, and the caller removes them from there. The two meta
// pages are not built here, so the first page is page 2, unless pages are appended to an existing
// file.
import assert from 'node:assert'
import type { TreeEdge } from './edge.js'
import { PageIdAllocator, type PlannedPage, type PlannedTree, TreeLayout } from './layout.js'
import type { Leaf } from './leaf.js'
import { isValidPageSize, type Meta } from './meta.js'
import {
  bucketFlag,
  bucketHeaderSize,
  type ChildRef,
  type Item,
  keySizeMax,
  pageFlag,
  pageHeaderSize,
  recordSize,
  valueSizeMax,
  writeBranchChildren,
  writeLeafItems,
  writePageHeader,
  writePageId,
} from './page.js'
import { compareKeySlices, type KeySlice, leafKeySlice } from './walk.js'

/**
 * Pages are collected in buffers of this size, called chunks. A chunk is large enough to justify a
 * write call and small enough to fill in well under 10 ms.
 */
const chunkSizeBytes = 256 * 1024

export class PageBuilder {
  readonly #pageSizeBytes: number
  readonly #ids: PageIdAllocator
  readonly #chunks: ChunkAllocator
  readonly #root: TreeBuilder
  #bucket: { name: Buffer; tree: TreeBuilder } | undefined
  #meta: Meta | undefined

  /**
   * `firstId` is the ID of the first page to build. The pages before it already exist in the file.
   */
  constructor(pageSizeBytes: number, firstId?: number) {
    assert(isValidPageSize(pageSizeBytes), `page size ${pageSizeBytes}`)
    this.#pageSizeBytes = pageSizeBytes
    this.#ids = new PageIdAllocator(firstId)
    this.startOffset = this.#ids.nextId * pageSizeBytes
    this.#chunks = new ChunkAllocator(pageSizeBytes)
    this.#root = this.#createTree(bucketFlag)
  }

  /** The file offset of the first page that this builder produces. */
  readonly startOffset: number

  /**
   * The finished chunks, each consisting of whole pages. The caller removes them from this array.
   */
  get readyChunks(): Buffer[] {
    return this.#chunks.readyChunks
  }

  /** Returns a chunk's memory to the builder for reuse. The caller must no longer use the chunk. */
  reuse(chunk: Buffer): void {
    this.#chunks.reuse(chunk)
  }

  /**
   * The meta page contents for the finished file. They are available after `end()` has been called.
   */
  get meta(): Meta {
    assert(this.#meta !== undefined, 'end() must be called first')
    return this.#meta
  }

  /**
   * Starts the next bucket. Names must be in ascending order. To append items to a bucket that
   * already exists in the file, pass `edge`: the path from the root of its tree to its last leaf.
   */
  beginBucket(name: string, edge?: TreeEdge): void {
    assert(this.#bucket === undefined, 'endBucket() must be called first')
    this.#bucket = { name: Buffer.from(name), tree: this.#createTree(0, edge) }
  }

  add(item: Item): void {
    assert(this.#bucket !== undefined, 'beginBucket() must be called first')
    this.#bucket.tree.add(item)
  }

  /** Adds all items of a leaf that was read from another file. */
  addLeaf(leaf: Leaf): void {
    assert(this.#bucket !== undefined, 'beginBucket() must be called first')
    this.#bucket.tree.addLeaf(leaf)
  }

  /**
   * Copies the items that are not on a page yet, so that the caller can reuse the memory of
   * everything that it has added.
   */
  copyPending(): void {
    this.#bucket?.tree.copyPending()
  }

  endBucket(): void {
    assert(this.#bucket !== undefined, 'beginBucket() must be called first')
    const { name, tree } = this.#bucket
    this.#root.add({ key: name, value: tree.endAsBucketValue() })
    this.#bucket = undefined
  }

  /** Writes the root bucket and completes the last chunk. */
  end(): void {
    assert(this.#bucket === undefined, 'endBucket() must be called first')
    this.#meta = createMeta(this.#pageSizeBytes, this.#root.endAsRoot(), this.#ids.nextId)
    this.#chunks.flush()
  }

  #createTree(flags: number, edge?: TreeEdge): TreeBuilder {
    const createLayout = (onPage: (page: PlannedPage) => void) =>
      new TreeLayout(this.#pageSizeBytes, this.#ids, onPage)
    return new TreeBuilder(createLayout, this.#chunks, { flags, edge })
  }
}

/**
 * Returns the meta for the pages of a `PageBuilder`. It has no freelist, so bbolt finds any free
 * pages by scanning the tree.
 */
export function createMeta(pageSizeBytes: number, root: number, highWaterMark: number): Meta {
  return { pageSizeBytes, root, freelist: undefined, highWaterMark, txid: 2n }
}

/**
 * Builds the B+tree of one bucket. `TreeLayout` assigns items to pages, and this class encodes
 * those pages.
 */
class TreeBuilder {
  readonly #chunks: ChunkAllocator
  readonly #layout: TreeLayout
  readonly #flags: number
  /**
   * The key and value sizes of the items that are not on a page yet. `#buffers` holds their bytes.
   */
  #sizes: number[] = []
  #buffers: Uint8Array[] = []
  /** For each tree level, the pages that do not have a parent yet. */
  readonly #unlinkedPages: ChildRef[][] = []
  #lastKey = toKeySlice(Buffer.alloc(0))
  /**
   * The right edge (the path from the root to the last leaf) of the tree that already exists in the
   * file. It is cleared when the first item is added.
   */
  #edge: TreeEdge | undefined

  constructor(
    createLayout: (onPage: (page: PlannedPage) => void) => TreeLayout,
    chunks: ChunkAllocator,
    { flags, edge }: { flags: number; edge: TreeEdge | undefined },
  ) {
    this.#chunks = chunks
    this.#flags = flags
    this.#edge = edge
    this.#layout = createLayout((page) => this.#write(page))
  }

  add(item: Item): void {
    const { key, value } = item
    this.#advanceKey(toKeySlice(key))
    this.#reserveItem(key.length, value.length)
    this.#buffers.push(key, value)
  }

  /**
   * Adds all items of `leaf`. The `Leaf` constructor has already verified their order, so only the
   * first key is checked.
   */
  addLeaf(leaf: Leaf): void {
    if (leaf.count === 0) return
    if (leaf.packedBytes() === undefined) {
      for (const item of leaf) this.add(item)
      return
    }
    this.#advanceKey(leafKeySlice(leaf, 0))
    this.#lastKey = leafKeySlice(leaf, leaf.count - 1)
    // Items that are adjacent in both the source leaf and the new leaf are copied as one range.
    let from = leaf.keyStart(0)
    let end = from
    for (let index = 0; index < leaf.count; index++) {
      const keySize = leaf.keySize(index)
      const valueSize = leaf.valueSize(index)
      if (end > from && !this.#layout.fitsInLeaf(keySize, valueSize)) {
        this.#buffers.push(leaf.bytes.subarray(from, end))
        from = end
      }
      this.#reserveItem(keySize, valueSize)
      end += keySize + valueSize
    }
    this.#buffers.push(leaf.bytes.subarray(from, end))
  }

  copyPending(): void {
    this.#buffers = [Buffer.concat(this.#buffers)]
    const { bytes, start, end } = this.#lastKey
    this.#lastKey = toKeySlice(Buffer.from(bytes.subarray(start, end)))
  }

  #advanceKey(key: KeySlice): void {
    if (this.#edge !== undefined) this.#resumeFrom(this.#edge)
    assert(compareKeySlices(this.#lastKey, key) < 0, 'keys must rise')
    this.#lastKey = key
  }

  #reserveItem(keySize: number, valueSize: number): void {
    // `assert(condition, message)` is avoided here because it would build the message for every
    // item.
    if (keySize === 0 || keySize > keySizeMax) assert.fail(`key of ${keySize} bytes`)
    if (valueSize > valueSizeMax) assert.fail(`value of ${valueSize} bytes`)
    this.#layout.add(keySize, valueSize)
    this.#sizes.push(keySize, valueSize)
  }

  endAsRoot(): number {
    const tree = this.#layout.end({ mayInline: false })
    assert('root' in tree)
    return tree.root
  }

  #resumeFrom({ retainedChildren, items, lastKey }: TreeEdge): void {
    this.#edge = undefined
    for (let level = retainedChildren.length; level > 0; level--) {
      for (const child of retainedChildren[level - 1] ?? []) {
        this.#pagesAt(level - 1).push(child)
        this.#layout.addExistingChild(level, child.key.length)
      }
    }
    for (const item of items) this.add(item)
    this.#lastKey = toKeySlice(lastKey)
  }

  endAsBucketValue(): Buffer {
    if (this.#edge !== undefined) return this.#edge.value
    const tree = this.#layout.end({ mayInline: true })
    return 'root' in tree ? encodeBucketHeader(tree.root) : this.#inlineBucket(tree)
  }

  #inlineBucket({ inlineSizeBytes }: PlannedTree & { inlineSizeBytes: number }): Buffer {
    const value = Buffer.alloc(bucketHeaderSize + inlineSizeBytes)
    const page = value.subarray(bucketHeaderSize)
    writePageHeader(page, {
      id: 0,
      flags: pageFlag.leaf,
      count: this.#sizes.length / 2,
      overflow: 0,
    })
    writeLeafItems(page, { sizes: this.#sizes, buffers: this.#buffers }, this.#flags)
    return value
  }

  #write({ level, id, pageCount, count }: PlannedPage): void {
    const page = this.#chunks.allocateBlock(pageCount)
    const flags = level === 0 ? pageFlag.leaf : pageFlag.branch
    writePageHeader(page, { id, flags, count, overflow: pageCount - 1 })
    const firstKey =
      level === 0 ? this.#writeLeaf(page, count) : this.#writeBranch(page, level, count)
    // Copy the key, because it may be a view that would keep a large buffer alive.
    this.#pagesAt(level).push({ key: Buffer.from(firstKey), id })
  }

  #writeLeaf(page: Buffer, count: number): Uint8Array {
    const [sizes, buffers] = [this.#sizes, this.#buffers]
    assert(sizes.length === 2 * count, `leaf of ${sizes.length / 2} items, planned ${count}`)
    writeLeafItems(page, { sizes, buffers }, this.#flags)
    this.#sizes = []
    this.#buffers = []
    const from = pageHeaderSize + recordSize * count
    return page.subarray(from, from + (sizes[0] ?? 0))
  }

  #writeBranch(page: Buffer, level: number, count: number): Uint8Array {
    const children = this.#pagesAt(level - 1).splice(0, count)
    assert(children.length === count && count >= 2, `branch of ${children.length}`)
    writeBranchChildren(page, children)
    return children[0]?.key ?? Buffer.alloc(0)
  }

  #pagesAt(level: number): ChildRef[] {
    for (let index = this.#unlinkedPages.length; index <= level; index++)
      this.#unlinkedPages.push([])
    return this.#unlinkedPages[level] ?? []
  }
}

const toKeySlice = (bytes: Uint8Array): KeySlice => ({ bytes, start: 0, end: bytes.length })

function encodeBucketHeader(root: number): Buffer {
  const value = Buffer.alloc(bucketHeaderSize)
  writePageId(value, root, 0)
  return value
}

/** Allocates memory for pages, in file order. The memory is not zeroed. */
class ChunkAllocator {
  readonly readyChunks: Buffer[] = []
  readonly #pageSizeBytes: number
  #chunk: Buffer = Buffer.alloc(0)
  #usedBytes = 0
  readonly #freeChunks: Buffer[] = []

  constructor(pageSizeBytes: number) {
    this.#pageSizeBytes = pageSizeBytes
  }

  reuse(chunk: Buffer): void {
    // A chunk is the filled part of its buffer. Buffers of the standard size are reused, but not
    // those that were allocated for one large block.
    const { buffer } = chunk
    if (buffer.byteLength === chunkSizeBytes) this.#freeChunks.push(Buffer.from(buffer))
  }

  allocateBlock(pageCount: number): Buffer {
    const size = pageCount * this.#pageSizeBytes
    if (this.#usedBytes + size > this.#chunk.length) {
      this.flush()
      this.#chunk = this.#allocateChunk(Math.max(size, chunkSizeBytes))
    }
    this.#usedBytes += size
    return this.#chunk.subarray(this.#usedBytes - size, this.#usedBytes)
  }

  flush(): void {
    if (this.#usedBytes > 0) this.readyChunks.push(this.#chunk.subarray(0, this.#usedBytes))
    this.#chunk = Buffer.alloc(0)
    this.#usedBytes = 0
  }

  #allocateChunk(size: number): Buffer {
    const spare = size === chunkSizeBytes ? this.#freeChunks.pop() : undefined
    return spare ?? Buffer.allocUnsafeSlow(size)
  }
}
