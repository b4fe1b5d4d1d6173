// Tests which writes the responses of a watch take, in a quiet stream and in a busy one.
import { expect, test } from 'vitest'
import type { ResultOf } from '../../../../src/cli/output/result.js'
import {
  busyAfterResponses,
  EventWriter,
  quietAfterMs,
  splitResponsesMax,
} from '../../../../src/cli/runtime/streams/event-writer.js'
import { createOutputWriter } from '../../../../src/cli/runtime/streams/output-writer.js'
import { WatchResponse } from '../../../../src/protocol/etcd/gen/rpc.js'

/** The format of these tests prints `cancel_reason`. */
const resultOf = (text: string): ResultOf<'watch'> => ({
  kind: 'watch',
  response: WatchResponse.fromPartial({ cancel_reason: text }),
})

function createWriter() {
  const writes: string[] = []
  const notices: string[] = []
  const time = { nowMs: 0 }
  const reused = Buffer.alloc(100_000)
  const writer = new EventWriter({
    writer: createOutputWriter({
      write(data, done) {
        queueMicrotask(() => {
          writes.push(Buffer.from(data).toString())
          done?.()
        })
        return true
      },
      on() {},
      off() {},
    }),
    clock: { now: () => time.nowMs },
    *format({ response: { cancel_reason: text } }) {
      if (text === 'invalid') throw new Error('cannot be formatted')
      if (text === 'odd\n') notices.push('notice')
      yield reused.subarray(0, reused.write(text))
    },
    hasLines: true,
    hasNotices: () => notices.length > 0,
    printNotices: () => writes.push(...notices.splice(0)),
  })
  /** Returns the writes for responses that were received together. */
  async function write(...texts: string[]): Promise<string[]> {
    await writer.write(texts.map(resultOf))
    return writes.splice(0)
  }
  return { writer, write, writes, time }
}

async function createBusyWriter() {
  const created = createWriter()
  await created.write(...Array(busyAfterResponses).fill('a\n'))
  return created
}

test('keeps a response whole for a watch that saves its state', async () => {
  const { writer, writes } = createWriter()
  await writer.write([resultOf('a\nb\n')], { keepsResponsesWhole: true })
  expect(writes).toEqual(['a\nb\n'])
})

test('splits each response of a quiet stream, to notice that the reader has gone', async () => {
  const { write } = createWriter()
  expect(await write('1\n2\n3\n', '4\n5\n')).toEqual(['1\n', '2\n', '3\n', '4\n', '5\n'])
})

test('writes each response of a short burst on its own, for the same reason', async () => {
  const { write } = createWriter()
  await write(...Array(splitResponsesMax).fill('a\n'))
  const burst = Array(1000).fill('1\n2\n')
  expect(await write(...burst)).toEqual(burst)
})

test('combines the responses of a busy stream, and waits for no later one', async () => {
  const { write } = await createBusyWriter()
  expect(await write('1\n2\n3\n', '4\n5\n')).toEqual(['1\n2\n3\n4\n5\n'])
  expect(await write('6\n7\n')).toEqual(['6\n7\n'])
})

test('splits responses again after a pause', async () => {
  const { write, time } = await createBusyWriter()
  time.nowMs += quietAfterMs
  expect(await write('1\n2\n')).toEqual(['1\n2\n'])
  time.nowMs += quietAfterMs + 1
  expect(await write('1\n2\n')).toEqual(['1\n', '2\n'])
})

test('limits a combined write, and keeps a large response in its place', async () => {
  const { write } = await createBusyWriter()
  const [medium, large] = ['m'.repeat(20_000), 'l'.repeat(90_000)]
  const writes = await write('a', medium, medium, 'b', large, 'c')
  expect(writes).toEqual([`a${medium}`, `${medium}b`, large, 'c'])
})

test('prints a notice directly before the response that has caused it', async () => {
  const { write } = await createBusyWriter()
  expect(await write('1\n', 'odd\n', '2\n')).toEqual(['1\n', 'notice', 'odd\n2\n'])
})

test('prints the responses before one that cannot be formatted', async () => {
  const { write, writes } = await createBusyWriter()
  await expect(write('1\n', '2\n', 'invalid', '3\n')).rejects.toThrow('cannot be formatted')
  expect(writes).toEqual(['1\n2\n'])
})
