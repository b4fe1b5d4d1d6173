// moment.ts: what there was at one revision: the newest snapshot before it, and the changes since.
// A snapshot that was made later will do, too, as long as it has the history back to then.
import type { FileHandle, Files } from '../../platform/files.js'
import type { RecordBlock } from '../snapshot/history.js'
import { openRecords, type Records } from '../snapshot/records.js'
import type { SnapshotNote } from './begin.js'
import { type Chain, type ChangesFile, heardIn, type Run } from './chain.js'
import { frameKind, readPieces } from './frames.js'
import { type KeyIndex, openIndex } from './key-index.js'
import { addLeases } from './leases.js'
import { changeBlocks } from './records.js'
import type { Store } from './store.js'

/** Where to read a revision from. */
export interface Moment {
  readonly revision: number
  readonly snapshot: SnapshotNote
  /** Those with the changes since the snapshot, the oldest first. */
  readonly files: readonly ChangesFile[]
}

export const lastOf = ({ files }: Run): number => files.at(-1)?.last ?? 0

/** Undefined: the backup does not have it. */
export function momentAt(
  { runs }: Pick<Chain, 'runs'>,
  { history, revision }: { history: string; revision: number },
): Moment | undefined {
  let found: Moment | undefined
  for (const run of runs) {
    if (run.files[0]?.begin.history !== history) continue
    for (const snapshot of run.snapshots) {
      const isBehind = snapshot.revision >= revision
      const isThere = isBehind ? snapshot.compacted <= revision : revision <= lastOf(run)
      // The first one behind it is as good as the last one before it.
      if (!isThere || (isBehind && found !== undefined)) continue
      found = momentFrom(run, snapshot, revision)
    }
  }
  return found
}

/** Revisions that are there, both ends included. */
export interface Coverage {
  readonly from: number
  readonly to: number
}

/** What the backup has of a history; between two of them it has nothing. */
export function coverageOf({ runs }: Pick<Chain, 'runs'>, history: string): Coverage[] {
  const covered: Coverage[] = []
  for (const run of runs) {
    const { snapshots, files } = run
    if (snapshots.length === 0 || files[0]?.begin.history !== history) continue
    const from = Math.min(...snapshots.map(({ compacted }) => Math.max(compacted, 1)))
    const to = Math.max(lastOf(run), ...snapshots.map(({ revision }) => revision))
    const before = covered.at(-1)
    if (before === undefined || from > before.to + 1) covered.push({ from, to })
    else covered.splice(-1, 1, { from: Math.min(from, before.from), to })
  }
  return covered
}

/** The same from a certain snapshot on, which has to have that revision or lie before it. */
export function momentFrom({ files }: Run, snapshot: SnapshotNote, revision: number): Moment {
  const needed = files.filter(({ begin, last }) => {
    return last > snapshot.revision && begin.after < revision
  })
  return { revision, snapshot, files: needed }
}

/** Throws SnapshotError or CorruptionError for files that are damaged. */
export async function momentRecords(store: Store, moment: Moment): Promise<Records> {
  const { snapshot, files, revision } = moment
  const snapshotFiles: Pick<Files, 'open'> = { open: () => store.open(snapshot.file) }
  const records = await openRecords(`${store.name}/${snapshot.file}`, { files: snapshotFiles })
  const places = placesFrom(snapshot.size, files)
  const opened = new Map<string, Promise<FileHandle>>()
  const handleOf = (name: string): Promise<FileHandle> => {
    const handle = opened.get(name) ?? store.open(name)
    opened.set(name, handle)
    return handle
  }
  const where = (place: number): { file: string; offset: number } => {
    const found = places.findLast((one) => one.place <= place)
    const name = found?.file.name ?? snapshot.file
    return { file: `${store.name}/${name}`, offset: place - (found?.place ?? 0) }
  }
  async function* blocksOf(some: readonly Placed[]): AsyncGenerator<RecordBlock> {
    for (const { file, place } of some) {
      yield* changeBlocks(store, file, { after: snapshot.revision, place })
    }
  }
  const indexes: KeyIndex[] = []
  const indexOf = async (name: string, size: number): Promise<KeyIndex | undefined> => {
    const index = await openIndex(store, { name, size })
    if (index !== undefined) indexes.push(index)
    return index
  }
  const close = async (): Promise<void> => {
    await records.close()
    for (const index of indexes) await index.close()
    for (const handle of opened.values()) await (await handle).close()
  }
  return {
    file: records.file,
    sizeBytes: records.sizeBytes + files.reduce((sum, { end }) => sum + end, 0),
    compactRevision: records.compactRevision,
    lastRevision: revision,
    async *blocks() {
      yield* records.blocks()
      yield* blocksOf(places)
    },
    async sorted() {
      if (snapshot.revision > revision) return undefined
      const first = await indexOf(snapshot.file, snapshot.size)
      if (first === undefined) return undefined
      const lists = first.lists(0)
      let count = 0
      for (const { file, place } of places) {
        const { name, end, last } = file
        const index = last <= revision ? await indexOf(name, end) : undefined
        // The rest has to be later than all lists.
        if (index === undefined) break
        lists.push(...index.lists(place))
        count++
      }
      return { lists, rest: () => blocksOf(places.slice(count)), where }
    },
    async read(place, size) {
      const found = places.findLast((one) => one.place <= place)
      if (found === undefined) return records.read(place, size)
      const bytes = Buffer.allocUnsafeSlow(size)
      const handle = await handleOf(found.file.name)
      return bytes.subarray(0, await handle.read(bytes, place - found.place))
    },
    ttls: async () => new Map([...(await records.ttls()), ...(await leasesIn(store, files))]),
    close,
    [Symbol.asyncDispose]: close,
  }
}

interface Placed {
  readonly file: ChangesFile
  readonly place: number
}

/** Places that a reader remembers go on from the snapshot through all files. */
function placesFrom(start: number, files: readonly ChangesFile[]): Placed[] {
  let end = start
  return files.map((file) => {
    const place = end + apart
    end = place + file.end
    return { file, place }
  })
}

/** No reader takes the end of one file and the start of the next for neighbours. */
const apart = 2 ** 30

/** Seconds that leases were granted for, as the follower was told. */
async function leasesIn(store: Store, files: readonly ChangesFile[]): Promise<Map<bigint, number>> {
  const ttls = new Map<bigint, number>()
  for (const { name, end } of files) {
    await using handle = await store.open(name)
    for await (const piece of readPieces(handle, { file: `${store.name}/${name}`, end })) {
      for (const frame of piece.frames) addLeases(piece.bytes, frame, ttls)
    }
  }
  return ttls
}

/** The last compaction by then, as far as the follower heard of it; -1: there was none. */
export async function compactedBy(store: Store, moment: Moment): Promise<number> {
  const { snapshot, files, revision } = moment
  let compacted = snapshot.compacted
  for (const [at, { name, end }] of files.entries()) {
    // What was heard last in a file stands at the beginning of the next one.
    const last = files[at + 1]?.begin.heard
    if (last !== undefined && last.revision <= revision) {
      compacted = Math.max(compacted, last.compacted)
      continue
    }
    await using handle = await store.open(name)
    for await (const piece of readPieces(handle, { file: `${store.name}/${name}`, end })) {
      for (const frame of piece.frames) {
        if (frame.kind !== frameKind.heard) continue
        const heard = heardIn(piece.bytes, frame)
        if (heard.revision <= revision) compacted = Math.max(compacted, heard.compacted)
      }
    }
  }
  return Math.min(compacted, revision)
}
