// `LiveKeys` follows a history of records, and knows where the newest record of each key is.
import type { Leaf } from '../../../storage/bbolt/leaf.js'
import { parseKeyValue } from '../../../storage/mvcc/key-value.js'
import { KeyTable } from '../../snapshot/keys/key-table.js'
import type { KeyLeaf } from '../database/key-leaf.js'
import { type LeafStore, locationOf, revisionOf } from '../database/leaf-store.js'
import type { RevisionRange } from '../report.js'
import type { KeyCandidates } from './key-candidates.js'

interface LiveKeysDeps {
  readonly store: LeafStore
  readonly candidates: KeyCandidates
  /** Every record after this revision must follow from the earlier ones. */
  readonly compactRevision: number
  isKnownLease(id: bigint): boolean
}

const deleted = 0

export class LiveKeys {
  readonly candidates: KeyCandidates
  readonly #deps: LiveKeysDeps
  readonly #parent: LiveKeys | undefined
  readonly #locations = new KeyTable((length) => new Uint32Array(length))
  readonly #keysWithUnknownLease = new Map<string, bigint>()
  #firstContradiction: number | undefined

  constructor(deps: LiveKeysDeps, parent?: LiveKeys) {
    this.candidates = deps.candidates
    this.#deps = deps
    this.#parent = parent
  }

  /** The first revision that creates a key that exists, or changes one that does not. */
  get firstContradiction(): number | undefined {
    return this.#firstContradiction
  }

  count(): number {
    return this.#locations.countNonZero()
  }

  /** Returns the leases that have keys, although `isKnownLease` rejects them. */
  unknownLeases(): Set<bigint> {
    return new Set(this.#keysWithUnknownLease.values())
  }

  /** Returns keys for a trial replay, whose additions do not affect these. */
  fork(): LiveKeys {
    return new LiveKeys(this.#deps, this)
  }

  /** Returns the location of the key's newest record, or undefined if the key does not exist. */
  locate(bytes: Buffer, start = 0, end = bytes.length): number | undefined {
    const location = this.#locations.get(bytes, start, end)
    if (location === undefined) return this.#parent?.locate(bytes, start, end)
    return location === deleted ? undefined : location
  }

  /** Adds the next leaves of the history, or only their records in `range`. */
  async add(leaves: readonly KeyLeaf[], range?: RevisionRange): Promise<void> {
    for await (const batch of this.#deps.store.scan(leaves)) {
      for (const leaf of batch) {
        for (let index = 0; index < leaf.count; index++) this.#addRecord(leaf, index, range)
      }
    }
  }

  #addRecord(leaf: Leaf, index: number, range: RevisionRange | undefined): void {
    const { bytes } = leaf
    const record = parseKeyValue(bytes, leaf.valueStart(index), leaf.valueEnd(index))
    if (record === undefined || record.keyStart === record.keyEnd) return
    const { keyStart: start, keyEnd: end, fields } = record
    const { main, tombstone } = revisionOf(leaf, index)
    if (range !== undefined && (main < range.from || main > range.to)) return
    if (main > this.#deps.compactRevision && this.#firstContradiction === undefined) {
      const exists = this.locate(bytes, start, end) !== undefined
      if (exists === (fields.version === 1)) this.#firstContradiction = main
    }
    this.#locations.set(bytes, start, end, tombstone ? deleted : locationOf(leaf, index))
    if (!tombstone) this.candidates.add(bytes, { start, end }, fields.lease)
    if (fields.lease !== 0n && !this.#deps.isKnownLease(fields.lease)) {
      this.#keysWithUnknownLease.set(bytes.toString('latin1', start, end), fields.lease)
    } else if (this.#keysWithUnknownLease.size > 0) {
      this.#keysWithUnknownLease.delete(bytes.toString('latin1', start, end))
    }
  }
}
