// Tests a stream whose requests are handled concurrently. The test decides when each one finishes.
import { expect, test } from 'vitest'
import {
  pendingRequestsMax,
  respondInOrder,
  responseAgeMsMax,
} from '../../../src/server/rpc/ordered-responses.js'
import { createManualClock } from '../../support/clocks/manual-clock.js'

const never = new Promise<never>(() => {})
const settle = () => new Promise(setImmediate)

/** The client sends `count` requests, then those that `end` resolves with, and closes its side. */
function startCall(count: number, end: Promise<Buffer[]> = Promise.resolve([])) {
  const written: string[] = []
  const handlers: { finish(): void; fail(error: Error): void }[] = []
  const stream = {
    write: async (response: Uint8Array) => void written.push(String(response)),
    async *[Symbol.asyncIterator]() {
      for (let i = 0; i < count; i++) yield Buffer.from(String(i))
      yield* await end
    },
  }
  const clock = createManualClock()
  const call = respondInOrder(
    stream,
    clock,
    (request) =>
      new Promise((resolve, fail) => handlers.push({ finish: () => resolve(request), fail })),
  )
  return { call, clock, written, handlers }
}

test('a slow request delays the later responses, but not their handling', async () => {
  const { call, written, handlers } = startCall(3)
  await settle()
  handlers[2].finish()
  handlers[1].finish()
  await settle()
  expect(written).toEqual([])
  handlers[0].finish()
  await call
  expect(written).toEqual(['0', '1', '2'])
})

test('an error ends the call after the earlier responses, while the client is silent', async () => {
  const { call, written, handlers } = startCall(4, never)
  const failure = expect(call).rejects.toThrow('first')
  await settle()
  handlers[3].fail(new Error('second'))
  handlers[2].finish()
  handlers[1].fail(new Error('first'))
  await settle()
  handlers[0].finish()
  await failure
  await settle()
  expect(written).toEqual(['0'])
})

test('the number of requests in progress is limited', async () => {
  const { call, written, handlers } = startCall(pendingRequestsMax + 1)
  await settle()
  expect(handlers).toHaveLength(pendingRequestsMax)
  for (const { finish } of handlers) finish()
  await settle()
  handlers[pendingRequestsMax].finish()
  await call
  expect(written).toHaveLength(pendingRequestsMax + 1)
})

test('stale responses are replaced together, and before any new request is handled', async () => {
  let send = (_requests: Buffer[]) => {}
  const { call, clock, written, handlers } = startCall(
    3,
    new Promise((resolve) => (send = resolve)),
  )
  const finish = (...indexes: number[]) => {
    for (const index of indexes) handlers[index].finish()
    return settle()
  }
  await settle()
  await finish(1, 2)
  clock.advance(responseAgeMsMax + 1)
  await finish(0)
  send([Buffer.from('3')])
  await settle()
  expect([written, handlers.length]).toEqual([['0'], 5])
  // The time that a request takes is not the age of its response.
  clock.advance(60_000)
  await finish(3, 4)
  await finish(5)
  await call
  expect([written, handlers.length]).toEqual([['0', '1', '2', '3'], 6])
})
