// lease-keeper.ts: keeps one lease alive: a request at once, then one every third of the TTL, over
// as many streams as it takes. One that is not answered in time is made again at another member, if
// there is one. The lease counts as lost when an answer has no TTL left, or when the last renewal
// was asked for a whole TTL ago: the server may have let it expire, whatever the reason.
//
//     asked, TTL 60        20 s later      20 s later: connection gone, tried again
//     |--------------------|---------------|----------- … 60 s after the last one answered: lost
import { LeaseKeepAliveRequest, LeaseKeepAliveResponse } from '../protocol/etcd/gen/rpc.js'
import { EtcdError, etcdErrorCode } from '../protocol/etcd/rpc-errors.js'
import { RpcError, Status } from '../protocol/grpc/status.js'
import type { CallOptions, Calls } from './calls.js'
import type { KeepAliveOptions } from './connection.js'
import { type ClockReading, LeaseExpiry, readClocks } from './lease-expiry.js'
import { pause } from './retry.js'

const keepAlivePath = '/etcdserverpb.Lease/LeaseKeepAlive'

/** Between the beginnings of streams that break. */
const retryDelayMs = 500

/** How long a member may take to renew a lease: this, or a third of a TTL that is short. */
const maxRenewalTimeoutMs = 2000

/** The first answer is waited for this long when --dial-timeout sets no bound. */
const defaultFirstResponseMs = 5000

type KeepAliveLoopOptions = Omit<KeepAliveOptions, 'once' | 'deadlineMs'> & {
  dialTimeoutMs: number
}

/** Yields every renewal; ends when the lease is lost or the signal is aborted. */
export async function* keepLeaseAlive(
  calls: Calls,
  leaseId: string,
  { signal, dialTimeoutMs, ttlSeconds, life: callerExpiry }: KeepAliveLoopOptions,
): AsyncGenerator<LeaseKeepAliveResponse, void, undefined> {
  const { clock } = calls
  const firstResponseMs = dialTimeoutMs > 0 ? dialTimeoutMs + 1000 : defaultFirstResponseMs
  let ttlMs = ttlSeconds === undefined ? firstResponseMs : ttlSeconds * 1000
  const expiry = callerExpiry ?? new LeaseExpiry(clock, ttlMs)
  const stopSignal = AbortSignal.any([expiry.signal, calls.signal(signal)])
  try {
    while (!expiry.isOver && !stopSignal.aborted) {
      const startedAt = clock.now()
      try {
        const options = { signal: stopSignal, timeoutMs: renewalTimeoutMs(ttlMs) }
        for await (const { response, sentAt } of renewals(calls, leaseId, options)) {
          ttlMs = Number(response.TTL) * 1000
          if (ttlMs <= 0) return
          expiry.renew(ttlMs, sentAt)
          if (expiry.isOver) return
          yield response
        }
      } catch (error) {
        if (stopSignal.aborted) return
        // Whatever it is may pass before the lease does: no leader, no server, no valid token.
        if (!(error instanceof RpcError)) throw error
        if (etcdErrorCode(error.details) !== undefined) calls.switchAddress()
        await calls.renewToken(error).catch(() => false)
      }
      const delayMs = startedAt + retryDelayMs - clock.now()
      if (delayMs > 0) await pause({ clock }, delayMs, { signal: stopSignal }).catch(() => {})
    }
  } finally {
    expiry.end()
  }
}

const renewalTimeoutMs = (ttlMs: number): number => Math.min(ttlMs / 3, maxRenewalTimeoutMs)

/** One renewal. Throws EtcdError leaseNotFound when there is no such lease. */
export async function renewLeaseOnce(
  calls: Calls,
  leaseId: string,
  { signal, deadlineMs }: Pick<CallOptions, 'signal' | 'deadlineMs'>,
): Promise<LeaseKeepAliveResponse> {
  const { clock } = calls
  const deadline = deadlineMs === undefined ? undefined : clock.now() + deadlineMs
  const timeoutMs = renewalTimeoutMs(deadlineMs ?? Number.POSITIVE_INFINITY)
  /** What the server said last says more than that the time is over. */
  let lastServerError: RpcError | undefined
  for (;;) {
    const remainingMs = deadline === undefined ? undefined : deadline - clock.now()
    if (lastServerError !== undefined && remainingMs !== undefined && remainingMs <= 0)
      throw calls.convertError(lastServerError, { signal })
    try {
      const options = { signal, deadlineMs: remainingMs, timeoutMs }
      for await (const { response } of renewals(calls, leaseId, options)) {
        if (Number(response.TTL) <= 0) throw new EtcdError('leaseNotFound')
        return response
      }
    } catch (error) {
      if (!(error instanceof RpcError)) throw error
      const isTransient = error.code === Status.unavailable || error.code === Status.internal
      const isTimedOut = error.code === Status.deadlineExceeded && lastServerError !== undefined
      if (isTimedOut) throw calls.convertError(lastServerError, { signal })
      if (!isTransient && !(await calls.renewToken(error)))
        throw calls.convertError(error, { signal })
      if (etcdErrorCode(error.details) !== undefined) lastServerError = error
    }
    await pause(calls, retryDelayMs, { deadline, signal: calls.signal(signal) })
  }
}

interface RenewalOptions extends Pick<CallOptions, 'signal' | 'deadlineMs'> {
  /** How long each answer may take. */
  timeoutMs: number
}

interface Renewal {
  response: LeaseKeepAliveResponse
  sentAt: ClockReading
}

/** The answers of one stream, a request before each. */
async function* renewals(
  calls: Calls,
  leaseId: string,
  { timeoutMs, ...options }: RenewalOptions,
): AsyncGenerator<Renewal, void, undefined> {
  const { clock } = calls
  const stream = calls.stream(keepAlivePath, { ...options, needsLeader: true })
  const responses = stream[Symbol.asyncIterator]()
  // One for all pauses: signals that are put together are remembered for as long as their sources.
  const stopSignal = calls.signal(options.signal)
  const request = LeaseKeepAliveRequest.encode({ ID: leaseId }).finish()
  try {
    for (;;) {
      const sentAt = readClocks(clock)
      // Not awaited: it resolves when there is room, and a failure shows in the iteration.
      stream.write(request).catch(() => {})
      const timer = clock.after(timeoutMs, () => stream.abandon())
      const { done, value } = await responses.next().finally(() => timer.cancel())
      if (done) return
      const response = LeaseKeepAliveResponse.decode(value)
      yield { response, sentAt }
      // A slow consumer costs nothing: what it took is part of the wait.
      const nextAt = sentAt.now + (Number(response.TTL) * 1000) / 3
      await pause(calls, nextAt - clock.now(), { signal: stopSignal })
    }
  } finally {
    stream.cancel()
  }
}
