// Tests when a leader compacts automatically and what it logs, and how the compacted records are
// removed, using a manual clock.
import { expect, test } from 'vitest'
import { silentLog } from '../../src/platform/log.js'
import { EtcdError } from '../../src/protocol/etcd/rpc-errors.js'
import { CompactionRemover, startAutoCompaction } from '../../src/server/compactor.js'
import { MemberStats } from '../../src/server/metrics/member-stats.js'
import { recordsPerStep } from '../../src/storage/mvcc/compaction.js'
import { Store } from '../../src/storage/mvcc/store.js'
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

test('the removal of many records pauses, so that requests are served in between', async () => {
  const store = new Store()
  const key = Buffer.from('k')
  for (let count = 0; count < recordsPerStep + 10; count++) {
    const txn = store.begin()
    txn.put(key, key, 0n)
    txn.end()
  }
  store.compact(store.revision)
  const platform = { clock: createManualClock(), log: silentLog }
  const removal = new CompactionRemover(store, platform, new MemberStats(platform, 100)).remove()
  await new Promise(setImmediate)
  expect(store.canRemoveCompacted).toBe(true)
  while (store.canRemoveCompacted) {
    platform.clock.advance(minute)
    await new Promise(setImmediate)
  }
  await removal
  expect(store.recordCount).toBe(1)
})
