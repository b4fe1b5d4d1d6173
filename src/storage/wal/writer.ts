// writer.ts: makes a log, or opens the one that is there, for appending.
import path from 'node:path'
import type { FileHandle, Files } from '../../platform/files.js'
import type { Entry, HardState } from '../../protocol/etcd/gen/raft.js'
import { CorruptionError, DataDirError, unusable } from '../errors.js'
import { LogWriter, type Wal } from './log-writer.js'
import { type LogContent, readLog } from './reader.js'
import { RecordWriter, type SnapshotPosition, type WalMetadata } from './record.js'
import {
  defaultSegmentBytes,
  listSegments,
  segmentOf,
  unfinishedName,
  type WalOptions,
  zeroTail,
} from './segment.js'

export type { Wal } from './log-writer.js'
export type { SnapshotPosition, WalMetadata } from './record.js'
export type { WalOptions } from './segment.js'

export interface OpenedWal extends Pick<LogContent, 'metadata' | 'hardState' | 'entries'> {
  wal: Wal
}

/** What a new log holds from its first moment on. */
interface FirstRecords {
  hardState: HardState
  entries: readonly Entry[]
}

/** A log that is on disk, under a name that readers pass over. */
interface PreparedWal {
  /** Gives the log its name, lastingly. */
  publish(): Promise<Wal>
  /** Leaves it as it is; the next log takes its place. */
  abandon(): Promise<void>
}

/** Makes a new log in `dir`, which holds none; it appears there complete or not at all. */
export async function createWal(
  dir: string,
  metadata: WalMetadata,
  options: WalOptions & { first?: FirstRecords },
): Promise<Wal> {
  const prepared = await prepareWal(dir, metadata, options)
  return prepared.publish()
}

/**
 * The first half of createWal(). `dir` may be there before and hold other files: the top of a disk
 * has `lost+found`, and neither a mount point nor a link can be replaced by a directory made beside
 * it. So the first segment is made inside, as etcd makes its next ones.
 */
export async function prepareWal(
  dir: string,
  metadata: WalMetadata,
  { first, ...options }: WalOptions & { first?: FirstRecords },
): Promise<PreparedWal> {
  const { files } = options
  const isThere = await files.exists(dir)
  if (isThere && (await listSegments(dir, options)).length > 0) {
    throw new DataDirError(`wal-dir "${dir}" exists`)
  }
  if (!isThere) {
    await files.makeDir(dir).catch((error: unknown) => {
      throw unusable('create', dir, error)
    })
  }
  const unfinished = `${dir}/${unfinishedName}`
  await files.remove(unfinished)
  const handle = await files.open(unfinished, 'create')
  const frames = new RecordWriter(0)
  try {
    frames.checksum()
    frames.metadata(metadata)
    frames.snapshot({ index: 0, term: 0 })
    for (const entry of first?.entries ?? []) frames.entry(entry)
    if (first !== undefined) frames.state(first.hardState)
    await handle.truncate(options.segmentBytes ?? defaultSegmentBytes)
    await handle.write([frames.bytes], 0)
    const dirs = isThere ? [dir] : [dir, path.dirname(dir)]
    await Promise.all([handle.sync(), ...dirs.map((each) => files.syncDir(each))])
  } catch (error) {
    await handle.close()
    throw error
  }
  const end = { offset: frames.length, crc: frames.crc }
  const lastIndex = first?.entries.at(-1)?.Index ?? 0
  const written = { end, lastIndex, ...(first && { state: first.hardState }) }
  return {
    async publish() {
      const segment = segmentOf(0, 0)
      try {
        await files.rename(unfinished, `${dir}/${segment.name}`)
        await files.syncDir(dir)
      } catch (error) {
        await handle.close()
        throw error
      }
      return new LogWriter({ dir, options, metadata, segments: [segment], handle, ...written })
    },
    abandon: () => handle.close(),
  }
}

/**
 * Reads the log after `from`, whose snapshot record must be in it, and opens it for appending.
 * A torn tail is cut off, once; anything else that does not check is a CorruptionError.
 */
export async function openWal(
  dir: string,
  from: SnapshotPosition,
  options: WalOptions,
): Promise<OpenedWal> {
  const content = await readRepaired(dir, from, options)
  const { metadata, hardState, entries, segments, last, lastIndex, end } = content
  const handle = await options.files.open(`${dir}/${last.name}`, 'write')
  try {
    // What stands behind a clean end was never synced. Written over in part, it would look like
    // a damaged record.
    await zeroTail(handle, end.offset, options.segmentBytes ?? defaultSegmentBytes)
  } catch (error) {
    await handle.close()
    throw error
  }
  const parts = { dir, options, metadata, segments, handle, end, lastIndex, state: hardState }
  return { wal: new LogWriter(parts), metadata, hardState, entries }
}

async function readRepaired(dir: string, from: SnapshotPosition, options: WalOptions) {
  const content = await readLog(dir, from, options)
  const { end, last } = content
  if (end.torn === undefined) return content
  const file = `${dir}/${last.name}`
  options.log.warn('repairing WAL: the last write was cut short', {
    file,
    offset: end.offset,
    found: end.torn,
  })
  await repairSegment({ dir, name: last.name }, end.offset, options.files)
  const repaired = await readLog(dir, from, options)
  if (repaired.end.torn === undefined) return repaired
  throw new CorruptionError('wal', {
    file,
    offset: repaired.end.offset,
    expected: 'a clean end after the repair',
    found: repaired.end.torn,
  })
}

const copyBytes = 1024 * 1024

/**
 * Ends a torn segment at `offset`, lastingly. The file as it was found is kept beside it as
 * NAME.broken, because what is cut off may be of use to a person.
 */
async function repairSegment(
  { dir, name }: { dir: string; name: string },
  offset: number,
  files: Files,
): Promise<void> {
  await using handle = await files.open(`${dir}/${name}`, 'write')
  await copySparse(handle, `${dir}/${name}.broken`, files)
  await files.syncDir(dir)
  await handle.truncate(offset)
  await handle.sync()
}

/** Copies without writing stretches of zeros: most of a segment was never written. */
async function copySparse(from: FileHandle, to: string, files: Files): Promise<void> {
  await files.remove(to)
  await using copy = await files.open(to, 'create')
  const size = await from.size()
  await copy.truncate(size)
  const zeros = Buffer.alloc(copyBytes)
  const buffer = Buffer.alloc(copyBytes)
  for (let at = 0; at < size; at += copyBytes) {
    const part = buffer.subarray(0, await from.read(buffer, at))
    if (!part.equals(zeros.subarray(0, part.length))) await copy.write([part], at)
  }
  await copy.sync()
}
