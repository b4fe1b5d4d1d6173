// This module keeps leases alive. It renews a lease immediately and then every third of its TTL, on
// the shared streams of a `RenewalQueue`. A renewal that gets no response in time is repeated,
// and the first response wins. A jump of the wall clock causes a renewal at once, because the
// machine may have slept. `keep-alive-state.ts` decides the times, and `RenewalLoop` acts on them.
//
// A renewal that fails with any gRPC status is retried. The lease counts as lost in three cases, of
// which `LeaseExpiry` detects the last two:
//
//   - A response has no TTL left, because the lease has expired or was revoked.
//   - A whole TTL has passed since the last successful renewal was sent. Until the first response,
//     an unknown TTL is taken to be the dial timeout plus one second.
//   - The wall clock has jumped past that time, and no new renewal confirms the lease in time.
//
// For example, with a TTL of 60 s:
//
//   time   event
//    0 s   a renewal succeeds
//   20 s   a renewal succeeds
//   40 s   a renewal fails and is retried
//   80 s   the lease counts as lost, unless a retry has succeeded

import { toCallSignal } from '../../platform/abort/call-signal.js'
import { ContextError } from '../../platform/abort/context-error.js'
import { LinkedAbortController } from '../../platform/abort/linked-abort.js'
import { ClockJumps, type ClockReading } from '../../platform/time/clock-jumps.js'
import { pause } from '../../platform/time/pause.js'
import type { LeaseKeepAliveResponse } from '../../protocol/etcd/gen/rpc.js'
import { RpcError } from '../../protocol/grpc/status.js'
import { isCertificateRefused } from '../auth/login.js'
import type { KeepAliveOptions } from '../connection.js'
import type { Calls } from '../contracts/calls.js'
import { findProxyError } from './grpc-proxy-check.js'
import {
  afterFailure,
  afterRenewal,
  hasTimeToWait,
  initialState,
  type KeepAliveState,
  repeatAfterMs,
} from './keep-alive-state.js'
import { LeaseExpiry } from './lease-expiry.js'
import { type Renewal, RenewalQueue } from './renewal-queue.js'

/** The timeout of the first response if neither `ttlSeconds` nor `dialTimeoutMs` sets one. */
const defaultFirstResponseMs = 5000

/** The limit on the keep-alive streams of a connection, if the server allows many more. */
const maxStreams = 16

/** The share of the server's stream limit that renewals may use. The rest is for other calls. */
const maxShareOfStreams = 1 / 4

/** Without a reason, every abort would create an error with a stack trace, which is slow. */
const endOfRound = 'the next renewal is due'

interface LeaseKeeperDeps {
  calls: Calls
  dialTimeoutMs: number
  /** Returns the server's limit on concurrent streams, if it is known. */
  getStreamLimit(): number | undefined
  /** Returns why no endpoint could be reached, if that is so. */
  getConnectError(): Error | undefined
}

type Queues = Readonly<Record<KeepAliveState['queue'], RenewalQueue>>

/** Keeps the leases of one connection alive. */
export class LeaseKeeper {
  readonly #deps: LeaseKeeperDeps
  readonly #queues: Queues
  #leaseCount = 0

