// backup-agent.test.ts: a backup holds what the cluster held at every revision, whatever became of the
// follower, its disk, its connection and the cluster meanwhile.
import { expect, test } from 'vitest'
import type { Connection } from '../../../src/connection/connect.js'
import { finishedFiles, readChain } from '../../../src/data/backup/chain.js'
import { openIndex } from '../../../src/data/backup/key-index.js'
import { momentAt, openMomentRecords } from '../../../src/data/backup/moment.js'
import { folderStore, type Store } from '../../../src/data/backup/store.js'
import { openBackupSource } from '../../../src/data/keyspace/backup-source.js'
import { hashRecords } from '../../../src/data/snapshot/hashkv.js'
import { type Clock, systemClock } from '../../../src/platform/clock.js'
import { connected } from '../../connection/connecting.js'
import { startEmbedded } from '../../support/embedded.js'
import { noBucket } from '../../support/fake-bucket.js'
import { FakeFiles, seededRandom } from '../../support/fake-files.js'
import { freePorts } from '../../support/free-ports.js'
import { describeWithEtcd, startRealEtcd } from '../../support/real-etcd.js'
import { open } from '../keyspace/stores.js'
import { textsOf } from './changes.js'
import { following } from './following.js'
import { put, toldChanges, write } from './writing.js'

async function newStore() {
  const files = new FakeFiles({ random: seededRandom(1) })
  await files.makeDir('/backup')
  await files.syncDir('/')
  return { files, store: folderStore('/backup', files) }
}

/** What the backup has of the newest history, in order, and its hash as the cluster computes it. */
async function contentOf(store: Store, at: { revision: number; compactRevision: number }) {
  const chain = await readChain(store)
  expect(chain.problems).toEqual([])
  const history = chain.runs.at(-1)?.segments[0]?.header.history ?? ''
  const moment = momentAt(chain, { history, revision: at.revision })
  if (moment === undefined) throw new Error(`nothing at revision ${at.revision}`)
  const records = await openMomentRecords(store, moment)
  try {
    const { compactRevision, revision: limit } = at
    const { hash } = await hashRecords(records, { compactRevision, limit })
    return { texts: await textsOf(records), hash }
  } finally {
    await records.close()
  }
}

async function hashedBy({ maintenance }: Connection) {
  const { header, compact_revision, hash } = await maintenance.hashKV({})
  return { revision: Number(header?.revision), compactRevision: Number(compact_revision), hash }
}

async function expectSame(store: Store, connection: Connection): Promise<void> {
  const { hash, ...at } = await hashedBy(connection)
  expect((await contentOf(store, at)).hash).toBe(hash)
}

/** The follower gathers changes and waits before it tries again for a tenth of the usual times. */
const hurriedClock: Clock = {
  ...systemClock,
  after: (delayMs, callback) => systemClock.after(delayMs / 10, callback),
}

test('no change is lost or told twice, at whichever step the power fails', async () => {
  await using server = await startEmbedded({ storage: 'memory' })
  const connection = await open(server.endpoint)
  const { files, store } = await newStore()
  const random = seededRandom(7)
  let revision = 1
  const hurry = { clock: hurriedClock }
  const first = following(store, connection, hurry)
  await first.said('took a snapshot')
  await first.stop()
  for (let round = 0; round < 25; round++) {
    files.powerFailsAfter(1 + random(40))
    const follower = following(store, connection, hurry)
    const failed = follower.said('power')
    while (files.hasPower) revision = await write(connection, random)
    await failed
    await follower.stop()
    files.crash()
  }
  const follower = following(store, connection, hurry)
  await follower.reached(revision)
  await follower.stop()
  const { texts, hash } = await contentOf(store, { revision, compactRevision: -1 })
  expect(texts).toEqual(await toldChanges(connection, { from: 1, to: revision }))
  expect(hash).toBe((await hashedBy(connection)).hash)
})

