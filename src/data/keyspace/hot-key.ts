// hot-key.ts: the past of a key, or of a level, with a great many changes. etcd tells a watch that
// is behind a thousand revisions, and reads its whole store again before the next thousand. But it
// reads once for all watches that are behind. So where the second thousand takes long, many watches
// go on, each at a place of its own:
//
//     one watch        ▒▒▒▒ ─── store ─── ▒▒▒▒ ─── store ─── ▒▒▒▒ ─── …
//     many of them     ▒▒▒▒ ─── store ─── ▒▒▒▒▒▒▒▒▒▒▒▒▒▒▒▒▒▒▒▒▒▒▒▒▒▒▒▒▒▒▒

import type { PastSpan } from '../../connection/past-events.js'
import type { Clock } from '../../platform/clock.js'
import type { Change } from '../../protocol/etcd/pair.js'

type Changes = AsyncGenerator<readonly Change[], void, undefined>

/** What happened in a span, for instance by a watch. */
export type Past = (span: PastSpan) => Changes

/** What etcd tells a watch that is behind in one go. */
const turnRevisions = 1000

/** A server that does not read its store again goes on sooner. */
const pauseMs = 40

const watchesMax = 64

/** Each watch adds this part to the time that one alone takes the server. */
const watchCost = 0.07

/** Far less than a command waits for an answer. */
const roundMsMax = 2000

/** Of values in the turns that wait for their reader, here and in the server. */
const waitingBytesMax = 32 * 1024 * 1024

export async function* hotKeyPast(past: Past, span: PastSpan, clock: Clock): Changes {
  const begun = past(span)
  let count = 0
  let bytes = 0
  let first: number | undefined
  let last = span.from
  let roundMs = 0
  try {
    while (roundMs <= pauseMs) {
      const askedMs = clock.now()
      const { value: changes, done } = await begun.next()
      if (done) return
      if (count >= turnRevisions) roundMs = clock.now() - askedMs
      for (const { revision, pair } of changes) {
        if (revision !== last || first === undefined) count++
        first ??= revision
        last = revision
        bytes += pair.value.length
      }
      yield changes
    }
  } finally {
    await begun.return()
  }
  if (last >= span.to) return
  const turns = count / turnRevisions
  const watches = Math.min(
    watchesMax,
    Math.floor((waitingBytesMax * turns) / bytes),
    Math.floor((roundMsMax / roundMs - 1) / watchCost),
  )
  const revisions = Math.ceil((last - (first ?? last) + 1) / turns)
  const rest = { ...span, from: last + 1 }
  yield* watches < 2 ? past(rest) : atOnce(past, rest, { revisions, watches })
}

/** Reads parts of so many revisions, so many of them at a time. */
async function* atOnce(
  past: Past,
  { from, to, ...span }: PastSpan,
  { revisions, watches }: { revisions: number; watches: number },
): Changes {
  const parts: Ahead[] = []
  try {
    for (let next = from; next <= to || parts.length > 0; ) {
      while (next <= to && parts.length < watches) {
        const end = Math.min(to, next + revisions - 1)
        parts.push(new Ahead(past({ ...span, from: next, to: end })))
        next = end + 1
      }
      const [part] = parts
      if (part !== undefined) yield* part.changes()
      parts.shift()
    }
  } finally {
    await Promise.all(parts.map((part) => part.end()))
  }
}

/** A part that is asked for before its turn. */
class Ahead {
  readonly #rest: Changes
  readonly #first: ReturnType<Changes['next']>

  constructor(rest: Changes) {
    this.#rest = rest
    this.#first = rest.next()
    this.#first.catch(() => {}) // Seen when its turn comes.
  }

  async *changes(): Changes {
    const first = await this.#first
    if (first.done) return
    yield first.value
    yield* this.#rest
  }

  async end(): Promise<void> {
    await this.#rest.return()
  }
}
