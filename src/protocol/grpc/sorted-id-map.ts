// rising.ts: things by number, where thousands come and go each second, each new one with a higher
// number than all before it.
//
// A Map would do, were it not for V8: when the table of a Map is full of what was deleted, it takes
// a new one and has the old one point to it. Once one table has grown old, all later ones stay
// until the next full collection, with whatever was in them. Here the same places are used again:
//
//     numbers  5 6 7 8        items  a . c d        6 has gone; the gap is closed later

/** So many gaps are always allowed: closing them moves all that stands behind them. */
const toleratedGaps = 16

/** With nothing in it, more places than these are given back. */
const maxRetainedSlots = 1024

export class SortedIdMap<Item> {
  #ids: number[] = []
  #items: (Item | undefined)[] = []
  /** Places in use; behind them only undefined follows. */
  #usedSlots = 0
  size = 0

  /** `number` is above all that are there. */
  add(id: number, item: Item): void {
    if (this.#usedSlots >= 2 * this.size + toleratedGaps) this.#compact()
    this.#ids[this.#usedSlots] = id
    this.#items[this.#usedSlots++] = item
    this.size++
  }

  get(id: number): Item | undefined {
    const index = this.#indexOf(id)
    return index < 0 ? undefined : this.#items[index]
  }

  /** It is not there any more. */
  remove(id: number): Item | undefined {
    const index = this.#indexOf(id)
    const item = index < 0 ? undefined : this.#items[index]
    if (item === undefined) return undefined
    this.#items[index] = undefined
    if (--this.size === 0) this.clear()
    while (this.#usedSlots > 0 && this.#items[this.#usedSlots - 1] === undefined) this.#usedSlots--
    return item
  }

  /** By rising number. */
  values(): Item[] {
    return this.#items.filter((item) => item !== undefined)
  }

  clear(): void {
    if (this.size > 0) this.#items.fill(undefined)
    this.#usedSlots = 0
    this.size = 0
    if (this.#items.length <= maxRetainedSlots) return
    this.#ids = []
    this.#items = []
  }

  /** Where it is, or was; -1: it is gone for longer, or never came. */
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
