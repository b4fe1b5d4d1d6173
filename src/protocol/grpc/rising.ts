// rising.ts: things by number, where thousands come and go each second, each new one with a higher
// number than all before it.
//
// A Map would do, were it not for V8: when the table of a Map is full of what was deleted, it takes
// a new one and has the old one point to it. Once one table has grown old, all later ones stay
// until the next full collection, with whatever was in them. Here the same places are used again:
//
//     numbers  5 6 7 8        items  a . c d        6 has gone; the gap is closed later

/** So many gaps are always allowed: closing them moves all that stands behind them. */
const gapsMin = 16

/** With nothing in it, more places than these are given back. */
const placesKeptMax = 1024

export class Rising<Item> {
  #numbers: number[] = []
  #items: (Item | undefined)[] = []
  /** Places in use; behind them only undefined follows. */
  #end = 0
  size = 0

  /** `number` is above all that are there. */
  add(number: number, item: Item): void {
    if (this.#end >= 2 * this.size + gapsMin) this.#closeGaps()
    this.#numbers[this.#end] = number
    this.#items[this.#end++] = item
    this.size++
  }

  get(number: number): Item | undefined {
    const at = this.#find(number)
    return at < 0 ? undefined : this.#items[at]
  }

  /** It is not there any more. */
  take(number: number): Item | undefined {
    const at = this.#find(number)
    const item = at < 0 ? undefined : this.#items[at]
    if (item === undefined) return undefined
    this.#items[at] = undefined
    if (--this.size === 0) this.clear()
    while (this.#end > 0 && this.#items[this.#end - 1] === undefined) this.#end--
    return item
  }

  /** By rising number. */
  list(): Item[] {
    return this.#items.filter((item) => item !== undefined)
  }

  clear(): void {
    if (this.size > 0) this.#items.fill(undefined)
    this.#end = 0
    this.size = 0
    if (this.#items.length <= placesKeptMax) return
    this.#numbers = []
    this.#items = []
  }

  /** Where it is, or was; -1: it is gone for longer, or never came. */
  #find(number: number): number {
    let low = 0
    let high = this.#end - 1
    while (low < high) {
      const middle = (low + high) >>> 1
      if ((this.#numbers[middle] as number) < number) low = middle + 1
      else high = middle
    }
    return high >= 0 && this.#numbers[low] === number ? low : -1
  }

  #closeGaps(): void {
    const end = this.#end
    let to = 0
    for (let at = 0; at < end; at++) {
      const item = this.#items[at]
      if (item === undefined) continue
      this.#numbers[to] = this.#numbers[at] as number
      this.#items[to++] = item
    }
    this.#items.fill(undefined, to, end)
    this.#end = to
  }
}
