// checkpointer.ts: when the state goes to its files. The log is the durable truth, and the database
// may be any older applied state; but a start repeats what it lacks, and people look into it. So it
// follows
//
//     once nothing was written for a second,
//     at the latest after some seconds, or after so many entries or bytes,
//
// and rests in proportion to what it costs. Writing all of a large database anew never holds up a
// stop: what is not on its way to the disk in half a second stays in the log alone.
import { setImmediate } from 'node:timers/promises'
import type { Timer } from '../../platform/clock.js'
import { isDiskFullError, originalError } from '../../platform/system-error.js'
import type { Entry } from '../../protocol/etcd/gen/raft.js'
import type { Applier } from '../apply.js'
import type { ServerConfig } from '../config.js'
import { LogThrottle } from '../log-throttle.js'
import type { MemberStats } from '../metrics/member-stats.js'
import type { Platform } from '../platform.js'
import type { RecoveredMember } from './recover.js'
import { type SavedIndexes, StateFiles, type StateFilesDeps, TooLongError } from './state-files.js'

const quietPeriodMs = 1_000
const lagMsMax = 5_000
/** Of log entries. It also keeps short what is left to do when the member stops. */
const lagBytesMax = 32 * 1024 * 1024
/** Rest before what nothing urges, in parts of the time that the last one took. */
const cooldownFactor = 10
/** A disk that is full does not have room again at once. */
const failureCooldownMs = 5_000
/** For everything that is left to do when the member stops. */
const shutdownTimeoutMs = 500
/** The log has the same disk, and each of its syncs, with the writes in it, waits for so much. */
const syncBytes = 256 * 1024

export class Checkpointer {
  readonly #deps: StateFilesDeps
  readonly #entriesMax: number
  readonly #files: StateFiles
  readonly #failureLogThrottle: LogThrottle
  #unsavedBytes = 0
  #appliedAtMs = 0
  /** When the oldest entry was applied that the database lacks. */
  #behindSinceMs = 0
  #cooldownUntilMs = 0
  #snapshotCooldownUntilMs = 0
  #hasFailed = false
  #timer: Timer | undefined
  #running: Promise<void> | undefined
  #isSuspended = false
  #deadlineMs = Number.POSITIVE_INFINITY

  /** `entriesMax`: applied entries that the database may lack, apart from what comes meanwhile. */
  constructor(deps: StateFilesDeps, entriesMax: number, index: SavedIndexes) {
    this.#deps = deps
    this.#entriesMax = entriesMax
    this.#files = new StateFiles(deps, index)
    this.#failureLogThrottle = new LogThrottle(deps.clock)
  }

