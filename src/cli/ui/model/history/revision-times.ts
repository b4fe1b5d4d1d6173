// This module estimates when revisions were written. etcd stores no timestamps, but a client that
// watches the cluster can record an observation for each revision: the first and last time at which
// it was current. A revision was then written between the end of the previous observation and the
// start of its own:
//
//     revision  48294               48299
//     observed  23:40 ── 23:44      23:44 ── 23:58       48299 was written at 23:44
//
// The module is pure and uses no Node APIs, because the web UI also runs it in the browser.

import { countWhile } from '../../../../platform/count-while.js'
import { formatAge } from '../format.js'

/**
 * The first and last time at which the cluster was observed at `revision`, in milliseconds since
 * the Unix epoch.
 */
export interface RevisionObservation {
  readonly revision: number
  readonly from: number
  to: number
}

/**
 * An inclusive range of times or revisions. For the time of an event, both ends are equal if it is
 * known exactly.
 */
export interface Interval {
  readonly from: number
  readonly to: number
}

/** More observations would not be visible, because no timeline is that many pixels wide. */
export const maxTimelineObservations = 2000

/** An interval up to this long is presented to the user as an exact time. */
const exactTimeToleranceMs = 60_000

export const isApproximate = ({ from, to }: Interval): boolean => to - from > exactTimeToleranceMs

/**
 * Records that the cluster was at `revision` at `time`. An observation that is out of order, as
 * after the clock was set back, is ignored.
 */
export function addObservation(
  observations: RevisionObservation[],
  revision: number,
  time: number,
): void {
  const last = observations.at(-1)
  if (last !== undefined && (revision < last.revision || time < last.to)) return
  if (last?.revision === revision) last.to = time
  else observations.push({ revision, from: time, to: time })
}

/** Returns `earlier` with the observations of `later` that follow it, and modifies neither. */
export function mergeObservations(
  earlier: readonly RevisionObservation[],
  later: readonly RevisionObservation[],
): RevisionObservation[] {
  const merged = earlier.slice(0, -1)
  for (const { revision, from, to } of [...earlier.slice(-1), ...later]) {
    addObservation(merged, revision, from)
    addObservation(merged, revision, to)
  }
  return merged
}

/** The observations of a running watch. Beyond `maxCount`, they are reduced to half as many. */
export class ObservationLog {
  readonly #maxCount: number
  #observations: RevisionObservation[] = []

  constructor(maxCount: number) {
    this.#maxCount = maxCount
  }

  get observations(): readonly RevisionObservation[] {
    return this.#observations
  }

  add(revision: number, time: number): void {
    addObservation(this.#observations, revision, time)
    if (this.#observations.length <= this.#maxCount) return
    this.#observations = [...downsample(this.#observations, this.#maxCount / 2)]
  }

  dropBefore(revision: number): void {
    this.#observations = this.#observations.filter((one) => one.revision >= revision)
  }
}

/**
 * Reduces the observations to about `maxCount`, evenly spaced by revision. The times of the
 * revisions between them become less precise.
 */
export function downsample(
  observations: readonly RevisionObservation[],
  maxCount: number,
): readonly RevisionObservation[] {
  const [first, last] = [observations[0], observations.at(-1)]
  if (first === undefined || last === undefined || observations.length <= maxCount)
    return observations
  const step = (last.revision - first.revision) / (maxCount - 1)
  let nextRevision = first.revision
  return observations.filter((observation) => {
    if (observation.revision < nextRevision && observation !== last) return false
    nextRevision = observation.revision + step
    return true
  })
}

/**
 * Returns the interval in which `revision` was written, or undefined if the observations do not
 * cover it.
 */
export function revisionTime(
  observations: readonly RevisionObservation[],
  revision: number,
): Interval | undefined {
  const index = countWhile(observations, (observation) => observation.revision < revision)
  const [before, after] = [observations[index - 1], observations[index]]
  return before && after && { from: before.to, to: after.from }
}

/**
 * Formats the age of `revision`. Returns undefined if its time is unknown or approximate, as it is
 * for the changes between the end of a stopped backup and the start of the UI.
 */
export function formatRevisionAge(
  observations: readonly RevisionObservation[],
  revision: number,
  now: number,
): string | undefined {
  const time = revisionTime(observations, revision)
  return time === undefined || isApproximate(time) ? undefined : formatAge(time.to, now)
}
