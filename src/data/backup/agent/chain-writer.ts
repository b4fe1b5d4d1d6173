// `ChainWriter` writes the files of a backup: it appends frames (checksummed blocks of data) to the
// current segment (a file of changes), and creates new segments and snapshot files. Crash safety
// depends on the order of operations. A segment is synced before its valid size is recorded in the
// header of the next segment. Likewise, a snapshot is synced before a segment header refers to it.
import { OperatingError } from '../../../platform/operating-error.js'
import type { Change } from '../../../protocol/etcd/key-value-view.js'
import { type Chain, lastSegment } from '../chain/chain.js'
import { encodeFrame, frameKind } from '../format/frames.js'
import { encodeLeases } from '../format/leases.js'
import { encodeRecord } from '../format/records.js'
import { encodeSample } from '../format/samples.js'
import {
  encodeSegmentHeader,
  type RevisionSample,
  type SegmentExtent,
  type SegmentHeader,
} from '../format/segment-header.js'
import {
  fileKindOf,
  formatFileName,
  nextSequenceNumber,
  type StoredFile,
  sequenceNumberOf,
} from '../store/file-names.js'
import { type AppendOnlyFile, SecondWriterError, type Store } from '../store/store.js'
import { UploadedRevision } from './upload-progress.js'

/** The size at which a frame is closed. The frame's last record may take it past this size. */
const maxFrameBytes = 1024 * 1024

/**
 * Thrown when a sync fails, which means that everything written since the last successful sync may
 * be lost.
 */
export class LostWritesError extends OperatingError {
  readonly code = 'lostWrites'
}

type NewHeader = Omit<SegmentHeader, 'file' | 'previous'>

export class ChainWriter {
  readonly #store: Store
  readonly #wall: () => number
  #nextSequenceNumber: number
  #file: AppendOnlyFile | undefined
  /**
   * The extent (file name, valid size and last revision) of the current segment, up to its last
   * complete revision.
   */
  #completeExtent: SegmentExtent | undefined
  /** The value that `#completeExtent` had at the last successful sync. */
  #syncedExtent: SegmentExtent | undefined
  /** The last revision written, and the number of its records written so far. */
  #lastWritten = { revision: 0, count: 0 }
  /** The segments whose successor was deferred and is not stored yet, oldest first. */
  readonly #backlog: { readonly size: number; readonly stored: Promise<void> }[] = []
  /** After a failed `startSegment`, a bucket may have chosen the name of the next segment. */
  #hasFailedStart = false
  readonly #uploadedRevision = new UploadedRevision()

