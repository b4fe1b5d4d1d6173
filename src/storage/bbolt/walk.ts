// walk.ts: visits the leaves of one tree from left to right, checking everything a careful reader
// can: page headers, record bounds, key order within a page and against the parent, and that no
// page is reached twice, which also ends cycles. Memory: two rounds of pages per level.
//
// Leaves come in groups, those of one round: a file has hundreds of thousands, and to hand on each
// through promises of its own takes longer than to check it.
import { CorruptionError } from '../errors.js'
import { Leaf } from './leaf.js'
import { type ChildRef, pageFlag, pageHeaderSize, readPageId, recordSize } from './page.js'
import { FetchedPages, fetchBatchBytes, type PageBlock, type PageFile } from './page-file.js'

/** Deeper trees are refused: bbolt would need more pages for one than a file can have. */
export const depthMax = 64

/** A group ends with the leaf that makes it this large: values of megabytes come one by one. */
const groupBytesMax = 1024 * 1024

/** Pages that were reached, so that none is reached twice. */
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
  /** Shared by the walks of one file, to find pages that two trees claim. */
  visitedPages: PageSet
  holdsBuckets: boolean
  /** Also refuses what kills etcd later: a branch with one child, or not with its first key. */
  isStrict?: boolean
  /** Visits the last leaf and no other. */
  isLastOnly?: boolean
  /** Told of damage; the walk then goes on after the damaged page. Absent: the walk throws. */
  onDamage?: ((error: CorruptionError) => void) | undefined
}

/** A key where it stands. A view of each would cost more than all that is done with it. */
export interface KeySlice {
  readonly bytes: Uint8Array
  readonly start: number
  readonly end: number
}

/** A page still to visit. Its keys are at least `from` and below `before`. */
interface PendingPage {
  readonly id: number
  readonly lowerBound: KeySlice | undefined
  readonly upperBound: KeySlice | undefined
}

/** The children of one branch, and how far the walk has come. */
interface WalkLevel {
  readonly children: readonly PendingPage[]
  next: number
  fetched: FetchedPages
  /** Children before this one are fetched, or have been. */
  fetchedEnd: number
  /** The round after this one, being read while this one is looked at. */
  prefetch: Promise<FetchedPages> | undefined
}

/**
 * `namedAt` is where the file says that `id` is the root. Each group is good until the next one is
 * asked for. What the walk throws comes after the leaves before the damage.
 */
export async function* walkLeaves(
  pages: PageFile,
  root: { id: number; referenceOffset: number },
  options: WalkOptions,
): AsyncGenerator<readonly Leaf[], void, void> {
  const levels: WalkLevel[] = []
  try {
    checkPageId(pages, root.id, root.referenceOffset)
    levels.push(newLevel([{ id: root.id, lowerBound: undefined, upperBound: undefined }]))
  } catch (error) {
    if (!tryReportDamage(error, options)) throw error
  }
  try {
    for (let level = levels.at(-1); level !== undefined; level = levels.at(-1)) {
      if (level.next === level.children.length) {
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
    // The caller may close the file next.
    await Promise.allSettled(levels.map(({ prefetch }) => prefetch))
  }
}

function newLevel(children: readonly PendingPage[]): WalkLevel {
  const fetched = new FetchedPages([])
  return { children, next: 0, fetched, fetchedEnd: 0, prefetch: undefined }
}

/** False for what is no damage, or when nobody wants to be told: then it is to be thrown. */
function tryReportDamage(error: unknown, { onDamage }: WalkOptions): boolean {
  if (!(error instanceof CorruptionError) || onDamage === undefined) return false
  onDamage(error)
  return true
}

/**
 * Visits children of the lowest level until a group is full, the round is over, or a branch is the
 * new lowest level. Returns what is to be thrown once the group was handed on.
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
    const child = level.children[level.next]
    if (child === undefined || (level.next >= level.fetchedEnd && group.length > 0)) break
    level.next++
    try {
      if (level.next > level.fetchedEnd) await fetchNextBatch(pages, level)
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
        levels.push(newLevel(options.isLastOnly ? content.slice(-1) : content))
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
  const from = level.next - 1
  const batch = level.prefetch ?? startFetch(from)
  level.prefetch = undefined
  level.fetched = await batch
  level.fetchedEnd = from + size
  if (level.fetchedEnd >= level.children.length) return
  level.prefetch = startFetch(level.fetchedEnd)
  level.prefetch.catch(() => {}) // Seen when the round is due.
}

function markVisited(pages: PageFile, { header, offset }: PageBlock, visitedPages: PageSet): void {
  for (let id = header.id; id <= header.id + header.overflow; id++) {
    if (visitedPages.has(id))
      throw pages.corruptionError(offset, `page ${id} in one place`, 'a second use of it')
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
  // Only a tree that is one leaf may be empty.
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

/** The children of a branch whose own place in the tree nobody asks about. */
export function branchChildren(pages: PageFile, block: PageBlock): ChildRef[] {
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
        'a key above the one before',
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
    throw pages.corruptionError(offset, "a key not below the parent's", 'a lower key')
  if (difference > 0 && isStrict)
    throw pages.corruptionError(offset, 'the key that the parent names', 'another')
}

function checkUpperBound(
  pages: PageFile,
  offset: number,
  key: KeySlice,
  { upperBound }: PendingPage,
): void {
  if (upperBound === undefined || compareKeySlices(key, upperBound) < 0) return
  throw pages.corruptionError(offset, "a key below the parent's next", 'a higher or equal key')
}

/** Below zero: `one` comes first; zero: they are equal. */
export function compareKeySlices(a: KeySlice, b: KeySlice): number {
  const commonLength = Math.min(a.end - a.start, b.end - b.start)
  for (let index = 0; index < commonLength; index++) {
    const difference = (a.bytes[a.start + index] ?? 0) - (b.bytes[b.start + index] ?? 0)
    if (difference !== 0) return difference
  }
  return a.end - a.start - (b.end - b.start)
}
