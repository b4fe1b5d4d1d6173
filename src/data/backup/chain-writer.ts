// writer.ts: the one who writes a backup: frames behind frames, and a new file when the last one is
// long enough or a snapshot is finished. The order is the safety argument: a file is synced before
// the next one says how much of it counts, and a snapshot before a file names it.
import type { Change } from '../../protocol/etcd/key-value-view.js'
import { type Chain, encodeSample, lastSegment } from './chain.js'
import { fileName, nextSequenceNumber, sequenceNumberOf } from './file-names.js'
import { encodeFrame, frameKind } from './frames.js'
import { encodeLeases } from './leases.js'
import { encodeRecord } from './records.js'
import {
  encodeSegmentHeader,
  type RevisionSample,
  type SegmentExtent,
  type SegmentHeader,
} from './segment-header.js'
import { type AppendOnlyFile, SecondWriterError, type Store } from './store.js'

/** Of the content of a frame, unless one record is larger. */
const maxFrameBytes = 1024 * 1024

/** The system says that it could not keep what it had taken: all since the last sync is lost. */
export class LostWritesError extends Error {
  override readonly name = 'LostWritesError'
}

export class ChainWriter {
  readonly #store: Store
  readonly #wall: () => number
  #nextSequenceNumber: number
  #file: AppendOnlyFile | undefined
  /** What counts: up to the last revision that is complete, and how much of that is synced. */
  #completeExtent: SegmentExtent | undefined
  #syncedExtent: SegmentExtent | undefined
  /** The last revision that was written, and how many records of it. */
  #lastWritten = { revision: 0, count: 0 }

  /** `wall` tells milliseconds since 1970. */
  constructor(store: Store, chain: Chain, wall: () => number) {
    this.#store = store
    this.#wall = wall
    this.#nextSequenceNumber = nextSequenceNumber(chain.stored)
    const last = lastSegment(chain)
    this.#completeExtent = last && { file: last.name, size: last.end, lastRevision: last.last }
  }

  /** Bytes in the file that is being written. */
  get size(): number {
    return this.#file?.size ?? 0
  }

  /** Of them, those that readers have. */
  get uploadedSize(): number {
    return this.#file?.uploadedSize ?? this.size
  }

  /** The last revision that was written as a whole. */
  get lastRevision(): number {
    return this.#completeExtent?.lastRevision ?? 0
  }

  /** Begins the next file, and gives the finished one. When it fails, everything is as it was. */
  async startSegment(header: Omit<SegmentHeader, 'previous'>): Promise<SegmentExtent | undefined> {
    const previous = await this.#finishSegment()
    const file = await this.create('changes')
    try {
      const content = encodeSegmentHeader(previous === undefined ? header : { ...header, previous })
      await file.append(encodeFrame(frameKind.header, this.#wall(), [content]))
      await file.sync()
    } catch (error) {
      await file.close()
      // Otherwise it is that of the other one.
      if (!(error instanceof SecondWriterError)) await this.#store.remove(file.name)
      throw error
    }
    await this.#file?.close()
    this.#file = file
    this.#syncedExtent = this.#completeExtent = {
      file: file.name,
      size: file.size,
      lastRevision: header.after,
    }
    this.#lastWritten = { revision: header.after, count: 0 }
    return previous
  }

  /** Makes the next file of the backup. Whoever asks for a snapshot file fills and closes it. */
  async create(kind: 'changes' | 'db'): Promise<AppendOnlyFile> {
    const name = fileName(this.#nextSequenceNumber, this.#wall(), kind)
    const isTaken = nextSequenceNumber(await this.#store.list()) > this.#nextSequenceNumber
    const file = isTaken ? undefined : await this.#store.create(name).catch(ignoreAlreadyExists)
    if (file === undefined) throw new SecondWriterError(this.#store.name)
    // In a bucket, an earlier follower may have named it.
    this.#nextSequenceNumber = 1 + (sequenceNumberOf(file.name) ?? this.#nextSequenceNumber)
    return file
  }

  /**
   * Changes in their order. With `isWhole` the last revision has no others. When it fails, nothing
   * of them counts, and the same may be tried again.
   */
  async append(changes: readonly Change[], { isComplete }: { isComplete: boolean }): Promise<void> {
    let { revision, count } = this.#lastWritten
    const time = this.#wall()
    const frames: Buffer[] = []
    let records: Buffer[] = []
    let size = 0
    for (const [index, change] of changes.entries()) {
      count = change.revision === revision ? count + 1 : 1
      revision = change.revision
      const record = encodeRecord(change, count - 1)
      records.push(...record)
      size += record.reduce((sum, { length }) => sum + length, 0)
      const next = changes[index + 1]
      if (next !== undefined && size < maxFrameBytes) continue
      const endsRevision = next === undefined ? isComplete : next.revision !== revision
      const kind = endsRevision ? frameKind.changes : frameKind.partialChanges
      // In one piece, because a checksum of many short ones takes several times as long.
      frames.push(...encodeFrame(kind, time, [Buffer.concat(records)]))
      records = []
      size = 0
    }
    await this.#openSegment.append([Buffer.concat(frames)])
    this.#lastWritten = { revision, count }
    if (isComplete) this.#markComplete(revision)
  }

  /** Not between the parts of a revision. */
  async appendSample({ time, ...sample }: RevisionSample): Promise<void> {
    await this.#openSegment.append(encodeFrame(frameKind.sample, time, [encodeSample(sample)]))
    this.#markComplete(this.lastRevision)
  }

  /** Not between the parts of a revision, either. */
  async appendLeases(ttls: ReadonlyMap<bigint, number>): Promise<void> {
    await this.#openSegment.append(
      encodeFrame(frameKind.leases, this.#wall(), [encodeLeases(ttls)]),
    )
    this.#markComplete(this.lastRevision)
  }

  /** Throws LostWritesError, and then goes on in another file behind what was synced before. */
  async sync(): Promise<void> {
    const [file, extent] = [this.#file, this.#completeExtent]
    if (file === undefined) return
    try {
      await file.sync()
      this.#syncedExtent = extent
    } catch (error) {
      this.#completeExtent = this.#syncedExtent
      this.#file = undefined
      await file.close()
      // A bucket has tried for long enough.
      if (this.#store.syncsAutomatically) throw error
      throw new LostWritesError(`cannot sync ${file.name}`, { cause: error })
    }
  }

  async close(): Promise<void> {
    await this.sync()
    await this.#file?.close()
    this.#file = undefined
  }

  get #openSegment(): AppendOnlyFile {
    if (this.#file === undefined) throw new Error('begin() comes first')
    return this.#file
  }

  #markComplete(last: number): void {
    const { name: file, size } = this.#openSegment
    this.#completeExtent = { file, size, lastRevision: last }
  }

  /** What counts of the last file, lastingly. */
  async #finishSegment(): Promise<SegmentExtent | undefined> {
    if (this.#file !== undefined) await this.sync()
    else if (this.#completeExtent !== undefined) {
      // A process that was killed may have left it to the system to write.
      await using handle = await this.#store.open(this.#completeExtent.file)
      await handle.sync()
    }
    return this.#completeExtent
  }
}

function ignoreAlreadyExists(error: NodeJS.ErrnoException): undefined {
  if (error.code === 'EEXIST') return undefined
  throw error
}
