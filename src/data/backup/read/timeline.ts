// This module maps a time to a revision of a backup. The backup agent polls the cluster's revision
// every second and records it with the time of the request, as a sample. Each change therefore
// happened between two of these samples, regardless of when it reached the agent:
//
//     sample time      14:00:01     14:00:02                  14:10:30     14:10:31
//     revision             1700         1702                      1950         1950
//
//     requested time   result
//     14:00:01.5       one of 1700 to 1702, chosen by which changes had arrived by then
//     14:05            unknown: the revision changed while no agent was running
//
// The agent's clock may have been set, so the samples are in order of revision but not always in
// order of time. The result comes from a sample just before the requested time. If there is no such
// sample, the time lies in a pause between two samples. The revision is then known only if both
// samples have the same revision, the pause is at most `maxTrustedPauseMs`, and no other sample
// contradicts their times.
//
// Unlike the times of changes, regular samples also show that nothing changed during an idle hour.
import { type Chain, verifyFiles } from '../chain/chain.js'
import { maxTrustedPauseMs } from '../chain/clock-jumps.js'
import { type ClockShifts, type ShiftedSegment, shiftSegments } from '../chain/elapsed-time.js'
import { type History, segmentsOf } from '../chain/ranges.js'
import { endTimeOf, type Segment } from '../chain/runs.js'
import { frameKind, readFrameChunks } from '../format/frames.js'
import type { LocatedSample } from '../format/packed-samples.js'
import { lastRevisionIn } from '../format/records.js'
import type { Store } from '../store/store.js'

/** A sample is used for requested times up to this much later, which allows for one slow poll. */
export const maxSampleAgeMs = 2000
/** The clocks of the agent and of a reader on another machine may differ by this much. */
export const maxClockSkewMs = 60_000

/** A state of the cluster. `history` is the ID of its history. */
export interface Position {
  readonly history: string
  readonly revision: number
}

export interface TimedPosition extends Position {
  readonly time: number
}

/** The revision at a time, or the reason why it is not known. */
export type TimeLookup =
  | ({ readonly kind: 'found' } & Position)
  /** The clock showed the time more than once, in these different states. */
  | { readonly kind: 'ambiguous'; readonly positions: readonly Position[] }
  /** The time lies between two samples, and the state in between is not known. */
  | {
      readonly kind: 'unknown'
      readonly reason: 'notRunning' | 'clockJump' | 'lostFile'
      readonly before: TimedPosition
      readonly after: TimedPosition
    }
  | { readonly kind: 'tooEarly'; readonly firstTime: number }
  | { readonly kind: 'tooLate'; readonly last: TimedPosition }

/** A sample with its location. */
interface Observation extends TimedPosition {
  readonly segmentIndex: number
  /** The file offset from which the changes that arrived after the sample can be read. */
  readonly offset: number
  /** What happened between the previous observation and this one. */
  readonly interruption: 'clockJump' | 'lostFile' | undefined
}

/**
 * Returns the revision that the cluster had when the agent's clock showed `time`, or the reason why
 * it is not known. Both `time` and `now` are milliseconds since the Unix epoch. With `shifts`,
 * they and the times in the result are on the clock that `shifts` lead to.
 */
export async function revisionAtTime(
  store: Store,
  chain: Chain,
  { time, now, shifts }: { time: number; now: number; shifts?: ClockShifts },
): Promise<TimeLookup> {
  const segmentsIn = ({ runs }: Chain): readonly ShiftedSegment[] =>
    shifts === undefined ? segmentsOf(runs) : shiftSegments(segmentsOf(runs), shifts)
  const names = segmentsIn(chain)
    .filter((segment) => segment.scan !== undefined || mayContain(segment, time))
    .map(({ name }) => name)
  const segments = segmentsIn(await verifyFiles(store, chain, { names, keepsSamples: true }))
  const observations = observationsIn(segments, time)
  const positions = new Map<string, Position>()
  for (const [index, sample] of observations.entries()) {
    const next = observations[index + 1]
    const isSuperseded = next !== undefined && next.time >= sample.time && next.time <= time
    if (sample.time > time || time - sample.time > maxSampleAgeMs || isSuperseded) continue
    const revision = await revisionAfterSample(store, segments, { sample, next, time })
    positions.set(`${sample.history} ${revision}`, { history: sample.history, revision })
  }
  const [position, other] = positions.values()
  if (position === undefined) return lookUpBetweenSamples(observations, { time, now })
  return other === undefined
    ? { kind: 'found', ...position }
    : { kind: 'ambiguous', positions: [...positions.values()] }
}

/** Returns whether the samples around `time` may be inside the segment. */
function mayContain(segment: Segment, time: number): boolean {
  const [start, end] = [segment.time, endTimeOf(segment)]
  // If the clock was set back within the segment, its times need not lie between the first and the
  // last one.
  if (start - end > maxSampleAgeMs) return true
  const times = [start, end, segment.header.sample?.time ?? start]
  return Math.min(...times) <= time && time <= Math.max(...times) + maxSampleAgeMs
}

/**
 * Returns the samples of a scanned segment on which the lookup of `time` can depend: those around
 * that time, around a step back of the clock, and around the start of void samples.
 */
function selectSamples(
  { scan, shiftMs = 0 }: ShiftedSegment,
  { time, verifiedRevisions }: { time: number; verifiedRevisions: readonly number[] },
): LocatedSample[] {
  const shownTime = time - shiftMs
  const isWanted = (before: LocatedSample, after: LocatedSample): boolean =>
    (before.time <= shownTime && shownTime - maxSampleAgeMs <= after.time) ||
    after.time < before.time ||
    verifiedRevisions.some((verified) => before.revision <= verified && verified < after.revision)
  const samples = scan?.samples?.select(isWanted) ?? []
  return samples.map((sample) => ({ ...sample, time: sample.time + shiftMs }))
}

