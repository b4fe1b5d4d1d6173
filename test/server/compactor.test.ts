// When a leader compacts by itself, and what its log says, on a clock that is moved by hand.
import { expect, test } from 'vitest'
import { silentLog } from '../../src/platform/log.js'
import { EtcdError } from '../../src/protocol/etcd/rpc-errors.js'
import { startAutoCompaction } from '../../src/server/compactor.js'
import { newManualClock } from '../support/manual-clock.js'

const minute = 60_000

function compacting(
  config: Parameters<typeof startAutoCompaction>[0],
  answer: (revision: number) => Promise<unknown> = async () => {},
) {
  const clock = newManualClock()
  const asked: number[] = []
  const warnings: string[] = []
  const store = { revision: 100 }
  startAutoCompaction(config, {
    clock,
    log: { ...silentLog, warn: (msg) => warnings.push(msg) },
    revision: () => store.revision,
    isLeader: () => true,
    compact(revision) {
      asked.push(revision)
      return answer(revision)
    },
  })
  /** Lets what was answered meanwhile arrive. */
  const pass = async (ms: number) => {
    for (let left = ms; left > 0; left -= minute) {
      clock.advance(Math.min(left, minute))
      await Promise.resolve()
      await Promise.resolve()
    }
  }
  return { asked, warnings, store, pass }
}

const periodic = { autoCompactionMode: 'periodic', autoCompactionRetention: 10 * minute } as const
const byRevision = { autoCompactionMode: 'revision', autoCompactionRetention: 40 } as const

test.each([periodic, byRevision])('an idle store is compacted once: %o', async (config) => {
  const { asked, warnings, store, pass } = compacting(config)
  await pass(60 * minute)
  expect(asked).toHaveLength(1)
  store.revision = 200
  await pass(60 * minute)
  expect(asked).toHaveLength(2)
  expect(warnings).toEqual([])
})

test('what somebody else has compacted is neither a failure nor tried again', async () => {
  const { asked, warnings, pass } = compacting(periodic, async () => {
    throw new EtcdError('compacted')
  })
  await pass(60 * minute)
  expect([asked, warnings]).toEqual([[100], []])
})

test('what failed is tried again', async () => {
  const { asked, warnings, pass } = compacting(periodic, async () => {
    throw new EtcdError('timeout')
  })
  await pass(35 * minute)
  expect(asked).toEqual([100, 100, 100])
  expect(warnings).toContain('failed auto periodic compaction')
})
