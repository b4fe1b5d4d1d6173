// This helper runs the client of a situation.

import { systemClock as clock } from '../../../src/platform/time/clock.js'
import { pause } from '../../../src/platform/time/pause.js'

/** A server that cannot keep up gets no more than this many calls of a client at a time. */
const pendingCountMax = 32

/** Calls `call` at a steady pace until the result is disposed. Failures are ignored. */
export function repeat(
  perSecond: number,
  call: (index: number) => Promise<unknown>,
): AsyncDisposable {
  let isRunning = true
  const finished = (async () => {
    const pending = new Set<Promise<unknown>>()
    const startMs = clock.now()
    for (let index = 0; isRunning; index++) {
      const result: Promise<unknown> = call(index)
        .catch(() => {})
        .finally(() => pending.delete(result))
      pending.add(result)
      if (pending.size >= pendingCountMax) await Promise.race(pending)
      const delayMs = startMs + (1000 * (index + 1)) / perSecond - clock.now()
      if (delayMs > 0) await pause({ clock }, delayMs)
    }
    await Promise.all(pending)
  })()
  return {
    async [Symbol.asyncDispose]() {
      isRunning = false
      await finished
    },
  }
}
