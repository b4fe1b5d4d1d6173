// timeline.ts: which revision there was at a time. The follower asks the cluster every second where
// it is, and writes down the time at which it asked. So each change happened between two of these
// times, whenever it arrived:
//
//     asked        14:00:01     14:00:02                                14:10:30     14:10:31
//     revision         1700         1702                                    1950         1950
//
//     at 14:00:01.5    one of 1700 to 1702; what had arrived by then decides
//     at 14:05         nobody listened, and there were changes: nobody knows

import { type Chain, decodeSample, type Segment } from './chain.js'
import { frameKind, readFrameChunks } from './frames.js'
import { isChangesFrame, lastRevisionIn } from './records.js'
import type { RevisionSample } from './segment-header.js'
import type { Store } from './store.js'

/** Known to so many milliseconds, a time is as good as any that a person can give. */
const maxSampleGapMs = 10_000

export type TimeLookup =
  | { readonly kind: 'found'; readonly history: string; readonly revision: number }
  /** Nobody listened between these two, while something changed. */
  | { readonly kind: 'unknown'; readonly before: RevisionSample; readonly after: RevisionSample }
  | { readonly kind: 'tooEarly'; readonly first: number }
  | { readonly kind: 'tooLate'; readonly last: number }

export async function revisionAtTime(
  store: Store,
  chain: Chain,
  time: number,
): Promise<TimeLookup> {
  const segments = chain.runs.flatMap((run) => run.segments)
  // The last one: a clock that was set back has told some times twice.
  const index = segments.findLastIndex((segment) => segment.time <= time)
  const segment = segments[index]
  if (segment === undefined) return { kind: 'tooEarly', first: segments[0]?.time ?? time }
  const { history } = segment.header
  const nearest = await findNearestSamples(store, segment, time)
  let { after } = nearest
  for (const next of segments.slice(index + 1)) {
    if (after !== undefined || next.header.history !== history) break
    after = (await findNearestSamples(store, next, time)).after
  }
  const {
    before = { time: segment.time, revision: segment.header.after, compacted: -1 },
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
  /** The last revision that had arrived by then. */
  arrivedRevision: number
}

async function findNearestSamples(
  store: Store,
  { name, header, end, scan }: Segment,
  time: number,
): Promise<NearestSamples> {
  const seekPoint = scan?.seekPoints.findLast((point) => point.time <= time)
  const { sample: startSample, last: arrivedRevision } = seekPoint ?? {
    sample: header.sample,
    last: header.after,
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
    for await (const chunk of readFrameChunks(handle, { file, end, start: seekPoint?.position })) {
      for (const frame of chunk.frames) {
        const isLater = frame.time > time
        if (frame.kind === frameKind.sample) {
          const sample = decodeSample(chunk.bytes, frame)
          if (!isLater) Object.assign(nearest, { before: sample, after: undefined })
          // The nearest one: the clock may have been ahead for a while.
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
