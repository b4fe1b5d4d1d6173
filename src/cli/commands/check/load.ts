// This module generates concurrent load for `check` and measures throughput and latency.
//
// A fixed number of clients each send one request at a time. With a target rate, requests become
// due at that rate and wait in a short queue for an idle client. Requests that find the queue full
// are dropped, so that a briefly slow server is not hit by a backlog.

import { errorMessage } from '../../../platform/error-message.js'
import type { Clock } from '../../../platform/time/clock.js'

export interface LoadOptions {
  /** The number of concurrent clients. */
  clients: number
  /** The total number of requests after which the load ends. Without it, there is no such limit. */
  count?: number
  durationMs?: number
  /** The target rate in requests per second. Without it, clients send as fast as they can. */
  perSecond?: number
  /** Sends one request for the client with this index. */
  send(client: number): Promise<unknown>
  /** Called after each request, whether or not it failed. */
  onDone?(): void
  /** When aborted, no new requests are sent, and those in flight are awaited. */
  signal: AbortSignal
}

export interface LoadReport {
  /** The average number of successful requests per second. */
  perSecond: number
  slowestSeconds: number
  stddevSeconds: number
  /** The number of failures for each error message. */
  errors: ReadonlyMap<string, number>
}

/**
 * The interval at which requests become due, in small batches. Timers are too coarse to schedule
 * each request individually.
 */
const tickMs = 2

export async function runLoad(clock: Clock, load: LoadOptions): Promise<LoadReport> {
  const startMs = clock.now()
  const pacer = createPacer(clock, load)
  const latenciesSeconds: number[] = []
  const errors = new Map<string, number>()

  const runClient = async (index: number): Promise<void> => {
    while (await pacer.next()) {
      const requestStartMs = clock.now()
      try {
        await load.send(index)
        latenciesSeconds.push((clock.now() - requestStartMs) / 1000)
      } catch (error) {
        const text = errorMessage(error)
        errors.set(text, (errors.get(text) ?? 0) + 1)
      }
      load.onDone?.()
    }
  }
  await Promise.all(Array.from({ length: load.clients }, (_, index) => runClient(index)))
  return { ...summarize(latenciesSeconds, (clock.now() - startMs) / 1000), errors }
}

function summarize(
  latenciesSeconds: readonly number[],
  seconds: number,
): Omit<LoadReport, 'errors'> {
  const sum = latenciesSeconds.reduce((total, latency) => total + latency, 0)
  const average = latenciesSeconds.length === 0 ? 0 : sum / latenciesSeconds.length
  const squares = latenciesSeconds.reduce((total, latency) => total + (latency - average) ** 2, 0)
  return {
    perSecond: seconds === 0 ? 0 : latenciesSeconds.length / seconds,
    slowestSeconds: latenciesSeconds.reduce((slowest, latency) => Math.max(slowest, latency), 0),
    stddevSeconds: latenciesSeconds.length === 0 ? 0 : Math.sqrt(squares / latenciesSeconds.length),
  }
}

interface Pacer {
  /** Resolves to true when the next request is due, or to false when the load has ended. */
  next(): Promise<boolean>
}

function createPacer(
  clock: Clock,
  { clients, count, durationMs, perSecond, signal }: LoadOptions,
): Pacer {
  const startMs = clock.now()
  const idleClients: ((isDue: boolean) => void)[] = []
  let remaining = count ?? Number.POSITIVE_INFINITY
  let queuedCount = 0
  let isDone = false
  let scheduledCount = 0

  const timers = [
    ...(perSecond === undefined ? [] : [clock.every(tickMs, () => scheduleDueRequests(perSecond))]),
    ...(durationMs === undefined ? [] : [clock.after(durationMs, finish)]),
  ]
  signal.addEventListener('abort', finish)
  if (signal.aborted) finish()

  function finish(): void {
    isDone = true
    for (const timer of timers) timer.cancel()
    signal.removeEventListener('abort', finish)
    for (const wake of idleClients.splice(0)) wake(false)
  }
  function scheduleDueRequests(rate: number): void {
    const total = Math.floor(((clock.now() - startMs) * rate) / 1000)
    const newlyDue = total - scheduledCount
    scheduledCount = total
    for (let i = 0; i < newlyDue; i++) {
      const idleClient = idleClients.shift()
      if (idleClient !== undefined) idleClient(true)
      else if (queuedCount < clients) queuedCount++
      else return
    }
  }
  function tryTakeRequest(): boolean {
    if (perSecond === undefined) return !isDone
    if (queuedCount === 0) return false
    queuedCount--
    return true
  }
  return {
    async next() {
      if (remaining === 0) {
        finish()
        return false
      }
      if (tryTakeRequest()) {
        remaining--
        return true
      }
      if (isDone) return false
      const isDue = await new Promise<boolean>((resolve) => idleClients.push(resolve))
      if (isDue) remaining--
      return isDue
    },
  }
}
