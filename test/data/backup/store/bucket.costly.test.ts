// Tests the guarantees that are specific to a backup in an S3 bucket: only one backup agent writes,
// however many are started, and readers never miss data. The chain tests cover what buckets and
// folders have in common.

import { setFlagsFromString } from 'node:v8'
import { runInNewContext } from 'node:vm'
import { expect, test, vi } from 'vitest'
import { ChainWriter } from '../../../../src/data/backup/agent/chain-writer.js'
import { lastSegment, readChain } from '../../../../src/data/backup/chain/chain.js'
import { openIndex, writeIndex } from '../../../../src/data/backup/format/key-index.js'
import { BucketStore } from '../../../../src/data/backup/store/bucket-store.js'
import { lockBucket } from '../../../../src/data/backup/store/lock.js'
import {
  preferMemoryOf,
  SecondWriterError,
  type Store,
} from '../../../../src/data/backup/store/store.js'
import { silentLog } from '../../../../src/platform/log.js'
import { systemClock } from '../../../../src/platform/time/clock.js'
import { changesFrom } from '../../../support/backups/changes.js'
import { captureLog } from '../../../support/capture-log.js'
import { createManualClock } from '../../../support/clocks/manual-clock.js'
import { FakeBucket } from '../../../support/s3/fake-bucket.js'
import { seededRandom } from '../../../support/values/seeded-random.js'

const [history, cluster] = ['h1', 'c1']
const { signal } = new AbortController()
/** A clock whose timers run 100 times faster, so that waits of several seconds end quickly. */
const clock = {
  ...systemClock,
  after: (ms: number, callback: () => void) => systemClock.after(ms / 100, callback),
}
const uploadOptions = { clock, intervalMs: 5000, signal, log: silentLog }
const createBucket = () => new FakeBucket({ random: seededRandom(1) })
const storeIn = (bucket: FakeBucket): BucketStore =>
  new BucketStore(bucket.newClient(), 'prod', uploadOptions)
const writerOf = async (store: Store): Promise<ChainWriter> =>
  new ChainWriter(store, await readChain(store), () => 1_000)
const lastRevisionIn = async (bucket: FakeBucket): Promise<number> =>
  lastSegment(await readChain(storeIn(bucket)))?.lastRevision ?? 0

test('of twenty backup agents that start at the same time, exactly one continues', async () => {
  const bucket = createBucket()
  for (const after of [1, 2]) {
    const writers = await Promise.all(Array.from({ length: 20 }, () => writerOf(storeIn(bucket))))
    const results = await Promise.allSettled(
      writers.map((writer, at) =>
        writer.startSegment({ history, clusterId: cluster, after, appliedIndexOffset: at }),
      ),
    )
    const errors = results.flatMap((one) => (one.status === 'rejected' ? [one.reason] : []))
    expect(errors).toHaveLength(19)
    for (const error of errors) expect(error).toBeInstanceOf(SecondWriterError)
    const winner = writers[results.findIndex(({ status }) => status === 'fulfilled')]
    await winner?.append(changesFrom(after + 1, `k=${after}`), { isComplete: true })
    await winner?.sync()
    expect(await readChain(storeIn(bucket))).toMatchObject({ problems: [], runs: [{}] })
    expect(await lastRevisionIn(bucket)).toBe(after + 1)
  }
})

test.each(['sync', 'begin'] as const)(
  'a backup agent that was superseded while suspended fails at its next %s',
  async (next) => {
    const bucket = createBucket()
    // The timer of a suspended agent must not upload its changes.
    const stopped = { ...uploadOptions, clock: createManualClock() }
    const suspended = await writerOf(new BucketStore(bucket.newClient(), 'prod', stopped))
    await suspended.startSegment({ history, clusterId: cluster, after: 1 })
    await suspended.append(changesFrom(2, 'k=2'), { isComplete: true })
    await suspended.sync()
    if (next === 'sync') await suspended.append(changesFrom(3, 'k=3'), { isComplete: true })
    const other = await writerOf(storeIn(bucket))
    await other.startSegment({ history, clusterId: cluster, after: 2 })
    const resumed =
      next === 'sync'
        ? suspended.sync()
        : suspended.startSegment({ history, clusterId: cluster, after: 2 })
    await expect(resumed).rejects.toThrow('only one may run')
    await other.append(changesFrom(3, 'k=other'), { isComplete: true })
    await other.close()
    expect(await readChain(storeIn(bucket))).toMatchObject({ problems: [], runs: [{}] })
  },
)

