// Tests failover from a stalled server, which accepts calls but never responds, like a hung host.
// Repeatable calls are sent to another server, and later calls avoid the stalled one until it
// responds again. The tests use a manual clock.
import { expect, test } from 'vitest'
import type { Handler } from '../../../../src/protocol/grpc/server/server.js'
import { RpcError, Status } from '../../../../src/protocol/grpc/status.js'
import { collect, echo, gate, open, serve } from '../harness.js'
import { ManualClock } from '../manual-clock.js'

const hello = Buffer.from('hello')

/**
 * Starts two servers and a channel to both. The first server stalls until `wake` is called, and
 * each response identifies its server.
 */
async function startPair(respond: () => Buffer = () => Buffer.from('second')) {
  const arrived = gate()
  const wakes = gate()
  const stallingUnary: Handler = {
    kind: 'unary',
    async handle() {
      arrived.open()
      await wakes.opened
      return Buffer.from('first')
    },
  }
  const stallingStream: Handler = {
    kind: 'stream',
    async handle(stream) {
      arrived.open()
      await wakes.opened
      await stream.write(Buffer.from('first'))
    },
  }
  const first = await serve({
    '/t.S/Ask': stallingUnary,
    '/t.S/Stream': stallingStream,
    '/t.S/Echo': echo,
  })
  const second = await serve({
    '/t.S/Ask': { kind: 'unary', handle: respond },
    '/t.S/Stream': { kind: 'stream', handle: (stream) => stream.write(respond()) },
    '/t.S/Echo': echo,
  })
  const clock = new ManualClock()
  const channel = open([first.address, second.address], { clock, keepaliveTimeMs: 0 })
  await channel.unary('/t.S/Echo', hello)
  return { channel, clock, arrived: arrived.opened, wake: wakes.open }
}

/** Advances the clock until `work` settles. */
async function advanceUntilSettled<T>(clock: ManualClock, work: Promise<T>): Promise<T> {
  let isSettled = false
  const result = work.finally(() => {
    isSettled = true
  })
  while (!isSettled) {
    clock.advance(100)
    await new Promise(setImmediate)
  }
  return result
}

test('a repeatable call is also sent to another server, which then receives later calls', async () => {
  const { channel, clock, arrived } = await startPair()
  const response = channel.unary('/t.S/Ask', hello, { isRepeatable: true })
  await arrived
  expect((await advanceUntilSettled(clock, response)).toString()).toBe('second')
  expect((await channel.unary('/t.S/Ask', hello)).toString()).toBe('second')
})

test('an error from the other server ends the call, so that the caller can retry', async () => {
  const rpcError = new RpcError(Status.unavailable, 'the leader has changed')
  const { channel, clock, arrived } = await startPair(() => {
    throw rpcError
  })
  const response = channel.unary('/t.S/Ask', hello, { isRepeatable: true })
  await arrived
  const error = response.catch((reason) => reason)
  expect(await advanceUntilSettled(clock, error)).toMatchObject({ details: rpcError.details })
})

test('a stream that has received no message restarts on another server', async () => {
  const { channel, clock, arrived } = await startPair()
  const stream = channel.stream('/t.S/Stream', { isRepeatable: true })
  stream.end()
  const messages = collect(stream)
  await arrived
  expect(await advanceUntilSettled(clock, messages)).toEqual(['second'])
})

test('a non-repeatable call keeps waiting for the stalled server', async () => {
  const { channel, clock, arrived, wake } = await startPair()
  const write = channel.unary('/t.S/Ask', hello)
  await arrived
  await advanceUntilSettled(clock, channel.unary('/t.S/Ask', hello, { isRepeatable: true }))
  wake()
  expect((await write).toString()).toBe('first')
})
