// This module ends a watch whose pipe has no reader. That end is a success, so it must not hide a
// failure that the watch would report without a write. It therefore happens only while the watch
// is idle: the server has accepted it, its stream is intact, and every response has been handled.
// A running command of the watch therefore finishes first.

import type { Timer } from '../../../platform/time/clock.js'
import type { WatchResponse } from '../../../protocol/etcd/gen/rpc.js'
import type { CommandContext } from '../../command.js'

/** A response or an interruption that has arrived meanwhile is handled within this time. */
const idleDelayMs = 50

/** etcd accepts a watch at a compacted revision, and cancels it about 100 ms later. */
const compactionDelayMs = 1000

const revisionOf = ({ header }: WatchResponse): bigint => BigInt(header?.revision ?? 0)

export class ReaderCheck implements Disposable {
  readonly #ctx: CommandContext
  #hasEvents = false
  #isObserving = false
  /** It is set once the reader has gone. */
  #closeOutput: (() => void) | undefined
  /** It is undefined unless the watch is idle. */
  #delayMs: number | undefined
  #timer: Timer | undefined

  constructor(ctx: CommandContext) {
    this.#ctx = ctx
  }

  /** Call it before a response is handled, and when the stream is interrupted. */
  readonly suspend = (): void => {
    this.#delayMs = undefined
  }

  /** Records that the watch has printed an event, which may be a key of a listing. */
  recordEvents({ events }: WatchResponse): void {
    this.#hasEvents ||= events.length > 0
  }

  /** Call it after a response of the server has been handled. */
  resume(response: WatchResponse, startRevision: bigint): void {
    if (response.canceled || !this.#observe()) return
    const mayBeCompacted =
      response.created && startRevision !== 0n && startRevision <= revisionOf(response)
    this.#delayMs = mayBeCompacted ? compactionDelayMs : idleDelayMs
    this.#schedule()
  }

  [Symbol.dispose](): void {
    this.suspend()
    this.#timer?.cancel()
  }

  /** Returns false while --strict may still refuse the watch. */
  #observe(): boolean {
    if (this.#isObserving) return true
    const { out } = this.#ctx
    const { conditions, columns } = out.plan
    // --strict checks the key of a watch without events, and the fields of --where and --columns.
    const hasPendingChecks = !this.#hasEvents || conditions.length > 0 || columns.length > 0
    if (hasPendingChecks && this.#ctx.isStrict) return false
    this.#isObserving = true
    out.observeReader((closeOutput) => {
      this.#closeOutput = closeOutput
      this.#schedule()
    })
    return true
  }

  /** A response does not restart the timer, or unprinted events could prevent the end. */
  #schedule(): void {
    if (this.#closeOutput === undefined || this.#delayMs === undefined) return
    this.#timer ??= this.#ctx.clock.after(this.#delayMs, () => {
      this.#timer = undefined
      if (this.#delayMs === undefined) return
      // The warnings about fields are skipped once the output is closed, so they are printed now.
      this.#ctx.out.reportOnRows()
      this.#closeOutput?.()
    })
  }
}
