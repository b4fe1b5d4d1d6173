// changes.ts: what happened to the keys of an interval, as a file still tells it, in order. Of the
// time before the last compaction that is the latest put of each key that was left: what is older
// may or may not be in the file, depending on how far the compaction has come.
import type { Change } from '../../protocol/etcd/key-value-view.js'
import { type Interval, isInInterval } from './interval.js'
import { keyAt, keyValueAt, type RecordBlock, revisionAt } from './key-bucket.js'
import { KeyTable } from './key-table.js'
import type { KeySpan } from './record.js'
import type { Records } from './records.js'

/** Up to `revision`, which is included. */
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

/** For each key, the number of the record that a compaction at the revision leaves; 0: none. */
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
    // The marker of a raised revision has no bytes and is no key.
    const isKey = block.valueStart(index) < block.valueEnd(index)
    if (isKey && isInInterval(block.bytes, key, interval)) yield { index, key, main, isDeletion }
  }
}
