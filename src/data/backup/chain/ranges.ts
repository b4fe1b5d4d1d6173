// This module computes what a backup can restore, without I/O. A history is the life of a cluster
// between two restores, in which each revision number identifies one state. A revision of a history
// is restorable if an intact snapshot contains it, or if an intact snapshot and an unbroken run of
// changes lead to it:
//
//                     compacted   taken                        run ends
//     snapshot            ├─────────┤
//     run of changes          ├──────────────────────────────────┤
//     restorable          ├──────────────────────────────────────┤

import type { SnapshotInfo } from '../format/segment-header.js'
import type { Inventory } from './inventory.js'
import { contactTimeOf, findLossBefore, type Loss, type Run, type Segment } from './runs.js'

/** An inclusive range of revisions. */
export interface RevisionRange {
  readonly from: number
  readonly to: number
}

/** The revisions that can be restored from one snapshot. */
export interface Coverage extends RevisionRange {
  readonly snapshot: SnapshotInfo
  /**
   * The segments of the run that holds the changes after the snapshot, or none if that run is lost.
   */
  readonly segments: readonly Segment[]
}

/**
 * Whether a range can be restored, or why not:
 *
 *     gap           the cluster compacted the changes before the agent received them
 *     missing       a file is missing
 *     damaged       a file is damaged
 *     noSnapshot    the changes exist, but no finished snapshot precedes them
 */
export type RangeState = 'restorable' | 'gap' | 'missing' | 'damaged' | 'noSnapshot'

export interface BackupRange {
  readonly state: RangeState
  /** Why the range cannot be restored. It is undefined if it can. */
  readonly cause: string | undefined
  readonly from: number
  /** The last revision, or undefined if it is unknown because the end of the history was lost. */
  readonly to: number | undefined
  /** The times on the agent's clock, in milliseconds since the Unix epoch. */
  readonly fromTime: number
  readonly toTime: number
}

export type RestorableRange = BackupRange & RevisionRange

export interface History {
  /** The random ID in the segment headers. */
  readonly id: string
  /** The number by which users name the history. Pruning does not change it. */
  readonly number: number
  readonly runs: readonly Run[]
  /** One entry for each intact snapshot, oldest first. */
  readonly coverages: readonly Coverage[]
  /** All ranges in order. The end of the history is restorable if the last range is. */
  readonly ranges: readonly BackupRange[]
  /** The highest revision that the cluster is known to have reached in this history. */
  readonly highestRevision: number
}

export const isRestorable = (range: BackupRange | undefined): range is RestorableRange =>
  range?.state === 'restorable'

/** Returns the histories, oldest first. */
export function findHistories(allRuns: readonly Run[], inventory: Inventory): History[] {
  const runsById = new Map<string, Run[]>()
  for (const run of allRuns) runsById.set(run.history, [...(runsById.get(run.history) ?? []), run])
  const numbers = numberHistories([...runsById.values()])
  return [...runsById].map(([id, runs], index) => {
    const coverages = runs.flatMap((run) => run.snapshots.map((one) => coverageOf(one, runs)))
    const ranges = findRanges(runs, coverages, inventory)
    const sampled = segmentsOf(runs).map(({ lastSample }) => lastSample?.revision ?? 0)
    const highestRevision = highest([lastWrittenRevision(runs), ...sampled])
    return { id, number: numbers[index] ?? 0, runs, coverages, ranges, highestRevision }
  })
}

export const segmentsOf = (runs: readonly Run[]): Segment[] => runs.flatMap((run) => run.segments)

/** Returns whether the history began because of damage to the backup, and not with a restore. */
export const isAfterDamage = ({ runs }: History): boolean =>
  runs[0]?.segments[0]?.header.isAfterDamage === true

/** Returns a clause that states the event that began `history`. */
export const describeBreak = (history: History): string =>
  isAfterDamage(history) ? 'the backup was damaged' : 'the cluster was restored or replaced'

const highest = (values: readonly number[]): number => values.reduce((a, b) => Math.max(a, b), 0)

/**
 * Returns the number of each history. Early tsctl releases recorded no numbers, so their histories
 * are numbered backward from the first history that has one.
 */
function numberHistories(histories: readonly (readonly Run[])[]): number[] {
  const recorded = histories.map((runs) => segmentsOf(runs).at(-1)?.header.historyNumber)
  const firstIndex = recorded.findIndex((number) => number !== undefined)
  let previous = firstIndex < 0 ? 0 : Math.max(0, (recorded[firstIndex] ?? 0) - firstIndex - 1)
  return recorded.map((number) => {
    previous = Math.max(previous + 1, number ?? 0)
    return previous
  })
}

