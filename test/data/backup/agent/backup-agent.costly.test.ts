// Tests that a backup matches the cluster at every revision, despite failures of the agent, its
// disk, its connection or the cluster.
import { expect, test } from 'vitest'
import type { Connection } from '../../../../src/connection/connect.js'
import { finishedFiles, readChain } from '../../../../src/data/backup/chain/chain.js'
import { openIndex } from '../../../../src/data/backup/format/key-index.js'
import { momentAt, openMomentRecords } from '../../../../src/data/backup/read/moment.js'
import { createFolderStore, type Store } from '../../../../src/data/backup/store/store.js'
import { openBackupSource } from '../../../../src/data/keyspace/backups/backup-source.js'
import { hashRecords } from '../../../../src/data/snapshot/checks/hashkv.js'
import { type Clock, systemClock } from '../../../../src/platform/time/clock.js'
import { formatRecords } from '../../../support/backups/changes.js'
import { startTestAgent } from '../../../support/backups/test-agent.js'
import { connected, open } from '../../../support/clients/connecting.js'
import { FakeFiles } from '../../../support/disks/fake-files.js'
import { freePorts } from '../../../support/network/free-ports.js'
import { repetitions } from '../../../support/runner/repetitions.js'
import { noBucket } from '../../../support/s3/fake-bucket.js'
import { startEmbedded } from '../../../support/servers/embedded.js'
import { describeWithEtcd, startRealEtcd } from '../../../support/servers/real-etcd.js'
import { seededRandom } from '../../../support/values/seeded-random.js'
import { clusterChanges, put, writeRandom } from '../random-writes.js'

async function createStore() {
  const files = new FakeFiles({ random: seededRandom(1) })
  await files.makeDir('/backup')
  await files.syncDir('/')
  return { files, store: createFolderStore('/backup', files) }
}

/**
 * Returns the records of the newest history in the backup, in order, and their hash as the cluster
 * computes it.
 */
async function contentOf(store: Store, at: { revision: number; compactRevision: number }) {
  const chain = await readChain(store)
  expect(chain.problems).toEqual([])
  const history = chain.runs.at(-1)?.segments[0]?.header.history ?? ''
  const moment = momentAt(chain, { history, revision: at.revision })
  if (moment === undefined) throw new Error(`nothing at revision ${at.revision}`)
  const records = await openMomentRecords(store, moment)
  try {
    const { compactRevision, revision: limit } = at
    const { hash } = await hashRecords(records, { compactRevision, maxRevision: limit })
    return { texts: await formatRecords(records), hash }
  } finally {
    await records.close()
  }
}

async function clusterHash({ maintenance }: Connection) {
  const { header, compact_revision, hash } = await maintenance.hashKV({})
  return { revision: Number(header?.revision), compactRevision: Number(compact_revision), hash }
}

async function expectSameHash(store: Store, connection: Connection): Promise<void> {
  const { hash, ...at } = await clusterHash(connection)
  expect((await contentOf(store, at)).hash).toBe(hash)
}

/** A clock that makes the agent's batching and retry delays ten times shorter. */
const fastClock: Clock = {
  ...systemClock,
  after: (delayMs, callback) => systemClock.after(delayMs / 10, callback),
}

test('no change is lost or duplicated, whichever step the power fails at', async () => {
  await using server = await startEmbedded({ storage: 'memory' })
  const connection = await open(server.endpoint)
  const { files, store } = await createStore()
  const random = seededRandom(7)
  let revision = 1
  const fastOptions = { clock: fastClock }
  const first = startTestAgent(store, connection, fastOptions)
  await first.waitForLog('took a snapshot')
  await first.stop()
  for (let round = 0; round < repetitions({ always: 4, all: 25 }); round++) {
    files.powerFailsAfter(1 + random(40))
    const agent = startTestAgent(store, connection, fastOptions)
    const failed = agent.waitForLog('power')
    while (files.hasPower) revision = await writeRandom(connection, random)
    await failed
    await agent.stop()
    files.crash()
  }
  const agent = startTestAgent(store, connection, fastOptions)
  await agent.waitForRevision(revision)
  await agent.stop()
  const { texts, hash } = await contentOf(store, { revision, compactRevision: -1 })
  expect(texts).toEqual(await clusterChanges(connection, { from: 1, to: revision }))
  expect(hash).toBe((await clusterHash(connection)).hash)
})

