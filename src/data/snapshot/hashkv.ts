// hashkv.ts: the hash that HashKV gives for a running server, computed from a file. It covers the
// history of all keys at a revision and nothing that differs between members, nor does it depend on
// whether an accepted compaction has really removed anything yet.
//
// Records at or below the compaction count only when they are the latest of a living key. Who is
// the latest is found in a first pass, which takes 17 to 26 bytes of memory a key.

import type { Files } from '../../platform/files.js'
import { EtcdError } from '../../protocol/etcd/rpc-errors.js'
import { crc32c } from '../../storage/crc32c.js'
import type { RevisionKey } from '../../storage/schema.js'
import {
  firstRevision,
  keyAt,
  openSnapshot,
  type RecordBlock,
  readCompactRevision,
  revisionAt,
} from './key-bucket.js'
import { KeyTable } from './key-table.js'
import type { Records } from './records.js'

export interface SnapshotHashKv {
  hash: number
  /** The revision that was hashed. */
  hashRevision: number
  /** -1 when nothing was ever compacted. */
  compactRevision: number
}

/** `revision` 0: the current one. Throws EtcdError for a compacted or future revision. */
export async function snapshotHashKv(
  file: string,
  options: { files: Files; revision?: number },
): Promise<SnapshotHashKv> {
  await using database = await openSnapshot(file, options)
  const requestedRevision = options.revision ?? 0
  const compactRevision = await readCompactRevision(database)
  if (requestedRevision > 0 && requestedRevision < compactRevision) throw new EtcdError('compacted')
  const range = {
    compactRevision,
    limit: requestedRevision > 0 ? requestedRevision : Number.POSITIVE_INFINITY,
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
  /** -1: nothing was compacted. */
  compactRevision: number
  /** Records above it do not count. */
  limit: number
}

/** The same of records wherever they are, as if they were compacted at that revision. */
export async function hashRecords(
  records: RecordBlocks,
  range: HashRange,
): Promise<{ hash: number; lastRevision: number }> {
  const survivors = await findSurvivors(records, range)
  let hash = crc32c(Buffer.from('key'))
  let lastRevision = firstRevision
  let ordinal = 0
  for await (const leaf of records.blocks()) {
    // Neighbours in the page that both count are hashed as one piece.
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
    if (main > range.limit) return false
    if (main > range.compactRevision) return true
    if (tombstone) return false
    const key = keyAt(records, leaf, index)
    return survivors.get(leaf.bytes, key.start, key.end) === ordinal
  }
}

/** What a compaction at the limit would keep; if nothing, what the one that was made kept. */
async function findSurvivors(
  records: RecordBlocks,
  range: HashRange,
): Promise<KeyTable<Uint32Array>> {
  const { compactRevision } = range
  const survivors = await findLatestRecords(records, range)
  if (compactRevision < 0 || survivors.countNonZero() > 0) return survivors
  return findLatestRecords(records, { compactRevision, limit: compactRevision })
}

/** For each key, which record counted from 1 is its latest; 0 when that is a deletion. */
async function findLatestRecords(records: RecordBlocks, { compactRevision, limit }: HashRange) {
  const latest = new KeyTable((length) => new Uint32Array(length))
  // Nothing is left out, so nobody will ask.
  if (compactRevision < 0) return latest
  let ordinal = 0
  for await (const leaf of records.blocks()) {
    for (let index = 0; index < leaf.count; index++) {
      ordinal++
      const { main, tombstone } = revisionAt(records, leaf, index)
      if (main > limit) return latest
      const key = keyAt(records, leaf, index)
      latest.set(leaf.bytes, key.start, key.end, tombstone ? 0 : ordinal)
    }
  }
  return latest
}