const oldestRevisionIn = ({ compactRevision }: SnapshotInfo): number => Math.max(compactRevision, 1)

/** Returns the revisions that `snapshot` leads to, whether or not its file is intact. */
export function coverageOf(snapshot: SnapshotInfo, runs: readonly Run[]): Coverage {
  const { revision } = snapshot
  const run = runs.findLast(
    ({ after, lastRevision }) => after <= revision && revision <= lastRevision,
  )
  const to = run?.lastRevision ?? revision
  return { snapshot, from: oldestRevisionIn(snapshot), to, segments: run?.segments ?? [] }
}

/** Returns the highest revision that the agent is known to have written to a file. */
const lastWrittenRevision = (runs: readonly Run[]): number =>
  highest(
    segmentsOf(runs).flatMap(({ lastRevision, lossAfter, header }) => [
      lastRevision,
      lossAfter?.lastRevision ?? 0,
      header.snapshot?.revision ?? 0,
    ]),
  )

function findRanges(
  runs: readonly Run[],
  coverages: readonly Coverage[],
  inventory: Inventory,
): BackupRange[] {
  const segments = segmentsOf(runs)
  const [first, last] = [segments[0], segments.at(-1)]
  if (first === undefined || last === undefined) return []
  const restorable = mergeCoverages(coverages)
  const lostSnapshots = runs.flatMap((run) => run.lostSnapshots)
  const findLoss = ({ from, to }: RevisionRange): Loss | undefined => {
    const before = runs.findLast(({ lastRevision }) => lastRevision < from)?.segments.at(-1)
    const followsRestorable = restorable.some((range) => range.to === from - 1)
    const lostChanges = before ? before.lossAfter : findLossBefore(first, from, inventory)
    const lostSnapshot = lostSnapshots.find(
      ({ snapshot }) => oldestRevisionIn(snapshot) <= to && coverageOf(snapshot, runs).to >= from,
    )
    return (followsRestorable ? lostChanges : undefined) ?? lostSnapshot
  }
  const ranges: BackupRange[] = []
  const starts = [...restorable, ...lostSnapshots.map(({ snapshot }) => coverageOf(snapshot, runs))]
  let from = starts.length > 0 ? Math.min(...starts.map((one) => one.from)) : first.header.after
  let fromTime = first.time
  for (const range of restorable) {
    if (from < range.from) {
      const span = { from, to: range.from - 1, fromTime, toTime: range.fromTime }
      ranges.push(toRange(span, findLoss(span) ?? compactedChanges))
    }
    ranges.push(range)
    ;[from, fromTime] = [range.to + 1, range.toTime]
  }
  const to = lastWrittenRevision(runs)
  const openEnd = last.lossAfter?.isOpenEnded ? last.lossAfter : undefined
  if (from <= to || openEnd !== undefined) {
    const toTime = contactTimeOf(segments) ?? last.time
    const span = { from, to: openEnd ? undefined : to, fromTime, toTime }
    // A lost segment may have had the header that names the snapshot.
    const lost = segments.findLast(
      ({ lossAfter, lastRevision }) => lossAfter && lastRevision >= from,
    )
    const loss = findLoss({ from, to }) ?? last.lossAfter ?? lost?.lossAfter
    ranges.push(toRange(span, loss ?? unfinishedSnapshot))
  }
  return ranges
}

type Reason = Pick<BackupRange, 'state' | 'cause'>

const compactedChanges: Reason = { state: 'gap', cause: 'compacted before being backed up' }
const unfinishedSnapshot: Reason = {
  state: 'noSnapshot',
  cause: 'no snapshot has been completed yet',
}

const toRange = (span: Omit<BackupRange, keyof Reason>, { state, cause }: Reason): BackupRange => ({
  ...span,
  state,
  cause,
})

/** Merges the coverages that overlap or touch. */
function mergeCoverages(coverages: readonly Coverage[]): RestorableRange[] {
  const merged: RestorableRange[] = []
  for (const { from, to, snapshot, segments } of coverages.toSorted((a, b) => a.from - b.from)) {
    const end = { to, toTime: contactTimeOf(segments) ?? snapshot.time }
    const previous = merged.at(-1)
    if (previous === undefined || from > previous.to + 1) {
      merged.push({ state: 'restorable', cause: undefined, from, fromTime: snapshot.time, ...end })
    } else if (to >= previous.to) merged.splice(-1, 1, { ...previous, ...end })
  }
  return merged
}

/** Formats the revisions of a range for a message, such as `revisions 6 to 7`. */
export function formatRevisions({ from, to }: Pick<BackupRange, 'from' | 'to'>): string {
  if (to === undefined) return `revision ${from} and later`
  return from === to ? `revision ${from}` : `revisions ${from} to ${to}`
}
