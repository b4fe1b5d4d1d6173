// Tests reading a small WAL that is truncated at every offset, zeroed from every sector on, or has
// a bit flipped. The expected result is derived independently from these rules: a record is torn if
// it extends beyond the file, or if it fails its checks and covers a zeroed sector; any other
// invalid record is corrupt; a length field of zero ends the log.
import { beforeAll, describe, expect, test } from 'vitest'
import { Entry } from '../../../src/protocol/etcd/gen/raft.js'
import { CorruptionError } from '../../../src/storage/errors.js'
import { readWal, readWalSnapshots } from '../../../src/storage/wal/reader.js'
import { repetitions } from '../../support/runner/repetitions.js'
import {
  dir,
  emptyDisk,
  entry,
  type Frame,
  firstFile,
  firstName,
  framesOf,
  metadata,
  origin,
  reopenWal,
  replaceFile,
  writeSmallLog,
} from '../../support/storage/small-log.js'
import { sweepOffsets } from '../../support/storage/sweep.js'

let intact: Buffer
let frames: Frame[]
let entries: Entry[]
let usedBytes: number

beforeAll(async () => {
  const disk = await emptyDisk()
  entries = await writeSmallLog(disk)
  intact = await disk.files.readFile(firstFile)
  frames = framesOf(intact)
  usedBytes = frames.at(-1)?.end ?? 0
})

type Outcome = { kind: 'clean' | 'torn' | 'corrupt'; offset: number; entries: number }

/**
 * Reads a WAL file that contains `content` and classifies the result. The commit index is ignored.
 */
async function outcomeOf(content: Buffer): Promise<Outcome> {
  const disk = await emptyDisk()
  await replaceFile(disk, firstFile, content)
  try {
    const log = await readWal(dir, origin, disk.options)
    // Regardless of the damage, every returned entry is one that was written.
    expect(log.entries.every((readEntry, at) => isSame(readEntry, entries[at]))).toBe(true)
    const kind = log.end.torn === undefined ? 'clean' : 'torn'
    return { kind, offset: log.end.offset, entries: log.entries.length }
  } catch (error) {
    if (!(error instanceof CorruptionError)) throw error
    expect(error.file).toBe(firstFile)
    expect(error.message).toContain(`wal ${firstFile} is damaged at byte ${error.offset} (`)
    return { kind: 'corrupt', offset: error.offset, entries: 0 }
  }
}

const isSame = (a: Entry, b: Entry | undefined): boolean =>
  b !== undefined && Buffer.compare(Entry.encode(a).finish(), Entry.encode(b).finish()) === 0

/** Returns the first frame that differs from the intact log. */
function damagedFrame(content: Buffer): Frame | undefined {
  return frames.find(({ offset, end }) => content.compare(intact, offset, end, offset, end) !== 0)
}

/** Records 0 to 2 are the checksum, the metadata and snapshot 0, which every log must have. */
const headFrames = 3

function coversZeroSector(content: Buffer, start: number, end: number): boolean {
  for (let sector = Math.floor(start / 512) * 512; sector < end; sector += 512) {
    const part = content.subarray(Math.max(start, sector), Math.min(end, sector + 512))
    if (part.length > 0 && Buffer.alloc(part.length).equals(part)) return true
  }
  return false
}

/**
 * Returns the offsets from the end of the head frames on. The boundaries are the length field and
 * the padding of each frame, and the edges of each sector.
 */
const tailOffsets = (): number[] =>
  sweepOffsets({
    from: frames[headFrames - 1]?.end ?? 0,
    end: usedBytes,
    stride: 37,
    isBoundary: (at) =>
      (at + 1) % 512 <= 2 ||
      frames.some(({ offset, padBytes, end }) => {
        return (
          [0, 1, 7, 8, 9].includes(at - offset) || [1, padBytes, padBytes + 1].includes(end - at)
        )
      }),
  })

test('the intact log reads back', async () => {
  expect(await outcomeOf(intact)).toEqual({ kind: 'clean', offset: usedBytes, entries: 7 })
})

