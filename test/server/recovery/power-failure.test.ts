// Simulates a power failure at any moment while clients write; only a random part of the unsynced
// data survives. After the restart, every acknowledged write must be present, an unacknowledged
// write may be, and the state must be consistent with the history.
import { afterEach, describe, expect, test } from 'vitest'
import type { Connection } from '../../../src/connection/connect.js'
import { silentLog } from '../../../src/platform/log.js'
import { systemRandom } from '../../../src/platform/random.js'
import { systemClock } from '../../../src/platform/time/clock.js'
import { resolveServerConfig } from '../../../src/server/config.js'
import { type Server, startServer } from '../../../src/server/server.js'
import { connected, failure } from '../../support/clients/connecting.js'
import { isInterruptedCall } from '../../support/clients/interrupted-call.js'
import { FakeFiles } from '../../support/disks/fake-files.js'
import { firstSeeds, repetitions } from '../../support/runner/repetitions.js'
import { sweepOffsets } from '../../support/storage/sweep.js'
import { seededRandom } from '../../support/values/seeded-random.js'

const writerCount = 6
const everything = { key: Buffer.from([0]), range_end: Buffer.from([0]) }

/** The last acknowledged value and the last attempted value of one writer. */
interface WriteProgress {
  acknowledged: number
  attempted: number
}

const writerKey = (at: number): string => `writer ${at}`

const running: Server[] = []
afterEach(async () => {
  for (const server of running.splice(0)) await server.close().catch(() => {})
})

async function start(files: FakeFiles): Promise<{ server: Server; endpoint: string }> {
  const config = resolveServerConfig({
    dataDir: '/data',
    listenClientUrls: ['http://127.0.0.1:0'],
    listenPeerUrls: [],
    snapshotCount: 10,
  })
  const server = await startServer(config, {
    files,
    clock: systemClock,
    random: systemRandom,
    log: silentLog,
  })
  running.push(server)
  return { server, endpoint: server.endpoints[0] ?? '' }
}

/** Puts 1, 2, 3, ... under the key of this writer until the power fails. */
async function write(
  { kv }: Connection,
  { name, progress, signal }: { name: string; progress: WriteProgress; signal: AbortSignal },
): Promise<void> {
  try {
    for (;;) {
      progress.attempted++
      const request = { key: Buffer.from(name), value: Buffer.from(String(progress.attempted)) }
      await kv.put(request, { signal })
      progress.acknowledged = progress.attempted
    }
  } catch (error) {
    if (!isInterruptedCall(error)) throw error
  }
}

describe('a power failure', () => {
  test.each(firstSeeds(repetitions({ always: 3, all: 20 })))(
    'loses no acknowledged write (seed %i)',
    async (seed) => {
      const random = seededRandom(seed)
      const files = new FakeFiles({ random })
      const progress = Array.from({ length: writerCount }, () => ({
        acknowledged: 0,
        attempted: 0,
      }))
      for (let round = 0; round < 4; round++) {
        const { server, endpoint } = await start(files)
        await using connection = await connected(endpoint)
        await checkDurability(connection, progress)
        files.powerFailsAfter(5 + random(60))
        const powerLost = new AbortController()
        const writers = progress.map((each, at) =>
          write(connection, { name: writerKey(at), progress: each, signal: powerLost.signal }),
        )
        await server.failed
        powerLost.abort()
        await Promise.all(writers)
        await server.close().catch(() => {})
        await restartAfterCrash(files)
      }
      const { endpoint } = await start(files)
      await using connection = await connected(endpoint)
      await checkDurability(connection, progress)
      expect(progress.every(({ acknowledged }) => acknowledged > 0)).toBe(true)
    },
  )
})

