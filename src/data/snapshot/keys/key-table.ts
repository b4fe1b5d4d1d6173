// `KeyTable` maps user keys to numbers, for passes over snapshots with too many keys to keep in
// memory. It stores a 64-bit hash instead of each key. With ten million keys, the probability of
// any collision is about 1 in 400,000. Beyond about 700,000 keys the table is always 47 to 70%
// full, and takes 13 to 26 bytes per key, whatever the key's length.
import assert from 'node:assert'

const slotsMin = 1024
const loadMax = 0.7
const growthFactor = 1.5
/**
 * Below this many slots (about 10 MB), the table grows by `smallGrowthFactor`. That means fewer
 * resizes, each of which moves all keys.
 */
const smallTableSlots = 1024 * 1024
const smallGrowthFactor = 4

export class KeyTable<T extends Uint8Array | Uint32Array | Float64Array> {
  readonly #allocate: (length: number) => T
  #values: T
  /** The 64-bit hash in each slot, as two adjacent 32-bit halves. A slot is empty if both are 0. */
  #hashes = new Uint32Array(2 * slotsMin)
  #slotCount = slotsMin
  #count = 0
  readonly #hash = new KeyHash()

  /** `allocate` creates the array for the values, and so determines how large they can be. */
  constructor(allocate: (length: number) => T) {
    this.#allocate = allocate
    this.#values = allocate(slotsMin)
  }

  /** Sets the value for the key that is stored in `bytes` from `start` to `end`. */
  set(bytes: Uint8Array, start: number, end: number, value: number): void {
    if (this.#count >= this.#slotCount * loadMax) this.#grow()
    this.#hash.compute(bytes, start, end)
    const slot = this.#findSlot()
    if (this.#isEmpty(slot)) this.#fill(slot, value)
    else this.#values[slot] = value
  }

  get(bytes: Uint8Array, start: number, end: number): number | undefined {
    this.#hash.compute(bytes, start, end)
    const slot = this.#findSlot()
    return this.#isEmpty(slot) ? undefined : this.#values[slot]
  }

  /** Returns the number of keys whose value is not 0. */
  countNonZero(): number {
    let count = 0
    for (const value of this.#values) if (value !== 0) count++
    return count
  }

  #fill(slot: number, value: number): void {
    this.#hashes[2 * slot] = this.#hash.high
    this.#hashes[2 * slot + 1] = this.#hash.low
    this.#values[slot] = value
    this.#count++
  }

  #isEmpty(slot: number): boolean {
    return this.#hashes[2 * slot] === 0 && this.#hashes[2 * slot + 1] === 0
  }

  /** Returns the slot of the current hash, or the empty slot where it belongs. */
  #findSlot(): number {
    const [hashes, slotCount] = [this.#hashes, this.#slotCount]
    const { high, low } = this.#hash
    let slot = Math.floor((high / 2 ** 32) * slotCount)
    for (;;) {
      const foundHigh = hashes[2 * slot]
      const foundLow = hashes[2 * slot + 1]
      if (foundHigh === high && foundLow === low) return slot
      if (foundHigh === 0 && foundLow === 0) return slot
      slot = slot + 1 === slotCount ? 0 : slot + 1
    }
  }

  #grow(): void {
    const [hashes, values, slotCount] = [this.#hashes, this.#values, this.#slotCount]
    this.#slotCount = Math.ceil(
      slotCount * (slotCount < smallTableSlots ? smallGrowthFactor : growthFactor),
    )
    this.#hashes = new Uint32Array(2 * this.#slotCount)
    this.#values = this.#allocate(this.#slotCount)
    for (let slot = 0; slot < slotCount; slot++) {
      const [high = 0, low = 0] = [hashes[2 * slot], hashes[2 * slot + 1]]
      if (high === 0 && low === 0) continue
      this.#hash.high = high
      this.#hash.low = low
      const newSlot = this.#findSlot()
      assert(newSlot < this.#slotCount)
      this.#hashes[2 * newSlot] = high
      this.#hashes[2 * newSlot + 1] = low
      this.#values[newSlot] = values[slot] ?? 0
    }
  }
}

/** The 64-bit hash of the key last passed to `compute`. It is never 0. */
export class KeyHash {
  high = 0
  low = 0

  /**
   * Computes two multiplicative hashes over the bytes, and mixes them with each other at the end.
   */
  compute(bytes: Uint8Array, start: number, end: number): void {
    let high = 0x2f0b4c47 ^ (end - start)
    let low = 0x6b8b4567
    for (let at = start; at < end; at++) {
      const byte = bytes[at] as number
      high = Math.imul(high ^ byte, 0x9e3779b1)
      low = Math.imul(low ^ byte, 0x85ebca77)
      high ^= high >>> 15
      low ^= low >>> 13
    }
    const mixedHigh = avalanche(high ^ Math.imul(low, 0xc2b2ae3d))
    const mixedLow = avalanche(low ^ Math.imul(high, 0x27d4eb2f))
    this.high = mixedHigh
    this.low = mixedHigh === 0 && mixedLow === 0 ? 1 : mixedLow
  }
}

/** Spreads every input bit over all output bits. */
function avalanche(value: number): number {
  let bits = value
  bits = Math.imul(bits ^ (bits >>> 16), 0x85ebca6b)
  bits = Math.imul(bits ^ (bits >>> 13), 0xc2b2ae35)
  return (bits ^ (bits >>> 16)) >>> 0
}
