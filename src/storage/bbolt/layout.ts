// `TreeLayout` assigns the items of a bbolt B+tree to pages, using only their sizes. Items are
// added in key order. Pages are emitted in ID order as soon as they are complete, and a parent
// always follows its children. For example, a tree may get these page IDs:
//
//     level 2 (root)                        12
//     level 1 (branches)      5                        11
//     level 0 (leaves)   2    3    4         6    7    8    9    10
//
// A leaf is filled up to the page size, but a single large item may need a leaf of several pages.
// Every branch must have at least two children, or etcd crashes at its next compaction. A full
// branch is therefore held back until its successor has two children. If the level ends first, the
// full branch either gives one child to its successor or absorbs the successor's only child.
import { pageHeaderSize, recordSize } from './page.js'

/**
 * A page whose contents have been determined. It holds the `count` oldest unassigned elements of
 * its level: items at level 0, and pages of the level below at higher levels. `pageCount` is 1 plus
 * the number of its overflow pages.
 */
export interface PlannedPage {
  level: number
  id: number
  pageCount: number
  count: number
}

/**
 * The layout of a bucket: either a tree with a root page, or a leaf that is small enough to be
 * stored inline in the bucket's value.
 */
export type PlannedTree = { root: number } | { inlineSizeBytes: number }

/** Allocates the page IDs of one file. The first two pages are the meta pages. */
export class PageIdAllocator {
  #nextId: number

  constructor(first = 2) {
    this.#nextId = first
  }

  get nextId(): number {
    return this.#nextId
  }

  allocate(pageCount: number): number {
    const id = this.#nextId
    this.#nextId += pageCount
    return id
  }
}

export class TreeLayout {
  readonly #pageSizeBytes: number
  readonly #ids: PageIdAllocator
  readonly #onPage: (page: PlannedPage) => void
  readonly #branches: BranchLevel[] = []
  #leafSizeBytes = pageHeaderSize
  #leafItemCount = 0
  #leafFirstKeySize = 0
  #lastId = 0

  constructor(pageSizeBytes: number, ids: PageIdAllocator, onPage: (page: PlannedPage) => void) {
    this.#pageSizeBytes = pageSizeBytes
    this.#ids = ids
    this.#onPage = onPage
  }

  /**
   * Adds a page that already exists in the file as a child of a branch at `level`. Call this before
   * adding any item, for the highest level first.
   */
  addExistingChild(level: number, keySize: number): void {
    this.#addChild(level, keySize)
  }

  /**
   * Returns whether an item of this size fits in the current leaf. If it does not, the item starts
   * a new leaf.
   */
  fitsInLeaf(keySize: number, valueSize: number): boolean {
    const size = recordSize + keySize + valueSize
    return this.#leafItemCount > 0 && this.#leafSizeBytes + size <= this.#pageSizeBytes
  }

  /** Adds the next item by its sizes. This may emit pages, none of which contains this item. */
  add(keySize: number, valueSize: number): void {
    if (this.#leafItemCount > 0 && !this.fitsInLeaf(keySize, valueSize)) this.#endLeaf()
    if (this.#leafItemCount === 0) this.#leafFirstKeySize = keySize
    this.#leafItemCount++
    this.#leafSizeBytes += recordSize + keySize + valueSize
  }

  /**
   * Emits all remaining pages. `mayInline` must be false for the root bucket, which can never be
   * inline.
   */
  end(options: { mayInline: boolean }): PlannedTree {
    const isSmall = this.#branches.length === 0 && this.#leafSizeBytes <= this.#pageSizeBytes / 4
    if (options.mayInline && isSmall) return { inlineSizeBytes: this.#leafSizeBytes }
    if (this.#leafItemCount > 0 || this.#branches.length === 0) this.#endLeaf()
    // Finishing a level can create the level above it, so the array may grow during the loop.
    for (let index = 0; index < this.#branches.length; index++) {
      const level = this.#branches[index]
      if (level === undefined || level.hasSingleChild) break
      level.end((count, sizeBytes, keySize) =>
        this.#endBranch(index + 1, count, sizeBytes, keySize),
      )
    }
    return { root: this.#lastId }
  }

  #endLeaf(): void {
    this.#emitPage(0, this.#leafItemCount, this.#leafSizeBytes)
    const keySize = this.#leafFirstKeySize
    this.#leafItemCount = 0
    this.#leafSizeBytes = pageHeaderSize
    this.#addChild(1, keySize)
  }

  #endBranch(level: number, count: number, sizeBytes: number, keySize: number): void {
    this.#emitPage(level, count, sizeBytes)
    this.#addChild(level + 1, keySize)
  }

  #addChild(level: number, keySize: number): void {
    for (let index = this.#branches.length; index < level; index++) {
      this.#branches.push(new BranchLevel(this.#pageSizeBytes))
    }
    this.#branches[level - 1]?.add(keySize, (...page) => this.#endBranch(level, ...page))
  }

  #emitPage(level: number, count: number, sizeBytes: number): void {
    const pageCount = Math.ceil(sizeBytes / this.#pageSizeBytes)
    const id = this.#ids.allocate(pageCount)
    this.#lastId = id
    this.#onPage({ level, id, pageCount, count })
  }
}

/**
 * Receives a completed branch page: its number of children, its size and the size of its first key.
 */
type OnBranch = (count: number, sizeBytes: number, keySize: number) => void

/**
 * Groups the children of one tree level into branch pages. Each child is represented by the size of
 * its first key.
 */
class BranchLevel {
  readonly #pageSizeBytes: number
  /**
   * A full group that is being held back. Invariant: while it is set, `#openGroup` has exactly one
   * child.
   */
  #fullGroup: number[] | undefined
  #openGroup: number[] = []
  #openSizeBytes = pageHeaderSize
  #isFirstBranch = true

  constructor(pageSizeBytes: number) {
    this.#pageSizeBytes = pageSizeBytes
  }

  /**
   * True if the level has only one child in total. That child is then the root, and the level is
   * not needed.
   */
  get hasSingleChild(): boolean {
    return this.#isFirstBranch && this.#fullGroup === undefined && this.#openGroup.length === 1
  }

  add(keySize: number, onBranch: OnBranch): void {
    const size = recordSize + keySize
    if (this.#openGroup.length >= 2 && this.#openSizeBytes + size > this.#pageSizeBytes) {
      this.#fullGroup = this.#openGroup
      this.#openGroup = []
      this.#openSizeBytes = pageHeaderSize
    }
    this.#openGroup.push(keySize)
    this.#openSizeBytes += size
    if (this.#openGroup.length === 2 && this.#fullGroup !== undefined) {
      const fullGroup = this.#fullGroup
      this.#fullGroup = undefined
      this.#emitBranch(fullGroup, onBranch)
    }
  }

  end(onBranch: OnBranch): void {
    const fullGroup = this.#fullGroup
    const lastChild = this.#openGroup[0]
    if (fullGroup === undefined || lastChild === undefined) {
      this.#emitBranch(this.#openGroup, onBranch)
    } else if (fullGroup.length === 2) {
      this.#emitBranch([...fullGroup, lastChild], onBranch)
    } else {
      this.#emitBranch(fullGroup.slice(0, -1), onBranch)
      this.#emitBranch([...fullGroup.slice(-1), lastChild], onBranch)
    }
  }

  #emitBranch(group: readonly number[], onBranch: OnBranch): void {
    this.#isFirstBranch = false
    const sizeBytes = group.reduce((sum, keySize) => sum + recordSize + keySize, pageHeaderSize)
    onBranch(group.length, sizeBytes, group[0] ?? 0)
  }
}
