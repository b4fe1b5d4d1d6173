// `RecordCursor` reads the records of a history one revision at a time, with one leaf in memory.
import { countWhile } from '../../../platform/count-while.js'
import type { KeyLeaf } from './key-leaf.js'
import type { KeyRecord, LeafStore } from './leaf-store.js'

export class RecordCursor {
  readonly #leaves: readonly KeyLeaf[]
  readonly #store: LeafStore
  #current: { leaf: KeyLeaf; records: readonly KeyRecord[] } | undefined

  constructor(leaves: readonly KeyLeaf[], store: LeafStore) {
    this.#leaves = leaves
    this.#store = store
  }

  /** Returns the leaves that have records of the revisions `from` to `to`. */
  leavesOf(from: number, to: number): readonly KeyLeaf[] {
    const start = countWhile(this.#leaves, ({ lastMain }) => lastMain < from)
    const end = countWhile(this.#leaves, ({ firstMain }) => firstMain <= to)
    return this.#leaves.slice(start, end)
  }

  async read(revision: number): Promise<KeyRecord[]> {
    const found: KeyRecord[] = []
    for (const leaf of this.leavesOf(revision, revision)) {
      if (this.#current?.leaf !== leaf)
        this.#current = { leaf, records: await this.#store.readRecords(leaf) }
      for (const record of this.#current.records) if (record.main === revision) found.push(record)
    }
    return found
  }
}
