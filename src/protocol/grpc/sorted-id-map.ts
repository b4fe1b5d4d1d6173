// `SortedIdMap` is a map whose integer keys are added in ascending order, as HTTP/2 stream IDs are.
// It is designed for thousands of insertions and removals per second.
//
// A `Map` would retain garbage in V8. When its hash table fills up with deleted entries, V8
// allocates a new table and links the old one to it. Once one table is in the old generation, all
// later tables and their contents survive until the next full collection. This class reuses the
// slots of two parallel arrays instead:
//
//     ids  5 6 7 8        items  a . c d        6 was removed; the gap is compacted later

/**
 * The arrays are compacted only when the gaps (the slots of removed items) outnumber the items by
 * this many, because compaction moves every item after the first gap.
 */
const toleratedGaps = 16

/** When the map becomes empty, arrays with more slots than this are released. */
const maxRetainedSlots = 1024

export class SortedIdMap<Item> {
  #ids: number[] = []
  #items: (Item | undefined)[] = []
  /**
   * The number of slots in use, including gaps. From this index on, `#items` holds only undefined.
   */
  #usedSlots = 0
  #size = 0

  get size(): number {
    return this.#size
  }

  /** Adds an item. `id` must be greater than every ID in the map. */
  add(id: number, item: Item): void {
    if (this.#usedSlots >= 2 * this.#size + toleratedGaps) this.#compact()
    this.#ids[this.#usedSlots] = id
    this.#items[this.#usedSlots++] = item
    this.#size++
  }

  get(id: number): Item | undefined {
    const index = this.#indexOf(id)
    return index < 0 ? undefined : this.#items[index]
  }

  /** Removes the item with this ID and returns it. */
  remove(id: number): Item | undefined {
    const index = this.#indexOf(id)
    const item = index < 0 ? undefined : this.#items[index]
    if (item === undefined) return undefined
    this.#items[index] = undefined
    if (--this.#size === 0) this.clear()
    while (this.#usedSlots > 0 && this.#items[this.#usedSlots - 1] === undefined) this.#usedSlots--
    return item
  }

  /** Returns the items in ascending order of ID. */
  values(): Item[] {
    return this.#items.filter((item) => item !== undefined)
  }

  clear(): void {
    if (this.#size > 0) this.#items.fill(undefined)
    this.#usedSlots = 0
    this.#size = 0
    if (this.#items.length <= maxRetainedSlots) return
    this.#ids = []
    this.#items = []
  }

  /** Returns the index of the slot for `id`, which may be a gap, or -1 if there is no such slot. */
  #indexOf(id: number): number {
    let low = 0
    let high = this.#usedSlots - 1
    while (low < high) {
      const middle = (low + high) >>> 1
      if ((this.#ids[middle] as number) < id) low = middle + 1
      else high = middle
    }
    return high >= 0 && this.#ids[low] === id ? low : -1
  }

  #compact(): void {
    const end = this.#usedSlots
    let targetIndex = 0
    for (let index = 0; index < end; index++) {
      const item = this.#items[index]
      if (item === undefined) continue
      this.#ids[targetIndex] = this.#ids[index] as number
      this.#items[targetIndex++] = item
    }
    this.#items.fill(undefined, targetIndex, end)
    this.#usedSlots = targetIndex
  }
}
