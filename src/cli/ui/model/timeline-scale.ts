// scale.ts: every moment that can be gone to, on a line from the oldest revision to the newest:
// what stands where, what is written below it, and where the keys lead. A place is a pixel or a
// column of a terminal. Pure, and free of Node: the page in the browser uses it, too.

import { formatNumber, formatTime } from './format.js'
import type { Timeline } from './protocol.js'
import {
  type Interval,
  isApproximate,
  type RevisionObservation,
  revisionTime,
} from './revision-times.js'

export interface TimelineScale {
  readonly oldest: number
  readonly newest: number
  /** Places before the first revision, and behind the last one. */
  readonly offset: number
  readonly length: number
}

export const positionOf = (
  { oldest, newest, offset, length }: TimelineScale,
  revision: number,
): number => offset + ((revision - oldest) / Math.max(1, newest - oldest)) * length

/** The revision at a place; a change that is as good as pointed at is what is meant. */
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
    Math.abs(positionOf(scale, nearestChange) - position) < snapDistance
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

/** The next change in a direction, else the end of the line. */
export function nextChange(
  { oldest, newest }: Pick<TimelineScale, 'oldest' | 'newest'>,
  { at, changes, step }: { at: number; changes: readonly number[]; step: 1 | -1 },
): number {
  const changesAhead = changes.filter(
    (candidate) => (candidate - at) * step > 0 && candidate >= oldest,
  )
  if (step > 0) return Math.min(newest, ...changesAhead)
  return Math.max(oldest, ...changesAhead)
}

/** Each place once, so that a hundred thousand changes are no more than the line is long. */
export const distinctPositions = (
  scale: TimelineScale,
  revisions: readonly number[],
): readonly number[] => [
  ...new Set(
    revisions
      .filter((candidate) => candidate >= scale.oldest && candidate <= scale.newest)
      .map((candidate) => Math.round(positionOf(scale, candidate))),
  ),
]

interface Label {
  readonly revision: number
  readonly text: string
}

/**
 * What is written below the line, as far as there is room: times where they are known, revisions
 * elsewhere. `width` is that of the longest label, with its distance.
 */
export function timelineLabels(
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
  const addLabel = (revision: number, text: string): void => {
    const position = positionOf(scale, revision)
    const isInside =
      revision >= scale.oldest && position + width <= scale.offset + scale.length + labelOverhang
    if (position < nextFreePosition || !isInside) return
    nextFreePosition = position + width
    labels.push({ revision, text })
  }
  const firstTimedRevision = firstObservation?.revision ?? scale.newest + 1
  // Two of them on the way to the first time would say no more than one.
  const isShort =
    positionOf(scale, Math.min(firstTimedRevision, scale.newest)) - scale.offset < width
  for (const candidate of isShort ? [] : roundRevisions(scale)) {
    if (
      candidate < firstTimedRevision &&
      positionOf(scale, firstTimedRevision) - positionOf(scale, candidate) > width
    )
      addLabel(candidate, formatNumber(candidate))
  }
  let day = new Date(now).toDateString()
  for (const [index, { revision, from }] of observations.entries()) {
    const isNewHour = hourOf(from) !== hourOf(observations[index - 1]?.from ?? 0)
    if (!isNewHour && labels.length > 0) continue
    const count = labels.length
    const isOtherDay = new Date(from).toDateString() !== day
    addLabel(revision, formatTime(from, isOtherDay ? now : from))
    if (labels.length > count) day = new Date(from).toDateString()
  }
  return labels
}

/** Behind the line there is room for the end of a label. */
const labelOverhang = 30

const hourOf = (time: number): number => Math.floor(time / 3_600_000)

/** Round revisions, six at most. */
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

/** `14:05`; `by 14:05` where nobody listened for a while before. */
export function formatRevisionTime(interval: Interval, now: number): string {
  const text = formatTime(interval.to, now)
  return isApproximate(interval) ? `by ${text}` : text
}

/** A moment as short as can be: its time, or else the revision. */
export function formatMoment(
  at: string,
  { observations }: Pick<Timeline, 'observations'>,
  now: number,
) {
  const time = revisionTime(observations, Number(at))
  return time === undefined ? `revision ${at}` : formatRevisionTime(time, now)
}

/** Moments that people ask for, as far as they are known. */
export function momentShortcuts(
  { oldest, newest, observations }: Pick<Timeline, 'oldest' | 'newest' | 'observations'>,
  now: number,
): readonly { name: string; revision: number; time: number | undefined }[] {
  const midnight = new Date(now).setHours(0, 0, 0, 0)
  const times: readonly [name: string, time: number][] = [
    ['20 minutes ago', now - 20 * 60_000],
    ['An hour ago', now - 3_600_000],
    ['Midnight', midnight],
    ['Yesterday at this time', now - 24 * 3_600_000],
  ]
  const timeShortcuts = times.flatMap(([name, time]) => {
    const revision = observations.findLast(({ from }) => from <= time)?.revision
    return revision === undefined ? [] : [{ name, revision, time }]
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
      name: 'The oldest that is left',
      revision: oldest,
      time: revisionTime(observations, oldest)?.to,
    },
  ]
}