test('a file truncated between records is clean, and one truncated within a record is torn', async () => {
  for (const length of tailOffsets()) {
    const frame = frames.find(({ end }) => end > length)
    const isBoundary = frame?.offset === length
    const outcome = await outcomeOf(intact.subarray(0, length))
    expect([length, outcome.kind, outcome.offset]).toEqual([
      length,
      isBoundary ? 'clean' : 'torn',
      frame?.offset,
    ])
  }
})

test('a file truncated before the end of its metadata is corrupt', async () => {
  for (let length = 0; length < (frames[1]?.end ?? 0); length++) {
    expect((await outcomeOf(intact.subarray(0, length))).kind).toBe('corrupt')
  }
})

test('a file whose last sectors were never written is clean or torn, never corrupt', async () => {
  for (let from = 512; from < usedBytes; from += 512) {
    const content = Buffer.from(intact)
    content.fill(0, from)
    const frame = damagedFrame(content)
    const kind = (frame?.offset ?? 0) >= from ? 'clean' : 'torn'
    const outcome = await outcomeOf(content)
    expect([from, outcome.kind, outcome.offset]).toEqual([from, kind, frame?.offset])
  }
})

test('a file zeroed from any byte on is clean, torn or corrupt depending on the zeroed sectors', async () => {
  for (const from of tailOffsets()) {
    const content = Buffer.from(intact)
    content.fill(0, from)
    const frame = damagedFrame(content)
    if (frame === undefined || isPadding(frame, from)) continue
    expect([from, await outcomeOf(content)]).toMatchObject([from, expectedOutcome(content, frame)])
  }
})

describe('a flipped bit', () => {
  /** The first two bytes of a frame hold the length of its record. */
  const bytesWithEveryBit = repetitions({ always: 2, all: 49 })
  const offsets = () =>
    sweepOffsets({
      end: usedBytes,
      stride: 37,
      isBoundary: (at) =>
        frames.some(
          ({ offset, end }) => at >= offset && at < end && (at < offset + 24 || at >= end - 8),
        ),
    })

  for (let bit = 0; bit < 8; bit++) {
    test(`number ${bit} of any byte is reported at the offset of its record`, async () => {
      for (const at of offsets()) {
        // Inside long data all bytes behave alike, so flipping one bit of each is enough.
        const index = frames.findIndex(({ end }) => end > at)
        const isInData = at - (frames[index]?.offset ?? 0) >= bytesWithEveryBit
        if (isInData && (at + index) % 8 !== bit) continue
        const content = Buffer.from(intact)
        content[at] = (content[at] ?? 0) ^ (1 << bit)
        await checkFlip(content, at)
      }
    })
  }
})

const isPadding = (frame: Frame, at: number): boolean => at >= frame.offset + 8 + frame.recordBytes

async function checkFlip(content: Buffer, at: number): Promise<void> {
  const frame = frames.find(({ end }) => end > at)
  if (frame === undefined) throw new Error(`no record at ${at}`)
  const outcome = await outcomeOf(content)
  const inRecord = at - frame.offset - 8
  // Padding is never checked.
  if (isPadding(frame, at)) return expect(outcome.entries).toBe(entries.length)
  // No checksum covers the record type, so such a record may be accepted, but no wrong entry is
  // returned. The same applies to the padding length and to the checksum in the first record.
  const isUnchecked = inRecord === 0 || inRecord === 1 || inRecord === -1 || frame.offset === 0
  if (isUnchecked) return
  const frameNumber = frames.indexOf(frame)
  if (frameNumber < headFrames) return expect(outcome.kind).toBe('corrupt')
  expect([at, outcome]).toMatchObject([at, expectedOutcome(content, frame)])
}

/**
 * Returns the outcome that the rules require if `frame` is the first damaged frame of `content`.
 */
