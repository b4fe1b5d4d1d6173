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

import { type Chain, decodeSample, type Segment } from './chain.js'
import { frameKind, readFrameChunks } from './frames.js'
import { isChangesFrame, lastRevisionIn } from './records.js'
import type { RevisionSample } from './segment-header.js'
import type { Store } from './store.js'

/**
 * The longest gap between samples that still allows a time to be mapped to a revision. It applies
 * to a time between two samples with different revisions, and to the distance from the last sample
 * to a later time.
 */
const maxSampleGapMs = 10_000

/**
 * The revision at a time, or the reason why it is not known. For a time outside the backup, the
 * result has the time at which the backup starts or ends.
 */
export type TimeLookup =
  | { readonly kind: 'found'; readonly history: string; readonly revision: number }
  /** The revision changed between these two samples while no backup agent was running. */
  | { readonly kind: 'unknown'; readonly before: RevisionSample; readonly after: RevisionSample }
  | { readonly kind: 'tooEarly'; readonly firstTime: number }
  | { readonly kind: 'tooLate'; readonly last: number }

/**
 * Returns the revision that the cluster had at `time` (milliseconds since the Unix epoch), or the
 * reason why it is not known.
 */
export async function revisionAtTime(
  store: Store,
  chain: Chain,
  time: number,
): Promise<TimeLookup> {
  const segments = chain.runs.flatMap((run) => run.segments)
  // Use the last match, because times occur twice if the clock was set back.
  const index = segments.findLastIndex((segment) => segment.time <= time)
  const segment = segments[index]
  if (segment === undefined) return { kind: 'tooEarly', firstTime: segments[0]?.time ?? time }
  const { history } = segment.header
  const nearest = await findNearestSamples(store, segment, time)
  let { after } = nearest
  for (const next of segments.slice(index + 1)) {
    if (after !== undefined || next.header.history !== history) break
    after = (await findNearestSamples(store, next, time)).after
  }
  const {
    before = { time: segment.time, revision: segment.header.after, compactRevision: -1 },
    arrivedRevision,
  } = nearest
  if (after === undefined) {
    if (time - before.time > maxSampleGapMs) return { kind: 'tooLate', last: before.time }
    return { kind: 'found', history, revision: Math.max(arrivedRevision, before.revision) }
  }
  if (after.revision !== before.revision && after.time - before.time > maxSampleGapMs) {
    return { kind: 'unknown', before, after }
  }
  const revision = Math.min(Math.max(arrivedRevision, before.revision), after.revision)
  return { kind: 'found', history, revision }
}

interface NearestSamples {
  before: RevisionSample | undefined
  after: RevisionSample | undefined
  /** The last revision that had arrived by the requested time. */
  arrivedRevision: number
}

async function findNearestSamples(
  store: Store,
  { name, header, validSize, scan }: Segment,
  time: number,
): Promise<NearestSamples> {
  const seekPoint = scan?.seekPoints.findLast((point) => point.time <= time)
  const { sample: startSample, lastRevision: arrivedRevision } = seekPoint ?? {
    sample: header.sample,
    lastRevision: header.after,
  }
  const isBefore = startSample !== undefined && startSample.time <= time
  const nearest: NearestSamples = {
    before: isBefore ? startSample : undefined,
    after: undefined,
    arrivedRevision,
  }
  const file = `${store.name}/${name}`
  const handle = await store.open(name)
  try {
    for await (const chunk of readFrameChunks(handle, {
      file,
      end: validSize,
      start: seekPoint?.position,
    })) {
      for (const frame of chunk.frames) {
        const isLater = frame.time > time
        if (frame.kind === frameKind.sample) {
          const sample = decodeSample(chunk.bytes, frame)
          if (!isLater) Object.assign(nearest, { before: sample, after: undefined })
          // Keep the nearest later sample, because the clock may have been ahead for a while.
          else if (sample.time < (nearest.after?.time ?? Infinity)) nearest.after = sample
        } else if (isChangesFrame(frame) && !isLater)
          nearest.arrivedRevision = lastRevisionIn(chunk, frame)
      }
    }
  } finally {
    await handle.close()
  }
  return nearest
}
