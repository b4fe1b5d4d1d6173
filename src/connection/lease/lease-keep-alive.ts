// This module keeps leases alive. It renews a lease immediately and then every third of its TTL, on
// the shared streams of a `RenewalQueue`. A renewal that gets no response in time is repeated,
// and the first response wins. A jump of the wall clock causes a renewal at once, because the
// machine may have slept. The lease counts as lost when a response has no TTL left, or when its
// `LeaseExpiry` is over. For example, with a TTL of 60 s:
//
//   time   event
//    0 s   a renewal succeeds
//   20 s   a renewal succeeds
//   40 s   a renewal fails and is retried
//   80 s   the lease counts as lost, unless a retry has succeeded

import { toCallSignal } from '../../platform/abort/call-signal.js'
import { ContextError, isTimeout } from '../../platform/abort/context-error.js'
import { LinkedAbortController } from '../../platform/abort/linked-abort.js'
import { ClockJumps, type ClockReading } from '../../platform/time/clock-jumps.js'
import { pause } from '../../platform/time/pause.js'
import type { LeaseKeepAliveResponse } from '../../protocol/etcd/gen/rpc.js'
import { EtcdError, etcdErrorCode } from '../../protocol/etcd/rpc-errors.js'
import { RpcError, Status } from '../../protocol/grpc/status.js'
import { isAccessRefused, isCertificateRefused } from '../auth/login.js'
import type { KeepAliveOptions } from '../connection.js'
import type { CallOptions, Calls } from '../contracts/calls.js'
import { UnsupportedError } from '../errors.js'
import { LeaseExpiry } from './lease-expiry.js'
import { isRenewalDenied, RenewalQueue } from './renewal-queue.js'

/** The minimum time between two retries for a lease. */
const retryDelayMs = 500

/** A short TTL shortens that time, so that there is time to try every member. */
const minAttemptsPerTtl = 10

/** A renewal is repeated after this time, or after a third of the TTL if that is shorter. */
const maxRepeatAfterMs = 2000

/** The timeout of the first response if neither `ttlSeconds` nor `dialTimeoutMs` sets one. */
const defaultFirstResponseMs = 5000

/** A token can be outdated again at once if several roles change, so one new login is too few. */
const maxSilentRejections = 2

/** The limit on the keep-alive streams of a connection, if the server allows many more. */
const maxStreams = 16

/** The share of the server's stream limit that renewals may use. The rest is for other calls. */
const maxShareOfStreams = 1 / 4

/** Without a reason, every abort would create an error with a stack trace, which is slow. */
const endOfRound = 'the next renewal is due'

/** etcd's gRPC proxy responds to the request that identifies it without calling a member. */
const proxyCheckTimeoutMs = 1000

interface LeaseKeeperDeps {
  calls: Calls
  dialTimeoutMs: number
  /** Returns the server's limit on concurrent streams, if it is known. */
  getStreamLimit(): number | undefined
  /** Returns why no endpoint could be reached, if that is so. */
  getConnectError(): Error | undefined
}

/** Keeps the leases of one connection alive. */
export class LeaseKeeper {
  readonly #deps: LeaseKeeperDeps
  readonly #queue: RenewalQueue
  /** Retries the leases that were denied, because each denial ends the stream that carries it. */
  readonly #deniedQueue: RenewalQueue
  #leaseCount = 0

  constructor(deps: LeaseKeeperDeps) {
    this.#deps = deps
    const getMaxStreams = (): number => {
      const share = Math.floor((deps.getStreamLimit() ?? 0) * maxShareOfStreams)
      return Math.max(1, Math.min(share, maxStreams))
    }
    this.#queue = new RenewalQueue(deps.calls, { getMaxStreams })
    this.#deniedQueue = new RenewalQueue(deps.calls, { getMaxStreams: () => 1 })
  }

