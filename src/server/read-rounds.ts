// read-rounds.ts: reads that must see every write acknowledged before them. Each asks raft for an
// index that is safe to read at, and waits until this member has applied up to there.
//
//     next     come while a question is under way; they share the next one
//     asked    share the question that is under way; it is repeated when its answer may be lost
//     known    have their index, and wait until it is applied
//
// Nobody waits for longer than a request may take. A question outlives its leader: the next one is
// asked. That is no danger, as whatever answer comes was found after the reads had begun.

import type { Clock } from '../platform/clock.js'
import type { Log } from '../platform/log.js'
import { formatMilliseconds } from '../protocol/etcd/duration.js'
import { EtcdError } from '../protocol/etcd/rpc-errors.js'

/** A question may be repeated when its answer got lost: so often at the most. */
const retryIntervalMs = 500

interface ReadRoundsDeps {
  clock: Pick<Clock, 'now'>
  log: Log
  /** How long a read may wait. */
  requestTimeoutMs: number
  /** Passes a question on to raft; its answer brings the context back. */
  sendReadIndex(context: Buffer): void
}

/** Reads that get their answer together share a promise, too. */
interface Batch {
  readonly startedMs: number
  readonly promise: Promise<void>
  resolve(): void
  reject(error: Error): void
}

export class ReadRounds {
  readonly #deps: ReadRoundsDeps
  #nextBatch: Batch | undefined
  #inFlight: { batch: Batch; context: bigint; sentAtMs: number; hasWarned: boolean } | undefined
  #awaitingApply: { index: number; batch: Batch }[] = []
  #appliedIndex: number
  #lastContext = 0n
  #slowCount = 0
  #failedCount = 0

  constructor(deps: ReadRoundsDeps, appliedIndex: number) {
    this.#deps = deps
    this.#appliedIndex = appliedIndex
  }

  /** Questions that took too long, and that were given up for another reason. */
  get stats(): { slow: number; failed: number } {
    return { slow: this.#slowCount, failed: this.#failedCount }
  }

  /** @throws EtcdError timeout, and what fail() is given */
  join(): Promise<void> {
    this.#nextBatch ??= newBatch(this.#deps.clock.now())
    const { promise } = this.#nextBatch
    this.startRound()
    return promise
  }

  /** Asks for those who wait for it, unless a question is under way. */
  startRound(): void {
    if (this.#inFlight !== undefined || this.#nextBatch === undefined) return
    const batch = this.#nextBatch
    this.#nextBatch = undefined
    this.#inFlight = { batch, context: ++this.#lastContext, sentAtMs: 0, hasWarned: false }
    this.resend()
  }

  /** Repeats the question under way, if any. */
  resend(): void {
    if (this.#inFlight === undefined) return
    this.#inFlight.sentAtMs = this.#deps.clock.now()
    const context = Buffer.allocUnsafe(8)
    context.writeBigUInt64BE(this.#inFlight.context)
    this.#deps.sendReadIndex(context)
  }

  /** An answer of raft. A late one, to a question that was repeated or given up, is for nobody. */
  onReadIndex(index: number, context: Buffer): void {
    const inFlight = this.#inFlight
    if (inFlight === undefined || context.readBigUInt64BE() !== inFlight.context) return
    this.#inFlight = undefined
    this.#awaitingApply.push({ index, batch: inFlight.batch })
    this.onApplied(this.#appliedIndex)
  }

  /** Everything up to `index` is applied. */
  onApplied(index: number): void {
    this.#appliedIndex = index
    let first = this.#awaitingApply[0]
    while (first !== undefined && first.index <= index) {
      first.batch.resolve()
      this.#awaitingApply.shift()
      first = this.#awaitingApply[0]
    }
  }

  /** To be called now and then: gives up what took too long, repeats what may be lost. */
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
          'sent-request-id': inFlight.context,
          'retry-timeout': formatMilliseconds(retryIntervalMs),
        })
      }
      inFlight.hasWarned = true
      this.resend()
    }
  }

  /** Ends all waiting. */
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

function newBatch(startedMs: number): Batch {
  let [resolve, reject]: [() => void, (error: Error) => void] = [() => {}, () => {}]
  const promise = new Promise<void>((...callbacks) => {
    ;[resolve, reject] = callbacks
  })
  return { startedMs, promise, resolve, reject }
}

function reject(batches: readonly (Batch | undefined)[], error: Error): void {
  for (const batch of batches) batch?.reject(error)
}
