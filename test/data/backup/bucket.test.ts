// bucket.test.ts: what a backup in a bucket promises beyond that in a folder, which chain.test.ts
// has for both: one writer, however many there are, and readers that never lack a byte.
import { setFlagsFromString } from 'node:v8'
import { runInNewContext } from 'node:vm'
import { expect, test } from 'vitest'
import { BucketStore } from '../../../src/data/backup/bucket-store.js'
import { lastSegment, readChain } from '../../../src/data/backup/chain.js'
import { ChainWriter } from '../../../src/data/backup/chain-writer.js'
import { lockBucket } from '../../../src/data/backup/lock.js'
import { SecondWriterError, type Store } from '../../../src/data/backup/store.js'
import { systemClock } from '../../../src/platform/clock.js'
import { FakeBucket } from '../../support/fake-bucket.js'
import { seededRandom } from '../../support/fake-files.js'
import { changesFrom } from './changes.js'

const [history, cluster] = ['h1', 'c1']
const { signal } = new AbortController()
/** Waits of seconds are over at once. */
const clock = {
  ...systemClock,
  after: (ms: number, callback: () => void) => systemClock.after(ms / 100, callback),
}
const uploading = { clock, intervalMs: 5000, signal, log: () => {} }
const newBucket = () => new FakeBucket({ random: seededRandom(1) })
const storeIn = (bucket: FakeBucket): BucketStore =>
  new BucketStore(bucket.user(), 'prod', uploading)
const writerOf = async (store: Store): Promise<ChainWriter> =>
  new ChainWriter(store, await readChain(store), () => 1_000)
const lastIn = async (bucket: FakeBucket): Promise<number> =>
  lastSegment(await readChain(storeIn(bucket)))?.last ?? 0

test('of twenty followers that begin at once one goes on', async () => {
  const bucket = newBucket()
  for (const after of [1, 2]) {
    const writers = await Promise.all(Array.from({ length: 20 }, () => writerOf(storeIn(bucket))))
    const begun = await Promise.allSettled(
      writers.map((writer, at) =>
        writer.startSegment({ history, cluster, after, appliedIndexOffset: at }),
      ),
    )
    const refused = begun.flatMap((one) => (one.status === 'rejected' ? [one.reason] : []))
    expect(refused).toHaveLength(19)
    for (const error of refused) expect(error).toBeInstanceOf(SecondWriterError)
    const winner = writers[begun.findIndex(({ status }) => status === 'fulfilled')]
    await winner?.append(changesFrom(after + 1, `k=${after}`), { isComplete: true })
    await winner?.sync()
    expect(await readChain(storeIn(bucket))).toMatchObject({ problems: [], runs: [{}] })
    expect(await lastIn(bucket)).toBe(after + 1)
  }
})

test.each(['sync', 'begin'] as const)(
  'a follower that slept stops at its next %s',
  async (next) => {
    const bucket = newBucket()
    const asleep = await writerOf(storeIn(bucket))
    await asleep.startSegment({ history, cluster, after: 1 })
    await asleep.append(changesFrom(2, 'k=2'), { isComplete: true })
    await asleep.sync()
    if (next === 'sync') await asleep.append(changesFrom(3, 'k=3'), { isComplete: true })
    const other = await writerOf(storeIn(bucket))
    await other.startSegment({ history, cluster, after: 2 })
    const woken =
      next === 'sync' ? asleep.sync() : asleep.startSegment({ history, cluster, after: 2 })
    await expect(woken).rejects.toThrow('only one follower may write')
    await other.append(changesFrom(3, 'k=other'), { isComplete: true })
    await other.close()
    expect(await readChain(storeIn(bucket))).toMatchObject({ problems: [], runs: [{}] })
  },
)

test('a second follower is refused while the first one writes, and not when it has stopped', async () => {
  const bucket = newBucket()
  const lock = () => lockBucket(bucket.user(), 'prod', uploading)
  const first = await lock()
  const writer = await writerOf(first.store)
  await writer.startSegment({ history, cluster, after: 1 })
  const second = expect(lock()).rejects.toThrow('is written by another follower already')
  for (let revision = 2; revision < 12; revision++) {
    await writer.append(changesFrom(revision, 'k=1'), { isComplete: true })
    await writer.sync()
    await new Promise((resolve) => clock.after(2000, () => resolve(undefined)))
  }
  await second
  await writer.close()
  await first.unlock()
  const told: string[] = []
  const tell = (text: string): void => void told.push(text)
  const third = await lockBucket(bucket.user(), 'prod', { ...uploading, log: tell })
  expect(told).toEqual([])
  await (await writerOf(third.store)).startSegment({ history, cluster, after: 11 })
  expect(await readChain(storeIn(bucket))).toMatchObject({ problems: [], runs: [{}] })
})

