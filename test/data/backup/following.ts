// following.ts: a follower in this process, for a test.

import type { Connection } from '../../../src/connection/connect.js'
import { type BackupAgentDeps, runBackupAgent } from '../../../src/data/backup/backup-agent.js'
import { readChain } from '../../../src/data/backup/chain.js'
import type { Store } from '../../../src/data/backup/store.js'
import { systemClock } from '../../../src/platform/clock.js'
import { systemRandom } from '../../../src/platform/random.js'

const dayMs = 24 * 60 * 60 * 1000

export interface Following {
  readonly told: string[]
  /** Resolves when the follower has said something like this. */
  said(what: string | ((line: string) => boolean)): Promise<void>
  /** Resolves when the backup has everything up to a revision. */
  reached(revision: number): Promise<void>
  /** Resolves with what ended it, if that was an error. */
  stop(): Promise<unknown>
  readonly ended: Promise<unknown>
}

/** Starts a follower that says everything to the test. */
export function following(
  store: Store,
  connection: Connection,
  more: Partial<BackupAgentDeps> = {},
): Following {
  const told: string[] = []
  const waiting = new Set<() => void>()
  const stopping = new AbortController()
  const tell = (text: string): void => {
    told.push(text)
    for (const look of waiting) look()
  }
  const ended = runBackupAgent({
    store,
    connection,
    log: tell,
    signal: stopping.signal,
    snapshotEveryMs: dayMs,
    clock: systemClock,
    random: systemRandom,
    ...more,
  }).catch((error: unknown) => error)
  return {
    told,
    ended,
    said: (what) =>
      new Promise((resolve) => {
        const isMeant =
          typeof what === 'string' ? (line: string): boolean => line.includes(what) : what
        const look = (): void => {
          if (!told.some(isMeant)) return
          waiting.delete(look)
          resolve()
        }
        waiting.add(look)
        look()
      }),
    async reached(revision) {
      for (;;) {
        const last = (await readChain(store)).runs.at(-1)?.segments.at(-1)?.last ?? 0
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
