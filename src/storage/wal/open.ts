// This module creates a new write-ahead log (WAL), or opens an existing one for appending and
// repairs a torn write at its end.
import path from 'node:path'
import type { FileHandle, Files } from '../../platform/files/files.js'
import type { Entry, HardState } from '../../protocol/etcd/gen/raft.js'
import { CorruptionError, DataDirError, toDataDirError } from '../errors.js'
import { LogWriter, type Wal } from './log-writer.js'
import { readWal, type WalContents } from './reader.js'
import { RecordWriter, type SnapshotPosition, type WalMetadata } from './record.js'
import {
  defaultSegmentBytes,
  describeSegment,
  listSegments,
  tempSegmentName,
  type WalOptions,
  zeroTail,
} from './segment.js'

export type { Wal } from './log-writer.js'
export type { SnapshotPosition, WalMetadata } from './record.js'
export type { WalOptions } from './segment.js'

export interface OpenedWal extends Pick<WalContents, 'metadata' | 'hardState' | 'entries'> {
  wal: Wal
}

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

/**
 * Reads the WAL after the snapshot `from`, which must have a record in it, and opens the WAL for
 * appending. A torn write at the end is truncated, at most once. Any other damage causes a
 * CorruptionError.
 */
export async function openWal(
  dir: string,
  from: SnapshotPosition,
  options: WalOptions,
): Promise<OpenedWal> {
  const content = await readAndRepair(dir, from, options)
  const { metadata, hardState, entries, segments, lastSegment, lastIndex, end } = content
  const handle = await options.files.open(`${dir}/${lastSegment.name}`, 'write')
  try {
    await options.onSegmentOpened?.(`${dir}/${lastSegment.name}`, handle)
    // Zero everything after the last record. Any bytes there were never synced, and they would look
    // like a damaged record if they were partly overwritten.
    await zeroTail(handle, end.offset, options.segmentBytes ?? defaultSegmentBytes)
  } catch (error) {
    await handle.close()
    throw error
  }
  const deps = { dir, options, metadata, segments, handle, end, lastIndex, state: hardState }
  return { wal: new LogWriter(deps), metadata, hardState, entries }
}

async function readAndRepair(dir: string, from: SnapshotPosition, options: WalOptions) {
  const content = await readWal(dir, from, options)
  const { end, lastSegment } = content
  if (end.torn === undefined) return content
  const file = `${dir}/${lastSegment.name}`
  options.log.warn('repairing WAL: the last write is incomplete', {
    file,
    offset: end.offset,
    found: end.torn,
  })
  await repairSegment({ dir, name: lastSegment.name }, end.offset, options.files)
  const repaired = await readWal(dir, from, options)
  if (repaired.end.torn === undefined) return repaired
  throw new CorruptionError('wal', {
    file,
    offset: repaired.end.offset,
    expected: 'a clean end after the repair',
    found: repaired.end.torn,
  })
}

const copyChunkBytes = 1024 * 1024

/**
 * Durably truncates a torn segment at `offset`. The original file is first copied to NAME.broken,
 * because the truncated data may be useful to an operator.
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

/**
 * Copies a file without writing its all-zero chunks, because most of a segment has never been
 * written.
 */
async function copySparse(source: FileHandle, targetFile: string, files: Files): Promise<void> {
  await files.remove(targetFile)
  await using copy = await files.open(targetFile, 'create')
  const size = await source.size()
  await copy.truncate(size)
  const zeros = Buffer.alloc(copyChunkBytes)
  const buffer = Buffer.alloc(copyChunkBytes)
  for (let offset = 0; offset < size; offset += copyChunkBytes) {
    const chunk = buffer.subarray(0, await source.read(buffer, offset))
    if (!chunk.equals(zeros.subarray(0, chunk.length))) await copy.write([chunk], offset)
  }
  await copy.sync()
}
