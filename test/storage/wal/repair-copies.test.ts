// Tests the copies that repairs of a WAL keep, through repeated crashes and on a full disk.
import { expect, test } from 'vitest'
import { findCurrentCopy, listRepairCopies } from '../../../src/storage/wal/repair-copies.js'
import {
  type Disk,
  dir,
  emptyDisk,
  firstFile,
  origin,
  reopenWal,
  writeSmallLog,
} from '../../support/storage/small-log.js'

/** Leaves `text` after the last record, behind a length of zero. */
async function tear({ files }: Disk, text: string): Promise<void> {
  await using handle = await files.open(firstFile, 'write')
  await handle.write([Buffer.from(text)], 4096)
  await handle.sync()
}

async function tornDisk(seed = 1): Promise<Disk> {
  const disk = await emptyDisk({ seed })
  await writeSmallLog(disk)
  await tear(disk, 'first')
  return disk
}

const repair = async ({ options }: Disk) => (await reopenWal(dir, origin, options)).wal.close()

const readCopies = async ({ files }: Disk) =>
  Promise.all((await listRepairCopies(dir, files)).map(({ file }) => files.readFile(file)))

test('later repairs leave the first copy alone, and keep only what they remove', async () => {
  const disk = await tornDisk()
  const original = await disk.files.readFile(firstFile)
  await repair(disk)
  for (const text of ['second', 'third', 'third']) {
    await tear(disk, text)
    await repair(disk)
  }
  const copies = await readCopies(disk)
  expect(copies.pop()).toEqual(original)
  expect(copies.map((it) => `${it}`.replaceAll('\0', '')).sort()).toEqual(['second', 'third'])
  const listed = await listRepairCopies(dir, disk.files)
  expect(await findCurrentCopy(firstFile, listed, disk.files)).toBeUndefined()
})

test('a repair that loses power at any step ends with one complete copy', async () => {
  for (let seed = 0; seed < 48; seed++) {
    const disk = await tornDisk(seed)
    const original = await disk.files.readFile(firstFile)
    disk.files.powerFailsAfter(seed % 12)
    await repair(disk).catch(() => expect(disk.files.hasPower).toBe(false))
    disk.files.crash()
    await repair(disk)
    expect(await readCopies(disk)).toEqual([original])
  }
})

test('a repair without space for the whole segment copies its tail', async () => {
  const disk = await tornDisk()
  disk.files.onSync = () => {
    disk.files.onSync = () => {}
    throw Object.assign(new Error('no space left on device'), { code: 'ENOSPC' })
  }
  await repair(disk)
  expect((await readCopies(disk)).map((it) => `${it}`.replaceAll('\0', ''))).toEqual(['first'])
})

test('a repair without space for any copy erases nothing', async () => {
  const disk = await tornDisk()
  const original = await disk.files.readFile(firstFile)
  disk.files.spaceBytes = 0
  await expect(repair(disk)).rejects.toThrow(/cannot keep a copy .*no space left/)
  expect(await disk.files.readFile(firstFile)).toEqual(original)
  expect(await disk.files.list(dir)).toHaveLength(1)
})
