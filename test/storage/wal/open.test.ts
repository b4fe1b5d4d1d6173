// Tests the guarantees of the WAL writer: ordering, shared syncs, segments, and the state of the
// log after a disk error.

import { expect, test } from 'vitest'
import type { Entry } from '../../../src/protocol/etcd/gen/raft.js'
import { DataDirLostError, NoSpaceError, WalBrokenError } from '../../../src/storage/errors.js'
import { createWal, prepareWal } from '../../../src/storage/wal/open.js'
import { readWalSnapshots } from '../../../src/storage/wal/reader.js'
import { captureLog } from '../../support/capture-log.js'
import {
  type Disk,
  dir,
  emptyDisk,
  entries,
  entry,
  firstFile,
  firstName,
  framesOf,
  metadata,
  origin,
  reopenWal,
  state,
} from '../../support/storage/small-log.js'

async function readBack(disk: Disk, from = origin): Promise<Entry[]> {
  const { wal, entries: readEntries } = await reopenWal(dir, from, disk.options)
  await wal.close()
  return readEntries
}

test('saved entries are read back with the last hard state', async () => {
  const disk = await emptyDisk()
  const wal = await createWal(dir, metadata, disk.options)
  await wal.save(state(0, 1), entries(1, 2), true)
  await wal.save(undefined, [], true)
  await wal.save(state(2, 3), [entry(3, { term: 3 })], true)
  expect(wal.lastIndex).toBe(3)
  await wal.close()
  const opened = await reopenWal(dir, origin, disk.options)
  expect(opened).toMatchObject({ metadata, hardState: state(2, 3) })
  expect(opened.entries).toEqual([...entries(1, 2), entry(3, { term: 3 })])
  expect(opened.wal.lastIndex).toBe(3)
  await opened.wal.close()
})

test('an entry of a higher term replaces the entry at its index and all later ones', async () => {
  const disk = await emptyDisk()
  const wal = await createWal(dir, metadata, disk.options)
  await wal.save(state(1), entries(1, 5), true)
  await wal.save(state(1, 2), [entry(3, { term: 2 })], true)
  await wal.close()
  expect(await readBack(disk)).toEqual([...entries(1, 2), entry(3, { term: 2 })])
})

test('concurrent saves share syncs and complete in order', async () => {
  const disk = await emptyDisk({ segmentBytes: 1_000_000 })
  const wal = await createWal(dir, metadata, disk.options)
  disk.files.counts.syncs = 0
  const finished: number[] = []
  const first = wal.save(state(0), [entry(1)], true).then(() => finished.push(1))
  let others: Promise<unknown> = Promise.resolve()
  disk.files.onSync = () => {
    // This runs while the first sync is in progress.
    disk.files.onSync = () => {}
    others = Promise.all(
      entries(2, 500).map(async (next) => {
        await wal.save(undefined, [next], true)
        finished.push(next.Index)
      }),
    )
  }
  await first
  await others
  expect(disk.files.counts.syncs).toBe(2)
  expect(finished).toEqual(Array.from({ length: 501 }, (_, at) => at + 1))
  await wal.close()
  expect(await readBack(disk)).toEqual(entries(1, 501))
})

test('a save does not complete before its sync has finished', async () => {
  const disk = await emptyDisk()
  const wal = await createWal(dir, metadata, disk.options)
  const events: string[] = []
  disk.files.onSync = async () => {
    await new Promise((resolve) => setImmediate(resolve))
    events.push('synced')
  }
  await wal.save(state(0), [entry(1)], true)
  events.push('answered')
  expect(events).toEqual(['synced', 'answered'])
  disk.files.onSync = () => {}
  await wal.close()
})

test('a change of only the commit index causes no write, but is persisted on close', async () => {
  const disk = await emptyDisk()
  const wal = await createWal(dir, metadata, disk.options)
  await wal.save(state(0), entries(1, 3), true)
  disk.files.counts.writes = 0
  await wal.save(state(1), [], false)
  await wal.save(state(2), [], false)
  expect(disk.files.counts.writes).toBe(0)
  await wal.close()
  const opened = await reopenWal(dir, origin, disk.options)
  expect(opened.hardState).toEqual(state(2))
  await opened.wal.close()
})

