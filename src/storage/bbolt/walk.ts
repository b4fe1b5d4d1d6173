// This module visits the leaves of one bbolt B+tree from left to right. It validates page headers,
// record bounds, and key order both within a page and against the parent. It also checks that no
// page is visited twice, which detects cycles.
//
// The children of a branch are read from the file in batches, and two batches per tree level are
// kept in memory. Leaves are yielded in groups, each of which is all or part of one batch. A file
// can have hundreds of thousands of leaves, and yielding each through its own promise would take
// longer than validating it.
import { CorruptionError } from '../errors.js'
import { Leaf } from './leaf.js'
import { type ChildRef, pageFlag, pageHeaderSize, readPageId, recordSize } from './page.js'
import { FetchedPages, fetchBatchBytes, type PageBlock, type PageFile } from './page-file.js'

/** Deeper trees are rejected, because they would need more pages than a file can have. */
export const depthMax = 64

/**
 * A group of leaves ends as soon as it reaches this size, so values of several megabytes are
 * yielded one at a time.
 */
const groupBytesMax = 1024 * 1024

/** A bit set of page IDs, used to detect a page that is visited twice. */
export class PageSet {
  readonly #bits: Uint8Array

  constructor(pageCount: number) {
    this.#bits = new Uint8Array(Math.ceil(pageCount / 8))
  }

