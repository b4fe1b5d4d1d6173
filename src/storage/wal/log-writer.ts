// log-writer.ts: appends to a log, and moves on to the next segment when one is full.
//
// All saves go through one queue. While one write and its sync are under way the next saves
// gather, and then share one write and one sync: the more callers wait, the fewer syncs each
// one costs. A save is answered when its bytes are on disk, never before.
//
//     frames      what the next write will hold, encoded when the write begins
//     end         file offset behind the last record that was written; zeros follow
//     filled      up to here the zeros are written, not just a hole in the file
//     held        a state that nobody needs on disk yet (only the commit index moved); it goes
//                 out with the next write
//
// A failed write for lack of space is undone: the file is cut back to `end` and that is synced,
// so that no half record of the failed write can mix with what is written there next. After any
// other failure nobody knows what is on disk (a sync that failed once may succeed when it is
// repeated, and the data be gone), so the log is broken and refuses everything.
import assert from 'node:assert/strict'
import type { FileHandle } from '../../platform/files.js'
import { isDiskFullError } from '../../platform/system-error.js'
import type { ConfState, Entry, HardState } from '../../protocol/etcd/gen/raft.js'
import { NoSpaceError, WalBrokenError } from '../errors.js'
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
  /** Index of the last entry that is in the log, 0 when there is none. */
  readonly lastIndex: number
  /** Since it was opened; undefined where nothing goes to a disk. */
  readonly bytesWritten?: number | undefined
  /**
   * Appends entries, then the state. With `sync` it resolves when they are on disk, and so is
   * all that was saved before. Calls made while a sync is under way share the next one.
   * Without `sync` the records may stay in memory until the next synced call or close().
   * Rejects with NoSpaceError: nothing of this call, nor of calls behind it, is in the log, and
   * they may be repeated. Rejects with WalBrokenError: whether this call is on disk is unknown,
   * and the log takes no more.
   */
  save(state: HardState | undefined, entries: readonly Entry[], sync: boolean): Promise<void>
  /** Notes, durably, that the state after `index` is kept in a snapshot. The .snap file first. */
  saveSnapshot(snapshot: SnapshotPosition & { confState?: ConfState }): Promise<void>
  /** Deletes whole segments that a reader starting at snapshot `index` does not need. */
  release(index: number): Promise<void>
  /** Writes and syncs what is pending, then closes the file. */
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

/** One call that waits for its records to be written. */
interface PendingSave {
  state?: HardState
  entries: readonly Entry[]
  snapshot?: SnapshotPosition & { confState?: ConfState }
  sync: boolean
  resolve(): void
  reject(error: Error): void
}

/** A write may take more than this only when a single save is larger. */
const batchBytesMax = 8 * 1024 * 1024

/**
 * Over zeros that are on disk a sync takes less than half the time it takes in a hole of the file,
 * where the file system has to note, safely as well, which blocks now belong to it.
 */
const zeroFillBytes = 512 * 1024
const zeros = Buffer.alloc(zeroFillBytes)

