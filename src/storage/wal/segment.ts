// This module names and lists the segment files that make up a write-ahead log (WAL).
//
//     member/wal/0000000000000000-0000000000000000.wal    sequence 0, entries from 0
//     member/wal/0000000000000001-0000000000002711.wal    sequence 1, entries from 10001
//     member/wal/0.tmp, 1.tmp                             incomplete or preallocated segments
//     member/wal/*.broken                                 what repairs have cut off
//
// The second number in a name is the index of the first entry that the file may contain. A segment
// is extended to its full length when it is created, and reads as zeros after its last record. The
// file is sparse, so creating it is fast.
import type { FileHandle, Files } from '../../platform/files/files.js'
import type { Log } from '../../platform/log.js'

/** etcd's segment size, which is 64 million bytes and not 64 MiB. */
export const defaultSegmentBytes = 64_000_000

/** The name of a segment while it is being created. */
export const tempSegmentName = '0.tmp'

export interface WalOptions {
  files: Files
  log: Log
  /**
   * When an append fills a segment to this size, the segment is closed and a new one is started.
   */
  segmentBytes?: number
  /** Is awaited whenever a segment has been opened for appending under its final name. */
  onSegmentOpened?(file: string, handle: FileHandle): Promise<void>
  /** Is called after each write. The open segment never changes again before `endOffset`. */
  onAppended?(endOffset: number): void
}

export interface Segment {
  name: string
  sequence: number
  /** The index of the first entry that the segment may contain. */
  firstIndex: number
}

export function describeSegment(sequence: number, index: number): Segment {
  return { name: `${hex(sequence)}-${hex(index)}.wal`, sequence, firstIndex: index }
}

export function parseSegmentName(name: string): Segment | undefined {
  const match = /^([0-9a-f]{16})-([0-9a-f]{16})\.wal$/.exec(name)
  if (match === null) return undefined
  const sequence = Number.parseInt(match[1] ?? '', 16)
  const index = Number.parseInt(match[2] ?? '', 16)
  if (!Number.isSafeInteger(sequence) || !Number.isSafeInteger(index)) return undefined
  return { name, sequence, firstIndex: index }
}

/** Lists the segments in `dir`, oldest first, and logs a warning for each unexpected file. */
export async function listSegments(dir: string, { files, log }: WalOptions): Promise<Segment[]> {
  const segments: Segment[] = []
  for (const name of await files.list(dir)) {
    const segment = parseSegmentName(name)
    if (segment !== undefined) segments.push(segment)
    else if (!/\.(tmp|broken)$/.test(name)) {
      log.warn('ignored file in WAL directory', { dir, name })
    }
  }
  return segments
}

/** Returns the paths of the WAL's segments. A running member locks at least the newest. */
export const segmentPaths = async (walDir: string, files: Files): Promise<string[]> =>
  (await segmentNames(walDir, files)).map((name) => `${walDir}/${name}`)

export async function segmentNames(walDir: string, files: Files): Promise<string[]> {
  if (!(await files.exists(walDir))) return []
  return (await files.list(walDir)).filter((name) => parseSegmentName(name) !== undefined)
}

/** Durably zeroes the file from offset `end` on, and extends it to at least `lengthMin` bytes. */
export async function zeroTail(handle: FileHandle, end: number, lengthMin: number): Promise<void> {
  const length = Math.max(await handle.size(), lengthMin)
  await handle.truncate(end)
  await handle.truncate(length)
  await handle.sync()
}

const hex = (value: number): string => value.toString(16).padStart(16, '0')
