// checkpointer.test.ts: when the database on disk follows the state, how much that writes, and that
// the file then holds the state, whatever was written, deleted and compacted meanwhile.
import fc from 'fast-check'
import { expect, test } from 'vitest'
import { lineLog, silentLog } from '../../../src/platform/log.js'
import { systemRandom } from '../../../src/platform/random.js'
import { serverConfig } from '../../../src/server/config.js'
import { MemberStats } from '../../../src/server/metrics/member-stats.js'
import { captureBuckets } from '../../../src/server/recovery/checkpoint.js'
import { Checkpointer } from '../../../src/server/recovery/checkpointer.js'
import { emptyState } from '../../../src/server/recovery/recover.js'
import { restoreState } from '../../../src/server/recovery/restore-state.js'
import { SimpleTokens } from '../../../src/storage/auth/token.js'
import { checkDatabase } from '../../../src/storage/bbolt/check.js'
import { createDatabase } from '../../../src/storage/bbolt/writer.js'
import type { Wal } from '../../../src/storage/wal/open.js'
import { FakeFiles, seededRandom } from '../../support/fake-files.js'
import { newManualClock } from '../../support/manual-clock.js'

const db = '/snap/db'
const megabyte = 1024 * 1024

/** A member's state and its files, without the member. */
async function newBench({ entriesMax = 10_000 } = {}) {
  const clock = newManualClock()
  const files = new FakeFiles({ random: seededRandom(1) })
  const tokens = new SimpleTokens({ clock, random: systemRandom }, 300)
  const newState = () => emptyState(serverConfig({}), 1n, { clock, random: systemRandom, tokens })
  const state = newState()
  const { store } = state
  const snapshots: number[] = []
  const wal: Wal = {
    lastIndex: 0,
    save: async () => {},
    saveSnapshot: async ({ index }) => void snapshots.push(index),
    release: async () => {},
    close: async () => {},
  }
  let index = 0
  const position = () => ({ index, term: 1 })
  await files.makeDir('/snap')
  await createDatabase(db, captureBuckets(state, position()), { files })
  const figures = new MemberStats({ clock, log: silentLog }, 100)
  const lines: string[] = []
  const logger = lineLog('info', (line) => lines.push(JSON.parse(line).msg), clock.wall)
  const parts = { state, snapDir: '/snap', wal, files, clock, logger, stats: figures, position }
  const checkpointer = new Checkpointer(parts, entriesMax, { database: 0, snapshot: 0 })

  /** An entry that puts so many keys, or the same ones again. */
  function put(count: number, value = Buffer.from('value'), firstKey = 0): void {
    const txn = store.begin()
    for (let at = 0; at < count; at++) txn.put(Buffer.from(`key ${firstKey + at}`), value, 0n)
    txn.end()
    applied(count * value.length)
  }
  function applied(bytes = 0): void {
    index++
    checkpointer.onApplied([{ Type: 0, Term: 1, Index: index, Data: Buffer.alloc(bytes) }])
  }
  async function quietSecond(): Promise<void> {
    // Time that passes during a checkpoint counts as its cost.
    await checkpointer.idle()
    clock.advance(1000)
    await checkpointer.idle()
  }
  /** What a start makes of the file. */
  async function restored() {
    expect((await checkDatabase(db, { files })).findings).toEqual([])
    const found = newState()
    const at = await restoreState(db, found, files)
    for (const _ of found.store.compactionSteps()) void _
    return { ...at, store: found.store }
  }
  async function expectSaved(): Promise<void> {
    const { store: found, index: at } = await restored()
    for (const _ of store.compactionSteps()) void _
    const described = [store, found].map((of) => ({
      revision: of.revision,
      compactRevision: of.compactRevision,
      keys: of.keyCount,
      bytes: of.bytes,
      hash: of.hashKv(0).hash,
    }))
    expect(at).toBe(index)
    expect(described[1]).toEqual(described[0])
  }
  /** Bytes that go to the disk while `work` is done. */
  async function written(work: () => Promise<unknown>): Promise<number> {
    files.spaceBytes = 1e12
    await work()
    return 1e12 - files.spaceBytes
  }
  const inode = async () => (await files.stat(db))?.inode
  const size = async () => (await files.stat(db))?.size ?? 0
  return {
    state,
    store,
    files,
    clock,
    checkpointer,
    snapshots,
    position,
    lines,
    put,
    applied,
    quietSecond,
    restored,
    expectSaved,
    written,
    inode,
    size,
  }
}