/**
 * Lists the samples for a lookup in the order of writing. An unscanned segment contributes only its
 * first and last sample. Samples that a later header declares void are left out.
 */
function observationsIn(segments: readonly ShiftedSegment[], requestedTime: number): Observation[] {
  const verifiedRevisions = segments.flatMap(({ header }) => header.verifiedRevision ?? [])
  const observations: Observation[] = []
  let interruption: Observation['interruption']
  for (const [segmentIndex, segment] of segments.entries()) {
    const { header, time, scan, lastSample, lossAfter } = segment
    const { history } = header
    const add = ({ time, revision }: Omit<TimedPosition, 'history'>, offset: number): void => {
      const last = observations.at(-1)
      if (last?.history === history && last.time === time && last.revision === revision) return
      observations.push({ history, time, revision, segmentIndex, offset, interruption })
      interruption = undefined
    }
    // Early tsctl releases started a history without a sample, at the cluster's current revision.
    const isFirst = segments[segmentIndex - 1]?.header.history !== history
    const start = header.sample ?? (isFirst ? { time, revision: header.after } : undefined)
    const { verifiedRevision = Number.POSITIVE_INFINITY } = header
    const isVoid = (sample: Position | undefined): boolean =>
      sample?.history === history && sample.revision > verifiedRevision
    if (start !== undefined) add(start, 0)
    while (isVoid(observations.at(-1))) {
      interruption = observations.pop()?.interruption ?? interruption
    }
    if (header.clockJumpMs !== undefined) interruption = 'clockJump'
    for (const sample of selectSamples(segment, { time: requestedTime, verifiedRevisions })) {
      add(sample, sample.offset)
    }
    if (scan === undefined && lastSample !== undefined) add(lastSample, 0)
    if (lossAfter !== undefined) interruption = 'lostFile'
  }
  return observations
}

/** Returns the sample's revision, or a later one if it had reached the agent by `time`. */
async function revisionAfterSample(
  store: Store,
  segments: readonly ShiftedSegment[],
  { sample, next, time }: { sample: Observation; next: Observation | undefined; time: number },
): Promise<number> {
  const maxRevision = next?.history === sample.history ? next.revision : Number.POSITIVE_INFINITY
  let { revision } = sample
  if (revision >= maxRevision) return revision
  for (const [index, segment] of segments.slice(sample.segmentIndex).entries()) {
    const { history, clockJumpMs } = segment.header
    if (index > 0 && (history !== sample.history || clockJumpMs !== undefined)) break
    for await (const arrival of readArrivals(store, segment, index > 0 ? 0 : sample.offset)) {
      if (arrival.time > time || arrival.revision > maxRevision) return revision
      if (arrival.time >= sample.time) revision = Math.max(revision, arrival.revision)
    }
  }
  return revision
}

/**
 * Yields the time of each frame from offset `start` on, with the last revision that the frame
 * completes, or 0 if it is not a `changes` frame.
 */
async function* readArrivals(
  store: Store,
  segment: ShiftedSegment,
  start: number,
): AsyncGenerator<Omit<TimedPosition, 'history'>, void, undefined> {
  const { shiftMs = 0 } = segment
  for await (const chunk of readFrameChunks(store, segment, { start, reusesBuffer: true })) {
    for (const frame of chunk.frames) {
      const revision = frame.kind === frameKind.changes ? lastRevisionIn(chunk, frame) : 0
      yield { time: frame.time + shiftMs, revision }
    }
  }
}

/** Looks up a time that has no sample in the `maxSampleAgeMs` before it. */
function lookUpBetweenSamples(
  observations: readonly Observation[],
  { time, now }: { time: number; now: number },
): TimeLookup {
  const [first, last] = [observations[0], observations.at(-1)]
  if (first === undefined || last === undefined) return { kind: 'tooEarly', firstTime: time }
  if (time > last.time) return { kind: 'tooLate', last }
  const index = observations.findLastIndex((observation) => observation.time <= time)
  const [before, after] = [observations[index], observations[index + 1]]
  if (before === undefined || after === undefined)
    return { kind: 'tooEarly', firstTime: first.time }
  const isClockPlausible =
    after.time <= now + maxClockSkewMs &&
    observations.every((other, at) =>
      at <= index ? other.time <= before.time : other.time >= after.time,
    )
  const reason = isClockPlausible ? after.interruption : 'clockJump'
  const { history, revision } = before
  const isUnchanged =
    reason === undefined &&
    after.time - before.time <= maxTrustedPauseMs &&
    history === after.history &&
    revision === after.revision
  return isUnchanged
    ? { kind: 'found', history, revision }
    : { kind: 'unknown', reason: reason ?? 'notRunning', before, after }
}

/** Returns when a revision reached the agent, or undefined if only a snapshot has it. */
export async function timeOfRevision(
  store: Store,
  { runs }: History,
  revision: number,
): Promise<number | undefined> {
  const segment = segmentsOf(runs).find(
    ({ header, lastRevision }) => header.after < revision && revision <= lastRevision,
  )
  if (segment === undefined) return undefined
  for await (const arrival of readArrivals(store, segment, 0)) {
    if (arrival.revision >= revision) return arrival.time
  }
  return undefined
}
