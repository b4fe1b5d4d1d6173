// This module finds the last revision before the deletion of one key began. Some programs delete in
// two steps: Kubernetes first marks an object, and removes its key when the cleanup has finished.
import type { Change, KeyValueView } from '../../../protocol/etcd/key-value-view.js'
import type { PastState, RecordedHistory, RecordedSpan } from '../sources/source.js'

export interface LastIntactState {
  /** The last revision at which the key is known to have been intact. */
  readonly revision: number
  /** The time of the change that began the deletion, if a backup has recorded it. */
  readonly deletionTime: Change['time']
  /** Whether the deletion began in a gap. The last changes before it may then be missing. */
  readonly isBeforeGap: boolean
  /** Opens the state of all keys at `revision`. The caller closes it. */
  open(): Promise<PastState>
}

export interface IntactKeyQuery {
  readonly key: Buffer
  /** Later changes are ignored. */
  readonly lastRevision?: number
  /** Returns false for a version of the key that is marked for deletion. */
  isIntact(kv: KeyValueView): boolean
}

/** Returns the state before the newest deletion, or undefined if `history` has no such state. */
export async function findLastIntactState(
  { spans }: RecordedHistory,
  query: IntactKeyQuery,
): Promise<LastIntactState | undefined> {
  /** Whether the key is intact at the start of the span that follows the current one. */
  let isIntactLater = true
  for (const span of spans.toReversed()) {
    const to = Math.min(span.to, query.lastRevision ?? span.to)
    if (to < span.after) continue
    const { isIntactAtStart, isIntactAtEnd, deletion } = await readSpan(span, to, query)
    const isBeforeGap = isIntactAtEnd && !isIntactLater
    if (isBeforeGap || deletion !== undefined) {
      const revision = isBeforeGap || deletion === undefined ? to : deletion.revision - 1
      const deletionTime = isBeforeGap ? undefined : deletion?.time
      return { revision, deletionTime, isBeforeGap, open: () => span.openState(revision) }
    }
    isIntactLater = isIntactAtStart
  }
  return undefined
}

/** Returns the key's condition at the start of `span` and at `to`, and its last deletion. */
async function readSpan(span: RecordedSpan, to: number, { key, isIntact }: IntactKeyQuery) {
  const state = await span.openState(span.after)
  const isIntactAtStart = await state
    .get([key])
    .then(([kv]) => kv !== undefined && isIntact(kv))
    .finally(() => state.close())
  let isIntactAtEnd = isIntactAtStart
  let deletion: Pick<Change, 'revision' | 'time'> | undefined
  const range = { key, range_end: Buffer.alloc(0) }
  const { after } = span
  for await (const changes of after < to ? span.changes(range, { after, to }, () => true) : []) {
    for (const { revision, time, isDeletion, pair } of changes) {
      const wasIntact = isIntactAtEnd
      isIntactAtEnd = !isDeletion && isIntact(pair)
      if (wasIntact && !isIntactAtEnd) deletion = { revision, ...(time && { time }) }
    }
  }
  return { isIntactAtStart, isIntactAtEnd, deletion }
}
