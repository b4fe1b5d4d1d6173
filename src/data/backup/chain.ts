// This module reads how the files of a backup fit together. The header of each segment (a file of
// changes) names the previous segment and its valid size. Segments that follow each other without a
// gap form a run; where changes are missing, a new run starts. A run can be read from its first
// snapshot onward. Segments and snapshots are numbered in one sequence:
//
//     run 1                                       run 2, after a gap
//     segment 1 ──► segment 3 ──► segment 4       segment 5 ──► segment 7
//                   snapshot 2                                  snapshot 6
//
// A history is a period in which each revision number identifies one state of the cluster;
// restoring the cluster starts a new one. A sample records the cluster's revision at a point in
// time.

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

/** A `.changes` file, which holds consecutive revisions of one history. */
export interface Segment {
  readonly name: string
  readonly header: SegmentHeader
  /** The time at which the segment was started, in milliseconds since the Unix epoch. */
  readonly time: number
  /**
   * The number of bytes at the start of the file that are valid. Any later bytes are from an
   * incomplete write and are ignored.
   */
  readonly validSize: number
  /** The last complete revision, or `header.after` if the segment has none. */
  readonly lastRevision: number
  /**
   * The result of scanning the segment. It is present only if no later header records the segment's
   * valid size and last revision, as for the last segment.
   */
  readonly scan?: SegmentScan
}

/** Consecutive segments of one history with no revisions missing between them. */
export interface Run {
  readonly segments: readonly Segment[]
  /** The snapshots of the run whose files still exist, oldest first. */
  readonly snapshots: readonly SnapshotInfo[]
}

/** The structure of a whole backup. */
export interface Chain {
  /** All files in the store that are named like backup files. */
  readonly storedFiles: readonly StoredFile[]
  /** The runs, oldest first. */
  readonly runs: readonly Run[]
  /** Human-readable descriptions of files that are missing or have the wrong size. */
  readonly problems: readonly string[]
}

/**
 * Reads the structure of the backup. Throws NewerFormatError, or CorruptionError if a segment
 * header is invalid.
 */
