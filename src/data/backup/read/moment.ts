// This module reads the state of a backup at one revision, called a moment. A moment consists of
// the newest snapshot before the revision and the segments (files of changes) since then. A
// snapshot at or after the revision also works, unless it has been compacted past the revision.
import type { FileHandle } from '../../../platform/files/files.js'
import { SnapshotError } from '../../snapshot/errors.js'
import type { RecordBlock } from '../../snapshot/keys/key-bucket.js'
import type { Records } from '../../snapshot/keys/records.js'
import type { Chain } from '../chain/chain.js'
import { type Coverage, isRestorable } from '../chain/ranges.js'
import type { Segment } from '../chain/runs.js'
import { frameKind, readFrameChunks } from '../format/frames.js'
import { type KeyIndex, openIndex } from '../format/key-index.js'
import { readChangeBlocks } from '../format/records.js'
import { decodeSample } from '../format/samples.js'
import type { SnapshotInfo } from '../format/segment-header.js'
import {
  checkSnapshot,
  hasRecordedRevisions,
  openSnapshotRecords,
  replacedText,
} from '../format/snapshot-checks.js'
import type { Store } from '../store/store.js'
import { readMomentTtls } from './moment-leases.js'
import type { Position } from './timeline.js'

/** The files needed to read one revision. */
export interface Moment {
  readonly revision: number
  readonly snapshot: SnapshotInfo
  /** The segments with the changes since the snapshot, oldest first. */
  readonly segments: readonly Segment[]
  /** The segments that follow. They may hold the TTLs of leases that the changes use. */
  readonly laterSegments?: readonly Segment[]
}

/**
 * Returns a requested time on the clock by which a file was dated, so that the two can be compared.
 * For a relative time, the result differs between files that a jump of the clock separates.
 */
export type TimeForFile = (file: string) => number

/**
 * Returns the moment for a position, or undefined if it is not restorable. Users and roles come
 * from the snapshot and change without a new revision, so if `timeFor` is given, a snapshot that
 * was taken at or before that time is preferred.
 */
export function momentAt(
  { histories }: Pick<Chain, 'histories'>,
  { history, revision, timeFor }: Position & { timeFor?: TimeForFile | undefined },
): Moment | undefined {
  const { coverages = [] } = histories.find(({ id }) => id === history) ?? {}
  const usable = coverages.filter(({ from, to }) => from <= revision && revision <= to)
  const earlier = usable.filter(({ snapshot }) => snapshot.revision <= revision)
  const inTime =
    timeFor && earlier.findLast(({ snapshot }) => snapshot.time <= timeFor(snapshot.file))
  const coverage = inTime ?? earlier.at(-1) ?? usable[0]
  return coverage && momentFrom(coverage, revision)
}

/** Returns the moment at the end of the backup, or undefined if that is not restorable. */
export function newestMoment(chain: Pick<Chain, 'histories'>): Moment | undefined {
  const history = chain.histories.at(-1)
  const end = history?.ranges.at(-1)
  return history && isRestorable(end)
    ? momentAt(chain, { history: history.id, revision: end.to })
    : undefined
}

/** Returns the moment for `revision`, which must lie within `coverage`. */
export function momentFrom({ snapshot, segments }: Coverage, revision: number): Moment {
  const needed = segments.filter(({ header, lastRevision }) => {
    return lastRevision > snapshot.revision && header.after < revision
  })
  const laterSegments = segments.filter(({ header }) => header.after >= revision)
  return { revision, snapshot, segments: needed, laterSegments }
}

/** Returns the names of the files that a moment consists of. */
export const filesOf = ({ snapshot, segments }: Moment): string[] => [
  snapshot.file,
  ...segments.map(({ name }) => name),
]

/**
 * Opens the records of a moment. Every read is checked: frames and indexed records by their CRCs,
 * and everything else in the snapshot by its digest, unless `isVerified` is set, which means that
 * the caller verifies the digest. Throws SnapshotError or CorruptionError if a file is damaged.
 */