test('a second backup agent is rejected while the first is writing, and accepted after it has stopped', async () => {
  const bucket = createBucket()
  const lock = () => lockBucket(bucket.newClient(), 'prod', uploadOptions)
  const first = await lock()
  const writer = await writerOf(first.store)
  await writer.startSegment({ history, clusterId: cluster, after: 1 })
  const second = expect(lock()).rejects.toThrow('another `backup follow` is writing to')
  for (let revision = 2; revision < 12; revision++) {
    await writer.append(changesFrom(revision, 'k=1'), { isComplete: true })
    await writer.sync()
    await new Promise((resolve) => clock.after(2000, () => resolve(undefined)))
  }
  await second
  await writer.close()
  await first.unlock()
  const logLines: string[] = []
  const log = captureLog((line) => void logLines.push(line))
  const third = await lockBucket(bucket.newClient(), 'prod', { ...uploadOptions, log })
  expect(logLines).toEqual([])
  await (await writerOf(third.store)).startSegment({ history, clusterId: cluster, after: 11 })
  expect(await readChain(storeIn(bucket))).toMatchObject({ problems: [], runs: [{}] })
})

test('consolidates the parts that a killed agent left, and keeps unrelated objects', async () => {
  const bucket = createBucket()
  for (const name of ['prod', 'prod.db', 'prod/sub/x', 'other/y']) {
    bucket.objects.set(name, Buffer.from('theirs'))
  }
  const writer = await writerOf(storeIn(bucket))
  await writer.startSegment({ history, clusterId: cluster, after: 1 })
  for (let revision = 2; revision < 30; revision++) {
    await writer.append(changesFrom(revision, `k=${revision}`), { isComplete: true })
    await writer.sync()
  }
  const { store } = await lockBucket(bucket.newClient(), 'prod', uploadOptions)
  const [{ name } = { name: '' }] = await store.list()
  const backupObjects = () => [...bucket.objects.keys()].filter((one) => one.startsWith('prod/0'))
  expect(backupObjects()).toEqual([`prod/${name}`])
  expect(await lastRevisionIn(bucket)).toBe(29)
  await store.remove(name)
  expect([...bucket.objects.keys()].filter((one) => !one.startsWith('prod/follow'))).toEqual([
    ...['prod', 'prod.db', 'prod/sub/x', 'other/y'],
  ])
  bucket.objects.set('mine/notes.txt', Buffer.from('theirs'))
  await expect(lockBucket(bucket.newClient(), 'mine', uploadOptions)).rejects.toThrow(
    'such as notes.txt',
  )
})

test('an agent continues a backup whose last part was truncated to nothing', async () => {
  const bucket = createBucket()
  const write = async (after: number): Promise<void> => {
    const writer = await writerOf(storeIn(bucket))
    await writer.startSegment({ history, clusterId: cluster, after })
    await writer.sync()
    await writer.append(changesFrom(after + 1, 'k=v'), { isComplete: true })
    await writer.sync()
  }
  await write(1)
  const lastPart = [...bucket.objects.keys()].findLast((name) => /changes\.\d+$/.test(name))
  bucket.objects.set(lastPart ?? '', Buffer.alloc(0))
  expect(await lastRevisionIn(bucket)).toBe(1)
  await write(1)
  expect(await lastRevisionIn(bucket)).toBe(2)
})

test.each([0, 11])(
  'one agent starts a backup whose first marker has only %i bytes',
  async (size) => {
    const bucket = createBucket()
    bucket.objects.set('prod/follow.000000000000', Buffer.alloc(size, '0'))
    const writers = await Promise.all([writerOf(storeIn(bucket)), writerOf(storeIn(bucket))])
    const results = await Promise.allSettled(
      writers.map((writer, at) =>
        writer.startSegment({ history, clusterId: cluster, after: 1, appliedIndexOffset: at }),
      ),
    )
    expect(results.map(({ status }) => status).sort()).toEqual(['fulfilled', 'rejected'])
    expect(await readChain(storeIn(bucket))).toMatchObject({ problems: [], runs: [{}] })
  },
)

