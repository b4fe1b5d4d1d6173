// `ProgressTracker` decides what the response to a progress request shows about each watch of a
// stream. Such a response names no watch and no request, and some requests get none. There are two
// difficulties:
//
// - The `created` response of a watch can overtake a progress response that the server built before
//   that watch existed. A response therefore covers a watch only if it is certainly younger.
// - With the bug `sendsEarlyProgress`, a response says nothing about pending events. Its revision
//   is then only presumed, and only if the stream delivers no event up to it for a whole second
//   before a later request is sent. The server sends pending events every 100 ms.

import type { Progress } from './subscription.js'

const quietMs = 1000

/** The state of a stream at the time when a watch was created on it. */
export interface CreationMark {
  /** The number of progress requests that were sent before the create request. */
  readonly requestCount: number
  /** The revision in the header of the `created` response. */
  readonly revision: bigint
}

export class ProgressTracker {
  #requestCount = 0
  /** The first so many requests have had their response, or will never have one. */
  #settledCount = 0
  /** The revision that may be presumed next, and the first request whose response allows that. */
  #candidate: { revision: bigint; quietSinceMs: number; isRequestSent: boolean } | undefined

  get requestCount(): number {
    return this.#requestCount
  }

  /** Whether `recordEvents` has any effect, so that callers can skip decoding an event. */
  get needsEvents(): boolean {
    return this.#candidate !== undefined
  }

  recordRequest(nowMs: number): void {
    this.#requestCount++
    const candidate = this.#candidate
    if (candidate !== undefined && nowMs - candidate.quietSinceMs >= quietMs)
      candidate.isRequestSent = true
  }

  /** Records a response of any watch whose first event has this revision. */
  recordEvents(revision: bigint, nowMs: number): void {
    const candidate = this.#candidate
    if (candidate === undefined || revision > candidate.revision) return
    this.#candidate = { revision: candidate.revision, quietSinceMs: nowMs, isRequestSent: false }
  }

  /** Records that a watch was created, which may have pending events of its own. */
  recordCreation(startRevision: bigint, nowMs: number): void {
    if (startRevision > 0n) this.recordEvents(startRevision, nowMs)
  }

  /**
   * Records a response, and returns what it shows about the watches that `covers` accepts. `marks`
   * are those of all watches of the stream.
   */
  recordResponse(
    { revision, isOrdered, nowMs }: { revision: bigint; isOrdered: boolean; nowMs: number },
    marks: Iterable<CreationMark>,
  ): Progress {
    for (const mark of marks) {
      if (revision > mark.revision)
        this.#settledCount = Math.max(this.#settledCount, mark.requestCount)
    }
    this.#settledCount = Math.min(this.#settledCount + 1, this.#requestCount)
    if (isOrdered) {
      this.#candidate = undefined
      return { confirmedRevision: revision }
    }
    const candidate = this.#candidate
    if (candidate?.isRequestSent === false) return {}
    this.#candidate = { revision, quietSinceMs: nowMs, isRequestSent: false }
    return { presumedRevision: candidate?.revision }
  }

  /** Returns whether the last response was built after the watch with this mark was created. */
  covers(mark: CreationMark): boolean {
    return this.#settledCount > mark.requestCount
  }
}