export async function readChain(store: Store): Promise<Chain> {
  const stored = await listBackupFiles(store)
  const missingText = missingFileText(store.name)
  const problems = stored.flatMap(({ missingPartName }) =>
    missingPartName ? [`${missingPartName} ${missingText}`] : [],
  )
  const segments = await readSegmentHeaders(store, stored)
  const runs: { segments: Segment[]; snapshots: SnapshotInfo[] }[] = []
  const sizes = new Map(stored.map(({ name, size }) => [name, size]))
  let oldestSnapshotProblem: string | undefined
  for (const [index, segment] of segments.entries()) {
    const { header, name } = segment
    const file = { ...segment, ...(await findExtent(store, segment, segments[index + 1]?.header)) }
    if ((sizes.get(segment.name) ?? 0) < file.validSize) {
      problems.push(`${segment.name} has ${sizes.get(segment.name)} bytes of ${file.validSize}`)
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
  // Missing snapshots that are older than all remaining ones are not a problem, because pruning
  // removes them on purpose. Pruning never removes all snapshots, so report the problem if none is
  // left.
  if (oldestSnapshotProblem !== undefined && !hasSnapshot(runs))
    problems.push(oldestSnapshotProblem)
  return { storedFiles: stored, runs, problems }
}

const hasSnapshot = (runs: readonly Run[]): boolean =>
  runs.some(({ snapshots }) => snapshots.length > 0)

async function listBackupFiles(store: Store): Promise<readonly StoredFile[]> {
  let files = await store.list()
  // In a bucket, a file consists of several objects, and one of them may seem to be missing while
  // they are being merged. List once more before reporting it.
  if (files.some(({ missingPartName }) => missingPartName !== undefined)) files = await store.list()
  return files.filter(({ name }) => fileKindOf(name) !== undefined)
}

export const lastSegment = ({ runs }: Pick<Chain, 'runs'>): Segment | undefined =>
  runs.at(-1)?.segments.at(-1)

/** A snapshot or segment that will not change any more. */
export interface FinishedFile {
  readonly name: string
  /** The number of valid bytes. */
  readonly size: number
}

/** Returns all snapshots, and all segments except the last one. */
export const finishedFiles = (runs: readonly Run[]): FinishedFile[] => [
  ...runs.flatMap(({ snapshots }) => snapshots.map(({ file: name, size }) => ({ name, size }))),
  ...runs
    .flatMap(({ segments }) => segments.map(({ name, validSize: size }) => ({ name, size })))
    .slice(0, -1),
]

type SegmentStart = Pick<Segment, 'name' | 'header' | 'time'>

/**
 * Reads the header of each segment. Segments without one, whose writer was killed just after
 * creating them, are skipped.
 */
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

/**
 * The number of segment headers that are read concurrently. Reading them one by one would be slow,
 * because an S3 round trip takes as long as reading 1 MB.
 */
const headerReadConcurrency = 32

/**
 * The number of bytes that are read to get a segment's header frame, which is smaller than this.
 */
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

/**
 * Returns the valid size and last revision of a segment. They come from the header of the next
 * segment if it records them, and otherwise from a scan of the segment.
 */
async function findExtent(
  store: Store,
  { name, header }: SegmentStart,
  next: SegmentHeader | undefined,
): Promise<Pick<Segment, 'validSize' | 'lastRevision' | 'scan'>> {
  const recorded = next?.previous
  if (recorded?.file === name)
    return { validSize: recorded.size, lastRevision: recorded.lastRevision }
  const scan = await scanSegment(store, name, header)
  return { validSize: scan.validSize, lastRevision: scan.lastRevision, scan }
}

function isContinuation({ header }: Segment, before: Segment): boolean {
  const { previous, history, after } = header
  const isNext = previous?.file === before.name && history === before.header.history
  return isNext && after === before.lastRevision
}

/**
 * Reports that the segment file which a header names as its predecessor is missing. A gap in
 * revisions that the backup agent itself recorded is not a problem.
 */
function missingSegmentProblems(
  { name, header }: Segment,
  before: Segment,
  missingText: string,
): string[] {
  if (header.previous === undefined || header.previous.file === before.name) return []
  return [`${header.previous.file}, which ${name} continues, ${missingText}`]
}

interface SegmentScan {
  readonly validSize: number
  readonly lastRevision: number
  /** The newest revision sample in the segment or its header. */
  readonly sample: RevisionSample | undefined
  /** The newest sample whose revision the stored changes have reached. */
  readonly reachedSample: RevisionSample | undefined
  readonly seekPoints: readonly SeekPoint[]
}

/** Scans a segment up to its last complete revision. */
async function scanSegment(
  store: Store,
  name: string,
  header: SegmentHeader,
): Promise<SegmentScan> {
  await using handle = await store.open(name)
  const { after: last, sample } = header
  const seekPoints: SeekPoint[] = []
  let scan: SegmentScan = {
    validSize: 0,
    lastRevision: last,
    sample,
    reachedSample: sample,
    seekPoints,
  }
  let time = 0
  for await (const chunk of readFrameChunks(handle, { file: `${store.name}/${name}` })) {
    const { validSize: position } = scan
    // A seek point is a file offset at which a reader can start. Add one at the start of this chunk
    // only if no revision continues from the previous chunk.
    if (position === chunk.position) {
      seekPoints.push({ position, time, lastRevision: scan.lastRevision, sample: scan.sample })
    }
    scan = { ...scanChunk(chunk, scan), seekPoints }
    time = chunk.frames.reduce((latest, frame) => Math.max(latest, frame.time), time)
  }
  return scan
}

function scanChunk(chunk: FrameChunk, before: SegmentScan): Omit<SegmentScan, 'seekPoints'> {
  let { validSize, lastRevision, sample, reachedSample } = before
  for (const frame of chunk.frames) {
    if (frame.kind === frameKind.partialChanges) continue
    if (isChangesFrame(frame)) lastRevision = lastRevisionIn(chunk, frame)
    if (frame.kind === frameKind.sample) sample = decodeSample(chunk.bytes, frame)
    if (sample !== undefined && sample.revision <= lastRevision) reachedSample = sample
    validSize = chunk.position + frame.to
  }
  return { validSize, lastRevision, sample, reachedSample }
}

/**
 * Encodes the content of a sample frame: the revision and the compaction revision, 8 bytes each.
 */
export function encodeSample({ revision, compactRevision }: Omit<RevisionSample, 'time'>): Buffer {
  const content = Buffer.allocUnsafe(16)
  content.writeBigInt64LE(BigInt(revision), 0)
  content.writeBigInt64LE(BigInt(compactRevision), 8)
  return content
}

/** Decodes the sample frame whose content starts at offset `from` of `bytes`. */
export function decodeSample(
  bytes: Buffer,
  { time, from }: { time: number; from: number },
): RevisionSample {
  const [revision, compacted] = [bytes.readBigInt64LE(from), bytes.readBigInt64LE(from + 8)]
  return { time, revision: Number(revision), compactRevision: Number(compacted) }
}
