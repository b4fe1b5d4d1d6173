// `WriteTally` holds the writes of a period by prefix. Its memory is bounded: when it has too many
// prefixes, it keeps the heaviest and adds the others to one remainder, so the totals stay exact.
import { type DeletionRun, joinDeletions } from './deletion-run.js'
import { DistinctCount } from './distinct-count.js'
import { HeavyKeys, type KeyWrites } from './heavy-keys.js'

export const writeOrders = ['bytes', 'writes'] as const
export type WriteOrder = (typeof writeOrders)[number]

/** A put of at least this size counts as large. */
export const largeValueBytes = 100_000

export class WriteCounts {
  /** Puts and deletions. */
  writes = 0
  deletions = 0
  /** The sizes of the keys and values. */
  bytes = 0
  /** The writes of which it is known whether they changed the value. */
  compared = 0
  unchanged = 0
  largePuts = 0
  largeBytes = 0
  createdKeys = 0
  createdBytes = 0
  /** The change of size by the updates and deletions of keys whose previous size is known. */
  resizedBytes = 0
  /** The deletions of keys whose size is not known. */
  unsizedDeletions = 0
  readonly keys = new DistinctCount()
  readonly heavyKeys = { bytes: new HeavyKeys('bytes'), writes: new HeavyKeys('writes') }
  /** The last value of a leading key, if it may be a Kubernetes object. */
  sample: { readonly key: string; readonly value: Buffer } | undefined

  /** The key with more than half of the bytes, or else with more than half of the writes. */
  get leadingKey(): KeyWrites | undefined {
    const { bytes, writes } = this.heavyKeys
    return bytes.majorityOf(this.bytes) ?? writes.majorityOf(this.writes)
  }

  /** The leading key, unless it was written only once. */
  get dominantKey(): KeyWrites | undefined {
    const { leadingKey } = this
    return leadingKey !== undefined && leadingKey.writes > 1 ? leadingKey : undefined
  }

  /**
   * The change of the size of the current keys and values, which no compaction frees. A deleted
   * key of unknown size is assumed to be as large as the average new one.
   */
  get growthBytes(): number {
    const averageBytes = this.createdKeys === 0 ? 0 : this.createdBytes / this.createdKeys
    return this.createdBytes + this.resizedBytes - this.unsizedDeletions * averageBytes
  }

  addAll(other: WriteCounts): void {
    this.writes += other.writes
    this.deletions += other.deletions
    this.bytes += other.bytes
    this.compared += other.compared
    this.unchanged += other.unchanged
    this.largePuts += other.largePuts
    this.largeBytes += other.largeBytes
    this.createdKeys += other.createdKeys
    this.createdBytes += other.createdBytes
    this.resizedBytes += other.resizedBytes
    this.unsizedDeletions += other.unsizedDeletions
    this.keys.addAll(other.keys)
    for (const order of writeOrders) this.heavyKeys[order].addAll(other.heavyKeys[order])
    if (other.sample !== undefined && other.sample.key === this.leadingKey?.key) {
      this.sample = other.sample
    }
  }
}

/** A full tally keeps this many prefixes in each order. */
const keptPrefixCount = 250
const prefixCountMax = 2000

export class WriteTally {
  /** The prefixes are latin1 strings, with one character for each byte. */
  readonly #prefixes = new Map<string, WriteCounts>()
  readonly #remainder = new WriteCounts()
  #lastDeletion: DeletionRun | undefined
  #largestDeletion: DeletionRun | undefined

  /** The deletions of the revision that has the most. */
  get largestDeletion(): DeletionRun | undefined {
    return this.#largestDeletion
  }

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

  /** The deletions of one revision must be added consecutively. */
  addDeletions(run: DeletionRun): void {
    const last = this.#lastDeletion
    const joined = last?.revision === run.revision ? joinDeletions(last, run) : run
    this.#lastDeletion = joined
    if (joined.count > (this.#largestDeletion?.count ?? 0)) this.#largestDeletion = joined
  }

  addAll(other: WriteTally): void {
    if (other.#largestDeletion !== undefined) this.addDeletions(other.#largestDeletion)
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
