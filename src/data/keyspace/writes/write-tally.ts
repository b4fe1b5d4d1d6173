// `WriteTally` holds the writes of a period by prefix. Its memory is bounded: when it has too many
// prefixes, it keeps the heaviest and adds the others to one remainder, so the totals stay exact.
import { DistinctCount } from './distinct-count.js'

export const writeOrders = ['bytes', 'writes'] as const
export type WriteOrder = (typeof writeOrders)[number]

export class WriteCounts {
  /** Puts and deletions. */
  writes = 0
  deletions = 0
  /** The sizes of the keys and values. */
  bytes = 0
  /** The writes of which it is known whether they changed the value. */
  compared = 0
  unchanged = 0
  readonly keys = new DistinctCount()

  addAll(other: WriteCounts): void {
    this.writes += other.writes
    this.deletions += other.deletions
    this.bytes += other.bytes
    this.compared += other.compared
    this.unchanged += other.unchanged
    this.keys.addAll(other.keys)
  }
}

/** A full tally keeps this many prefixes in each order. */
const keptPrefixCount = 250
const prefixCountMax = 2000

export class WriteTally {
  /** The prefixes are latin1 strings, with one character for each byte. */
  readonly #prefixes = new Map<string, WriteCounts>()
  readonly #remainder = new WriteCounts()

  /** Whether prefixes were dropped. The counts of one that came back later are too low. */
  get hasDropped(): boolean {
    return this.#remainder.writes > 0
  }

  get isEmpty(): boolean {
    return this.#prefixes.size === 0
  }

  get(prefix: string): WriteCounts | undefined {
    return this.#prefixes.get(prefix)
  }

  /** Returns the counts of a prefix, for the caller to increase. */
  countsOf(prefix: string): WriteCounts {
    const existing = this.#prefixes.get(prefix)
    if (existing !== undefined) return existing
    if (this.#prefixes.size >= prefixCountMax) this.#dropLightest()
    const counts = new WriteCounts()
    this.#prefixes.set(prefix, counts)
    return counts
  }

  addAll(other: WriteTally): void {
    for (const [prefix, counts] of other.#prefixes) this.countsOf(prefix).addAll(counts)
    this.#remainder.addAll(other.#remainder)
  }

  /** Returns the `limit` heaviest prefixes, and the sum of all others. */
  heaviest(
    order: WriteOrder,
    limit: number,
  ): { prefixes: (readonly [string, WriteCounts])[]; others: WriteCounts } {
    const prefixes = this.#sorted(order)
    const others = new WriteCounts()
    others.addAll(this.#remainder)
    for (const [, counts] of prefixes.splice(limit)) others.addAll(counts)
    return { prefixes, others }
  }

  #sorted(order: WriteOrder): [string, WriteCounts][] {
    return [...this.#prefixes].sort(
      ([nameA, a], [nameB, b]) => b[order] - a[order] || (nameA < nameB ? -1 : 1),
    )
  }

  #dropLightest(): void {
    const heaviest = writeOrders.flatMap((order) => this.#sorted(order).slice(0, keptPrefixCount))
    const kept = new Set(heaviest.map(([prefix]) => prefix))
    for (const [prefix, counts] of this.#prefixes) {
      if (kept.has(prefix)) continue
      this.#remainder.addAll(counts)
      this.#prefixes.delete(prefix)
    }
  }
}
