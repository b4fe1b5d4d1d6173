// `Inflights` tracks the unacknowledged appends that a Raft leader has sent to one member, so that
// a slow member is not flooded.
//
// It is a ring buffer of the last index and the size of each append, in the order sent. A response
// for index i acknowledges all appends up to i, because a log has no gaps. For example, with
// start=2 and count=3, the oldest append ends at index 7 and the newest at 12:
//
//     slot          0     1       2    3
//     last index    12    empty   7    9
//
// The buffer is full when it reaches either `countMax`, which limits many small appends, or
// `bytesMax`, which limits a few large ones. The append that crosses the byte limit is still
// accepted, so that an append of any size can be sent.
import { strict as assert } from 'node:assert'

export interface InflightLimits {
  countMax: number
  /** The maximum total size of the entries in flight, as measured by `entryBytes`. */
  bytesMax: number
}

export class Inflights {
  readonly #limits: InflightLimits
  #ring: { lastIndex: number; bytes: number }[] = []
  #start = 0
  #count = 0
  #bytes = 0

  constructor(limits: InflightLimits) {
    assert(limits.countMax > 0, `inflights need a positive countMax, got ${limits.countMax}`)
    assert(limits.bytesMax > 0, `inflights need a positive bytesMax, got ${limits.bytesMax}`)
    this.#limits = limits
  }

  get count(): number {
    return this.#count
  }

  get isFull(): boolean {
    return this.#count === this.#limits.countMax || this.#bytes >= this.#limits.bytesMax
  }

  /** Records an append that was sent. `lastIndex` must not decrease from one call to the next. */
  add(lastIndex: number, bytes: number): void {
    assert(!this.isFull, `${this.#count} appends are in flight, no room for ${lastIndex}`)
    this.#ring[(this.#start + this.#count) % this.#limits.countMax] = { lastIndex, bytes }
    this.#count++
    this.#bytes += bytes
  }

  /** Frees every append whose last index is at most `index`. */
  freeUpTo(index: number): void {
    let oldest = this.#ring[this.#start]
    while (this.#count > 0 && oldest !== undefined && oldest.lastIndex <= index) {
      this.#start = (this.#start + 1) % this.#limits.countMax
      this.#count--
      this.#bytes -= oldest.bytes
      oldest = this.#ring[this.#start]
    }
  }

  reset(): void {
    this.#start = 0
    this.#count = 0
    this.#bytes = 0
  }
}
