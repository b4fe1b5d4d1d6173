// readings.ts: when revisions were. etcd does not know that, but whoever listens does: at each
// reading the cluster was seen at a revision, from one time to another. So a revision came between
// the last sight of the one before it and the first sight of itself:
//
//     revision  48294               48299
//               23:40 ── 23:44      23:44 ── 23:58       48299 came at 23:44
//
// Pure, and free of Node: the page in the browser uses it, too.

/** The cluster was at this revision when it was seen first and last; milliseconds since 1970. */
export interface Reading {
  readonly revision: number
  readonly from: number
  to: number
}

/** Between two times something happened; both are the same where it is known exactly. */
export interface Span {
  readonly from: number
  readonly to: number
}

/** A person would call less the same time. */
const looseMs = 60_000

export const isLoose = ({ from, to }: Span): boolean => to - from > looseMs

/** Adds what was seen at a time. They come in order; a clock that was set back is not believed. */
export function addReading(readings: Reading[], revision: number, time: number): void {
  const last = readings.at(-1)
  if (last !== undefined && (revision < last.revision || time < last.to)) return
  if (last?.revision === revision) last.to = time
  else readings.push({ revision, from: time, to: time })
}

/** So many that a picture of them loses nothing. Between those that stay less is known. */
export function thinned(readings: readonly Reading[], countMax: number): readonly Reading[] {
  const [first, last] = [readings[0], readings.at(-1)]
  if (first === undefined || last === undefined || readings.length <= countMax) return readings
  const step = (last.revision - first.revision) / (countMax - 1)
  let next = first.revision
  return readings.filter((one) => {
    if (one.revision < next && one !== last) return false
    next = one.revision + step
    return true
  })
}

/** When a revision came; undefined: nobody listened yet. */
export function timeOf(readings: readonly Reading[], revision: number): Span | undefined {
  const at = firstFrom(readings, revision)
  const [before, after] = [readings[at - 1], readings[at]]
  return before && after && { from: before.to, to: after.from }
}

/** Where the first reading of the revision, or of a later one, stands. */
function firstFrom(readings: readonly Reading[], revision: number): number {
  let [from, to] = [0, readings.length]
  while (from < to) {
    const middle = (from + to) >> 1
    if ((readings[middle]?.revision ?? 0) < revision) from = middle + 1
    else to = middle
  }
  return from
}
