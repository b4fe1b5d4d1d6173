// moment.ts: what there was at one revision: the newest snapshot before it, and the changes since.
// A snapshot that was made later will do, too, as long as it has the history back to then.
import type { FileHandle, Files } from '../../platform/files.js'
import type { RecordBlock } from '../snapshot/key-bucket.js'
import { openRecords, type Records } from '../snapshot/records.js'
import { type Chain, decodeSample, type Run, type Segment } from './chain.js'
import { frameKind, readFrameChunks } from './frames.js'
import { type KeyIndex, openIndex } from './key-index.js'
import { addLeases } from './leases.js'
import { changeBlocks } from './records.js'
import type { SnapshotInfo } from './segment-header.js'
import type { Store } from './store.js'

/** Where to read a revision from. */
export interface Moment {
  readonly revision: number
  readonly snapshot: SnapshotInfo
  /** Those with the changes since the snapshot, the oldest first. */
  readonly segments: readonly Segment[]
}

export const lastRevisionOf = ({ segments }: Run): number => segments.at(-1)?.last ?? 0

/** Undefined: the backup does not have it. */
export function momentAt(
  { runs }: Pick<Chain, 'runs'>,
  { history, revision }: { history: string; revision: number },
): Moment | undefined {
  let moment: Moment | undefined
  for (const run of runs) {
    if (run.segments[0]?.header.history !== history) continue
    for (const snapshot of run.snapshots) {
      const isAtOrAfter = snapshot.revision >= revision
      const coversRevision = isAtOrAfter
        ? snapshot.compacted <= revision
        : revision <= lastRevisionOf(run)
      // The first one behind it is as good as the last one before it.
      if (!coversRevision || (isAtOrAfter && moment !== undefined)) continue
      moment = momentFrom(run, snapshot, revision)
    }
  }
  return moment
}

/** Revisions that are there, both ends included. */
export interface RevisionRange {
  readonly from: number
  readonly to: number
}

/** What the backup has of a history; between two of them it has nothing. */
export function coverageOf({ runs }: Pick<Chain, 'runs'>, history: string): RevisionRange[] {
  const covered: RevisionRange[] = []
  for (const run of runs) {
    const { snapshots, segments } = run
    if (snapshots.length === 0 || segments[0]?.header.history !== history) continue
    const from = Math.min(...snapshots.map(({ compacted }) => Math.max(compacted, 1)))
    const to = Math.max(lastRevisionOf(run), ...snapshots.map(({ revision }) => revision))
    const previous = covered.at(-1)
    if (previous === undefined || from > previous.to + 1) covered.push({ from, to })
    else covered.splice(-1, 1, { from: Math.min(from, previous.from), to })
  }
  return covered
}

/** The same from a certain snapshot on, which has to have that revision or lie before it. */
export function momentFrom({ segments }: Run, snapshot: SnapshotInfo, revision: number): Moment {
  const needed = segments.filter(({ header, last }) => {
    return last > snapshot.revision && header.after < revision
  })
  return { revision, snapshot, segments: needed }
}

