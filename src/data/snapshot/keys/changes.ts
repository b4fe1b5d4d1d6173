// This module reads the changes to the keys of an interval from MVCC records, in revision order.
// For the time up to the last compaction, it reports only the latest put of each surviving key,
// because older records may or may not still be in the file, depending on how far the compaction
// got.
import type { Change } from '../../../protocol/etcd/key-value-view.js'
import { type Interval, isInInterval } from './interval.js'
import { keyAt, keyValueAt, type RecordBlock, revisionAt } from './key-bucket.js'
import { KeyTable } from './key-table.js'
import type { KeySpan } from './record.js'
import type { Records } from './records.js'

/** Yields the changes to `interval` up to and including `revision`. */
export async function* readRecordChanges(
  records: Records,
  interval: Interval,
  revision: number,
): AsyncGenerator<readonly Change[], void, undefined> {
  const { compactRevision } = records
  const survivors = await findSurvivors(records, interval, Math.min(compactRevision, revision))
  let ordinal = 0
  for await (const block of records.blocks()) {
    const changes: Change[] = []
    for (const { index, key, main, isDeletion } of recordsInInterval(records, block, interval)) {
      if (main > revision) {
        if (changes.length > 0) yield changes
        return
      }
      ordinal++
      const survives =
        main > compactRevision || survivors.get(block.bytes, key.start, key.end) === ordinal
      if (!survives) continue
      const kv = keyValueAt(records, block, index)
      changes.push({ revision: main, isDeletion, pair: kv })
    }
    if (changes.length > 0) yield changes
  }
}

/**
 * Returns, for each key, the ordinal of the record that a compaction at `revision` keeps, or 0 if
 * it keeps none. Ordinals count the records in `interval`, starting at 1.
 */
async function findSurvivors(records: Records, interval: Interval, revision: number) {
  const survivors = new KeyTable((length) => new Uint32Array(length))
  if (revision < 0) return survivors
  let ordinal = 0
  for await (const block of records.blocks()) {
    for (const { key, main, isDeletion } of recordsInInterval(records, block, interval)) {
      if (main > revision) return survivors
      ordinal++
      survivors.set(block.bytes, key.start, key.end, isDeletion ? 0 : ordinal)
    }
  }
  return survivors
}

interface RecordRef {
  readonly index: number
  readonly key: KeySpan
  readonly main: number
  readonly isDeletion: boolean
}

function* recordsInInterval(
  records: Records,
  block: RecordBlock,
  interval: Interval,
): Generator<RecordRef, void, undefined> {
  for (let index = 0; index < block.count; index++) {
    const { main, tombstone: isDeletion } = revisionAt(records, block, index)
    const key = keyAt(records, block, index)
    // Skip the empty record that `snapshot restore --bump-revision` writes, which belongs to no
    // key.
    const isKey = block.valueStart(index) < block.valueEnd(index)
    if (isKey && isInInterval(block.bytes, key, interval)) yield { index, key, main, isDeletion }
  }
}
