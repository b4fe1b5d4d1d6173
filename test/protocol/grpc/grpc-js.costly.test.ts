// Tests interoperability with @grpc/grpc-js, both as a client of tsctl's server and as a server for
// tsctl's client.
import * as grpc from '@grpc/grpc-js'
import { describe, expect, onTestFinished, test } from 'vitest'
import type { Handler, ServerStream } from '../../../src/protocol/grpc/server/server.js'
import { RpcError, Status } from '../../../src/protocol/grpc/status.js'
import {
  clientTls,
  collect,
  echo,
  echoStream,
  failure,
  gate,
  open,
  serve,
  serverTls,
} from '../../support/grpc/harness.js'

const hello = Buffer.from('hello')
const identity = (bytes: Buffer): Buffer => bytes

function client(port: number, credentials = grpc.credentials.createInsecure()): grpc.Client {
  const grpcClient = new grpc.Client(`localhost:${port}`, credentials)
  onTestFinished(() => grpcClient.close())
  return grpcClient
}

interface Outcome {
  code: number
  details: string
  answer?: Buffer | undefined
  trailers?: grpc.Metadata
}

function unary(
  caller: grpc.Client,
  path: string,
  request: Buffer,
  options: grpc.CallOptions = {},
  metadata = new grpc.Metadata(),
): Promise<Outcome> {
  return new Promise((resolve) => {
    caller.makeUnaryRequest(
      path,
      identity,
      identity,
      request,
      metadata,
      options,
      (error, answer) => {
        if (error === null) resolve({ code: 0, details: '', answer })
        else resolve({ code: error.code, details: error.details })
      },
    )
  })
}