  /** Begins a checkpoint when one is due and none is under way. */
  onApplied(entries: readonly Entry[]): void {
    const nowMs = this.#deps.clock.now()
    if (this.#unsavedBytes === 0) this.#behindSinceMs = nowMs
    // An entry without data moves the state on, too.
    for (const { Data } of entries) this.#unsavedBytes += 1 + (Data?.length ?? 0)
    this.#appliedAtMs = nowMs
    this.#schedule()
  }

  /** The files are about to be replaced: nothing is written until jumpTo(). */
  async suspend(): Promise<void> {
    this.#isSuspended = true
    await this.#running
  }

  /** The files were replaced by others that stand at `index`. */
  jumpTo(index: number): void {
    this.#files.jumpTo(index)
    this.#unsavedBytes = 0
    this.#isSuspended = false
  }

  /** Resolves when no checkpoint is under way: one may begin as soon as another ends. */
  async idle(): Promise<void> {
    while (this.#running !== undefined) await this.#running
  }

  /**
   * Writes nothing any more, and resolves when what is under way has ended. The files belong to
   * whoever starts on them next, who may do so in this process.
   */
  async abandon(): Promise<void> {
    this.#isSuspended = true
    this.#timer?.cancel()
    await this.#running
  }

  /**
   * Resolves when a large database has what a compaction is going to remove from memory, as far as
   * that is possible. Without these records it could not be added to.
   */
  async beforeRemoval(): Promise<void> {
    if (this.#files.isSmall) return
    await this.#running
    const { scheduledCompactRevision } = this.#deps.state.store
    if (this.#files.hasRevision(scheduledCompactRevision) || this.#hasFailed) return
    if (this.#running === undefined && !this.#isDisabled) this.#start({ mayRewrite: false })
    await this.#running
  }

  /** Writes what is not written yet, unless that takes long. @throws when it cannot */
  async close(): Promise<void> {
    const { clock, logger, position } = this.#deps
    this.#deadlineMs = clock.now() + shutdownTimeoutMs
    this.#timer?.cancel()
    await this.#running
    if (this.#isSuspended || position().index <= this.#files.index.snapshot) return
    this.#isSuspended = true
    try {
      await this.#save({ mayRewrite: false, isSnapshot: true })
    } catch (thrown) {
      const error = originalError(thrown)
      if (!isDiskFullError(error) && !(error instanceof TooLongError)) throw error
      // The log holds everything, and the next start reads it.
      logger.info('left the last checkpoint out', { reason: (error as Error).message })
    }
  }

  /** Nothing new is begun. */
  get #isDisabled(): boolean {
    return this.#isSuspended || this.#isClosing
  }

  /** The member stops. */
  get #isClosing(): boolean {
    return this.#deadlineMs < Number.POSITIVE_INFINITY
  }

  get #entriesBehind(): number {
    return this.#deps.position().index - this.#files.index.database
  }

  /** Begins what is due, or comes back when it will be. */
  #schedule(): void {
    if (this.#running !== undefined || this.#isDisabled || this.#entriesBehind <= 0) return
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
    const isFarBehind = this.#entriesBehind >= this.#entriesMax || this.#unsavedBytes >= lagBytesMax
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
      position().index - this.#files.index.snapshot >= this.#entriesMax &&
      startedMs >= this.#snapshotCooldownUntilMs
    const finish = (hasSucceeded: boolean): void => {
      const nowMs = clock.now()
      const cooldownMs = hasSucceeded ? cooldownFactor * (nowMs - startedMs) : failureCooldownMs
      this.#hasFailed = !hasSucceeded
      this.#cooldownUntilMs = nowMs + cooldownMs
      if (isSnapshot) this.#snapshotCooldownUntilMs = this.#cooldownUntilMs
      this.#running = undefined
      this.#schedule()
    }
    this.#running = this.#save({ mayRewrite, isSnapshot }).then(
      () => {
        if (this.#failureLogThrottle.shouldLogRecovery()) logger.info('checkpoints succeed again')
        finish(true)
      },
      (error: Error) => {
        // The log still holds everything; the next checkpoint may fare better.
        if (!(error instanceof TooLongError) && this.#failureLogThrottle.shouldLogFailure()) {
          logger.warn('failed to write a checkpoint', { error: error.message })
        }
        finish(false)
      },
    )
  }

  async #save(options: { mayRewrite: boolean; isSnapshot: boolean }): Promise<void> {
    const bytes = this.#unsavedBytes
    const behindSinceMs = this.#behindSinceMs
    this.#unsavedBytes = 0
    try {
      const pacing = { pause: () => this.#pause(), ...(!this.#isClosing && { syncBytes }) }
      await this.#files.save({ ...options, ...pacing })
    } catch (error) {
      this.#unsavedBytes += bytes
      this.#behindSinceMs = behindSinceMs
      throw error
    }
  }

  /** A turn for other work, and the end of this one when there is no more time for it. */
  async #pause(): Promise<void> {
    await setImmediate()
    if (this.#deps.clock.now() > this.#deadlineMs) throw new TooLongError('no time is left')
  }
}

/** The checkpoints of a member that was recovered. Undefined when nothing is kept on disk. */
export function newCheckpointer(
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
