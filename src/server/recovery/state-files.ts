// state-files.ts: the files of the state, db and the newest .snap, and their order. A crash between
// any two steps leaves a directory that opens:
//
//     db → .snap file → snapshot record in the log → old segments go
//
// What is new is added to the end of db (storage/bbolt/append.ts), which takes as long as there is
// news, however large the file is. It is written anew, beside the old one, when most of it is of no
// use any more, or when it cannot be added to. A compaction removes nothing from the file: there it
// stays scheduled, and whoever opens the file carries it out.
import assert from 'node:assert'
import type { Clock } from '../../platform/clock.js'
import type { Files } from '../../platform/files.js'
import type { Log } from '../../platform/log.js'
import { appendDatabase } from '../../storage/bbolt/append.js'
import { openDatabase } from '../../storage/bbolt/reader.js'
import { planDatabase, saveDatabase, type WriteOptions } from '../../storage/bbolt/writer.js'
import { CorruptionError } from '../../storage/errors.js'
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
  snapTree,
} from './checkpoint.js'
import type { RecoveredMember } from './recover.js'

export interface StateFilesDeps {
  state: MemberState
  /** Where db and .snap files are. */
  snapDir: string
  wal: Wal
  files: Files
  clock: Clock
  logger: Log
  stats: Pick<MemberStats, 'timed' | 'databaseSaves' | 'snapFileSaves'>
  /** Position of the applied state now. */
  position(): LogPosition
}

/** The applied index that each of them stands at. */
export interface SavedIndexes {
  database: number
  snapshot: number
}

interface SaveOptions extends Pick<WriteOptions, 'pause' | 'syncBytes'> {
  /** Writes a .snap file, too, and lets go of the log before it. */
  isSnapshot: boolean
  /** Whether a large database may be written anew; otherwise it is an error if it has to be. */
  mayRewrite: boolean
}

interface SavedFile extends SavedRevisions {
  readonly sizeBytes: number
}

/** Writing would take longer than there is time. */
export class TooLongError extends Error {
  override readonly name = 'TooLongError'
}

/** So much may be out of use in a file of any size. */
const toleratedWasteBytes = 1024 * 1024

/** To write so much anew takes a moment. */
const smallDatabaseBytes = 4 * 1024 * 1024

/** What an item takes in a leaf beside its key and value. */
const itemOverheadBytes = 16

export class StateFiles {
  readonly #deps: StateFilesDeps
  index: SavedIndexes
  /** Undefined when the file has to be asked. */
  #savedFile: SavedFile | undefined
  /** Something was wrong with the file: it is not added to. */
  #isDamaged = false

  constructor(deps: StateFilesDeps, index: SavedIndexes) {
    this.#deps = deps
    this.index = index
  }

  /** A leader's snapshot has taken the place of all files. */
  jumpTo(index: number): void {
    this.index = { database: index, snapshot: index }
    this.#savedFile = undefined
    this.#isDamaged = false
  }

  /** Whether the database is known to have the records of a revision. */
  hasRevision(revision: number): boolean {
    return this.#savedFile !== undefined && this.#savedFile.revision >= revision
  }

  /** Whether all of the database can be written in a moment. */
  get isSmall(): boolean {
    return this.#estimatedSizeBytes <= smallDatabaseBytes
  }

  /** Whether the next save writes everything, if it may. */
  get needsRewrite(): boolean {
    if (this.#savedFile === undefined) return this.#isDamaged
    return (
      !this.#canAppend ||
      this.#savedFile.sizeBytes > 2 * this.#estimatedSizeBytes + toleratedWasteBytes
    )
  }

  /** What a compaction removed before the file had it cannot be put there any more. */
  get #canAppend(): boolean {
    const { finishedCompactRevision } = this.#deps.state.store
    return !this.#isDamaged && this.hasRevision(finishedCompactRevision)
  }

  /** About as large as a database that is written anew. */
  get #estimatedSizeBytes(): number {
    const { bytes, recordCount } = this.#deps.state.store
    return bytes + itemOverheadBytes * recordCount
  }

  /** Brings the files up to the state as it is now. @throws when it cannot */
  async save({ isSnapshot, ...options }: SaveOptions): Promise<void> {
    const { state, clock, logger } = this.#deps
    const startedMs = clock.now()
    if (!this.#isDamaged) this.#savedFile ??= await this.#readSavedFile()
    // From here to the next await all is of one moment.
    const position = this.#deps.position()
    const confState = state.membership.confState()
    const tree = snapTree(state.membership)
    if (position.index > this.index.database) {
      await this.#saveDatabase(position, options)
      this.index = { ...this.index, database: position.index }
    }
    if (!isSnapshot) return
    await this.#saveSnapshot({ ...position, confState, tree })
    logger.info('saved snapshot', {
      'snapshot-index': position.index,
      'db-size': this.#savedFile?.sizeBytes,
      took: `${Math.round(clock.now() - startedMs)}ms`,
    })
  }

  async #readSavedFile(): Promise<SavedFile | undefined> {
    try {
      return await readSavedFile(`${this.#deps.snapDir}/db`, this.#deps.files)
    } catch (error) {
      this.#isDamaged = isDamageError(error)
      if (!this.#isDamaged) throw error
      return undefined
    }
  }

  async #saveDatabase(
    position: LogPosition,
    { mayRewrite, ...pacing }: Omit<SaveOptions, 'isSnapshot'>,
  ): Promise<void> {
    const { state, snapDir, files, stats } = this.#deps
    const { revision } = state.store
    const isAppend = this.#canAppend && !(mayRewrite && this.needsRewrite)
    if (!isAppend && !mayRewrite && !this.isSmall) {
      throw new TooLongError('the database has to be written anew')
    }
    const saved = isAppend ? this.#savedFile : undefined
    const removedUpTo = (saved ?? state.store).finishedCompactRevision
    const buckets = captureBuckets(state, position, saved)
    const file = `${snapDir}/db`
    const write = () =>
      isAppend
        ? appendDatabase(file, buckets, { files, appendedBucket: 'key', ...pacing })
        : saveDatabase(file, buckets, { files, ...pacing })
    // If this fails, the file may be as it was or as it should be.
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
    this.index = { ...this.index, snapshot: index }
  }
}

/** Nothing that room or time would mend. */
const isDamageError = (error: unknown): boolean =>
  error instanceof CorruptionError || error instanceof assert.AssertionError

/** What a database says of itself; undefined when there is none. */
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

/** -1: none. */
const decodeMainRevision = (key: Buffer | undefined): number =>
  key === undefined ? -1 : (decodeRevision(key)?.main ?? -1)

const bytesPerMegabyte = 1024 * 1024

/**
 * Gives disk space back before a member serves. Only then is a large database written anew on
 * request: later it would compete with the clients. The lines in the log are etcd's, for scripts
 * that look for them.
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
