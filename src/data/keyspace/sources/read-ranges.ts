// This module reads the ranges of a directory without waiting a round trip for each of them.

import type { KeyRange } from '../../../protocol/etcd/key-range.js'
import type { Source } from './source.js'

/**
 * Returns the batches that `read` yields for each of a few ranges, in order. If `sources` are
 * running clusters, the first batch of every range is requested at once, before the result is
 * iterated. An error is still thrown only when its range is reached.
 */
export function readRanges<T>(
  sources: readonly Pick<Source, 'liveCluster'>[],
  ranges: readonly KeyRange[],
  read: (range: KeyRange) => AsyncIterable<T>,
): AsyncIterable<T> {
  const isRemote = sources.every(({ liveCluster }) => liveCluster !== undefined)
  const readers = ranges.map((range) => (isRemote ? readAhead(read(range)) : read(range)))
  return (async function* () {
    for (const reader of readers) yield* reader
  })()
}

/** A reader that is never reached keeps its first batch, and ends with its connection. */
function readAhead<T>(batches: AsyncIterable<T>): AsyncIterable<T> {
  const iterator = batches[Symbol.asyncIterator]()
  let first: Promise<IteratorResult<T>> | undefined = iterator.next()
  first.catch(() => {}) // The rejection is handled when the batch is awaited, if it ever is.
  return {
    [Symbol.asyncIterator]: () => ({
      next() {
        const next = first ?? iterator.next()
        first = undefined
        return next
      },
      return: async () => (await iterator.return?.()) ?? { done: true, value: undefined },
    }),
  }
}
