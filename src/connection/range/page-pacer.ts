// `PagePacer` keeps the pages of a large read within their deadline on a narrow link. A page that
// times out while its response is still arriving is halved, and later pages get more time. Any
// other timeout is a failure, because a smaller page would not help with a cluster that is down.

import { isTimeout } from '../../platform/abort/context-error.js'
import type { Clock } from '../../platform/time/clock.js'
import type { CallOptions } from '../contracts/calls.js'

/**
 * How many times the deadline of a page the link may take to deliver the rest of an abandoned
 * response. That is up to a stream window of 4 MB, so the default deadline allows for 200 kB/s.
 */
const narrowLinkFactor = 4

type Send<T> = (options: CallOptions) => Promise<T>

export class PagePacer {
  readonly #clock: Clock
  readonly #callOptions: CallOptions
  #maxKeys = Number.POSITIVE_INFINITY
  #isNarrow = false
  #lastDataAtMs = Number.NEGATIVE_INFINITY

  /** `callOptions` are read anew for each page, because their deadline may be a getter. */
  constructor({ clock, callOptions }: { clock: Clock; callOptions: CallOptions }) {
    this.#clock = clock
    this.#callOptions = callOptions
  }

  /** The limit on the keys of the next page, which is infinite until a page has timed out. */
  get maxKeys(): number {
    return this.#maxKeys
  }

  /** The options of a call whose timeout `wasArriving()` is to judge. */
  get callOptions(): CallOptions {
    const onData = (): void => {
      this.#lastDataAtMs = this.#clock.now()
    }
    return { ...(this.#isNarrow ? this.#longerCallOptions() : this.#callOptions), onData }
  }

  /**
   * Gives later pages more time. If a few values are far larger than the others, half as many keys
   * are hardly fewer bytes, and each further timeout would waste the link for two deadlines.
   */
  recordNarrowLink(): void {
    this.#isNarrow = true
  }

  /**
   * Reads a page of `keyCount` keys with `send`. Returns undefined if the page must be requested
   * again with the new `maxKeys`. `sendSmall` is the argument for `drain()`.
   */
  async read<T>(
    keyCount: number,
    { send, sendSmall }: { send: Send<T>; sendSmall: Send<unknown> },
  ): Promise<T | undefined> {
    const startMs = this.#clock.now()
    try {
      const page = await send(this.callOptions)
      // The limit rises again only to what would take half of the deadline, as with smaller values.
      const growth = this.#halfDeadlineMs() / Math.max(1, this.#clock.now() - startMs)
      this.#maxKeys = Math.max(this.#maxKeys, Math.floor(keyCount * growth))
      return page
    } catch (error) {
      if (keyCount <= 1 || !this.wasArriving(error)) throw error
      this.#maxKeys = Math.ceil(keyCount / 2)
      this.recordNarrowLink()
      await this.drain(sendSmall)
      return undefined
    }
  }

  /** Returns whether `error` is the timeout of a call that received data in its second half. */
  wasArriving(error: unknown): boolean {
    return isTimeout(error) && this.#clock.now() - this.#lastDataAtMs < this.#halfDeadlineMs()
  }

  /**
   * Waits until an abandoned response has left the link, so that it does not use up the deadline of
   * the next page. `sendSmall` makes a call with a small response, which arrives behind it.
   */
  async drain(sendSmall: Send<unknown>): Promise<void> {
    await sendSmall(this.#longerCallOptions())
  }

  #longerCallOptions(): CallOptions {
    const { deadlineMs } = this.#callOptions
    return { ...this.#callOptions, deadlineMs: deadlineMs && narrowLinkFactor * deadlineMs }
  }

  #halfDeadlineMs(): number {
    return (this.#callOptions.deadlineMs ?? 0) / 2
  }
}
