// `RenewalQueue` sends the renewals of many leases on a few shared keep-alive streams, because a
// server may limit the streams of a connection. etcd handles the renewals of one stream one after
// another, so another stream is opened when all are busy, up to a limit.
//
//   event on a stream        effect on its renewals
//   a response               The oldest renewal of that lease succeeds. A proxy may reorder leases.
//   permission denied        The oldest one is the cause and fails. The others are sent again.
//   no response in time      All fail, and later streams avoid the member.
//   any other failure        All fail.

import type { Timer } from '../platform/clock.js'
import { LeaseKeepAliveRequest, LeaseKeepAliveResponse } from '../protocol/etcd/gen/rpc.js'
import { etcdErrorCode } from '../protocol/etcd/rpc-errors.js'
import { RpcError, Status } from '../protocol/grpc/status.js'
import type { CallStream, Calls } from './calls.js'
import { type ClockReading, readClocks } from './clock-jumps.js'

export const keepAlivePath = '/etcdserverpb.Lease/LeaseKeepAlive'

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
  /** How long the stream may be silent after the request was sent. */
  readonly timeoutMs: number
}

interface RenewalRequest extends RenewalOptions {
  /** The ID in the form in which a response has it. */
  readonly leaseId: string
  readonly message: Uint8Array
  resolve(renewal: Renewal): void
  reject(error: unknown): void
}

/** Returns whether the user may not renew a lease, although other leases may work. */
export const isRenewalDenied = (error: unknown): boolean =>
  error instanceof RpcError && etcdErrorCode(error.details) === 'permissionDenied'

export class RenewalQueue {
  readonly #calls: Calls
  readonly #getMaxStreams: () => number
  readonly #streams = new Set<RenewalStream>()
  /** The requests that no stream has taken yet. Each lease has at most one. */
  readonly #waiting: RenewalRequest[] = []

  constructor(calls: Calls, getMaxStreams: () => number) {
    this.#calls = calls
    this.#getMaxStreams = getMaxStreams
  }

  /** Makes one attempt to renew a lease. Its error is not converted. */
  async renew(ID: string, options: RenewalOptions): Promise<Renewal> {
    const message = LeaseKeepAliveRequest.encode({ ID }).finish()
    const leaseId = LeaseKeepAliveRequest.decode(message).ID
    const { signal } = options
    let abort = (): void => {}
    try {
      return await new Promise<Renewal>((resolve, reject) => {
        signal.throwIfAborted()
        abort = () => reject(signal.reason)
        signal.addEventListener('abort', abort)
        this.#waiting.push({ ...options, leaseId, message, resolve, reject })
        this.#dispatch()
      })
    } finally {
      signal.removeEventListener('abort', abort)
    }
  }

  /** Closes the streams. Every renewal must have ended or been aborted. */
  closeStreams(): void {
    for (const stream of this.#streams) stream.close()
    this.#streams.clear()
    this.#waiting.length = 0
  }

  #dispatch(): void {
    for (let next = this.#waiting[0]; next !== undefined; next = this.#waiting[0]) {
      if (!next.signal.aborted) {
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
    if (best?.load === 0 || this.#streams.size >= this.#getMaxStreams()) return best
    const stream: RenewalStream = new RenewalStream(this.#calls, {
      onResponse: () => this.#dispatch(),
      onFailure: (error, requests) => this.#handleFailure(stream, error, requests),
    })
    this.#streams.add(stream)
    return stream
  }

  #handleFailure(failed: RenewalStream, error: unknown, requests: RenewalRequest[]): void {
    this.#streams.delete(failed)
    if (isRenewalDenied(error)) {
      requests.shift()?.reject(error)
      this.#waiting.unshift(...requests)
    } else {
      const calls = this.#calls
      if (!calls.isTokenRenewable(error) && !calls.recoverStream(error)) calls.switchAddress(error)
      for (const request of requests) request.reject(error)
      // The idle streams may have the same member and token, and a retry must not try each in turn.
      for (const stream of this.#streams) {
        if (stream.load > 0) continue
        stream.close()
        this.#streams.delete(stream)
      }
    }
    this.#dispatch()
  }
}

interface StreamListener {
  onResponse(): void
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
  readonly #listener: StreamListener
  readonly #controller: AbortController
  /** The requests that were added during the login. */
  readonly #unsent: RenewalRequest[] = []
  readonly #sent: SentRenewal[] = []
  #stream: CallStream | undefined
  #lastResponseAtMs = Number.NEGATIVE_INFINITY

  constructor(calls: Calls, listener: StreamListener) {
    this.#calls = calls
    this.#listener = listener
    this.#controller = calls.createController()
    void this.#run()
  }

  /** The number of unanswered requests. */
  get load(): number {
    return this.#unsent.length + this.#sent.length
  }

  add(request: RenewalRequest): void {
    if (this.#stream === undefined) {
      this.#unsent.push(request)
      return
    }
    const renewal = { request, sentAt: readClocks(this.#calls.clock) }
    this.#sent.push(renewal)
    this.#startTimer(renewal, request.timeoutMs)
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
      this.#stream = await this.#calls.stream(keepAlivePath, { signal, needsLeader: true })
      for (const request of this.#unsent.splice(0)) if (!request.signal.aborted) this.add(request)
      for await (const message of this.#stream) this.#receive(message)
      throw new RpcError(Status.unavailable, 'the server has ended the stream')
    } catch (error) {
      const wasClosed = signal.aborted
      this.close()
      if (wasClosed) return
      this.#stream?.reportFailure(error)
      this.#listener.onFailure(error, [
        ...this.#sent.map(({ request }) => request),
        ...this.#unsent,
      ])
    }
  }

  #receive(message: Buffer): void {
    const response = LeaseKeepAliveResponse.decode(message)
    const index = this.#sent.findIndex(({ request }) => request.leaseId === response.ID)
    const [renewal] = index < 0 ? [] : this.#sent.splice(index, 1)
    if (renewal === undefined) return
    this.#lastResponseAtMs = this.#calls.clock.now()
    renewal.timer?.cancel()
    renewal.request.resolve({ response, sentAt: renewal.sentAt })
    this.#listener.onResponse()
  }

  /** Abandons the stream, unless the member is still responding to the other renewals. */
  #startTimer(renewal: SentRenewal, delayMs: number): void {
    const { clock } = this.#calls
    const { timeoutMs } = renewal.request
    renewal.timer = clock.after(delayMs, () => {
      const remainingMs = this.#lastResponseAtMs + timeoutMs - clock.now()
      if (remainingMs > 0) this.#startTimer(renewal, remainingMs)
      else this.#stream?.abandon()
    })
  }
}
