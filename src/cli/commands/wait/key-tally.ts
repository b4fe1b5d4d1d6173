// `KeyTally` tracks which of the keys that `wait` observes meet its conditions.
import type { KeyValue } from '../../../protocol/etcd/gen/kv.js'

/** Returns what a key has instead, such as `value.state=running`, or undefined if it matches. */
export type DescribeMismatch = (kv: KeyValue) => string | undefined

export class KeyTally {
  readonly #describeMismatch: DescribeMismatch
  /** Keys are latin1 strings here, which have one character for each byte. */
  readonly #matching = new Set<string>()
  readonly #mismatches = new Map<string, string>()
  #hadKeys = false

  constructor(describeMismatch: DescribeMismatch) {
    this.#describeMismatch = describeMismatch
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

  /** Replaces all keys with those of a read. */
  reset(kvs: readonly KeyValue[]): void {
    this.#matching.clear()
    this.#mismatches.clear()
    for (const kv of kvs) this.put(kv)
  }

  put(kv: KeyValue): void {
    this.#hadKeys = true
    this.delete(kv.key)
    const name = kv.key.toString('latin1')
    const description = this.#describeMismatch(kv)
    if (description === undefined) this.#matching.add(name)
    else this.#mismatches.set(name, description)
  }

  delete(key: Buffer): void {
    const name = key.toString('latin1')
    this.#matching.delete(name)
    this.#mismatches.delete(name)
  }
}
