// This module determines how much time has elapsed in a backup, without I/O. Relative times and the
// retention period both use it. The agent starts a new segment when it starts and when its clock
// jumps, so only the pauses between segments, and the one after the last, need interpretation:
//
//     the clock shows             elapsed time
//     a later time                the difference
//     a recorded jump back        the difference without the jump
//     a recorded jump forward     with or without the jump: the machine may have been suspended
//     an earlier time             unknown: the clock was set back while no agent observed it
//
// A jump after a restart may correct a clock that was wrong at that restart. A jump back therefore
// makes the pause of the restart inexact. A jump forward is inexact by the same amount already.
import type { RevisionSample } from '../format/segment-header.js'
import { findBackwardSamples, maxClockStepMs, maxTrustedPauseMs } from './clock-jumps.js'
import { endTimeOf, hasOwnSample, type Segment } from './runs.js'

/** The time from the end of a segment to the start of the next one, or to the present. */
export interface Pause {
  /** The segment that precedes the pause. */
  readonly segment: Segment
  /** The difference between the times on the clock. It is negative if they go backward. */
  readonly shownMs: number
  /** How much of the pause may be the error of a fast clock that was set back later. */
  readonly correctionMs: number
  /** The bounds of the elapsed time. `maxMs` may be infinite. */
  readonly minMs: number
  readonly maxMs: number
}

/** A pause up to this length is only the time between two samples. */
const maxSamplePauseMs = 2 * maxClockStepMs

/** Returns the pause after each segment. `now` is the present on the agent's clock. */
export function measurePauses(segments: readonly Segment[], now: number): Pause[] {
  const pauses: Pause[] = []
  // The jumps back are deducted from the newest restarts before them, which gives the shortest
  // possible time from any point to the present.
  let setBackMs = 0
  for (const [index, segment] of [...segments.entries()].reverse()) {
    const next = segments[index + 1]
    const jumpMs = next?.header.clockJumpMs ?? 0
    const shownMs = (next?.time ?? now) - endTimeOf(segment)
    const lengthMs = shownMs - jumpMs
    setBackMs += Math.max(0, -jumpMs)
    const mayBeRestart = !next?.header.isSameAgent && lengthMs > maxSamplePauseMs
    const correctionMs = mayBeRestart ? Math.min(setBackMs, lengthMs) : 0
    setBackMs -= correctionMs
    const minMs = lengthMs - correctionMs
    const bounds =
      lengthMs < -maxClockStepMs || hasBackwardTimes(segment)
        ? { minMs: Math.max(0, minMs), maxMs: Number.POSITIVE_INFINITY }
        : { minMs, maxMs: Math.max(lengthMs, shownMs) }
    pauses.push({ segment, shownMs, correctionMs, ...bounds })
  }
  return pauses.reverse()
}

/**
 * Returns by how much the last sample of a segment precedes its header because the sample had to
 * wait for the store. Only an agent that records every jump of its clock rules out another cause.
 */
const sampleDelayOf = (segment: Segment): number =>
  segment.header.isSameAgent ? Math.max(0, segment.time - endTimeOf(segment)) : 0

/** Early tsctl releases did not start a new segment when the clock was set back. */
const hasBackwardTimes = (segment: Segment): boolean =>
  findBackwardSamples(segment).length > 0 ||
  (segment.scan === undefined &&
    segment.time - endTimeOf(segment) - sampleDelayOf(segment) > maxClockStepMs)

/**
 * Returns, for each segment, the time that has certainly elapsed since it was started. A long pause
 * and a lost file do not count, because either may hide a jump of the clock.
 */
export function findCertainAges(segments: readonly Segment[], now: number): number[] {
  const ages: number[] = []
  let ageMs = 0
  for (const { segment, minMs } of measurePauses(segments, now).toReversed()) {
    if (segment.lossAfter === undefined && minMs <= maxTrustedPauseMs) {
      // The pause begins at the last sample, which may be earlier than the start of the segment.
      ageMs += Math.max(0, minMs - sampleDelayOf(segment))
    }
    ageMs += Math.max(0, endTimeOf(segment) - segment.time)
    ages.push(ageMs)
  }
  return ages.reverse()
}

