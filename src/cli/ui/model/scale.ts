// scale.ts: every moment that can be gone to, on a line from the oldest revision to the newest:
// what stands where, what is written below it, and where the keys lead. A place is a pixel or a
// column of a terminal. Pure, and free of Node: the page in the browser uses it, too.
import type { Timeline } from './protocol.js'
import { isLoose, type Reading, type Span, timeOf } from './readings.js'
import { clock, number } from './shown.js'

export interface Scale {
  readonly oldest: number
  readonly newest: number
  /** Places before the first revision, and behind the last one. */
  readonly before: number
  readonly room: number
}

export const placeOf = ({ oldest, newest, before, room }: Scale, revision: number): number =>
  before + ((revision - oldest) / Math.max(1, newest - oldest)) * room

/** The revision at a place; a change that is as good as pointed at is what is meant. */
export function revisionAt(scale: Scale, place: number, changes: readonly number[]): number {
  const { oldest, newest, before, room } = scale
  const part = Math.min(1, Math.max(0, (place - before) / room))
  const found = Math.round(oldest + part * (newest - oldest))
  const near = nearest(changes, found)
  const isMeant = near !== undefined && Math.abs(placeOf(scale, near) - place) < snapPlaces
  return isMeant ? near : found
}

const snapPlaces = 4

function nearest(all: readonly number[], wanted: number): number | undefined {
  let best: number | undefined
  for (const one of all) {
    if (best === undefined || Math.abs(one - wanted) < Math.abs(best - wanted)) best = one
  }
  return best
}

/** The next change in a direction, else the end of the line. */
export function nextChange(
  { oldest, newest }: Pick<Scale, 'oldest' | 'newest'>,
  { at, changes, step }: { at: number; changes: readonly number[]; step: 1 | -1 },
): number {
  const ahead = changes.filter((one) => (one - at) * step > 0 && one >= oldest)
  if (step > 0) return Math.min(newest, ...ahead)
  return Math.max(oldest, ...ahead)
}

/** Each place once, so that a hundred thousand changes are no more than the line is long. */
export const placesOf = (scale: Scale, revisions: readonly number[]): readonly number[] => [
  ...new Set(
    revisions
      .filter((one) => one >= scale.oldest && one <= scale.newest)
      .map((one) => Math.round(placeOf(scale, one))),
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
export function labelsOf(
  scale: Scale,
  { readings, now, width }: { readings: readonly Reading[]; now: number; width: number },
): readonly Label[] {
  const [firstTime] = readings
  const labels: Label[] = []
  let free = Number.NEGATIVE_INFINITY
  const add = (revision: number, text: string): void => {
    const place = placeOf(scale, revision)
    const isInside = revision >= scale.oldest && place + width <= scale.before + scale.room + spare
    if (place < free || !isInside) return
    free = place + width
    labels.push({ revision, text })
  }
  const known = firstTime?.revision ?? scale.newest + 1
  // Two of them on the way to the first time would say no more than one.
  const isShort = placeOf(scale, Math.min(known, scale.newest)) - scale.before < width
  for (const one of isShort ? [] : round(scale)) {
    if (one < known && placeOf(scale, known) - placeOf(scale, one) > width) add(one, number(one))
  }
  let day = new Date(now).toDateString()
  for (const [at, { revision, from }] of readings.entries()) {
    const isNewHour = hourOf(from) !== hourOf(readings[at - 1]?.from ?? 0)
    if (!isNewHour && labels.length > 0) continue
    const count = labels.length
    const isOtherDay = new Date(from).toDateString() !== day
    add(revision, clock(from, isOtherDay ? now : from))
    if (labels.length > count) day = new Date(from).toDateString()
  }
  return labels
}

/** Behind the line there is room for the end of a label. */
const spare = 30

const hourOf = (time: number): number => Math.floor(time / 3_600_000)

/** Round revisions, six at most. */
function round({ oldest, newest }: Scale): readonly number[] {
  const steps = Array.from({ length: 14 }, (_, zeros) => [1, 2, 5].map((one) => one * 10 ** zeros))
  const step = steps.flat().find((one) => (newest - oldest) / one <= 6) ?? newest
  const found: number[] = []
  for (let at = Math.ceil(oldest / step) * step; at <= newest; at += step) found.push(at)
  return found
}

/** `14:05`; `by 14:05` where nobody listened for a while before. */
export function spanText(span: Span, now: number): string {
  const text = clock(span.to, now)
  return isLoose(span) ? `by ${text}` : text
}

/** A moment as short as can be: its time, or else the revision. */
export function momentText(at: string, { readings }: Pick<Timeline, 'readings'>, now: number) {
  const time = timeOf(readings, Number(at))
  return time === undefined ? `revision ${at}` : spanText(time, now)
}

/** Moments that people ask for, as far as they are known. */
export function namedMoments(
  { oldest, newest, readings }: Pick<Timeline, 'oldest' | 'newest' | 'readings'>,
  now: number,
): readonly { name: string; revision: number; time: number | undefined }[] {
  const midnight = new Date(now).setHours(0, 0, 0, 0)
  const times: readonly [name: string, time: number][] = [
    ['20 minutes ago', now - 20 * 60_000],
    ['An hour ago', now - 3_600_000],
    ['Midnight', midnight],
    ['Yesterday at this time', now - 24 * 3_600_000],
  ]
  const found = times.flatMap(([name, time]) => {
    const revision = readings.findLast(({ from }) => from <= time)?.revision
    return revision === undefined ? [] : [{ name, revision, time }]
  })
  const counts = found.length > 0 ? [] : [10, 100, 1000]
  return [
    ...found.sort((one, other) => other.time - one.time),
    ...counts
      .filter((count) => newest - count > oldest)
      .map((count) => {
        return { name: `${count} revisions ago`, revision: newest - count, time: undefined }
      }),
    { name: 'The oldest that is left', revision: oldest, time: timeOf(readings, oldest)?.to },
  ]
}
