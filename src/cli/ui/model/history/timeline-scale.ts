// This module computes the geometry of the timeline, a line from the oldest viewable revision to
// the newest. It converts between revisions and positions, chooses the labels, and finds the
// targets of keyboard navigation. A position is a pixel or a terminal column. The module is pure
// and uses no Node APIs, because the web UI also runs it in the browser.

import { formatNumber } from '../../../../platform/plural.js'
import { localOffsetMs } from '../../../../platform/time/local-time.js'
import { formatTime, localDay } from '../format.js'
import type { Timeline } from '../protocol.js'
import {
  type Interval,
  isApproximate,
  type RevisionObservation,
  revisionTime,
} from './revision-times.js'

export interface TimelineScale {
  readonly oldest: number
  readonly newest: number
  /** The position of the oldest revision. */
  readonly offset: number
  /** The distance from the position of the oldest revision to that of the newest. */
  readonly length: number
}

export const positionOfRevision = (
  { oldest, newest, offset, length }: TimelineScale,
  revision: number,
): number => offset + ((revision - oldest) / Math.max(1, newest - oldest)) * length

/**
 * Returns the revision at `position`. If a revision in `changes` is drawn within `snapDistance` of
 * that position, the result snaps to that revision.
 */
export function revisionAt(
  scale: TimelineScale,
  position: number,
  changes: readonly number[],
): number {
  const { oldest, newest, offset, length } = scale
  const fraction = Math.min(1, Math.max(0, (position - offset) / length))
  const exactRevision = Math.round(oldest + fraction * (newest - oldest))
  const nearestChange = nearest(changes, exactRevision)
  const shouldSnap =
    nearestChange !== undefined &&
    Math.abs(positionOfRevision(scale, nearestChange) - position) < snapDistance
  return shouldSnap ? nearestChange : exactRevision
}

const snapDistance = 4

function nearest(revisions: readonly number[], target: number): number | undefined {
  let best: number | undefined
  for (const candidate of revisions) {
    if (best === undefined || Math.abs(candidate - target) < Math.abs(best - target))
      best = candidate
  }
  return best
}

/**
 * Returns the revision of the next change in the direction `step`, or the end of the timeline if
 * there is none.
 */
export function findNextChange(
  { oldest, newest }: Pick<TimelineScale, 'oldest' | 'newest'>,
  { at, changes, step }: { at: number; changes: readonly number[]; step: 1 | -1 },
): number {
  const changesAhead = changes.filter(
    (candidate) => (candidate - at) * step > 0 && candidate >= oldest,
  )
  if (step > 0) return Math.min(newest, ...changesAhead)
  return Math.max(oldest, ...changesAhead)
}

/**
 * Returns the distinct positions of `revisions`, so that the number of marks is bounded by the
 * length of the line.
 */
export const distinctPositions = (
  scale: TimelineScale,
  revisions: readonly number[],
): readonly number[] => [
  ...new Set(
    revisions
      .filter((candidate) => candidate >= scale.oldest && candidate <= scale.newest)
      .map((candidate) => Math.round(positionOfRevision(scale, candidate))),
  ),
]

interface Label {
  readonly revision: number
  readonly text: string
}

/**
 * Returns as many labels as fit below the line: times where they are known, and revisions
 * elsewhere. `width` is the space to reserve for each label, including the gap after it.
 */
