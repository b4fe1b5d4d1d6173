// Tests when a leader compacts automatically and what it logs, using a manual clock.
import { expect, test } from 'vitest'
import { silentLog } from '../../src/platform/log.js'
import { EtcdError } from '../../src/protocol/etcd/rpc-errors.js'
import { startAutoCompaction } from '../../src/server/compactor.js'
import { createManualClock } from '../support/clocks/manual-clock.js'

const minute = 60_000

function startCompactor(
  config: Parameters<typeof startAutoCompaction>[0],
  onCompact: (revision: number) => Promise<unknown> = async () => {},
) {
  const clock = createManualClock()
  const requestedRevisions: number[] = []
  const warnings: string[] = []
  const store = { revision: 100 }
  startAutoCompaction(config, {
    clock,
    log: { ...silentLog, warn: (msg) => warnings.push(msg) },
    revision: () => store.revision,
    isLeader: () => true,
    compact(revision) {
      requestedRevisions.push(revision)
      return onCompact(revision)
    },
  })
  /**
   * Advances the clock a minute at a time, letting pending compaction results settle after each
   * step.
   */
  const advance = async (ms: number) => {
    for (let remainingMs = ms; remainingMs > 0; remainingMs -= minute) {
      clock.advance(Math.min(remainingMs, minute))
      await Promise.resolve()
      await Promise.resolve()
    }
  }
  return { requestedRevisions, warnings, store, advance }
}

const periodic = { autoCompactionMode: 'periodic', autoCompactionRetention: 10 * minute } as const
const byRevision = { autoCompactionMode: 'revision', autoCompactionRetention: 40 } as const

test.each([periodic, byRevision])('an idle store is compacted once: %o', async (config) => {
  const { requestedRevisions, warnings, store, advance } = startCompactor(config)
  await advance(60 * minute)
  expect(requestedRevisions).toHaveLength(1)
  store.revision = 200
  await advance(60 * minute)
  expect(requestedRevisions).toHaveLength(2)
  expect(warnings).toEqual([])
})

test('a revision that is already compacted causes no warning and no retry', async () => {
  const { requestedRevisions, warnings, advance } = startCompactor(periodic, async () => {
    throw new EtcdError('compacted')
  })
  await advance(60 * minute)
  expect([requestedRevisions, warnings]).toEqual([[100], []])
})

test('a failed compaction is logged and retried', async () => {
  const { requestedRevisions, warnings, advance } = startCompactor(periodic, async () => {
    throw new EtcdError('timeout')
  })
  await advance(35 * minute)
  expect(requestedRevisions).toEqual([100, 100, 100])
  expect(warnings).toContain('failed auto periodic compaction')
})
