// This module examines the tail of a write-ahead log (WAL): the bytes of its last segment that
// follow the last valid record. An intact log has only zeros there. A power failure can leave any
// sectors of the last write, and a failing disk can hide many writes behind one lost sector.

import type { Files } from '../../platform/files/files.js'
import { HardState } from '../../protocol/etcd/gen/raft.js'
import { CorruptionError } from '../errors.js'
import { scanDamagedSegment } from './damaged-scan.js'
import type { WalContents } from './reader.js'
import { RecordType } from './record.js'
import { segmentPaths } from './segment.js'

/** It is a power of two, which uncached reads and the bisection of a chunk need. */
const chunkBytes = 4 * 1024 * 1024

/** Returns the offset just past the last byte other than zero. */
export async function findDataEnd(file: string, files: Files): Promise<number> {
  await using handle = await files.open(file, 'read')
  // Most of a new segment is a hole. Filling the page cache with its zeros would make a restart a
  // quarter slower.
  await using uncached = await files.open(file, 'readUncached').catch(() => undefined)
  const size = await handle.size()
  const zeros = Buffer.alloc(Math.min(chunkBytes, size))
  const buffer = Buffer.allocUnsafeSlow(zeros.length)
  for (let start = size - (size % chunkBytes); start >= 0; start -= chunkBytes) {
    const length = await (uncached ?? handle)
      .read(buffer, start)
      .catch(() => handle.read(buffer, start))
    const isZero = (from: number, to: number) => buffer.compare(zeros, from, to, from, to) === 0
    if (isZero(0, length)) continue
    let end = length
    for (let step = chunkBytes / 2; step >= 1; step /= 2)
      if (step < end && isZero(end - step, end)) end -= step
    return start + end
  }
  return 0
}

export interface WalTail {
  /** The path of the last segment. */
  readonly file: string
  readonly start: number
  /** Only zeros follow this offset. It equals `start` if the log needs no repair. */
  readonly end: number
}

export interface WalWithTail extends WalContents {
  tail: WalTail
}

/** Adds the tail to the contents that were read from the WAL in `dir`. */
export async function withTail<Contents extends WalContents>(
  wal: Contents,
  dir: string,
  files: Files,
): Promise<Contents & WalWithTail> {
  // A WAL that could be read has a segment.
  const file = (await segmentPaths(dir, files)).at(-1) ?? ''
  const dataEnd = await findDataEnd(file, files)
  const start = wal.end.offset
  return { ...wal, tail: { file, start, end: Math.max(start, dataEnd) } }
}

/**
 * Checks that the tail hides no synced and committed entry. A caller that only reads keys needs
 * none up to `databaseIndex`.
 *
 * A member writes entries and then a hard state, and syncs them before it writes further entries.
 * An entry after a hard state therefore shows that the entries which that state commits were on
 * disk, so no interrupted write explains their loss.
 * @throws CorruptionError
 */
export async function checkNoCommittedLoss(
  wal: WalWithTail,
  { files, databaseIndex = 0 }: { files: Files; databaseIndex?: number },
): Promise<void> {
  const { file, start, end } = wal.tail
  if (start === end) return
  let commitIndex = 0
  let syncedCommitIndex = 0
  await using handle = await files.open(file, 'read')
  await scanDamagedSegment(handle, {
    onRecord({ type, data }) {
      if (type === RecordType.state) commitIndex = Math.max(commitIndex, decodeCommitIndex(data))
      else if (type === RecordType.entry) syncedCommitIndex = commitIndex
    },
    onDamage() {},
  })
  const knownIndex = Math.max(wal.lastIndex, wal.snapshots.at(-1)?.index ?? 0, databaseIndex)
  if (syncedCommitIndex <= knownIndex) return
  const expected = `the committed entries ${knownIndex + 1} to ${commitIndex}`
  throw new CorruptionError('wal', { file, offset: start, found: 'no valid record', expected })
}

/** The checksum does not cover the type, so a verified record can still fail to decode. */
function decodeCommitIndex(data: Buffer): number {
  try {
    return HardState.decode(data).commit
  } catch {
    return 0
  }
}