describe('a power failure during the first start', () => {
  /** The disk operations to test. The last is beyond those that a first start performs. */
  const steps = sweepOffsets({ end: 30, stride: 3 })
  let startedCount = 0

  test.each(steps)('at step %i does not prevent the next start', async (step) => {
    const files = new FakeFiles({ random: seededRandom(step) })
    files.powerFailsAfter(step)
    const first = await start(files).catch(() => undefined)
    if (first !== undefined) startedCount++
    await first?.server.kill().catch(() => {})
    await restartAfterCrash(files)
    const { endpoint } = await start(files)
    await using connection = await connected(endpoint)
    await connection.kv.put({ key: Buffer.from('k') })
    expect((await connection.cluster.memberList({})).members).toHaveLength(1)
  })

  test('occurred before the start finished at some steps, and after it at others', () => {
    expect(startedCount).toBeGreaterThan(0)
    expect(startedCount).toBeLessThan(steps.length)
  })
})

describe('a power failure during the shutdown checkpoint', () => {
  const keyCount = 250
  /** This exceeds the snapshot count, so a checkpoint also begins before the shutdown. */
  const txnCount = repetitions({ always: 25, all: 250 })
  /** The disk operations to test. The last is beyond those that a shutdown performs. */
  const steps = sweepOffsets({ end: 25, stride: 3 })
  let survivedCount = 0

  test.each(steps)('at step %i loses no data', async (step) => {
    const files = new FakeFiles({ random: seededRandom(step) })
    const { server, endpoint } = await start(files)
    await using connection = await connected(endpoint)
    const txns = Array.from({ length: txnCount }, (_, txn) => {
      const success = Array.from({ length: keyCount / txnCount }, (_, at) => ({
        request_put: { key: Buffer.from(`key ${txn}.${at}`), value: Buffer.alloc(20) },
      }))
      return connection.kv.txn({ success })
    })
    await Promise.all(txns)
    const before = await connection.maintenance.hashKV({})
    await connection.close()
    files.powerFailsAfter(step)
    await server.close().catch(() => {})
    if (files.hasPower) survivedCount++
    await restartAfterCrash(files)
    const restarted = await start(files)
    await using after = await connected(restarted.endpoint)
    expect((await after.maintenance.hashKV({})).hash).toBe(before.hash)
    expect((await after.kv.range({ ...everything, count_only: true })).count).toBe(String(keyCount))
    await after.kv.put({ key: Buffer.from('one more') })
  })

  test('occurred before the shutdown finished at some steps, and after it at others', () => {
    expect(survivedCount).toBeGreaterThan(0)
    expect(survivedCount).toBeLessThan(steps.length)
  })
})

test('pending writes fail immediately when the disk fails', async () => {
  const files = new FakeFiles({ random: seededRandom(1) })
  const { server, endpoint } = await start(files)
  await using connection = await connected(endpoint)
  await connection.kv.put({ key: Buffer.from('k') })
  files.powerFailsAfter(0)
  const puts = Array.from({ length: 5 }, () => connection.kv.put({ key: Buffer.from('k') }))
  for (const result of await Promise.allSettled(puts)) {
    expect(result).toMatchObject({ reason: { message: 'etcdserver: server stopped' } })
  }
  expect((await server.failed).message).toContain('power')
  expect((await failure(connection.kv.range({ key: Buffer.from('k') }))).message).toBe(
    'etcdserver: server stopped',
  )
})

/** Crashes the file system, which loses unsynced data. */
async function restartAfterCrash(files: FakeFiles): Promise<void> {
  running.splice(0)
  files.crash()
  // In reality the lock holder would be a process from the previous boot. Here it is this process,
  // so remove the lock.
  await files.remove('/data/member/tsctl.lock')
}

/**
 * Checks that no acknowledged write was lost, and adopts any unacknowledged write that took effect.
 */
async function checkDurability({ kv }: Connection, progress: WriteProgress[]): Promise<void> {
  const { kvs } = await kv.range(everything)
  const values = new Map(kvs.map(({ key, value }) => [key.toString(), Number(value)]))
  const storedValues = progress.map((_, at) => values.get(writerKey(at)) ?? 0)
  progress.forEach((each, at) => {
    const value = storedValues[at] ?? 0
    expect(value).toBeGreaterThanOrEqual(each.acknowledged)
    expect(value).toBeLessThanOrEqual(each.attempted)
    each.acknowledged = value
    each.attempted = value
  })
}
