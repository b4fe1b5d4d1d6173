// Tests `Checkpointer`, which writes the in-memory state to the database file: when it does so, how
// much it writes, and that the file matches the state after any writes, deletions and compactions.
import { setImmediate } from 'node:timers/promises'
import fc from 'fast-check'
import { expect, test } from 'vitest'
import { syncIntervalBytes } from '../../../src/server/recovery/checkpointer.js'
import { repetitions } from '../../support/runner/repetitions.js'
import { createFixture, db, megabyte } from './checkpointer-fixture.js'

test('the database contains all writes after one idle second', async () => {
  const fixture = await createFixture()
  for (let at = 0; at < 100; at++) fixture.put(1, Buffer.from('v'), at)
  fixture.clock.advance(999)
  await fixture.checkpointer.waitUntilIdle()
  expect((await fixture.restored()).store.keyCount).toBe(0)
  fixture.clock.advance(1)
  await fixture.checkpointer.waitUntilIdle()
  expect((await fixture.restored()).store.keyCount).toBe(100)
  await fixture.expectSaved()
  expect(fixture.snapshots).toEqual([])
})

test('a database that was overwritten with an older copy is written in full', async () => {
  const fixture = await createFixture()
  async function save(key: number): Promise<void> {
    fixture.put(1, Buffer.from('v'), key)
    await fixture.idleOneSecond()
  }
  await save(1)
  const backup = Buffer.from(await fixture.files.readFile(db))
  await save(2)
  await using handle = await fixture.files.open(db, 'write')
  await handle.write([backup], 0)
  await save(3)
  await fixture.expectSaved()
})

test('a disk that stays full is logged every ten minutes, and so is the recovery', async () => {
  const fixture = await createFixture()
  fixture.put(1)
  fixture.files.spaceBytes = 0
  for (let second = 0; second < 11 * 60; second++) await fixture.idleOneSecond()
  fixture.files.spaceBytes = Number.POSITIVE_INFINITY
  for (let second = 0; second < 6; second++) await fixture.idleOneSecond()
  await fixture.expectSaved()
  const failure = 'failed to write the database to disk'
  expect(fixture.lines).toEqual([
    failure,
    failure,
    'wrote the database to disk after earlier attempts had failed',
  ])
})

test('a full disk stops the log when the database is far behind, until it is saved', async () => {
  const fixture = await createFixture()
  const { checkpointer } = fixture
  fixture.files.spaceBytes = 0
  fixture.put(1)
  await fixture.idleOneSecond()
  expect([checkpointer.isDiskFull, checkpointer.refuseIfStalled()]).toEqual([true, undefined])
  fixture.applied(32 * megabyte)
  // This starts another attempt, during which the log must not grow either.
  fixture.clock.advance(5000)
  await expect(checkpointer.refuseIfStalled()).rejects.toThrow('/snap/db: no space left')
  await checkpointer.waitUntilIdle()
  fixture.files.spaceBytes = Number.POSITIVE_INFINITY
  for (let second = 0; second < 6; second++) await fixture.idleOneSecond()
  expect([checkpointer.isDiskFull, checkpointer.refuseIfStalled()]).toEqual([false, undefined])
})

test('a few large entries lead to a .snap file, so that a start need not load them', async () => {
  const fixture = await createFixture()
  for (let entry = 0; entry < 9; entry++) {
    fixture.applied(32 * megabyte)
    await fixture.idleOneSecond()
  }
  expect(fixture.snapshots).toEqual([4, 8])
})

test('a checkpoint that releases its records at any step leaves a complete file', async () => {
  for (let turns = 0, isInterrupted = true; isInterrupted; turns++) {
    const fixture = await createFixture()
    fixture.put(300, Buffer.alloc(4000))
    fixture.clock.advance(1000)
    for (let turn = 0; turn < turns; turn++) await setImmediate()
    fixture.checkpointer.releaseRecords()
    await fixture.checkpointer.waitUntilIdle()
    const { index, store } = await fixture.restored()
    expect(store.keyCount).toBe(300 * index)
    isInterrupted = index === 0
    expect(isInterrupted || turns > 1).toBe(true)
    for (let second = 0; second < 6; second++) await fixture.idleOneSecond()
    await fixture.expectSaved()
  }
})

