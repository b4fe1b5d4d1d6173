// These tests check how a cache confirms its revision when its requests fail or get no response. An
// unhandled rejection would end the user's program, and fails the test run.
import { expect, test } from 'vitest'
import type { Connection } from '../../../src/connection/connection.js'
import { bugsOfVersion } from '../../../src/connection/watch/workarounds/server-bugs.js'
import { systemClock } from '../../../src/platform/time/clock.js'
import { EtcdError } from '../../../src/protocol/etcd/rpc-errors.js'
import { CacheProgress } from '../../../src/sdk/client/cache-progress.js'
import { createManualClock } from '../../support/clocks/manual-clock.js'
import { eventually } from '../../support/servers/cluster.js'

test('a rejected progress request is ignored, and the next poll sends another one', async () => {
  let requestCount = 0
  const progress = new CacheProgress({
    connection: {} as Connection,
    clock: systemClock,
    key: Buffer.from('k'),
    call: {},
    async fetchMatchingRevision() {
      if (++requestCount === 1) throw new EtcdError('permissionDenied')
      return 7
    },
  })
  progress.confirm()
  await eventually('the revision advances', async () => {
    await progress.poll(1, undefined)
    return progress.revision > 0 || undefined
  })
  expect([progress.revision, requestCount]).toEqual([7, 2])
})

test.each(['reaches()', 'the heartbeat'])(
  '%s compares the keys if progress requests get no response',
  async (caller) => {
    const clock = createManualClock()
    const kv = { range: async () => ({ header: { revision: '7' } }) }
    const progress = new CacheProgress({
      connection: { kv } as unknown as Connection,
      clock,
      key: Buffer.from('k'),
      call: {},
      fetchMatchingRevision: async () => 7,
    })
    progress.watch = {
      requestProgress: async () => {},
      fetchServerBugs: async () => bugsOfVersion('3.7.0'),
      async *[Symbol.asyncIterator]() {},
    }
    progress.confirm()
    await eventually('the revision advances', async () => {
      clock.advance(1000)
      if (caller === 'reaches()') void progress.poll(1, undefined)
      else progress.checkSilence()
      return progress.revision === 7 || undefined
    })
  },
)

test('a forward jump counts towards the age until a later read has a response', async () => {
  const manual = createManualClock()
  let offsetMs = 0
  const reads: (() => void)[] = []
  const range = () =>
    new Promise((resolve) => reads.push(() => resolve({ header: { revision: '0' } })))
  const progress = new CacheProgress({
    connection: { kv: { range } } as unknown as Connection,
    clock: { ...manual, wall: () => manual.now() + offsetMs },
    key: Buffer.from('k'),
    call: {},
    fetchMatchingRevision: async () => undefined,
  })
  const respond = () => {
    reads.shift()?.()
    return new Promise(setImmediate)
  }
  progress.confirm()
  manual.advance(100)
  offsetMs += 30_000
  expect(progress.ageMs).toBe(30_100)
  // This response of the watch may have arrived before the machine slept.
  progress.confirm()
  expect(progress.ageMs).toBe(30_000)
  progress.checkSilence()
  offsetMs += 500
  await respond()
  expect(progress.ageMs).toBe(500)
  progress.checkSilence()
  await respond()
  offsetMs -= 60_000
  expect(progress.ageMs).toBe(0)
})