test('a deferred hard state is written before the next record', async () => {
  const disk = await emptyDisk()
  const wal = await createWal(dir, metadata, disk.options)
  await wal.save(state(0), entries(1, 3), true)
  await wal.save(state(2), [], false)
  await wal.saveSnapshot({ index: 2, term: 1 })
  disk.files.crash()
  expect(await readWalSnapshots(dir, disk.options)).toEqual([origin, { index: 2, term: 1 }])
})

test('non-contiguous entries are rejected and change nothing', async () => {
  const disk = await emptyDisk()
  const wal = await createWal(dir, metadata, disk.options)
  await wal.save(state(0), entries(1, 2), true)
  await expect(wal.save(undefined, [entry(4)], true)).rejects.toThrow('entry 4')
  await expect(wal.save(undefined, [entry(3), entry(5)], true)).rejects.toThrow('entry 5')
  await expect(wal.save(undefined, [entry(0)], true)).rejects.toThrow('entry 0')
  await wal.save(undefined, [entry(3)], true)
  await wal.close()
  await expect(wal.save(undefined, [entry(4)], true)).rejects.toThrow('closed')
  expect(await readBack(disk)).toEqual(entries(1, 3))
})

test('a full segment is truncated to its used length, and the next begins with a checksum and hard state', async () => {
  const disk = await emptyDisk({ segmentBytes: 2048 })
  const wal = await createWal(dir, metadata, disk.options)
  for (const next of entries(1, 60, { size: 100 }))
    await wal.save(state(next.Index - 1), [next], true)
  await wal.close()
  const names = await disk.files.list(dir)
  expect(names.length).toBeGreaterThan(4)
  expect(names[0]).toBe(firstName)
  const segments = await Promise.all(names.map((name) => disk.files.readFile(`${dir}/${name}`)))
  for (const content of segments.slice(0, -1)) {
    expect(content.length).toBeGreaterThanOrEqual(2048)
    expect(framesOf(Buffer.concat([content, Buffer.alloc(8)])).at(-1)?.end).toBe(content.length)
  }
  expect(await readBack(disk)).toEqual(entries(1, 60, { size: 100 }))
  // Each segment contains the metadata and hard state, so the earlier segments can be deleted.
  const first = Number.parseInt(names[2]?.slice(17, 33) ?? '', 16)
  await saveSnapshotAt(disk, first)
  for (const name of names.slice(0, 2)) await disk.files.remove(`${dir}/${name}`)
  const opened = await reopenWal(dir, { index: first, term: 1 }, disk.options)
  expect(opened).toMatchObject({ metadata, hardState: state(59) })
  expect(opened.entries).toEqual(entries(first + 1, 60 - first, { size: 100 }))
  await opened.wal.close()
})

async function saveSnapshotAt(disk: Disk, index: number): Promise<void> {
  const { wal } = await reopenWal(dir, origin, disk.options)
  await wal.saveSnapshot({ index, term: 1 })
  await wal.close()
}

test('release() keeps five segments and everything needed to read from the snapshot', async () => {
  const disk = await emptyDisk({ segmentBytes: 1024 })
  const wal = await createWal(dir, metadata, disk.options)
  for (const next of entries(1, 80, { size: 100 }))
    await wal.save(state(next.Index - 1), [next], true)
  const before = await disk.files.list(dir)
  await wal.saveSnapshot({ index: 20, term: 1 })
  await wal.release(20)
  const remaining = await disk.files.list(dir)
  expect(remaining.length).toBeLessThan(before.length)
  expect(remaining).toEqual(before.slice(-remaining.length))
  await wal.saveSnapshot({ index: 79, term: 1 })
  await wal.release(79)
  await wal.close()
  expect((await disk.files.list(dir)).length).toBe(5)
  const readEntries = await readBack(disk, { index: 79, term: 1 })
  expect(readEntries).toEqual(entries(80, 1, { size: 100 }))
  await expect(readBack(disk, { index: 20, term: 1 })).rejects.toThrow('expected a segment')
})

