// `RenewalQueue` sends the renewals of many leases on a few shared keep-alive streams, because a
// server may limit the streams of a connection. etcd handles the renewals of one stream one after
// another, so another stream is opened when all are busy, up to a limit.
//
//   event on a stream        effect on its renewals
//   a response               The oldest renewal of that lease succeeds. A proxy may reorder leases.
//   permission denied        The oldest one is the cause and fails. The others are sent again.
//   any other failure        All fail.
//   no response in time,     All are repeated on another stream. This one is overdue: it gets no
//   a lost race, a new term  more renewals, but it stays open, and the first response wins.
//
// A renewal is harmless, so silence may repeat it. It must not cancel it, because every attempt on
// a slow cluster would then be canceled, and the lease lost.

import type { Timer } from '../../platform/time/clock.js'
import { type ClockReading, readClocks } from '../../platform/time/clock-jumps.js'
import { LeaseKeepAliveRequest, LeaseKeepAliveResponse } from '../../protocol/etcd/gen/rpc.js'
import { etcdErrorCode } from '../../protocol/etcd/rpc-errors.js'
import { RpcError, Status } from '../../protocol/grpc/status.js'
import type { CallStream, Calls } from '../contracts/calls.js'

const keepAlivePath = '/etcdserverpb.Lease/LeaseKeepAlive'

/**
 * The limit on the unanswered renewals of a stream. It hides the network's latency, and bounds the
 * number that are sent again when one lease is denied.
 */
const maxRenewalsPerStream = 64

export interface Renewal {
  readonly response: LeaseKeepAliveResponse
  /** When the request was sent. The lease's guaranteed lifetime counts from then. */
  readonly sentAt: ClockReading
}

export interface RenewalOptions {
  readonly signal: AbortSignal
  /** How long the stream may be silent before the request is repeated. */
  readonly repeatAfterMs: number
  readonly onRepeat?: (() => void) | undefined
}

interface RenewalRequest extends RenewalOptions {
  /** Whether it has succeeded, failed or been aborted. */
  isSettled: boolean
  /** The ID in the form in which a response has it. */
  readonly leaseId: string
  readonly message: Uint8Array
  resolve(renewal: Renewal): void
  reject(error: unknown): void
}

/** Returns whether the user may not renew a lease, although other leases may work. */
export const isRenewalDenied = (error: unknown): boolean =>
  error instanceof RpcError && etcdErrorCode(error.details) === 'permissionDenied'

interface RenewalQueueOptions {
  getMaxStreams(): number
  /** The `Clock.now()` at which every stream fails. */
  readonly deadline?: number | undefined
}

export class RenewalQueue {
  readonly #calls: Calls
  readonly #options: RenewalQueueOptions
  readonly #streams = new Set<RenewalStream>()
  /** These have no more streams than the others, so that both stay within the server's limit. */
  readonly #overdueStreams = new Set<RenewalStream>()
  /** The requests that no stream has taken yet. Each lease has at most one. */
  readonly #waiting: RenewalRequest[] = []

  constructor(calls: Calls, options: RenewalQueueOptions) {
    this.#calls = calls
    this.#options = options
  }

  /** Renews a lease, or throws the first failure of a stream that is not overdue, unconverted. */
  async renew(ID: string, options: RenewalOptions): Promise<Renewal> {
    const message = LeaseKeepAliveRequest.encode({ ID }).finish()
    const leaseId = LeaseKeepAliveRequest.decode(message).ID
    const { signal } = options
    signal.throwIfAborted()
    let request: RenewalRequest | undefined
    const abort = (): void => request?.reject(signal.reason)
    signal.addEventListener('abort', abort)
    try {
      return await new Promise<Renewal>((resolve, reject) => {
        request = { ...options, isSettled: false, leaseId, message, resolve, reject }
        this.#waiting.push(request)
        this.#dispatch()
      })
    } finally {
      signal.removeEventListener('abort', abort)
      if (request !== undefined) request.isSettled = true
      for (const stream of this.#overdueStreams) if (!stream.isNeeded) this.#close(stream)
    }
  }

  /** Closes the streams. Every renewal must have ended or been aborted. */
  closeStreams(): void {
    for (const stream of [...this.#streams, ...this.#overdueStreams]) this.#close(stream)
    this.#waiting.length = 0
  }

  #close(stream: RenewalStream): void {
    stream.close()
    this.#streams.delete(stream)
    this.#overdueStreams.delete(stream)
  }

  /** The idle streams may have the same member and token, and a retry must not try each in turn. */
  #closeIdleStreams(): void {
    for (const stream of this.#streams) if (stream.load === 0) this.#close(stream)
  }

  #dispatch(): void {
    for (let next = this.#waiting[0]; next !== undefined; next = this.#waiting[0]) {
      if (!next.isSettled) {
        const stream = this.#chooseStream()
        if (stream === undefined) return
        stream.add(next)
      }
      this.#waiting.shift()
    }
  }

  /** Returns an idle stream, a new one, or the least busy one that has capacity. */
  #chooseStream(): RenewalStream | undefined {
    let best: RenewalStream | undefined
    for (const stream of this.#streams) {
      if (stream.load < (best?.load ?? maxRenewalsPerStream)) best = stream
    }
    if (best?.load === 0 || this.#streams.size >= this.#options.getMaxStreams()) return best
    const stream: RenewalStream = new RenewalStream(this.#calls, {
      deadline: this.#options.deadline,
      onResponse: () => this.#dispatch(),
      onOverdue: (requests, cause) => this.#handleOverdue(stream, requests, cause),
      onFailure: (error, requests) => this.#handleFailure(stream, error, requests),
    })
    this.#streams.add(stream)
    return stream
  }