/** Like etcd's --max-wals: older segments than that go once nobody can need them. */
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
  lastIndex: number
  #state: HardState
  #deferredState: HardState | undefined
  #queue: PendingSave[] = []
  /** Last index once the queue is written. Invariant: what is queued is contiguous. */
  #queuedIndex: number
  bytesWritten = 0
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
    this.lastIndex = deps.lastIndex ?? 0
    this.#queuedIndex = this.lastIndex
    this.#state = deps.state ?? emptyState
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
    // The last segment that begins before `index` holds its entry; a reader starts there.
    const firstNeeded = this.#segments.findLastIndex((segment) => segment.index < index)
    const removableCount = Math.min(firstNeeded, this.#segments.length - segmentsKept)
    if (removableCount <= 0) return
    for (const { name } of this.#segments.splice(0, removableCount)) {
      await this.#options.files.remove(`${this.#dir}/${name}`)
      // One at a time: a crash must not leave a gap, which a reader would take for damage.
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
      // Nobody waits for these records: whoever does was told by the call that saved them.
      this.#options.log.warn('closing WAL with its last state unsaved', { error: String(error) })
    }
    await this.#flushLoop
    await this.#handle.close()
  }

  #assertUsable(): void {
    if (this.#brokenError !== undefined) throw this.#brokenError
    if (this.#closing !== undefined) throw new Error(`wal ${this.#dir} is closed`)
  }

  #enqueue(save: Omit<PendingSave, 'resolve' | 'reject'>): Promise<void> {
    return new Promise((resolve, reject) => {
      this.#queue.push({ ...save, resolve, reject })
      this.#flushLoop ??= this.#flushQueue()
    })
  }

  async #flushQueue(): Promise<void> {
    // Saves of the same turn go out together.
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
      if (this.#endOffset + frames.length > this.#zeroFilledEnd)
        await this.#zeroFill(this.#endOffset + frames.length)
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
    this.bytesWritten += frames.length
    frames.clear()
    this.#state =
      batch.findLast(({ state }) => state !== undefined)?.state ?? deferredState ?? this.#state
    if (this.#deferredState === deferredState) this.#deferredState = undefined
    this.lastIndex = batch.reduce(lastIndexAfterSave, this.lastIndex)
    for (const save of batch) save.resolve()
    if (this.#endOffset >= this.#segmentBytes) await this.#cutSegment()
  }

  /** Writes zeros from `end` on, for the next writes to go over. */
  async #zeroFill(end: number): Promise<void> {
    const size = Math.min(zeroFillBytes, this.#segmentBytes - end)
    this.#zeroFilledEnd = end + size
    if (size <= 0) return
    try {
      await this.#handle.write([zeros.subarray(0, size)], end)
    } catch (error) {
      // The little that is left is for records.
      if (!isDiskFullError(error)) throw error
      this.#zeroFilledEnd = Number.POSITIVE_INFINITY
    }
  }

  /** Moves saves from the queue into the frames. */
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
      return this.#markBroken('undo of a write', undoError, batch)
    }
    const file = `${this.#dir}/${this.#segments.at(-1)?.name}`
    const failure = new NoSpaceError(`wal ${file} at ${this.#endOffset}: no space left on device`, {
      cause: error,
    })
    // What is queued behind builds on what could not be written.
    this.#rejectAll(batch, failure)
  }

  #markBroken(action: string, cause: unknown, batch: readonly PendingSave[] = []): void {
    const reason = cause instanceof Error ? cause.message : String(cause)
    this.#brokenError = new WalBrokenError(
      `wal ${this.#dir} takes no more writes, its last ${action} failed: ${reason}`,
      { cause },
    )
    this.#options.log.error('WAL failed', { dir: this.#dir, action, error: reason })
    this.#rejectAll(batch, this.#brokenError)
  }

  #rejectAll(batch: readonly PendingSave[], error: Error): void {
    const saves = [...batch, ...this.#queue]
    this.#queue = []
    this.#queuedIndex = this.lastIndex
    for (const save of saves) save.reject(error)
  }

  /** Ends the segment and begins the next one. Without space for that it goes on in this one. */
  async #cutSegment(): Promise<void> {
    const { files, log } = this.#options
    const crcBefore = this.#frames.crc
    const next = describeSegment((this.#segments.at(-1)?.sequence ?? 0) + 1, this.lastIndex + 1)
    const tempFile = `${this.#dir}/${tempSegmentName}`
    let handle: FileHandle | undefined
    try {
      handle = await this.#createSegment(tempFile)
    } catch (error) {
      this.#frames.clear(crcBefore)
      if (!isDiskFullError(error)) return this.#markBroken('new segment', error)
      log.warn('no space for a new WAL segment', { dir: this.#dir, name: next.name })
      return
    }
    try {
      await this.#handle.truncate(this.#endOffset)
      await this.#handle.sync()
      await files.rename(tempFile, `${this.#dir}/${next.name}`)
      await files.syncDir(this.#dir)
    } catch (error) {
      await handle.close()
      return this.#markBroken('change of segments', error)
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

  /** A file with the head of a segment: the checksum so far, whose log it is, and its state. */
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