  /**
   * Yields the response to every renewal. Ends when the lease is lost or the signal is aborted, and
   * throws if the cause is that the cluster refuses access, because the lease may then be alive.
   * A proxy that omits the login counts as such a refusal.
   */
  async *keepAlive(
    leaseId: string,
    options: Omit<KeepAliveOptions, 'once' | 'deadlineMs'>,
  ): AsyncGenerator<LeaseKeepAliveResponse, void, undefined> {
    const { signal, ttlSeconds, life, confirmationTimeoutMs, onError } = options
    const { calls, dialTimeoutMs } = this.#deps
    const { clock } = calls
    // The check may take longer than the timeout of the first response, so it comes first.
    if (life === undefined) await checkToken(calls, toCallSignal(signal))
    const firstResponseMs = dialTimeoutMs > 0 ? dialTimeoutMs + 1000 : defaultFirstResponseMs
    let ttlMs = ttlSeconds === undefined ? firstResponseMs : ttlSeconds * 1000
    const expiry = life ?? new LeaseExpiry(clock, ttlMs, { confirmationTimeoutMs })
    const controller = calls.createController(expiry.signal, signal)
    const stopSignal = controller.signal
    let queue = this.#queue
    let earliestRetryAtMs = clock.now() + retryIntervalMs(ttlMs)
    /** The last refusal of access since the last renewal. */
    let refusal: unknown
    let rejectionCount = 0
    /** Only a lease that has never been renewed can be blocked by a proxy. */
    let isRenewed = false
    const reportProxy = async (): Promise<void> => {
      if (isRenewed) return
      const error = await findProxyError(calls, stopSignal)
      if (error === undefined || isRenewed || stopSignal.aborted) return
      refusal = error
      onError?.(error)
    }
    const jumps = ClockJumps.of(clock)
    /** Cancels the current request or the delay after it, so that the next renewal is sent. */
    let round: AbortController | undefined
    /** When the renewal that has no response yet was requested. */
    let pendingSince: ClockReading | undefined
    let seenJumpedMs = jumps.read().jumpedMs
    /** Whether a new forward jump leaves too little time to wait for that renewal and the next. */
    const isOutdated = (requested: ClockReading): boolean => {
      const { now, jumpedMs } = jumps.read()
      if (jumpedMs === requested.jumpedMs || jumpedMs === seenJumpedMs) return false
      seenJumpedMs = jumpedMs
      const remainingMs = requested.now + ttlMs - (jumpedMs - requested.jumpedMs) - now
      return expiry.isUnconfirmed || remainingMs < 2 * repeatAfterMs(ttlMs)
    }
    const unsubscribe = jumps.subscribe(() => {
      if (pendingSince === undefined || isOutdated(pendingSince)) round?.abort(endOfRound)
    })
    this.#leaseCount++
    try {
      while (!expiry.isOver && !stopSignal.aborted) {
        let nextAtMs: number
        round?.abort(endOfRound)
        round = new LinkedAbortController(stopSignal)
        const start = jumps.read()
        try {
          const renewal = {
            signal: round.signal,
            repeatAfterMs: repeatAfterMs(ttlMs),
            onRepeat: () => void reportProxy(),
          }
          pendingSince = start
          const { response, sentAt } = await queue.renew(leaseId, renewal).finally(() => {
            pendingSince = undefined
          })
          refusal = undefined
          rejectionCount = 0
          isRenewed = true
          ttlMs = Number(response.TTL) * 1000
          if (ttlMs <= 0) return
          expiry.renew(ttlMs, sentAt)
          if (expiry.isOver) return
          queue = this.#queue
          // Schedule from the time of the request, so that a slow consumer does not delay the next
          // renewal.
          nextAtMs = sentAt.now + ttlMs / 3
          if (!expiry.isUnconfirmed) yield response
        } catch (error) {
          if (round.signal.aborted) continue
          // Retry after any RPC error (no leader, no server, an invalid token), since it may clear
          // before the lease expires.
          if (!(error instanceof RpcError)) throw error
          if (isRenewalDenied(error)) queue = this.#deniedQueue
          const converted = calls.convertError(error)
          const isRenewable = calls.isTokenRenewable(error)
          if (!isRenewable || ++rejectionCount > maxSilentRejections) {
            if (isAccessRefused(error) || isCertificateRefused(converted)) refusal = converted
            onError?.(converted)
          }
          // The retry does not wait for this check, because the member may be the silent one.
          if (etcdErrorCode(error.details) === undefined) void reportProxy()
          nextAtMs = Math.max(earliestRetryAtMs, clock.now())
          earliestRetryAtMs = nextAtMs + retryIntervalMs(ttlMs)
        }
        const delayMs = nextAtMs - clock.now()
        if (delayMs > 0 && jumps.read().jumpCount === start.jumpCount)
          await pause({ clock }, delayMs, { signal: round.signal }).catch(() => {})
      }
      // A renewal that is still waiting for a connection has not failed.
      const cause = this.#deps.getConnectError()
      if (isCertificateRefused(cause)) refusal = new ContextError('deadlineExceeded', { cause })
      if (refusal !== undefined && expiry.hasTtlElapsed) throw refusal
      if (expiry.hasTtlElapsed) options.onUnconfirmedEnd?.()
    } finally {
      unsubscribe()
      expiry.end()
      controller.abort()
      if (--this.#leaseCount === 0) {
        this.#queue.closeStreams()
        this.#deniedQueue.closeStreams()
      }
    }
  }
}

