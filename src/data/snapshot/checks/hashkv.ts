// This module computes from a file the hash that the HashKV RPC returns for a running server. The
// hash covers the history of all keys up to a revision. It includes nothing that differs between
// members, and does not depend on whether a scheduled compaction has removed anything yet.
//
// A record at or below the compact revision is hashed only if it is the latest record of a key that
// exists at the hashed revision (see `findSurvivors` for one exception). A first pass finds those
// records, using 17 to 26 bytes of memory per key.

import { CompactedError } from '../../../connection/errors.js'
import type { Files } from '../../../platform/files/files.js'
import { EtcdError } from '../../../protocol/etcd/rpc-errors.js'
import { crc32c } from '../../../storage/crc32c.js'
import type { RevisionKey } from '../../../storage/schema.js'
import {
  firstRevision,
  keyAt,
  openSnapshot,
  type RecordBlock,
  readCompactRevision,
  revisionAt,
} from '../keys/key-bucket.js'
import { KeyTable } from '../keys/key-table.js'
import type { Records } from '../keys/records.js'

export interface SnapshotHashKv {
  hash: number
  /** The revision that was hashed. */
  hashRevision: number
  /** The revision of the last compaction, or -1 if there was none. */
  compactRevision: number
}

/**
 * Hashes the file at `revision`; 0 means the current one. Throws EtcdError for a compacted or
 * future revision.
 */
export async function snapshotHashKv(
  file: string,
  options: { files: Files; revision?: number },
): Promise<SnapshotHashKv> {
  await using database = await openSnapshot(file, options)
  const requestedRevision = options.revision ?? 0
  const compactRevision = await readCompactRevision(database)
  if (requestedRevision > 0 && requestedRevision < compactRevision)
    throw new CompactedError(compactRevision)
  const range = {
    compactRevision,
    maxRevision: requestedRevision > 0 ? requestedRevision : Number.POSITIVE_INFINITY,
  }
  const records = { file: database.file, blocks: () => database.leaves('key') }
  const { hash, lastRevision } = await hashRecords(records, range)
  const current = Math.max(lastRevision, compactRevision)
  if (requestedRevision > current) throw new EtcdError('futureRevision')
  return {
    hash,
    hashRevision: requestedRevision > 0 ? requestedRevision : current,
    compactRevision,
  }
}

type RecordBlocks = Pick<Records, 'file' | 'blocks'>

interface HashRange {
  /** The revision of the last compaction, or -1 if there was none. */
  compactRevision: number
  /** Records above this revision are not hashed. */
  maxRevision: number
}

/** Hashes records from any storage, as if they had been compacted at `range.compactRevision`. */
export async function hashRecords(
  records: RecordBlocks,
  range: HashRange,
): Promise<{ hash: number; lastRevision: number }> {
  const survivors = await findSurvivors(records, range)
  let hash = crc32c(Buffer.from('key'))
  let lastRevision = firstRevision
  let ordinal = 0
  for await (const leaf of records.blocks()) {
    // Records that are adjacent in the page and are all hashed are passed to `crc32c` in one call.
    let [start, end] = [0, 0]
    for (let index = 0; index < leaf.count; index++) {
      ordinal++
      const revision = revisionAt(records, leaf, index)
      lastRevision = revision.main
      if (!isHashed(leaf, index, revision)) continue
      if (leaf.keyStart(index) !== end) {
        hash = crc32c(leaf.bytes.subarray(start, end), hash)
        start = leaf.keyStart(index)
      }
      end = leaf.valueEnd(index)
    }
    hash = crc32c(leaf.bytes.subarray(start, end), hash)
  }
  return { hash, lastRevision }

  function isHashed(leaf: RecordBlock, index: number, { main, tombstone }: RevisionKey): boolean {
    if (main > range.maxRevision) return false
    if (main > range.compactRevision) return true
    if (tombstone) return false
    const key = keyAt(records, leaf, index)
    return survivors.get(leaf.bytes, key.start, key.end) === ordinal
  }
}

/**
 * Returns the records that a compaction at `range.maxRevision` would keep. If no key exists at that
 * revision, returns those that the actual compaction kept instead, as etcd does.
 */
async function findSurvivors(
  records: RecordBlocks,
  range: HashRange,
): Promise<KeyTable<Uint32Array>> {
  const { compactRevision } = range
  const survivors = await findLatestRecords(records, range)
  if (compactRevision < 0 || survivors.countNonZero() > 0) return survivors
  return findLatestRecords(records, { compactRevision, maxRevision: compactRevision })
}

/**
 * Returns, for each key, the 1-based ordinal of its latest record up to `maxRevision`, or 0 if that
 * record is a deletion.
 */
async function findLatestRecords(
  records: RecordBlocks,
  { compactRevision, maxRevision }: HashRange,
) {
  const latest = new KeyTable((length) => new Uint32Array(length))
  // Without a compaction every record is hashed, so the table is never consulted.
  if (compactRevision < 0) return latest
  let ordinal = 0
  for await (const leaf of records.blocks()) {
    for (let index = 0; index < leaf.count; index++) {
      ordinal++
      const { main, tombstone } = revisionAt(records, leaf, index)
      if (main > maxRevision) return latest
      const key = keyAt(records, leaf, index)
      latest.set(leaf.bytes, key.start, key.end, tombstone ? 0 : ordinal)
    }
  }
  return latest
}
