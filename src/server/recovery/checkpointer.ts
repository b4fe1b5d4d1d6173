// `Checkpointer` decides when the state is written to the database file (a checkpoint). The WAL is
// the durable source of truth, so the database may hold any older applied state. It should still be
// recent, because a starting member must replay the entries that the database lacks, and because
// users inspect the file. A checkpoint is therefore due as soon as one of these conditions holds:
//
//     - no entry has been applied for a second
//     - the oldest unsaved entry was applied five seconds ago
//     - the number or the size of the unsaved entries has reached its limit
//
// A checkpoint also waits for a cooldown that is proportional to the duration of the previous one.
// The cooldown is skipped if the third condition holds, the previous checkpoint succeeded, and the
// file does not have to be rewritten in full.
//
// While the database's disk is full, the WAL cannot be released. It therefore accepts entries only
// until the third condition holds, even if it is on another disk.
//
// Rewriting a large database never delays a shutdown: whatever cannot be written within half a
// second remains only in the WAL.
import { setImmediate } from 'node:timers/promises'
import { errorMessage } from '../../platform/error-message.js'
import { isDiskFullError, originalError } from '../../platform/system-error.js'
import type { Timer } from '../../platform/time/clock.js'
import type { Entry } from '../../protocol/etcd/gen/raft.js'
import { DataDirLostError, DirInUseError, NoSpaceError } from '../../storage/errors.js'
import type { Applier } from '../apply.js'
import type { ServerConfig } from '../config.js'
import { LogThrottle } from '../log-throttle.js'
import type { MemberStats } from '../metrics/member-stats.js'
import type { Platform } from '../platform.js'
import type { RecoveredMember } from './recover.js'
import { type SavedIndexes, StateFiles, type StateFilesDeps, TooLongError } from './state-files.js'

const quietPeriodMs = 1_000
const lagMsMax = 5_000
/**
 * How many bytes of log entries the database may lag behind. This also limits the work that is left
 * when the member stops.
 */
const lagBytesMax = 32 * 1024 * 1024
/**
 * After this many bytes of entries, a .snap file is written however few they are, because a
 * starting member reads all entries after the newest one into memory.
 */
const snapshotIntervalBytes = 128 * 1024 * 1024
/** The cooldown after a successful checkpoint, as a multiple of its duration. */
const cooldownFactor = 10
/** The cooldown after a failure, whose cause is unlikely to be gone immediately. */
const failureCooldownMs = 5_000
/** The minimum cooldown while the disk is full. It is short, because writes may be waiting. */
const fullDiskCooldownMs = 500
/** The time limit for all checkpoint work that remains when the member stops. */
const shutdownTimeoutMs = 500
/**
 * Returns after how many written bytes the database file is synced. The amount is small because the
 * WAL shares the disk: a WAL sync, and thus a client's write, may have to wait for all unsynced
 * data. It grows with the backlog, because small syncs can be slower than clients with large
 * values, and checkpoints and compactions would then fall further and further behind.
 */
export function syncIntervalBytes(unsavedBytes: number): number {
  return Math.min(Math.max(unsavedBytes / 64, 256 * 1024), 4 * 1024 * 1024)
}

export class Checkpointer {
  readonly #deps: StateFilesDeps
  readonly #entriesMax: number
  readonly #files: StateFiles
  readonly #failureLogThrottle: LogThrottle
  #unsavedBytes = 0
  /** The bytes of the entries that the running checkpoint saves. */
  #savingBytes = 0
  #bytesSinceSnapshot = 0
  #appliedAtMs = 0
  /** The time at which the oldest entry that the database lacks was applied. */
  #behindSinceMs = 0
  #cooldownUntilMs = 0
  #snapshotCooldownUntilMs = 0
  #hasFailed = false
  #isDiskFull = false
  #abortController: AbortController | undefined
  #timer: Timer | undefined
  #running: Promise<void> | undefined
  #isSuspended = false
  #deadlineMs = Number.POSITIVE_INFINITY

  /**
   * `entriesMax` has two uses. A checkpoint is due when the database lacks this many applied
   * entries, although more may be applied while it runs. It is also the minimum number of entries
   * between two .snap files, except at shutdown and after `snapshotIntervalBytes`.
   */
  constructor(deps: StateFilesDeps, entriesMax: number, index: SavedIndexes) {
    this.#deps = deps
    this.#entriesMax = entriesMax
    this.#files = new StateFiles(deps, index)
    this.#failureLogThrottle = new LogThrottle(deps.clock)
  }

