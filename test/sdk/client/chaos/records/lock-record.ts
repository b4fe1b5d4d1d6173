// `LockRecord` records when the programs and commands believed that they held one lock. It checks
// that no two did so at once, and that their fencing tokens increase. It does no I/O.
import assert from 'node:assert/strict'
import { checkHolds, type LockHold } from '../../../../support/workloads/lock-holders.js'

export interface TokenHold extends LockHold {
  token: number
  /**
   * Tokens of different kinds are not comparable: the library's is the revision at which the holder
   * joined the queue, and the command's is the revision at which it became the first.
   */
  kind: 'library' | 'command'
}

export class LockRecord {
  readonly #holds: TokenHold[] = []
  readonly #restoreTimesMs: number[] = []

  add(hold: TokenHold): void {
    this.#holds.push(hold)
  }

  /**
   * Records a restore. It takes a lock from its holder without notice and lowers the revision, so
   * only the holds that began between the same two restores are compared.
   */
  addRestore(atMs: number): void {
    this.#restoreTimesMs.push(atMs)
  }

  /** @throws AssertionError */
  check(): void {
    let startMs = 0
    for (const endMs of [...this.#restoreTimesMs, Infinity]) {
      const holds = this.#holds.filter(({ fromMs }) => fromMs >= startMs && fromMs < endMs)
      checkHolds(holds)
      checkTokens(holds)
      startMs = endMs
    }
  }
}

function checkTokens(holds: readonly TokenHold[]): void {
  const lastByKind = new Map<string, TokenHold>()
  for (const hold of [...holds].sort((a, b) => a.fromMs - b.fromMs)) {
    const last = lastByKind.get(hold.kind)
    const problem = `${hold.holder} has the token ${hold.token} after ${last?.token}`
    assert(hold.token > (last?.token ?? 0), problem)
    lastByKind.set(hold.kind, hold)
  }
}
