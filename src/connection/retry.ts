// This module retries a call. `decideRetry()` chooses the step after a failed attempt, and
// `withRetry()` carries it out, until the deadline passes or a signal is aborted.
//
//   failure                              the call is sent again   limit
//   rejected for lack of a leader        yes, elsewhere           only the deadline
//   a token that can be renewed          yes                      `maxAttempts`
//   transient, and without effect        yes                      `maxAttempts`
//   transient, but perhaps applied       only if `isRepeatable`   `maxAttempts`
//   permanent                            no
//
// An ordinary write is not repeatable. It is therefore sent twice only if the first attempt
// certainly had no effect, and never after a timeout or a connection that broke during the call.
// Writes send the `hasleader` header, so that a member without a leader rejects them before it
// appends anything to its log. `failure-rules.ts` says which error belongs to which row.
//
// The number of attempts and the delay between them are those of etcd's Go client. A call that
// `isLongLived` has no limit on its attempts.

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
import {
  chooseRecovery,
  classifyFailure,
  type Recovery,
  type RequestTraits,
} from './failure-rules.js'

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
 * The timer of a server or a proxy may fire slightly early, so a timeout this close to the deadline
 * is the deadline itself. Another attempt could not succeed, but the server would execute it.
 */
const deadlineToleranceMs = 25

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
  const { deadline, signals = [] } = options
  const isPastDeadline = (error: unknown): boolean =>
    deadline !== undefined &&
    deps.clock.now() >= deadline - (hasTimedOut(error) ? deadlineToleranceMs : 0)
  let state = firstAttempt
  for (;;) {
    try {
      return await call()
    } catch (error) {
      if (signals.some((signal) => signal?.aborted)) throw error
      const failure = { error, isTokenRenewable: options.isTokenRenewable?.(error) === true }
      const step = decideRetry(state, failure, { ...options, endpointCount: deps.endpointCount })
      if (step.endpoint === 'other') deps.switchAddress(error)
      if (step.action === 'giveUp') throw step.error
      if (step.delayMs > 0 && !isPastDeadline(error)) await waitToRetry(step.delayMs, deps, options)
      if (isPastDeadline(error)) throw deadlineError(error, state)
      state = step.state
    }
  }
}

async function waitToRetry(
  delayMs: number,
  deps: RetryDeps,
  { deadline, signals = [] }: RetryOptions,
): Promise<void> {
  const stop = new LinkedAbortController(...signals)
  await pause(deps, withJitter(delayMs, deps.random), { deadline, signal: stop.signal })
  stop.abort()
}

export interface RetryState {
  /** The number of the current attempt, counted as for `maxAttempts`. */
  readonly attempt: number
  /** The number of attempts that were rejected for lack of a leader. */
  readonly leaderlessCount: number
  /** The earlier failure that explains a timeout which has no cause of its own. */
  readonly previousError: unknown
}

export const firstAttempt: RetryState = { attempt: 1, leaderlessCount: 0, previousError: undefined }

interface FailedAttempt {
  readonly error: unknown
  readonly isTokenRenewable: boolean
}

/** `endpoint` says where the next attempt goes, and also the connection's later calls. */
type RetryStep = { readonly endpoint: 'same' | 'other' } & (
  | { readonly action: 'giveUp'; readonly error: unknown }
  | { readonly action: 'retry'; readonly delayMs: number; readonly state: RetryState }
)

export function decideRetry(
  state: RetryState,
  failure: FailedAttempt,
  request: RequestTraits,
): RetryStep {
  const { error } = failure
  const recovery = recoveryOf(failure, request)
  const endpoint = recovery === 'switch' || recovery === 'waitForLeader' ? 'other' : 'same'
  // A bare timeout does not replace a more informative failure. The server can report one just
  // before the deadline has passed here.
  const previousError = isBareTimeout(error) ? (state.previousError ?? error) : error
  const retry = (delayMs: number, counts?: Partial<RetryState>): RetryStep => {
    return { action: 'retry', endpoint, delayMs, state: { ...state, ...counts, previousError } }
  }

  if (recovery === 'giveUp') {
    const finalError = error instanceof RpcError ? error : explainTimeout(error, state)
    return { action: 'giveUp', endpoint, error: finalError }
  }
  if (recovery === 'waitForLeader') {
    const leaderlessCount = state.leaderlessCount + 1
    const backoff = { minMs: retryDelayMs, maxMs: maxLeaderBackoffMs }
    return retry(backoffMs(backoff, leaderlessCount), { leaderlessCount })
  }
  if (state.attempt >= maxAttempts)
    return request.isLongLived ? retry(maxLeaderBackoffMs) : { action: 'giveUp', endpoint, error }
  // A majority of the endpoints is tried without a delay, because another one may respond at once.
  const hasTriedMajority = state.attempt % quorumSize(request.endpointCount) === 0
  return retry(hasTriedMajority ? retryDelayMs : 0, { attempt: state.attempt + 1 })
}

function recoveryOf(
  { error, isTokenRenewable }: FailedAttempt,
  request: RequestTraits,
): Recovery | 'waitForLeader' {
  if (isLeaderless(error) && (request.needsLeader || error.unprocessed)) return 'waitForLeader'
  if (isTokenRenewable) return 'retry'
  // Any other error is not the outcome of an attempt, but for example a passed deadline.
  return error instanceof RpcError ? chooseRecovery(error, request) : 'giveUp'
}

const isLeaderless = (error: unknown): error is RpcError =>
  error instanceof RpcError && classifyFailure(error) === 'noLeader'

const hasTimedOut = (error: unknown): error is Error =>
  error instanceof RpcError ? isDeadlineExceeded(error) : isTimeout(error)

const isBareTimeout = (error: unknown): boolean => hasTimedOut(error) && error.cause === undefined

/** Gives a timeout that has no cause the earlier failure as its cause. */
const explainTimeout = (error: unknown, { previousError }: RetryState): unknown =>
  isBareTimeout(error) && previousError !== undefined
    ? new ContextError('deadlineExceeded', { cause: previousError })
    : error

/** Returns the error for a call whose deadline has passed before `error` could be retried. */
function deadlineError(error: unknown, state: RetryState): unknown {
  if (hasTimedOut(error)) return explainTimeout(error, state)
  const cause = isLeaderless(error) ? new EtcdError('noLeader', { cause: error }) : error
  return new ContextError('deadlineExceeded', { cause })
}