test('an abandoned checkpointer no longer writes to the files', async () => {
  const fixture = await createFixture()
  fixture.put(1, Buffer.from('v'))
  await fixture.checkpointer.abandon()
  fixture.clock.advance(60_000)
  fixture.put(1, Buffer.from('w'))
  fixture.clock.advance(60_000)
  await fixture.checkpointer.waitUntilIdle()
  expect((await fixture.restored()).store.keyCount).toBe(0)
})

test('under continuous writes, a checkpoint is written after a few seconds', async () => {
  const fixture = await createFixture()
  for (let at = 0; at < 25; at++) {
    fixture.put(1, Buffer.from('v'), at)
    fixture.clock.advance(500)
  }
  await fixture.checkpointer.waitUntilIdle()
  expect((await fixture.restored()).store.keyCount).toBeGreaterThan(0)
})

test('the database never lags by more than the configured entry count, however fast writes arrive', async () => {
  const fixture = await createFixture({ entriesMax: 20 })
  for (let at = 0; at < 200; at++) {
    fixture.put(1, Buffer.from('v'), at)
    if (at % 20 === 19) await fixture.checkpointer.waitUntilIdle()
  }
  expect((await fixture.restored()).index).toBe(200)
  expect(fixture.snapshots).toEqual([20, 40, 60, 80, 100, 120, 140, 160, 180, 200])
})

test('large entries trigger a checkpoint before the entry count is reached', async () => {
  const fixture = await createFixture()
  for (let at = 0; at < 33; at++) fixture.applied(megabyte)
  await fixture.checkpointer.waitUntilIdle()
  expect((await fixture.restored()).index).toBeGreaterThan(30)
})

test('a checkpoint syncs in small chunks, so that it does not stall the WAL on the same disk', async () => {
  const fixture = await createFixture()
  const { files } = fixture
  files.spaceBytes = 1e12
  let syncedAt = files.spaceBytes
  const chunkSizes: number[] = []
  files.onSync = () => {
    chunkSizes.push(syncedAt - files.spaceBytes)
    syncedAt = files.spaceBytes
  }
  for (const firstKey of [0, 600]) {
    fixture.put(600, Buffer.alloc(4000), firstKey)
    await fixture.idleOneSecond()
  }
  expect(chunkSizes.reduce((sum, bytes) => sum + bytes, 0)).toBeGreaterThan(4 * megabyte)
  expect(Math.max(...chunkSizes)).toBeLessThan(megabyte)
})

test('a shutdown with many keys writes only the new changes', async () => {
  const fixture = await createFixture()
  const keyCount = repetitions({ always: 10_000, all: 100_000 })
  fixture.put(keyCount)
  await fixture.idleOneSecond()
  const before = await fixture.inode()
  fixture.put(100, Buffer.from('new'), keyCount - 50)
  expect(await fixture.measureWrittenBytes(() => fixture.checkpointer.close())).toBeLessThan(
    100_000,
  )
  expect(await fixture.inode()).toBe(before)
  expect(fixture.snapshots).toEqual([2])
})

test('no checkpoint is written while another program has locked the database', async () => {
  const fixture = await createFixture()
  const flock = async () => ({ state: 'busy', release: async () => {} })
  Object.assign(fixture.files, { locks: { flock } })
  fixture.put(1)
  expect(await fixture.measureWrittenBytes(fixture.idleOneSecond)).toBe(0)
  expect(await fixture.measureWrittenBytes(() => fixture.checkpointer.close())).toBe(0)
})

test('a shutdown skips a slow checkpoint and relies on the WAL', async () => {
  const fixture = await createFixture()
  fixture.put(repetitions({ always: 10_000, all: 100_000 }), Buffer.alloc(100))
  const { restored } = fixture
  const now = fixture.clock.now
  // Simulate a busy disk by advancing the clock each time it is read.
  fixture.clock.now = () => {
    fixture.clock.advance(100)
    return now()
  }
  await fixture.checkpointer.close()
  expect((await restored()).index).toBe(0)
  expect(fixture.snapshots).toEqual([])
})