test('revisions compacted while no agent was running form a gap between two runs', async () => {
  await using server = await startEmbedded({ storage: 'memory' })
  const connection = await open(server.endpoint)
  const { files, store } = await createStore()
  const random = seededRandom(3)
  const first = startTestAgent(store, connection)
  await first.waitForLog('took a snapshot')
  const before = await writeRandom(connection, random)
  await first.waitForRevision(before)
  await first.stop()
  for (let count = 0; count < 20; count++) await writeRandom(connection, random)
  const compacted = await writeRandom(connection, random)
  await connection.kv.compact({ revision: String(compacted) })
  const second = startTestAgent(store, connection)
  await second.waitForLog('took a snapshot')
  await second.waitForRevision(await writeRandom(connection, random))
  await second.stop()
  expect(second.logLines[0]).toContain(`from-revision=${before + 1} to-revision=${compacted}`)
  const { runs, histories } = await readChain(store)
  expect(runs).toHaveLength(2)
  const history = runs[0]?.segments[0]?.header.history ?? ''
  const hasMoment = (revision: number) =>
    momentAt({ histories }, { history, revision }) !== undefined
  expect([before, before + 1, compacted - 1, compacted].map(hasMoment)).toEqual([
    ...[true, false, false, true],
  ])
  const location = { path: '/backup', revision: compacted - 1 }
  await expect(
    openBackupSource({ files, openBucket: noBucket, clock: systemClock }, location),
  ).rejects.toThrow(new RegExp(`nearest restorable states are .*@${before} and .*@${compacted}`))
  await expectSameHash(store, connection)
})

test('a compaction during the first snapshot loses nothing that the cluster still has', async () => {
  await using server = await startEmbedded({ storage: 'memory' })
  const connection = await open(server.endpoint)
  const { store } = await createStore()
  const random = seededRandom(13)
  async function* snapshot(...options: Parameters<Connection['snapshot']>) {
    for (let count = 0; count < 20; count++) await writeRandom(connection, random)
    await connection.kv.compact({ revision: String(await writeRandom(connection, random)) })
    yield* connection.snapshot(...options)
    await writeRandom(connection, random)
  }
  const agent = startTestAgent(store, { ...connection, snapshot })
  await agent.waitForLog('took a snapshot')
  await agent.waitForRevision(await writeRandom(connection, random))
  await agent.stop()
  await expectSameHash(store, connection)
})

test('a recreated cluster starts a new history, even with the same IDs and revisions', async () => {
  const { store } = await createStore()
  const [port] = await freePorts(1)
  const config = { listenClientUrls: [`http://127.0.0.1:${port}`] }
  const values = ['1', '2', '3']
  const withNewCluster = async (
    valuesToPut: string[],
    work: (connection: Connection) => Promise<void>,
  ) => {
    await using server = await startEmbedded({ storage: 'memory', config })
    const connection = await open(server.endpoint)
    for (const value of valuesToPut) await connection.kv.txn({ success: [put('k', value)] })
    await work(connection)
  }
  await withNewCluster(values, async (connection) => {
    const agent = startTestAgent(store, connection)
    await agent.waitForLog('took a snapshot')
    await connection.kv.txn({ success: [put('k', '4')] })
    await agent.waitForRevision(5)
    await agent.stop()
  })
  await withNewCluster([...values, 'other', '5'], async (connection) => {
    const agent = startTestAgent(store, connection)
    await agent.waitForLog('starting a new history')
    await agent.waitForLog('took a snapshot')
    await agent.stop()
    await expectSameHash(store, connection)
  })
  const { runs } = await readChain(store)
  expect(new Set(runs.map(({ segments }) => segments[0]?.header.history)).size).toBe(2)
})

test('fragmented watch responses are written as they arrive', async () => {
  await using server = await startEmbedded({ storage: 'memory' })
  const connection = await open(server.endpoint)
  const { store } = await createStore()
  const first = startTestAgent(store, connection)
  await first.waitForLog('took a snapshot')
  await first.stop()
  let revision = 0
  for (const value of ['a', 'b', 'c']) {
    const { header } = await connection.kv.put({ key: Buffer.from('k'), value: Buffer.from(value) })
    revision = Number(header?.revision)
  }
  // Send one revision in each fragment, and the last one only after the first has reached the
  // backup.
  const changeStream: Connection['changeStream'] = async (options) => {
    const stream = await connection.changeStream(options)
    async function* answers() {
      for await (const { rest, changes } of stream.answers()) {
        if (changes.length === 0) yield { rest, changes }
        for (const change of changes) {
          const fragment = change.revision < revision
          if (!fragment) await second.waitForRevision(revision - 2)
          yield { rest: { ...rest, fragment }, changes: [change] }
        }
      }
    }
    return { ...stream, answers }
  }
  const second = startTestAgent(store, Object.assign(Object.create(connection), { changeStream }))
  await second.waitForRevision(revision)
  await second.stop()
  await expectSameHash(store, connection)
})

