// This module chooses the revision at which a restored cluster starts. It is the Unix time in
// seconds, times 10,000. Few clusters average that many revisions a second, so a later restore
// starts above every revision that an earlier one has led to, even if nothing records them. The
// result has 14 digits, which is all that the JSON encoder of Lua clients such as APISIX keeps.

/** This leaves 10^15 revisions below 2^53. */
export const startRevisionMax = 8e15

/** The clock's revision gets a 15th digit in the year 2286. */
const clockRevisionMax = 1e14 - 1

/** A machine that has lost its time reports an earlier date than this, usually 1970. */
const plausibleTimeMsMin = Date.UTC(2020, 0)

/** More revisions than a cluster writes between its last backup and its failure. */
const revisionMargin = 1e9

const clockRevisionAt = (nowMs: number): number => Math.floor(nowMs / 1000) * 10_000

/**
 * Returns the clock's revision. If the clock is wrong, or `highestKnownRevision` has reached its
 * revision, the result is far above `highestKnownRevision` instead.
 */
export function startRevisionAt(nowMs: number, highestKnownRevision: number): number {
  const revision = clockRevisionAt(nowMs)
  const isUsable =
    nowMs >= plausibleTimeMsMin && revision > highestKnownRevision && revision <= clockRevisionMax
  return isUsable ? revision : highestKnownRevision + revisionMargin
}

/** A start revision that follows the clock. Each source that a restore reads can still raise it. */
export interface ClockStart {
  readonly nowMs: number
  readonly highestKnownRevision: number
}

export type StartRevision = number | ClockStart

/** Returns `start` after it has taken into account that clients may have seen `revision`. */
export const withKnownRevision = (start: StartRevision, revision: number): StartRevision =>
  typeof start === 'number'
    ? start
    : { ...start, highestKnownRevision: Math.max(start.highestKnownRevision, revision) }

export const revisionOf = (start: StartRevision): number =>
  typeof start === 'number' ? start : startRevisionAt(start.nowMs, start.highestKnownRevision)

export interface RestoreSituation {
  readonly nowMs: number
  /** The number of members of the new cluster. */
  readonly memberCount: number
}

/**
 * Says which start revision to use. Members read different clocks and have reached different
 * revisions, so a number in the advice would differ between them, and so would their cluster IDs.
 */
export function adviseStartRevision(
  highestKnownRevision: number,
  { nowMs, memberCount }: RestoreSituation,
): string {
  const usable = startRevisionAt(nowMs, highestKnownRevision)
  if (usable > startRevisionMax) return 'use --bump-revision instead'
  if (memberCount === 1) return `use --start-revision ${usable}`
  const step =
    usable === clockRevisionAt(nowMs)
      ? 'run `date +%s0000` once, on one machine'
      : 'choose one number far above the revisions of all members'
  return `${step}, and restore every member with that same number as --start-revision`
}

/**
 * Returns why `startRevision` cannot be used, and what to use instead. `known` is the highest
 * revision that clients may have seen, and what has it, such as "the snapshot".
 */
export function findStartRevisionProblem(
  startRevision: number,
  known: { revision: number; holder: string },
  situation: RestoreSituation,
): string | undefined {
  if (startRevision > known.revision && startRevision <= startRevisionMax) return undefined
  const problem =
    startRevision > startRevisionMax
      ? `--start-revision must be at most ${startRevisionMax}, to stay well below 2^53`
      : `--start-revision ${startRevision} would reuse revisions, ` +
        `because ${known.holder} has reached revision ${known.revision}`
  return `${problem}; ${adviseStartRevision(known.revision, situation)}`
}
