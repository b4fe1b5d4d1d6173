// A server that takes calls and says nothing, as a host that hangs: the calls that may go elsewhere
// do so, and later ones leave it out until it speaks again. On a clock that the tests move.
import { expect, test } from 'vitest'
import type { Handler } from '../../../../src/protocol/grpc/server/server.js'
import { RpcError, Status } from '../../../../src/protocol/grpc/status.js'
import { collect, echo, gate, open, serve } from '../ends.js'
import { ManualClock } from '../manual-clock.js'

const hello = Buffer.from('hello')

/** Two servers; the first is silent until it is opened, and says to whom it spoke. */
async function startPair(answer: () => Buffer = () => Buffer.from('second')) {
  const arrived = gate()
  const wakes = gate()
  const quiet: Handler = {
    kind: 'unary',
    async handle() {
      arrived.open()
      await wakes.opened
      return Buffer.from('first')
    },
  }
  const quietStream: Handler = {
    kind: 'stream',
    async handle(stream) {
      arrived.open()
      await wakes.opened
      await stream.write(Buffer.from('first'))
    },
  }
  const first = await serve({ '/t.S/Ask': quiet, '/t.S/Stream': quietStream, '/t.S/Echo': echo })
  const second = await serve({
    '/t.S/Ask': { kind: 'unary', handle: answer },
    '/t.S/Stream': { kind: 'stream', handle: (stream) => stream.write(answer()) },
    '/t.S/Echo': echo,
  })
  const clock = new ManualClock()
  const channel = open([first.address, second.address], { clock, keepaliveTimeMs: 0 })
  await channel.unary('/t.S/Echo', hello)
  return { channel, clock, arrived: arrived.opened, wake: wakes.open }
}

/** Until the answer is there, time goes by. */
async function passing<T>(clock: ManualClock, work: Promise<T>): Promise<T> {
  let isOver = false
  const over = work.finally(() => {
    isOver = true
  })
  while (!isOver) {
    clock.advance(100)
    await new Promise(setImmediate)
  }
  return over
}

test('a call that may be repeated is asked elsewhere, too, and the next ones go there', async () => {
  const { channel, clock, arrived } = await startPair()
  const answer = channel.unary('/t.S/Ask', hello, { isRepeatable: true })
  await arrived
  expect((await passing(clock, answer)).toString()).toBe('second')
  expect((await channel.unary('/t.S/Ask', hello)).toString()).toBe('second')
})

test('an error of the other server counts, too: whoever asked can ask again', async () => {
  const refusal = new RpcError(Status.unavailable, 'the leader has changed')
  const { channel, clock, arrived } = await startPair(() => {
    throw refusal
  })
  const answer = channel.unary('/t.S/Ask', hello, { isRepeatable: true })
  await arrived
  const error = answer.catch((reason) => reason)
  expect(await passing(clock, error)).toMatchObject({ details: refusal.details })
})

test('a stream without a message begins anew elsewhere', async () => {
  const { channel, clock, arrived } = await startPair()
  const stream = channel.stream('/t.S/Stream', { isRepeatable: true })
  stream.end()
  const messages = collect(stream)
  await arrived
  expect(await passing(clock, messages)).toEqual(['second'])
})

test('a call that must not be repeated waits for its answer', async () => {
  const { channel, clock, arrived, wake } = await startPair()
  const write = channel.unary('/t.S/Ask', hello)
  await arrived
  await passing(clock, channel.unary('/t.S/Ask', hello, { isRepeatable: true }))
  wake()
  expect((await write).toString()).toBe('first')
})