export function chooseTimelineLabels(
  scale: TimelineScale,
  {
    observations,
    now,
    width,
  }: { observations: readonly RevisionObservation[]; now: number; width: number },
): readonly Label[] {
  const [firstObservation] = observations
  const labels: Label[] = []
  let nextFreePosition = Number.NEGATIVE_INFINITY
  // The text is formatted only if the label fits, because thousands of times may be tried.
  const addLabel = (revision: number, format: () => string): void => {
    const position = positionOfRevision(scale, revision)
    const isInside =
      revision >= scale.oldest && position + width <= scale.offset + scale.length + labelOverhang
    if (position < nextFreePosition || !isInside) return
    nextFreePosition = position + width
    labels.push({ revision, text: format() })
  }
  const firstTimedRevision = firstObservation?.revision ?? scale.newest + 1
  // Omit revision labels if the part of the line before the first known time is narrower than one
  // label.
  const isShort =
    positionOfRevision(scale, Math.min(firstTimedRevision, scale.newest)) - scale.offset < width
  for (const candidate of isShort ? [] : roundRevisions(scale)) {
    if (
      candidate < firstTimedRevision &&
      positionOfRevision(scale, firstTimedRevision) - positionOfRevision(scale, candidate) > width
    )
      addLabel(candidate, () => formatNumber(candidate))
  }
  let day = localDay(now)
  for (const [index, { revision, from }] of observations.entries()) {
    const isNewHour = hourOf(from) !== hourOf(observations[index - 1]?.from ?? 0)
    if (!isNewHour && labels.length > 0) continue
    const count = labels.length
    addLabel(revision, () => formatTime(from, localDay(from) === day ? from : now))
    if (labels.length > count) day = localDay(from)
  }
  return labels
}

/** The distance by which a label may extend past the end of the line. */
const labelOverhang = 30

const hourOf = (time: number): number => Math.floor(time / 3_600_000)

/** Returns up to seven evenly spaced revisions that are round numbers. */
function roundRevisions({ oldest, newest }: TimelineScale): readonly number[] {
  const steps = Array.from({ length: 14 }, (_, zeros) =>
    [1, 2, 5].map((multiple) => multiple * 10 ** zeros),
  )
  const step = steps.flat().find((multiple) => (newest - oldest) / multiple <= 6) ?? newest
  const revisions: number[] = []
  for (let revision = Math.ceil(oldest / step) * step; revision <= newest; revision += step)
    revisions.push(revision)
  return revisions
}

/** Formats the time of a revision as `14:05`, or as `by 14:05` if only an upper bound is known. */
export function formatRevisionTime(interval: Interval, now: number): string {
  const text = formatTime(interval.to, now)
  return isApproximate(interval) ? `by ${text}` : text
}

/** Formats a revision briefly: as its time if that is known, and otherwise as its number. */
export function formatMoment(
  at: string,
  { observations }: Pick<Timeline, 'observations'>,
  now: number,
) {
  const time = revisionTime(observations, Number(at))
  return time === undefined ? `revision ${at}` : formatRevisionTime(time, now)
}

export interface MomentShortcut {
  readonly name: string
  readonly revision: number
  readonly time: number | undefined
  /** For a relative time, its text. `revision` is then an estimate that ignores clock jumps. */
  readonly age?: string | undefined
}

/**
 * Returns shortcuts to common points in the past, such as "An hour ago", as far as the timeline
 * covers them. If it covers none of those times, shortcuts such as "100 revisions ago" are returned
 * instead.
 */
export function listMomentShortcuts(
  { oldest, newest, observations }: Pick<Timeline, 'oldest' | 'newest' | 'observations'>,
  now: number,
): readonly MomentShortcut[] {
  const midnightAsUtc = Date.parse(localDay(now))
  const midnight = midnightAsUtc - localOffsetMs(midnightAsUtc - localOffsetMs(now))
  const times: readonly [name: string, time: number, age?: string][] = [
    ['20 minutes ago', now - 20 * 60_000, '20m'],
    ['An hour ago', now - 3_600_000, '1h'],
    ['Midnight', midnight],
    ['Yesterday at this time', now - 24 * 3_600_000],
  ]
  const timeShortcuts = times.flatMap(([name, time, age]) => {
    const revision = observations.findLast(({ from }) => from <= time)?.revision
    return revision === undefined ? [] : [{ name, revision, time, age }]
  })
  const revisionOffsets = timeShortcuts.length > 0 ? [] : [10, 100, 1000]
  return [
    ...timeShortcuts.sort((a, b) => b.time - a.time),
    ...revisionOffsets
      .filter((count) => newest - count > oldest)
      .map((count) => {
        return { name: `${count} revisions ago`, revision: newest - count, time: undefined }
      }),
    {
      name: 'Oldest available',
      revision: oldest,
      time: revisionTime(observations, oldest)?.to,
    },
  ]
}
