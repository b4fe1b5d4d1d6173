// chain.ts: how the files of a backup belong together. Each file of changes names the one before it
// and how much of that one counts; where that does not fit, changes are missing, and a new run
// begins. A run can be read from its first snapshot on.
//
//     run 1                                       run 2, after an absence
//     changes 1 ──► changes 3 ──► changes 4       changes 5 ──► changes 7
//                   snapshot 2                                  snapshot 6
import { type Begin, decodeBegin, type Heard, type SnapshotNote } from './begin.js'
import { kindOf } from './file-names.js'
import { frameKind, type Piece, readPieces } from './frames.js'
import { missingIn } from './objects.js'
import { isOfChanges, lastRevisionIn, type Mark } from './records.js'
import type { Store, StoredFile } from './store.js'

export interface ChangesFile {
  readonly name: string
  readonly begin: Begin
  /** When it was begun. */
  readonly time: number
  /** Bytes that count. */
  readonly end: number
  /** The last revision that is complete; `begin.after` when there is none. */
  readonly last: number
  /** Of the last file, which was read for that. */
  readonly tail?: Tail
}

/** Files without a hole between them, all of one history. */
export interface Run {
  readonly files: readonly ChangesFile[]
  /** Those that are there, the oldest first. */
  readonly snapshots: readonly SnapshotNote[]
}

export interface Chain {
  /** Everything in the store that has a name of ours. */
  readonly stored: readonly StoredFile[]
  /** The oldest first. */
  readonly runs: readonly Run[]
  /** What is not as the files say, for a person. */
  readonly problems: readonly string[]
}

/** Throws NewerFormatError, and CorruptionError for a first frame that is none. */
export async function readChain(store: Store): Promise<Chain> {
  const stored = await storedIn(store)
  const isMissing = missingIn(store.name)
  const problems = stored.flatMap(({ missing }) => (missing ? [`${missing} ${isMissing}`] : []))
  const begun = await begunFiles(store, stored)
  const runs: { files: ChangesFile[]; snapshots: SnapshotNote[] }[] = []
  const sizes = new Map(stored.map(({ name, size }) => [name, size]))
  let oldest: string | undefined
  for (const [at, one] of begun.entries()) {
    const { begin, name } = one
    const file = { ...one, ...(await endOf(store, one, begun[at + 1]?.begin)) }
    if ((sizes.get(one.name) ?? 0) < file.end) {
      problems.push(`${one.name} has ${sizes.get(one.name)} bytes of ${file.end}`)
    }
    const run = runs.at(-1)
    const before = run?.files.at(-1)
    if (run !== undefined && before !== undefined && continues(file, before)) run.files.push(file)
    else {
      if (before !== undefined) problems.push(...holes(file, before, isMissing))
      runs.push({ files: [file], snapshots: [] })
    }
    const { snapshot } = begin
    if (snapshot === undefined) continue
    const size = sizes.get(snapshot.file)
    const is = size === undefined ? isMissing : `has ${size} bytes of ${snapshot.size}`
    const problem = `${snapshot.file}, which ${name} names, ${is}`
    if (size === snapshot.size) runs.at(-1)?.snapshots.push(snapshot)
    else if (size !== undefined || hasSnapshot(runs)) problems.push(problem)
    else oldest = problem
  }
  // The oldest ones are taken away on purpose, but not all.
  if (oldest !== undefined && !hasSnapshot(runs)) problems.push(oldest)
  return { stored, runs, problems }
}

const hasSnapshot = (runs: readonly Run[]): boolean =>
  runs.some(({ snapshots }) => snapshots.length > 0)

async function storedIn(store: Store): Promise<readonly StoredFile[]> {
  let found = await store.list()
  // Parts that are merged at this moment may look like a hole.
  if (found.some(({ missing }) => missing !== undefined)) found = await store.list()
  return found.filter(({ name }) => kindOf(name) !== undefined)
}

export const lastFile = ({ runs }: Pick<Chain, 'runs'>): ChangesFile | undefined =>
  runs.at(-1)?.files.at(-1)

/** A file that will not change any more. */
export interface Finished {
  readonly name: string
  /** Bytes that count. */
  readonly size: number
}

/** Snapshots, and all files of changes but the last one. */
export const finishedFiles = (runs: readonly Run[]): Finished[] => [
  ...runs.flatMap(({ snapshots }) => snapshots.map(({ file: name, size }) => ({ name, size }))),
  ...runs.flatMap(({ files }) => files.map(({ name, end: size }) => ({ name, size }))).slice(0, -1),
]

