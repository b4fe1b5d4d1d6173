// This module is the agent behind `mirror follow`. It waits until no other agent owns the mirror,
// and then runs sessions until it is stopped or the mirror ends. Ownership only keeps two agents
// from interrupting each other: the safety of the copy does not depend on it, or on any clock.

import { awaitingPasswordMessage, isAwaitingPassword } from '../../../connection/auth/login.js'
import { GuardError } from '../../../connection/contracts/guard.js'
import { UnsupportedError } from '../../../connection/errors.js'
import { isTransientFailure } from '../../../connection/failure-rules.js'
import { ContextError } from '../../../platform/abort/context-error.js'
import { errorMessage } from '../../../platform/error-message.js'
import { backoffMs } from '../../../platform/time/backoff.js'
import { pause } from '../../../platform/time/pause.js'
import { quoteGoString } from '../../../protocol/etcd/quote.js'
import { isEtcdError } from '../../../protocol/etcd/rpc-errors.js'
import { fetchHeader, isCopyEmpty } from '../comparison.js'
import { InterruptedError, MirrorError, ResetRequiredError } from '../mirror.js'
import { type Position, PositionFormatError, takeoverMs, withoutAgent } from '../position.js'
import { readPosition, type StoredPosition, updatePosition } from '../position-store.js'
import { checkClusters } from '../source-checks.js'
import { requireAllowed } from '../state.js'
import { ReachedTimes } from './reached-times.js'
import { runSession, type SessionDeps } from './session.js'

const standbyPollMs = 1000
/** The delay between sessions doubles for as long as they make no progress. */
export const retryBackoff = { minMs: 100, maxMs: 5000 }
/** Even a denied permission can be transient, because etcd 3.4 reports an old token in that way. */
const maxRejections = 5
/** The longest timeout that the agent chooses itself. It allows for a link of 30 kB/s. */
export const maxTimeoutMs = 160_000
/** An unreachable destination delays the exit of an agent by this time. */
const releaseTimeoutMs = 2000
/** The interval at which an agent without a session looks for a step back of its clock. */
const correctionIntervalMs = 250

/**
 * Resolves when `mirror.call.signal` is aborted or the mirror is promoted while the agent runs.
 * Throws errors that a retry cannot fix.
 */
export async function runMirrorAgent(agentDeps: Omit<SessionDeps, 'times'>): Promise<void> {
  const { clock } = agentDeps.mirror
  const deps = { ...agentDeps, times: new ReachedTimes(clock) }
  const agent = new MirrorAgent(deps)
  const timer = clock.every(correctionIntervalMs, () => agent.correctTimeWithoutSession())
  try {
    await agent.run()
  } catch (error) {
    if (!deps.mirror.call.signal?.aborted) throw error
  } finally {
    timer.cancel()
    const mirror = { ...deps.mirror, call: { deadlineMs: releaseTimeoutMs } }
    await release({ ...deps, mirror }, {}).catch((error) => {
      if (!isRetryable(error)) return
      deps.log.warn('failed to release the mirror; the next agent may wait for 30 s', {
        error: errorMessage(error),
      })
    })
  }
}

class MirrorAgent {
  #deps: SessionDeps
  #hasSeenPosition = false
  #failureCount = 0
  #rejectionCount = 0
  #reachedMs: number | undefined
  /** The last known position, unless a session or another agent is writing it. */
  #idlePosition: Position | undefined
  #isCorrecting = false
  /** The last write of another agent, and when it was first seen. */
  #seen: { agentId: string; writeId: string; sinceMs: number } | undefined
  /** Why the mirror must stop, until that has been stored. */
  #stop: Pick<Position, 'reason' | 'cause'> | undefined

  constructor(deps: SessionDeps) {
    this.#deps = deps
  }

