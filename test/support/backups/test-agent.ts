// A test helper that runs a backup agent (`backup follow`) in the test process and captures its
// log.

import type { Connection } from '../../../src/connection/connect.js'
import {
  type BackupAgentDeps,
  runBackupAgent,
} from '../../../src/data/backup/agent/backup-agent.js'
import { readChain } from '../../../src/data/backup/chain/chain.js'
import type { Store } from '../../../src/data/backup/store/store.js'
import { systemRandom } from '../../../src/platform/random.js'
import { systemClock } from '../../../src/platform/time/clock.js'
import { captureLog } from '../capture-log.js'

const dayMs = 24 * 60 * 60 * 1000

export interface TestAgent {
  readonly logLines: string[]
  /**
   * Resolves once the agent has logged a line that contains the text or satisfies the predicate.
   */
  waitForLog(pattern: string | ((line: string) => boolean)): Promise<void>
  /** Resolves once the backup contains everything up to `revision`. */
  waitForRevision(revision: number): Promise<void>
  /** Stops the agent. Resolves with the error that ended it, if there was one. */
  stop(): Promise<unknown>
  readonly ended: Promise<unknown>
}

/** Starts a backup agent whose log lines are available to the test. */
export function startTestAgent(
  store: Store,
  connection: Connection,
  overrides: Partial<BackupAgentDeps> = {},
): TestAgent {
  const logLines: string[] = []
  const waiters = new Set<() => void>()
  const stopping = new AbortController()
  const tell = (text: string): void => {
    logLines.push(text)
    for (const check of waiters) check()
  }
  const ended = runBackupAgent({
    store,
    connection,
    log: captureLog(tell),
    signal: stopping.signal,
    snapshotEveryMs: dayMs,
    clock: systemClock,
    random: systemRandom,
    ...overrides,
  }).catch((error: unknown) => error)
  return {
    logLines,
    ended,
    waitForLog: (pattern) =>
      new Promise((resolve) => {
        const matches =
          typeof pattern === 'string' ? (line: string): boolean => line.includes(pattern) : pattern
        const check = (): void => {
          if (!logLines.some(matches)) return
          waiters.delete(check)
          resolve()
        }
        waiters.add(check)
        check()
      }),
    async waitForRevision(revision) {
      for (;;) {
        const last = (await readChain(store)).runs.at(-1)?.segments.at(-1)?.lastRevision ?? 0
        if (last >= revision) return
        await new Promise((resolve) => systemClock.after(20, () => resolve(undefined)))
      }
    },
    stop() {
      stopping.abort()
      return ended
    },
  }
}
