// `KeyTally` tracks which of the keys that `wait` observes meet its conditions.
import type { KeyValue } from '../../../protocol/etcd/gen/kv.js'
import type { UnjudgedRows } from '../../output/columns/query-types.js'

interface Mismatch {
  /** What the key has instead, such as `value.state=running`. */
  readonly description: string
  readonly unjudgedReason?: string
}

/** Returns undefined if a key matches. */
export type FindMismatch = (kv: KeyValue) => Mismatch | undefined

export class KeyTally {
  readonly #findMismatch: FindMismatch
  /** Keys are latin1 strings here, which have one character for each byte. */
  readonly #matching = new Set<string>()
  readonly #mismatches = new Map<string, string>()
  /** The reasons of those mismatches that could not be judged. */
  readonly #unjudged = new Map<string, string>()
  #hadKeys = false

  constructor(findMismatch: FindMismatch) {
    this.#findMismatch = findMismatch
  }

  get matchCount(): number {
    return this.#matching.size
  }

  get keyCount(): number {
    return this.#matching.size + this.#mismatches.size
  }

  /** Whether any key was ever observed, even one that does not match. */
  get hadKeys(): boolean {
    return this.#hadKeys
  }

  get firstMatch(): Buffer | undefined {
    const [name] = this.#matching
    return name === undefined ? undefined : Buffer.from(name, 'latin1')
  }

  get firstMismatch(): { key: Buffer; description: string } | undefined {
    const [entry] = this.#mismatches
    return entry && { key: Buffer.from(entry[0], 'latin1'), description: entry[1] }
  }

  get unjudged(): UnjudgedRows | undefined {
    const [entry] = this.#unjudged
    const count = this.#unjudged.size
    return entry && { count, key: Buffer.from(entry[0], 'latin1'), reason: entry[1] }
  }

  /** Replaces all keys with those of a read. */
  reset(kvs: readonly KeyValue[]): void {
    this.#matching.clear()
    this.#mismatches.clear()
    this.#unjudged.clear()
    for (const kv of kvs) this.put(kv)
  }

  put(kv: KeyValue): void {
    this.#hadKeys = true
    this.delete(kv.key)
    const name = kv.key.toString('latin1')
    const mismatch = this.#findMismatch(kv)
    if (mismatch === undefined) this.#matching.add(name)
    else this.#mismatches.set(name, mismatch.description)
    if (mismatch?.unjudgedReason !== undefined) this.#unjudged.set(name, mismatch.unjudgedReason)
  }

  delete(key: Buffer): void {
    const name = key.toString('latin1')
    this.#matching.delete(name)
    this.#mismatches.delete(name)
    this.#unjudged.delete(name)
  }
}
