// retry.ts: which failed calls are sent again, and after how long. A read may be repeated whenever
// the server was unavailable or out of time; a write only when it is certain that nothing came of
// it, so that nothing is ever done twice:
//
// - No handler saw it: the connection was refused, or the server sent the call back unread.
// - The member knew of no leader. Writes ask for one (the header `hasleader`), so that a member
//   without one refuses them before it puts anything into its log. They wait for a leader until
//   their deadline.
// - A learner refused it, or a member whose disk is full.
//
// Source: etcd's Go client, whose limits are kept.

import type { Clock } from '../platform/clock.js'
import type { Random } from '../platform/random.js'
import { EtcdError, etcdErrorCode } from '../protocol/etcd/rpc-errors.js'
import { RpcError, Status } from '../protocol/grpc/status.js'
import { ContextError, isDeadlineExceeded } from './errors.js'

/** Attempts of one call, the first included. With the pauses: 2.5 s for one endpoint. */
const maxAttempts = 100

/** Between attempts, give or take a tenth, so that clients do not come back in step. */
const retryDelayMs = 25

/** A cluster elects a leader within seconds, or has to wait for a person. */
const maxLeaderBackoffMs = 400

interface RetryDeps {
  clock: Clock
  random: Random
  endpointCount: number
  /** The endpoint in use answered, but cannot serve: the next attempt goes elsewhere. */
  switchAddress(): void
}

interface RetryOptions {
  /** Whether the call may reach a server twice. */
  isRepeatable: boolean
  /** Members without a leader were told to refuse the call. */
  needsLeader?: boolean
  deadline?: number | undefined
  /**
   * Aborted once nobody waits any more. Asked for after a failure only: it may be put together of
   * several, and those that live long remember what they were put into.
   */
  signal?(): AbortSignal
  /** Called after a failure; true: the reason is gone (a new token), the call may be repeated. */
  recover?(error: unknown): Promise<boolean>
}

export async function withRetry<T>(
  call: () => Promise<T>,
  deps: RetryDeps,
  options: RetryOptions,
): Promise<T> {
  const { clock, random, endpointCount } = deps
  const { deadline, isRepeatable, needsLeader } = options
  const isPastDeadline = () => deadline !== undefined && clock.now() >= deadline
  // With several endpoints most of a round goes without pause: another one may answer at once.
  const attemptsPerDelay = Math.floor(endpointCount / 2) + 1
  let leaderBackoffMs = retryDelayMs
  let previousError: unknown
  for (let attempt = 1; ; ) {
    try {
      return await call()
    } catch (error) {
      const signal = options.signal?.()
      if (signal?.aborted) throw error
      let waitMs = 0
      if (needsLeader && isLeaderless(error)) {
        deps.switchAddress()
        waitMs = leaderBackoffMs
        leaderBackoffMs = Math.min(leaderBackoffMs * 2, maxLeaderBackoffMs)
      } else {
        if (!(await options.recover?.(error))) {
          if (!isRetryable(error, isRepeatable, endpointCount)) throw error
          if (isEtcdServerError(error)) deps.switchAddress()
        }
        if (attempt >= maxAttempts) throw error
        if (attempt++ % attemptsPerDelay === 0) waitMs = retryDelayMs
      }
      if (waitMs > 0 && !isPastDeadline()) {
        await pause(deps, withJitter(waitMs, random), { deadline, signal })
      }
      if (isPastDeadline()) throw deadlineError(error, previousError)
      previousError = error
    }
  }
}

const isLeaderless = (error: unknown): boolean =>
  error instanceof RpcError && etcdErrorCode(error.details) === 'noLeader'

/** For a call that would have been sent again. The reason why is its cause, or was the last one. */
function deadlineError(error: unknown, previousError: unknown): unknown {
  if (error instanceof RpcError && isDeadlineExceeded(error)) {
    const isExplained = error.cause !== undefined || previousError === undefined
    return isExplained ? error : new ContextError('deadlineExceeded', { cause: previousError })
  }
  const cause = isLeaderless(error) ? new EtcdError('noLeader', { cause: error }) : error
  return new ContextError('deadlineExceeded', { cause })
}

function isRetryable(error: unknown, isRepeatable: boolean, endpointCount: number): boolean {
  if (!(error instanceof RpcError)) return false
  // Not every call that nobody saw has a chance: a request over the size limit stays over it.
  if (error.unprocessed && error.code === Status.unavailable) return true
  // These members refuse before they do anything; another endpoint may serve.
  const reason = etcdErrorCode(error.details)
  if (reason === 'notSupportedForLearner' || reason === 'diskFull') return endpointCount > 1
  // The server has time limits of its own; what is left of the caller's is for another attempt.
  return isRepeatable && (error.code === Status.unavailable || isDeadlineExceeded(error))
}

/** Whether a server said so itself, not the transport on the way to it. */
const isEtcdServerError = (error: unknown): boolean =>
  error instanceof RpcError && etcdErrorCode(error.details) !== undefined

export function withJitter(ms: number, random: Random): number {
  const steps = 1000
  return ms * (0.9 + (0.2 * random.below(steps + 1)) / steps)
}

/** Timers hold 31 bits of milliseconds; who waits for longer is woken early. */
const maxWaitMs = 2 ** 30

/** Waits, at most until the deadline. Throws a ContextError when the signal is aborted. */
export function pause(
  { clock }: { clock: Clock },
  ms: number,
  { deadline, signal }: { deadline?: number | undefined; signal?: AbortSignal | undefined } = {},
): Promise<void> {
  const delayMs = deadline === undefined ? ms : Math.min(ms, deadline - clock.now())
  return new Promise((resolve, reject) => {
    const abort = () => {
      timer.cancel()
      reject(new ContextError('canceled'))
    }
    const timer = clock.after(Math.min(Math.max(delayMs, 0), maxWaitMs), () => {
      signal?.removeEventListener('abort', abort)
      resolve()
    })
    // Somebody waits for what comes after, and there may be no connection to keep us alive.
    timer.hold?.()
    if (signal?.aborted) abort()
    else signal?.addEventListener('abort', abort, { once: true })
  })
}