type Begun = Pick<ChangesFile, 'name' | 'begin' | 'time'>

/** Without those that were only just made when a process was killed. */
async function begunFiles(store: Store, stored: readonly StoredFile[]): Promise<Begun[]> {
  const names = stored.map(({ name }) => name).filter((name) => kindOf(name) === 'changes')
  const begun: Begun[] = []
  for (let at = 0; at < names.length; at += looksMax) {
    const looks = names.slice(at, at + looksMax).map(async (name) => {
      const found = await beginOf(store, name)
      return found === undefined ? [] : [{ name, ...found }]
    })
    begun.push(...(await Promise.all(looks)).flat())
  }
  return begun
}

/** At a time: in a bucket, each takes as long as a megabyte. */
const looksMax = 32

/** More than a first frame takes. */
const startSize = 4096

async function beginOf(
  store: Store,
  name: string,
): Promise<Pick<Begun, 'begin' | 'time'> | undefined> {
  await using handle = await store.open(name)
  const file = `${store.name}/${name}`
  for await (const { bytes, frames } of readPieces(handle, { file, pieceSize: startSize })) {
    const [first] = frames
    if (first?.kind !== frameKind.begin) break
    return { begin: decodeBegin(bytes.subarray(first.from, first.to), file), time: first.time }
  }
  return undefined
}

/** The next file knows; of the last one it has to be looked for. */
async function endOf(
  store: Store,
  { name, begin }: Begun,
  next: Begin | undefined,
): Promise<Pick<ChangesFile, 'end' | 'last' | 'tail'>> {
  const told = next?.previous
  if (told?.file === name) return { end: told.size, last: told.last }
  const tail = await readTail(store, name, begin)
  return { end: tail.end, last: tail.last, tail }
}

function continues({ begin }: ChangesFile, before: ChangesFile): boolean {
  const { previous, history, after } = begin
  const isNext = previous?.file === before.name && history === before.begin.history
  return isNext && after === before.last
}

/** A follower says itself where changes are lost; it does not lose files. */
function holes({ name, begin }: ChangesFile, before: ChangesFile, isMissing: string): string[] {
  if (begin.previous === undefined || begin.previous.file === before.name) return []
  return [`${begin.previous.file}, which ${name} continues, ${isMissing}`]
}

interface Tail {
  readonly end: number
  readonly last: number
  /** The newest that the file has, or was begun with. */
  readonly heard: Heard | undefined
  /** The newest one that the changes have reached. */
  readonly reached: Heard | undefined
  readonly marks: readonly Mark[]
}

/** Reads a file up to the last revision that is complete. */
async function readTail(store: Store, name: string, begin: Begin): Promise<Tail> {
  await using handle = await store.open(name)
  const { after: last, heard } = begin
  const marks: Mark[] = []
  let tail: Tail = { end: 0, last, heard, reached: heard, marks }
  let time = 0
  for await (const piece of readPieces(handle, { file: `${store.name}/${name}` })) {
    const { end: position } = tail
    // A revision may have begun in the piece before.
    if (position === piece.position) {
      marks.push({ position, time, last: tail.last, heard: tail.heard })
    }
    tail = { ...tailAfter(piece, tail), marks }
    time = piece.frames.reduce((latest, frame) => Math.max(latest, frame.time), time)
  }
  return tail
}

function tailAfter(piece: Piece, before: Tail): Omit<Tail, 'marks'> {
  let { end, last, heard, reached } = before
  for (const frame of piece.frames) {
    if (frame.kind === frameKind.part) continue
    if (isOfChanges(frame)) last = lastRevisionIn(piece, frame)
    if (frame.kind === frameKind.heard) heard = heardIn(piece.bytes, frame)
    if (heard !== undefined && heard.revision <= last) reached = heard
    end = piece.position + frame.to
  }
  return { end, last, heard, reached }
}

/** Both revisions in eight bytes each. */
export function encodeHeard({ revision, compacted }: Omit<Heard, 'time'>): Buffer {
  const content = Buffer.allocUnsafe(16)
  content.writeBigInt64LE(BigInt(revision), 0)
  content.writeBigInt64LE(BigInt(compacted), 8)
  return content
}

export function heardIn(bytes: Buffer, { time, from }: { time: number; from: number }): Heard {
  const [revision, compacted] = [bytes.readBigInt64LE(from), bytes.readBigInt64LE(from + 8)]
  return { time, revision: Number(revision), compacted: Number(compacted) }
}
