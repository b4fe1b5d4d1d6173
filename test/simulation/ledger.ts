// ledger.ts: what changed at each revision, as members applied it, and what the headers of answers
// must therefore say. A write names the revision at which it took effect, a read one at which the
// store was as the answer has it, so that whoever watches from the next revision on misses nothing.
import assert from 'node:assert/strict'
import type { RecoveredMember } from '../../src/server/recovery/recover.js'
import { isWrite } from './history.js'
import type { Answer, Call } from './linearizable.js'

/** Of one key. */
interface Change {
  revision: number
  /** Undefined: it was deleted. */
  value: string | undefined
}

export type Pairs = ReadonlyMap<string, string>

export class Ledger {
  readonly #byKey = new Map<string, Change[]>()
  /** Up to here it is known what happened. */
  #revision = 1

  /** Learns from what the member applies. Members are compared with each other elsewhere. */
  follow({ state }: RecoveredMember): void {
    state.store.onChange((changes, revision) => {
      if (revision !== this.#revision + 1) return
      this.#revision = revision
      for (const { key, value, tombstone } of changes) {
        const name = key.toString()
        const known = this.#byKey.get(name) ?? []
        known.push({ revision, value: tombstone ? undefined : value.toString() })
        this.#byKey.set(name, known)
      }
    })
  }

  /** The key was at the revision as the answer says, and before a write as that says. */
  check(key: string, call: Call, { answer, revision }: { answer: Answer; revision: number }): void {
    const wrote = isWrite(call, answer)
    const told = wrote ? ('value' in call ? call.value : undefined) : answer.before
    const was = this.#valueAt(key, revision)
    const what = `${call.kind} ${key} names revision ${revision}`
    assert(was === told, `${what}, where it was ${was}, not ${told}`)
    if (!wrote || answer.swapped) return
    const before = this.#valueAt(key, revision - 1)
    assert(before === answer.before, `${what}, before which it was ${before}, not ${answer.before}`)
  }

  #valueAt(key: string, revision: number): string | undefined {
    return this.#byKey.get(key)?.findLast((change) => change.revision <= revision)?.value
  }

  /** The answer has all keys that there were at the revision, and no others. */
  checkAll(pairs: Pairs, revision: number, what: string): void {
    const lines: string[] = []
    for (const key of new Set([...this.#byKey.keys(), ...pairs.keys()])) {
      const [told, was] = [pairs.get(key), this.#valueAt(key, revision)]
      if (told !== was) lines.push(brief(`${key} is ${told} and was ${was}`))
    }
    assert(lines.length === 0, `${what} is not of revision ${revision}:\n${lines.join('\n')}`)
  }

  /** A lease that held the key was given back at the revision: that is when the key went. */
  checkGone(key: string, revision: number): void {
    const gone = this.#byKey.get(key)?.findLast(({ value }) => value === undefined)?.revision
    const isTrue = gone === undefined || gone === revision
    assert(isTrue, `the lease of ${key} ended at ${revision}, the key at ${gone}`)
  }
}

/** Values are made long with dots. */
export const brief = (line: string): string => line.replaceAll(/\.{2,}/g, '…')
