// load.ts: requests, many at a time, and how they fared: what `check` puts a cluster under.
//
// A fixed number of clients send one request after the other. With a rate, requests come due one
// by one and wait in a short line for a client that is free; what finds the line full is never
// sent, so that a server that was slow for a moment is not hit by all that piled up meanwhile.
import type { Clock } from '../../../platform/clock.js'

export interface LoadOptions {
  clients: number
  count?: number
  durationMs?: number
  /** Requests that come due in a second; absent: as fast as clients are free. */
  perSecond?: number
  send(client: number): Promise<unknown>
  /** Called after each request, failed or not. */
  onDone?(): void
  /** Aborted: what is under way is waited for, nothing more is sent. */
  signal: AbortSignal
}

export interface LoadReport {
  /** Requests that went well in each second of the whole time. */
  perSecond: number
  slowestSeconds: number
  stddevSeconds: number
  /** How often each text was the reason of a failure. */
  errors: ReadonlyMap<string, number>
}

/** Requests come due in small bunches, this far apart: a timer cannot count microseconds. */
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
        const text = error instanceof Error ? error.message : String(error)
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
  /** Resolves when a request is due; false when there will be none. */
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
