// Tests the load generator of `check` on a manual clock: when requests become due, which client
// sends them, and what is counted.
import { setImmediate } from 'node:timers/promises'
import { expect, test } from 'vitest'
import { type LoadOptions, runLoad } from '../../../../src/cli/commands/check/load.js'
import { createManualClock } from '../../../support/clocks/manual-clock.js'

const neverAborted = new AbortController().signal

/** Starts a load on a manual clock. The test completes or fails each request itself. */
function startLoad(load: Omit<LoadOptions, 'send' | 'signal'>, signal: AbortSignal = neverAborted) {
  const clock = createManualClock()
  const inFlight: { client: number; respond: () => void; fail: (error: Error) => void }[] = []
  let sent = 0
  const send = (client: number): Promise<void> => {
    sent++
    return new Promise((resolve, fail) => void inFlight.push({ client, respond: resolve, fail }))
  }
  const report = runLoad(clock, { ...load, signal, send })
  return {
    clock,
    open: inFlight,
    report,
    sent: () => sent,
    /** Advances the clock in small steps, so that the clients can act in between. */
    async pass(ms: number, { answering = true } = {}): Promise<void> {
      for (let remainingMs = ms; remainingMs > 0; remainingMs -= 2) {
        clock.advance(2)
        await setImmediate()
        if (answering) for (const one of inFlight.splice(0)) one.respond()
        await setImmediate()
      }
    },
  }
}

test('sends requests at the given rate for the given duration', async () => {
  const { pass, report, sent } = startLoad({ clients: 5, perSecond: 150, durationMs: 1000 })
  await pass(500)
  expect(sent()).toBe(75)
  await pass(500)
  await report
  // The next request would become due exactly at the end.
  expect(sent()).toBe(149)
  expect((await report).perSecond).toBe(149)
})

test('drops a request that becomes due while the queue is full', async () => {
  const load = { clients: 3, perSecond: 100, durationMs: 1000 }
  const { pass, report, sent } = startLoad(load)
  await pass(500, { answering: false })
  expect(sent()).toBe(3) // Three more requests wait in the queue.
  await pass(2)
  await pass(398)
  // The 3 queued requests are sent, then 40 new ones. The requests dropped in the first half are
  // not made up for.
  expect(sent()).toBe(6 + 40)
  await pass(200)
  expect((await report).errors.size).toBe(0)
})

test('without a rate, each client sends requests back to back until the count is reached', async () => {
  const done: number[] = []
  const {
    pass,
    report,
    sent,
    open: inFlight,
  } = startLoad({
    clients: 3,
    count: 10,
    onDone: () => done.push(done.length),
  })
  await setImmediate()
  expect(inFlight.map(({ client }) => client)).toEqual([0, 1, 2])
  await pass(2)
  expect(sent()).toBe(6)
  await pass(20)
  await report
  expect(sent()).toBe(10)
  expect(done).toHaveLength(10)
})

test('counts failures by their message', async () => {
  const { open: inFlight, report } = startLoad({ clients: 3, count: 3 })
  await setImmediate()
  inFlight[0]?.fail(new Error('a'))
  inFlight[1]?.fail(new Error('b'))
  inFlight[2]?.fail(new Error('a'))
  expect([...(await report).errors]).toEqual([
    ['a', 2],
    ['b', 1],
  ])
})

test('reports the throughput and latency statistics', async () => {
  const { clock, open: inFlight, report } = startLoad({ clients: 2, count: 2 })
  await setImmediate()
  clock.advance(1000)
  inFlight[0]?.respond()
  await setImmediate()
  clock.advance(2000)
  inFlight[1]?.respond()
  expect(await report).toEqual({
    perSecond: 2 / 3,
    slowestSeconds: 3,
    stddevSeconds: 1,
    errors: new Map(),
  })
})

test.each([{ perSecond: 100, durationMs: 1000 }, { count: 100 }])(
  'an abort signal ends the load %j once the requests in flight complete',
  async (load) => {
    const controller = new AbortController()
    const {
      pass,
      report,
      sent,
      open: inFlight,
    } = startLoad({ clients: 2, ...load }, controller.signal)
    await pass(20, { answering: false })
    controller.abort()
    const before = sent()
    let isDone = false
    void report.then(() => {
      isDone = true
    })
    await setImmediate()
    expect({ isOver: isDone, open: inFlight.length }).toEqual({ isOver: false, open: 2 })
    await pass(2)
    await pass(2)
    await report
    // The requests that were queued at the abort had already become due.
    expect(sent() - before).toBeLessThanOrEqual(2)
  },
)
