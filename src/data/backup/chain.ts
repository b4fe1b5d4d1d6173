// chain.ts: how the files of a backup belong together. Each file of changes names the one before it
// and how much of that one counts; where that does not fit, changes are missing, and a new run
// begins. A run can be read from its first snapshot on.
//
//     run 1                                       run 2, after an absence
//     changes 1 ──► changes 3 ──► changes 4       changes 5 ──► changes 7
//                   snapshot 2                                  snapshot 6

import { missingFileText } from './bucket-layout.js'
import { fileKindOf } from './file-names.js'
import { type FrameChunk, frameKind, readFrameChunks } from './frames.js'
import { isChangesFrame, lastRevisionIn, type SeekPoint } from './records.js'
import {
  decodeSegmentHeader,
  type RevisionSample,
  type SegmentHeader,
  type SnapshotInfo,
} from './segment-header.js'
import type { Store, StoredFile } from './store.js'

export interface Segment {
  readonly name: string
  readonly header: SegmentHeader
  /** When it was begun. */
  readonly time: number
  /** Bytes that count. */
  readonly end: number
  /** The last revision that is complete; `begin.after` when there is none. */
  readonly last: number
  /** Of the last file, which was read for that. */
  readonly scan?: SegmentScan
}

/** Files without a hole between them, all of one history. */
export interface Run {
  readonly segments: readonly Segment[]
  /** Those that are there, the oldest first. */
  readonly snapshots: readonly SnapshotInfo[]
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
  const stored = await listBackupFiles(store)
  const missingText = missingFileText(store.name)
  const problems = stored.flatMap(({ missing }) => (missing ? [`${missing} ${missingText}`] : []))
  const segments = await readSegmentHeaders(store, stored)
  const runs: { segments: Segment[]; snapshots: SnapshotInfo[] }[] = []
  const sizes = new Map(stored.map(({ name, size }) => [name, size]))
  let oldestSnapshotProblem: string | undefined
  for (const [index, segment] of segments.entries()) {
    const { header, name } = segment
    const file = { ...segment, ...(await findExtent(store, segment, segments[index + 1]?.header)) }
    if ((sizes.get(segment.name) ?? 0) < file.end) {
      problems.push(`${segment.name} has ${sizes.get(segment.name)} bytes of ${file.end}`)
    }
    const run = runs.at(-1)
    const previous = run?.segments.at(-1)
    if (run !== undefined && previous !== undefined && isContinuation(file, previous))
      run.segments.push(file)
    else {
      if (previous !== undefined)
        problems.push(...missingSegmentProblems(file, previous, missingText))
      runs.push({ segments: [file], snapshots: [] })
    }
    const { snapshot } = header
    if (snapshot === undefined) continue
    const size = sizes.get(snapshot.file)
    const state = size === undefined ? missingText : `has ${size} bytes of ${snapshot.size}`
    const problem = `${snapshot.file}, which ${name} names, ${state}`
    if (size === snapshot.size) runs.at(-1)?.snapshots.push(snapshot)
    else if (size !== undefined || hasSnapshot(runs)) problems.push(problem)
    else oldestSnapshotProblem = problem
  }
  // The oldest ones are taken away on purpose, but not all.
  if (oldestSnapshotProblem !== undefined && !hasSnapshot(runs))
    problems.push(oldestSnapshotProblem)
  return { stored, runs, problems }
}

const hasSnapshot = (runs: readonly Run[]): boolean =>
  runs.some(({ snapshots }) => snapshots.length > 0)

async function listBackupFiles(store: Store): Promise<readonly StoredFile[]> {
  let files = await store.list()
  // Parts that are merged at this moment may look like a hole.
  if (files.some(({ missing }) => missing !== undefined)) files = await store.list()
  return files.filter(({ name }) => fileKindOf(name) !== undefined)
}

export const lastSegment = ({ runs }: Pick<Chain, 'runs'>): Segment | undefined =>
  runs.at(-1)?.segments.at(-1)

/** A file that will not change any more. */
export interface FinishedFile {
  readonly name: string
  /** Bytes that count. */
  readonly size: number
}

/** Snapshots, and all files of changes but the last one. */
export const finishedFiles = (runs: readonly Run[]): FinishedFile[] => [
  ...runs.flatMap(({ snapshots }) => snapshots.map(({ file: name, size }) => ({ name, size }))),
  ...runs
    .flatMap(({ segments }) => segments.map(({ name, end: size }) => ({ name, size })))
    .slice(0, -1),
]

type SegmentStart = Pick<Segment, 'name' | 'header' | 'time'>

