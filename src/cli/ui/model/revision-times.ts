// readings.ts: when revisions were. etcd does not know that, but whoever listens does: at each
// reading the cluster was seen at a revision, from one time to another. So a revision came between
// the last sight of the one before it and the first sight of itself:
//
//     revision  48294               48299
//               23:40 ── 23:44      23:44 ── 23:58       48299 came at 23:44
//
// Pure, and free of Node: the page in the browser uses it, too.

/** The cluster was at this revision when it was seen first and last; milliseconds since 1970. */
export interface RevisionObservation {
  readonly revision: number
  readonly from: number
  to: number
}

/** Between two times something happened; both are the same where it is known exactly. */
export interface Interval {
  readonly from: number
  readonly to: number
}

/** A person would call less the same time. */
const exactTimeToleranceMs = 60_000

export const isApproximate = ({ from, to }: Interval): boolean => to - from > exactTimeToleranceMs

/** Adds what was seen at a time. They come in order; a clock that was set back is not believed. */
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

/** So many that a picture of them loses nothing. Between those that stay less is known. */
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

/** When a revision came; undefined: nobody listened yet. */
export function revisionTime(
  observations: readonly RevisionObservation[],
  revision: number,
): Interval | undefined {
  const index = lowerBound(observations, revision)
  const [before, after] = [observations[index - 1], observations[index]]
  return before && after && { from: before.to, to: after.from }
}

/** Where the first reading of the revision, or of a later one, stands. */
function lowerBound(observations: readonly RevisionObservation[], revision: number): number {
  let [low, high] = [0, observations.length]
  while (low < high) {
    const middle = (low + high) >> 1
    if ((observations[middle]?.revision ?? 0) < revision) low = middle + 1
    else high = middle
  }
  return low
}