test('compacting recent changes does not rewrite a large database', async () => {
  const fixture = await createFixture()
  // The values that no round replaces must exceed the 4 MiB of a small database.
  fixture.put(1500, Buffer.alloc(4000))
  await fixture.idleOneSecond()
  const before = await fixture.inode()
  for (let round = 0; round < repetitions({ always: 2, all: 5 }); round++) {
    fixture.put(100, Buffer.alloc(100, round), 50 * round)
    fixture.store.compact(fixture.store.revision)
    fixture.applied()
    await fixture.checkpointer.saveBeforeRemoval()
    for (const _ of fixture.store.compactionSteps()) void _
    fixture.put(1)
    await fixture.idleOneSecond()
    await fixture.expectSaved()
  }
  expect(await fixture.inode()).toBe(before)
})

test('a database that is mostly unused space is rewritten', async () => {
  const fixture = await createFixture()
  fixture.put(10, Buffer.alloc(100_000))
  await fixture.idleOneSecond()
  const before = await fixture.inode()
  for (let round = 0; round < 3; round++) {
    fixture.put(10, Buffer.alloc(100_000))
    await fixture.idleOneSecond()
  }
  expect([await fixture.inode(), (await fixture.size()) > 3.9e6]).toEqual([before, true])
  fixture.store.compact(fixture.store.revision)
  fixture.applied()
  for (const _ of fixture.store.compactionSteps()) void _
  await fixture.idleOneSecond()
  expect(await fixture.size()).toBeLessThan(1.2e6)
  await fixture.expectSaved()
})

test('a missing database is rewritten', async () => {
  const fixture = await createFixture()
  fixture.put(100)
  await fixture.idleOneSecond()
  await fixture.files.remove(db)
  fixture.put(100)
  // The first attempt finds that the file is missing, and the retry follows after a delay.
  await fixture.idleOneSecond()
  fixture.clock.advance(10_000)
  await fixture.checkpointer.waitUntilIdle()
  await fixture.expectSaved()
})

test('nothing is written while a database is being received from the leader', async () => {
  const fixture = await createFixture({ entriesMax: 10 })
  await fixture.checkpointer.suspend()
  const bytes = await fixture.measureWrittenBytes(async () => {
    for (let at = 0; at < 30; at++) fixture.put(1)
    await fixture.idleOneSecond()
  })
  expect(bytes).toBe(0)
  fixture.checkpointer.jumpTo(0)
  fixture.put(1)
  await fixture.checkpointer.waitUntilIdle()
  await fixture.expectSaved()
})

test('the file matches the state after any writes, deletions and compactions', async () => {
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
      const fixture = await createFixture({ entriesMax: 7 })
      const { store } = fixture
      for (const each of steps) {
        if ('size' in each) fixture.put(1, Buffer.alloc(each.size), each.key)
        else if ('key' in each) {
          const txn = store.begin()
          txn.deleteRange(Buffer.from(`key ${each.key}`), undefined)
          txn.end()
          fixture.applied()
        } else if ('back' in each) {
          const revision = store.revision - each.back
          if (revision <= store.compactRevision || revision < 1) continue
          store.compact(revision)
          fixture.applied()
        } else if (each.kind === 'remove') {
          for (const _ of store.compactionSteps(3)) void _
        } else {
          await fixture.idleOneSecond()
        }
      }
      fixture.applied()
      await fixture.idleOneSecond()
      await fixture.expectSaved()
    }),
    { numRuns: repetitions({ always: 5, all: 30 }), seed: 1 },
  )
})

test('a checkpoint with a large backlog syncs less often, up to a limit', () => {
  const mebibytes = [0, 16, 64, 256, 4096].map(
    (size) => syncIntervalBytes(size * 2 ** 20) / 2 ** 20,
  )
  expect(mebibytes).toEqual([0.25, 0.25, 1, 4, 4])
})
