// Tests that entries which a leader has replaced do not reappear after a restart, wherever a
// snapshot is in the WAL.
import { expect, test } from 'vitest'
import { createWal } from '../../../src/storage/wal/open.js'
import {
  type Disk,
  dir,
  emptyDisk,
  entries,
  entry,
  metadata,
  reopenWal,
  state,
} from '../../support/storage/small-log.js'

async function read({ options }: Disk, from: { index: number; term: number }) {
  const { wal, entries: readEntries } = await reopenWal(dir, from, options)
  await wal.close()
  const ids = readEntries.map(({ Term, Index }) => `${Term}/${Index}`)
  return { ids, lastIndex: wal.lastIndex }
}

test('replacing the entry at the snapshot index also discards the entries after it', async () => {
  const disk = await emptyDisk()
  const wal = await createWal(dir, metadata, disk.options)
  await wal.save(state(0), entries(1, 5), true)
  await wal.save(state(0, 2), [entry(4, { term: 2 })], true)
  await wal.save(state(4, 2), [], true)
  await wal.saveSnapshot({ index: 4, term: 2 })
  await wal.close()
  expect(await read(disk, { index: 4, term: 2 })).toEqual({ ids: [], lastIndex: 4 })
})

test('entries after a local snapshot are kept', async () => {
  const disk = await emptyDisk()
  const wal = await createWal(dir, metadata, disk.options)
  await wal.save(state(3), entries(1, 5), true)
  await wal.saveSnapshot({ index: 3, term: 1 })
  await wal.save(state(4), [], true)
  await wal.close()
  expect(await read(disk, { index: 3, term: 1 })).toEqual({ ids: ['1/4', '1/5'], lastIndex: 5 })
})

test('a snapshot from the leader that conflicts with the log replaces the whole log', async () => {
  const disk = await emptyDisk()
  const wal = await createWal(dir, metadata, disk.options)
  await wal.save(state(0), entries(1, 6), true)
  await wal.saveSnapshot({ index: 4, term: 2 })
  await wal.save(state(4, 2), [], true)
  await wal.close()
  expect(await read(disk, { index: 4, term: 2 })).toEqual({ ids: [], lastIndex: 4 })
})

test('entries after a snapshot from the leader are kept, even if the snapshot is recorded again', async () => {
  const disk = await emptyDisk()
  const wal = await createWal(dir, metadata, disk.options)
  await wal.save(state(0), entries(1, 6), true)
  await wal.saveSnapshot({ index: 4, term: 2 })
  await wal.save(state(4, 2), [entry(5, { term: 2 })], true)
  await wal.saveSnapshot({ index: 4, term: 2 })
  await wal.close()
  expect(await read(disk, { index: 4, term: 2 })).toEqual({ ids: ['2/5'], lastIndex: 5 })
})