test('a reader sees all synced data while parts are being merged', async () => {
  const bucket = createBucket()
  const writer = await writerOf(storeIn(bucket))
  await writer.startSegment({ history, clusterId: cluster, after: 1 })
  let [synced, isDone] = [1, false]
  const reading = (async () => {
    for (let reads = 0; !isDone || reads === 0; reads++) {
      const atLeast = synced
      const store = storeIn(bucket)
      const { problems, runs } = await readChain(store)
      expect(problems).toEqual([])
      expect(runs.at(-1)?.segments.at(-1)?.lastRevision).toBeGreaterThanOrEqual(atLeast)
    }
  })()
  for (let revision = 2; revision < 600; revision++) {
    await writer.append(changesFrom(revision, `k=${revision}`), { isComplete: true })
    if (revision % 200 === 0)
      await writer.startSegment({ history, clusterId: cluster, after: revision })
    await writer.sync()
    synced = revision
  }
  isDone = true
  await reading
  const parts = [...bucket.objects.keys()].filter((name) => /\.\d{12}$/.test(name))
  expect(parts.length).toBeLessThan(40)
})

test('an interrupted file removal does not corrupt the backup', async () => {
  const bucket = createBucket()
  const writer = await writerOf(storeIn(bucket))
  for (const after of [1, 2]) await writer.startSegment({ history, clusterId: cluster, after })
  const [{ name } = { name: '' }] = await storeIn(bucket).list()
  bucket.powerFailsAfter(1)
  await expect(storeIn(bucket).remove(name)).rejects.toThrow('no power')
  bucket.crash()
  expect(await readChain(storeIn(bucket))).toMatchObject({ problems: [] })
})

test('rejects an S3 server that does not support conditional writes', async () => {
  const bucket = createBucket()
  const user = bucket.newClient()
  const unconditional = {
    ...user,
    write: (name: string, content: Uint8Array) => user.write(name, content),
  }
  const writer = await writerOf(new BucketStore(unconditional, 'prod', uploadOptions))
  await expect(writer.startSegment({ history, clusterId: cluster, after: 1 })).rejects.toThrow(
    'conditional writes',
  )
  // The bucket is left empty, so it can be used once the server has been upgraded.
  expect([...bucket.objects.keys()]).toEqual([])
})

test('a finished segment is indexed from memory, with the same result', async () => {
  const bucket = createBucket()
  const store = storeIn(bucket)
  const writer = await writerOf(store)
  await writer.startSegment({ history, clusterId: cluster, after: 1 })
  await writer.append(changesFrom(2, 'a=1', `b=${'v'.repeat(2 ** 21)}`), { isComplete: true })
  const extent = await writer.startSegment({ history, clusterId: cluster, after: 3 })
  const finished = { name: extent?.file ?? '', size: extent?.size ?? 0 }
  const client = bucket.newClient()
  const download = vi.spyOn(client, 'read')
  const readStore = new BucketStore(client, 'prod')
  await writeIndex(store, finished, { readStore: preferMemoryOf(store, readStore), signal })
  expect(download).not.toHaveBeenCalled()
  expect(await (await openIndex(readStore, finished))?.matches(readStore, finished)).toBe(true)
})

test('a backup agent releases the memory of the files that it has finished', async () => {
  const user = createBucket().newClient()
  const written: WeakRef<Uint8Array>[] = []
  const watched: typeof user = {
    ...user,
    write(name, content, options) {
      written.push(new WeakRef(content))
      return user.write(name, content, options)
    },
  }
  const writer = await writerOf(new BucketStore(watched, 'prod', uploadOptions))
  for (let after = 1; after < 20; after++)
    await writer.startSegment({ history, clusterId: cluster, after })
  setFlagsFromString('--expose-gc')
  await new Promise(setImmediate)
  runInNewContext('gc')()
  expect(written.filter((one) => one.deref() !== undefined).length).toBeLessThan(5)
})
