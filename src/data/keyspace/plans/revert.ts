// This module reads what some revisions of a cluster have changed, in order to revert them.

import type { Connection } from '../../../connection/connection.js'
import type { CallOptions } from '../../../connection/contracts/calls.js'
import type { PastSpan } from '../../../connection/contracts/watch.js'
import type { KeyRange } from '../../../protocol/etcd/key-range.js'
import { type RevisionSpan, restrictToKeys } from '../history/touched-keys.js'
import type { ComparableSource, Source } from '../sources/source.js'
import { compareSources } from './compare.js'
import { hashChange, type RecordedChange } from './fingerprint.js'
import { type LeaseRule, type PlanItem, planRevert } from './plan.js'
import { groupKeysBySpan, outerSpan } from './span-keys.js'

export interface RevertRequest {
  /** The spans of revisions to revert, newest first. */
  readonly revisions: readonly RevisionSpan[]
  /** The keys to revert, in key order. */
  readonly ranges: readonly KeyRange[]
}

/** The changes of some revisions, as the cluster, its backup or the undo log has them. */
export interface RecordedChanges {
  readonly isFromCluster: boolean
  list(ranges: readonly KeyRange[]): AsyncIterable<readonly RecordedChange[]>
  /** Yields the plan that reverts the changes, for the keys that have not been modified since. */
  planRevert(
    current: ComparableSource,
    ranges: readonly KeyRange[],
    leases: LeaseRule,
  ): AsyncIterable<readonly PlanItem[]>
}

interface RevertDeps {
  readonly connection: Connection
  readonly call: CallOptions
  /** Returns the cluster at a revision, or its backup. A revision may be requested repeatedly. */
  openAt(revision: number): Promise<Source>
}

/**
 * Finds the changes by comparing the state before and after each span. If the events of the spans
 * can be read, each state is narrowed to the keys that its span changed.
 */
export async function readRecordedChanges(
  { connection, call, openAt }: RevertDeps,
  { revisions, ranges: allRanges }: RevertRequest,
): Promise<RecordedChanges> {
  const openStates = async ({ first, last }: RevisionSpan) => ({
    older: await openAt(first - 1),
    newer: await openAt(last),
  })
  const outer = await openStates(outerSpan(revisions))
  const probeKeys = allRanges.slice(0, 1).map(({ key }) => key)
  // The changed keys are found by watching past events, which is impossible if the oldest or newest
  // revision is unreadable. Test both revisions with a small read. An error can be ignored at this
  // point, because comparing the states later fails with the same error.
  const probe = Promise.all([outer.newer.get(probeKeys), outer.older.get(probeKeys)])
  const probeResult = await probe.catch(() => undefined)
  const eventsInSpan = (span: PastSpan) =>
    outer.older.changesUntil?.(span.range, span.to) ?? connection.pastEvents(span, call)
  const keysBySpan = probeResult && (await groupKeysBySpan(eventsInSpan, allRanges, revisions))
  const spans = keysBySpan ?? revisions.map((span) => ({ span, keys: undefined }))
  const states = await Promise.all(
    spans.map(async ({ span, keys }) => {
      const { older, newer } = await openStates(span)
      const narrow = (source: Source) => (keys ? restrictToKeys(source, keys) : source)
      return { older: narrow(older), newer: narrow(newer), last: span.last }
    }),
  )
  return {
    isFromCluster: outer.older.liveCluster !== undefined,
    async *list(ranges) {
      for (const { older, newer, last } of states) {
        for (const range of ranges) {
          for await (const batch of compareSources({ before: older, after: newer }, range)) {
            yield batch.map(({ key, before, after }) => ({
              key,
              before: before?.value,
              hash: hashChange(key, { before: before?.value, after: after?.value }),
              revision: after?.modRevision ?? last,
            }))
          }
        }
      }
    },
    async *planRevert(current, ranges, leases) {
      for (const sides of states) yield* planRevert({ ...sides, current }, ranges, leases)
    },
  }
}
