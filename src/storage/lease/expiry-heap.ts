// `ExpiryHeap` is a binary min-heap of lease IDs, ordered by the time at which they are due. It
// tracks the position of each lease, because a renewal moves a lease and a revocation removes one.
//
// Invariant: the entry at index i is due no later than its children at 2i + 1 and 2i + 2.

interface HeapEntry {
  readonly id: bigint
  dueMs: number
  /** The index of this entry in the heap array. */
  index: number
}

export class ExpiryHeap {
  readonly #entries: HeapEntry[] = []
  readonly #byId = new Map<bigint, HeapEntry>()

  get size(): number {
    return this.#entries.length
  }

  /** Adds a lease, or changes its due time. */
  set(id: bigint, dueMs: number): void {
    const existingEntry = this.#byId.get(id)
    if (existingEntry === undefined) {
      const entry = { id, dueMs, index: this.#entries.length }
      this.#byId.set(id, entry)
      this.#entries.push(entry)
      this.#siftUp(entry)
      return
    }
    existingEntry.dueMs = dueMs
    this.#siftUp(existingEntry)
    this.#siftDown(existingEntry)
  }

  delete(id: bigint): void {
    const entry = this.#byId.get(id)
    const last = this.#entries.at(-1)
    if (entry === undefined || last === undefined) return
    this.#byId.delete(id)
    this.#entries.pop()
    if (entry === last) return
    this.#setAt(last, entry.index)
    this.#siftUp(last)
    this.#siftDown(last)
  }

  /** Returns the lease with the earliest due time if it is due by `nowMs`, without removing it. */
  peekDue(nowMs: number): bigint | undefined {
    const first = this.#entries[0]
    return first !== undefined && first.dueMs <= nowMs ? first.id : undefined
  }

  clear(): void {
    this.#entries.length = 0
    this.#byId.clear()
  }

  #setAt(entry: HeapEntry, index: number): void {
    entry.index = index
    this.#entries[index] = entry
  }

  #siftUp(entry: HeapEntry): void {
    for (;;) {
      const { index } = entry
      const parent = this.#entries[(index - 1) >> 1]
      if (index === 0 || parent === undefined || parent.dueMs <= entry.dueMs) return
      this.#setAt(entry, parent.index)
      this.#setAt(parent, index)
    }
  }

  #siftDown(entry: HeapEntry): void {
    for (;;) {
      const { index } = entry
      const left = this.#entries[2 * index + 1]
      const right = this.#entries[2 * index + 2]
      const child =
        right !== undefined && left !== undefined && right.dueMs < left.dueMs ? right : left
      if (child === undefined || child.dueMs >= entry.dueMs) return
      this.#setAt(entry, child.index)
      this.#setAt(child, index)
    }
  }
}
