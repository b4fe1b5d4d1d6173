// A `Subscription` is one watch on a `SharedStream`, with the responses that its reader has not
// taken yet. If the backlogs of a connection are too large, a subscription is suspended: it ends,
// and the reader creates another one from its position when it has taken the backlog. That is the
// last resort, because the position may have been compacted by then.

import type { WatchResponse } from '../../../protocol/etcd/gen/rpc.js'
import { Fifo } from '../../../protocol/grpc/fifo.js'
import type { WatchCreate } from '../../connection.js'

const mebibyte = 1024 * 1024

/** A reader with a larger backlog counts as slow. */
const slowBacklogBytes = 4 * mebibyte

/**
 * Returns the backlog above which a subscription is suspended, for the total of all backlogs. Slow
 * readers are suspended first, which leaves some capacity for the bursts of the others.
 */
function backlogLimitBytes(totalBytes: number): number {
  if (totalBytes <= 64 * mebibyte) return Infinity
  return totalBytes <= 80 * mebibyte ? slowBacklogBytes : 16 * 1024
}

/** The memory of a decoded response in addition to its bytes. */
const overheadBytes = 512

/** The size of the backlogs of all subscriptions of a connection. */
export interface BacklogTotal {
  sizeBytes: number
}

/** What a response to a progress request shows about a watch. */
export interface Progress {
  /** All events up to this revision have been received. */
  readonly confirmedRevision?: bigint | undefined
  /** As `confirmedRevision`, but inferred from timing, because the server gives no guarantee. */
  readonly presumedRevision?: bigint | undefined
}

export interface Delivery {
  readonly response: WatchResponse
  /** Set if this is the response to a progress request. */
  readonly progress?: Progress
  /** Whether the subscription's reader sent that progress request. */
  readonly isRequested?: boolean
  readonly sizeBytes: number
}

export interface SubscriptionObserver {
  /** Called once, when the subscription accepts no more responses. */
  onEnd(): void
  /** Called when the reader has taken a response. */
  onRead(): void
}

export class Subscription {
  readonly request: WatchCreate
  /** The ID of the watch on the stream, or undefined until the server has created it. */
  id: string | undefined
  /** The number of the reader's progress requests that have no response yet. */
  pendingProgressCount = 0
  /** Whether the stream has ever stopped reading because of this subscription's backlog. */
  hasPausedStream = false
  #isSuspended = false
  readonly #total: BacklogTotal
  readonly #observer: SubscriptionObserver
  readonly #backlog = new Fifo<Delivery>()
  #backlogBytes = 0
  #fragments: Delivery[] = []
  /**
   * Progress that the reader did not request. It follows the backlog, and only the newest counts.
   */
  #lastProgress: Delivery | undefined
  #end: { error: unknown } | undefined
  #wakeReader: (() => void) | undefined

  constructor(request: WatchCreate, total: BacklogTotal, observer: SubscriptionObserver) {
    this.request = request
    this.#total = total
    this.#observer = observer
  }

  get hasEnded(): boolean {
    return this.#end !== undefined
  }

  get isSlow(): boolean {
    return this.#backlogBytes > slowBacklogBytes
  }

  /** Whether the subscription has ended because of its backlog. */
  get isSuspended(): boolean {
    return this.#isSuspended
  }

  /** Adds a response of this watch, or a fragment of one. */
  push(response: WatchResponse, sizeBytes: number): void {
    if (this.#backlogBytes > backlogLimitBytes(this.#total.sizeBytes)) {
      this.#isSuspended = true
      this.end()
    } else if (response.fragment) this.#fragments.push({ response, sizeBytes })
    else if (this.#fragments.length === 0) this.#enqueue({ response, sizeBytes })
    else this.#enqueue(joinFragments(this.#fragments.splice(0), { response, sizeBytes }))
    if (response.canceled) this.end()
  }

  pushProgress(response: WatchResponse, progress: Progress): void {
    if (this.#fragments.length > 0) return
    if (this.pendingProgressCount > 0) {
      this.pendingProgressCount--
      this.#enqueue({ response, progress, isRequested: true, sizeBytes: 0 })
    } else {
      this.#lastProgress = { response, progress, sizeBytes: 0 }
      this.#wake()
    }
  }

  /** Accepts no more responses. The reader receives the backlog, and then `error` if it is set. */
  end(error?: unknown): void {
    if (this.#end !== undefined) return
    this.#end = { error }
    this.#fragments = []
    this.#observer.onEnd()
    this.#wake()
  }

  /** Ends the subscription and discards its backlog. */
  close(): void {
    this.end()
    this.#backlog.clear()
    this.#lastProgress = undefined
    this.#addBytes(-this.#backlogBytes)
  }

  /** Ends the subscription with this response in place of its backlog. */
  replaceBacklog(response: WatchResponse): void {
    this.close()
    this.#backlog.push({ response, sizeBytes: 0 })
    this.#addBytes(overheadBytes)
  }

  /** Returns the next response, or undefined after the last one. Only one call may be pending. */
  async next(): Promise<Delivery | undefined> {
    for (;;) {
      const delivery = this.#shift()
      if (delivery !== undefined) return delivery
      const progress = this.#lastProgress
      this.#lastProgress = undefined
      if (progress !== undefined) return progress
      if (this.#end?.error !== undefined) throw this.#end.error
      if (this.#end !== undefined) return undefined
      await new Promise<void>((resolve) => {
        this.#wakeReader = resolve
      })
    }
  }

  /** Returns the next response if it is in the backlog, has events, and does not end the watch. */
  takeEvents(): Delivery | undefined {
    const response = this.#backlog.peek()?.response
    return response?.events.length && !response.canceled ? this.#shift() : undefined
  }

  #shift(): Delivery | undefined {
    const delivery = this.#backlog.shift()
    if (delivery === undefined) return undefined
    this.#addBytes(-delivery.sizeBytes - overheadBytes)
    this.#observer.onRead()
    return delivery
  }

  #enqueue(delivery: Delivery): void {
    if (this.#end !== undefined) return
    this.#lastProgress = undefined
    this.#backlog.push(delivery)
    this.#addBytes(delivery.sizeBytes + overheadBytes)
    this.#wake()
  }

  #addBytes(sizeBytes: number): void {
    this.#backlogBytes += sizeBytes
    this.#total.sizeBytes += sizeBytes
  }

  #wake(): void {
    this.#wakeReader?.()
    this.#wakeReader = undefined
  }
}

function joinFragments(fragments: readonly Delivery[], last: Delivery): Delivery {
  const all = [...fragments, last]
  const { response: first } = fragments[0] ?? last
  return {
    response: { ...first, fragment: false, events: all.flatMap(({ response }) => response.events) },
    sizeBytes: all.reduce((sum, { sizeBytes }) => sum + sizeBytes, 0),
  }
}
