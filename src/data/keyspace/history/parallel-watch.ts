// This module speeds up reading the history of a key or prefix that has very many changes. etcd
// sends an unsynced watcher 1,000 revisions at a time, and scans its whole store again before each
// further batch. One scan serves all unsynced watchers, however. So if a later batch is slow to
// arrive, the rest is read by many watches at once, each starting at a different revision. In this
// diagram, time runs from left to right, and ▒▒▒▒ is one batch:
//
//     one watch        ▒▒▒▒ ─── scan ─── ▒▒▒▒ ─── scan ─── ▒▒▒▒ ─── …
//     many watches     ▒▒▒▒ ─── scan ─── ▒▒▒▒▒▒▒▒▒▒▒▒▒▒▒▒▒▒▒▒▒▒▒▒▒▒▒▒▒▒▒

import type { PastSpan } from '../../../connection/contracts/watch.js'
import { revisionsPerBatch } from '../../../connection/watch/workarounds/merge-guard.js'
import type { Clock } from '../../../platform/time/clock.js'
import type { Change } from '../../../protocol/etcd/key-value-view.js'

type ChangeStream = AsyncGenerator<readonly Change[], void, undefined>

/** Reads the changes in a span of revisions, for example with a watch. */
export type ReadChanges = (span: PastSpan) => ChangeStream

/** A pause longer than this between batches means that the server is scanning its store again. */
const pauseMs = 40

const watchesMax = 64

/**
 * The server's extra time for each additional watch, as a fraction of its time for a single watch.
 */
const watchCost = 0.07

/**
 * The number of watches is limited so that a round (one scan, and one batch for each watch) takes
 * at most this long, far below the timeout of a command.
 */
const roundMsMax = 2000

/**
 * The number of watches is also limited so that the values of one round, which are buffered both in
 * this process and in the server, take at most about this many bytes.
 */
const bufferedBytesMax = 32 * 1024 * 1024

/**
 * Yields the changes in `span`. It starts with one watch, and switches to parallel watches if the
 * server pauses between batches.
 */
export async function* readChangesAdaptively(
  readChanges: ReadChanges,
  span: PastSpan,
  clock: Clock,
): ChangeStream {
  let allowsParallel = true
  const onIndivisible = (): void => {
    allowsParallel = false
  }
  let isResponsePartial = false
  const onPartialResponse = (): void => {
    isResponsePartial = true
  }
  const firstWatch = readChanges({ ...span, onIndivisible, onPartialResponse })
  let revisionCount = 0
  let bytes = 0
  let first: number | undefined
  let last = span.from
  let watches = 1
  try {
    // Replacing the watch by a single other one would only make the server send a batch twice.
    // So would replacing it before the end of a response.
    while (watches < 2 || !allowsParallel || isResponsePartial) {
      isResponsePartial = false
      const startMs = clock.now()
      const { value: changes, done } = await firstWatch.next()
      if (done) return
      const roundMs = revisionCount >= revisionsPerBatch ? clock.now() - startMs : 0
      for (const { revision, pair } of changes) {
        if (revision !== last || first === undefined) revisionCount++
        first ??= revision
        last = revision
        bytes += pair.valueSize
      }
      if (roundMs > pauseMs) {
        watches = Math.min(
          watchesMax,
          Math.floor((bufferedBytesMax * revisionCount) / revisionsPerBatch / bytes),
          Math.floor((roundMsMax / roundMs - 1) / watchCost),
        )
      }
      yield changes
    }
  } finally {
    await firstWatch.return()
  }
  if (last >= span.to) return
  const batchCount = revisionCount / revisionsPerBatch
  const revisions = Math.ceil((last - (first ?? last) + 1) / batchCount)
  yield* readInParallel(readChanges, { ...span, from: last + 1 }, { revisions, watches })
}

/**
 * Splits the span into sub-spans of `revisions` revisions, reads up to `watches` of them
 * concurrently, and yields the changes in order.
 */
async function* readInParallel(
  readChanges: ReadChanges,
  { from, to, ...span }: PastSpan,
  { revisions, watches }: { revisions: number; watches: number },
): ChangeStream {
  const subSpans: PrefetchedSpan[] = []
  try {
    for (let next = from; next <= to || subSpans.length > 0; ) {
      while (next <= to && subSpans.length < watches) {
        const end = Math.min(to, next + revisions - 1)
        subSpans.push(new PrefetchedSpan(readChanges({ ...span, from: next, to: end })))
        next = end + 1
      }
      const [subSpan] = subSpans
      if (subSpan !== undefined) yield* subSpan.changes()
      subSpans.shift()
    }
  } finally {
    await Promise.all(subSpans.map((subSpan) => subSpan.close()))
  }
}

/** A sub-span whose watch is started before its changes are needed. */
class PrefetchedSpan {
  readonly #rest: ChangeStream
  readonly #first: ReturnType<ChangeStream['next']>

  constructor(rest: ChangeStream) {
    this.#rest = rest
    this.#first = rest.next()
    this.#first.catch(() => {}) // The rejection is handled when `changes` awaits it.
  }

  async *changes(): ChangeStream {
    const first = await this.#first
    if (first.done) return
    yield first.value
    yield* this.#rest
  }

  async close(): Promise<void> {
    await this.#rest.return()
  }
}