export async function openMomentRecords(
  store: Store,
  moment: Moment,
  { isVerified = false }: { isVerified?: boolean } = {},
): Promise<Records> {
  const { snapshot, segments, revision } = moment
  const records = await openSnapshotRecords(store, snapshot.file)
  // Indexes from early tsctl releases do not record the name of their file. If a snapshot and such
  // an index were both overwritten with another pair, indexed reads would not notice.
  if (!hasRecordedRevisions(records, snapshot)) {
    await records.close()
    throw new SnapshotError(`${store.name}/${replacedText(snapshot)}`, {
      file: `${store.name}/${snapshot.file}`,
    })
  }
  let digestCheck = isVerified ? Promise.resolve() : undefined
  const checkDigestOnce = (): Promise<void> => {
    digestCheck ??= checkSnapshot(store, snapshot)
    return digestCheck
  }
  const locations = assignBaseOffsets(snapshot.size, segments)
  const handles = new Map<string, Promise<FileHandle>>()
  const openCached = (name: string): Promise<FileHandle> => {
    const handle = handles.get(name) ?? store.open(name)
    handles.set(name, handle)
    return handle
  }
  const locate = (offset: number): { file: string; offset: number } => {
    const location = locations.findLast((candidate) => candidate.baseOffset <= offset)
    const name = location?.segment.name ?? snapshot.file
    return { file: `${store.name}/${name}`, offset: offset - (location?.baseOffset ?? 0) }
  }
  async function* readBlocks(selected: readonly SegmentLocation[]): AsyncGenerator<RecordBlock> {
    for (const { segment, baseOffset } of selected) {
      yield* readChangeBlocks(store, segment, { after: snapshot.revision, baseOffset })
    }
  }
  const indexes: KeyIndex[] = []
  const openTrackedIndex = async (name: string, size: number): Promise<KeyIndex | undefined> => {
    const index = await openIndex(store, { name, size })
    if (index !== undefined) indexes.push(index)
    return index
  }
  const close = async (): Promise<void> => {
    await records.close()
    for (const index of indexes) await index.close()
    // The read that needed a file has already reported if it could not be opened.
    for (const opened of await Promise.allSettled(handles.values())) {
      if (opened.status === 'fulfilled') await opened.value.close()
    }
  }
  return {
    file: records.file,
    sizeBytes: records.sizeBytes + segments.reduce((sum, { validSize }) => sum + validSize, 0),
    compactRevision: snapshot.compactRevision,
    lastRevision: revision,
    async *blocks() {
      await checkDigestOnce()
      yield* records.blocks()
      yield* readBlocks(locations)
    },
    async sorted() {
      if (snapshot.revision > revision) return undefined
      const snapshotIndex = await openTrackedIndex(snapshot.file, snapshot.size)
      if (snapshotIndex === undefined) return undefined
      const lists = snapshotIndex.keyLists(0)
      let indexedCount = 0
      for (const { segment, baseOffset } of locations) {
        const { name, validSize, lastRevision } = segment
        const index = lastRevision <= revision ? await openTrackedIndex(name, validSize) : undefined
        // Stop at the first segment without a usable index, because the records that are read
        // without an index must be newer than all indexed ones.
        if (index === undefined) break
        lists.push(...index.keyLists(baseOffset))
        indexedCount++
      }
      return { lists, newerBlocks: () => readBlocks(locations.slice(indexedCount)), locate }
    },
    async read(offset, size) {
      const location = locations.findLast((candidate) => candidate.baseOffset <= offset)
      if (location === undefined) return records.read(offset, size)
      const bytes = Buffer.allocUnsafeSlow(size)
      const handle = await openCached(location.segment.name)
      return bytes.subarray(0, await handle.read(bytes, offset - location.baseOffset))
    },
    async leaseTtls() {
      await checkDigestOnce()
      return readMomentTtls(store, moment, records)
    },
    close,
    [Symbol.asyncDispose]: close,
  }
}

interface SegmentLocation {
  readonly segment: Segment
  readonly baseOffset: number
}

/**
 * Returns each segment with its base offset. `Records.read` takes a single offset, so the snapshot
 * and the segments are addressed as if they were one large file. A base offset is the position at
 * which a segment starts in that combined file.
 */
function assignBaseOffsets(start: number, segments: readonly Segment[]): SegmentLocation[] {
  let end = start
  return segments.map((file) => {
    const baseOffset = end + fileGap
    end = baseOffset + file.validSize
    return { segment: file, baseOffset }
  })
}

/**
 * The number of unused offsets before each segment, so that readers never treat records of two
 * files as adjacent.
 */
const fileGap = 2 ** 30

/**
 * Returns the revision of the last compaction that the backup agent observed up to the moment, or
 * -1 if there was none.
 */
export async function compactRevisionAt(store: Store, moment: Moment): Promise<number> {
  const { snapshot, segments, revision } = moment
  let compacted = snapshot.compactRevision
  for (const [index, segment] of segments.entries()) {
    // The last sample (observation of the cluster's revision) in a segment is repeated in the
    // header of the next one, which saves reading the segment.
    const lastSample = segments[index + 1]?.header.sample
    if (lastSample !== undefined && lastSample.revision <= revision) {
      compacted = Math.max(compacted, lastSample.compactRevision)
      continue
    }
    for await (const chunk of readFrameChunks(store, segment, { reusesBuffer: true })) {
      for (const frame of chunk.frames) {
        if (frame.kind !== frameKind.sample) continue
        const sample = decodeSample(chunk.bytes, frame)
        if (sample.revision <= revision) compacted = Math.max(compacted, sample.compactRevision)
      }
    }
  }
  return Math.min(compacted, revision)
}