async function checkToken(calls: Calls, signal: AbortSignal | undefined): Promise<void> {
  try {
    await calls.checkToken({ signal })
  } catch (error) {
    if (!signal?.aborted) throw calls.convertError(error)
  }
}

/**
 * Returns the error for a renewal without a response, if it had a token and went to etcd's gRPC
 * proxy. The proxy renews leases without the token, and does not pass the rejection on.
 */
async function findProxyError(
  calls: Calls,
  signal: AbortSignal,
): Promise<UnsupportedError | undefined> {
  if (calls.getToken() === undefined) return undefined
  const options = { signal, deadlineMs: proxyCheckTimeoutMs }
  const isProxy = await import('../watch/server-bugs.js')
    .then(({ detectGrpcProxy }) => detectGrpcProxy(calls, options))
    .catch(() => false)
  if (!isProxy) return undefined
  return new UnsupportedError(
    'etcd grpc-proxy did not renew the lease: it omits the login, which newer servers require; ' +
      'connect to a member instead',
  )
}

const retryIntervalMs = (ttlMs: number): number => Math.min(retryDelayMs, ttlMs / minAttemptsPerTtl)

const repeatAfterMs = (ttlMs: number): number => Math.min(ttlMs / 3, maxRepeatAfterMs)

/** Renews a lease once. Throws an EtcdError with the code `leaseNotFound` if it does not exist. */
export async function renewLeaseOnce(
  calls: Calls,
  leaseId: string,
  { signal, deadlineMs }: Pick<CallOptions, 'signal' | 'deadlineMs'>,
): Promise<LeaseKeepAliveResponse> {
  const controller = calls.createController(signal)
  try {
    return await retryRenewal(calls, leaseId, { signal: controller.signal, deadlineMs })
  } catch (error) {
    // The queue rejects with the reason of the signal, which is a status only for a closed
    // connection.
    if (controller.signal.aborted && !(error instanceof RpcError))
      throw new ContextError('canceled')
    throw calls.convertError(error, { signal })
  } finally {
    controller.abort()
  }
}

async function retryRenewal(
  calls: Calls,
  leaseId: string,
  { signal, deadlineMs }: { signal: AbortSignal; deadlineMs: number | undefined },
): Promise<LeaseKeepAliveResponse> {
  const { clock } = calls
  const deadline = deadlineMs === undefined ? undefined : clock.now() + deadlineMs
  const queue = new RenewalQueue(calls, { getMaxStreams: () => 1, deadline })
  const options = { signal, repeatAfterMs: repeatAfterMs(deadlineMs ?? Number.POSITIVE_INFINITY) }
  /** The last error from the server, which is more informative than a timeout. */
  let lastServerError: RpcError | undefined
  for (;;) {
    try {
      const { response } = await queue.renew(leaseId, options)
      if (Number(response.TTL) <= 0) throw new EtcdError('leaseNotFound')
      return response
    } catch (error) {
      // The deadline can also pass before the request is sent.
      const isTimedOut =
        error instanceof RpcError ? error.code === Status.deadlineExceeded : isTimeout(error)
      if (isTimedOut) throw lastServerError ?? (await findProxyError(calls, signal)) ?? error
      if (!(error instanceof RpcError)) throw error
      if (!calls.isTokenRenewable(error) && !calls.recoverStream(error)) throw error
      if (etcdErrorCode(error.details) !== undefined) lastServerError = error
    } finally {
      queue.closeStreams()
    }
    await pause(calls, retryDelayMs, { deadline, signal })
  }
}
