// This module retries a call for as long as the rules in `failure-rules.ts` allow, or its auth
// token was rejected and can be renewed. Writes send the `hasleader` header, so that a member
// without a leader rejects them before appending anything to its log. They wait for a leader until
// their deadline.
//
// The number of attempts and the delay between them are those of etcd's Go client.

import { ContextError, isTimeout } from '../platform/abort/context-error.js'
import { LinkedAbortController } from '../platform/abort/linked-abort.js'
import type { Random } from '../platform/random.js'
import { backoffMs, withJitter } from '../platform/time/backoff.js'
import type { Clock } from '../platform/time/clock.js'
import { pause } from '../platform/time/pause.js'
import { quorumSize } from '../protocol/etcd/quorum-size.js'
import { EtcdError } from '../protocol/etcd/rpc-errors.js'
import { RpcError } from '../protocol/grpc/status.js'
import { isDeadlineExceeded } from './errors.js'
import { chooseRecovery, classifyFailure } from './failure-rules.js'

/**
 * The maximum number of attempts, including the first but not those that were rejected for lack of
 * a leader. With one endpoint, the delays between them add up to 2.5 s.
 */
const maxAttempts = 100

/** The delay between attempts. It has 10% jitter, so that clients do not retry in lockstep. */
const retryDelayMs = 25

/**
 * The longest delay between attempts while there is no leader. It is short because an election
 * usually takes only seconds.
 */
const maxLeaderBackoffMs = 400

/**
 * Returns the timeout of an attempt, counted from 1, of a request whose caller has no suitable
 * deadline. It doubles from 2 s to 64 s, so that a slow server succeeds eventually.
 */
export const attemptTimeoutMs = (attempt: number): number => 1000 * 2 ** Math.min(attempt, 6)

interface RetryDeps {
  clock: Clock
  random: Random
  endpointCount: number
  /**
   * Sends the next attempt to another endpoint, because the current one responds but cannot serve
   * the call.
   */
  switchAddress(failure: unknown): void
}

interface RetryOptions {
  /** Whether the call may reach a server twice. */
  isRepeatable: boolean
  /** Whether the call instructs members without a leader to reject it. */
  needsLeader?: boolean
  /** Continues after `maxAttempts`, with the longest delay. */
  isLongLived?: boolean | undefined
  deadline?: number | undefined
  /** Any of these signals cancels the retries. */
  signals?: readonly (AbortSignal | undefined)[]
  /** Returns true if an attempt failed because of its token, and the next will have a new one. */
  isTokenRenewable?(error: unknown): boolean
}

export async function withRetry<T>(
  call: () => Promise<T>,
  deps: RetryDeps,
  options: RetryOptions,
): Promise<T> {
  const { clock, random, endpointCount } = deps
  const { deadline, isRepeatable, needsLeader, isLongLived, signals = [] } = options
  const isPastDeadline = () => deadline !== undefined && clock.now() >= deadline
  // With several endpoints, try a majority of them without a delay, because another one may respond
  // immediately.
  const attemptsPerDelay = quorumSize(endpointCount)
  const traits = { isRepeatable, needsLeader, isLongLived, endpointCount }
  let leaderlessCount = 0
  let previousError: unknown
  for (let attempt = 1; ; ) {
    try {
      return await call()
    } catch (error) {
      if (signals.some((signal) => signal?.aborted)) throw error
      const isUnexplainedTimeout = hasTimedOut(error) && error.cause === undefined
      let waitMs = 0
      if (isLeaderless(error) && (needsLeader || error.unprocessed)) {
        deps.switchAddress(error)
        waitMs = backoffMs({ minMs: retryDelayMs, maxMs: maxLeaderBackoffMs }, ++leaderlessCount)
      } else {
        if (!options.isTokenRenewable?.(error)) {
          // Any other error is not the outcome of an attempt, but for example a passed deadline.
          if (!(error instanceof RpcError)) {
            const isExplained = !isUnexplainedTimeout || previousError === undefined
            throw isExplained
              ? error
              : new ContextError('deadlineExceeded', { cause: previousError })
          }
          const recovery = chooseRecovery(error, traits)
          if (recovery === 'giveUp') throw error
          if (recovery === 'switch') deps.switchAddress(error)
        }
        if (attempt >= maxAttempts) {
          if (!isLongLived) throw error
          waitMs = maxLeaderBackoffMs
        } else if (attempt++ % attemptsPerDelay === 0) waitMs = retryDelayMs
      }
      if (waitMs > 0 && !isPastDeadline()) {
        const stop = new LinkedAbortController(...signals)
        await pause(deps, withJitter(waitMs, random), { deadline, signal: stop.signal })
        stop.abort()
      }
      if (isPastDeadline()) throw deadlineError(error, previousError)
      // The server can end the last attempt just before the deadline has passed here.
      if (!isUnexplainedTimeout || previousError === undefined) previousError = error
    }
  }
}

const hasTimedOut = (error: unknown): error is Error =>
  error instanceof RpcError ? isDeadlineExceeded(error) : isTimeout(error)

const isLeaderless = (error: unknown): error is RpcError =>
  error instanceof RpcError && classifyFailure(error) === 'noLeader'

/**
 * Returns the error for a call whose deadline passed before it could be retried. Its cause is the
 * most informative failure.
 */
function deadlineError(error: unknown, previousError: unknown): unknown {
  if (error instanceof RpcError && isDeadlineExceeded(error)) {
    const isExplained = error.cause !== undefined || previousError === undefined
    return isExplained ? error : new ContextError('deadlineExceeded', { cause: previousError })
  }
  const cause = isLeaderless(error) ? new EtcdError('noLeader', { cause: error }) : error
  return new ContextError('deadlineExceeded', { cause })
}