  /** Whether the last checkpoint failed for lack of disk space. */
  get isDiskFull(): boolean {
    return this.#isDiskFull
  }

  /** Returns a rejected promise if the WAL must not grow until a checkpoint succeeds. */
  refuseIfStalled(): Promise<never> | undefined {
    if (!this.#isDiskFull || !this.#isFarBehind) return undefined
    return Promise.reject(new NoSpaceError(`${this.#deps.snapDir}/db: no space left on device`))
  }

  /** Gives up the running checkpoint, which would keep compacted records in memory. */
  releaseRecords(): void {
    this.#abortController?.abort(new TooLongError('the memory of its records is needed'))
  }

  /** Records applied entries, and starts a checkpoint if one is due and none is running. */
  onApplied(entries: readonly Entry[]): void {
    const nowMs = this.#deps.clock.now()
    if (this.#unsavedBytes === 0) this.#behindSinceMs = nowMs
    // Add 1 per entry, because an entry without data also advances the state.
    let bytes = entries.length
    for (const { Data } of entries) bytes += Data?.length ?? 0
    this.#unsavedBytes += bytes
    this.#bytesSinceSnapshot += bytes
    this.#appliedAtMs = nowMs
    this.#schedule()
  }

  /**
   * Suspends checkpoints until `jumpTo` is called, because the files are about to be replaced.
   * Resolves when none is running.
   */
  async suspend(): Promise<void> {
    this.#isSuspended = true
    await this.#running
  }

  /** Resumes checkpoints after the files were replaced by a snapshot at `index`. */
  jumpTo(index: number): void {
    this.#files.jumpTo(index)
    this.#unsavedBytes = 0
    this.#bytesSinceSnapshot = 0
    this.#isDiskFull = false
    this.#isSuspended = false
  }

  /**
   * Resolves when no checkpoint is running. It loops because one may start as soon as another
   * finishes.
   */
  async waitUntilIdle(): Promise<void> {
    while (this.#running !== undefined) await this.#running
  }

  /**
   * Stops writing checkpoints, and resolves when the running one has finished. After that, another
   * member may use the files, possibly in this same process.
   */
  async abandon(): Promise<void> {
    this.#isSuspended = true
    this.#timer?.cancel()
    await this.#running
  }

  /**
   * Called before a compaction removes records from memory. It tries to save those records first,
   * because a database file that lacks them can no longer be appended to and must be rewritten. A
   * small database is skipped, because rewriting it is cheap.
   */
  async saveBeforeRemoval(): Promise<void> {
    if (this.#files.isSmall) return
    await this.#running
    const { scheduledCompactRevision } = this.#deps.state.store
    if (this.#files.hasRevision(scheduledCompactRevision) || this.#hasFailed) return
    if (this.#running === undefined && !this.#isDisabled) this.#start({ mayRewrite: false })
    await this.#running
  }

  /**
   * Writes a final checkpoint, unless that takes too long, the disk is full or db is locked.
   * @throws on any other write error
   */
  async close(): Promise<void> {
    const { clock, logger, position } = this.#deps
    this.#deadlineMs = clock.now() + shutdownTimeoutMs
    this.#timer?.cancel()
    await this.#running
    if (this.#isSuspended || position().index <= this.#files.savedIndexes.snapshot) return
    this.#isSuspended = true
    try {
      await this.#save({ mayRewrite: false, isSnapshot: true })
    } catch (thrown) {
      const error = originalError(thrown)
      const isSkipped = error instanceof TooLongError || error instanceof DirInUseError
      if (!isSkipped && !isDiskFullError(error)) throw error
      // The WAL contains everything, and the next start replays it.
      logger.info('skipped writing the database at shutdown; the next start replays the WAL', {
        reason: errorMessage(error),
      })
    }
  }

  /** Whether no new checkpoint may be started. */
  get #isDisabled(): boolean {
    return this.#isSuspended || this.#isClosing
  }

  /** Whether the member is shutting down. */
  get #isClosing(): boolean {
    return this.#deadlineMs < Number.POSITIVE_INFINITY
  }

  get #entriesBehind(): number {
    return this.#deps.position().index - this.#files.savedIndexes.database
  }

  get #isFarBehind(): boolean {
    const bytes = this.#unsavedBytes + this.#savingBytes
    return this.#entriesBehind >= this.#entriesMax || bytes >= lagBytesMax
  }

  /** Starts a checkpoint if one is due, or sets a timer for the time when it will be. */
  #schedule(): void {
    if (this.#running !== undefined || this.#isDisabled) return
    if (this.#entriesBehind <= 0 && !this.#isDiskFull) return
    const { clock } = this.#deps
    const waitMs = this.#dueMs() - clock.now()
    if (waitMs <= 0) {
      this.#start({ mayRewrite: true })
      return
    }
    this.#timer ??= clock.after(waitMs, () => {
      this.#timer = undefined
      this.#schedule()
    })
  }

  #dueMs(): number {
    const isFarBehind = this.#isFarBehind
    const isCheap = !this.#hasFailed && !this.#files.needsRewrite
    if (isFarBehind && isCheap) return 0
    const dueMs = Math.min(this.#appliedAtMs + quietPeriodMs, this.#behindSinceMs + lagMsMax)
    return Math.max(this.#cooldownUntilMs, isFarBehind ? 0 : dueMs)
  }

  #start({ mayRewrite }: { mayRewrite: boolean }): void {
    const { clock, logger, position } = this.#deps
    this.#timer?.cancel()
    this.#timer = undefined
    const startedMs = clock.now()
    const isSnapshot =
      (position().index - this.#files.savedIndexes.snapshot >= this.#entriesMax ||
        this.#bytesSinceSnapshot >= snapshotIntervalBytes) &&
      startedMs >= this.#snapshotCooldownUntilMs
    const finish = (hasSucceeded: boolean): void => {
      const nowMs = clock.now()
      const usualMs = cooldownFactor * (nowMs - startedMs)
      const retryMs = this.#isDiskFull ? fullDiskCooldownMs + usualMs : failureCooldownMs
      const cooldownMs = hasSucceeded ? usualMs : Math.min(retryMs, failureCooldownMs)
      this.#hasFailed = !hasSucceeded
      this.#cooldownUntilMs = nowMs + cooldownMs
      if (isSnapshot) this.#snapshotCooldownUntilMs = this.#cooldownUntilMs
      this.#running = undefined
      this.#schedule()
    }
    this.#running = this.#save({ mayRewrite, isSnapshot }).then(
      () => {
        if (this.#failureLogThrottle.shouldLogRecovery())
          logger.info('wrote the database to disk after earlier attempts had failed')
        this.#isDiskFull = false
        finish(true)
      },
      (error: Error) => {
        // The WAL still contains everything, and the next checkpoint may succeed.
        const isExpected = error instanceof TooLongError || error instanceof DataDirLostError
        if (!isExpected && this.#failureLogThrottle.shouldLogFailure()) {
          logger.warn('failed to write the database to disk', { error: error.message })
        }
        if (isDiskFullError(originalError(error))) this.#isDiskFull = true
        finish(false)
      },
    )
  }

  async #save(options: { mayRewrite: boolean; isSnapshot: boolean }): Promise<void> {
    const bytes = this.#unsavedBytes
    const behindSinceMs = this.#behindSinceMs
    const snapshotBytes = options.isSnapshot ? this.#bytesSinceSnapshot : 0
    this.#unsavedBytes = 0
    this.#savingBytes = bytes
    this.#abortController = new AbortController()
    try {
      const syncBytes = syncIntervalBytes(bytes)
      const pacing = { pause: () => this.#pause(), ...(!this.#isClosing && { syncBytes }) }
      await this.#files.save({ ...options, ...pacing, signal: this.#abortController.signal })
      this.#bytesSinceSnapshot -= snapshotBytes
    } catch (error) {
      this.#unsavedBytes += bytes
      this.#behindSinceMs = behindSinceMs
      throw error
    } finally {
      this.#savingBytes = 0
      // The signal's listener refers to the captured records.
      this.#abortController = undefined
    }
  }

  /** Yields to the event loop, and aborts the checkpoint if the shutdown deadline has passed. */
  async #pause(): Promise<void> {
    await setImmediate()
    if (this.#deps.clock.now() > this.#deadlineMs)
      throw new TooLongError('the shutdown deadline has passed')
  }
}

/**
 * Creates the checkpointer of a recovered member. Returns undefined if the member keeps nothing on
 * disk.
 */
export function createCheckpointer(
  config: ServerConfig,
  { snapDir, state, wal, consistent, snapshotIndex }: RecoveredMember,
  { files, clock, log: logger }: Platform,
  { applier, stats }: { applier: Applier; stats: MemberStats },
): Checkpointer | undefined {
  if (snapDir === undefined) return undefined
  return new Checkpointer(
    { state, snapDir, wal, files, clock, logger, stats, position: () => applier.position },
    config.snapshotCount,
    { database: consistent.index, snapshot: snapshotIndex },
  )
}