test('after release() at a snapshot, the log opens from that snapshot', async () => {
  for (let index = 1; index < 40; index += 2) {
    const disk = await emptyDisk({ segmentBytes: 512 })
    const wal = await createWal(dir, metadata, disk.options)
    await wal.save(state(0), entries(1, index, { size: 100 }), true)
    for (const next of entries(index + 1, 40 - index, { size: 100 })) {
      await wal.save(state(next.Index - 1), [next], true)
    }
    await wal.save(state(40), [], true)
    await wal.saveSnapshot({ index, term: 1 })
    await wal.release(index)
    await wal.close()
    expect(await readBack(disk, { index, term: 1 })).toEqual(
      entries(index + 1, 40 - index, { size: 100 }),
    )
  }
})

test('on a full disk a save fails without leaving data, and saves succeed once space is free', async () => {
  for (let freeBytes = 0; freeBytes < 2400; freeBytes += 100) {
    const disk = await emptyDisk()
    const wal = await createWal(dir, metadata, disk.options)
    await wal.save(state(0), entries(1, 2), true)
    await wal.save(state(1), [], false)
    const before = await disk.files.readFile(firstFile)
    disk.files.spaceBytes = freeBytes
    const failing = [
      wal.save(state(2), entries(3, 4, { size: 600 }), true),
      wal.save(undefined, [entry(7)], true),
    ]
    for (const save of failing) await expect(save).rejects.toThrow(NoSpaceError)
    expect((await disk.files.readFile(firstFile)).equals(before)).toBe(true)
    expect(wal.lastIndex).toBe(2)
    disk.files.spaceBytes = Number.POSITIVE_INFINITY
    await wal.save(state(2, 2), [entry(3, { term: 2 })], true)
    disk.files.crash()
    const {
      wal: again,
      entries: readEntries,
      hardState,
    } = await reopenWal(dir, origin, disk.options)
    expect(readEntries).toEqual([...entries(1, 2), entry(3, { term: 2 })])
    expect(hardState).toEqual(state(2, 2))
    await again.close()
  }
})

test('without space for a new segment, the log continues in the current one', async () => {
  const disk = await emptyDisk({ segmentBytes: 1024 })
  const wal = await createWal(dir, metadata, disk.options)
  await wal.save(state(0), [entry(1, { size: 500 })], true)
  disk.files.spaceBytes = 600 + 20
  await wal.save(undefined, [entry(2, { size: 500 })], true)
  expect(await disk.files.list(dir)).toContain(firstName)
  disk.files.spaceBytes = 64
  await wal.save(undefined, [entry(3, { size: 1 })], true)
  disk.files.spaceBytes = Number.POSITIVE_INFINITY
  await wal.save(undefined, [entry(4)], true)
  await wal.close()
  expect((await disk.files.list(dir)).filter((name) => name.endsWith('.wal')).length).toBe(2)
  expect((await readBack(disk)).map(({ Index }) => Index)).toEqual([1, 2, 3, 4])
})

test('a full segment is closed, so that its removal frees its space', async () => {
  const disk = await emptyDisk({ segmentBytes: 1024 })
  const wal = await createWal(dir, metadata, disk.options)
  for (const each of entries(1, 4, { size: 1024 })) await wal.save(state(0), [each], true)
  await wal.close()
  expect((await disk.files.list(dir)).length).toBeGreaterThan(3)
  expect(disk.files.openCount).toBe(0)
})

test('after a failed sync, all further writes fail with the cause', async () => {
  const disk = await emptyDisk()
  const wal = await createWal(dir, metadata, disk.options)
  await wal.save(state(0), [entry(1)], true)
  disk.files.onSync = () => {
    disk.files.onSync = () => {}
    throw Object.assign(new Error('EIO: i/o error, fdatasync'), { code: 'EIO' })
  }
  const failing = [wal.save(undefined, [entry(2)], true), wal.save(undefined, [entry(3)], true)]
  for (const save of failing) await expect(save).rejects.toThrow(WalBrokenError)
  await expect(wal.save(undefined, [entry(2)], true)).rejects.toThrow(
    `wal ${dir} accepts no more writes, because its last sync failed: EIO: i/o error, fdatasync`,
  )
  await expect(wal.saveSnapshot({ index: 1, term: 1 })).rejects.toThrow(WalBrokenError)
  await wal.close()
})

