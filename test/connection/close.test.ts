// Tests that closing a connection ends all of its pending operations, whether they wait for a
// response, for a server to come back, or for their next retry.
import { getEventListeners } from 'node:events'
import { expect, test } from 'vitest'
import { type Connection, connect } from '../../src/connection/connect.js'
import { systemRandom } from '../../src/platform/random.js'
import {
  LeaseKeepAliveResponse,
  RangeResponse,
  WatchRequest,
  WatchResponse,
} from '../../src/protocol/etcd/gen/rpc.js'
import { connected, defaults, failure } from '../support/clients/connecting.js'
import { createManualClock } from '../support/clocks/manual-clock.js'
import { freePorts } from '../support/network/free-ports.js'
import {
  respondInOrder,
  startFakeServer,
  status,
  untilAborted,
} from '../support/servers/fake-server.js'

const key = Buffer.from('k')
const renewed = LeaseKeepAliveResponse.encode(
  LeaseKeepAliveResponse.fromPartial({ ID: '5', TTL: '60' }),
).finish()

/**
 * Starts a server that sends the first response of watch and keepalive streams and otherwise never
 * responds.
 */
function startQuietServer(port = 0) {
  return startFakeServer({
    port,
    unary: { 'KV/Range': (_request, call) => untilAborted(call).then(() => Buffer.alloc(0)) },
    streams: {
      'Watch/Watch': async (stream) => {
        let watchCount = 0
        for await (const message of stream) {
          if (WatchRequest.decode(message).create_request === undefined) continue
          const created = WatchResponse.fromPartial({ created: true, watch_id: `${watchCount++}` })
          await stream.write(WatchResponse.encode(created).finish())
        }
      },
      'Lease/LeaseKeepAlive': async (stream) => {
        await stream.write(renewed)
        await untilAborted(stream)
      },
      'Maintenance/Snapshot': untilAborted,
      'KV/RangeStream': untilAborted,
    },
  })
}

/** Starts a watch and a keepalive stream, and returns the reads of their second responses. */
async function startStreams(connection: Connection) {
  const watch = connection.watch({ key })[Symbol.asyncIterator]()
  const renewals = connection.keepAlive('5')[Symbol.asyncIterator]()
  await Promise.all([watch.next(), renewals.next()])
  return [watch.next(), renewals.next()]
}

/** Starts one call of each kind, and returns their errors. */
function startCalls(connection: Connection) {
  return [
    failure(connection.kv.range({ key })),
    failure(connection.rangeRaw({ key })),
    failure(connection.rangeStream({ key })[Symbol.asyncIterator]().next()),
    failure(connection.snapshot()[Symbol.asyncIterator]().next()),
  ]
}

const iteratorDone = { done: true, value: undefined }
const closing = expect.stringContaining('client connection is closing')

test('closing ends operations that wait for a response', async () => {
  await using server = await startQuietServer()
  await using connection = await connected(server.endpoint)
  const pendingReads = await startStreams(connection)
  const callErrors = startCalls(connection)
  await connection.close()
  expect(await Promise.all(pendingReads)).toEqual([iteratorDone, iteratorDone])
  for (const error of await Promise.all(callErrors)) expect(error.message).toEqual(closing)
})

test('finished calls and streams leave no listener on any signal', async () => {
  await using server = await startQuietServer()
  const [own, shared] = [new AbortController().signal, new AbortController().signal]
  await using connection = await connected(server.endpoint, {}, { signal: shared })
  await failure(connection.kv.range({ key }, { signal: own, deadlineMs: 1 }))
  for await (const _ of connection.watch({ key }, { signal: own })) break
  for await (const _ of connection.keepAlive('5', { signal: own })) break
  expect(getEventListeners(own, 'abort')).toEqual([])
  await connection.close()
  expect(getEventListeners(shared, 'abort')).toEqual([])
})

