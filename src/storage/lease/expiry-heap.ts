// expiry-heap.ts: which lease is due next. A binary heap by time that knows where each lease
// stands, because a renewal moves one and a revocation takes one out:
//
//     entries   [ 5 | 7 9 | 8 12 10 ]       entries[i] is due no later than entries[2i+1], [2i+2]

interface HeapEntry {
  readonly id: bigint
  dueMs: number
  /** Index of this entry in the heap. */
  index: number
}

export class ExpiryHeap {
  readonly #entries: HeapEntry[] = []
  readonly #byId = new Map<bigint, HeapEntry>()

  get size(): number {
    return this.#entries.length
  }

  /** Adds the lease, or moves it to another time. */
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

  /** The lease that is due first, if that is not after `nowMs`. */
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
