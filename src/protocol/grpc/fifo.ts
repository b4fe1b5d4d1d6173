// fifo.ts: a row of things that wait for their turn. What was taken is not kept: a row that never
// becomes empty, as its reader is always a little behind, is to hold what waits and no more.

/** So many empty places at the front are not worth a move of the others. */
const maxEmptySlots = 32

export class Fifo<T> {
  #slots: (T | undefined)[] = []
  /** Places before this one are empty. */
  #headIndex = 0

  get length(): number {
    return this.#slots.length - this.#headIndex
  }

  push(item: T): void {
    this.#slots.push(item)
  }

  shift(): T | undefined {
    if (this.length === 0) return undefined
    const item = this.#slots[this.#headIndex]
    this.#slots[this.#headIndex++] = undefined
    if (this.length === 0) this.clear()
    else if (this.#headIndex > maxEmptySlots && this.#headIndex > this.length) {
      // Each item is moved once at most for each that was taken.
      this.#slots.splice(0, this.#headIndex)
      this.#headIndex = 0
    }
    return item
  }

  clear(): void {
    this.#slots = []
    this.#headIndex = 0
  }
}
