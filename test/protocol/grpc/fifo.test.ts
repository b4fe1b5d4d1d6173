// Tests that `Fifo` preserves order, and that it does not retain consumed items when its reader
// always lags a little. The second check also covers the two queues that buffer data for a slow
// reader.
import { setFlagsFromString } from 'node:v8'
import { runInNewContext } from 'node:vm'
import { expect, test } from 'vitest'
import { Fifo } from '../../../src/protocol/grpc/fifo.js'
import { CoalescingBuffer } from '../../../src/protocol/grpc/h2/stream.js'
import { MessageQueue } from '../../../src/protocol/grpc/message-queue.js'

setFlagsFromString('--expose-gc')
const collectGarbage = runInNewContext('gc') as () => void

test('returns items in insertion order at any queue length', () => {
  const fifo = new Fifo<number>()
  let [next, nextExpected] = [0, 0]
  for (const [pushed, taken] of [
    [3, 5],
    [500, 100],
    [7, 390],
    [1000, 1000],
    [2, 20],
  ] as const) {
    for (let i = 0; i < pushed; i++) fifo.push(next++)
    for (let i = 0; i < taken; i++)
      expect(fifo.shift()).toBe(nextExpected < next ? nextExpected++ : undefined)
    expect(fifo.length).toBe(next - nextExpected)
  }
  fifo.push(next)
  fifo.clear()
  expect([fifo.length, fifo.shift()]).toEqual([0, undefined])
})

interface BufferQueue {
  push(item: Buffer): void
  take(): Promise<unknown> | unknown
}

const queueFactories: Record<string, () => BufferQueue> = {
  'a FIFO queue': () => {
    const fifo = new Fifo<Buffer>()
    return { push: (item) => fifo.push(item), take: () => fifo.shift() }
  },
  'the messages of a stream': () => {
    const queue = new MessageQueue({ pause() {}, resume() {}, onReturn() {} })
    return { push: (item) => queue.push(item), take: () => queue.next() }
  },
  'the response buffer of an intermittently paused stream': () => {
    const held = new CoalescingBuffer()
    return { push: (item) => held.push(item), take: () => held.shift() }
  },
}

/** Passes items through a queue that is never empty, and returns weak references to them. */
async function passItems(queue: BufferQueue): Promise<WeakRef<ArrayBufferLike>[]> {
  const items: WeakRef<ArrayBufferLike>[] = []
  const push = () => {
    const item = Buffer.allocUnsafeSlow(10_000)
    items.push(new WeakRef(item.buffer))
    queue.push(item)
  }
  push()
  for (let i = 0; i < 300; i++) {
    push()
    await queue.take()
  }
  return items
}

// The queues share one garbage collection, which is slow in a large heap.
test('no queue retains consumed items', async () => {
  const cases = await Promise.all(
    Object.entries(queueFactories).map(async ([name, create]) => {
      const queue = create()
      return { name, queue, items: await passItems(queue) }
    }),
  )
  // The target of a WeakRef stays alive until the current event loop turn ends.
  await new Promise((resolve) => setImmediate(resolve))
  collectGarbage()
  for (const { name, items } of cases) {
    expect(items.filter((item) => item.deref() !== undefined).length, name).toBeLessThan(5)
  }
})