test('what a killed follower has left is put in order, and others’ objects stay', async () => {
  const bucket = newBucket()
  for (const name of ['prod', 'prod.db', 'prod/sub/x', 'other/y']) {
    bucket.objects.set(name, Buffer.from('theirs'))
  }
  const writer = await writerOf(storeIn(bucket))
  await writer.startSegment({ history, cluster, after: 1 })
  for (let revision = 2; revision < 30; revision++) {
    await writer.append(changesFrom(revision, `k=${revision}`), { isComplete: true })
    await writer.sync()
  }
  const { store } = await lockBucket(bucket.user(), 'prod', uploading)
  const [{ name } = { name: '' }] = await store.list()
  const own = () => [...bucket.objects.keys()].filter((one) => one.startsWith('prod/0'))
  expect(own()).toEqual([`prod/${name}`])
  expect(await lastIn(bucket)).toBe(29)
  await store.remove(name)
  expect([...bucket.objects.keys()].filter((one) => !one.startsWith('prod/follow'))).toEqual([
    ...['prod', 'prod.db', 'prod/sub/x', 'other/y'],
  ])
  bucket.objects.set('mine/notes.txt', Buffer.from('theirs'))
  await expect(lockBucket(bucket.user(), 'mine', uploading)).rejects.toThrow('such as notes.txt')
})

test('a reader has every byte while parts are merged', async () => {
  const bucket = newBucket()
  const writer = await writerOf(storeIn(bucket))
  await writer.startSegment({ history, cluster, after: 1 })
  let [synced, isOver] = [1, false]
  const reading = (async () => {
    for (let reads = 0; !isOver || reads === 0; reads++) {
      const atLeast = synced
      const store = storeIn(bucket)
      const { problems, runs } = await readChain(store)
      expect(problems).toEqual([])
      expect(runs.at(-1)?.segments.at(-1)?.last).toBeGreaterThanOrEqual(atLeast)
    }
  })()
  for (let revision = 2; revision < 600; revision++) {
    await writer.append(changesFrom(revision, `k=${revision}`), { isComplete: true })
    if (revision % 200 === 0) await writer.startSegment({ history, cluster, after: revision })
    await writer.sync()
    synced = revision
  }
  isOver = true
  await reading
  const parts = [...bucket.objects.keys()].filter((name) => /\.\d{12}$/.test(name))
  expect(parts.length).toBeLessThan(40)
})

test('a file whose removal was cut short is no damage', async () => {
  const bucket = newBucket()
  const writer = await writerOf(storeIn(bucket))
  for (const after of [1, 2]) await writer.startSegment({ history, cluster, after })
  const [{ name } = { name: '' }] = await storeIn(bucket).list()
  bucket.powerFailsAfter(1)
  await expect(storeIn(bucket).remove(name)).rejects.toThrow('no power')
  bucket.crash()
  expect(await readChain(storeIn(bucket))).toMatchObject({ problems: [] })
})

test('a server that lets everybody overwrite everything is refused', async () => {
  const bucket = newBucket()
  const user = bucket.user()
  const careless = {
    ...user,
    write: (name: string, content: Uint8Array) => user.write(name, content),
  }
  const writer = await writerOf(new BucketStore(careless, 'prod', uploading))
  await expect(writer.startSegment({ history, cluster, after: 1 })).rejects.toThrow(
    'conditional writes',
  )
  // A newer version of the server can go on here.
  expect([...bucket.objects.keys()]).toEqual([])
})

test('a follower forgets the files that it has finished', async () => {
  const user = newBucket().user()
  const written: WeakRef<Uint8Array>[] = []
  const watched: typeof user = {
    ...user,
    write(name, content, options) {
      written.push(new WeakRef(content))
      return user.write(name, content, options)
    },
  }
  const writer = await writerOf(new BucketStore(watched, 'prod', uploading))
  for (let after = 1; after < 20; after++) await writer.startSegment({ history, cluster, after })
  setFlagsFromString('--expose-gc')
  await new Promise(setImmediate)
  runInNewContext('gc')()
  expect(written.filter((one) => one.deref() !== undefined).length).toBeLessThan(5)
})