test('after a hundred writes and a quiet second the database has them all', async () => {
  const bench = await newBench()
  for (let at = 0; at < 100; at++) bench.put(1, Buffer.from('v'), at)
  bench.clock.advance(999)
  await bench.checkpointer.idle()
  expect((await bench.restored()).store.keyCount).toBe(0)
  bench.clock.advance(1)
  await bench.checkpointer.idle()
  expect((await bench.restored()).store.keyCount).toBe(100)
  await bench.expectSaved()
  expect(bench.snapshots).toEqual([])
})

test('a disk that stays full is logged every ten minutes, and its end', async () => {
  const bench = await newBench()
  bench.put(1)
  bench.files.spaceBytes = 0
  for (let second = 0; second < 11 * 60; second++) await bench.quietSecond()
  bench.files.spaceBytes = Number.POSITIVE_INFINITY
  for (let second = 0; second < 6; second++) await bench.quietSecond()
  await bench.expectSaved()
  const failure = 'failed to write a checkpoint'
  expect(bench.lines).toEqual([failure, failure, 'checkpoints succeed again'])
})

test('one that is abandoned leaves the files to the next', async () => {
  const bench = await newBench()
  bench.put(1, Buffer.from('v'))
  await bench.checkpointer.abandon()
  bench.clock.advance(60_000)
  bench.put(1, Buffer.from('w'))
  bench.clock.advance(60_000)
  await bench.checkpointer.idle()
  expect((await bench.restored()).store.keyCount).toBe(0)
})

test('where writes never end it follows after some seconds', async () => {
  const bench = await newBench()
  for (let at = 0; at < 25; at++) {
    bench.put(1, Buffer.from('v'), at)
    bench.clock.advance(500)
  }
  await bench.checkpointer.idle()
  expect((await bench.restored()).store.keyCount).toBeGreaterThan(0)
})

test('it is never further behind than was asked for, however fast writes come', async () => {
  const bench = await newBench({ entriesMax: 20 })
  for (let at = 0; at < 200; at++) {
    bench.put(1, Buffer.from('v'), at)
    if (at % 20 === 19) await bench.checkpointer.idle()
  }
  expect((await bench.restored()).index).toBe(200)
  expect(bench.snapshots).toEqual([20, 40, 60, 80, 100, 120, 140, 160, 180, 200])
})

test('values that are large do not wait for so many entries', async () => {
  const bench = await newBench()
  for (let at = 0; at < 33; at++) bench.put(1, Buffer.alloc(megabyte), at)
  await bench.checkpointer.idle()
  expect((await bench.restored()).index).toBeGreaterThan(30)
})

test('the log, which shares the disk, never waits for much of a checkpoint', async () => {
  const bench = await newBench()
  const { files } = bench
  files.spaceBytes = 1e12
  let syncedAt = files.spaceBytes
  const pieces: number[] = []
  files.onSync = () => {
    pieces.push(syncedAt - files.spaceBytes)
    syncedAt = files.spaceBytes
  }
  for (const firstKey of [0, 3000]) {
    bench.put(3000, Buffer.alloc(1000), firstKey)
    await bench.quietSecond()
  }
  expect(pieces.reduce((sum, bytes) => sum + bytes, 0)).toBeGreaterThan(4 * megabyte)
  expect(Math.max(...pieces)).toBeLessThan(megabyte)
})

test('a stop with 100,000 keys writes what is new and nothing else', async () => {
  const bench = await newBench()
  bench.put(100_000)
  await bench.quietSecond()
  const before = await bench.inode()
  bench.put(100, Buffer.from('new'), 99_950)
  expect(await bench.written(() => bench.checkpointer.close())).toBeLessThan(100_000)
  expect(await bench.inode()).toBe(before)
  expect(bench.snapshots).toEqual([2])
})

