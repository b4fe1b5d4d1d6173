// past.ts: everything that a backup knows of some keys, over all snapshots and absences: what the
// oldest snapshot still tells, and each change since then with the time at which it came.
import { type Change, Pair } from '../../protocol/etcd/pair.js'
import { decodeRevision, revisionKeySize, tombstoneKeySize } from '../../storage/schema.js'
import { changesIn } from '../snapshot/changes.js'
import { keyAt } from '../snapshot/history.js'
import { type Interval, isInside } from '../snapshot/interval.js'
import type { Placed } from '../snapshot/key-window.js'
import { BrokenListError } from '../snapshot/newest.js'
import { checkRecord, type Records, type SortedRecords } from '../snapshot/records.js'
import type { Heard } from './begin.js'
import { type ChangesFile, heardIn, type Run } from './chain.js'
import { frameKind, type Piece, readPieces } from './frames.js'
import { openIndex } from './key-index.js'
import { momentRecords } from './moment.js'
import { ChangeBlock, changeAt, isOfChanges } from './records.js'
import type { Store } from './store.js'

export interface PastOptions {
  interval: Interval
  /** The last revision that is wanted. */
  revision: number
}

/** `runs` are all of one history, the oldest first. */
export async function* pastOf(
  store: Store,
  runs: readonly Run[],
  { interval, revision }: PastOptions,
): AsyncGenerator<readonly Change[], void, undefined> {
  let done = 0
  const fresh = (changes: readonly Change[]): readonly Change[] =>
    changes.filter((change) => change.revision > done && change.revision <= revision)
  for (const { snapshots, files } of runs) {
    const [snapshot] = snapshots
    if (snapshot === undefined || done >= revision) continue
    const last = Math.min(snapshot.revision, revision)
    const records = await momentRecords(store, { revision: last, snapshot, files: [] })
    try {
      const few = await fewChanges(records, interval)
      if (few !== undefined) yield fresh(few)
      else for await (const changes of changesIn(records, interval, last)) yield fresh(changes)
    } finally {
      await records.close()
    }
    done = last
    const times = new Times()
    for (const [at, file] of files.entries()) {
      if (file.begin.after >= revision) break
      if (tellsTimes(file, files[at + 1]) || (await mayHave(store, file, interval))) {
        for await (const changes of changesOf(store, file, { interval, times }))
          yield fresh(changes)
      }
      done = Math.max(done, Math.min(file.last, revision))
    }
  }
}

const fewMax = 1000

/** By the index of a snapshot. Undefined: there are many keys, or some have several changes. */
async function fewChanges(records: Records, interval: Interval): Promise<Change[] | undefined> {
  const sorted = await records.sorted?.()
  if (sorted === undefined) return undefined
  const found = await fewRecords(sorted, interval).catch((error) => {
    if (error instanceof BrokenListError) return undefined
    throw error
  })
  if (found === undefined) return undefined
  const changes: (Change & { sub: number })[] = []
  for (const one of found) {
    const { place, size, isDeletion } = one
    // The revision stands in front of the record.
    const headSize = isDeletion ? tombstoneKeySize : revisionKeySize
    const bytes = await records.read(place - headSize, headSize + size)
    checkRecord(bytes.subarray(headSize), one, sorted)
    const { main: revision, sub } = decodeRevision(bytes, 0, headSize) ?? { main: 0, sub: 0 }
    // What is left of a compaction under way.
    if (isDeletion && revision <= records.compactRevision) continue
    changes.push({ revision, sub, isDeletion, pair: new Pair(bytes, headSize, bytes.length) })
  }
  changes.sort((a, b) => a.revision - b.revision || a.sub - b.sub)
  return changes.map(({ sub: _, ...change }) => change)
}

type Listed = Pick<Placed, 'place' | 'size' | 'isDeletion' | 'sum'>

