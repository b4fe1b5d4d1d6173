// Tests that data which a reader has seen in a bucket stays there when the backup agent, its
// connection or the S3 server is killed. `npx tsx scripts/chaos/backup.ts --bucket` runs a longer
// version.

import { expect, test } from 'vitest'
import { lastSegment, readChain } from '../../../../src/data/backup/chain/chain.js'
import { momentAt, openMomentRecords } from '../../../../src/data/backup/read/moment.js'
import { BucketStore } from '../../../../src/data/backup/store/bucket-store.js'
import { lockBucket } from '../../../../src/data/backup/store/lock.js'
import { openBucket } from '../../../../src/data/s3/bucket.js'
import { loadBucketSettings } from '../../../../src/data/s3/settings.js'
import { systemFiles as files } from '../../../../src/platform/files/files.js'
import { silentLog } from '../../../../src/platform/log.js'
import { systemRandom } from '../../../../src/platform/random.js'
import { type Clock, systemClock } from '../../../../src/platform/time/clock.js'
import { formatRecords } from '../../../support/backups/changes.js'
import { startTestAgent } from '../../../support/backups/test-agent.js'
import { open } from '../../../support/clients/connecting.js'
import { type FaultyS3, startFaultyS3 } from '../../../support/s3/faulty-s3.js'
import { describeWithS3, type S3Server, startS3Server } from '../../../support/s3/s3-server.js'
import { startEmbedded } from '../../../support/servers/embedded.js'
import { seededRandom } from '../../../support/values/seeded-random.js'
import { clusterChanges, writeRandom } from '../random-writes.js'

/**
 * A clock that shortens all waits for the bucket, especially the 12 s after an agent was killed.
 */
const clock: Clock = {
  ...systemClock,
  after: (ms, callback) => systemClock.after(ms / 100, callback),
}

async function bucketAt(endpoint: string, { env }: S3Server) {
  const machine = {
    files,
    clock,
    random: systemRandom,
    env: { ...env, AWS_ENDPOINT_URL: endpoint },
  }
  return openBucket('proving', await loadBucketSettings(machine))
}

function faultsFrom(random: (limit: number) => number): FaultyS3['fault'] {
  const faults = ['lost', 'cut', 500, 503] as const
  return () => (random(20) > 0 ? 'none' : (faults[random(faults.length)] ?? 'none'))
}

describeWithS3('a backup in a bucket', () => {
  test('keeps the data that a reader has seen when the agent or the S3 server is killed', async () => {
    await using server = await startS3Server()
    await server.createBucket('proving')
    await using proxy = await startFaultyS3(server.endpoint)
    await using cluster = await startEmbedded({ storage: 'memory' })
    const connection = await open(cluster.endpoint)
    const direct = await bucketAt(server.endpoint, server)
    const reader = () => new BucketStore(direct, 'prod')
    const random = seededRandom(1)
    const fault = faultsFrom(seededRandom(2))
    const writeMany = async (count: number): Promise<number> => {
      for (let left = count; left > 1; left--) await writeRandom(connection, random)
      return writeRandom(connection, random)
    }
    const expectedChanges: string[] = []
    let seenRevision = 1
    for (const victim of ['follower', 'server', 'follower']) {
      const stopping = new AbortController()
      const { signal } = stopping
      proxy.fault = undefined
      const uploadOptions = { clock, intervalMs: 1000, signal, log: silentLog }
      const locked = await lockBucket(await bucketAt(proxy.endpoint, server), 'prod', uploadOptions)
      const agent = startTestAgent(locked.store, connection, { signal })
      if (seenRevision === 1) await agent.waitForLog('took a snapshot')
      await agent.waitForRevision(await writeMany(1))
      proxy.fault = fault
      if (victim === 'server') {
        const killed = server.kill()
        await writeMany(50)
        await killed
        await server.start()
      }
      const targetRevision = (await writeMany(60)) - random(30)
      await agent.waitForRevision(targetRevision)
      // Fail all further requests of the agent, as if it had been killed.
      proxy.fault = () => 503
      stopping.abort()
      await agent.ended
      await expect(locked.unlock()).rejects.toThrow('SlowDown')
      const last = lastSegment(await readChain(reader()))?.lastRevision ?? 0
      expect(last).toBeGreaterThanOrEqual(targetRevision)
      expectedChanges.push(
        ...(await clusterChanges(connection, { from: seenRevision + 1, to: last })),
      )
      // Compact, so that the next agent cannot fetch again anything that the bucket has lost.
      await connection.kv.compact({ revision: `${last}` })
      seenRevision = last
    }
    const chain = await readChain(reader())
    expect(chain).toMatchObject({ problems: [], runs: [{}] })
    const history = lastSegment(chain)?.header.history ?? ''
    const moment = momentAt(chain, { history, revision: seenRevision })
    if (moment === undefined) throw new Error(`nothing at revision ${seenRevision}`)
    await using records = await openMomentRecords(reader(), moment)
    expect(await formatRecords(records)).toEqual(expectedChanges)
  })
})
