// `LogWriter` appends records to the write-ahead log (WAL) and starts a new segment file when the
// current one is full.
//
// All writes go through one queue. Saves that arrive during a write or sync accumulate and then
// share one write and one sync (group commit), so the cost per save falls as concurrency rises. A
// synced save resolves only after its bytes are on disk. The main fields are:
//
//     #frames          the records of the next write, encoded when that write starts
//     #endOffset       the file offset just past the last written record; zeros follow
//     #zeroFilledEnd   the offset up to which those zeros are written, not a hole in the file
//     #deferredState   a hard state that need not be durable yet, because only the commit index
//                      changed; it is included in the next write
//
// A write that fails because the disk is full is undone: the file is truncated to `#endOffset` and
// synced, so that a partial record cannot mix with the next write. After any other failure the
// contents of the disk are unknown (a failed sync may succeed on retry even though the data is
// lost), so the WAL is marked as broken and rejects all further operations except `close()`.
import assert from 'node:assert/strict'
import { errorMessage } from '../../platform/error-message.js'
import type { FileHandle } from '../../platform/files/files.js'
import { GeneralError } from '../../platform/operating-error.js'
import { isDiskFullError } from '../../platform/system-error.js'
import type { ConfState, Entry, HardState } from '../../protocol/etcd/gen/raft.js'
import { DataDirLostError, NoSpaceError, WalBrokenError } from '../errors.js'
import { RecordWriter, type SnapshotPosition, type WalMetadata } from './record.js'
import {
  defaultSegmentBytes,
  describeSegment,
  type Segment,
  tempSegmentName,
  type WalOptions,
  zeroTail,
} from './segment.js'

export interface Wal {
  /** The index of the last entry in the log, or 0 if there is none. */
  readonly lastIndex: number
  /**
   * The number of bytes written since the WAL was opened, or undefined for a WAL that is not on
   * disk.
   */
  readonly bytesWritten?: number | undefined
  /**
   * Appends the entries, followed by the hard state. With `sync`, it resolves once they and all
   * earlier saves are on disk; calls made during a sync share the next one. Without `sync`, the
   * records may stay in memory until the next synced call or `close()`.
   *
   * If it rejects with NoSpaceError, nothing from this call or from the calls queued after it is in
   * the log, and they can be retried. If it rejects with WalBrokenError, the records may or may not
   * be on disk, and the WAL accepts no more writes.
   */
  save(state: HardState | undefined, entries: readonly Entry[], sync: boolean): Promise<void>
  /**
   * Durably records that a snapshot covers the log up to `snapshot.index`. Write the .snap file
   * before calling this.
   */
  saveSnapshot(snapshot: SnapshotPosition & { confState?: ConfState }): Promise<void>
  /**
   * Deletes the segments that are not needed to replay the log from the snapshot at `index`, but
   * keeps at least the newest `segmentsKept`. It deletes nothing while the synced commit index is
   * below `index`, because a reader ignores such a snapshot.
   */
  release(index: number): Promise<void>
  /** Writes and syncs any pending records, then closes the file. */
  close(): Promise<void>
}

interface LogWriterDeps {
  dir: string
  options: WalOptions
  metadata: WalMetadata
  segments: Segment[]
  handle: FileHandle
  end: { offset: number; crc: number }
  lastIndex?: number
  state?: HardState
}

/** A queued call that is waiting for its records to be written. */
interface PendingSave {
  state?: HardState
  entries: readonly Entry[]
  snapshot?: SnapshotPosition & { confState?: ConfState }
  sync: boolean
  resolve(): void
  reject(error: Error): void
}

/** The size at which a batch stops taking more saves. A single large save can exceed it. */
const batchBytesMax = 8 * 1024 * 1024

/**
 * The number of zero bytes to write ahead of the records. A segment is a sparse file, and writing
 * zeros allocates its blocks in advance. A sync of records in allocated blocks takes less than half
 * as long, because the file system does not also have to durably record new blocks.
 */
const zeroFillBytes = 512 * 1024
const zeros = Buffer.alloc(zeroFillBytes)

/**
 * No zeros follow a batch of this size or more. Further such batches would use them up after a few
 * syncs, so writing everything twice would cost more than it saves.
 */
