// `ReadRounds` implements linearizable reads, which must see every write acknowledged before them.
// A round requests a read index from Raft (ReadIndex) and waits until this member has applied that
// index. Reads are grouped in batches, each in one of three stages:
//
//     next             arrived while a request was in flight; they share the next request
//     in flight        share the current request, which is resent if its response may be lost
//     awaiting apply   have their read index, and wait until it is applied
//
// A batch is rejected once it is older than the request timeout. If the leader changes, the request
// is resent to the new leader. That is safe, because any index that comes back was determined after
// the reads began.
//
// Every request has a context that no member has used before, also when it is resent. A leader that
// runs etcd 3.6 or older identifies a request by its context alone. It drops a request whose
// context is pending, and it counts a late heartbeat response for an earlier request with the same
// context as a confirmation, which can make a read stale.

import type { Log } from '../platform/log.js'
import type { Clock } from '../platform/time/clock.js'
import { formatMilliseconds } from '../protocol/etcd/duration.js'
import { EtcdError } from '../protocol/etcd/rpc-errors.js'

/** How long to wait before a ReadIndex request is resent, in case its response was lost. */
const retryIntervalMs = 500

interface ReadRoundsDeps {
  clock: Pick<Clock, 'now'>
  log: Log
  /** How long a read may wait. */
  requestTimeoutMs: number
  /** Returns a context that is unique across members and restarts. */
  nextContext(): bigint
  /** Passes a ReadIndex request to Raft. The response carries the same `context`. */
  sendReadIndex(context: Buffer): void
}

/** A group of reads that share one ReadIndex request and one promise. */
interface Batch {
  readonly startedMs: number
  readonly promise: Promise<void>
  resolve(): void
  reject(error: Error): void
}

/** The batch whose read index has been requested. */
interface Round {
  readonly batch: Batch
  /** The contexts of all requests for this batch. The response to any of them completes it. */
  readonly contexts: bigint[]
  sentAtMs: number
  hasWarned: boolean
}

const contextBytes = 8

export class ReadRounds {
  readonly #deps: ReadRoundsDeps
  #nextBatch: Batch | undefined
  #inFlight: Round | undefined
  #awaitingApply: { index: number; batch: Batch }[] = []
  #appliedIndex: number
  #slowCount = 0
  #failedCount = 0

  constructor(deps: ReadRoundsDeps, appliedIndex: number) {
    this.#deps = deps
    this.#appliedIndex = appliedIndex
  }

  /**
   * The numbers of rounds that timed out (`slow`) and that failed for another reason (`failed`).
   */
  get stats(): { slow: number; failed: number } {
    return { slow: this.#slowCount, failed: this.#failedCount }
  }

  /**
   * Adds a read to the next batch, and resolves when it is safe to read.
   * @throws EtcdError timeout, or the error that is passed to `fail`
   */
  join(): Promise<void> {
    this.#nextBatch ??= createBatch(this.#deps.clock.now())
    const { promise } = this.#nextBatch
    this.startRound()
    return promise
  }

  /**
   * Sends a request for the next batch, unless that batch is empty or a request is already in
   * flight.
   */
  startRound(): void {
    if (this.#inFlight !== undefined || this.#nextBatch === undefined) return
    const batch = this.#nextBatch
    this.#nextBatch = undefined
    this.#inFlight = { batch, contexts: [], sentAtMs: 0, hasWarned: false }
    this.resend()
  }

  /** Resends the request that is in flight, if there is one. */
  resend(): void {
    if (this.#inFlight === undefined) return
    this.#inFlight.sentAtMs = this.#deps.clock.now()
    const id = this.#deps.nextContext()
    this.#inFlight.contexts.push(id)
    const context = Buffer.allocUnsafe(contextBytes)
    context.writeBigUInt64BE(id)
    this.#deps.sendReadIndex(context)
  }

  /**
   * Handles a ReadIndex response from Raft. A late response to a request that was already completed
   * or abandoned is ignored.
   */
  onReadIndex(index: number, context: Buffer): void {
    const inFlight = this.#inFlight
    if (inFlight === undefined || context.length !== contextBytes) return
    if (!inFlight.contexts.includes(context.readBigUInt64BE())) return
    this.#inFlight = undefined
    this.#awaitingApply.push({ index, batch: inFlight.batch })
    this.onApplied(this.#appliedIndex)
  }

  /**
   * Records that all entries up to `index` are applied, and resolves the batches that were waiting
   * for them.
   */
  onApplied(index: number): void {
    this.#appliedIndex = index
    let first = this.#awaitingApply[0]
    while (first !== undefined && first.index <= index) {
      first.batch.resolve()
      this.#awaitingApply.shift()
      first = this.#awaitingApply[0]
    }
  }

  /**
   * Rejects batches that have timed out, and resends a request that may have been lost. The owner
   * must call this periodically.
   */
  tick(): void {
    const now = this.#deps.clock.now()
    const isExpired = ({ startedMs }: Batch) => now - startedMs >= this.#deps.requestTimeoutMs
    this.#awaitingApply = this.#awaitingApply.filter(({ batch }) => {
      if (isExpired(batch)) reject([batch], new EtcdError('timeout'))
      return !isExpired(batch)
    })
    const inFlight = this.#inFlight
    if (inFlight === undefined) return
    if (isExpired(inFlight.batch)) {
      this.#inFlight = undefined
      this.#slowCount++
      this.#deps.log.warn(
        'timed out waiting for read index response (local node might have slow network)',
        { timeout: formatMilliseconds(this.#deps.requestTimeoutMs) },
      )
      reject([inFlight.batch], new EtcdError('timeout'))
      this.startRound()
    } else if (now - inFlight.sentAtMs >= retryIntervalMs) {
      if (!inFlight.hasWarned) {
        this.#deps.log.warn('waiting for ReadIndex response took too long, retrying', {
          'sent-request-id': inFlight.contexts.at(-1),
          'retry-timeout': formatMilliseconds(retryIntervalMs),
        })
      }
      inFlight.hasWarned = true
      this.resend()
    }
  }

  /** Rejects all pending reads with `error`. */
  fail(error: EtcdError): void {
    const batches = [
      this.#nextBatch,
      this.#inFlight?.batch,
      ...this.#awaitingApply.map(({ batch }) => batch),
    ]
    if (this.#inFlight !== undefined) this.#failedCount++
    this.#nextBatch = undefined
    this.#inFlight = undefined
    this.#awaitingApply = []
    reject(batches, error)
  }
}

function createBatch(startedMs: number): Batch {
  let resolve: Batch['resolve'] = () => {}
  let reject: Batch['reject'] = () => {}
  const promise = new Promise<void>((onResolve, onReject) => {
    resolve = onResolve
    reject = onReject
  })
  return { startedMs, promise, resolve, reject }
}

function reject(batches: readonly (Batch | undefined)[], error: Error): void {
  for (const batch of batches) batch?.reject(error)
}
