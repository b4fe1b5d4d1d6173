// layout.ts: decides what goes on which page, from lengths alone. Items come in key order; pages
// come out in id order as soon as they are decided, a parent always after its children:
//
//     level 2                        12
//     level 1          5                        11
//     level 0     2    3    4         6    7    8    9    10
//
// Leaves are filled while they fit a page; a single item may take a leaf of several pages. Every
// branch has at least two children, or etcd dies at its next compaction. So a branch that is full
// waits until its successor has two; at the end it gives one up or takes the last one in.
import { pageHeaderSize, recordSize } from './page.js'

/**
 * A page that is decided. Its elements are the `count` oldest of its level that have no page yet:
 * items for level 0, the pages of the level below for the others.
 */
export interface PlannedPage {
  level: number
  id: number
  pages: number
  count: number
}

/** What a bucket became: a tree, or a leaf small enough to stand in the bucket's own value. */
export type PlannedTree = { root: number } | { inlineSizeBytes: number }

/** Hands out page ids for one file. The first two pages are the metas. */
export class PageIdAllocator {
  next: number

  constructor(first = 2) {
    this.next = first
  }

  allocate(pageCount: number): number {
    const id = this.next
    this.next += pageCount
    return id
  }
}

export class TreeLayout {
  readonly #pageSizeBytes: number
  readonly #ids: PageIdAllocator
  readonly #onPage: (page: PlannedPage) => void
  readonly #branches: BranchLevel[] = []
  #leafSizeBytes = pageHeaderSize
  #leafCount = 0
  #leafKeySize = 0
  #lastId = 0

  constructor(pageSizeBytes: number, ids: PageIdAllocator, onPage: (page: PlannedPage) => void) {
    this.#pageSizeBytes = pageSizeBytes
    this.#ids = ids
    this.#onPage = onPage
  }

  /** The next child of `level` is in the file already. Before all items, highest level first. */
  addExistingChild(level: number, keySize: number): void {
    this.#addChild(level, keySize)
  }

  /** False: the next item, if it is of this size, begins a leaf. */
  fitsInLeaf(keySize: number, valueSize: number): boolean {
    const size = recordSize + keySize + valueSize
    return this.#leafCount > 0 && this.#leafSizeBytes + size <= this.#pageSizeBytes
  }

  /** The next item's sizes. May decide pages, none of which holds this item. */
  add(keySize: number, valueSize: number): void {
    if (this.#leafCount > 0 && !this.fitsInLeaf(keySize, valueSize)) this.#endLeaf()
    if (this.#leafCount === 0) this.#leafKeySize = keySize
    this.#leafCount++
    this.#leafSizeBytes += recordSize + keySize + valueSize
  }

  /** Decides all that is left. The root bucket itself can never be inline. */
  end(options: { mayInline: boolean }): PlannedTree {
    const isSmall = this.#branches.length === 0 && this.#leafSizeBytes <= this.#pageSizeBytes / 4
    if (options.mayInline && isSmall) return { inlineSizeBytes: this.#leafSizeBytes }
    if (this.#leafCount > 0 || this.#branches.length === 0) this.#endLeaf()
    // Ending a level may begin the one above it: the list grows while it is walked.
    for (let index = 0; index < this.#branches.length; index++) {
      const level = this.#branches[index]
      if (level === undefined || level.isOnlyChild) break
      level.end((count, sizeBytes, keySize) =>
        this.#endBranch(index + 1, count, sizeBytes, keySize),
      )
    }
    return { root: this.#lastId }
  }

  #endLeaf(): void {
    this.#emitPage(0, this.#leafCount, this.#leafSizeBytes)
    const keySize = this.#leafKeySize
    this.#leafCount = 0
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
    this.#onPage({ level, id, pages: pageCount, count })
  }
}

/** Told of a branch page: how many children, its size, the size of its first key. */
type OnBranch = (count: number, sizeBytes: number, keySize: number) => void

/** Groups the children of one level: sizes of their first keys. */
class BranchLevel {
  readonly #pageSizeBytes: number
  /** A full group that waits. Invariant: while it waits, #open holds exactly one child. */
  #fullGroup: number[] | undefined
  #openGroup: number[] = []
  #openSizeBytes = pageHeaderSize
  #isFirst = true

  constructor(pageSizeBytes: number) {
    this.#pageSizeBytes = pageSizeBytes
  }

  /** The level has one child altogether: that child is the root and the level is not needed. */
  get isOnlyChild(): boolean {
    return this.#isFirst && this.#fullGroup === undefined && this.#openGroup.length === 1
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
    this.#isFirst = false
    const sizeBytes = group.reduce((sum, keySize) => sum + recordSize + keySize, pageHeaderSize)
    onBranch(group.length, sizeBytes, group[0] ?? 0)
  }
}
