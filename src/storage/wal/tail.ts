// This module examines the tail of a write-ahead log (WAL): the bytes of its last segment that
// follow the last valid record. An intact log has only zeros there. A power failure can leave any
// sectors of the last write, and a failing disk can hide many writes behind one lost sector.
import type { Files } from '../../platform/files/files.js'
import { HardState } from '../../protocol/etcd/gen/raft.js'
import { CorruptionError } from '../errors.js'
import { scanDamagedSegment } from './damaged-scan.js'
import type { WalContents } from './reader.js'
import { RecordType } from './record.js'

const chunkBytes = 1024 * 1024

/** Returns the offset just past the last byte other than zero, but at least `offsetMin`. */
export async function findDataEnd(file: string, offsetMin: number, files: Files): Promise<number> {
  await using handle = await files.open(file, 'read')
  // Most of a new segment is a hole. Filling the page cache with its zeros would make a restart a
  // quarter slower.
  await using uncached = await files.open(file, 'readUncached').catch(() => undefined)
  const size = await handle.size()
  const zeros = Buffer.alloc(Math.min(chunkBytes, size))
  const buffer = Buffer.allocUnsafeSlow(zeros.length)
  for (
    let start = size - (size % chunkBytes);
    start + chunkBytes > offsetMin;
    start -= chunkBytes
  ) {
    const length = await (uncached ?? handle)
      .read(buffer, start)
      .catch(() => handle.read(buffer, start))
    const chunk = buffer.subarray(Math.max(0, offsetMin - start), length)
    if (!chunk.equals(zeros.subarray(0, chunk.length)))
      return Math.max(start, offsetMin) + chunk.findLastIndex((byte) => byte !== 0) + 1
  }
  return offsetMin
}

export interface WalTail {
  /** The path of the last segment. */
  readonly file: string
  readonly start: number
  /** Only zeros follow this offset. It equals `start` if the log needs no repair. */
  readonly end: number
}

export async function readTail(dir: string, wal: WalContents, files: Files): Promise<WalTail> {
  const file = `${dir}/${wal.lastSegment.name}`
  return { file, start: wal.end.offset, end: await findDataEnd(file, wal.end.offset, files) }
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
  { file, start, end }: WalTail,
  { wal, databaseIndex = 0 }: { wal: WalContents; databaseIndex?: number },
  files: Files,
): Promise<void> {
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