const largeBatchBytes = zeroFillBytes / 4

/**
 * The number of segments to keep, like etcd's --max-wals. Older segments are deleted once they are
 * no longer needed.
 */
const segmentsKept = 5

const emptyState: HardState = { term: 0, vote: 0n, commit: 0 }

export class LogWriter implements Wal {
  readonly #dir: string
  readonly #options: WalOptions
  readonly #segmentBytes: number
  readonly #metadata: WalMetadata
  readonly #segments: Segment[]
  readonly #frames: RecordWriter
  #handle: FileHandle
  #endOffset: number
  #zeroFilledEnd = 0
  #lastIndex: number
  #state: HardState
  #deferredState: HardState | undefined
  #syncedCommit = 0
  #queue: PendingSave[] = []
  /**
   * The index that will be the last one once the queue has been written. Invariant: the queued
   * entries are contiguous.
   */
  #queuedIndex: number
  #bytesWritten = 0
  #hasUnsyncedWrites = false
  #flushLoop: Promise<void> | undefined
  #closing: Promise<void> | undefined
  #brokenError: WalBrokenError | undefined

  constructor(deps: LogWriterDeps) {
    this.#dir = deps.dir
    this.#options = deps.options
    this.#segmentBytes = deps.options.segmentBytes ?? defaultSegmentBytes
    this.#metadata = deps.metadata
    this.#segments = [...deps.segments]
    this.#handle = deps.handle
    this.#endOffset = deps.end.offset
    this.#frames = new RecordWriter(deps.end.crc)
    this.#lastIndex = deps.lastIndex ?? 0
    this.#queuedIndex = this.#lastIndex
    this.#state = deps.state ?? emptyState
  }

  get lastIndex(): number {
    return this.#lastIndex
  }

  get bytesWritten(): number {
    return this.#bytesWritten
  }

  async save(
    state: HardState | undefined,
    entries: readonly Entry[],
    sync: boolean,
  ): Promise<void> {
    this.#assertUsable()
    const stateToSave = state === undefined || isEmptyState(state) ? undefined : state
    if (entries.length === 0) {
      if (stateToSave === undefined) return
      if (!sync && this.#queue.length === 0) {
        this.#deferredState = stateToSave
        return
      }
    }
    this.#queuedIndex = lastIndexAfterAppend(entries, this.#queuedIndex)
    await this.#enqueue({ ...(stateToSave && { state: stateToSave }), entries, sync })
  }

  async saveSnapshot(snapshot: SnapshotPosition & { confState?: ConfState }): Promise<void> {
    this.#assertUsable()
    this.#queuedIndex = Math.max(this.#queuedIndex, snapshot.index)
    await this.#enqueue({ entries: [], snapshot, sync: true })
  }

  async release(index: number): Promise<void> {
    this.#assertUsable()
    // A power failure can lose a commit index that the database has already reached. The member
    // then starts with a state that is ahead of its commit index, and may take a snapshot of it.
    if (index > this.#syncedCommit) return
    // Keep the last segment that begins before `index`, because replaying the log from the snapshot
    // at `index` starts in that segment.
    const firstNeeded = this.#segments.findLastIndex((segment) => segment.firstIndex < index)
    const removableCount = Math.min(firstNeeded, this.#segments.length - segmentsKept)
    if (removableCount <= 0) return
    for (const { name } of this.#segments.splice(0, removableCount)) {
      await this.#options.files.remove(`${this.#dir}/${name}`)
      // Sync after each removal, so that a crash cannot leave a gap in the sequence, which a reader
      // would treat as corruption.
      await this.#options.files.syncDir(this.#dir)
      this.#options.log.info('purged', { path: `${this.#dir}/${name}` })
    }
  }

  close(): Promise<void> {
    this.#closing ??= this.#flushAndClose()
    return this.#closing
  }

  async #flushAndClose(): Promise<void> {
    try {
      if (this.#deferredState !== undefined || this.#hasUnsyncedWrites) {
        if (this.#brokenError === undefined) await this.#enqueue({ entries: [], sync: true })
      }
    } catch (error) {
      // Only log the failure. No caller is waiting for these records, because a synced save reports
      // its own errors.
      if (!this.#isDirectoryLost)
        this.#options.log.warn('closing the WAL although its last records could not be saved', {
          error: String(error),
        })
    }
    await this.#flushLoop
    await this.#handle.close()
  }

  /** `DirGuard` has logged this cause already. */
  get #isDirectoryLost(): boolean {
    return this.#brokenError?.cause instanceof DataDirLostError
  }