describe('grpc-js as client', () => {
  const handlers: Record<string, Handler> = {
    '/t.S/Echo': echo,
    '/t.S/Chat': echoStream,
    '/t.S/Fail': {
      kind: 'unary',
      handle: () => {
        throw new RpcError(Status.failedPrecondition, 'größer als 100 %')
      },
    },
    '/t.S/Token': { kind: 'unary', handle: (_, call) => Buffer.from(call.metadata.token ?? '') },
  }

  test('makes unary calls with empty, small and large messages', async () => {
    const { port } = await serve(handlers)
    const caller = client(port)
    for (const size of [0, 5, 100_000, 2_000_000]) {
      const { answer } = await unary(caller, '/t.S/Echo', Buffer.alloc(size, 7))
      expect(answer?.length).toBe(size)
    }
    const many = Array.from({ length: 300 }, (_, i) =>
      unary(caller, '/t.S/Echo', Buffer.from(`${i}`)),
    )
    const responses = await Promise.all(many)
    expect(responses.map(({ answer }) => String(answer))).toEqual(many.map((_, i) => `${i}`))
  })

  test('receives error codes and messages, and sends metadata', async () => {
    const { port } = await serve(handlers)
    const caller = client(port)
    expect(await unary(caller, '/t.S/Fail', hello)).toMatchObject({
      code: 9,
      details: 'größer als 100 %',
    })
    expect(await unary(caller, '/t.S/Nope', hello)).toMatchObject({
      code: 12,
      details: 'unknown method Nope for service t.S',
    })
    expect(await unary(caller, '/t.S/Echo', Buffer.alloc(3_000_000))).toMatchObject({
      code: 8,
      details: 'grpc: received message larger than max (3000000 vs. 2097152)',
    })
    const metadata = new grpc.Metadata()
    metadata.set('token', 'abc.1')
    const { answer } = await unary(caller, '/t.S/Token', hello, {}, metadata)
    expect(String(answer)).toBe('abc.1')
  })

  test('exchanges messages on a bidirectional stream until the half-close', async () => {
    const { port } = await serve(handlers)
    const call = client(port).makeBidiStreamRequest('/t.S/Chat', identity, identity)
    const seen: string[] = []
    const ended = gate<grpc.StatusObject>()
    call.on('status', (status: grpc.StatusObject) => ended.open(status))
    call.on('data', (message: Buffer) => {
      seen.push(String(message))
      if (seen.length < 100) call.write(Buffer.from(`${seen.length}`))
      else call.end()
    })
    call.write(Buffer.from('0'))
    expect(await ended.opened).toMatchObject({ code: 0 })
    expect(seen).toEqual(Array.from({ length: 100 }, (_, i) => `${i}`))
  })

  test('propagates its deadline and its cancellation to the handler', async () => {
    const reasons: unknown[] = []
    const arrived = [gate(), gate()]
    const aborted = [gate(), gate()]
    let count = 0
    const hang: Handler = {
      kind: 'stream',
      handle: async (stream: ServerStream) => {
        const index = count++
        arrived[index]?.open()
        await new Promise<void>((resolve) => {
          stream.signal.addEventListener('abort', () => resolve())
        })
        reasons.push(stream.signal.reason)
        aborted[index]?.open()
      },
    }
    const { port } = await serve({ '/t.S/Hang': hang })
    const caller = client(port)
    const one = caller.makeBidiStreamRequest('/t.S/Hang', identity, identity)
    one.on('error', () => {})
    await arrived[0]?.opened
    one.cancel()
    await aborted[0]?.opened
    const outcome = await unary(caller, '/t.S/Hang', hello, { deadline: Date.now() + 1000 })
    expect(outcome.code).toBe(4)
    await aborted[1]?.opened
    expect(reasons.length).toBe(2)
  })

  test('connects over TLS with a client certificate', async () => {
    let name: string | undefined
    const recordCommonName: Handler = {
      kind: 'unary',
      handle: (request, call) => {
        name = call.peer.commonName
        return request
      },
    }
    const at = { host: 'localhost', port: 0, tls: { ...serverTls, requireClientCert: true } }
    const { port } = await serve({ '/t.S/Who': recordCommonName }, { at })
    const { ca, key, cert } = clientTls
    const pem = [ca, key, cert].map((text) => Buffer.from(text))
    const credentials = grpc.credentials.createSsl(pem[0], pem[1], pem[2])
    expect(await unary(client(port, credentials), '/t.S/Who', hello)).toMatchObject({ code: 0 })
    expect(name).toBe('root')
  })

  test('finishes its call during a graceful server shutdown', async () => {
    const arrived = gate()
    const release = gate()
    const slow: Handler = {
      kind: 'unary',
      handle: async (request) => {
        arrived.open()
        await release.opened
        return request
      },
    }
    const { port, server } = await serve({ '/t.S/Slow': slow })
    const call = unary(client(port), '/t.S/Slow', hello)
    await arrived.opened
    const closed = server.close(60_000)
    release.open()
    expect(await call).toMatchObject({ code: 0 })
    await closed
  })
})