test('a sync that fails with ENOSPC breaks the log like any other sync failure', async () => {
  const disk = await emptyDisk()
  const wal = await createWal(dir, metadata, disk.options)
  disk.files.onSync = () => {
    throw Object.assign(new Error('ENOSPC: no space left on device'), { code: 'ENOSPC' })
  }
  await expect(wal.save(undefined, [entry(1)], true)).rejects.toThrow(WalBrokenError)
  await wal.close()
})

test('creating a log fails if one already exists', async () => {
  const disk = await emptyDisk()
  await (await createWal(dir, metadata, disk.options)).close()
  await expect(createWal(dir, metadata, disk.options)).rejects.toThrow(`wal-dir "${dir}" exists`)
})

test('a new log contains its initial records as soon as it exists', async () => {
  const disk = await emptyDisk()
  const first = { hardState: state(2), entries: entries(1, 2) }
  const wal = await createWal(dir, metadata, { ...disk.options, first })
  disk.files.crash()
  expect(wal.lastIndex).toBe(2)
  const opened = await reopenWal(dir, origin, disk.options)
  expect(opened).toMatchObject({ hardState: state(2), entries: entries(1, 2) })
  await opened.wal.save(undefined, [entry(3)], true)
  await opened.wal.close()
  expect(await readBack(disk)).toEqual(entries(1, 3))
})

test.each([
  ['logs a failure of its last sync', new Error('input/output error'), 1],
  ['does not log the loss of the data directory again', new DataDirLostError('removed'), 0],
])('close() %s', async (_what, error, lineCount) => {
  const disk = await emptyDisk()
  const lines: string[] = []
  const log = captureLog((line) => lines.push(line))
  const wal = await createWal(dir, metadata, { ...disk.options, log })
  await wal.save(state(0), [entry(1)], false)
  disk.files.onSync = () => Promise.reject(error)
  await wal.close()
  expect(lines.filter((line) => line.includes('could not be saved'))).toHaveLength(lineCount)
})

test('a prepared log is only a temporary file until it is published', async () => {
  const disk = await emptyDisk()
  const prepared = await prepareWal(dir, metadata, disk.options)
  disk.files.crash()
  expect(await disk.files.list(dir)).toEqual(['0.tmp'])
  await prepared.abandon()
  const again = await prepareWal(dir, metadata, disk.options)
  await (await again.publish()).close()
  expect(await disk.files.list(dir)).toEqual([firstName])
})

test('a log can be created in a directory that has other entries', async () => {
  const disk = await emptyDisk()
  await disk.files.makeDir(`${dir}/lost+found`)
  await (await createWal(dir, metadata, disk.options)).close()
  expect(await disk.files.list(dir)).toEqual([firstName, 'lost+found'])
})

test('a gap in the segment sequence numbers is reported as corruption', async () => {
  const disk = await emptyDisk({ segmentBytes: 512 })
  const wal = await createWal(dir, metadata, disk.options)
  for (const next of entries(1, 12, { size: 100 })) await wal.save(state(0), [next], true)
  await wal.close()
  const names = (await disk.files.list(dir)).filter((name) => name.endsWith('.wal'))
  const [, second = ''] = names
  await disk.files.remove(`${dir}/${second}`)
  await expect(readBack(disk)).rejects.toThrow('sequence 2, expected 1')
})

test('release() keeps the whole log until the commit index of the snapshot is synced', async () => {
  const disk = await emptyDisk({ segmentBytes: 1024 })
  const wal = await createWal(dir, metadata, disk.options)
  const all = entries(1, 80, { size: 100 })
  for (const next of all) await wal.save(state(Math.min(next.Index, 75)), [next], true)
  await wal.saveSnapshot({ index: 79, term: 1 })
  await wal.save(state(80), [], false)
  await wal.release(79)
  expect(await readWalSnapshots(dir, disk.options)).toEqual([{ index: 0, term: 0 }])
  expect(await readBack(disk, { index: 0, term: 0 })).toEqual(all)

  await wal.save(state(80), [], true)
  await wal.release(79)
  await wal.close()
  expect(await disk.files.list(dir)).toHaveLength(5)
})