  #assertUsable(): void {
    if (this.#brokenError !== undefined) throw this.#brokenError
    if (this.#closing !== undefined) throw new GeneralError(`wal ${this.#dir} is closed`)
  }

  #enqueue(save: Omit<PendingSave, 'resolve' | 'reject'>): Promise<void> {
    return new Promise((resolve, reject) => {
      this.#queue.push({ ...save, resolve, reject })
      this.#flushLoop ??= this.#flushQueue()
    })
  }

  async #flushQueue(): Promise<void> {
    // Yield once, so that saves made in the same tick are written together.
    await undefined
    try {
      while (this.#queue.length > 0) await this.#writeBatch()
    } catch (error) {
      this.#markBroken('append', error)
    }
    this.#flushLoop = undefined
  }

  async #writeBatch(): Promise<void> {
    const frames = this.#frames
    const crcBefore = frames.crc
    const deferredState = this.#deferredState
    if (deferredState !== undefined) frames.addState(deferredState)
    const batch = this.#encodeBatch()
    const sync = batch.some((save) => save.sync)
    try {
      await this.#handle.write([frames.bytes], this.#endOffset)
      const end = this.#endOffset + frames.length
      if (end > this.#zeroFilledEnd && frames.length < largeBatchBytes) await this.#zeroFill(end)
    } catch (error) {
      frames.clear(crcBefore)
      return this.#handleWriteError(error, batch)
    }
    try {
      if (sync) await this.#handle.sync()
    } catch (error) {
      return this.#markBroken('sync', error, batch)
    }
    this.#hasUnsyncedWrites = !sync
    this.#endOffset += frames.length
    this.#options.onAppended?.(this.#endOffset)
    this.#bytesWritten += frames.length
    frames.clear()
    this.#state =
      batch.findLast(({ state }) => state !== undefined)?.state ?? deferredState ?? this.#state
    if (sync) this.#syncedCommit = this.#state.commit
    if (this.#deferredState === deferredState) this.#deferredState = undefined
    this.#lastIndex = batch.reduce(lastIndexAfterSave, this.#lastIndex)
    for (const save of batch) save.resolve()
    if (this.#endOffset >= this.#segmentBytes) await this.#cutSegment()
  }

  /** Writes zeros starting at `end`, so that the next writes overwrite allocated blocks. */
  async #zeroFill(end: number): Promise<void> {
    const size = Math.min(zeroFillBytes, this.#segmentBytes - end)
    this.#zeroFilledEnd = end + size
    if (size <= 0) return
    try {
      await this.#handle.write([zeros.subarray(0, size)], end)
    } catch (error) {
      // If the disk is nearly full, stop writing zeros and leave the remaining space for records.
      if (!isDiskFullError(error)) throw error
      this.#zeroFilledEnd = Number.POSITIVE_INFINITY
    }
  }

  /** Removes a batch of saves from the queue and encodes them into `#frames`. */
  #encodeBatch(): PendingSave[] {
    const frames = this.#frames
    let count = 0
    for (const { state, entries, snapshot } of this.#queue) {
      if (count > 0 && frames.length > batchBytesMax) break
      for (const entry of entries) frames.addEntry(entry)
      if (state !== undefined) frames.addState(state)
      if (snapshot !== undefined) frames.addSnapshot(snapshot)
      count++
    }
    return this.#queue.splice(0, count)
  }

  async #handleWriteError(error: unknown, batch: readonly PendingSave[]): Promise<void> {
    if (!isDiskFullError(error)) return this.#markBroken('write', error, batch)
    try {
      await zeroTail(this.#handle, this.#endOffset, 0)
      this.#zeroFilledEnd = this.#endOffset
      this.#hasUnsyncedWrites = false
    } catch (undoError) {
      return this.#markBroken('rollback of a write', undoError, batch)
    }
    const file = `${this.#dir}/${this.#segments.at(-1)?.name}`
    const failure = new NoSpaceError(`wal ${file} at ${this.#endOffset}: no space left on device`, {
      cause: error,
    })
    // The queued saves depend on the records that could not be written, so they fail too.
    this.#rejectAll(batch, failure)
  }

  #markBroken(action: string, cause: unknown, batch: readonly PendingSave[] = []): void {
    const reason = errorMessage(cause)
    this.#brokenError = new WalBrokenError(
      `wal ${this.#dir} accepts no more writes, because its last ${action} failed: ${reason}`,
      { cause },
    )
    if (!this.#isDirectoryLost)
      this.#options.log.error('WAL failed', { dir: this.#dir, action, error: reason })
    this.#rejectAll(batch, this.#brokenError)
  }