function expectedOutcome(content: Buffer, frame: Frame): Partial<Outcome> {
  const lengthField = content.readBigUInt64LE(frame.offset)
  const { offset } = frame
  if (lengthField === 0n) return { kind: 'clean', offset }
  const recordBytes = lengthField & 0xffffffffffffffn
  const padBytes = lengthField >> 63n === 0n ? 0n : (lengthField >> 56n) & 7n
  const end = BigInt(offset) + 8n + recordBytes + padBytes
  if (end > BigInt(content.length)) return { kind: 'torn', offset }
  const isTorn = coversZeroSector(content, offset + 8, Number(end))
  return { kind: isTorn ? 'torn' : 'corrupt', offset }
}

test('a torn tail is truncated, the original file is kept as .broken, and writing resumes', async () => {
  const disk = await emptyDisk()
  const length = (frames[6]?.end ?? 0) - 5
  await replaceFile(disk, firstFile, intact.subarray(0, length))
  const { wal, entries: recovered, hardState } = await reopenWal(dir, origin, disk.options)
  expect(recovered).toEqual(entries.slice(0, 2))
  expect(hardState).toEqual({ term: 1, vote: metadata.nodeId, commit: 0 })
  const copy = await disk.files.readFile(`${dir}/${firstName}.broken`)
  expect(copy.equals(intact.subarray(0, length))).toBe(true)
  await wal.save(undefined, [entry(3, { term: 2 })], true)
  await wal.close()
  const reopened = await reopenWal(dir, origin, disk.options)
  expect(reopened.entries).toEqual([...entries.slice(0, 2), entry(3, { term: 2 })])
  await reopened.wal.close()
})

test('a corrupt log is left unchanged', async () => {
  const disk = await emptyDisk()
  const content = Buffer.from(intact)
  const at = (frames[4]?.offset ?? 0) + 20
  content[at] = (content[at] ?? 0) ^ 1
  await replaceFile(disk, firstFile, content)
  await expect(reopenWal(dir, origin, disk.options)).rejects.toThrow(CorruptionError)
  expect(await disk.files.list(dir)).toEqual([firstName])
  expect((await disk.files.readFile(firstFile)).equals(content)).toBe(true)
})

test('garbage after a clean end is zeroed', async () => {
  const disk = await emptyDisk()
  const content = Buffer.from(intact)
  content.fill(0xab, usedBytes + 8)
  await replaceFile(disk, firstFile, content)
  const { wal, entries: recovered } = await reopenWal(dir, origin, disk.options)
  expect(recovered).toEqual(entries)
  await wal.close()
  const after = await disk.files.readFile(firstFile)
  expect(after.equals(intact)).toBe(true)
})

test('a missing committed entry is an error rather than a torn tail', async () => {
  const disk = await emptyDisk()
  await replaceFile(disk, firstFile, intact)
  const { wal } = await reopenWal(dir, origin, disk.options)
  await wal.save({ term: 1, vote: metadata.nodeId, commit: 9 }, [], true)
  await wal.close()
  await expect(reopenWal(dir, origin, disk.options)).rejects.toThrow('entry 9, which was committed')
})

test('listing the snapshots of a torn log does not repair it', async () => {
  const disk = await emptyDisk()
  await replaceFile(disk, firstFile, intact.subarray(0, usedBytes - 3))
  expect(await readWalSnapshots(dir, disk.options)).toEqual([origin])
  expect(await disk.files.list(dir)).toEqual([firstName])
})

test('an empty last segment gets its first records, so that a reader can begin there', async () => {
  const disk = await emptyDisk()
  await replaceFile(disk, firstFile, intact)
  await replaceFile(disk, `${dir}/0000000000000001-0000000000000008.wal`, Buffer.alloc(0))
  const { wal } = await reopenWal(dir, origin, disk.options)
  const snapshot = { index: 8, term: 1 }
  await wal.save(undefined, [entry(8), entry(9)], true)
  await wal.saveSnapshot(snapshot)
  await wal.close()
  expect((await readWal(dir, origin, disk.options)).entries).toHaveLength(9)
  expect(await readWal(dir, snapshot, disk.options)).toMatchObject({
    metadata,
    entries: [entry(9)],
  })
})