async function fewRecords(
  { lists }: SortedRecords,
  interval: Interval,
): Promise<Listed[] | undefined> {
  const found = new Map<string, Listed>()
  for (const list of lists) {
    for await (const block of list(interval)) {
      for (let isThere = block.enter(interval); isThere; isThere = block.next()) {
        const { place, size, isDeletion, sum, keyStart, keyEnd } = block
        const key = block.bytes.toString('latin1', keyStart, keyEnd)
        if (block.hasPast || found.has(key) || found.size === fewMax) return undefined
        found.set(key, { place, size, isDeletion, sum })
      }
    }
  }
  return [...found.values()]
}

/** Whether the next file has changes that the cluster had before that file was begun. */
const tellsTimes = ({ last }: ChangesFile, next: ChangesFile | undefined): boolean =>
  (next?.begin.heard?.revision ?? 0) > last

/** False: its index says that it has no change of these keys. */
async function mayHave(store: Store, { name, end }: ChangesFile, interval: Interval) {
  const index = await openIndex(store, { name, size: end })
  if (index === undefined) return true
  try {
    return !(await index.keys(interval).next()).done
  } catch {
    return true
  } finally {
    await index.close()
  }
}

/**
 * The newest part of a history that takes so many bytes to read, or else its last snapshot and the
 * changes since then. `since` is when it begins, if there is more.
 */
export function recentPart(
  runs: readonly Run[],
  bytesMax: number,
): { part: readonly Run[]; since?: number } {
  let part: readonly Run[] = []
  let since: number | undefined
  let laterBytes = 0
  for (const run of runs.toReversed()) {
    const later = part
    for (const [at, snapshot] of [...run.snapshots.entries()].reverse()) {
      const files = run.files.filter(({ last }) => last > snapshot.revision)
      const bytes = files.reduce((sum, { end }) => sum + end, snapshot.size + laterBytes)
      if (part.length > 0 && bytes > bytesMax) return { part, ...(since && { since }) }
      part = [{ files, snapshots: run.snapshots.slice(at) }, ...later]
      since = snapshot.time
    }
    laterBytes = sizeOf(part)
  }
  return { part }
}

const sizeOf = (runs: readonly Run[]): number =>
  runs
    .flatMap(({ files, snapshots: [first] }) => [first?.size ?? 0, ...files.map(({ end }) => end)])
    .reduce((sum, size) => sum + size, 0)

async function* changesOf(
  store: Store,
  { name, begin, end }: ChangesFile,
  { interval, times }: { interval: Interval; times: Times },
): AsyncGenerator<readonly Change[], void, undefined> {
  const file = `${store.name}/${name}`
  await using handle = await store.open(name)
  if (begin.heard !== undefined) times.add(begin.heard)
  for await (const piece of readPieces(handle, { file, end })) {
    yield [...changesInPiece(piece, { file, interval, times })]
  }
}

function* changesInPiece(
  piece: Piece,
  { file, interval, times }: { file: string; interval: Interval; times: Times },
): Generator<Change, void, undefined> {
  for (const frame of piece.frames) {
    if (frame.kind === frameKind.heard) times.add(heardIn(piece.bytes, frame))
    if (!isOfChanges(frame)) continue
    const block = new ChangeBlock({ ...piece, frames: [frame] }, { after: 0, place: 0, file })
    for (let at = 0; at < block.count; at++) {
      if (!isInside(block.bytes, keyAt({ file }, block, at), interval)) continue
      const { revision, isDeletion, pair } = changeAt(block, at)
      yield { revision, isDeletion, pair, time: times.of(revision, frame.time) }
    }
  }
}

/** Between which times changes happened, given that both come in order. */
class Times {
  /** The last one before the change, and all after it. */
  readonly #heard: Heard[] = []

  add(heard: Heard): void {
    this.#heard.push(heard)
  }

  of(revision: number, arrived: number): NonNullable<Change['time']> {
    while ((this.#heard[1]?.revision ?? revision) < revision) this.#heard.shift()
    const [before] = this.#heard
    const from = before !== undefined && before.revision < revision ? before.time : arrived
    return { from: Math.min(from, arrived), to: arrived }
  }
}
