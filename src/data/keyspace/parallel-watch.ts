// hot-key.ts: the past of a key, or of a level, with a great many changes. etcd tells a watch that
// is behind a thousand revisions, and reads its whole store again before the next thousand. But it
// reads once for all watches that are behind. So where the second thousand takes long, many watches
// go on, each at a place of its own:
//
//     one watch        ▒▒▒▒ ─── store ─── ▒▒▒▒ ─── store ─── ▒▒▒▒ ─── …
//     many of them     ▒▒▒▒ ─── store ─── ▒▒▒▒▒▒▒▒▒▒▒▒▒▒▒▒▒▒▒▒▒▒▒▒▒▒▒▒▒▒▒

import type { PastSpan } from '../../connection/past-events.js'
import type { Clock } from '../../platform/clock.js'
import type { Change } from '../../protocol/etcd/key-value-view.js'

type ChangeStream = AsyncGenerator<readonly Change[], void, undefined>

/** What happened in a span, for instance by a watch. */
export type ReadChanges = (span: PastSpan) => ChangeStream

/** What etcd tells a watch that is behind in one go. */
const batchRevisions = 1000

/** A server that does not read its store again goes on sooner. */
const pauseMs = 40

const watchesMax = 64

/** Each watch adds this part to the time that one alone takes the server. */
const watchCost = 0.07

/** Far less than a command waits for an answer. */
const roundMsMax = 2000

/** Of values in the turns that wait for their reader, here and in the server. */
const bufferedBytesMax = 32 * 1024 * 1024

export async function* readChangesAdaptively(
  readChanges: ReadChanges,
  span: PastSpan,
  clock: Clock,
): ChangeStream {
  const firstWatch = readChanges(span)
  let revisionCount = 0
  let bytes = 0
  let first: number | undefined
  let last = span.from
  let roundMs = 0
  try {
    while (roundMs <= pauseMs) {
      const startMs = clock.now()
      const { value: changes, done } = await firstWatch.next()
      if (done) return
      if (revisionCount >= batchRevisions) roundMs = clock.now() - startMs
      for (const { revision, pair } of changes) {
        if (revision !== last || first === undefined) revisionCount++
        first ??= revision
        last = revision
        bytes += pair.value.length
      }
      yield changes
    }
  } finally {
    await firstWatch.return()
  }
  if (last >= span.to) return
  const batchCount = revisionCount / batchRevisions
  const watches = Math.min(
    watchesMax,
    Math.floor((bufferedBytesMax * batchCount) / bytes),
    Math.floor((roundMsMax / roundMs - 1) / watchCost),
  )
  const revisions = Math.ceil((last - (first ?? last) + 1) / batchCount)
  const rest = { ...span, from: last + 1 }
  yield* watches < 2 ? readChanges(rest) : readInParallel(readChanges, rest, { revisions, watches })
}

/** Reads parts of so many revisions, so many of them at a time. */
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

/** A part that is asked for before its turn. */
class PrefetchedSpan {
  readonly #rest: ChangeStream
  readonly #first: ReturnType<ChangeStream['next']>

  constructor(rest: ChangeStream) {
    this.#rest = rest
    this.#first = rest.next()
    this.#first.catch(() => {}) // Seen when its turn comes.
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
