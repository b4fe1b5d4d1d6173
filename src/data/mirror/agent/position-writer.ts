// `PositionWriter` sends the transactions of a session, one at a time. After a transaction that
// changed keys, it waits until the watch of the destination has delivered them. At most one write
// of the mirror is therefore unchecked, which lets the next session recognize the writes of other
// clients by their mod revisions, even if the destination has been compacted.

import { InterruptedError, type KeyChange } from '../mirror.js'
import type { Position } from '../position.js'
import {
  commitPosition,
  isTooLarge,
  type Operation,
  type StoredPosition,
} from '../position-store.js'
import type { DestinationWatch } from './destination-watch.js'
import type { ReachedTimes } from './reached-times.js'
import type { SessionScope } from './session-scope.js'
import type { SourceMonitor } from './source-monitor.js'

/** An agent rewrites the position at this interval, which shows a standby that it is running. */
const heartbeatIntervalMs = 10_000

export type Progress = Partial<Pick<Position, 'state' | 'revision' | 'partial'>>

export interface WriterDeps {
  readonly scope: SessionScope
  readonly monitor: SourceMonitor
  readonly watch: DestinationWatch
  readonly times: ReachedTimes
  onPosition(position: Position): void
}

export class PositionWriter {
  readonly #deps: WriterDeps
  #stored: StoredPosition
  #revision: number
  #isCopyVerified = false
  #lastWrite: Promise<unknown> = Promise.resolve()
  #lastWriteMs: number

  constructor(deps: WriterDeps, stored: StoredPosition) {
    this.#deps = deps
    this.#stored = stored
    this.#revision = stored.position.revision
    this.#lastWriteMs = deps.scope.mirror.clock.now()
  }

  /** Records that the copy had no writes of other clients when the session started. */
  markVerified(): void {
    this.#isCopyVerified = true
  }

  /** Advances to a revision that needs no changes. The next transaction stores it. */
  skipTo(revision: number): void {
    this.#revision = revision
  }

  async sendHeartbeatIfDue(): Promise<void> {
    const idleMs = this.#deps.scope.mirror.clock.now() - this.#lastWriteMs
    if (idleMs >= heartbeatIntervalMs || this.#isTimeOutdated()) await this.write([], {})
  }

  /** After a jump of the clock, the stored time may be too late, or older than any heartbeat's. */
  #isTimeOutdated(): boolean {
    const { reachedMs: storedMs } = this.#stored.position
    const { reachedMs } = this.#nextPosition({})
    if (storedMs === undefined || reachedMs === undefined) return false
    return reachedMs < storedMs || reachedMs - storedMs > heartbeatIntervalMs
  }

  /** Returns false if the destination rejects the changes because of their number or size. */
  write(changes: readonly KeyChange[], progress: Progress): Promise<boolean> {
    const result = this.#lastWrite.then(() => this.#send(changes, progress))
    this.#lastWrite = result
    return result
  }

  async #send(changes: readonly KeyChange[], progress: Progress): Promise<boolean> {
    const { scope, watch, monitor, onPosition } = this.#deps
    const { mirror } = scope
    scope.signal.throwIfAborted()
    const operations = changes.map(({ suffix, value }): Operation => {
      const key = mirror.destination.keyOf(suffix)
      return value ? { request_put: { key, value } } : { request_delete_range: { key } }
    })
    const update = { expected: this.#stored, next: this.#nextPosition(progress) }
    watch.pause()
    const commit = await commitPosition(mirror, update, operations).catch((error) => {
      if (changes.length > 0 && isTooLarge(error)) return 'rejected' as const
      throw error
    })
    if (commit === undefined) throw positionChangedError()
    watch.resume(commit === 'rejected' ? undefined : commit.modRevision)
    if (commit === 'rejected') return false
    this.#stored = commit
    this.#revision = progress.revision ?? this.#revision
    this.#lastWriteMs = mirror.clock.now()
    monitor.discardUpTo(commit.position.revision)
    onPosition(commit.position)
    const hasEvents = commit.hasDeleted || changes.some(({ value }) => value !== undefined)
    if (hasEvents) await watch.waitFor(commit.modRevision)
    return true
  }

  #nextPosition(progress: Progress): Position {
    const { monitor, watch, times } = this.#deps
    const { position } = this.#stored
    if (!this.#isCopyVerified) return { ...position, ...times.correct(position) }
    const { revision = this.#revision } = progress
    return {
      ...position,
      ...monitor.identity,
      ...progress,
      revision,
      reachedMs: times.toStored(monitor.reachedMsAt(revision)),
      checkedRevision: watch.checkedRevision,
      writeRevision: undefined,
    }
  }
}

export const positionChangedError = (): Error =>
  new InterruptedError('another mirror command or a restore has changed the destination')
