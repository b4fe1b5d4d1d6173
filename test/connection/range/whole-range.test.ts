// Tests that `readWholeRange` returns every key-value of a range once and in order: with and
// without server support for RangeStream, and when streams fail or time out.
import { expect, test } from 'vitest'
import { readWholeRange } from '../../../src/connection/range/whole-range.js'
import { ContextError } from '../../../src/platform/abort/context-error.js'
import { systemClock as clock } from '../../../src/platform/time/clock.js'
import {
  type DeepPartial,
  type RangeRequest,
  RangeResponse,
} from '../../../src/protocol/etcd/gen/rpc.js'
import { openEnd } from '../../../src/protocol/etcd/key-order.js'
import { RpcError, Status } from '../../../src/protocol/grpc/status.js'

const everything = { key: openEnd, range_end: openEnd }
const keys = Array.from({ length: 100 }, (_, at) => Buffer.from(String(at).padStart(3, '0')))

/**
 * Returns a fake connection. Each entry of `streams` gives the number of chunks that a stream
 * yields before it fails, unless the range ends first.
 */
function fakeConnection(streams: readonly { chunks: number; failure: Error }[]) {
  const calls: string[] = []
  const encodeResponse = ({ key = openEnd, limit = '0' }: DeepPartial<RangeRequest>): Buffer => {
    const inside = keys.filter((one) => one.compare(Buffer.from(key)) >= 0)
    const kvs = inside.slice(0, Number(limit)).map((one) => ({ key: one }))
    const message = RangeResponse.fromPartial({ kvs, more: kvs.length < inside.length })
    return Buffer.from(RangeResponse.encode(message).finish())
  }
  return {
    calls,
    async rangeRaw(request: DeepPartial<RangeRequest>) {
      calls.push(`page from ${request.key}`)
      return encodeResponse(request)
    },
    async *rangeStream(request: DeepPartial<RangeRequest>) {
      calls.push(`stream from ${request.key}`)
      const { chunks, failure } = streams[calls.length - 2] ?? { chunks: 100, failure: undefined }
      let key = Buffer.from(request.key ?? openEnd)
      for (let chunk = 0; chunk < chunks; chunk++) {
        const message = encodeResponse({ key, limit: '10' })
        const found = RangeResponse.decode(message).kvs
        const last = found.at(-1)
        if (last === undefined) return
        yield message
        key = Buffer.concat([last.key, openEnd])
      }
      throw failure
    },
  }
}

async function read(connection: ReturnType<typeof fakeConnection>): Promise<string[]> {
  const options = { keysOnly: true, firstPageMaxKeys: 5, clock, callOptions: {} }
  const found: string[] = []
  for await (const { message } of readWholeRange(connection, everything, options)) {
    found.push(...RangeResponse.decode(message).kvs.map(({ key }) => String(key)))
  }
  return found
}

const deadlineError = new ContextError('deadlineExceeded')

test('reads the first page and streams the rest', async () => {
  const connection = fakeConnection([])
  expect(await read(connection)).toEqual(keys.map(String))
  expect(connection.calls).toEqual(['page from \0', 'stream from 004\0'])
})

test('resumes after the last key when a stream times out', async () => {
  const connection = fakeConnection([
    { chunks: 2, failure: deadlineError },
    { chunks: 3, failure: deadlineError },
  ])
  expect(await read(connection)).toEqual(keys.map(String))
  expect(connection.calls.slice(2)).toEqual(['stream from 024\0', 'stream from 054\0'])
})

test('fails if a stream times out without yielding anything', async () => {
  const streams = [2, 0].map((chunks) => ({ chunks, failure: deadlineError }))
  await expect(read(fakeConnection(streams))).rejects.toBe(deadlineError)
})

test('falls back to pages if the server does not implement RangeStream', async () => {
  const failure = new RpcError(Status.unimplemented, 'unknown method RangeStream')
  const connection = fakeConnection([{ chunks: 0, failure }])
  expect(await read(connection)).toEqual(keys.map(String))
  const calls = ['page from \0', 'stream from 004\0', 'page from 004\0', 'page from 084\0']
  expect(connection.calls).toEqual(calls)
})

test('falls back to pages when an older member takes over', async () => {
  const failure = new RpcError(Status.unimplemented, 'unknown method RangeStream')
  const connection = fakeConnection([
    { chunks: 2, failure: deadlineError },
    { chunks: 0, failure },
  ])
  expect(await read(connection)).toEqual(keys.map(String))
  expect(connection.calls.slice(2, 4)).toEqual(['stream from 024\0', 'page from 024\0'])
})

test.each([
  [0, 'page from 004\0'],
  [2, 'page from 024\0'],
])('continues with pages if a chunk is too large, after %i chunks', async (chunks, nextCall) => {
  const failure = new RpcError(Status.resourceExhausted, 'received message larger than max')
  const connection = fakeConnection([{ chunks, failure }])
  expect(await read(connection)).toEqual(keys.map(String))
  expect(connection.calls[2]).toBe(nextCall)
})
