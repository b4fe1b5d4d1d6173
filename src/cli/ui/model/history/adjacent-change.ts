// This module finds the previous or the next change below a prefix, for stepping along the
// timeline. History can only be read forward, so it is read in windows of growing width.

import type { ChangeSpan, RecordedSpan, Source } from '../../../../data/keyspace/sources/source.js'
import { type KeyRange, prefixRange } from '../../../../protocol/etcd/key-range.js'
import { argToBytes } from '../../../command-line/arguments/argument.js'
import type { AdjacentChange } from '../protocol.js'

/** How many revisions from the start each window ends. The last one bounds the cost of a step. */
const windowDistances = [100, 1000, 10_000]

interface StepQuery {
  readonly prefix: string
  readonly revision: number
  readonly step: 1 | -1
}

/**
 * Returns the nearest change in the direction `step`. The ends of the history and of its gaps count
 * as changes, because the keys may differ on their two sides.
 */
export async function findAdjacentChange(
  source: Pick<Source, 'recordedHistory'>,
  { prefix, revision, step }: StepQuery,
): Promise<AdjacentChange> {
  const range = prefixRange(argToBytes(prefix))
  const { spans = [] } = (await source.recordedHistory?.([range])) ?? {}
  const edges = historyEdges(spans).filter((edge) => (edge - revision) * step > 0)
  const edge = (step > 0 ? edges[0] : edges.at(-1)) ?? revision
  // The revisions between the start and the edge are either all recorded or all in a gap.
  const isRecorded = spans.some(({ after, to }) => after < revision + step && revision + step <= to)
  const count = isRecorded ? Math.abs(edge - revision) - 1 : 0
  let searched = 0
  for (const distance of windowDistances) {
    if (searched >= count) break
    const end = Math.min(distance, count)
    const window =
      step > 0
        ? { after: revision + searched, to: revision + end }
        : { after: revision - end - 1, to: revision - searched - 1 }
    let nearest: number | undefined
    for await (nearest of readChangeRevisions(spans, range, window)) if (step > 0) break
    if (nearest !== undefined) return { revision: nearest, isLimitReached: false }
    searched = end
  }
  const isLimitReached = searched < count
  return { revision: isLimitReached ? revision + step * searched : edge, isLimitReached }
}

/** Returns the first and the last revision of each run of spans that touch, in ascending order. */
const historyEdges = (spans: readonly ChangeSpan[]): number[] =>
  spans.flatMap(({ after, to }, index) => [
    ...(spans[index - 1]?.to === after ? [] : [Math.max(1, after)]),
    ...(spans[index + 1]?.after === to ? [] : [to]),
  ])

async function* readChangeRevisions(
  spans: readonly RecordedSpan[],
  range: KeyRange,
  window: ChangeSpan,
): AsyncGenerator<number, void, undefined> {
  for (const span of spans) {
    const part = { after: Math.max(span.after, window.after), to: Math.min(span.to, window.to) }
    if (part.after >= part.to) continue
    for await (const changes of span.changes(range, part, () => true))
      for (const { revision } of changes) yield revision
  }
}
