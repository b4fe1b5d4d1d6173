// timeline.ts: which revision there was at a time. The follower asks the cluster every second where
// it is, and writes down the time at which it asked. So each change happened between two of these
// times, whenever it arrived:
//
//     asked        14:00:01     14:00:02                                14:10:30     14:10:31
//     revision         1700         1702                                    1950         1950
//
//     at 14:00:01.5    one of 1700 to 1702; what had arrived by then decides
//     at 14:05         nobody listened, and there were changes: nobody knows
import type { Heard } from './begin.js'
import { type Chain, type ChangesFile, heardIn } from './chain.js'
import { frameKind, readPieces } from './frames.js'
import { isOfChanges, lastRevisionIn } from './records.js'
import type { Store } from './store.js'

/** Known to so many milliseconds, a time is as good as any that a person can give. */
const spanMax = 10_000

export type FoundTime =
  | { readonly kind: 'found'; readonly history: string; readonly revision: number }
  /** Nobody listened between these two, while something changed. */
  | { readonly kind: 'unknown'; readonly before: Heard; readonly after: Heard }
  | { readonly kind: 'tooEarly'; readonly first: number }
  | { readonly kind: 'tooLate'; readonly last: number }

export async function revisionAt(store: Store, chain: Chain, time: number): Promise<FoundTime> {
  const files = chain.runs.flatMap((run) => run.files)
  // The last one: a clock that was set back has told some times twice.
  const at = files.findLastIndex((file) => file.time <= time)
  const file = files[at]
  if (file === undefined) return { kind: 'tooEarly', first: files[0]?.time ?? time }
  const { history } = file.begin
  const around = await readingsAround(store, file, time)
  let { after } = around
  for (const next of files.slice(at + 1)) {
    if (after !== undefined || next.begin.history !== history) break
    after = (await readingsAround(store, next, time)).after
  }
  const { before = { time: file.time, revision: file.begin.after, compacted: -1 }, arrived } =
    around
  if (after === undefined) {
    if (time - before.time > spanMax) return { kind: 'tooLate', last: before.time }
    return { kind: 'found', history, revision: Math.max(arrived, before.revision) }
  }
  if (after.revision !== before.revision && after.time - before.time > spanMax) {
    return { kind: 'unknown', before, after }
  }
  const revision = Math.min(Math.max(arrived, before.revision), after.revision)
  return { kind: 'found', history, revision }
}

interface Around {
  before: Heard | undefined
  after: Heard | undefined
  /** The last revision that had arrived by then. */
  arrived: number
}

async function readingsAround(
  store: Store,
  { name, begin, end, tail }: ChangesFile,
  time: number,
): Promise<Around> {
  const mark = tail?.marks.findLast((one) => one.time <= time)
  const { heard, last: arrived } = mark ?? { heard: begin.heard, last: begin.after }
  const isBefore = heard !== undefined && heard.time <= time
  const around: Around = { before: isBefore ? heard : undefined, after: undefined, arrived }
  const file = `${store.name}/${name}`
  const handle = await store.open(name)
  try {
    for await (const piece of readPieces(handle, { file, end, start: mark?.position })) {
      for (const frame of piece.frames) {
        const isLater = frame.time > time
        if (frame.kind === frameKind.heard) {
          const reading = heardIn(piece.bytes, frame)
          if (!isLater) Object.assign(around, { before: reading, after: undefined })
          // The nearest one: the clock may have been ahead for a while.
          else if (reading.time < (around.after?.time ?? Infinity)) around.after = reading
        } else if (isOfChanges(frame) && !isLater) around.arrived = lastRevisionIn(piece, frame)
      }
    }
  } finally {
    await handle.close()
  }
  return around
}
