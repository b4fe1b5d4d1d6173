// This module maps a relative time, such as "20 minutes ago", to a revision of a backup. The age is
// elapsed time, whatever the agent's clock showed meanwhile. If the length of a pause since then is
// not exact, the time is looked up twice: the shortest length gives the earliest possible revision,
// and the longest length the latest. The revision is known only if the two are the same.
import { type ActivityDeps, observePresent } from '../chain/activity.js'
import { findClockShifts, measurePauses, type Pause } from '../chain/elapsed-time.js'
import { segmentsOf } from '../chain/ranges.js'
import { endTimeOf } from '../chain/runs.js'
import type { TimeForFile } from './moment.js'
import { maxSampleAgeMs, type Position, revisionAtTime, type TimeLookup } from './timeline.js'

export interface ResolvedTime {
  readonly lookup: TimeLookup
  /** The time on the clock of the backup's end. The times in `lookup` are on that clock too. */
  readonly time: number
  /** Returns what the agent's clock showed at such a time, which differs by the jumps since. */
  toShownTime(time: number): number
  readonly timeFor: TimeForFile
}

/** The revision depends on the length of a pause, which is not known. */
export interface UnknownElapsedTime {
  readonly cause: 'jumpOrSuspension' | 'jumpAfterRestart' | 'unrecordedJump' | 'futureEnd'
  /** The bounds of the revision. `earliest` is undefined if the backup may begin too late. */
  readonly earliest: Position | undefined
  readonly latest: Position | undefined
}

/** Returns the revision that the cluster had `ageMs` before this call, or why it is not known. */
export async function revisionAtAge(
  deps: ActivityDeps,
  ageMs: number,
): Promise<ResolvedTime | UnknownElapsedTime> {
  const { store, chain } = deps
  const { chain: latestChain, now, waitedMs } = await observePresent(deps)
  const time = now - Math.round(ageMs + waitedMs)
  const segments = segmentsOf(chain.runs)
  const lastName = segments.at(-1)?.name ?? ''
  const latestSegments = segmentsOf(latestChain.runs).filter(({ name }) => name >= lastName)
  const pauses = measurePauses(
    latestSegments[0]?.name === lastName ? [...segments.slice(0, -1), ...latestSegments] : segments,
    now,
  )

  async function lookUp(lengthOf: (pause: Pause) => number): Promise<ResolvedTime> {
    const toPresent = findClockShifts(pauses, lengthOf)
    const endShiftMs = toPresent.get(lastName) ?? 0
    const shifts = new Map([...toPresent].map(([name, shiftMs]) => [name, shiftMs - endShiftMs]))
    const query = { time: time - endShiftMs, now: now - endShiftMs, shifts }
    const shiftOf = (segment = segments[0]): number => shifts.get(segment?.name ?? '') ?? 0
    const toShownTime = (steadyTime: number): number => {
      const segment = segments.findLast((one) => one.time + shiftOf(one) <= steadyTime)
      return steadyTime - shiftOf(segment)
    }
    // A snapshot is dated at its completion, when the header that names it is written.
    const timeFor = (file: string): number =>
      query.time -
      shiftOf(
        segments.find(({ header }) => header.snapshot?.file === file) ??
          segments.findLast(({ name }) => name <= file),
      )
    const lookup = await revisionAtTime(store, chain, query)
    return { lookup, time: query.time, toShownTime, timeFor }
  }

  const earliest = await lookUp(({ minMs }) => minMs)
  const inexact = findInexactPause(pauses, time)
  if (inexact === undefined) return earliest
  // Any pause that reaches back beyond `time` gives the same result as an infinite one.
  const latest = await lookUp(({ minMs, maxMs }) =>
    Math.max(minMs, Math.min(maxMs, now - time + 2 * maxSampleAgeMs)),
  )
  const [early, late] = [boundsOf(earliest.lookup), boundsOf(latest.lookup)]
  const isKnown = earliest.lookup.kind === 'found' && latest.lookup.kind !== 'tooLate'
  if (isKnown && isSamePosition(early.first, late.last)) return earliest
  // A time for which the backup has no data in any case is reported as such.
  const hasSameResult =
    earliest.lookup.kind === latest.lookup.kind &&
    isSamePosition(early.first, late.first) &&
    isSamePosition(early.last, late.last)
  if (hasSameResult) return earliest
  return { cause: causeOf(inexact, pauses), earliest: early.first, latest: late.last }
}

export const isSamePosition = (a: Position | undefined, b: Position | undefined): boolean =>
  a?.history === b?.history && a?.revision === b?.revision

/** Returns the newest pause without an exact length that may affect the revision at `time`. */
function findInexactPause(pauses: readonly Pause[], time: number): Pause | undefined {
  const shifts = findClockShifts(pauses, ({ minMs }) => minMs)
  return pauses.findLast(({ segment, minMs, maxMs }) => {
    const endTime = endTimeOf(segment) + (shifts.get(segment.name) ?? 0) + minMs
    return minMs !== maxMs && time <= endTime + maxSampleAgeMs
  })
}

function causeOf(pause: Pause, pauses: readonly Pause[]): UnknownElapsedTime['cause'] {
  if (pause.correctionMs > 0) return 'jumpAfterRestart'
  if (Number.isFinite(pause.maxMs)) return 'jumpOrSuspension'
  return pause === pauses.at(-1) && pause.shownMs < 0 ? 'futureEnd' : 'unrecordedJump'
}

/** Returns the first and the last state of the backup that the result of a lookup allows. */
function boundsOf(lookup: TimeLookup): Record<'first' | 'last', Position | undefined> {
  switch (lookup.kind) {
    case 'found':
      return { first: lookup, last: lookup }
    case 'ambiguous':
      return { first: lookup.positions[0], last: lookup.positions.at(-1) }
    case 'unknown':
      return { first: lookup.before, last: lookup.after }
    case 'tooEarly':
      return { first: undefined, last: undefined }
    case 'tooLate':
      return { first: lookup.last, last: lookup.last }
  }
}