test('what was compacted while nobody listened is a gap between two runs', async () => {
  await using server = await startEmbedded({ storage: 'memory' })
  const connection = await open(server.endpoint)
  const { files, store } = await newStore()
  const random = seededRandom(3)
  const first = following(store, connection)
  await first.said('took a snapshot')
  const before = await write(connection, random)
  await first.reached(before)
  await first.stop()
  for (let count = 0; count < 20; count++) await write(connection, random)
  const compacted = await write(connection, random)
  await connection.kv.compact({ revision: String(compacted) })
  const second = following(store, connection)
  await second.said('took a snapshot')
  await second.reached(await write(connection, random))
  await second.stop()
  expect(second.told[0]).toContain(`revisions ${before + 1} to ${compacted} were compacted`)
  const { runs } = await readChain(store)
  expect(runs).toHaveLength(2)
  const history = runs[0]?.segments[0]?.header.history ?? ''
  const isThere = (revision: number) => momentAt({ runs }, { history, revision }) !== undefined
  expect([before, before + 1, compacted - 1, compacted].map(isThere)).toEqual([
    ...[true, false, false, true],
  ])
  const asked = { path: '/backup', revision: compacted - 1 }
  await expect(
    openBackupSource({ files, bucket: noBucket, clock: systemClock }, asked),
  ).rejects.toThrow(`the nearest moments are @${before} and @${compacted}`)
  await expectSame(store, connection)
})

test('a compaction while the first snapshot is taken loses nothing that is left', async () => {
  await using server = await startEmbedded({ storage: 'memory' })
  const connection = await open(server.endpoint)
  const { store } = await newStore()
  const random = seededRandom(13)
  async function* snapshot(...options: Parameters<Connection['snapshot']>) {
    for (let count = 0; count < 20; count++) await write(connection, random)
    await connection.kv.compact({ revision: String(await write(connection, random)) })
    yield* connection.snapshot(...options)
    await write(connection, random)
  }
  const follower = following(store, { ...connection, snapshot })
  await follower.said('took a snapshot')
  await follower.reached(await write(connection, random))
  await follower.stop()
  await expectSame(store, connection)
})

test('a cluster that was made anew begins another history, even with the same numbers', async () => {
  const { store } = await newStore()
  const [port] = await freePorts(1)
  const config = { listenClientUrls: [`http://127.0.0.1:${port}`] }
  const values = ['1', '2', '3']
  const served = async (more: string[], follows: (connection: Connection) => Promise<void>) => {
    await using server = await startEmbedded({ storage: 'memory', config })
    const connection = await open(server.endpoint)
    for (const value of more) await connection.kv.txn({ success: [put('k', value)] })
    await follows(connection)
  }
  await served(values, async (connection) => {
    const follower = following(store, connection)
    await follower.said('took a snapshot')
    await connection.kv.txn({ success: [put('k', '4')] })
    await follower.reached(5)
    await follower.stop()
  })
  await served([...values, 'other', '5'], async (connection) => {
    const follower = following(store, connection)
    await follower.said('begins a new history')
    await follower.said('took a snapshot')
    await follower.stop()
    await expectSame(store, connection)
  })
  const { runs } = await readChain(store)
  expect(new Set(runs.map(({ segments }) => segments[0]?.header.history)).size).toBe(2)
})

test('what comes in fragments is kept as it comes', async () => {
  await using server = await startEmbedded({ storage: 'memory' })
  const connection = await open(server.endpoint)
  const { store } = await newStore()
  const first = following(store, connection)
  await first.said('took a snapshot')
  await first.stop()
  let revision = 0
  for (const value of ['a', 'b', 'c']) {
    const { header } = await connection.kv.put({ key: Buffer.from('k'), value: Buffer.from(value) })
    revision = Number(header?.revision)
  }
  // One revision in each, and the last one only when the first one is there.
  const changeStream: Connection['changeStream'] = async (options) => {
    const stream = await connection.changeStream(options)
    async function* answers() {
      for await (const { rest, changes } of stream.answers()) {
        if (changes.length === 0) yield { rest, changes }
        for (const change of changes) {
          const fragment = change.revision < revision
          if (!fragment) await second.reached(revision - 2)
          yield { rest: { ...rest, fragment }, changes: [change] }
        }
      }
    }
    return { ...stream, answers }
  }
  const second = following(store, Object.assign(Object.create(connection), { changeStream }))
  await second.reached(revision)
  await second.stop()
  await expectSame(store, connection)
})