  has(id: number): boolean {
    return ((this.#bits[id >>> 3] ?? 0) & (1 << (id & 7))) !== 0
  }

  add(id: number): void {
    this.#bits[id >>> 3] = (this.#bits[id >>> 3] ?? 0) | (1 << (id & 7))
  }
}

export interface WalkOptions {
  /**
   * The pages visited so far. Walks that share one set also detect a page that belongs to two
   * trees.
   */
  visitedPages: PageSet
  /** True for the root tree, whose items are buckets. */
  holdsBuckets: boolean
  /**
   * If true, also rejects structures that would crash etcd later: a branch with only one child, or
   * a page whose first key differs from its key in the parent.
   */
  isStrict?: boolean
  /** If true, visits only the last leaf. */
  isLastOnly?: boolean
  /**
   * Called for each damaged page, after which the walk continues with the next page. If it is
   * absent, the walk throws instead.
   */
  onDamage?: ((error: CorruptionError) => void) | undefined
}

/**
 * The location of a key within a buffer. Creating a view for each key would cost more than all the
 * work that is done with it.
 */
export interface KeySlice {
  readonly bytes: Uint8Array
  readonly start: number
  readonly end: number
}

/**
 * A page that has not been visited yet. Its keys must be at least `lowerBound` and less than
 * `upperBound`.
 */
interface PendingPage {
  readonly id: number
  readonly lowerBound: KeySlice | undefined
  readonly upperBound: KeySlice | undefined
}

/** The children of one branch, and the walk's position among them. */
interface WalkLevel {
  readonly children: readonly PendingPage[]
  nextChildIndex: number
  fetched: FetchedPages
  /** The index of the first child after the batch in `fetched`. */
  fetchedEnd: number
  /** The next batch, which is read while the current one is processed. */
  prefetch: Promise<FetchedPages> | undefined
}

/**
 * Yields the leaves of a tree in groups. Each group is valid only until the next one is requested.
 * `root.referenceOffset` is the file offset of the reference to the root page, for error messages.
 * If the walk throws, it first yields the leaves that precede the damage.
 */
export async function* walkLeaves(
  pages: PageFile,
  root: { id: number; referenceOffset: number },
  options: WalkOptions,
): AsyncGenerator<readonly Leaf[], void, void> {
  const levels: WalkLevel[] = []
  try {
    checkPageId(pages, root.id, root.referenceOffset)
    levels.push(createLevel([{ id: root.id, lowerBound: undefined, upperBound: undefined }]))
  } catch (error) {
    if (!tryReportDamage(error, options)) throw error
  }
  try {
    for (let level = levels.at(-1); level !== undefined; level = levels.at(-1)) {
      if (level.nextChildIndex === level.children.length) {
        pages.release(level.fetched)
        levels.pop()
        continue
      }
      const group: Leaf[] = []
      const failure = await fillGroup(pages, levels, group, options)
      if (group.length > 0) yield group
      if (failure !== undefined) throw failure.error
    }
  } finally {
    // Wait for pending reads, because the caller may close the file next.
    await Promise.allSettled(levels.map(({ prefetch }) => prefetch))
  }
}

function createLevel(children: readonly PendingPage[]): WalkLevel {
  const fetched = new FetchedPages([])
  return { children, nextChildIndex: 0, fetched, fetchedEnd: 0, prefetch: undefined }
}

/**
 * Passes a `CorruptionError` to `onDamage` and returns true. Returns false for other errors or if
 * there is no callback; the caller must then throw the error.
 */
function tryReportDamage(error: unknown, { onDamage }: WalkOptions): boolean {
  if (!(error instanceof CorruptionError) || onDamage === undefined) return false
  onDamage(error)
  return true
}

/**
 * Visits children of the deepest level until the group is full, the fetched batch is used up, or
 * the walk descends into a branch. Returns the error, if any, that the caller must throw after it
 * has yielded the group.
 */
async function fillGroup(
  pages: PageFile,
  levels: WalkLevel[],
  group: Leaf[],
  options: WalkOptions,
) {
  const level = levels.at(-1)
  let sizeBytes = 0
  while (level !== undefined && level === levels.at(-1) && sizeBytes < groupBytesMax) {
    const child = level.children[level.nextChildIndex]
    if (child === undefined || (level.nextChildIndex >= level.fetchedEnd && group.length > 0)) break
    level.nextChildIndex++
    try {
      if (level.nextChildIndex > level.fetchedEnd) await fetchNextBatch(pages, level)
      const block =
        pages.fetchedBlock(child.id, level.fetched) ??
        (await pages.readBlock(child.id, level.fetched))
      markVisited(pages, block, options.visitedPages)
      const content = parseBlock(pages, block, child, options)
      if (levels.length >= depthMax) {
        throw pages.corruptionError(pages.offsetOf(child.id), `at most ${depthMax} levels`, 'more')
      }
      if (content instanceof Leaf) {
        group.push(content)
        sizeBytes += block.data.length
      } else {
        levels.push(createLevel(options.isLastOnly ? content.slice(-1) : content))
      }
    } catch (error) {
      if (!tryReportDamage(error, options)) return { error }
    }
  }
  return undefined
}

function parseBlock(pages: PageFile, block: PageBlock, child: PendingPage, options: WalkOptions) {
  const { flags } = block.header
  if (flags === pageFlag.leaf) return parseLeaf(pages, block, child, options)
  if (flags === pageFlag.branch) return parseBranch(pages, block, child, options)
  throw pages.corruptionError(block.offset + 8, 'a branch or a leaf', `page flags ${flags}`)
}

async function fetchNextBatch(pages: PageFile, level: WalkLevel): Promise<void> {
  pages.release(level.fetched)
  level.fetched = new FetchedPages([])
  const size = Math.max(1, Math.floor(fetchBatchBytes / pages.meta.pageSizeBytes))
  const startFetch = (from: number): Promise<FetchedPages> =>
    pages.fetch(level.children.slice(from, from + size).map(({ id }) => id))
  const from = level.nextChildIndex - 1
  const batch = level.prefetch ?? startFetch(from)
  level.prefetch = undefined
  level.fetched = await batch
  level.fetchedEnd = from + size
  if (level.fetchedEnd >= level.children.length) return
  level.prefetch = startFetch(level.fetchedEnd)
  level.prefetch.catch(() => {}) // A failure is reported later, when the batch is awaited.
}

function markVisited(pages: PageFile, { header, offset }: PageBlock, visitedPages: PageSet): void {
  for (let id = header.id; id <= header.id + header.overflow; id++) {
    if (visitedPages.has(id))
      throw pages.corruptionError(offset, 'only one', `a second reference to page ${id}`)
    visitedPages.add(id)
  }
}

function parseLeaf(
  pages: PageFile,
  block: PageBlock,
  child: PendingPage,
  options: WalkOptions,
): Leaf {
  const { header, data, offset } = block
  const { holdsBuckets } = options
  const leaf = new Leaf({ data, count: header.count, offset, holdsBuckets }, pages.corruptionError)
  // A leaf may be empty only if it is the root of its tree.
  if (leaf.count === 0 && child.lowerBound !== undefined) {
    throw pages.corruptionError(offset + 10, 'at least one element', 'none')
  }
  if (leaf.count > 0) {
    const last = leaf.count - 1
    checkLowerBound(pages, leaf.offset(0), leafKeySlice(leaf, 0), child, options)
    checkUpperBound(pages, leaf.offset(last), leafKeySlice(leaf, last), child)
  }
  return leaf
}

export const leafKeySlice = (leaf: Leaf, index: number): KeySlice => ({
  bytes: leaf.bytes,
  start: leaf.keyStart(index),
  end: leaf.valueStart(index),
})

/**
 * Returns the children of a branch without checking its keys against the bounds from its parent.
 */
export function parseBranchChildren(pages: PageFile, block: PageBlock): ChildRef[] {
  const unboundedPage = { id: block.header.id, lowerBound: undefined, upperBound: undefined }
  const options = { visitedPages: new PageSet(0), holdsBuckets: false, isStrict: true }
  return parseBranch(pages, block, unboundedPage, options).map(({ id, lowerBound }) => ({
    id,
    key:
      lowerBound === undefined
        ? Buffer.alloc(0)
        : lowerBound.bytes.subarray(lowerBound.start, lowerBound.end),
  }))
}

function parseBranch(
  pages: PageFile,
  { header, data, offset }: PageBlock,
  parent: PendingPage,
  options: WalkOptions,
): PendingPage[] {
  const recordsEnd = pageHeaderSize + recordSize * header.count
  if (header.count === 0 || recordsEnd > data.length) {
    throw pages.corruptionError(
      offset + 10,
      `1 to ${data.length / recordSize - 1} elements`,
      `${header.count}`,
    )
  }
  if (header.count === 1 && options.isStrict) {
    throw pages.corruptionError(offset + 10, 'at least 2 children', '1 child')
  }
  const children: { key: KeySlice; id: number }[] = []
  for (let record = pageHeaderSize; record < recordsEnd; record += recordSize) {
    const start = record + data.readUInt32LE(record)
    const end = start + data.readUInt32LE(record + 4)
    if (start < recordsEnd || end > data.length || start === end) {
      const expected = `a key between ${recordsEnd} and ${data.length} in the page`
      throw pages.corruptionError(
        offset + record,
        expected,
        `${end - start} bytes from ${start} to ${end}`,
      )
    }
    const key: KeySlice = { bytes: data, start, end }
    const previous = children.at(-1)
    if (previous !== undefined && compareKeySlices(previous.key, key) >= 0) {
      throw pages.corruptionError(
        offset + start,
        'a key greater than the previous one',
        'a lower or equal key',
      )
    }
    if (previous === undefined) checkLowerBound(pages, offset + start, key, parent, options)
    else checkUpperBound(pages, offset + start, key, parent)
    const id = readPageId(data, record + 8)
    checkPageId(pages, id, offset + record + 8)
    children.push({ key, id })
  }
  return children.map(({ key, id }, index) => ({
    id,
    lowerBound: key,
    upperBound: children[index + 1]?.key ?? parent.upperBound,
  }))
}

function checkPageId(pages: PageFile, id: number, referenceOffset: number): void {
  const { highWaterMark } = pages.meta
  if (id >= 2 && id < highWaterMark) return
  throw pages.corruptionError(
    referenceOffset,
    `a page from 2 to ${highWaterMark - 1}`,
    `page ${id}`,
  )
}

function checkLowerBound(
  pages: PageFile,
  offset: number,
  key: KeySlice,
  { lowerBound }: PendingPage,
  { isStrict }: WalkOptions,
): void {
  if (lowerBound === undefined) return
  const difference = compareKeySlices(key, lowerBound)
  if (difference < 0)
    throw pages.corruptionError(offset, 'a key at or above that of the parent page', 'a lower key')
  if (difference > 0 && isStrict)
    throw pages.corruptionError(
      offset,
      'the key that the parent page has for it',
      'a different key',
    )
}

function checkUpperBound(
  pages: PageFile,
  offset: number,
  key: KeySlice,
  { upperBound }: PendingPage,
): void {
  if (upperBound === undefined || compareKeySlices(key, upperBound) < 0) return
  throw pages.corruptionError(
    offset,
    'a key below the next key of the parent page',
    'a higher or equal key',
  )
}

/**
 * Compares two keys in byte order. The result is negative if `a` sorts first, zero if they are
 * equal, and positive otherwise.
 */
export function compareKeySlices(a: KeySlice, b: KeySlice): number {
  const commonLength = Math.min(a.end - a.start, b.end - b.start)
  for (let index = 0; index < commonLength; index++) {
    const difference = (a.bytes[a.start + index] ?? 0) - (b.bytes[b.start + index] ?? 0)
    if (difference !== 0) return difference
  }
  return a.end - a.start - (b.end - b.start)
}