test('a stop leaves to the log what would take long', async () => {
  const bench = await newBench()
  bench.put(100_000, Buffer.alloc(100))
  const { restored } = bench
  const now = bench.clock.now
  // Each look at the clock takes a while: the disk is busy.
  bench.clock.now = () => {
    bench.clock.advance(100)
    return now()
  }
  await bench.checkpointer.close()
  expect((await restored()).index).toBe(0)
  expect(bench.snapshots).toEqual([])
})

test('a compaction of all that is new does not have a large database written anew', async () => {
  const bench = await newBench()
  bench.put(10_000, Buffer.alloc(1000))
  await bench.quietSecond()
  const before = await bench.inode()
  for (let round = 0; round < 5; round++) {
    bench.put(100, Buffer.alloc(100, round), 50 * round)
    bench.store.compact(bench.store.revision)
    bench.applied()
    await bench.checkpointer.beforeRemoval()
    for (const _ of bench.store.compactionSteps()) void _
    bench.put(1)
    await bench.quietSecond()
    await bench.expectSaved()
  }
  expect(await bench.inode()).toBe(before)
})

test('a database of which most is out of use is written anew', async () => {
  const bench = await newBench()
  bench.put(100, Buffer.alloc(100_000))
  await bench.quietSecond()
  const before = await bench.inode()
  for (let round = 0; round < 3; round++) {
    bench.put(100, Buffer.alloc(100_000))
    await bench.quietSecond()
  }
  expect([await bench.inode(), (await bench.size()) > 39e6]).toEqual([before, true])
  bench.store.compact(bench.store.revision)
  bench.applied()
  for (const _ of bench.store.compactionSteps()) void _
  await bench.quietSecond()
  expect(await bench.size()).toBeLessThan(12e6)
  await bench.expectSaved()
})

test('a damaged or missing database is written anew', async () => {
  const bench = await newBench()
  bench.put(100)
  await bench.quietSecond()
  await bench.files.remove(db)
  bench.put(100)
  // The first attempt finds it gone, and the next one comes after a while.
  await bench.quietSecond()
  bench.clock.advance(10_000)
  await bench.checkpointer.idle()
  await bench.expectSaved()
})

test('nothing is written while a leader sends a database', async () => {
  const bench = await newBench({ entriesMax: 10 })
  await bench.checkpointer.suspend()
  const bytes = await bench.written(async () => {
    for (let at = 0; at < 30; at++) bench.put(1)
    await bench.quietSecond()
  })
  expect(bytes).toBe(0)
  bench.checkpointer.jumpTo(0)
  bench.put(1)
  await bench.checkpointer.idle()
  await bench.expectSaved()
})

test('the file has the state after any writes, deletions and compactions', async () => {
  const key = fc.nat(12)
  const step = fc.oneof(
    { weight: 6, arbitrary: fc.record({ kind: fc.constant('put'), key, size: fc.nat(3000) }) },
    { weight: 3, arbitrary: fc.record({ kind: fc.constant('delete'), key }) },
    { weight: 2, arbitrary: fc.record({ kind: fc.constant('compact'), back: fc.nat(4) }) },
    { weight: 2, arbitrary: fc.record({ kind: fc.constant('remove') }) },
    { weight: 3, arbitrary: fc.record({ kind: fc.constant('save') }) },
  )
  await fc.assert(
    fc.asyncProperty(fc.array(step, { maxLength: 60, size: 'max' }), async (steps) => {
      const bench = await newBench({ entriesMax: 7 })
      const { store } = bench
      for (const each of steps) {
        if ('size' in each) bench.put(1, Buffer.alloc(each.size), each.key)
        else if ('key' in each) {
          const txn = store.begin()
          txn.deleteRange(Buffer.from(`key ${each.key}`), undefined)
          txn.end()
          bench.applied()
        } else if ('back' in each) {
          const revision = store.revision - each.back
          if (revision <= store.compactRevision || revision < 1) continue
          store.compact(revision)
          bench.applied()
        } else if (each.kind === 'remove') {
          for (const _ of store.compactionSteps(3)) void _
        } else {
          await bench.quietSecond()
        }
      }
      bench.applied()
      await bench.quietSecond()
      await bench.expectSaved()
    }),
    { numRuns: 30, seed: 1 },
  )
})
