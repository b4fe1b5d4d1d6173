// `SessionScope` ties together the concurrent tasks and the watches of one session of an agent. The
// first failure ends all of them, and becomes the reason of `signal`.
import type { Watch, WatchCreate } from '../../../connection/connection.js'
import { cancellationError, needsReread } from '../../../connection/errors.js'
import { LinkedAbortController } from '../../../platform/abort/linked-abort.js'
import { errorMessage } from '../../../platform/error-message.js'
import { waitAtMost } from '../../../platform/time/pause.js'
import type { WatchResponse } from '../../../protocol/etcd/gen/rpc.js'
import { InterruptedError, type Mirror } from '../mirror.js'

/** A member that does not respond on a watch within this time is taken to be partitioned. */
const watchTimeoutMs = 30_000

export class SessionScope {
  /** The mirror, with calls that end when the session does. */
  readonly mirror: Mirror
  readonly signal: AbortSignal
  readonly #controller: AbortController
  readonly #waiters: (() => void)[] = []

  constructor(mirror: Mirror) {
    this.#controller = new LinkedAbortController(mirror.call.signal)
    this.signal = this.#controller.signal
    this.signal.addEventListener('abort', () => this.notify())
    this.mirror = { ...mirror, call: { ...mirror.call, signal: this.signal } }
  }

  fail(error: unknown): void {
    this.#controller.abort(error)
  }

  start(task: () => Promise<unknown>): void {
    task().catch((error) => this.fail(error))
  }

  /** Makes all waiting tasks test their conditions again. */
  notify(): void {
    for (const wake of this.#waiters.splice(0)) wake()
  }

  /** Waits for a condition. Throws if the session has ended. */
  async waitUntil(isMet: () => boolean): Promise<void> {
    while (!this.signal.aborted && !isMet()) {
      await new Promise<void>((resolve) => this.#waiters.push(resolve))
    }
    this.signal.throwIfAborted()
  }

  /** Waits for a condition that the next response of a watch should establish. */
  async waitForWatch(side: 'source' | 'destination', isMet: () => boolean): Promise<void> {
    await waitAtMost(this.waitUntil(isMet), { clock: this.mirror.clock, ms: watchTimeoutMs })
    if (!isMet()) throw new InterruptedError(`the watch of the ${side} does not respond`)
  }

  /**
   * Watches the prefix of a side, and resolves once the watch is created. If a watch without a
   * start revision is interrupted, the session ends, because the next connection may reach a
   * restored cluster. Other watches resume, because an expired token also interrupts them.
   * A `signal`, which must be linked to that of the session, closes only this watch.
   */
  async watch(
    side: 'source' | 'destination',
    { signal = this.signal, ...request }: Partial<WatchCreate> & { signal?: AbortSignal },
    onResponse: (response: WatchResponse) => void | Promise<void>,
  ): Promise<Watch> {
    const { connection, watchRange } = this.mirror[side]
    const interrupt = (cause: unknown): void =>
      this.fail(new InterruptedError(`the watch of the ${side} ended: ${errorMessage(cause)}`))
    const start = request.start_revision
    let isCreated = false
    const watch = connection.watch(
      { ...watchRange, ...request },
      {
        signal,
        baseline: start === undefined ? undefined : { revision: BigInt(start) - 1n },
        onInterrupt(cause) {
          if (isCreated && start === undefined) interrupt(cause)
        },
        waitsForLeader: true,
        needsExactProgress: true,
        decodesLate: true,
      },
    )
    this.start(async () => {
      for await (const response of watch) {
        if (needsReread(response)) return interrupt(cancellationError(response))
        if (response.canceled) throw cancellationError(response)
        if (response.created) isCreated = true
        else await onResponse(response)
        this.notify()
      }
      if (!signal.aborted) interrupt('the connection was closed')
    })
    await this.waitForWatch(side, () => isCreated)
    return watch
  }
}
