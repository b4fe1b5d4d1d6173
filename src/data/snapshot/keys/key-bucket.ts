// This module opens a snapshot file and decodes the records of its `key` bucket. That bucket holds
// the MVCC history: every change to every key since the last compaction, in revision order. Records
// are read in place, without copying.

import type { Files } from '../../../platform/files/files.js'
import { formatSystemError } from '../../../platform/system-error.js'
import { KeyValueView } from '../../../protocol/etcd/key-value-view.js'
import { type Database, type Leaf, openDatabase } from '../../../storage/bbolt/reader.js'
import { refuseLargeRevision } from '../../../storage/large-revision.js'
import { decodeRevision, metaKey, type RevisionKey } from '../../../storage/schema.js'
import { invalidRecordMessage, SnapshotError } from '../errors.js'
import { findUserKey, type KeySpan } from './record.js'

/** The revision of a store that has never been written to. */
export const firstRevision = 1

/** Consecutive records, laid out as in a leaf page of the `key` bucket. */
export type RecordBlock = Pick<
  Leaf,
  'count' | 'bytes' | 'keyStart' | 'valueStart' | 'valueEnd' | 'offset'
>

/** Provides the file name for error messages. */
type NamedFile = Pick<Database, 'file'>

export async function openSnapshot(
  file: string,
  { files }: { files: Pick<Files, 'open'> },
): Promise<Database> {
  return openDatabase(file, { files }).catch((error) => {
    if (error instanceof Error && 'syscall' in error) {
      throw new SnapshotError(formatSystemError('open', file, error), { file, cause: error })
    }
    throw error
  })
}

/**
 * Returns the compact revision, or -1 if there was no compaction. A scheduled compaction counts,
 * because a server resumes it at startup.
 */
export async function readCompactRevision(database: Database): Promise<number> {
  let revision = -1
  for (const key of [metaKey.scheduledCompactRevision, metaKey.finishedCompactRevision]) {
    const value = await database.get('meta', key)
    const decoded = value && decodeRevision(value)
    if (decoded !== undefined) revision = Math.max(revision, decoded.main)
    else if (value !== undefined) refuseLargeRevision(value)
  }
  return revision
}

export function revisionAt(database: NamedFile, leaf: RecordBlock, index: number): RevisionKey {
  const revision = decodeRevision(leaf.bytes, leaf.keyStart(index), leaf.valueStart(index))
  if (revision === undefined) throw undecodableRecordError(database, leaf, index)
  return revision
}

/** Returns the position of the record's user key within the bytes of `leaf`. */
export function keyAt(database: NamedFile, leaf: RecordBlock, index: number): KeySpan {
  const key = findUserKey(leaf.bytes, leaf.valueStart(index), leaf.valueEnd(index))
  if (key === undefined) throw undecodableRecordError(database, leaf, index)
  return key
}

export function keyValueAt(database: NamedFile, leaf: RecordBlock, index: number): KeyValueView {
  try {
    return new KeyValueView(leaf.bytes, leaf.valueStart(index), leaf.valueEnd(index))
  } catch {
    throw undecodableRecordError(database, leaf, index)
  }
}

/**
 * Returns the error for a record that cannot be decoded. Throws `revisionTooLarge` instead if the
 * record is not damaged.
 */
export function undecodableRecordError(
  database: NamedFile,
  leaf: RecordBlock,
  index: number,
): SnapshotError {
  const key = leaf.bytes.subarray(leaf.keyStart(index), leaf.valueStart(index))
  refuseLargeRevision(key, leaf.bytes.subarray(leaf.valueStart(index), leaf.valueEnd(index)))
  return new SnapshotError(invalidRecordMessage(database.file, leaf.offset(index)), {
    file: database.file,
  })
}
