// This module keeps one lease alive. It sends a renewal immediately and then every third of the
// TTL, opening new streams as needed. A renewal that gets no response in time is retried on another
// member, if there is one. The lease counts as lost when a response has no TTL left, or when the
// last successful renewal was sent a full TTL ago, since the server may then have expired it. For
// example, with a TTL of 60 s:
//
//   time   event
//    0 s   a renewal succeeds
//   20 s   a renewal succeeds
//   40 s   a renewal fails and is retried
//   80 s   the lease counts as lost, unless a retry has succeeded
import { LeaseKeepAliveRequest, LeaseKeepAliveResponse } from '../protocol/etcd/gen/rpc.js'
import { EtcdError, etcdErrorCode } from '../protocol/etcd/rpc-errors.js'
import { RpcError, Status } from '../protocol/grpc/status.js'
import type { CallOptions, Calls } from './calls.js'
import type { KeepAliveOptions } from './connection.js'
import { type ClockReading, LeaseExpiry, readClocks } from './lease-expiry.js'
import { pause } from './retry.js'

const keepAlivePath = '/etcdserverpb.Lease/LeaseKeepAlive'

/** The minimum time between the starts of two streams. */
const retryDelayMs = 500

/** A short TTL shortens that time, so that there is time to try every member. */
const minStreamsPerTtl = 10

/**
 * A member must respond to a renewal within this time, or within a third of the TTL if that is
 * shorter.
 */
const maxRenewalTimeoutMs = 2000

/** The timeout of the first response if neither `ttlSeconds` nor `dialTimeoutMs` sets one. */
const defaultFirstResponseMs = 5000

type KeepAliveLoopOptions = Omit<KeepAliveOptions, 'once' | 'deadlineMs'> & {
  dialTimeoutMs: number
}

/** Yields the response to every renewal. Ends when the lease is lost or the signal is aborted. */
export async function* keepLeaseAlive(
  calls: Calls,
  leaseId: string,
  { signal, dialTimeoutMs, ttlSeconds, life: callerExpiry, onError }: KeepAliveLoopOptions,
): AsyncGenerator<LeaseKeepAliveResponse, void, undefined> {
  const { clock } = calls
  const firstResponseMs = dialTimeoutMs > 0 ? dialTimeoutMs + 1000 : defaultFirstResponseMs
  let ttlMs = ttlSeconds === undefined ? firstResponseMs : ttlSeconds * 1000
  const expiry = callerExpiry ?? new LeaseExpiry(clock, ttlMs)
  const controller = calls.createController(expiry.signal, signal)
  const stopSignal = controller.signal
  try {
    while (!expiry.isOver && !stopSignal.aborted) {
      const startedAt = clock.now()
      try {
        const options = { signal: stopSignal, timeoutMs: renewalTimeoutMs(ttlMs) }
        for await (const { response, sentAt } of sendRenewals(calls, leaseId, options)) {
          ttlMs = Number(response.TTL) * 1000
          if (ttlMs <= 0) return
          expiry.renew(ttlMs, sentAt)
          if (expiry.isOver) return
          yield response
        }
      } catch (error) {
        if (stopSignal.aborted) return
        // Retry after any RPC error (no leader, no server, an invalid token), since it may clear
        // before the lease expires.
        if (!(error instanceof RpcError)) throw error
        if (!calls.isTokenRenewable(error) && !calls.recoverStream(error))
          calls.switchAddress(error)
        onError?.(calls.convertError(error))
      }
      const delayMs = startedAt + Math.min(retryDelayMs, ttlMs / minStreamsPerTtl) - clock.now()
      if (delayMs > 0) await pause({ clock }, delayMs, { signal: stopSignal }).catch(() => {})
    }
  } finally {
    expiry.end()
    controller.abort()
  }
}

const renewalTimeoutMs = (ttlMs: number): number => Math.min(ttlMs / 3, maxRenewalTimeoutMs)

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
    throw calls.convertError(error, { signal })
  } finally {
    controller.abort()
  }
}

async function retryRenewal(
  calls: Calls,
  leaseId: string,
  { signal, deadlineMs }: Omit<RenewalOptions, 'timeoutMs'>,
): Promise<LeaseKeepAliveResponse> {
  const { clock } = calls
  const deadline = deadlineMs === undefined ? undefined : clock.now() + deadlineMs
  const timeoutMs = renewalTimeoutMs(deadlineMs ?? Number.POSITIVE_INFINITY)
  /** The last error from the server, which is more informative than a timeout. */
  let lastServerError: RpcError | undefined
  for (;;) {
    const remainingMs = deadline === undefined ? undefined : deadline - clock.now()
    if (lastServerError !== undefined && remainingMs !== undefined && remainingMs <= 0)
      throw lastServerError
    try {
      const options = { signal, deadlineMs: remainingMs, timeoutMs }
      for await (const { response } of sendRenewals(calls, leaseId, options)) {
        if (Number(response.TTL) <= 0) throw new EtcdError('leaseNotFound')
        return response
      }
    } catch (error) {
      if (!(error instanceof RpcError)) throw error
      const isTimedOut = error.code === Status.deadlineExceeded && lastServerError !== undefined
      if (isTimedOut) throw lastServerError
      if (error.code === Status.deadlineExceeded) throw error
      if (!calls.isTokenRenewable(error) && !calls.recoverStream(error)) throw error
      if (etcdErrorCode(error.details) !== undefined) lastServerError = error
    }
    await pause(calls, retryDelayMs, { deadline, signal })
  }
}

interface RenewalOptions extends Pick<CallOptions, 'deadlineMs'> {
  signal: AbortSignal
  /** The timeout of each response. */
  timeoutMs: number
}

interface Renewal {
  response: LeaseKeepAliveResponse
  sentAt: ClockReading
}

/** Sends renewals on one stream and yields their responses. */
async function* sendRenewals(
  calls: Calls,
  leaseId: string,
  { timeoutMs, ...options }: RenewalOptions,
): AsyncGenerator<Renewal, void, undefined> {
  const { clock } = calls
  const stream = await calls.stream(keepAlivePath, { ...options, needsLeader: true })
  const responses = stream[Symbol.asyncIterator]()
  const request = LeaseKeepAliveRequest.encode({ ID: leaseId }).finish()
  try {
    for (;;) {
      const sentAt = readClocks(clock)
      // The write is not awaited: it only waits for buffer space, and a failure surfaces in the
      // iteration.
      stream.write(request).catch(() => {})
      const timer = clock.after(timeoutMs, () => stream.abandon())
      const { done, value } = await responses.next().finally(() => timer.cancel())
      if (done) return
      const response = LeaseKeepAliveResponse.decode(value)
      yield { response, sentAt }
      // Schedule from the time of the request, so that a slow consumer does not delay the next
      // renewal.
      const nextAt = sentAt.now + (Number(response.TTL) * 1000) / 3
      await pause(calls, nextAt - clock.now(), { signal: options.signal })
    }
  } catch (error) {
    stream.reportFailure(error)
    throw error
  } finally {
    stream.cancel()
  }
}
