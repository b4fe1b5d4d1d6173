// This module finds the points at which the clock of the backup agent was set, without I/O.
// Revisions order a backup, and times are only labels: after the clock was set back, one time can
// correspond to two states, and after it was set forward, the skipped times correspond to no state.
import type { Segment } from './runs.js'

/** A smaller step of the clock is not a jump, because samples are only that precise. */
export const maxClockStepMs = 1000

/**
 * A pause in the recording is indistinguishable from a clock jump while no agent was running. Only
 * a pause up to this length counts as elapsed time, which limits the error that a wrong clock can
 * cause in retention and in time lookups.
 */
export const maxTrustedPauseMs = 24 * 60 * 60 * 1000

export interface ClockJump {
  /** The ID of the history. */
  readonly history: string
  /** The cluster's revision at the last sample before the jump. */
  readonly revision: number
  /** The times that the clock showed before and after the jump. */
  readonly fromTime: number
  readonly toTime: number
}

/**
 * A running agent starts a new segment at a jump and records it in the header. A jump is not
 * recorded if no agent was running or the agent was an early tsctl release, and is then detected
 * only if the times go backward.
 */
export function findClockJumps(segments: readonly Segment[]): ClockJump[] {
  const jumps: ClockJump[] = []
  for (const [index, segment] of segments.entries()) {
    const { header, time } = segment
    const { history, sample, after, clockJumpMs } = header
    // A sample that the previous header has too may predate a jump that is already listed.
    const previous = segments[index - 1]
    const isRepeated = sample !== undefined && sample.time === previous?.header.sample?.time
    const lastTime = (isRepeated ? previous : sample)?.time ?? time
    const fromTime = clockJumpMs === undefined ? lastTime : time - clockJumpMs
    if (clockJumpMs !== undefined || fromTime - time > maxClockStepMs) {
      jumps.push({ history, revision: sample?.revision ?? after, fromTime, toTime: time })
    }
    jumps.push(...findBackwardSamples(segment))
  }
  return jumps
}

/**
 * Returns the jumps between the samples of a segment, if it was scanned. The first sample is not
 * compared with the header, because it may have been requested before the header was written.
 */
export function findBackwardSamples({ header: { history }, scan }: Segment): ClockJump[] {
  return (scan?.backwardSteps ?? [])
    .filter(({ from, to }) => from.time - to.time > maxClockStepMs)
    .map(({ from, to }) => ({
      history,
      revision: from.revision,
      fromTime: from.time,
      toTime: to.time,
    }))
}