  constructor(deps: LeaseKeeperDeps) {
    this.#deps = deps
    const getMaxStreams = (): number => {
      const share = Math.floor((deps.getStreamLimit() ?? 0) * maxShareOfStreams)
      return Math.max(1, Math.min(share, maxStreams))
    }
    this.#queues = {
      shared: new RenewalQueue(deps.calls, { getMaxStreams }),
      denied: new RenewalQueue(deps.calls, { getMaxStreams: () => 1 }),
    }
  }

  /**
   * Yields the response to each renewal that confirms the lease. Ends when the lease is lost or the
   * signal is aborted, and throws if the cause is that the cluster refuses access, because the
   * lease may then be alive. A proxy that omits the login counts as such a refusal.
   */
  async *keepAlive(
    leaseId: string,
    options: Omit<KeepAliveOptions, 'once' | 'deadlineMs'>,
  ): AsyncGenerator<LeaseKeepAliveResponse, void, undefined> {
    const { signal, ttlSeconds, life, confirmationTimeoutMs } = options
    const { calls, dialTimeoutMs } = this.#deps
    const { clock } = calls
    // The check may take longer than the timeout of the first response, so it comes first.
    if (life === undefined) await checkToken(calls, toCallSignal(signal))
    const firstResponseMs = dialTimeoutMs > 0 ? dialTimeoutMs + 1000 : defaultFirstResponseMs
    const ttlMs = ttlSeconds === undefined ? firstResponseMs : ttlSeconds * 1000
    const expiry = life ?? new LeaseExpiry(clock, ttlMs, { confirmationTimeoutMs })
    const controller = calls.createController(expiry.signal, signal)
    const lease = { ...options, leaseId, ttlMs, expiry, signal: controller.signal }
    const loop = new RenewalLoop(lease, { ...this.#deps, queues: this.#queues })
    const unsubscribe = ClockJumps.of(clock).subscribe(() => loop.handleClockJump())
    this.#leaseCount++
    try {
      yield* loop.run()
    } finally {
      unsubscribe()
      expiry.end()
      controller.abort()
      if (--this.#leaseCount === 0)
        for (const queue of Object.values(this.#queues)) queue.closeStreams()
    }
  }
}

interface KeptLease extends Pick<KeepAliveOptions, 'onError' | 'onUnconfirmedEnd' | 'onLeaseGone'> {
  readonly leaseId: string
  /** The TTL that is assumed until the first response. */
  readonly ttlMs: number
  readonly expiry: LeaseExpiry
  /** Aborted when the lease is over, the caller cancels, or the connection closes. */
  readonly signal: AbortSignal
}

/** A round is one renewal and the delay after it. Aborting it starts the next round at once. */
interface Round {
  readonly controller: AbortController
  readonly start: ClockReading
  phase: 'requesting' | 'waiting'
}

interface RenewalLoopDeps extends LeaseKeeperDeps {
  readonly queues: Queues
}

/** Renews one lease. */
class RenewalLoop {
  readonly #lease: KeptLease
  readonly #deps: RenewalLoopDeps
  readonly #jumps: ClockJumps
  #state: KeepAliveState
  #round: Round | undefined
  /** The total of the forward jumps that `#isOutdated` has already judged. */
  #seenJumpedMs: number

  constructor(lease: KeptLease, deps: RenewalLoopDeps) {
    this.#lease = lease
    this.#deps = deps
    this.#jumps = ClockJumps.of(deps.calls.clock)
    const { now, jumpedMs } = this.#jumps.read()
    this.#state = initialState({ ttlMs: lease.ttlMs, nowMs: now })
    this.#seenJumpedMs = jumpedMs
  }

  async *run(): AsyncGenerator<LeaseKeepAliveResponse, void, undefined> {
    const { expiry, signal } = this.#lease
    while (!expiry.isOver && !signal.aborted) {
      const round = this.#startRound()
      try {
        const { response, sentAt } = await this.#request(round)
        const ttlMs = Number(response.TTL) * 1000
        if (ttlMs <= 0) return this.#lease.onLeaseGone?.()
        expiry.renew(ttlMs, sentAt)
        if (expiry.isOver) break
        this.#state = afterRenewal(this.#state, { ttlMs, sentAtMs: sentAt.now })
        if (!expiry.isUnconfirmed) yield response
      } catch (error) {
        if (round.controller.signal.aborted) continue
        this.#handleFailure(error)
      }
      const delayMs = this.#delayMsAfter(round)
      if (delayMs > 0) await pause(this.#deps.calls, delayMs, round.controller).catch(() => {})
    }
    if (expiry.hasTtlElapsed) this.#reportExpiry()
  }

  handleClockJump(): void {
    const round = this.#round
    if (round === undefined) return
    if (round.phase === 'waiting' || this.#isOutdated(round)) round.controller.abort(endOfRound)
  }

  /** Returns whether a new forward jump makes it pointless to wait for the round's response. */
  #isOutdated({ start: requested }: Round): boolean {
    const current = this.#jumps.read()
    const isNewJump = current.jumpedMs > Math.max(requested.jumpedMs, this.#seenJumpedMs)
    if (!isNewJump) return false
    this.#seenJumpedMs = current.jumpedMs
    return this.#lease.expiry.isUnconfirmed || !hasTimeToWait(this.#state, { requested, current })
  }

  #startRound(): Round {
    this.#round?.controller.abort(endOfRound)
    const controller = new LinkedAbortController(this.#lease.signal)
    this.#round = { controller, start: this.#jumps.read(), phase: 'requesting' }
    return this.#round
  }

  #request(round: Round): Promise<Renewal> {
    const { queue, ttlMs } = this.#state
    const options = {
      signal: round.controller.signal,
      repeatAfterMs: repeatAfterMs(ttlMs),
      onRepeat: () => void this.#checkProxy(),
    }
    return this.#deps.queues[queue].renew(this.#lease.leaseId, options).finally(() => {
      round.phase = 'waiting'
    })
  }

  #handleFailure(error: unknown): void {
    if (!(error instanceof RpcError)) throw error
    const { calls } = this.#deps
    const converted = calls.convertError(error)
    const isTokenRenewable = calls.isTokenRenewable(error)
    const failure = { error, converted, isTokenRenewable, nowMs: calls.clock.now() }
    const { state, isReported, suspectsProxy } = afterFailure(this.#state, failure)
    this.#state = state
    if (isReported) this.#lease.onError?.(converted)
    // The retry does not wait for this check, because the member may be the silent one.
    if (suspectsProxy) void this.#checkProxy()
  }

  /** If the wall clock has jumped during the round, the next renewal is due at once. */
  #delayMsAfter({ start }: Round): number {
    const { now, jumpCount } = this.#jumps.read()
    return jumpCount === start.jumpCount ? this.#state.nextAtMs - now : 0
  }

  /** Only a lease that has never been renewed can be blocked by a proxy. */
  async #checkProxy(): Promise<void> {
    const { signal, onError } = this.#lease
    if (this.#state.isRenewed) return
    const refusal = await findProxyError(this.#deps.calls, signal)
    if (refusal === undefined || this.#state.isRenewed || signal.aborted) return
    this.#state = { ...this.#state, refusal }
    onError?.(refusal)
  }

  /** Throws if the TTL has passed because the cluster refuses access. */
  #reportExpiry(): void {
    // A renewal that is still waiting for a connection has not failed, so the state lacks this.
    const cause = this.#deps.getConnectError()
    if (isCertificateRefused(cause)) throw new ContextError('deadlineExceeded', { cause })
    if (this.#state.refusal !== undefined) throw this.#state.refusal
    this.#lease.onUnconfirmedEnd?.()
  }
}

async function checkToken(calls: Calls, signal: AbortSignal | undefined): Promise<void> {
  try {
    await calls.checkToken({ signal })
  } catch (error) {
    if (!signal?.aborted) throw calls.convertError(error)
  }
}