/** Throws SnapshotError or CorruptionError for files that are damaged. */
export async function openMomentRecords(store: Store, moment: Moment): Promise<Records> {
  const { snapshot, segments, revision } = moment
  const snapshotFiles: Pick<Files, 'open'> = { open: () => store.open(snapshot.file) }
  const records = await openRecords(`${store.name}/${snapshot.file}`, { files: snapshotFiles })
  const locations = assignBaseOffsets(snapshot.size, segments)
  const handles = new Map<string, Promise<FileHandle>>()
  const openCached = (name: string): Promise<FileHandle> => {
    const handle = handles.get(name) ?? store.open(name)
    handles.set(name, handle)
    return handle
  }
  const locate = (offset: number): { file: string; offset: number } => {
    const location = locations.findLast((candidate) => candidate.baseOffset <= offset)
    const name = location?.file.name ?? snapshot.file
    return { file: `${store.name}/${name}`, offset: offset - (location?.baseOffset ?? 0) }
  }
  async function* readBlocks(selected: readonly SegmentLocation[]): AsyncGenerator<RecordBlock> {
    for (const { file, baseOffset } of selected) {
      yield* changeBlocks(store, file, { after: snapshot.revision, baseOffset })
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
    for (const handle of handles.values()) await (await handle).close()
  }
  return {
    file: records.file,
    sizeBytes: records.sizeBytes + segments.reduce((sum, { end }) => sum + end, 0),
    compactRevision: records.compactRevision,
    lastRevision: revision,
    async *blocks() {
      yield* records.blocks()
      yield* readBlocks(locations)
    },
    async sorted() {
      if (snapshot.revision > revision) return undefined
      const snapshotIndex = await openTrackedIndex(snapshot.file, snapshot.size)
      if (snapshotIndex === undefined) return undefined
      const lists = snapshotIndex.lists(0)
      let indexedCount = 0
      for (const { file, baseOffset } of locations) {
        const { name, end, last } = file
        const index = last <= revision ? await openTrackedIndex(name, end) : undefined
        // The rest has to be later than all lists.
        if (index === undefined) break
        lists.push(...index.lists(baseOffset))
        indexedCount++
      }
      return { lists, rest: () => readBlocks(locations.slice(indexedCount)), locate }
    },
    async read(offset, size) {
      const location = locations.findLast((candidate) => candidate.baseOffset <= offset)
      if (location === undefined) return records.read(offset, size)
      const bytes = Buffer.allocUnsafeSlow(size)
      const handle = await openCached(location.file.name)
      return bytes.subarray(0, await handle.read(bytes, offset - location.baseOffset))
    },
    ttls: async () =>
      new Map([...(await records.ttls()), ...(await readLeaseTtls(store, segments))]),
    close,
    [Symbol.asyncDispose]: close,
  }
}

interface SegmentLocation {
  readonly file: Segment
  readonly baseOffset: number
}

/** Places that a reader remembers go on from the snapshot through all files. */
function assignBaseOffsets(start: number, segments: readonly Segment[]): SegmentLocation[] {
  let end = start
  return segments.map((file) => {
    const baseOffset = end + fileGap
    end = baseOffset + file.end
    return { file, baseOffset }
  })
}

/** No reader takes the end of one file and the start of the next for neighbours. */
const fileGap = 2 ** 30

/** Seconds that leases were granted for, as the follower was told. */
async function readLeaseTtls(
  store: Store,
  segments: readonly Segment[],
): Promise<Map<bigint, number>> {
  const ttls = new Map<bigint, number>()
  for (const { name, end } of segments) {
    await using handle = await store.open(name)
    for await (const chunk of readFrameChunks(handle, { file: `${store.name}/${name}`, end })) {
      for (const frame of chunk.frames) addLeases(chunk.bytes, frame, ttls)
    }
  }
  return ttls
}

/** The last compaction by then, as far as the follower heard of it; -1: there was none. */
export async function compactRevisionAt(store: Store, moment: Moment): Promise<number> {
  const { snapshot, segments, revision } = moment
  let compacted = snapshot.compacted
  for (const [index, { name, end }] of segments.entries()) {
    // What was heard last in a file stands at the beginning of the next one.
    const lastSample = segments[index + 1]?.header.sample
    if (lastSample !== undefined && lastSample.revision <= revision) {
      compacted = Math.max(compacted, lastSample.compacted)
      continue
    }
    await using handle = await store.open(name)
    for await (const chunk of readFrameChunks(handle, { file: `${store.name}/${name}`, end })) {
      for (const frame of chunk.frames) {
        if (frame.kind !== frameKind.sample) continue
        const sample = decodeSample(chunk.bytes, frame)
        if (sample.revision <= revision) compacted = Math.max(compacted, sample.compacted)
      }
    }
  }
  return Math.min(compacted, revision)
}