/** What to add to the times of each segment, by its name, to get times on one steady clock. */
export type ClockShifts = ReadonlyMap<string, number>

/** Returns the shifts to the clock of the present, if each pause took `lengthOf(pause)`. */
export function findClockShifts(
  pauses: readonly Pause[],
  lengthOf: (pause: Pause) => number,
): ClockShifts {
  const shifts = new Map<string, number>()
  let shiftMs = 0
  for (const pause of pauses.toReversed()) {
    shiftMs += pause.shownMs - lengthOf(pause)
    shifts.set(pause.segment.name, shiftMs)
  }
  return shifts
}

/**
 * Returns a time that the agent recorded at a revision, on the clock of the backup's end. It is an
 * estimate for measuring periods, in which each pause has its shortest length.
 */
export function estimateSteadyTime(
  segments: readonly Segment[],
  { history, revision, time }: { history: string; revision: number; time: number },
): number {
  const shifts = findClockShifts(measureInnerPauses(segments), ({ minMs }) => minMs)
  const started = segments.filter(
    ({ header }) => header.history === history && header.after <= revision,
  )
  const hasTime = (one: Segment): boolean =>
    one.time - maxClockStepMs <= time && time <= endTimeOf(one) + maxClockStepMs
  const segment =
    started.find((one) => revision <= one.lastRevision && hasTime(one)) ?? started.at(-1)
  return time + (shifts.get(segment?.name ?? '') ?? 0)
}

const measureInnerPauses = (segments: readonly Segment[]): Pause[] =>
  measurePauses(segments, 0).slice(0, -1)

/** Returns whether more time may have elapsed between two results of `estimateSteadyTime`. */
export function hasInexactPause(
  segments: readonly Segment[],
  { from, to }: { from: number; to: number },
): boolean {
  const pauses = measureInnerPauses(segments)
  const shifts = findClockShifts(pauses, ({ minMs }) => minMs)
  return pauses.some(({ segment, minMs, maxMs }) => {
    const endTime = endTimeOf(segment) + (shifts.get(segment.name) ?? 0) + minMs
    return minMs !== maxMs && from < endTime && endTime <= to
  })
}

export interface ShiftedSegment extends Segment {
  /** What was added to the segment's times. The times in its file and in `scan` still lack it. */
  readonly shiftMs?: number
}

/** Returns the segments as an agent would have written them whose clock never jumped. */
export function shiftSegments(segments: readonly Segment[], shifts: ClockShifts): ShiftedSegment[] {
  const shifted: ShiftedSegment[] = []
  for (const [index, segment] of segments.entries()) {
    const { name, time, lastSample } = segment
    const { clockJumpMs = 0, sample, ...header } = segment.header
    const shiftMs = shifts.get(name) ?? 0
    const shift = (one: RevisionSample): RevisionSample => ({ ...one, time: one.time + shiftMs })
    // A header repeats the last sample of its history, which predates the jump that it records.
    const shiftRepeated = (repeated: RevisionSample): RevisionSample | undefined =>
      repeated.time === segments[index - 1]?.lastSample?.time
        ? shifted.at(-1)?.lastSample
        : shift({ ...repeated, time: Math.min(time, repeated.time + clockJumpMs) })
    const startsHistory = index > 0 && segments[index - 1]?.header.history !== header.history
    const start = sample && (startsHistory ? shift(sample) : shiftRepeated(sample))
    shifted.push({
      ...segment,
      shiftMs,
      time: time + shiftMs,
      header: { ...header, ...(start && { sample: start }) },
      lastSample: lastSample && hasOwnSample(segment) ? shift(lastSample) : start,
    })
  }
  return shifted
}
