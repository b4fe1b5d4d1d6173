// changes.ts: what happened to the keys of an interval, as a file still tells it, in order. Of the
// time before the last compaction that is the latest put of each key that was left: what is older
// may or may not be in the file, depending on how far the compaction has come.
import type { Change } from '../../protocol/etcd/pair.js'
import { keyAt, pairAt, type RecordBlock, revisionAt } from './history.js'
import { type Interval, isInside } from './interval.js'
import { KeyTable } from './key-table.js'
import type { KeySpan } from './record.js'
import type { Records } from './records.js'

/** Up to `revision`, which is included. */
export async function* changesIn(
  records: Records,
  interval: Interval,
  revision: number,
): AsyncGenerator<readonly Change[], void, undefined> {
  const { compactRevision } = records
  const kept = await keptAt(records, interval, Math.min(compactRevision, revision))
  let ordinal = 0
  for await (const block of records.blocks()) {
    const changes: Change[] = []
    for (const { at, key, main, isDeletion } of recordsIn(records, block, interval)) {
      if (main > revision) {
        if (changes.length > 0) yield changes
        return
      }
      ordinal++
      const isKept = main > compactRevision || kept.get(block.bytes, key.start, key.end) === ordinal
      if (!isKept) continue
      const pair = pairAt(records, block, at)
      changes.push({ revision: main, isDeletion, pair })
    }
    if (changes.length > 0) yield changes
  }
}

/** For each key, the number of the record that a compaction at the revision leaves; 0: none. */
async function keptAt(records: Records, interval: Interval, revision: number) {
  const kept = new KeyTable((length) => new Uint32Array(length))
  if (revision < 0) return kept
  let ordinal = 0
  for await (const block of records.blocks()) {
    for (const { key, main, isDeletion } of recordsIn(records, block, interval)) {
      if (main > revision) return kept
      ordinal++
      kept.set(block.bytes, key.start, key.end, isDeletion ? 0 : ordinal)
    }
  }
  return kept
}

interface Found {
  readonly at: number
  readonly key: KeySpan
  readonly main: number
  readonly isDeletion: boolean
}

function* recordsIn(
  records: Records,
  block: RecordBlock,
  interval: Interval,
): Generator<Found, void, undefined> {
  for (let at = 0; at < block.count; at++) {
    const { main, tombstone: isDeletion } = revisionAt(records, block, at)
    const key = keyAt(records, block, at)
    // The marker of a raised revision has no bytes and is no key.
    const isKey = block.valueStart(at) < block.valueEnd(at)
    if (isKey && isInside(block.bytes, key, interval)) yield { at, key, main, isDeletion }
  }
}
