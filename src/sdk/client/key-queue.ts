// `KeyQueue` serializes the conditional writes of one client to the same key. If n of them ran at
// once, only one would succeed in each round, and they would need n²/2 attempts.
import { AsyncLocalStorage } from 'node:async_hooks'
import type { CallOptions } from '../../connection/contracts/calls.js'
import { ContextError } from '../../platform/abort/context-error.js'
import { GeneralError } from '../../platform/operating-error.js'
import { systemClock } from '../../platform/time/clock.js'
import { waitAtMost } from '../../platform/time/pause.js'

/** The time limit of a call, which the queue may extend. */
export interface CallDeadline extends CallOptions {
  /** The time that remains. */
  readonly deadlineMs: number
  /**
   * Extends the deadline, because the call has waited for other calls that made progress at `atMs`.
   */
  extendFrom(atMs: number): void
}

interface Queue {
  /**
   * Resolves when the last call in the queue, and with it every earlier one, has finished or
   * exceeded its time limit.
   */
  tail: Promise<true>
  /** The time at which a call of this queue last succeeded. */
  succeededAtMs: number
}

export class KeyQueue {
  readonly #queues = new Map<string, Queue>()
  /** Identifies the application callback, if any, from which a call was made. */
  readonly #currentCallback = new AsyncLocalStorage<symbol>()
  readonly #pendingCallbacks = new Set<symbol>()

  /**
   * Runs an application callback on behalf of a queued call. The calls that the callback makes
   * bypass the queues, because they could otherwise deadlock with the call that is waiting for the
   * callback.
   */
  async runCallback<T>(callback: () => T | Promise<T>): Promise<T> {
    const id = Symbol()
    this.#pendingCallbacks.add(id)
    try {
      return await this.#currentCallback.run(id, callback)
    } finally {
      this.#pendingCallbacks.delete(id)
      // Before Node 24, an enabled AsyncLocalStorage slows down every promise of the process.
      if (this.#pendingCallbacks.size === 0) this.#currentCallback.disable()
    }
  }

  /**
   * Runs `work` after all earlier calls for the key. Throws a ContextError if the call times out or
   * is aborted while it waits.
   */
  async run<T>(key: Buffer, call: CallDeadline, work: () => Promise<T>): Promise<T> {
    const caller = this.#currentCallback.getStore()
    if (caller !== undefined && this.#pendingCallbacks.has(caller)) return work()
    const name = key.toString('latin1')
    const existing = this.#queues.get(name)
    const queue = existing ?? { tail: Promise.resolve(true), succeededAtMs: -Infinity }
    const predecessor = queue.tail
    let endTurn = (): void => {}
    const tail = new Promise<true>((resolve) => {
      endTurn = () => resolve(predecessor)
    })
    queue.tail = tail
    this.#queues.set(name, queue)
    void tail.then(() => {
      if (queue.tail === tail) this.#queues.delete(name)
    })
    try {
      if (existing !== undefined) await waitForTurn(predecessor, queue, call)
      // An application callback that never returns must not block the key forever.
      const timer = systemClock.after(call.deadlineMs, endTurn)
      const result = await work().finally(() => timer.cancel())
      queue.succeededAtMs = systemClock.now()
      return result
    } finally {
      endTurn()
    }
  }
}

async function waitForTurn(turn: Promise<true>, queue: Queue, call: CallDeadline): Promise<void> {
  for (;;) {
    const limit = { clock: systemClock, ms: call.deadlineMs, signal: call.signal }
    const hasTurn = await waitAtMost(turn, limit)
    call.extendFrom(queue.succeededAtMs)
    if (hasTurn) return
    if (call.deadlineMs === 0)
      throw new ContextError('deadlineExceeded', { cause: new GeneralError(blockedMessage) })
  }
}

const blockedMessage =
  'the write was not sent, because earlier writes of this client to the same key have not finished'