  #handleOverdue(stream: RenewalStream, requests: RenewalRequest[], cause: OverdueCause): void {
    if (!this.#streams.delete(stream)) return
    // A race on a distant cluster can outlast the lease, and a leader with a slow disk serves
    // probes but holds renewals. The repeat therefore goes to another member.
    if (cause.hasTimedOut && stream.isNeeded) this.#calls.switchAddress()
    // At the limit, the oldest streams are kept, because a slow member responds to them first.
    const isKept = stream.isNeeded && this.#overdueStreams.size < this.#options.getMaxStreams()
    if (isKept) this.#overdueStreams.add(stream)
    else stream.close()
    this.#closeIdleStreams()
    for (const request of requests) if (!request.isSettled) request.onRepeat?.()
    this.#waiting.unshift(...requests)
    this.#dispatch()
  }

  #handleFailure(failed: RenewalStream, error: unknown, requests: RenewalRequest[]): void {
    // The renewals of an overdue stream have already been repeated.
    if (this.#overdueStreams.delete(failed)) return
    this.#streams.delete(failed)
    if (isRenewalDenied(error)) {
      requests.shift()?.reject(error)
      this.#waiting.unshift(...requests)
    } else {
      const calls = this.#calls
      if (!calls.isTokenRenewable(error) && !calls.recoverStream(error)) calls.switchAddress(error)
      for (const request of requests) request.reject(error)
      this.#closeIdleStreams()
    }
    this.#dispatch()
  }
}

interface OverdueCause {
  /** Otherwise the channel has reported a lost race or a new term, and has chosen the member. */
  readonly hasTimedOut: boolean
}

interface RenewalStreamDeps {
  readonly deadline: number | undefined
  onResponse(): void
  /** Receives the unanswered requests, oldest first. */
  onOverdue(requests: RenewalRequest[], cause: OverdueCause): void
  /** Receives the unanswered requests, oldest first. It is not called after `close()`. */
  onFailure(error: unknown, requests: RenewalRequest[]): void
}

interface SentRenewal {
  readonly request: RenewalRequest
  readonly sentAt: ClockReading
  timer?: Timer
}

/** One keep-alive stream, which matches responses to requests and detects a silent member. */
class RenewalStream {
  readonly #calls: Calls
  readonly #deps: RenewalStreamDeps
  readonly #controller: AbortController
  /** The requests that were added during the login. */
  readonly #unsent: RenewalRequest[] = []
  readonly #sent: SentRenewal[] = []
  #stream: CallStream | undefined
  #lastResponseAtMs = Number.NEGATIVE_INFINITY

  constructor(calls: Calls, deps: RenewalStreamDeps) {
    this.#calls = calls
    this.#deps = deps
    this.#controller = calls.createController()
    void this.#run()
  }

  /** The number of unanswered requests. */
  get load(): number {
    return this.#unsent.length + this.#sent.length
  }

  /** Whether a response could still settle a request. */
  get isNeeded(): boolean {
    return this.#sent.some(({ request }) => !request.isSettled)
  }

  add(request: RenewalRequest): void {
    if (this.#stream === undefined) {
      this.#unsent.push(request)
      return
    }
    const renewal = { request, sentAt: readClocks(this.#calls.clock) }
    this.#sent.push(renewal)
    this.#startTimer(renewal, request.repeatAfterMs)
    this.#stream.expectResponse()
    // The write is not awaited: it only waits for buffer space, and a failure surfaces in `#run`.
    this.#stream.write(request.message).catch(() => {})
  }

  close(): void {
    for (const { timer } of this.#sent) timer?.cancel()
    this.#controller.abort()
    this.#stream?.cancel()
  }

  async #run(): Promise<void> {
    const { signal } = this.#controller
    try {
      const { deadline } = this.#deps
      this.#stream = await this.#calls.stream(keepAlivePath, {
        signal,
        needsLeader: true,
        deadlineMs: deadline === undefined ? undefined : deadline - this.#calls.clock.now(),
        onRepeat: () => this.#reportOverdue({ hasTimedOut: false }),
      })
      for (const request of this.#unsent.splice(0)) if (!request.isSettled) this.add(request)
      for await (const message of this.#stream) this.#receive(message)
      throw new RpcError(Status.unavailable, 'the server has ended the stream')
    } catch (error) {
      const wasClosed = signal.aborted
      this.close()
      if (wasClosed) return
      this.#stream?.reportFailure(error)
      this.#deps.onFailure(error, [...this.#sent.map(({ request }) => request), ...this.#unsent])
    }
  }

  #receive(message: Buffer): void {
    const response = LeaseKeepAliveResponse.decode(message)
    const index = this.#sent.findIndex(({ request }) => request.leaseId === response.ID)
    const [renewal] = index < 0 ? [] : this.#sent.splice(index, 1)
    if (renewal === undefined) return
    this.#lastResponseAtMs = this.#calls.clock.now()
    renewal.timer?.cancel()
    if (this.#sent.length > 0) this.#stream?.expectResponse()
    renewal.request.resolve({ response, sentAt: renewal.sentAt })
    this.#deps.onResponse()
  }

  #reportOverdue(cause: OverdueCause): void {
    this.#deps.onOverdue(
      this.#sent.map(({ request }) => request),
      cause,
    )
  }

  /** Reports the stream as overdue, unless the member is still responding to the other renewals. */
  #startTimer(renewal: SentRenewal, delayMs: number): void {
    const { clock } = this.#calls
    const { repeatAfterMs } = renewal.request
    renewal.timer = clock.after(delayMs, () => {
      const remainingMs = this.#lastResponseAtMs + repeatAfterMs - clock.now()
      if (remainingMs > 0) this.#startTimer(renewal, remainingMs)
      else this.#reportOverdue({ hasTimedOut: true })
    })
  }
}