  async run(): Promise<void> {
    for (;;) {
      try {
        const stop = this.#stop
        // If another agent has taken over, its writes were the reason, and the mirror continues.
        if (stop !== undefined) await release(this.#deps, { state: 'stopped', ...stop })
        this.#stop = undefined
        const stored = await this.#waitUntilUnowned()
        if (stored?.position.state === 'promoted') break
        await this.#runSession(stored)
      } catch (error) {
        await this.#backOff(error)
      }
    }
    this.#deps.log.info('`mirror promote` has ended the mirror, so no more changes are copied')
  }

  /**
   * Corrects the stored time after a step back of the clock, while no session does so, for example
   * because the source is unreachable. After a failure, the next call tries again.
   */
  correctTimeWithoutSession(): void {
    const position = this.#idlePosition
    if (position === undefined || this.#isCorrecting) return
    if (this.#deps.times.correct(position).reachedMs === position.reachedMs) return
    this.#isCorrecting = true
    const finish = (): void => {
      this.#isCorrecting = false
    }
    this.#correctTime(position).then(finish, finish)
  }

  async #correctTime(known: Position): Promise<void> {
    const { mirror, times, onPosition } = this.#deps
    const stored = await readPosition(mirror)
    // A session may have started meanwhile.
    if (this.#idlePosition !== known) return
    if (stored === undefined || !this.#mayCorrect(stored.position)) {
      this.#idlePosition = undefined
      return
    }
    const commit = await updatePosition(mirror, stored, times.correct(stored.position))
    if (commit === undefined || this.#idlePosition !== known) return
    this.#idlePosition = commit.position
    onPosition(commit.position)
  }

  #mayCorrect({ state, agentId }: Position): boolean {
    const isRunning = state === 'copying' || state === 'following'
    return isRunning && (agentId === undefined || agentId === this.#deps.owner.agentId)
  }

  /** Returns the position once no other agent is working on it. */
  async #waitUntilUnowned(): Promise<StoredPosition | undefined> {
    const { mirror, owner, log, times, onPosition } = this.#deps
    const { clock } = mirror
    for (;;) {
      const stored = await readPosition(mirror)
      if (stored === undefined) return this.#requireFirstStart()
      const { position } = stored
      const { state, agent, agentId, writeId } = position
      // `times` must see the value now, so that a step back during the wait counts at the takeover.
      onPosition({ ...position, ...times.correct(position) })
      if (state === 'promoted') {
        if (this.#hasSeenPosition) return stored
        // After a failback, the advice for swapped clusters is the one that applies.
        await checkClusters(mirror, 'follow', stored)
      }
      this.#hasSeenPosition = true
      requireAllowed('follow', { position, settings: mirror.settings })
      if (agentId === undefined || agentId === owner.agentId) return stored
      if (this.#seen?.agentId !== agentId) {
        // A standby with the wrong source must fail now, and not when it is needed.
        await checkClusters(mirror, 'follow', stored)
        log.info('another agent owns the mirror; waiting until it is inactive for 30 s', { agent })
      }
      if (this.#seen?.writeId !== writeId) this.#seen = { agentId, writeId, sinceMs: clock.now() }
      if (clock.now() - this.#seen.sinceMs >= takeoverMs) return stored
      await pause(mirror, standbyPollMs, mirror.call)
    }
  }

  /** A position can be deleted after a promotion that this agent has not seen. */
  async #requireFirstStart(): Promise<undefined> {
    const { mirror } = this.#deps
    if (!this.#hasSeenPosition) return
    if (await isCopyEmpty(mirror, (await fetchHeader(mirror, mirror.destination)).revision)) return
    const key = quoteGoString(mirror.positionKey)
    throw new MirrorError(
      `the mirror has ended: its position key ${key} was removed from the destination`,
    )
  }

  /** On a slow link, a call can take longer than its timeout at every attempt. */
  #extendTimeout(): void {
    const { mirror, log } = this.#deps
    const deadlineMs = 2 * (mirror.call.deadlineMs ?? maxTimeoutMs)
    if (deadlineMs > maxTimeoutMs) return
    this.#deps = { ...this.#deps, mirror: { ...mirror, call: { ...mirror.call, deadlineMs } } }
    log.info('a request timed out; doubling --command-timeout', { seconds: deadlineMs / 1000 })
  }

  async #runSession(stored: StoredPosition | undefined): Promise<void> {
    let isOwner = false
    let lastPosition = stored?.position
    this.#idlePosition = lastPosition
    const onPosition = (position: Position): void => {
      isOwner = true
      lastPosition = position
      this.#idlePosition = undefined
      this.#hasSeenPosition = true
      this.#deps.onPosition(position)
      if (position.reachedMs === this.#reachedMs) return
      this.#reachedMs = position.reachedMs
      this.#failureCount = 0
      this.#rejectionCount = 0
    }
    await runSession({ ...this.#deps, onPosition }, stored).catch(async (error) => {
      if (isOwner) this.#idlePosition = lastPosition
      if (!(error instanceof ResetRequiredError)) throw error
      if (isOwner) this.#stop = { reason: error.message, cause: error.stopCause }
      // If two agents start a new mirror together, one may see the first keys of the other.
      else if (stored !== undefined || !(await readPosition(this.#deps.mirror))) throw error
    })
  }

  /** Waits before the next session, or throws `error` if a retry cannot fix it. */
  async #backOff(error: unknown): Promise<void> {
    const { mirror, log } = this.#deps
    const isFatal = [MirrorError, GuardError, PositionFormatError, UnsupportedError].some(
      (type) => error instanceof type,
    )
    if (isFatal || mirror.call.signal?.aborted) throw error
    if (isAwaitingPassword(error)) log.warn(awaitingPasswordMessage)
    else if (!isRetryable(error) && ++this.#rejectionCount >= maxRejections) throw error
    else log.warn('mirror interrupted; retrying', { error: errorMessage(error) })
    if (error instanceof ContextError && error.code === 'deadlineExceeded') this.#extendTimeout()
    await pause(mirror, backoffMs(retryBackoff, ++this.#failureCount), mirror.call)
  }
}

const isRetryable = (error: unknown): boolean =>
  error instanceof InterruptedError ||
  isTransientFailure(error) ||
  isEtcdError(error, 'noSpace', 'tooManyRequests', 'compacted', 'futureRevision')

/** Gives up the mirror and sets `fields`, if this agent owns it. */
async function release(
  { mirror, owner, times }: SessionDeps,
  fields: Partial<Position>,
): Promise<void> {
  // An attempt fails only if the agent's last transaction arrives late or the owner changes.
  for (;;) {
    const stored = await readPosition(mirror)
    if (stored?.position.agentId !== owner.agentId) return
    const released = { ...times.correct(stored.position), ...fields, ...withoutAgent }
    if (await updatePosition(mirror, stored, released)) return
  }
}
