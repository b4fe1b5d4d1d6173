// This module keeps the memory of `history` flat. etcd sends a thousand revisions at once, which
// can be tens of megabytes, and the executable would let garbage grow in proportion to that.
import { createGarbageLimiter } from '../../../platform/memory/garbage.js'
import type { Change } from '../../../protocol/etcd/key-value-view.js'

/** The objects and strings that are created for one row take about this much memory. */
const garbageBytesPerChange = 1000

export async function* withLimitedGarbage(
  batches: AsyncIterable<readonly Change[]>,
): AsyncGenerator<readonly Change[], void, undefined> {
  const noteGarbage = createGarbageLimiter()
  let response: Buffer | undefined
  for await (const changes of batches) {
    yield changes
    const current = changes[0]?.pair.bytes
    const releasedBytes = current === response ? 0 : (response?.length ?? 0)
    response = current
    noteGarbage(releasedBytes + changes.length * garbageBytesPerChange)
  }
}
