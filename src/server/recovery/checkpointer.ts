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
import { firstError, isFull } from '../../platform/system-error.js'
import type { Entry } from '../../protocol/etcd/gen/raft.js'
import type { Applier } from '../apply.js'
import type { ServerConfig } from '../config.js'
import type { Figures } from '../metrics/figures.js'
import type { Platform } from '../platform.js'
import { Reminder } from '../reminder.js'
import type { Recovered } from './recover.js'
import { type SavedIndexes, StateFiles, type StateFilesParts, TooLongError } from './state-files.js'

const quietMs = 1_000
const lagMsMax = 5_000
/** Of log entries. It also keeps short what is left to do when the member stops. */
const lagBytesMax = 32 * 1024 * 1024
/** Rest before what nothing urges, in parts of the time that the last one took. */
const restPerWork = 10
/** A disk that is full does not have room again at once. */
const restAfterFailureMs = 5_000
/** For everything that is left to do when the member stops. */
const lastMsMax = 500
/** The log has the same disk, and each of its syncs, with the writes in it, waits for so much. */
const syncBytes = 256 * 1024

export class Checkpointer {
  readonly #parts: StateFilesParts
  readonly #entriesMax: number
  readonly #files: StateFiles
  readonly #failure: Reminder
  #bytesSince = 0
  #appliedAtMs = 0
  /** When the oldest entry was applied that the database lacks. */
  #behindSinceMs = 0
  #restUntilMs = 0
  #snapshotRestUntilMs = 0
  #hasFailed = false
  #timer: Timer | undefined
  #running: Promise<void> | undefined
  #isHeld = false
  #deadlineMs = Number.POSITIVE_INFINITY

  /** `entriesMax`: applied entries that the database may lack, apart from what comes meanwhile. */
  constructor(parts: StateFilesParts, entriesMax: number, index: SavedIndexes) {
    this.#parts = parts
    this.#entriesMax = entriesMax
    this.#files = new StateFiles(parts, index)
    this.#failure = new Reminder(parts.clock)
  }

  /** Begins a checkpoint when one is due and none is under way. */
  onApplied(entries: readonly Entry[]): void {
    const nowMs = this.#parts.clock.now()
    if (this.#bytesSince === 0) this.#behindSinceMs = nowMs
    // An entry without data moves the state on, too.
    for (const { Data } of entries) this.#bytesSince += 1 + (Data?.length ?? 0)
    this.#appliedAtMs = nowMs
    this.#look()
  }

  /** The files are about to be replaced: nothing is written until jumpTo(). */
  async hold(): Promise<void> {
    this.#isHeld = true
    await this.#running
  }

  /** The files were replaced by others that stand at `index`. */
  jumpTo(index: number): void {
    this.#files.jumpTo(index)
    this.#bytesSince = 0
    this.#isHeld = false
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
    this.#isHeld = true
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
    const { scheduledCompactRevision } = this.#parts.state.store
    if (this.#files.hasRevision(scheduledCompactRevision) || this.#hasFailed) return
    if (this.#running === undefined && !this.#isIdle) this.#begin({ mayRewrite: false })
    await this.#running
  }

  /** Writes what is not written yet, unless that takes long. @throws when it cannot */
  async close(): Promise<void> {
    const { clock, logger, position } = this.#parts
    this.#deadlineMs = clock.now() + lastMsMax
    this.#timer?.cancel()
    await this.#running
    if (this.#isHeld || position().index <= this.#files.index.snapshot) return
    this.#isHeld = true
    try {
      await this.#save({ mayRewrite: false, isSnapshot: true })
    } catch (thrown) {
      const error = firstError(thrown)
      if (!isFull(error) && !(error instanceof TooLongError)) throw error
      // The log holds everything, and the next start reads it.
      logger.info('left the last checkpoint out', { reason: (error as Error).message })
    }
  }

  /** Nothing new is begun. */
  get #isIdle(): boolean {
    return this.#isHeld || this.#isLast
  }

  /** The member stops. */
  get #isLast(): boolean {
    return this.#deadlineMs < Number.POSITIVE_INFINITY
  }

  get #entriesBehind(): number {
    return this.#parts.position().index - this.#files.index.database
  }

  /** Begins what is due, or comes back when it will be. */
  #look(): void {
    if (this.#running !== undefined || this.#isIdle || this.#entriesBehind <= 0) return
    const { clock } = this.#parts
    const waitMs = this.#dueMs() - clock.now()
    if (waitMs <= 0) {
      this.#begin({ mayRewrite: true })
      return
    }
    this.#timer ??= clock.after(waitMs, () => {
      this.#timer = undefined
      this.#look()
    })
  }

  #dueMs(): number {
    const isFarBehind = this.#entriesBehind >= this.#entriesMax || this.#bytesSince >= lagBytesMax
    const isShort = !this.#hasFailed && !this.#files.isWorn
    if (isFarBehind && isShort) return 0
    const dueMs = Math.min(this.#appliedAtMs + quietMs, this.#behindSinceMs + lagMsMax)
    return Math.max(this.#restUntilMs, isFarBehind ? 0 : dueMs)
  }

  #begin({ mayRewrite }: { mayRewrite: boolean }): void {
    const { clock, logger, position } = this.#parts
    this.#timer?.cancel()
    this.#timer = undefined
    const startedMs = clock.now()
    const isSnapshot =
      position().index - this.#files.index.snapshot >= this.#entriesMax &&
      startedMs >= this.#snapshotRestUntilMs
    const end = (isDone: boolean): void => {
      const nowMs = clock.now()
      const restMs = isDone ? restPerWork * (nowMs - startedMs) : restAfterFailureMs
      this.#hasFailed = !isDone
      this.#restUntilMs = nowMs + restMs
      if (isSnapshot) this.#snapshotRestUntilMs = this.#restUntilMs
      this.#running = undefined
      this.#look()
    }
    this.#running = this.#save({ mayRewrite, isSnapshot }).then(
      () => {
        if (this.#failure.isOver()) logger.info('checkpoints succeed again')
        end(true)
      },
      (error: Error) => {
        // The log still holds everything; the next checkpoint may fare better.
        if (!(error instanceof TooLongError) && this.#failure.isDue()) {
          logger.warn('failed to write a checkpoint', { error: error.message })
        }
        end(false)
      },
    )
  }

  async #save(options: { mayRewrite: boolean; isSnapshot: boolean }): Promise<void> {
    const bytes = this.#bytesSince
    const behindSinceMs = this.#behindSinceMs
    this.#bytesSince = 0
    try {
      const pace = { pause: () => this.#pause(), ...(!this.#isLast && { syncBytes }) }
      await this.#files.save({ ...options, ...pace })
    } catch (error) {
      this.#bytesSince += bytes
      this.#behindSinceMs = behindSinceMs
      throw error
    }
  }

  /** A turn for other work, and the end of this one when there is no more time for it. */
  async #pause(): Promise<void> {
    await setImmediate()
    if (this.#parts.clock.now() > this.#deadlineMs) throw new TooLongError('no time is left')
  }
}

/** The checkpoints of a member that was recovered. Undefined when nothing is kept on disk. */
export function newCheckpointer(
  config: ServerConfig,
  { snapDir, state, wal, consistent, snapshotIndex }: Recovered,
  { files, clock, log: logger }: Platform,
  { applier, figures }: { applier: Applier; figures: Figures },
): Checkpointer | undefined {
  if (snapDir === undefined) return undefined
  return new Checkpointer(
    { state, snapDir, wal, files, clock, logger, figures, position: () => applier.position },
    config.snapshotCount,
    { database: consistent.index, snapshot: snapshotIndex },
  )
}
