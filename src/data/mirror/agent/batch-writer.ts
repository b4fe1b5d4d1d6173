// `BatchWriter` divides changes into transactions. It merges whole revisions, and splits one only
// if the destination rejects it. etcd does not report its limits, so batches shrink after each
// rejection.
import { describeOversizedValue, type KeyChange, ResetRequiredError, type Side } from '../mirror.js'
import type { PositionWriter, Progress } from './position-writer.js'

/** The changes that lead to a revision of the source. */
export interface RevisionChanges {
  readonly revision: number
  readonly changes: KeyChange[]
}

/** The initial limits of a batch. Larger ones would delay the other clients of the destination. */
const maxBatchBytes = 512 * 1024
const maxBatchChanges = 2000
/** A revision with more changes is split without an attempt: it needs --max-txn-ops above 500. */
const maxAtomicChanges = 65_536

const copying: Progress = { state: 'copying', partial: true }
const following = (revision: number): Progress => ({ state: 'following', partial: false, revision })

export class BatchWriter {
  readonly #writer: PositionWriter
  readonly #destination: Side
  #maxWeight = maxBatchBytes

  constructor(writer: PositionWriter, destination: Side) {
    this.#writer = writer
    this.#destination = destination
  }

  /** Applies consecutive revisions. */
  async writeRevisions(revisions: readonly RevisionChanges[]): Promise<void> {
    for (let start = 0; start < revisions.length; ) {
      const batch = this.#takeBatch(revisions, start, ({ changes }) => this.#weigh(changes))
      const { revision, changes } = mergeRevisions(batch)
      if (changes.length === 0) this.#writer.skipTo(revision)
      else if (!(await this.#writeAtomically({ revision, changes }))) {
        if (batch.length > 1) {
          this.#shrinkBelow(changes)
          continue
        }
        await this.writeInParts([changes], revision)
      }
      start += batch.length
    }
  }

  /**
   * Applies any number of changes to distinct keys, after which the copy is at `revision`. The
   * state is `copying` until the last transaction.
   */
  async writeInParts(
    batches: AsyncIterable<readonly KeyChange[]> | Iterable<readonly KeyChange[]>,
    revision: number,
  ): Promise<void> {
    let pending: readonly KeyChange[] = []
    for await (const batch of batches) pending = await this.#writeFullParts(pending.concat(batch))
    while (!(await this.#writePart(pending, following(revision)))) {
      pending = await this.#writeFullParts(pending)
    }
  }

  async #writeAtomically({ revision, changes }: RevisionChanges): Promise<boolean> {
    return changes.length <= maxAtomicChanges && this.#writer.write(changes, following(revision))
  }

  /** Writes all parts but the last, and returns that one. */
  async #writeFullParts(changes: readonly KeyChange[]): Promise<readonly KeyChange[]> {
    for (let start = 0; ; ) {
      const part = this.#takeBatch(changes, start, (change) => this.#weigh([change]))
      if (start + part.length === changes.length) return part
      if (await this.#writePart(part, copying)) start += part.length
    }
  }

  async #writePart(part: readonly KeyChange[], progress: Progress): Promise<boolean> {
    if (await this.#writer.write(part, progress)) return true
    const [first] = part
    if (first !== undefined && part.length === 1) {
      const key = this.#destination.keyOf(first.suffix)
      const reason = describeOversizedValue(key, first.value?.length ?? 0)
      throw new ResetRequiredError(reason, 'valueSize')
    }
    this.#shrinkBelow(part)
    return false
  }

  /** Returns the items from `start` on that fit into a batch, but at least one. */
  #takeBatch<Item>(items: readonly Item[], start: number, weigh: (item: Item) => number): Item[] {
    const batch: Item[] = []
    let weight = 0
    for (let item = items[start]; item !== undefined; item = items[start + batch.length]) {
      weight += weigh(item)
      if (weight > this.#maxWeight && batch.length > 0) break
      batch.push(item)
    }
    return batch
  }

  /** The weight of a change is its size, with a minimum that limits the number of changes. */
  #weigh(changes: readonly KeyChange[]): number {
    let weight = 0
    for (const { suffix, value } of changes) {
      const sizeBytes = this.#destination.prefix.length + suffix.length + (value?.length ?? 0)
      weight += Math.max(sizeBytes, maxBatchBytes / maxBatchChanges)
    }
    return weight
  }

  #shrinkBelow(rejected: readonly KeyChange[]): void {
    this.#maxWeight = this.#weigh(rejected) / 2
  }
}

/** Keeps the last change of each key, because a transaction may not write a key twice. */
function mergeRevisions(revisions: readonly RevisionChanges[]): RevisionChanges {
  const lastChanges = new Map<string, KeyChange>()
  for (const { changes } of revisions) {
    for (const change of changes) lastChanges.set(change.suffix.toString('latin1'), change)
  }
  return { revision: revisions.at(-1)?.revision ?? 0, changes: [...lastChanges.values()] }
}
