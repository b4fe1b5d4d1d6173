// cluster-changes.ts: what happened to a range of a running cluster. A watch from the first
// revision on tells it all; where that was compacted, the answer names the oldest revision that is
// left. What was there then is read, and the watch begins after it.

import { CompactedError } from '../../connection/errors.js'
import type { KeyRange } from '../../connection/key-range.js'
import type { PastSpan } from '../../connection/past-events.js'
import type { Clock } from '../../platform/clock.js'
import type { Change, Pair } from '../../protocol/etcd/pair.js'
import { eachOf } from './each-key.js'
import { hotKeyPast, type Past } from './hot-key.js'
import { type Source, SourceError, tooOld } from './source.js'

type Reader = Pick<Source, 'name' | 'revision' | 'pairs' | 'get' | 'each'>

export interface History {
  readonly past: Past
  readonly clock: Clock
  /** The same cluster at another revision. */
  at(revision: number): Reader
}

export async function* changesOf(
  source: Reader,
  history: History,
  range: KeyRange,
  /** Only later ones are wanted. */
  after = 0,
): AsyncGenerator<readonly Change[], void, undefined> {
  const last = await lastChange(source, range)
  const { to } = last
  if (to <= after) return
  const past: Past = (span) => hotKeyPast(history.past, span, history.clock)
  let isBegun = false
  try {
    for await (const changes of past({ range, from: after + 1, ...last })) {
      isBegun = true
      yield changes
    }
  } catch (error) {
    if (!(error instanceof CompactedError)) throw error
    const { compactRevision: oldest } = error
    const revision = await source.revision()
    if (isBegun || oldest > revision) throw new SourceError(tooOld(source.name, revision, oldest))
    for await (const changes of initial(history.at(oldest), range)) {
      yield changes.filter((change) => change.revision > after)
    }
    if (oldest < to) yield* past({ range, from: oldest + 1, ...last })
  }
}

/** Of one key that is there it is known; of others, the revision of the source has to do. */
async function lastChange(
  source: Reader,
  range: KeyRange,
): Promise<Pick<PastSpan, 'to' | 'isLastKnown'>> {
  const [pair] = range.range_end.length > 0 ? [] : await source.get([range.key])
  if (pair !== undefined) return { to: pair.modRevision, isLastKnown: true }
  return { to: await source.revision() }
}

/** What was there, in the order in which it came there. */
async function* initial(source: Reader, range: KeyRange) {
  const found: { key: Buffer; revision: number }[] = []
  for await (const pairs of source.pairs(range)) {
    found.push(...pairs.map((pair) => ({ key: Buffer.from(pair.key), revision: pair.modRevision })))
  }
  found.sort((a, b) => a.revision - b.revision)
  const keys = found.map(({ key }) => key)
  for await (const pairs of eachOf(source, keys)) {
    yield pairs.flatMap((pair) => (pair === undefined ? [] : put(pair)))
  }
}

const put = (pair: Pair): Change => ({ revision: pair.modRevision, isDeletion: false, pair })
