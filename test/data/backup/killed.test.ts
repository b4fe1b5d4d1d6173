// killed.test.ts: what a reader has seen in a bucket stays there, whoever is killed: the follower,
// its connection, or the S3 server. The long form is `npx tsx scripts/prove-backup.ts --bucket`.
import { expect, test } from 'vitest'
import { BucketStore } from '../../../src/data/backup/bucket-store.js'
import { lastSegment, readChain } from '../../../src/data/backup/chain.js'
import { lockBucket } from '../../../src/data/backup/lock.js'
import { momentAt, openMomentRecords } from '../../../src/data/backup/moment.js'
import { openBucket } from '../../../src/data/s3/bucket.js'
import { loadBucketSettings } from '../../../src/data/s3/settings.js'
import { type Clock, systemClock } from '../../../src/platform/clock.js'
import { systemFiles as files } from '../../../src/platform/files.js'
import { systemRandom } from '../../../src/platform/random.js'
import { startEmbedded } from '../../support/embedded.js'
import { seededRandom } from '../../support/fake-files.js'
import { type FaultyS3, startFaultyS3 } from '../../support/faulty-s3.js'
import { describeWithS3, type S3Server, startS3Server } from '../../support/s3-server.js'
import { allowSlowTests } from '../../support/timeouts.js'
import { open } from '../keyspace/stores.js'
import { textsOf } from './changes.js'
import { following } from './following.js'
import { toldChanges, write } from './writing.js'

allowSlowTests()

/** What a bucket is waited for is over at once, above all the 12 s after a follower was killed. */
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
  test('keeps what a reader has seen, whoever is killed', async () => {
    await using server = await startS3Server()
    await server.createBucket('proving')
    await using between = await startFaultyS3(server.endpoint)
    await using cluster = await startEmbedded({ storage: 'memory' })
    const connection = await open(cluster.endpoint)
    const direct = await bucketAt(server.endpoint, server)
    const reader = () => new BucketStore(direct, 'prod')
    const random = seededRandom(1)
    const fault = faultsFrom(seededRandom(2))
    const writeMany = async (count: number): Promise<number> => {
      for (let left = count; left > 1; left--) await write(connection, random)
      return write(connection, random)
    }
    const told: string[] = []
    let seen = 1
    for (const victim of ['follower', 'server', 'follower']) {
      const stopping = new AbortController()
      const { signal } = stopping
      between.fault = undefined
      const uploading = { clock, intervalMs: 1000, signal, log: () => {} }
      const locked = await lockBucket(await bucketAt(between.endpoint, server), 'prod', uploading)
      const follower = following(locked.store, connection, { signal })
      if (seen === 1) await follower.said('took a snapshot')
      await follower.reached(await writeMany(1))
      between.fault = fault
      if (victim === 'server') {
        const killed = server.kill()
        await writeMany(50)
        await killed
        await server.start()
      }
      const wanted = (await writeMany(60)) - random(30)
      await follower.reached(wanted)
      // Nothing that it still tries gets through, as if it was killed.
      between.fault = () => 503
      stopping.abort()
      await follower.ended
      await expect(locked.unlock()).rejects.toThrow('SlowDown')
      const last = lastSegment(await readChain(reader()))?.last ?? 0
      expect(last).toBeGreaterThanOrEqual(wanted)
      told.push(...(await toldChanges(connection, { from: seen + 1, to: last })))
      // The next follower cannot fetch again what the bucket has lost.
      await connection.kv.compact({ revision: `${last}` })
      seen = last
    }
    const chain = await readChain(reader())
    expect(chain).toMatchObject({ problems: [], runs: [{}] })
    const history = lastSegment(chain)?.header.history ?? ''
    const moment = momentAt(chain, { history, revision: seen })
    if (moment === undefined) throw new Error(`nothing at revision ${seen}`)
    await using records = await openMomentRecords(reader(), moment)
    expect(await textsOf(records)).toEqual(told)
  })
})
