// marks.ts: how many keys below each prefix have changed since a moment. One look at what differs
// answers for every level that is on the screen.

import { prefixRange } from '../../../connection/key-range.js'
import { differences } from '../../../data/keyspace/compare.js'
import type { Source } from '../../../data/keyspace/source.js'
import { bytes } from '../../framework/argument.js'
import type { Marks } from './protocol.js'
import { markOf } from './rows.js'

export async function marksBelow(
  { older, now }: { older: Source; now: Source },
  prefixes: readonly string[],
  signal?: AbortSignal,
): Promise<Marks[]> {
  const wanted = prefixes.map((prefix) => {
    return { start: bytes(prefix), marks: { added: 0, changed: 0, deleted: 0 } }
  })
  const range = prefixRange(commonStart(wanted.map(({ start }) => start)))
  for await (const found of differences({ before: older, after: now }, range)) {
    if (signal?.aborted) break
    for (const one of found) {
      const mark = markOf(one)
      for (const { start, marks } of wanted) {
        if (one.key.subarray(0, start.length).equals(start)) marks[mark]++
      }
    }
  }
  return wanted.map(({ marks }) => marks)
}

/** A user may be allowed to read nothing else. */
function commonStart([first = Buffer.alloc(0), ...others]: readonly Buffer[]): Buffer {
  let length = first.length
  for (const other of others) {
    while (!other.subarray(0, length).equals(first.subarray(0, length))) length--
  }
  return first.subarray(0, length)
}