test('waits while the disk is full, and loses nothing', async () => {
  await using server = await startEmbedded({ storage: 'memory' })
  const connection = await open(server.endpoint)
  const { files, store } = await createStore()
  const after: Clock['after'] = (delayMs, callback) =>
    systemClock.after(Math.min(delayMs, 100), callback)
  const agent = startTestAgent(store, connection, { clock: { ...systemClock, after } })
  await agent.waitForLog('took a snapshot')
  // This is too little space for either changes or the index of a finished file.
  files.spaceBytes = 100
  const random = seededRandom(5)
  const full = Promise.all(
    ['no space left for', 'failed to write a key index'].map(agent.waitForLog),
  )
  for (let count = 0; count < 100; count++) await writeRandom(connection, random)
  await full
  files.spaceBytes = Number.POSITIVE_INFINITY
  await agent.waitForLog('space is available again')
  await agent.waitForLog('wrote the key index')
  await agent.waitForRevision(await writeRandom(connection, random))
  await agent.stop()
  const { runs } = await readChain(store)
  expect(runs).toHaveLength(1)
  for (const finished of finishedFiles(runs)) {
    const index = await openIndex(store, finished)
    expect(index).toBeDefined()
    await index?.close()
  }
  await expectSameHash(store, connection)
})

test('a file-by-file copy made while the backup is being written is a valid backup', async () => {
  await using server = await startEmbedded({ storage: 'memory' })
  const connection = await open(server.endpoint)
  const [{ files, store }, copy] = [await createStore(), await createStore()]
  // Take snapshots continuously, so that the copies include unfinished ones.
  const agent = startTestAgent(store, connection, { snapshotEveryMs: 100 })
  await agent.waitForLog('took a snapshot')
  const random = seededRandom(9)
  for (let round = 0; round < 4; round++) {
    await writeRandom(connection, random)
    // Copy as rsync does: list the names first, then copy one file at a time.
    for (const { name } of await store.list()) {
      const content = await files.readFile(`/backup/${name}`)
      await copy.store.remove(name)
      const copied = await copy.store.create(name)
      await copied.append([content])
      await copied.close()
      await writeRandom(connection, random)
    }
    const { problems, runs } = await readChain(copy.store)
    expect(problems).toEqual([])
    const revision = runs.at(-1)?.segments.at(-1)?.lastRevision ?? 0
    await agent.waitForRevision(revision)
    const at = { revision, compactRevision: -1 }
    expect(await contentOf(copy.store, at)).toEqual(await contentOf(store, at))
  }
  await agent.stop()
})

test('a user without the root role gets an error that names the required role', async () => {
  await using server = await startEmbedded({ storage: 'memory' })
  const { auth } = await open(server.endpoint)
  for (const name of ['root', 'reader']) await auth.userAdd({ name, password: 'p' })
  await auth.userGrantRole({ user: 'root', role: 'root' })
  await auth.authEnable()
  const user = { name: 'reader', password: 'p' }
  await using connection = await connected(server.endpoint, { user })
  const { store } = await createStore()
  const error = await startTestAgent(store, connection).ended
  expect(String(error)).toContain('needs a user with the root role')
})

describeWithEtcd('a real etcd', () => {
  test('a history continues if the cluster was compacted at the end of the backup', async () => {
    await using etcd = await startRealEtcd()
    const connection = await open(etcd.endpoint)
    const { store } = await createStore()
    const random = seededRandom(17)
    let revision = await writeRandom(connection, random)
    for (const isWrittenMeanwhile of [false, true, false]) {
      const agent = startTestAgent(store, connection, { clock: fastClock })
      await agent.waitForLog((line) => /took a snapshot|backup resumed/.test(line))
      for (let count = 0; count < 5; count++) revision = await writeRandom(connection, random)
      await agent.waitForRevision(revision)
      await agent.stop()
      await connection.kv.compact({ revision: String(revision) })
      if (isWrittenMeanwhile) await connection.kv.txn({ success: [put('a', '1'), put('b', '2')] })
    }
    expect((await readChain(store)).runs).toHaveLength(1)
    await expectSameHash(store, connection)
  })

  test('the agent catches up with a long history, and the hashes match', async () => {
    await using etcd = await startRealEtcd()
    const connection = await open(etcd.endpoint)
    const { store } = await createStore()
    const first = startTestAgent(store, connection)
    await first.waitForLog('took a snapshot')
    await first.stop()
    const random = seededRandom(11)
    // etcd sends at most 1000 revisions in one response.
    for (let count = 0; count < repetitions({ always: 1600, all: 8000 }); count += 100) {
      await Promise.all(Array.from({ length: 100 }, () => writeRandom(connection, random)))
    }
    const second = startTestAgent(store, connection)
    await second.waitForRevision(await writeRandom(connection, random))
    await second.stop()
    expect((await readChain(store)).runs).toHaveLength(1)
    await expectSameHash(store, connection)
  })
})