/** Without those that were only just made when a process was killed. */
async function readSegmentHeaders(
  store: Store,
  stored: readonly StoredFile[],
): Promise<SegmentStart[]> {
  const names = stored.map(({ name }) => name).filter((name) => fileKindOf(name) === 'changes')
  const segments: SegmentStart[] = []
  for (let index = 0; index < names.length; index += headerReadConcurrency) {
    const reads = names.slice(index, index + headerReadConcurrency).map(async (name) => {
      const start = await readSegmentHeader(store, name)
      return start === undefined ? [] : [{ name, ...start }]
    })
    segments.push(...(await Promise.all(reads)).flat())
  }
  return segments
}

/** At a time: in a bucket, each takes as long as a megabyte. */
const headerReadConcurrency = 32

/** More than a first frame takes. */
const headerReadBytes = 4096

async function readSegmentHeader(
  store: Store,
  name: string,
): Promise<Pick<SegmentStart, 'header' | 'time'> | undefined> {
  await using handle = await store.open(name)
  const file = `${store.name}/${name}`
  for await (const { bytes, frames } of readFrameChunks(handle, {
    file,
    chunkSize: headerReadBytes,
  })) {
    const [first] = frames
    if (first?.kind !== frameKind.header) break
    return {
      header: decodeSegmentHeader(bytes.subarray(first.from, first.to), file),
      time: first.time,
    }
  }
  return undefined
}

/** The next file knows; of the last one it has to be looked for. */
async function findExtent(
  store: Store,
  { name, header }: SegmentStart,
  next: SegmentHeader | undefined,
): Promise<Pick<Segment, 'end' | 'last' | 'scan'>> {
  const recorded = next?.previous
  if (recorded?.file === name) return { end: recorded.size, last: recorded.lastRevision }
  const scan = await scanSegment(store, name, header)
  return { end: scan.end, last: scan.last, scan }
}

function isContinuation({ header }: Segment, before: Segment): boolean {
  const { previous, history, after } = header
  const isNext = previous?.file === before.name && history === before.header.history
  return isNext && after === before.last
}

/** A follower says itself where changes are lost; it does not lose files. */
function missingSegmentProblems(
  { name, header }: Segment,
  before: Segment,
  missingText: string,
): string[] {
  if (header.previous === undefined || header.previous.file === before.name) return []
  return [`${header.previous.file}, which ${name} continues, ${missingText}`]
}

interface SegmentScan {
  readonly end: number
  readonly last: number
  /** The newest that the file has, or was begun with. */
  readonly sample: RevisionSample | undefined
  /** The newest one that the changes have reached. */
  readonly reached: RevisionSample | undefined
  readonly seekPoints: readonly SeekPoint[]
}

/** Reads a file up to the last revision that is complete. */
async function scanSegment(
  store: Store,
  name: string,
  header: SegmentHeader,
): Promise<SegmentScan> {
  await using handle = await store.open(name)
  const { after: last, sample } = header
  const seekPoints: SeekPoint[] = []
  let scan: SegmentScan = { end: 0, last, sample, reached: sample, seekPoints }
  let time = 0
  for await (const chunk of readFrameChunks(handle, { file: `${store.name}/${name}` })) {
    const { end: position } = scan
    // A revision may have begun in the piece before.
    if (position === chunk.position) {
      seekPoints.push({ position, time, last: scan.last, sample: scan.sample })
    }
    scan = { ...scanChunk(chunk, scan), seekPoints }
    time = chunk.frames.reduce((latest, frame) => Math.max(latest, frame.time), time)
  }
  return scan
}

function scanChunk(chunk: FrameChunk, before: SegmentScan): Omit<SegmentScan, 'seekPoints'> {
  let { end, last, sample, reached } = before
  for (const frame of chunk.frames) {
    if (frame.kind === frameKind.partialChanges) continue
    if (isChangesFrame(frame)) last = lastRevisionIn(chunk, frame)
    if (frame.kind === frameKind.sample) sample = decodeSample(chunk.bytes, frame)
    if (sample !== undefined && sample.revision <= last) reached = sample
    end = chunk.position + frame.to
  }
  return { end, last, sample, reached }
}

/** Both revisions in eight bytes each. */
export function encodeSample({ revision, compacted }: Omit<RevisionSample, 'time'>): Buffer {
  const content = Buffer.allocUnsafe(16)
  content.writeBigInt64LE(BigInt(revision), 0)
  content.writeBigInt64LE(BigInt(compacted), 8)
  return content
}

export function decodeSample(
  bytes: Buffer,
  { time, from }: { time: number; from: number },
): RevisionSample {
  const [revision, compacted] = [bytes.readBigInt64LE(from), bytes.readBigInt64LE(from + 8)]
  return { time, revision: Number(revision), compacted: Number(compacted) }
}
