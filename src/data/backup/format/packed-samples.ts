// `PackedSamples` holds all samples of a segment, for the readers that look up times. An agent
// writes one every second, so each is kept as its difference to the previous one, in six bytes.

export interface LocatedSample {
  readonly time: number
  readonly revision: number
  /**
   * The file offset at which the previous sample ends, or 0. A sample is written when its response
   * arrives, so changes that are later than its time may lie anywhere after this offset.
   */
  readonly offset: number
}

const fieldCount = 3
const maxDifference = 2 ** 15 - 1
const origin: LocatedSample = { time: 0, revision: 0, offset: 0 }

export class PackedSamples {
  #differences = new Int16Array(64 * fieldCount)
  /** The used length of `#differences`. */
  #length = 0
  /** The samples whose differences are too large, by their position in `#differences`. */
  #unpacked = new Map<number, LocatedSample>()
  #last = origin

  push(sample: LocatedSample): void {
    const at = this.#length
    if (at === this.#differences.length) {
      const larger = new Int16Array(2 * at)
      larger.set(this.#differences)
      this.#differences = larger
    }
    const time = sample.time - this.#last.time
    const revision = sample.revision - this.#last.revision
    const offset = sample.offset - this.#last.offset
    this.#differences[at] = time
    this.#differences[at + 1] = revision
    this.#differences[at + 2] = offset
    if (Math.max(Math.abs(time), Math.abs(revision), Math.abs(offset)) > maxDifference) {
      this.#unpacked.set(at, sample)
    }
    this.#length += fieldCount
    this.#last = sample
  }

  clone(): PackedSamples {
    const copy = new PackedSamples()
    copy.#differences = this.#differences.slice()
    copy.#length = this.#length
    copy.#unpacked = new Map(this.#unpacked)
    copy.#last = this.#last
    return copy
  }

  /** Returns the first and the last sample, and each pair of neighbors that `isWanted` accepts. */
  select(isWanted: (before: LocatedSample, after: LocatedSample) => boolean): LocatedSample[] {
    const selected: LocatedSample[] = []
    let before = origin
    for (let at = 0; at < this.#length; at += fieldCount) {
      const after = this.#unpacked.get(at) ?? {
        time: before.time + (this.#differences[at] ?? 0),
        revision: before.revision + (this.#differences[at + 1] ?? 0),
        offset: before.offset + (this.#differences[at + 2] ?? 0),
      }
      const isPair = at > 0 && isWanted(before, after)
      if (isPair && selected.at(-1) !== before) selected.push(before)
      if (isPair || at === 0 || at + fieldCount === this.#length) selected.push(after)
      before = after
    }
    return selected
  }
}
