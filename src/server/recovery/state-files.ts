// `StateFiles` writes the state of a member to the database file (db) and to .snap files. It uses
// the following order, so that a crash between any two steps leaves a directory that can be opened:
//
//     db → .snap file → snapshot record in the WAL → old WAL segments are released
//
// `appendDatabase` adds new records to the end of db, which takes time in proportion to the new
// data and not to the size of the file. When most of db is obsolete, or db cannot be appended to, a
// complete new file is written and replaces it.
//
// Appending never removes compacted records from db. It only stores the compaction revision in db,
// marked as scheduled. The next server that opens db, whether tsctl or etcd, then executes that
// compaction.

import assert from 'node:assert'
import type { Files } from '../../platform/files/files.js'
import type { Log } from '../../platform/log.js'
import { OperatingError } from '../../platform/operating-error.js'
import type { Clock } from '../../platform/time/clock.js'
import { appendDatabase } from '../../storage/bbolt/append.js'
import { openDatabase } from '../../storage/bbolt/reader.js'
import { planDatabase, saveDatabase, type WriteOptions } from '../../storage/bbolt/writer.js'
import { CorruptionError, DirInUseError } from '../../storage/errors.js'
import { isDatabaseVisiblyLocked } from '../../storage/etcd-lock.js'
import { decodeRevision, metaKey } from '../../storage/schema.js'
import { purgeSnapFiles, writeSnapFile } from '../../storage/snap-file.js'
import type { Wal } from '../../storage/wal/open.js'
import type { MemberStats } from '../metrics/member-stats.js'
import type { Platform } from '../platform.js'
import {
  captureBuckets,
  type LogPosition,
  type MemberState,
  type SavedRevisions,
  toSnapTree,
} from './checkpoint.js'
import type { RecoveredMember } from './recover.js'

export interface StateFilesDeps {
  state: MemberState
  /** The directory that holds db and the .snap files. */
  snapDir: string
  wal: Wal
  files: Files
  clock: Clock
  logger: Log
  stats: Pick<MemberStats, 'timed' | 'databaseSaves' | 'snapFileSaves'>
  /** Returns the position of the last applied entry. */
  position(): LogPosition
}

/** The Raft indexes of the last entries that the database and the newest .snap file reflect. */
export interface SavedIndexes {
  database: number
  snapshot: number
}

interface SaveOptions extends Pick<WriteOptions, 'pause' | 'syncBytes'> {
  /** If true, a .snap file is also written, and the WAL before it is released. */
  isSnapshot: boolean
  /**
   * Whether a large database may be rewritten. If this is false and a rewrite is necessary, the
   * save throws `TooLongError`.
   */
  mayRewrite: boolean
  /** Makes the save release the records that it has captured, and fail if it still needs them. */
  signal: AbortSignal
}

interface SavedFile extends SavedRevisions {
  readonly sizeBytes: number
}

/** A save would take longer than the available time. */
export class TooLongError extends OperatingError {
  readonly code = 'saveTooSlow'
}

/**
 * The database file is rewritten when it exceeds twice the size of its live data by more than this.
 * The margin keeps small files from being rewritten constantly.
 */
const toleratedWasteBytes = 1024 * 1024

/** A database up to this size can be rewritten almost instantly. */
const smallDatabaseBytes = 4 * 1024 * 1024

/** The bytes that an item takes in a leaf page in addition to its key and value. */
const itemOverheadBytes = 16

export class StateFiles {
  readonly #deps: StateFilesDeps
  #savedIndexes: SavedIndexes
  /** What the database file contains, or undefined if that must be read from the file. */
  #savedFile: SavedFile | undefined
  /** True if the file appears to be damaged or replaced, in which case it is not appended to. */
  #isDamaged = false

  constructor(deps: StateFilesDeps, index: SavedIndexes) {
    this.#deps = deps
    this.#savedIndexes = index
  }

  get savedIndexes(): SavedIndexes {
    return this.#savedIndexes
  }

  /** Records that a snapshot from the leader at `index` has replaced all files. */
  jumpTo(index: number): void {
    this.#savedIndexes = { database: index, snapshot: index }
    this.#savedFile = undefined
    this.#isDamaged = false
  }

