// This module creates a new write-ahead log (WAL), or opens an existing one for appending and
// repairs a torn write at its end.
import path from 'node:path'
import type { FileHandle } from '../../platform/files/files.js'
import type { Entry, HardState } from '../../protocol/etcd/gen/raft.js'
import { DataDirError, toDataDirError } from '../errors.js'
import { LogWriter, type Wal } from './log-writer.js'
import { RecordWriter, type WalMetadata } from './record.js'
import { copyTail } from './repair-copies.js'
import {
  defaultSegmentBytes,
  describeSegment,
  listSegments,
  tempSegmentName,
  type WalOptions,
  zeroTail,
} from './segment.js'
import type { WalWithTail } from './tail.js'

export type { Wal } from './log-writer.js'
export type { SnapshotPosition, WalMetadata } from './record.js'
export type { WalOptions } from './segment.js'

/** The records that a new WAL contains from the start. */
interface InitialRecords {
  hardState: HardState
  entries: readonly Entry[]
}

/** A new WAL that is on disk under a temporary name, which readers ignore. */
interface PreparedWal {
  /** Durably renames the WAL to its final name and returns it, open for appending. */
  publish(): Promise<Wal>
  /** Closes the temporary file and leaves it in place. The next new WAL replaces it. */
  abandon(): Promise<void>
}

/** Atomically creates a WAL in `dir`, which must not already contain one. */
export async function createWal(
  dir: string,
  metadata: WalMetadata,
  options: WalOptions & { first?: InitialRecords },
): Promise<Wal> {
  const preparedWal = await prepareWal(dir, metadata, options)
  return preparedWal.publish()
}

/**
 * Does the first half of `createWal`: it writes the WAL under a temporary name. `dir` may already
 * exist and contain other files, such as `lost+found` at the root of a disk.
 *
 * etcd builds a new WAL in a sibling directory and renames that directory to `dir`, which fails if
 * `dir` is a mount point or a symbolic link. This function therefore creates the first segment
 * inside `dir`, in the same way as later segments are created.
 */
export async function prepareWal(
  dir: string,
  metadata: WalMetadata,
  { first: initialRecords, ...options }: WalOptions & { first?: InitialRecords },
): Promise<PreparedWal> {
  const { files } = options
  const dirExists = await files.exists(dir)
  if (dirExists && (await listSegments(dir, options)).length > 0) {
    throw new DataDirError(`wal-dir "${dir}" exists`)
  }
  if (!dirExists) {
    await files.makeDir(dir).catch((error: unknown) => {
      throw toDataDirError('create', dir, error)
    })
  }
  const tempFile = `${dir}/${tempSegmentName}`
  await files.remove(tempFile)
  const handle = await files.open(tempFile, 'create')
  const frames = new RecordWriter(0)
  try {
    frames.addChecksum()
    frames.addMetadata(metadata)
    frames.addSnapshot({ index: 0, term: 0 })
    for (const entry of initialRecords?.entries ?? []) frames.addEntry(entry)
    if (initialRecords !== undefined) frames.addState(initialRecords.hardState)
    await handle.truncate(options.segmentBytes ?? defaultSegmentBytes)
    await handle.write([frames.bytes], 0)
    const dirs = dirExists ? [dir] : [dir, path.dirname(dir)]
    await Promise.all([handle.sync(), ...dirs.map((directory) => files.syncDir(directory))])
  } catch (error) {
    await handle.close()
    throw error
  }
  const end = { offset: frames.length, crc: frames.crc }
  const lastIndex = initialRecords?.entries.at(-1)?.Index ?? 0
  const writerState = { end, lastIndex, ...(initialRecords && { state: initialRecords.hardState }) }
  return {
    async publish() {
      const segment = describeSegment(0, 0)
      try {
        await files.rename(tempFile, `${dir}/${segment.name}`)
        await options.onSegmentOpened?.(`${dir}/${segment.name}`, handle)
        await files.syncDir(dir)
      } catch (error) {
        await handle.close()
        throw error
      }
      return new LogWriter({ dir, options, metadata, segments: [segment], handle, ...writerState })
    },
    abandon: () => handle.close(),
  }
}

/** Opens the WAL for appending. Any bytes after its last record are copied, and then erased. */
export async function openWal(dir: string, wal: WalWithTail, options: WalOptions): Promise<Wal> {
  const { files, log, segmentBytes = defaultSegmentBytes } = options
  const { metadata, hardState: state, segments, lastIndex, tail } = wal
  const handle = await files.open(tail.file, 'write')
  try {
    await options.onSegmentOpened?.(tail.file, handle)
    if (tail.end > tail.start) {
      const copy = await copyTail(tail, files).catch((error: unknown) => {
        throw toDataDirError("keep a copy of the WAL's incomplete last write in", dir, error)
      })
      log.warn('repairing WAL: the last write is incomplete', {
        file: tail.file,
        offset: tail.start,
        found: wal.end.torn ?? 'data after a length of zero',
        copy,
      })
      // These bytes would look like a damaged record if they were partly overwritten.
      await zeroTail(handle, tail.start, segmentBytes)
    } else {
      if ((await handle.size()) < segmentBytes) await handle.truncate(segmentBytes)
      // A killed process may have written its last records without syncing them.
      await handle.sync()
    }
    const end = tail.start === 0 ? await restoreSegmentStart(handle, wal, options) : wal.end
    return new LogWriter({ dir, options, metadata, segments, handle, end, lastIndex, state })
  } catch (error) {
    await handle.close()
    throw error
  }
}

/** etcd accepts an empty last segment, but no reader can begin there without these records. */
async function restoreSegmentStart(
  handle: FileHandle,
  { metadata, hardState, end, tail }: WalWithTail,
  { log }: WalOptions,
): Promise<{ offset: number; crc: number }> {
  log.warn('the last WAL file has no records, so the last writes may be lost', { file: tail.file })
  const frames = new RecordWriter(end.crc)
  frames.addChecksum()
  frames.addMetadata(metadata)
  frames.addState(hardState)
  await handle.write([frames.bytes], 0)
  await handle.sync()
  return { offset: frames.length, crc: frames.crc }
}
