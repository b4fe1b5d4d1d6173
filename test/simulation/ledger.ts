// `Ledger` records what changed at each revision as members apply it, and checks response headers
// against that. A write must report the revision at which it took effect, and a read must report a
// revision at which the store matched its result, so that a watch from the next revision misses
// nothing.
import assert from 'node:assert/strict'
import type { RecoveredMember } from '../../src/server/recovery/recover.js'
import { isWrite } from './history.js'
import type { Call, CallResult } from './linearizable.js'

/** A change to one key. */
interface Change {
  revision: number
  /** Undefined if the key was deleted. */
  value: string | undefined
}

export type KeyValueMap = ReadonlyMap<string, string>

export class Ledger {
  readonly #byKey = new Map<string, Change[]>()
  /** The revision up to which all changes are recorded. */
  #revision = 1

  /**
   * Records the changes that a member applies. `InvariantChecker` compares members with each other.
   */
  follow({ state }: RecoveredMember): void {
    state.store.onChange((changes, revision) => {
      if (revision !== this.#revision + 1) return
      this.#revision = revision
      for (const { key, value, tombstone } of changes) {
        const name = key.toString()
        const keyChanges = this.#byKey.get(name) ?? []
        keyChanges.push({ revision, value: tombstone ? undefined : value.toString() })
        this.#byKey.set(name, keyChanges)
      }
    })
  }

  /**
   * Asserts that the response matches the key's value at `revision` and, for a write, its previous
   * value.
   */
  check(
    key: string,
    call: Call,
    { answer, revision }: { answer: CallResult; revision: number },
  ): void {
    const wrote = isWrite(call, answer)
    const reported = wrote ? ('value' in call ? call.value : undefined) : answer.before
    const actual = this.#valueAt(key, revision)
    const what = `${call.kind} ${key} names revision ${revision}`
    assert(actual === reported, `${what}, where it was ${actual}, not ${reported}`)
    if (!wrote || answer.swapped) return
    const before = this.#valueAt(key, revision - 1)
    assert(before === answer.before, `${what}, before which it was ${before}, not ${answer.before}`)
  }

  #valueAt(key: string, revision: number): string | undefined {
    return this.#byKey.get(key)?.findLast((change) => change.revision <= revision)?.value
  }

  /** Asserts that the result contains exactly the keys and values that existed at `revision`. */
  checkAll(keyValues: KeyValueMap, revision: number, what: string): void {
    const lines: string[] = []
    for (const key of new Set([...this.#byKey.keys(), ...keyValues.keys()])) {
      const [reported, actual] = [keyValues.get(key), this.#valueAt(key, revision)]
      if (reported !== actual)
        lines.push(abbreviatePadding(`${key} is ${reported} and was ${actual}`))
    }
    assert(lines.length === 0, `${what} is not of revision ${revision}:\n${lines.join('\n')}`)
  }

  /** Asserts that the key was deleted at `revision`, at which its lease was revoked. */
  checkDeletedAt(key: string, revision: number): void {
    const deletedAt = this.#byKey.get(key)?.findLast(({ value }) => value === undefined)?.revision
    const isTrue = deletedAt === undefined || deletedAt === revision
    assert(isTrue, `the lease of ${key} ended at ${revision}, the key at ${deletedAt}`)
  }
}

/** Shortens the dots with which values are padded. */
export const abbreviatePadding = (line: string): string => line.replaceAll(/\.{2,}/g, '…')