  /** Returns whether the database file is known to contain the records of `revision`. */
  hasRevision(revision: number): boolean {
    return this.#savedFile !== undefined && this.#savedFile.revision >= revision
  }

  /** Whether the whole database can be rewritten almost instantly. */
  get isSmall(): boolean {
    return this.#estimatedSizeBytes <= smallDatabaseBytes
  }

  /** Whether the next save rewrites the whole file, if it is allowed to. */
  get needsRewrite(): boolean {
    if (this.#savedFile === undefined) return this.#isDamaged
    return (
      !this.#canAppend ||
      this.#savedFile.sizeBytes > 2 * this.#estimatedSizeBytes + toleratedWasteBytes
    )
  }

  /**
   * Whether the file can be appended to. That is impossible once a compaction has removed records
   * from memory that the file does not have yet.
   */
  get #canAppend(): boolean {
    const { finishedCompactRevision } = this.#deps.state.store
    return !this.#isDamaged && this.hasRevision(finishedCompactRevision)
  }

  /** The approximate size of the database after a rewrite. */
  get #estimatedSizeBytes(): number {
    const { sizeBytes, recordCount } = this.#deps.state.store
    return sizeBytes + itemOverheadBytes * recordCount
  }

  /**
   * Saves the current state to the files.
   * @throws if a write fails; DirInUseError while another program has db open for writing
   */
  async save({ isSnapshot, ...options }: SaveOptions): Promise<void> {
    const { state, clock, logger } = this.#deps
    const startedMs = clock.now()
    await this.#checkNoOtherWriter()
    if (!this.#isDamaged) await this.#inspectFile()
    // Capture the position, the members and (in `#saveDatabase`) the buckets without an `await` in
    // between, so that they describe the same state.
    const position = this.#deps.position()
    const confState = state.membership.confState()
    const tree = toSnapTree(state.membership)
    if (position.index > this.#savedIndexes.database || this.#isDamaged) {
      await this.#saveDatabase(position, options)
      this.#savedIndexes = { ...this.#savedIndexes, database: position.index }
    }
    if (!isSnapshot) return
    await this.#saveSnapshot({ ...position, confState, tree })
    logger.info('saved snapshot', {
      'snapshot-index': position.index,
      'db-size': this.#savedFile?.sizeBytes,
      took: `${Math.round(clock.now() - startedMs)}ms`,
    })
  }

  /**
   * A starting etcd opens db before the WAL. It would overwrite pages that are appended meanwhile,
   * and continue on the deleted file after a rewrite.
   */
  async #checkNoOtherWriter(): Promise<void> {
    const file = `${this.#deps.snapDir}/db`
    if (!(await isDatabaseVisiblyLocked(file, this.#deps.files).catch(() => false))) return
    throw new DirInUseError(`${file} is locked by another process`, undefined)
  }

  /** Appending to a file that another program has replaced would leave a gap in its records. */
  async #inspectFile(): Promise<void> {
    try {
      const found = await readSavedFile(`${this.#deps.snapDir}/db`, this.#deps.files)
      this.#savedFile ??= found
      const { revision, sizeBytes } = this.#savedFile ?? {}
      this.#isDamaged = found?.revision !== revision || found?.sizeBytes !== sizeBytes
    } catch (error) {
      this.#isDamaged = isDamageError(error)
      if (!this.#isDamaged) throw error
    }
  }

  async #saveDatabase(
    position: LogPosition,
    { mayRewrite, signal, ...pacing }: Omit<SaveOptions, 'isSnapshot'>,
  ): Promise<void> {
    const { state, snapDir, files, stats } = this.#deps
    signal.throwIfAborted()
    const { revision } = state.store
    const isAppend = this.#canAppend && !(mayRewrite && this.needsRewrite)
    if (!isAppend && !mayRewrite && !this.isSmall) {
      throw new TooLongError('the database needs a full rewrite')
    }
    const saved = isAppend ? this.#savedFile : undefined
    const removedUpTo = (saved ?? state.store).finishedCompactRevision
    const buckets = captureBuckets(state, position, saved, signal)
    const file = `${snapDir}/db`
    const write = () =>
      isAppend
        ? appendDatabase(file, buckets, { files, appendedBucket: 'key', ...pacing })
        : saveDatabase(file, buckets, { files, ...pacing })
    // If the write fails, the file may have either its old or its new contents.
    this.#savedFile = undefined
    try {
      const { sizeBytes } = await stats.timed(stats.databaseSaves, write)
      this.#savedFile = { revision, sizeBytes, finishedCompactRevision: removedUpTo }
      this.#isDamaged = false
    } catch (error) {
      this.#isDamaged = isDamageError(error)
      throw error
    }
  }

  async #saveSnapshot(snap: Parameters<typeof writeSnapFile>[1]): Promise<void> {
    const { snapDir, wal, files, logger, stats } = this.#deps
    const { index, term, confState } = snap
    await stats.timed(stats.snapFileSaves, () => writeSnapFile(snapDir, snap, { files }))
    await wal.saveSnapshot({ index, term, confState })
    await wal.release(index)
    await purgeSnapFiles(snapDir, { files, log: logger })
    this.#savedIndexes = { ...this.#savedIndexes, snapshot: index }
  }
}

/** Returns true for errors that neither free disk space nor a retry would fix. */
const isDamageError = (error: unknown): boolean =>
  error instanceof CorruptionError || error instanceof assert.AssertionError

/**
 * Reads the revisions and the size of a database file. Returns undefined if the file does not
 * exist.
 */
async function readSavedFile(file: string, files: Files): Promise<SavedFile | undefined> {
  if (!(await files.exists(file))) return undefined
  await using database = await openDatabase(file, { files })
  const revisionAt = async (key: Buffer): Promise<number> =>
    decodeMainRevision(await database.get('meta', key))
  const finishedCompactRevision = await revisionAt(metaKey.finishedCompactRevision)
  const scheduledRevision = await revisionAt(metaKey.scheduledCompactRevision)
  const lastLeaf = await database.lastLeaf('key')
  const newestRevision = lastLeaf?.count ? decodeMainRevision(lastLeaf.key(lastLeaf.count - 1)) : -1
  const revision = Math.max(1, newestRevision, finishedCompactRevision, scheduledRevision)
  return { revision, finishedCompactRevision, sizeBytes: database.sizeBytes }
}

/** Decodes a main revision, or returns -1 if there is none. */
const decodeMainRevision = (key: Buffer | undefined): number =>
  key === undefined ? -1 : (decodeRevision(key)?.main ?? -1)

const bytesPerMegabyte = 1024 * 1024

/**
 * Implements `--bootstrap-defrag-threshold-megabytes`: rewrites the database before the member
 * starts serving, if that frees at least the threshold. The Defragment RPC, by contrast, does not
 * rewrite the file, because that would slow down client requests. The log lines match etcd's, for
 * scripts that look for them.
 */
export async function defragmentAtStart(
  thresholdMegabytes: number,
  { snapDir, state, consistent }: Pick<RecoveredMember, 'snapDir' | 'state' | 'consistent'>,
  { files, log, clock }: Pick<Platform, 'files' | 'log' | 'clock'>,
): Promise<void> {
  if (thresholdMegabytes === 0 || snapDir === undefined) return
  const startedMs = clock.now()
  const file = `${snapDir}/db`
  const buckets = captureBuckets(state, consistent)
  const { size = 0 } = (await files.stat(file)) ?? {}
  const { sizeBytes } = await planDatabase(buckets)
  const thresholdBytes = thresholdMegabytes * bytesPerMegabyte
  if (size - sizeBytes < thresholdBytes) {
    log.info('Skipping defragmentation', {
      'current-db-size-bytes': size,
      'current-db-size-in-use-bytes': sizeBytes,
      'bootstrap-defrag-threshold-bytes': thresholdBytes,
    })
    return
  }
  await saveDatabase(file, buckets, { files })
  log.info('finished defragmenting directory', {
    path: file,
    'current-db-size-bytes-diff': sizeBytes - size,
    'current-db-size-bytes': sizeBytes,
    took: `${Math.round(clock.now() - startedMs)}ms`,
  })
}
