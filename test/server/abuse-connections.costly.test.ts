// Tests the server against misbehaving connections: streams that stay half open or are reset
// immediately, frame floods, clients that never read, and clients that use another protocol. Each
// case must be bounded or rejected while the server keeps serving. The tests assert on counts of
// open connections and started calls, never on time.
import { once } from 'node:events'
import net from 'node:net'
import { afterEach, beforeEach, describe, expect, test } from 'vitest'
import {
  PutRequest,
  RangeRequest,
  TxnRequest,
  WatchRequest,
} from '../../src/protocol/etcd/gen/rpc.js'
import { frameMessage } from '../../src/protocol/grpc/message-framing.js'
import { callHeadersFrame, frameBytes, frameType, RawHttp2 } from '../support/network/raw-http2.js'
import { repetitions } from '../support/runner/repetitions.js'
import { connectToServer, type ServerUnderTest } from '../support/servers/both-servers.js'
import { eventually } from '../support/servers/cluster.js'
import { type EmbeddedServer, startEmbedded } from '../support/servers/embedded.js'

const range = '/etcdserverpb.KV/Range'
const watch = '/etcdserverpb.Watch/Watch'
const key = Buffer.from('k')
const { data, headers, reset, settings, ping, goaway, continuation } = frameType

let server: EmbeddedServer
let ground: ServerUnderTest & AsyncDisposable
/** The connections and calls that the test's own client has open. */
let baseline: { connections: number; calls: number }

async function start(config = {}): Promise<void> {
  server = await startEmbedded({ storage: 'memory', config })
  ground = await connectToServer(server.port)
  await expectServing()
  baseline = server.server.open
}
beforeEach(() => start())
afterEach(async () => {
  await expectServing()
  await ground[Symbol.asyncDispose]()
  await server[Symbol.asyncDispose]()
})

async function expectServing(): Promise<void> {
  expect(await ground.client.outcome('Put', { key, value: Buffer.from('v') })).toBe('ok')
  const { kvs } = await ground.client.call('Range', { key })
  expect(kvs[0]?.value.toString()).toBe('v')
}

/** Starts `each` calls on every connection by sending only their HEADERS frames. */
async function openHalfOpenStreams(
  clients: readonly RawHttp2[],
  each: number,
  path = range,
): Promise<void> {
  const heads = Array.from({ length: each }, (_, at) => callHeadersFrame(path, 1 + 2 * at))
  await Promise.all(clients.map((client) => client.send(...heads)))
}

const connect = (options = {}) => RawHttp2.connect(server.port, options)
/**
 * Waits until the server has released the connections and calls of the test. Call it after closing
 * them.
 */
const waitForCleanup = () =>
  eventually('nothing of the abuse is left', async () => {
    const { connections, calls } = server.server.open
    return (connections <= baseline.connections && calls <= baseline.calls) || undefined
  })
const openCalls = () => server.server.open.calls - baseline.calls

describe('streams', () => {
  test('thousands of half-open streams do not affect other clients and are released with their connections', async () => {
    const length = repetitions({ always: 1, all: 4 })
    const clients = await Promise.all(Array.from({ length }, () => connect()))
    await openHalfOpenStreams(clients, 2_500)
    await Promise.all(clients.map((client) => client.settled()))
    expect(openCalls()).toBe(2_500 * length)
    await expectServing()
    for (const client of clients) client.socket.destroy()
    await waitForCleanup()
  })

  test('1,000 watch streams without a request are released with their connections', async () => {
    const clients = await Promise.all([1, 2, 3, 4].map(() => connect()))
    await openHalfOpenStreams(clients, 250, watch)
    await Promise.all(clients.map((client) => client.settled()))
    expect(openCalls()).toBe(1_000)
    await expectServing()
    for (const client of clients) client.socket.destroy()
    await waitForCleanup()
  })

  test('streams beyond the per-connection limit are refused', async () => {
    await ground[Symbol.asyncDispose]()
    await server[Symbol.asyncDispose]()
    await start({ maxConcurrentStreams: 100 })
    using client = await connect()
    await openHalfOpenStreams([client], 1_000)
    await client.settled()
    const refused = client.received.filter(({ type }) => type === reset)
    expect(refused).toHaveLength(900)
    for (const { payload } of refused) expect(payload.readUInt32BE(0)).toBe(7) // REFUSED_STREAM
    expect(openCalls()).toBeLessThanOrEqual(100)
    await expectServing()
  })

  test('opening and resetting streams in a loop leaks no calls and keeps the connection', async () => {
    using client = await connect()
    const payload = Buffer.from([0, 0, 0, 8]) // CANCEL
    const pairs = Array.from({ length: 5_000 }, (_, at) => {
      const stream = 1 + 2 * at
      return Buffer.concat([
        callHeadersFrame(range, stream),
        frameBytes(reset, { stream, payload }),
      ])
    })
    await client.send(...pairs)
    await client.settled()
    expect(client.received.filter(({ type }) => type === goaway)).toEqual([])
    expect(openCalls()).toBe(0)
  })
})