  #rejectAll(batch: readonly PendingSave[], error: Error): void {
    const saves = [...batch, ...this.#queue]
    this.#queue = []
    this.#queuedIndex = this.#lastIndex
    for (const save of saves) save.reject(error)
  }

  /**
   * Closes the current segment and starts the next one. If the disk is too full for a new segment,
   * writing continues in the current one.
   */
  async #cutSegment(): Promise<void> {
    const { files, log } = this.#options
    const crcBefore = this.#frames.crc
    const next = describeSegment((this.#segments.at(-1)?.sequence ?? 0) + 1, this.#lastIndex + 1)
    const tempFile = `${this.#dir}/${tempSegmentName}`
    let handle: FileHandle | undefined
    try {
      handle = await this.#createSegment(tempFile)
    } catch (error) {
      this.#frames.clear(crcBefore)
      if (!isDiskFullError(error)) return this.#markBroken('segment creation', error)
      log.warn('no space for a new WAL segment', { dir: this.#dir, name: next.name })
      return
    }
    try {
      await this.#handle.truncate(this.#endOffset)
      await this.#handle.sync()
      await files.rename(tempFile, `${this.#dir}/${next.name}`)
      await this.#options.onSegmentOpened?.(`${this.#dir}/${next.name}`, handle)
      await files.syncDir(this.#dir)
    } catch (error) {
      await handle.close()
      return this.#markBroken('segment switch', error)
    }
    const previousHandle = this.#handle
    this.#handle = handle
    await previousHandle.close()
    this.#endOffset = this.#frames.length
    this.#zeroFilledEnd = this.#endOffset
    this.#frames.clear()
    this.#segments.push(next)
    this.#hasUnsyncedWrites = false
    log.info('created a new WAL segment', { path: `${this.#dir}/${next.name}` })
  }

  /**
   * Creates a segment file with its initial records: the running checksum, the metadata and the
   * hard state.
   */
  async #createSegment(file: string): Promise<FileHandle> {
    const { files } = this.#options
    await files.remove(file)
    const handle = await files.open(file, 'create')
    try {
      this.#frames.addChecksum()
      this.#frames.addMetadata(this.#metadata)
      if (!isEmptyState(this.#state)) this.#frames.addState(this.#state)
      await handle.truncate(this.#segmentBytes)
      await handle.write([this.#frames.bytes], 0)
      await handle.sync()
      return handle
    } catch (error) {
      await handle.close()
      throw error
    }
  }
}

function lastIndexAfterAppend(entries: readonly Entry[], lastIndex: number): number {
  const first = entries[0]
  if (first === undefined) return lastIndex
  let last = first.Index >= 1 && first.Index <= lastIndex + 1 ? first.Index - 1 : lastIndex
  for (const { Index } of entries) {
    if (Index !== last + 1) assert.fail(`entry ${Index} does not follow entry ${last}`)
    last = Index
  }
  return last
}

const lastIndexAfterSave = (lastIndex: number, { entries, snapshot }: PendingSave): number =>
  Math.max(entries.at(-1)?.Index ?? lastIndex, snapshot?.index ?? 0)

const isEmptyState = ({ term, vote, commit }: HardState): boolean =>
  term === 0 && vote === 0n && commit === 0