test('closing ends operations that wait for a server to come back', async () => {
  const [port] = await freePorts(1)
  const server = await startQuietServer(port)
  await using connection = await connected(server.endpoint)
  const pendingReads = await startStreams(connection)
  await server[Symbol.asyncDispose]()
  // A call that is sent before the client notices the loss waits for its next retry instead.
  await failure(connection.kv.range({ key }, { deadlineMs: 50 }))
  const callErrors = startCalls(connection)
  await connection.close()
  expect(await Promise.all(pendingReads)).toEqual([iteratorDone, iteratorDone])
  for (const error of await Promise.all(callErrors)) expect(error.message).toEqual(closing)
})

test('closing ends operations that wait for their next retry', async () => {
  const refused = status('unavailable', 'etcdserver: request timed out')
  const refuse = () => Promise.reject(refused)
  await using server = await startFakeServer({
    unary: { 'KV/Range': respondInOrder(refused) },
    streams: {
      'Watch/Watch': refuse,
      'Lease/LeaseKeepAlive': refuse,
      'Maintenance/Snapshot': refuse,
    },
  })
  // The clock never advances, so no operation reaches a second attempt.
  const clock = createManualClock()
  const connection = await connect(
    { ...defaults, endpoints: [server.endpoint] },
    { clock, random: systemRandom },
  )
  const pendingReads = [
    connection.watch({ key })[Symbol.asyncIterator]().next(),
    connection.keepAlive('5')[Symbol.asyncIterator]().next(),
  ]
  const callErrors = [
    failure(connection.kv.range({ key })),
    failure(connection.snapshot()[Symbol.asyncIterator]().next()),
    failure(connection.keepAlive('5', { once: true })[Symbol.asyncIterator]().next()),
  ]
  const isPause = (ms: number) => ms <= 28 || ms === 500
  while (clock.pending().filter(isPause).length < 5) await new Promise(setImmediate)
  await connection.close()
  expect(await Promise.all(pendingReads)).toEqual([iteratorDone, iteratorDone])
  for (const error of await Promise.all(callErrors)) expect(error.message).toBe('context canceled')
  expect(clock.pending()).toEqual([])
})

test('many watches and calls without their own signals cause no process warning', async () => {
  const warnings: string[] = []
  const recordWarning = ({ name }: Error) => void warnings.push(name)
  process.on('warning', recordWarning)
  await using server = await startQuietServer()
  await using connection = await connected(server.endpoint)
  const operations = Array.from({ length: 12 }, async () => ({
    pendingReads: await startStreams(connection),
    callErrors: startCalls(connection),
  }))
  await Promise.all(operations)
  await connection.close()
  for (const { pendingReads, callErrors } of await Promise.all(operations)) {
    await Promise.all([...pendingReads, ...callErrors])
  }
  process.off('warning', recordWarning)
  expect(warnings).toEqual([])
})

test('a closed connection starts no new operation', async () => {
  const range = RangeResponse.encode(RangeResponse.fromPartial({})).finish()
  await using server = await startFakeServer({ unary: { 'KV/Range': respondInOrder(range) } })
  await using connection = await connected(server.endpoint)
  await connection.kv.range({ key })
  await connection.close()
  expect(await connection.watch({ key })[Symbol.asyncIterator]().next()).toEqual(iteratorDone)
  expect(await connection.keepAlive('5')[Symbol.asyncIterator]().next()).toEqual(iteratorDone)
  expect((await failure(connection.kv.range({ key }))).message).toEqual(closing)
  expect(server.calls).toHaveLength(1)
})

test('aborting the signal of the connection ends operations that have no signal of their own', async () => {
  await using server = await startQuietServer()
  const controller = new AbortController()
  const deps = { clock: createManualClock(), random: systemRandom, signal: controller.signal }
  const connection = await connect({ ...defaults, endpoints: [server.endpoint] }, deps)
  const pendingReads = await startStreams(connection)
  const callErrors = startCalls(connection)
  controller.abort()
  expect(await Promise.all(pendingReads)).toEqual([iteratorDone, iteratorDone])
  for (const error of await Promise.all(callErrors)) expect(error.message).toBe('context canceled')
  await connection.close()
})
