// This module decides when the next renewal of a lease is sent, and which failures are reported.
// Its functions are pure, and `lease-keep-alive.ts` acts on their results.

import type { ClockReading } from '../../platform/time/clock-jumps.js'
import { etcdErrorCode } from '../../protocol/etcd/rpc-errors.js'
import type { RpcError } from '../../protocol/grpc/status.js'
import { isAccessRefused, isCertificateRefused } from '../auth/login.js'
import { isRenewalDenied } from './renewal-queue.js'

/** The minimum time between two retries for a lease. */
export const retryDelayMs = 500

/** A short TTL shortens that time, so that there is time to try every member. */
const minAttemptsPerTtl = 10

/** A renewal is repeated after this time, or after a third of the TTL if that is shorter. */
const maxRepeatAfterMs = 2000

/** A token can be outdated again at once if several roles change, so one new login is too few. */
const maxSilentRejections = 2

const retryIntervalMs = (ttlMs: number): number => Math.min(retryDelayMs, ttlMs / minAttemptsPerTtl)

export const repeatAfterMs = (ttlMs: number): number => Math.min(ttlMs / 3, maxRepeatAfterMs)

export interface KeepAliveState {
  /** The TTL of the last response, or the timeout of the first one. */
  readonly ttlMs: number
  /** When the next renewal is due. */
  readonly nextAtMs: number
  /** A failed renewal is retried at once, but not before this time. */
  readonly earliestRetryAtMs: number
  /** A denial ends the stream that carries it, so a denied lease leaves the shared streams. */
  readonly queue: 'shared' | 'denied'
  /** Whether any renewal has succeeded. */
  readonly isRenewed: boolean
  /** The number of rejected tokens since the last renewal. */
  readonly rejectionCount: number
  /** The last refusal of access since the last renewal. */
  readonly refusal: unknown
}

const withoutFailures = { queue: 'shared', rejectionCount: 0, refusal: undefined } as const

export const initialState = ({
  ttlMs,
  nowMs,
}: {
  ttlMs: number
  nowMs: number
}): KeepAliveState => ({
  ...withoutFailures,
  ttlMs,
  nextAtMs: nowMs,
  earliestRetryAtMs: nowMs + retryIntervalMs(ttlMs),
  isRenewed: false,
})

/** The schedule counts from the request, so that a slow consumer does not delay the next one. */
export const afterRenewal = (
  state: KeepAliveState,
  { ttlMs, sentAtMs }: { ttlMs: number; sentAtMs: number },
): KeepAliveState => ({
  ...state,
  ...withoutFailures,
  ttlMs,
  nextAtMs: sentAtMs + ttlMs / 3,
  isRenewed: true,
})

interface FailedRenewal {
  readonly error: RpcError
  /** The form in which `error` is reported. */
  readonly converted: unknown
  readonly isTokenRenewable: boolean
  readonly nowMs: number
}

interface RetryDecision {
  readonly state: KeepAliveState
  /** Whether the caller's `onError` receives the failure. */
  readonly isReported: boolean
  /** Whether the error is not one of etcd's, so that a proxy may have caused it. */
  readonly suspectsProxy: boolean
}

/** Every failure is retried, even a denial, because it may clear before the lease expires. */
export function afterFailure(
  state: KeepAliveState,
  { error, converted, isTokenRenewable, nowMs }: FailedRenewal,
): RetryDecision {
  const rejectionCount = state.rejectionCount + (isTokenRenewable ? 1 : 0)
  const isReported = !isTokenRenewable || rejectionCount > maxSilentRejections
  const isRefusal = isReported && (isAccessRefused(error) || isCertificateRefused(converted))
  const nextAtMs = Math.max(state.earliestRetryAtMs, nowMs)
  return {
    state: {
      ...state,
      nextAtMs,
      earliestRetryAtMs: nextAtMs + retryIntervalMs(state.ttlMs),
      queue: isRenewalDenied(error) ? 'denied' : state.queue,
      rejectionCount,
      refusal: isRefusal ? converted : state.refusal,
    },
    isReported,
    suspectsProxy: etcdErrorCode(error.details) === undefined,
  }
}

/**
 * Returns whether there is time to wait for a pending renewal and then for the next one, if every
 * forward jump of the wall clock since its request was a sleep.
 */
export function hasTimeToWait(
  { ttlMs }: KeepAliveState,
  { requested, current }: Record<'requested' | 'current', ClockReading>,
): boolean {
  const sleptMs = current.jumpedMs - requested.jumpedMs
  return requested.now + ttlMs - sleptMs - current.now >= 2 * repeatAfterMs(ttlMs)
}
