// Tests the message queue between a gRPC stream and its reader: ordering, termination and
// back-pressure.
import { expect, test } from 'vitest'
import { MessageQueue } from '../../../src/protocol/grpc/message-queue.js'
import { RpcError, Status } from '../../../src/protocol/grpc/status.js'

function createQueue() {
  const events: string[] = []
  const queue = new MessageQueue({
    pause: () => events.push('pause'),
    resume: () => events.push('resume'),
    onReturn: () => events.push('leave'),
  })
  return { queue, events }
}

const streamError = new RpcError(Status.unavailable, 'gone')
const done = { value: undefined, done: true }

test('delivers messages in order, whether the read or the message comes first', async () => {
  const { queue } = createQueue()
  const earlyRead = queue.next()
  queue.push(Buffer.from('a'))
  queue.push(Buffer.from('b'))
  queue.end()
  expect(String((await earlyRead).value)).toBe('a')
  expect(String((await queue.next()).value)).toBe('b')
  expect(await queue.next()).toEqual(done)
  expect(await queue.next()).toEqual(done)
})

test('pauses the stream when full and resumes it when half empty', async () => {
  const { queue, events } = createQueue()
  const message = Buffer.alloc(64 * 1024)
  for (let i = 0; i < 3; i++) queue.push(message)
  expect(events).toEqual([])
  queue.push(message)
  queue.push(message) // This message was in flight when the pause began.
  expect(events).toEqual(['pause'])
  for (let i = 0; i < 3; i++) await queue.next()
  expect(events).toEqual(['pause'])
  await queue.next()
  expect(events).toEqual(['pause', 'resume'])
})

test('empty messages also count toward the limit', () => {
  const { queue, events } = createQueue()
  for (let i = 0; i < 5000; i++) queue.push(Buffer.alloc(0))
  expect(events).toEqual(['pause'])
})

test('throws the final error once, after the queued messages', async () => {
  const { queue } = createQueue()
  queue.push(Buffer.from('a'))
  queue.end(streamError)
  expect(String((await queue.next()).value)).toBe('a')
  await expect(queue.next()).rejects.toBe(streamError)
  expect(await queue.next()).toEqual(done)
})

test('an abort discards queued messages, even after the stream has ended', async () => {
  for (const isEnded of [false, true]) {
    const { queue } = createQueue()
    queue.push(Buffer.from('a'))
    if (isEnded) queue.end()
    queue.abort(streamError)
    await expect(queue.next()).rejects.toBe(streamError)
    expect(await queue.next()).toEqual(done)
  }
})

test('breaking out of the loop notifies the stream and discards later messages', async () => {
  const { queue, events } = createQueue()
  queue.push(Buffer.from('a'))
  queue.push(Buffer.from('b'))
  for await (const _ of { [Symbol.asyncIterator]: () => queue }) break
  expect(events).toEqual(['leave'])
  queue.push(Buffer.from('c'))
  expect(await queue.next()).toEqual(done)
})

test('small queued messages do not retain the socket chunks that contained them', async () => {
  const { queue } = createQueue()
  const count = 100
  for (let i = 0; i < count; i++) {
    const socketChunk = Buffer.allocUnsafeSlow(65_536).fill(i)
    queue.push(socketChunk.subarray(100, 110))
  }
  const retainedBuffers = new Set<ArrayBufferLike>()
  for (let i = 0; i < count; i++) {
    const { value } = await queue.next()
    expect(value).toEqual(Buffer.alloc(10, i))
    if (value !== undefined) retainedBuffers.add(value.buffer)
  }
  const bytes = [...retainedBuffers].reduce((sum, { byteLength }) => sum + byteLength, 0)
  // The copies can span two of Node's buffer pools, which have 64 KiB each in Node 26.
  expect(bytes).toBeLessThan(count * 64 + 2 * Buffer.poolSize)
})

test('return() resolves a pending read', async () => {
  const { queue, events } = createQueue()
  const waiting = queue.next()
  expect(await queue.return()).toEqual(done)
  expect(await waiting).toEqual(done)
  expect(events).toEqual(['leave'])
})
