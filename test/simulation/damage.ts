// This module simulates disk corruption by changing one byte in the last record of a member's
// write-ahead log. The member cannot repair this, so it must refuse to start. In particular, it
// must not treat the record as a torn write, because it has already acknowledged it.

import { frameHeaderBytes, readFrameHeader } from '../../src/storage/wal/record.js'
import { scanSegment } from '../../src/storage/wal/scan.js'
import { parseSegmentName } from '../../src/storage/wal/segment.js'
import type { FakeFiles } from '../support/disks/fake-files.js'

/** The location of a record in its file, from its length field to its last data byte. */
export interface RecordLocation {
  file: string
  start: number
  end: number
}

const walDir = '/data/member/wal'

/** Locates the last record of a log that is not open. Returns undefined if there is none. */
export async function findLastRecord(files: FakeFiles): Promise<RecordLocation | undefined> {
  if (!(await files.exists(walDir))) return undefined
  const names = (await files.list(walDir)).filter((name) => parseSegmentName(name) !== undefined)
  const file = `${walDir}/${names.at(-1)}`
  if (names.length === 0) return undefined
  const handle = await files.open(file, 'read')
  try {
    let start: number | undefined
    await scanSegment({ handle, file, isLast: true }, 0, (_, offset) => {
      start = offset
    })
    if (start === undefined) return undefined
    const head = Buffer.alloc(frameHeaderBytes)
    await handle.read(head, start)
    const { recordBytes } = readFrameHeader(head, 0) ?? { recordBytes: 0 }
    return { file, start, end: start + frameHeaderBytes + recordBytes }
  } finally {
    await handle.close()
  }
}

/** Changes the last byte of the record. */
export async function corruptRecord(
  files: FakeFiles,
  { file, end }: RecordLocation,
): Promise<void> {
  const byte = Buffer.alloc(1)
  await modifyFile(files, file, async (handle) => {
    await handle.read(byte, end - 1)
    const other = (byte[0] ?? 0) ^ 0x55
    await handle.write([Buffer.of(other === 0 ? 0x33 : other)], end - 1)
  })
}

/** Zeroes the record, as if it had never reached the disk. */
export async function eraseRecord(
  files: FakeFiles,
  { file, start, end }: RecordLocation,
): Promise<void> {
  await modifyFile(files, file, async (handle) => {
    await handle.write([Buffer.alloc(end - start)], start)
  })
}

type Handle = Awaited<ReturnType<FakeFiles['open']>>

async function modifyFile(
  files: FakeFiles,
  file: string,
  write: (handle: Handle) => Promise<void>,
): Promise<void> {
  files.onSync = () => {}
  // Corruption needs no free space.
  files.spaceBytes = Number.POSITIVE_INFINITY
  const handle = await files.open(file, 'write')
  try {
    await write(handle)
    await handle.sync()
  } finally {
    await handle.close()
  }
}
