// This module writes a load with known rates, against which the figures of `tsctl top` are checked.
import type { Connection } from '../../../src/connection/connect.js'
import { systemClock as clock } from '../../../src/platform/time/clock.js'
import { pause } from '../../../src/platform/time/pause.js'

export interface Writer {
  readonly perSecond: number
  /** The number of puts in one transaction. The default is 1. */
  readonly batchSize?: number
  /** Returns the write with this zero-based number. */
  put(index: number): readonly [key: string, value: string]
}

/** A client that rewrites the same values, one with few large values, and background noise. */
export const knownWriters = {
  unchanged: {
    perSecond: 200,
    put: (index) => [`/apisix/routes/${index % 40}`, `route ${index % 40} `.padEnd(400, '.')],
  },
  large: {
    perSecond: 4,
    put: (index) => [`/reports/daily/${index % 2}`, String(index).padEnd(120_000, '.')],
  },
  noise: {
    perSecond: 30,
    put: (index) => [`/app/${['cart', 'search', 'users'][index % 3]}/${index % 50}`, `${index}`],
  },
} as const satisfies Record<string, Writer>

/** A server that cannot keep up gets no more than this many requests of a writer at a time. */
const pendingCountMax = 64

/** Writes at a steady pace until it is disposed. Failed writes are not repeated. */
export function startLoad({ kv }: Connection, writers: readonly Writer[]): AsyncDisposable {
  let isRunning = true
  const write = async ({ perSecond, batchSize = 1, put }: Writer): Promise<void> => {
    const startMs = clock.now()
    const pending = new Set<Promise<unknown>>()
    for (let index = 0; isRunning; index += batchSize) {
      const delayMs = startMs + (1000 * index) / perSecond - clock.now()
      if (delayMs > 0) await pause({ clock }, delayMs)
      if (pending.size >= pendingCountMax) await Promise.race(pending)
      const success = Array.from({ length: batchSize }, (_, offset) => {
        const [key, value] = put(index + offset)
        return { request_put: { key: Buffer.from(key), value: Buffer.from(value) } }
      })
      const request: Promise<unknown> = kv
        .txn({ success }, { deadlineMs: 10_000 })
        .catch(() => {})
        .finally(() => pending.delete(request))
      pending.add(request)
    }
    await Promise.all(pending)
  }
  const finished = Promise.all(writers.map(write))
  return {
    async [Symbol.asyncDispose]() {
      isRunning = false
      await finished
    },
  }
}