test('a full disk is waited for, and nothing is missing afterwards', async () => {
  await using server = await startEmbedded({ storage: 'memory' })
  const connection = await open(server.endpoint)
  const { files, store } = await newStore()
  const after: Clock['after'] = (delayMs, callback) =>
    systemClock.after(Math.min(delayMs, 100), callback)
  const follower = following(store, connection, { clock: { ...systemClock, after } })
  await follower.said('took a snapshot')
  // Neither for changes nor for the index of what is finished.
  files.spaceBytes = 100
  const random = seededRandom(5)
  const full = Promise.all(['no room left', 'is missing, and'].map(follower.said))
  for (let count = 0; count < 100; count++) await write(connection, random)
  await full
  files.spaceBytes = Number.POSITIVE_INFINITY
  await follower.said('there is room')
  await follower.said('is there now')
  await follower.reached(await write(connection, random))
  await follower.stop()
  const { runs } = await readChain(store)
  expect(runs).toHaveLength(1)
  for (const finished of finishedFiles(runs)) {
    const index = await openIndex(store, finished)
    expect(index).toBeDefined()
    await index?.close()
  }
  await expectSame(store, connection)
})

test('a copy that is made file by file, while it is written, is a backup', async () => {
  await using server = await startEmbedded({ storage: 'memory' })
  const connection = await open(server.endpoint)
  const [{ files, store }, copy] = [await newStore(), await newStore()]
  // Snapshots all the time, so that copies meet them unfinished.
  const follower = following(store, connection, { snapshotEveryMs: 100 })
  await follower.said('took a snapshot')
  const random = seededRandom(9)
  for (let round = 0; round < 4; round++) {
    await write(connection, random)
    // As rsync does it: the names first, then one file after the other.
    for (const { name } of await store.list()) {
      const content = await files.readFile(`/backup/${name}`)
      await copy.store.remove(name)
      const copied = await copy.store.create(name)
      await copied.append([content])
      await copied.close()
      await write(connection, random)
    }
    const { problems, runs } = await readChain(copy.store)
    expect(problems).toEqual([])
    const revision = runs.at(-1)?.segments.at(-1)?.last ?? 0
    await follower.reached(revision)
    const at = { revision, compactRevision: -1 }
    expect(await contentOf(copy.store, at)).toEqual(await contentOf(store, at))
  }
  await follower.stop()
})

test('a user without the right to everything is told what it takes', async () => {
  await using server = await startEmbedded({ storage: 'memory' })
  const { auth } = await open(server.endpoint)
  for (const name of ['root', 'reader']) await auth.userAdd({ name, password: 'p' })
  await auth.userGrantRole({ user: 'root', role: 'root' })
  await auth.authEnable()
  const user = { name: 'reader', password: 'p' }
  await using connection = await connected(server.endpoint, { user })
  const { store } = await newStore()
  const error = await following(store, connection).ended
  expect(String(error)).toContain('needs a user with the role root')
})

describeWithEtcd('a real etcd', () => {
  test('thousands of changes are caught up with, and the hash is the same', async () => {
    await using etcd = await startRealEtcd()
    const connection = await open(etcd.endpoint)
    const { store } = await newStore()
    const first = following(store, connection)
    await first.said('took a snapshot')
    await first.stop()
    const random = seededRandom(11)
    for (let count = 0; count < 8000; count += 100) {
      await Promise.all(Array.from({ length: 100 }, () => write(connection, random)))
    }
    const second = following(store, connection)
    await second.reached(await write(connection, random))
    await second.stop()
    expect((await readChain(store)).runs).toHaveLength(1)
    await expectSame(store, connection)
  })
})