  /** `wall` returns milliseconds since the Unix epoch. */
  constructor(store: Store, chain: Chain, wall: () => number) {
    this.#store = store
    this.#wall = wall
    this.#nextSequenceNumber = nextSequenceNumber(chain.storedFiles)
    const last = lastSegment(chain)
    this.#completeExtent = last && {
      file: last.name,
      size: last.validSize,
      lastRevision: last.lastRevision,
      ...(last.lossAfter && { lostRevision: last.lossAfter.lastRevision }),
    }
  }

  /** The size of the current segment, in bytes. */
  get size(): number {
    return this.#file?.size ?? 0
  }

  /** The size of the earlier segments that `deferSegment` keeps in memory, in bytes. */
  get backlogSize(): number {
    return this.#backlog.reduce((sum, { size }) => sum + size, 0)
  }

  /** Settles when the deferred segments are stored. It is undefined if there are none. */
  get backlogStored(): Promise<void> | undefined {
    return this.#backlog.at(-1)?.stored
  }

  /** The number of bytes of the current segment that are visible to readers. */
  get uploadedSize(): number {
    return this.#file?.uploadedSize ?? this.size
  }

  /** The last revision that the store has confirmed, or undefined before the first segment. */
  get uploadedRevision(): number | undefined {
    return this.#uploadedRevision.value
  }

  /** The last revision that was written completely. */
  get lastRevision(): number {
    return this.#completeExtent?.lastRevision ?? 0
  }

  /**
   * Starts a new segment and returns the extent of the previous one, if there is any. If writing
   * the header fails, the new file is removed again.
   */
  async startSegment(header: NewHeader): Promise<SegmentExtent | undefined> {
    const time = this.#wall()
    this.#hasFailedStart = true
    const previous = await this.#finishSegment()
    const file = await this.createFile('changes')
    try {
      await appendHeader(file, { ...header, ...(previous && { previous }) }, time)
      await file.sync()
    } catch (error) {
      await file.close()
      // After a SecondWriterError the file belongs to the other writer.
      if (!(error instanceof SecondWriterError)) await this.#store.remove(file.name)
      throw error
    }
    await this.#file?.close()
    this.#syncedExtent = this.#continueIn(file, header)
    this.#hasFailedStart = false
    return previous
  }

  /**
   * Starts a new segment without waiting for the store, or returns false if that is not possible.
   * `onStored` receives the extent of the previous segment. A failure surfaces at a later write.
   */
  async deferSegment(
    header: NewHeader,
    onStored: (previous: SegmentExtent) => void,
  ): Promise<boolean> {
    const previousFile = this.#file
    const previous = this.#completeExtent
    if (previousFile === undefined || previous === undefined || this.#hasFailedStart) return false
    const time = this.#wall()
    const name = formatFileName(this.#nextSequenceNumber, time, 'changes')
    const file = this.#store.createDeferred?.(name)
    if (file === undefined) return false
    this.#nextSequenceNumber++
    await appendHeader(file, { ...header, previous }, time)
    const extent = this.#continueIn(file, header)
    const stored = file.sync().then(async () => {
      this.#backlog.shift()
      this.#syncedExtent = extent
      onStored(previous)
      await previousFile.close()
    })
    stored.catch(() => {})
    this.#backlog.push({ size: previous.size, stored })
    return true
  }

  /** Makes `file`, which has only its header, the current segment, and returns its extent. */
  #continueIn(file: AppendOnlyFile, { after }: NewHeader): SegmentExtent {
    this.#file = file
    this.#completeExtent = { file: file.name, size: file.size, lastRevision: after }
    this.#lastWritten = { revision: after, count: 0 }
    this.#uploadedRevision.add(file, after)
    return this.#completeExtent
  }

  /** Creates the next file of the backup. For a snapshot, the caller fills and closes the file. */
  async createFile(kind: 'changes' | 'db'): Promise<AppendOnlyFile> {
    const name = formatFileName(this.#nextSequenceNumber, this.#wall(), kind)
    this.checkIsOnlyWriter(await this.#store.list())
    const file = await this.#store.create(name).catch(ignoreAlreadyExists)
    if (file === undefined) throw new SecondWriterError(this.#store.name)
    // Continue from the number of the file that was actually created. In a bucket, that number can
    // differ from the requested one, because an earlier backup agent may already have chosen the
    // name of the next segment.
    this.#nextSequenceNumber = 1 + (sequenceNumberOf(file.name) ?? this.#nextSequenceNumber)
    return file
  }

  /** Throws SecondWriterError if `files`, a recent listing, has a file of a later writer. */
  checkIsOnlyWriter(files: readonly StoredFile[]): void {
    const isTaken = nextSequenceNumber(files) > this.#nextSequenceNumber
    // Two writers that create a segment at the same time can give it the same number. Readers
    // continue with the one whose name sorts last.
    const lastName = files.findLast(({ name }) => fileKindOf(name) === 'changes')?.name ?? ''
    const isSuperseded = this.#file !== undefined && lastName > this.#file.name
    if (isTaken || isSuperseded) throw new SecondWriterError(this.#store.name)
  }

  /**
   * Appends changes in order. `isComplete` means that the last revision has no further changes.
   * After a failure none of the changes count as written, and the call may be retried.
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
      // Concatenate first, because checksumming many small buffers takes several times as long.
      frames.push(...encodeFrame(kind, time, [Buffer.concat(records)]))
      records = []
      size = 0
    }
    await this.#openSegment.append([Buffer.concat(frames)])
    this.#lastWritten = { revision, count }
    if (!isComplete) return
    this.#markComplete(revision)
    this.#uploadedRevision.add(this.#openSegment, revision)
  }

  /** Appends a revision sample. It must not be called while a revision is incomplete. */
  async appendSample({ time, ...sample }: RevisionSample): Promise<void> {
    await this.#openSegment.append(encodeFrame(frameKind.sample, time, [encodeSample(sample)]))
    this.#markComplete(this.lastRevision)
  }

  /** Appends lease TTLs. It must not be called while a revision is incomplete. */
  async appendLeases(ttls: ReadonlyMap<bigint, number>): Promise<void> {
    await this.#openSegment.append(
      encodeFrame(frameKind.leases, this.#wall(), [encodeLeases(ttls)]),
    )
    this.#markComplete(this.lastRevision)
  }

  /**
   * Syncs the current segment. After a LostWritesError, writing must resume in a new segment from
   * the last synced revision.
   */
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
      // `SegmentUploader` has already retried the upload, so an error from a bucket is final.
      if (this.#store.uploadIntervalMs !== undefined) throw error
      throw new LostWritesError(`cannot sync ${file.name}`, { cause: error })
    }
  }

  async close(): Promise<void> {
    await this.sync()
    await this.#file?.close()
    this.#file = undefined
  }

  get #openSegment(): AppendOnlyFile {
    if (this.#file === undefined)
      throw new Error('internal error: startSegment() must be called first')
    return this.#file
  }

  #markComplete(last: number): void {
    const { name: file, size } = this.#openSegment
    this.#completeExtent = { file, size, lastRevision: last }
  }

  /** Makes the last segment durable and returns its valid extent. */
  async #finishSegment(): Promise<SegmentExtent | undefined> {
    if (this.#file !== undefined) await this.sync()
    else if (this.#completeExtent !== undefined) {
      // A killed process may have left unsynced data in the page cache.
      await using handle = await this.#store.open(this.#completeExtent.file)
      await handle.sync()
    }
    return this.#completeExtent
  }
}

function appendHeader(file: AppendOnlyFile, header: SegmentHeader, time: number): Promise<void> {
  const content = encodeSegmentHeader({ ...header, file: file.name })
  return file.append(encodeFrame(frameKind.header, time, [content]))
}

function ignoreAlreadyExists(error: NodeJS.ErrnoException): undefined {
  if (error.code === 'EEXIST') return undefined
  throw error
}
