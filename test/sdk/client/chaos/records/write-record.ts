// `WriteRecord` records what the client reported for writes that each create a new key, and checks
// the reports against the store. It does no I/O.
import assert from 'node:assert/strict'

export type WriteOutcome = 'acknowledged' | 'failed' | 'unknown'

export class WriteRecord {
  /** The keys that must exist, each with the time at which its write began. */
  readonly #acknowledged = new Map<string, number>()
  /** The keys that must never exist, each with the error of its write. */
  readonly #failed = new Map<string, unknown>()
  #restoredAtMs = 0

  /** Records a write, with its error if it has one, and returns what the client has reported. */
  add(key: string, { fromMs, error }: { fromMs: number; error?: unknown }): WriteOutcome {
    if (error === undefined) {
      this.#acknowledged.set(key, fromMs)
      return 'acknowledged'
    }
    if (Reflect.get(Object(error), 'isOutcomeUnknown') === true) return 'unknown'
    this.#failed.set(key, error)
    return 'failed'
  }

  /** Records a restore, which may have undone the writes that began before `atMs`. */
  addRestore(atMs: number): void {
    this.#restoredAtMs = atMs
  }

  /**
   * Checks the writes so far against the keys that `readKeys` returns.
   * @throws AssertionError
   */
  async check(readKeys: () => Promise<ReadonlySet<string>>): Promise<void> {
    const acknowledged = [...this.#acknowledged]
    const stored = await readKeys()
    for (const [key, fromMs] of acknowledged) {
      const isKept = stored.has(key) || fromMs < this.#restoredAtMs
      assert(isKept, `the write of ${key} was acknowledged, but the key does not exist`)
    }
    for (const [key, error] of this.#failed) {
      assert(!stored.has(key), `the write of ${key} was applied, but failed for certain: ${error}`)
    }
  }
}
