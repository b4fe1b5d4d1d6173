// All pairs of a range, each once and in order: from a server that has streams, from one that knows
// none, and when streams break or run out of time.
import { expect, test } from 'vitest'
import { ContextError } from '../../src/connection/errors.js'
import { openEnd } from '../../src/connection/key-range.js'
import { readWholeRange } from '../../src/connection/whole-range.js'
import { systemClock as clock } from '../../src/platform/clock.js'
import {
  type DeepPartial,
  type RangeRequest,
  RangeResponse,
} from '../../src/protocol/etcd/gen/rpc.js'
import { RpcError, Status } from '../../src/protocol/grpc/status.js'

const everything = { key: openEnd, range_end: openEnd }
const keys = Array.from({ length: 100 }, (_, at) => Buffer.from(String(at).padStart(3, '0')))

/** Pieces that a stream has before it breaks; it ends by itself where they are enough. */
function server(streams: readonly { pieces: number; failure: Error }[]) {
  const calls: string[] = []
  const answer = ({ key = openEnd, limit = '0' }: DeepPartial<RangeRequest>): Buffer => {
    const inside = keys.filter((one) => one.compare(Buffer.from(key)) >= 0)
    const kvs = inside.slice(0, Number(limit)).map((one) => ({ key: one }))
    const message = RangeResponse.fromPartial({ kvs, more: kvs.length < inside.length })
    return Buffer.from(RangeResponse.encode(message).finish())
  }
  return {
    calls,
    async rangeRaw(request: DeepPartial<RangeRequest>) {
      calls.push(`page from ${request.key}`)
      return answer(request)
    },
    async *rangeStream(request: DeepPartial<RangeRequest>) {
      calls.push(`stream from ${request.key}`)
      const { pieces, failure } = streams[calls.length - 2] ?? { pieces: 100, failure: undefined }
      let key = Buffer.from(request.key ?? openEnd)
      for (let piece = 0; piece < pieces; piece++) {
        const message = answer({ key, limit: '10' })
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

async function read(connection: ReturnType<typeof server>): Promise<string[]> {
  const options = { keysOnly: true, maxKeys: 5, clock, call: {} }
  const found: string[] = []
  for await (const { message } of readWholeRange(connection, everything, options)) {
    found.push(...RangeResponse.decode(message).kvs.map(({ key }) => String(key)))
  }
  return found
}

const late = new ContextError('deadlineExceeded')

test('the first page, and a stream of the rest', async () => {
  const connection = server([])
  expect(await read(connection)).toEqual(keys.map(String))
  expect(connection.calls).toEqual(['page from \0', 'stream from 004\0'])
})

test('a stream that runs out of time goes on behind the last key', async () => {
  const connection = server([
    { pieces: 2, failure: late },
    { pieces: 3, failure: late },
  ])
  expect(await read(connection)).toEqual(keys.map(String))
  expect(connection.calls.slice(2)).toEqual(['stream from 024\0', 'stream from 054\0'])
})

test('one that brings nothing fails', async () => {
  const streams = [2, 0].map((pieces) => ({ pieces, failure: late }))
  await expect(read(server(streams))).rejects.toBe(late)
})

test('pages from a server without streams', async () => {
  const failure = new RpcError(Status.unimplemented, 'unknown method RangeStream')
  const connection = server([{ pieces: 0, failure }])
  expect(await read(connection)).toEqual(keys.map(String))
  const calls = ['page from \0', 'stream from 004\0', 'page from 004\0', 'page from 084\0']
  expect(connection.calls).toEqual(calls)
})

test('pages from an older member that takes over', async () => {
  const failure = new RpcError(Status.unimplemented, 'unknown method RangeStream')
  const connection = server([
    { pieces: 2, failure: late },
    { pieces: 0, failure },
  ])
  expect(await read(connection)).toEqual(keys.map(String))
  expect(connection.calls.slice(2, 4)).toEqual(['stream from 024\0', 'page from 024\0'])
})
