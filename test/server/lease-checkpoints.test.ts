// Tests lease checkpoints. When they are enabled, the remaining TTL of a long lease is written to
// the log so that the next leader resumes from it, both after a crash and in a real etcd that takes
// over the log.
import { cp, rm } from 'node:fs/promises'
import path from 'node:path'
import { beforeEach, describe, expect, test } from 'vitest'
import type { Connection } from '../../src/connection/connect.js'
import { silentLog } from '../../src/platform/log.js'
import { LeaseCheckpointRequest } from '../../src/protocol/etcd/gen/raft_internal.js'
import { startServer } from '../../src/sdk/test-server/library.js'
import { startLeaseCheckpoints } from '../../src/server/background.js'
import { requestField } from '../../src/server/proposer.js'
import { connected } from '../support/clients/connecting.js'
import { createManualClock } from '../support/clocks/manual-clock.js'
import { testDir } from '../support/disks/test-dirs.js'
import { copyLiveDataDir } from '../support/servers/embedded.js'
import { describeWithEtcd, startRealEtcd } from '../support/servers/real-etcd.js'

const lease = '4711'
const ttlSeconds = 3_600
/** The interval at which the remaining TTL of longer leases is checkpointed. */
const intervalSeconds = 300
/** The largest remaining TTL after one checkpoint; a new leader adds an election timeout. */
const maxRemainingSeconds = ttlSeconds - intervalSeconds + 1

const remainingTtl = async ({ lease: leaseClient }: Connection): Promise<number> =>
  Number((await leaseClient.leaseTimeToLive({ ID: lease })).TTL)

describe('a one-hour lease, after six minutes and a crash,', () => {
  let parent: string
  /**
   * `dir` is the data directory in which the lease is granted. `crashDir` is its copy at the time
   * of the crash, when only the log has the lease.
   */
  let dir: string
  let crashDir: string
  beforeEach(() => {
    parent = testDir()
    dir = path.join(parent, 'dir')
    crashDir = path.join(parent, 'left')
  })

  async function start(dataDir: string, leaseCheckpoint: boolean) {
    const config = { leaseCheckpoint, maxClusterVersion: '3.4.0' }
    const server = await startServer({ storage: { dir: dataDir }, config })
    const connection = await connected(server.endpoint)
    const stop = async () => {
      await connection.close()
      await server.stop()
    }
    return { server, connection, [Symbol.asyncDispose]: stop }
  }

  /**
   * Grants the lease, advances the clock by six minutes, runs `work`, and copies the data directory
   * as a crash would leave it.
   */
  async function runUntilCrash(
    leaseCheckpoint: boolean,
    work?: (to: Connection) => Promise<unknown>,
  ) {
    await using started = await start(dir, leaseCheckpoint)
    const { server, connection } = started
    await connection.lease.leaseGrant({ ID: lease, TTL: String(ttlSeconds) })
    await server.clock.advance('6m')
    await work?.(connection)
    // This put follows the checkpoint in the log.
    await connection.kv.put({ key: Buffer.from('k') })
    await copyLiveDataDir(dir, crashDir)
  }

  async function remainingTtlAfterRestart(): Promise<number> {
    await using started = await start(crashDir, true)
    return await remainingTtl(started.connection)
  }

  test('resumes from the checkpointed TTL', async () => {
    await runUntilCrash(true)
    const seconds = await remainingTtlAfterRestart()
    expect(seconds).toBeLessThanOrEqual(maxRemainingSeconds)
    expect(seconds).toBeGreaterThan(maxRemainingSeconds - 2 * intervalSeconds)
  })

  test('has its full TTL again if checkpoints are disabled', async () => {
    await runUntilCrash(false)
    expect(await remainingTtlAfterRestart()).toBeGreaterThan(maxRemainingSeconds)
  })

  test('has its full TTL again if it was renewed after the checkpoint', async () => {
    await runUntilCrash(true, async (connection) => {
      for await (const { TTL } of connection.keepAlive(lease, { once: true })) {
        expect(TTL).toBe(String(ttlSeconds))
      }
    })
    expect(await remainingTtlAfterRestart()).toBeGreaterThan(maxRemainingSeconds)
  })

  describeWithEtcd('in a real etcd', () => {
    test('resumes from the checkpoint in the log', async () => {
      await using etcd = await startRealEtcd()
      await etcd.stop()
      await runUntilCrash(true)
      const data = path.join(etcd.dir, 'data')
      await rm(data, { recursive: true })
      await cp(crashDir, data, { recursive: true })
      await etcd.start()
      await using connection = await connected(etcd.endpoint)
      const seconds = await remainingTtl(connection)
      expect(seconds).toBeLessThanOrEqual(maxRemainingSeconds)
      expect(seconds).toBeGreaterThan(maxRemainingSeconds - 2 * intervalSeconds)
    })
  })
})

test('a checkpoint whose proposal fails does not stop the next one', async () => {
  const clock = createManualClock()
  const due = [[{ id: 1n, remainingTtlSeconds: 3300 }], [{ id: 1n, remainingTtlSeconds: 3000 }]]
  const proposed: unknown[] = []
  const propose = (field: number, message: Uint8Array) => {
    proposed.push([field, LeaseCheckpointRequest.decode(message)])
    return Promise.reject(new Error('not now'))
  }
  const lessor = { takeDueCheckpoints: () => due.shift() ?? [] }
  startLeaseCheckpoints({ lessor, proposer: { propose }, clock, log: silentLog })
  clock.advance(500)
  await new Promise(setImmediate)
  clock.advance(500)
  const entry = (seconds: string) => [
    requestField.leaseCheckpoint,
    { checkpoints: [{ ID: '1', remaining_TTL: seconds }] },
  ]
  expect(proposed).toEqual([entry('3300'), entry('3000')])
})