describe('grpc-js as server', () => {
  async function start(credentials = grpc.ServerCredentials.createInsecure()) {
    const server = new grpc.Server({ 'grpc.max_receive_message_length': 1_000_000 })
    const method = (name: string, requestStream: boolean, responseStream: boolean) => ({
      path: `/t.S/${name}`,
      requestStream,
      responseStream,
      requestSerialize: identity,
      requestDeserialize: identity,
      responseSerialize: identity,
      responseDeserialize: identity,
    })
    const cancelled = gate()
    server.addService(
      {
        Echo: method('Echo', false, false),
        Fail: method('Fail', false, false),
        Hang: method('Hang', false, false),
        Chat: method('Chat', true, true),
        Many: method('Many', false, true),
      },
      {
        Echo: (call: grpc.ServerUnaryCall<Buffer, Buffer>, reply: grpc.sendUnaryData<Buffer>) =>
          reply(null, call.request),
        Fail: (_call: unknown, reply: grpc.sendUnaryData<Buffer>) =>
          reply({ code: 5, details: 'größer als 100 %' }),
        Hang: (call: grpc.ServerUnaryCall<Buffer, Buffer>) =>
          call.on('cancelled', () => cancelled.open()),
        Chat: (call: grpc.ServerDuplexStream<Buffer, Buffer>) => {
          call.on('data', (message) => call.write(message))
          call.on('end', () => call.end())
        },
        Many: (call: grpc.ServerWritableStream<Buffer, Buffer>) => {
          for (let i = 0; i < 1000; i++) call.write(Buffer.alloc(10_000, i))
          call.end()
        },
      },
    )
    const port = await new Promise<number>((resolve, reject) =>
      server.bindAsync('localhost:0', credentials, (error, boundPort) =>
        error === null ? resolve(boundPort) : reject(error),
      ),
    )
    onTestFinished(() => server.forceShutdown())
    return { port, server, cancelled, address: { host: 'localhost', port } }
  }

  test('returns unary responses and errors', async () => {
    const { address } = await start()
    const channel = open(address)
    for (const size of [0, 5, 900_000]) {
      expect((await channel.unary('/t.S/Echo', Buffer.alloc(size))).length).toBe(size)
    }
    const details = 'größer als 100 %'
    expect(await failure(channel.unary('/t.S/Fail', hello))).toMatchObject({ code: 5, details })
    expect(await failure(channel.unary('/t.S/Nope', hello))).toMatchObject({ code: 12 })
    const large = channel.unary('/t.S/Echo', Buffer.alloc(1_000_001))
    expect(await failure(large)).toMatchObject({ code: 8 })
  })

  test('serves bidirectional and server-streaming calls', async () => {
    const { address } = await start()
    const channel = open(address)
    const stream = channel.stream('/t.S/Chat')
    for (let i = 0; i < 100; i++) await stream.write(Buffer.from(`${i}`))
    stream.end()
    expect(await collect(stream)).toEqual(Array.from({ length: 100 }, (_, i) => `${i}`))
    const many = channel.stream('/t.S/Many')
    await many.write(hello)
    many.end()
    let bytes = 0
    for await (const message of many) bytes += message.length
    expect(bytes).toBe(10_000_000)
  })

  test('calls end on cancellation and at their deadline', async () => {
    const { address, cancelled } = await start()
    const channel = open(address)
    const controller = new AbortController()
    const call = failure(channel.unary('/t.S/Hang', hello, { signal: controller.signal }))
    await channel.unary('/t.S/Echo', hello)
    controller.abort()
    expect(await call).toMatchObject({ code: 1 })
    await cancelled.opened
    const expiringCall = channel.unary('/t.S/Hang', hello, { deadlineMs: 30 })
    expect(await failure(expiringCall)).toMatchObject({ code: 4 })
  })

  test('accepts a TLS connection with a client certificate', async () => {
    const { ca, cert, key } = serverTls
    const pair = { cert_chain: Buffer.from(cert), private_key: Buffer.from(key) }
    const { address } = await start(grpc.ServerCredentials.createSsl(Buffer.from(ca), [pair], true))
    const channel = open(address, { tls: clientTls })
    expect(await channel.unary('/t.S/Echo', hello)).toEqual(hello)
  })

  test('during a graceful shutdown, new calls go to another server and open streams continue', async () => {
    const first = await start()
    const second = await start()
    const channel = open([first.address, second.address])
    const stream = channel.stream('/t.S/Chat')
    await stream.write(hello)
    const responses = stream[Symbol.asyncIterator]()
    await responses.next()
    const down = new Promise<void>((resolve) => first.server.tryShutdown(() => resolve()))
    while (channel.peerAddress !== undefined) await new Promise((resolve) => setImmediate(resolve))
    await channel.unary('/t.S/Echo', hello)
    expect(channel.peerAddress).toBe(`localhost:${second.port}`)
    await stream.write(Buffer.from('more'))
    expect(String((await responses.next()).value)).toBe('more')
    stream.end()
    expect((await responses.next()).done).toBe(true)
    await down
  })
})