describe('frame floods', () => {
  test('of pings close the connection with one GOAWAY and one log line', async () => {
    using client = await connect()
    await client.send(...Array(1_000).fill(frameBytes(ping, { payload: Buffer.alloc(8) })))
    await client.frame(() => false)
    const goawayFrames = client.received.filter(({ type, payload }) => {
      return type === goaway && payload.subarray(8).toString() === 'too_many_pings'
    })
    expect(goawayFrames).toHaveLength(1)
    expect(server.log.filter((line) => line.includes('pings too often'))).toHaveLength(1)
  })

  test.each([
    [
      'of settings',
      Array(20_000).fill(frameBytes(settings, { payload: settingsPayload(4, 65_535) })),
    ],
    [
      'of settings in one frame',
      [frameBytes(settings, { payload: settingsPayload(4, 65_535, 100) })],
    ],
    [
      'of empty frames',
      [callHeadersFrame(range, 1), ...Array(5_000).fill(frameBytes(data, { stream: 1 }))],
    ],
    [
      'of header frames that never end',
      [
        callHeadersFrame(range, 1, 0),
        ...Array(5_000).fill(
          frameBytes(continuation, {
            stream: 1,
            payload: Buffer.from('0001780179'.repeat(20), 'hex'),
          }),
        ),
      ],
    ],
    [
      'of one header that never ends',
      [
        frameBytes(headers, { stream: 1, payload: Buffer.from('0001787fffffff7f', 'hex') }),
        ...Array(300).fill(
          frameBytes(continuation, { stream: 1, payload: Buffer.alloc(16_000, 'a') }),
        ),
      ],
    ],
  ])('%s close the connection', async (_name, frames: Buffer[]) => {
    using client = await connect()
    const sent = client.send(...frames)
    await client.frame(({ type }) => type === goaway)
    client.socket.destroy() // The server does not read the remaining frames.
    await sent
  })
})

function settingsPayload(id: number, value: number, times = 1): Buffer {
  const one = Buffer.alloc(6)
  one.writeUInt16BE(id)
  one.writeUInt32BE(value, 2)
  return Buffer.concat(Array(times).fill(one))
}

describe('clients that never read', () => {
  test('get a large response built only after send capacity is available', async () => {
    const kv = { key: Buffer.from('big'), value: Buffer.alloc(100_000) }
    await ground.client.call('Put', kv)
    const range = RangeRequest.fromPartial({ key: kv.key })
    const txn = TxnRequest.fromPartial({ success: [{ request_range: range }] })
    for (const [path, request] of [
      ['/etcdserverpb.KV/Range', RangeRequest.encode(range).finish()],
      ['/etcdserverpb.KV/Txn', TxnRequest.encode(txn).finish()],
    ] as const) {
      const handler = server.server.methods.get(path)
      if (handler?.kind !== 'unary') throw new Error(path)
      const requestedBytes: number[] = []
      let admit = () => {}
      const capacity = new Promise<void>((resolve) => {
        admit = resolve
      })
      const roomFor = (bytes: number) => {
        requestedBytes.push(bytes)
        return capacity
      }
      const call = { path, metadata: {}, signal: AbortSignal.abort(), peer: { address: '@' } }
      const response = Promise.resolve(
        handler.handle(Buffer.from(request), { ...call, reserveResponse: roomFor }),
      )
      // A later request completes while this one is waiting.
      await expectServing()
      expect(await Promise.race([response, 'it waits'])).toBe('it waits')
      admit()
      expect((await response).length).toBeGreaterThan(kv.value.length)
      expect(requestedBytes).toHaveLength(1)
      expect(requestedBytes[0]).toBeGreaterThan(kv.value.length)
    }
  })

  test('have a bounded number of watch events buffered and do not block other watchers', async () => {
    using client = await connect({ reads: false })
    const create = WatchRequest.fromPartial({ create_request: { key } })
    const payload = frameMessage(WatchRequest.encode(create).finish())
    await client.send(callHeadersFrame(watch, 1), frameBytes(data, { stream: 1, payload }))
    await eventually('it watches', async () => openCalls() === 1 || undefined)
    const value = Buffer.alloc(1_000_000, 'x')
    const store = server.server.service.store
    const first = store.revision + 1
    const count = repetitions({ always: 16, all: 50 })
    for (let at = 0; at < count; at++) {
      await ground.client.call('Put', PutRequest.fromPartial({ key, value }))
    }
    // Meanwhile, another watcher receives every event.
    const seen: number[] = []
    const other = ground.channel.stream(watch)
    const from = { create_request: { key, start_revision: String(first) } }
    await other.write(WatchRequest.encode(WatchRequest.fromPartial(from)).finish())
    for await (const response of other) {
      if (response.length > 100) seen.push(response.length)
      if (seen.reduce((sum, length) => sum + length, 0) >= count * value.length) break
    }
    other.cancel()
    client.socket.destroy()
    await waitForCleanup()
  })
})

describe('clients that use another protocol', () => {
  const inputs: Record<string, Buffer> = {
    garbage: Buffer.from(Array.from({ length: 4096 }, (_, at) => (at * 167 + 13) & 255)),
    'a TLS hello': Buffer.from('16030100050100000103', 'hex'),
    zeros: Buffer.alloc(4096),
  }
  test.each(Object.entries(inputs))('%s is rejected and logged', async (_name, bytes) => {
    const socket = net.connect(server.port, '127.0.0.1').on('error', () => {})
    socket.end(bytes)
    await once(socket.resume(), 'close')
    const lines = server.log.filter((line) =>
      line.includes('"msg":"rejected connection on client endpoint"'),
    )
    expect(lines).toHaveLength(1)
    expect(lines[0]).toContain('"remote-addr":"127.0.0.1:')
  })

  test('many connections that stall in the HTTP/2 preface do not affect other clients', async () => {
    const count = repetitions({ always: 200, all: 1_000 })
    const sockets = await Promise.all(
      Array.from({ length: count }, async (_, at) => {
        const socket = net.connect(server.port, '127.0.0.1').on('error', () => {})
        await once(socket, 'connect')
        socket.write('PRI * HTTP/2.0\r\n\r\nSM'.slice(0, at % 21))
        return socket
      }),
    )
    await eventually('all are here', async () => {
      return server.server.open.connections - baseline.connections === count || undefined
    })
    await expectServing()
    for (const socket of sockets) socket.destroy()
    await waitForCleanup()
  })
})
