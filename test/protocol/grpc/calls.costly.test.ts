// Tests tsctl's gRPC client against its gRPC server: unary and streaming calls, size limits,
// back-pressure, deadlines and cancellation.
import { describe, expect, test } from 'vitest'
import { frameMessages } from '../../../src/protocol/grpc/message-framing.js'
import type { ServerCall, ServerStream } from '../../../src/protocol/grpc/server/server.js'
import { RpcError, Status } from '../../../src/protocol/grpc/status.js'
import { createManualClock } from '../../support/clocks/manual-clock.js'
import {
  collect,
  echo,
  echoStream,
  failure,
  gate,
  open,
  serve,
} from '../../support/grpc/harness.js'

const hello = Buffer.from('hello')

describe('unary calls', () => {
  test('echo messages of any size, from empty to 20 MB', async () => {
    const { address } = await serve({ '/t.S/Echo': echo }, { receiveMaxBytes: 64 * 1024 * 1024 })
    const channel = open(address)
    for (const size of [0, 1, 16_383, 16_384, 1_000_000, 20_000_000]) {
      const request = Buffer.alloc(size, size % 251)
      const response = await channel.unary('/t.S/Echo', request)
      expect(response.equals(request), `${size} bytes`).toBe(true)
    }
  })

  test('concurrent calls each receive their own response', async () => {
    const { address } = await serve({ '/t.S/Echo': echo })
    const channel = open(address)
    const calls = Array.from({ length: 1000 }, (_, i) =>
      channel.unary('/t.S/Echo', Buffer.from(`n${i}`)),
    )
    const responses = await Promise.all(calls)
    expect(responses.map(String)).toEqual(calls.map((_, i) => `n${i}`))
  })

  test('the handler receives the metadata, the path and the peer address', async () => {
    let seen: ServerCall | undefined
    const handle = (request: Buffer, call: ServerCall) => {
      seen = call
      return request
    }
    const { address } = await serve({ '/t.S/M': { kind: 'unary', handle } })
    const metadata = { token: 'secret.1', hasleader: 'true' }
    await open(address, { userAgent: 'agent/1' }).unary('/t.S/M', hello, { metadata })
    expect(seen?.metadata).toMatchObject({ ...metadata, 'user-agent': 'agent/1' })
    expect(seen?.path).toBe('/t.S/M')
    expect(seen?.peer.address).toMatch(/^127\.0\.0\.1:\d+$/)
  })

  test('metadata that is invalid in HTTP fails only its own call', async () => {
    const { address } = await serve({ '/t.S/Echo': echo })
    const channel = open(address)
    for (const metadata of [{ token: 'two\nlines' }, { 'not a name': 'x' }, { token: 'ł' }]) {
      const error = await failure(channel.unary('/t.S/Echo', hello, { metadata }))
      const details = 'the request cannot be sent'
      expect(error).toMatchObject({ code: 13, details, unprocessed: true })
      expect(error.cause).toBeInstanceOf(TypeError)
      const fine = { metadata: { 'x-name': 'y' } }
      expect(await channel.unary('/t.S/Echo', hello, fine)).toEqual(hello)
    }
  })

  test('a thrown error becomes the status of the call: its own code if valid, otherwise Unknown', async () => {
    const errors = [
      new RpcError(Status.notFound, 'größer als 100 %\n'),
      Object.assign(new Error('etcdserver: mvcc: required revision has been compacted'), {
        status: 11,
      }),
      new Error('a bug'),
      Object.assign(new Error('no such status'), { status: 99 }),
      'just text',
    ]
    const handle = (request: Buffer) => {
      throw errors[Number(request.toString())]
    }
    const { address } = await serve({ '/t.S/Fail': { kind: 'unary', handle } })
    const channel = open(address)
    const seen: [number, string][] = []
    for (const i of errors.keys()) {
      const { code, details } = await failure(channel.unary('/t.S/Fail', Buffer.from(`${i}`)))
      seen.push([code, details])
    }
    expect(seen).toEqual([
      [5, 'größer als 100 %\n'],
      [11, 'etcdserver: mvcc: required revision has been compacted'],
      [2, 'a bug'],
      [2, 'no such status'],
      [2, 'just text'],
    ])
  })

  test('an unknown service, an unknown method and a malformed path fail with Unimplemented', async () => {
    const { address } = await serve({ '/t.S/Echo': echo })
    const channel = open(address)
    const cases = {
      '/t.S/Nope': 'unknown method Nope for service t.S',
      '/t.T/Echo': 'unknown service t.T',
      '/oops': 'malformed method name: "/oops"',
    }
    for (const [path, details] of Object.entries(cases)) {
      expect(await failure(channel.unary(path, hello))).toMatchObject({ code: 12, details })
    }
  })

  test('the server rejects a request over its receive limit and reports both sizes', async () => {
    const { address } = await serve({ '/t.S/Echo': echo }, { receiveMaxBytes: 100_000 })
    const channel = open(address)
    const details = 'grpc: received message larger than max (5000000 vs. 100000)'
    const refused = failure(channel.unary('/t.S/Echo', Buffer.alloc(5_000_000)))
    expect(await refused).toMatchObject({ code: 8, details, unprocessed: false })
    // The connection is still usable.
    expect(await channel.unary('/t.S/Echo', hello)).toEqual(hello)
  })

  test('the client rejects a response over its receive limit', async () => {
    const { address } = await serve({ '/t.S/Echo': echo })
    const channel = open(address, { receiveMaxBytes: 1000 })
    const details = 'grpc: received message larger than max (1001 vs. 1000)'
    expect(await failure(channel.unary('/t.S/Echo', Buffer.alloc(1001)))).toMatchObject({
      code: 8,
      details,
    })
    expect((await channel.unary('/t.S/Echo', Buffer.alloc(1000))).length).toBe(1000)
  })

  test('a request over the send limit is not sent', async () => {
    let count = 0
    const handle = (request: Buffer) => {
      count++
      return request
    }
    const { address } = await serve({ '/t.S/Count': { kind: 'unary', handle } })
    const channel = open(address, { sendMaxBytes: 10 })
    const details = 'trying to send message larger than max (11 vs. 10)'
    expect(await failure(channel.unary('/t.S/Count', Buffer.alloc(11)))).toMatchObject({
      code: 8,
      details,
      unprocessed: true,
    })
    await channel.unary('/t.S/Count', Buffer.alloc(10))
    expect(count).toBe(1)
  })
})

describe('streaming calls', () => {
  test('client and server exchange messages in turn until the client half-closes', async () => {
    const { address } = await serve({ '/t.S/Chat': echoStream })
    const stream = open(address).stream('/t.S/Chat')
    const responses = stream[Symbol.asyncIterator]()
    for (const text of ['one', 'two', 'three']) {
      await stream.write(Buffer.from(text))
      expect(String((await responses.next()).value)).toBe(text)
    }
    stream.end()
    expect(await responses.next()).toEqual({ value: undefined, done: true })
  })

  test('many responses to one request arrive in order', async () => {
    const handle = async (stream: ServerStream) => {
      for await (const message of stream) {
        for (let i = 0; i < Number(message.toString()); i++) await stream.write(Buffer.from(`${i}`))
      }
    }
    const { address } = await serve({ '/t.S/Count': { kind: 'stream', handle } })
    const stream = open(address).stream('/t.S/Count')
    await stream.write(Buffer.from('20000'))
    stream.end()
    expect(await collect(stream)).toEqual(Array.from({ length: 20_000 }, (_, i) => `${i}`))
  })

  test('one write can send several responses', async () => {
    const handle = async (stream: ServerStream) => {
      await stream.write(Buffer.from('a'), Buffer.alloc(0), Buffer.from('ccc'))
      await stream.write(Buffer.from('d'))
    }
    const { address } = await serve({ '/t.S/Several': { kind: 'stream', handle } })
    const stream = open(address).stream('/t.S/Several')
    stream.end()
    expect(await collect(stream)).toEqual(['a', '', 'ccc', 'd'])
  })

  test('many requests can produce a single response', async () => {
    const handle = async (stream: ServerStream) => {
      let bytes = 0
      for await (const message of stream) bytes += message.length
      await stream.write(Buffer.from(`${bytes}`))
    }
    const { address } = await serve({ '/t.S/Sum': { kind: 'stream', handle } })
    const stream = open(address).stream('/t.S/Sum')
    for (let i = 0; i < 200; i++) await stream.write(Buffer.alloc(50_000))
    stream.end()
    expect(await collect(stream)).toEqual(['10000000'])
  })

  test('an error is delivered after the messages that preceded it', async () => {
    const handle = async (stream: ServerStream) => {
      await stream.write(Buffer.from('a'))
      await stream.write(Buffer.from('b'))
      throw new RpcError(Status.outOfRange, 'enough')
    }
    const { address } = await serve({ '/t.S/Some': { kind: 'stream', handle } })
    const stream = open(address).stream('/t.S/Some')
    const seen: string[] = []
    const end = await failure(
      (async () => {
        for await (const message of stream) seen.push(message.toString())
      })(),
    )
    expect(seen).toEqual(['a', 'b'])
    expect(end).toMatchObject({ code: 11, details: 'enough' })
    await expect(stream.write(hello)).rejects.toBe(end)
  })

  test('the stream ends when the handler returns, even if the client has not half-closed', async () => {
    const { address } = await serve({ '/t.S/Bye': { kind: 'stream', handle: async () => {} } })
    const stream = open(address).stream('/t.S/Bye')
    expect(await collect(stream)).toEqual([])
    await expect(stream.write(hello)).rejects.toThrow('the server has ended the call')
  })

  test('breaking out of the read loop cancels the call on the server', async () => {
    const aborted = gate<unknown>()
    const handle = async (stream: ServerStream) => {
      stream.signal.addEventListener('abort', () => aborted.open(stream.signal.reason))
      for (;;) await stream.write(Buffer.alloc(1000))
    }
    const { address } = await serve({ '/t.S/Endless': { kind: 'stream', handle } })
    let count = 0
    for await (const _ of open(address).stream('/t.S/Endless')) {
      count++
      if (count === 10) break
    }
    expect(await aborted.opened).toMatchObject({ code: 1 })
  })

  test('a handler that throws before its first await fails the call, not the process', async () => {
    const handle = (): Promise<void> => {
      throw new RpcError(Status.permissionDenied, 'no')
    }
    const { address } = await serve({ '/t.S/No': { kind: 'stream', handle } })
    expect(await failure(collect(open(address).stream('/t.S/No')))).toMatchObject({ code: 7 })
  })
})

describe('back-pressure', () => {
  test('a client that does not read blocks the writes of the server and loses no messages', async () => {
    const message = Buffer.alloc(64 * 1024)
    const total = 1000 // This is 64 MB, far more than the flow-control windows and queues hold.
    let written = 0
    const stalled = gate()
    const handle = async (stream: ServerStream) => {
      for (; written < total; written++) {
        const writable = stream.write(message)
        const first = await Promise.race([writable, new Promise((r) => setImmediate(r, 'later'))])
        if (first === 'later' && written > 50) stalled.open()
        await writable
      }
    }
    const { address } = await serve({ '/t.S/Flood': { kind: 'stream', handle } })
    const stream = open(address).stream('/t.S/Flood')
    const responses = stream[Symbol.asyncIterator]()
    await responses.next()
    await stalled.opened
    // The server must stall long before it has written everything.
    expect(written * message.length).toBeLessThan(16 * 1024 * 1024)
    let count = 1
    while (!(await responses.next()).done) count++
    expect(count).toBe(total)
  })

  test('back-pressure also applies to pre-framed messages whose buffer is reused', async () => {
    const total = 1000 // Each message has 64 KiB.
    const message = Buffer.alloc(64 * 1024)
    let written = 0
    const stalled = gate()
    const handle = async (stream: ServerStream) => {
      for (; written < total; written++) {
        message.fill(written)
        const bytes = frameMessages([message, Buffer.from(`${written}`)])
        const writable = stream.writeFramed?.({ bytes, count: 2 })
        bytes.fill(255)
        if (writable === undefined) continue
        const first = await Promise.race([writable, new Promise((r) => setImmediate(r, 'later'))])
        if (first === 'later' && written > 50) stalled.open()
        await writable
      }
      expect(stream.writeFramed?.({ bytes: frameMessages([hello]), count: 1 })).toBeUndefined()
    }
    const { address } = await serve({ '/t.S/Flood': { kind: 'stream', handle } })
    const responses = open(address).stream('/t.S/Flood')[Symbol.asyncIterator]()
    const first = await responses.next()
    await stalled.opened
    expect(written * message.length).toBeLessThan(16 * 1024 * 1024)
    const mismatches: number[] = []
    let { value } = first
    for (let number = 0; number < total; number++) {
      if (!value?.equals(Buffer.alloc(64 * 1024, number))) mismatches.push(number)
      if (String((await responses.next()).value) !== `${number}`) mismatches.push(number)
      value = (await responses.next()).value
    }
    expect(mismatches).toEqual([])
    expect([value, (await responses.next()).done]).toEqual([hello, true])
  })

  test('a stalled stream does not block other calls on the connection', async () => {
    const message = Buffer.alloc(64 * 1024)
    const handle = async (stream: ServerStream) => {
      for (let i = 0; i < 1000; i++) await stream.write(message)
    }
    const { address } = await serve({
      '/t.S/Flood': { kind: 'stream', handle },
      '/t.S/Echo': echo,
    })
    const channel = open(address)
    const floods = Array.from({ length: 6 }, () => channel.stream('/t.S/Flood'))
    for (const flood of floods) await flood[Symbol.asyncIterator]().next()
    for (let i = 0; i < 50; i++) expect(await channel.unary('/t.S/Echo', hello)).toEqual(hello)
  })

  test('a server that does not read blocks the writes of the client', async () => {
    const startReading = gate()
    let received = 0
    const handle = async (stream: ServerStream) => {
      await startReading.opened
      for await (const message of stream) received += message.length
    }
    const { address } = await serve({ '/t.S/Sink': { kind: 'stream', handle } })
    const stream = open(address).stream('/t.S/Sink')
    const message = Buffer.alloc(64 * 1024)
    let sent = 0
    let blocked: Promise<void> | undefined
    while (blocked === undefined) {
      sent++
      let isDone = false
      const writable = stream.write(message).then(() => {
        isDone = true
      })
      for (let i = 0; i < 200 && !isDone; i++) await new Promise((r) => setImmediate(r))
      if (!isDone) blocked = writable
      if (sent > 200) throw new Error('12 MB went nowhere')
    }
    startReading.open()
    await blocked
    stream.end()
    expect(await collect(stream)).toEqual([])
    expect(received).toBe(sent * message.length)
  })
})

describe('deadlines and cancellation', () => {
  test('the deadline ends a hanging call on both the client and the server', async () => {
    const clock = createManualClock()
    const arrived = gate<ServerCall>()
    const aborted = gate<unknown>()
    const handle = (_request: Buffer, call: ServerCall) => {
      call.signal.addEventListener('abort', () => aborted.open(call.signal.reason))
      arrived.open(call)
      return new Promise<Buffer>(() => {})
    }
    const { address } = await serve({ '/t.S/Hang': { kind: 'unary', handle } })
    const channel = open(address, { clock })
    const call = failure(channel.unary('/t.S/Hang', hello, { deadlineMs: 5000 }))
    await arrived.opened
    clock.advance(5000)
    expect(await call).toMatchObject({
      code: 4,
      details: 'context deadline exceeded',
      unprocessed: false,
    })
    expect(await aborted.opened).toMatchObject({ code: 1 }) // The server observed the cancellation.
  })

  test('a response that arrived by the deadline is returned even if it was not read yet', async () => {
    const clock = createManualClock()
    const handle = (request: Buffer) => {
      // This simulates a process that was busy until the deadline, in which timers run before I/O.
      setImmediate(() => clock.advance(5000))
      return Promise.resolve(request)
    }
    const { address } = await serve({ '/t.S/Echo': { kind: 'unary', handle } })
    const channel = open(address, { clock })
    expect(await channel.unary('/t.S/Echo', hello, { deadlineMs: 5000 })).toEqual(hello)
  })

  test('an unread response is returned also if immediates run before the next read', async () => {
    const clock = createManualClock()
    const handle = (request: Buffer) => {
      // Bun runs the immediates of a timer before it reads the sockets. Node has the same order if
      // the timer fires within an I/O callback, such as this handler.
      clock.advance(5000)
      return Promise.resolve(request)
    }
    const { address } = await serve({ '/t.S/Echo': { kind: 'unary', handle } })
    const channel = open(address, { clock })
    expect(await channel.unary('/t.S/Echo', hello, { deadlineMs: 5000 })).toEqual(hello)
  })

  test('the server enforces the deadline from the grpc-timeout header', async () => {
    const clock = createManualClock()
    const arrived = gate()
    const reason = gate<unknown>()
    const handle = (_request: Buffer, call: ServerCall) => {
      call.signal.addEventListener('abort', () => reason.open(call.signal.reason))
      arrived.open()
      return new Promise<Buffer>(() => {})
    }
    const { address } = await serve({ '/t.S/Hang': { kind: 'unary', handle } }, { clock })
    // This clock never advances, so the client's own deadline never expires.
    const slowClock = createManualClock()
    const channel = open(address, { clock: slowClock })
    const call = failure(channel.unary('/t.S/Hang', hello, { deadlineMs: 5000 }))
    await arrived.opened
    clock.advance(5000)
    expect(await call).toMatchObject({ code: 4, details: 'context deadline exceeded' })
    expect(await reason.opened).toMatchObject({ code: 4 })
  })

  test('a call with a deadline of a month succeeds', async () => {
    const { address } = await serve({ '/t.S/Echo': echo })
    const deadlineMs = 30 * 86_400_000
    expect(await open(address).unary('/t.S/Echo', hello, { deadlineMs })).toEqual(hello)
  })

  test('a call whose deadline has already passed fails without being sent', async () => {
    const { address } = await serve({ '/t.S/Echo': echo })
    const call = open(address).unary('/t.S/Echo', hello, { deadlineMs: 0 })
    expect(await failure(call)).toMatchObject({ code: 4, unprocessed: true })
  })

  test('aborting the signal cancels a unary call and notifies the handler', async () => {
    const controller = new AbortController()
    const aborted = gate<unknown>()
    const handle = (_request: Buffer, call: ServerCall) => {
      call.signal.addEventListener('abort', () => aborted.open(call.signal.reason))
      controller.abort()
      return new Promise<Buffer>(() => {})
    }
    const { address } = await serve({ '/t.S/Hang': { kind: 'unary', handle } })
    const { signal } = controller
    const call = open(address).unary('/t.S/Hang', hello, { signal })
    expect(await failure(call)).toMatchObject({ code: 1, details: 'context canceled' })
    expect(await aborted.opened).toMatchObject({ code: 1 })
  })

  test('a call whose signal is already aborted is not sent', async () => {
    const { address } = await serve({ '/t.S/Echo': echo })
    const call = open(address).unary('/t.S/Echo', hello, { signal: AbortSignal.abort() })
    expect(await failure(call)).toMatchObject({ code: 1, unprocessed: true })
  })

  test('cancel() discards received messages and rejects the pending read', async () => {
    const handle = async (stream: ServerStream) => {
      await stream.write(hello)
      await new Promise<void>((resolve) => stream.signal.addEventListener('abort', () => resolve()))
    }
    const { address } = await serve({ '/t.S/Wait': { kind: 'stream', handle } })
    const stream = open(address).stream('/t.S/Wait')
    const responses = stream[Symbol.asyncIterator]()
    await responses.next()
    const waiting = responses.next()
    stream.cancel()
    await expect(waiting).rejects.toMatchObject({ code: 1 })
    await expect(stream.write(hello)).rejects.toMatchObject({ code: 1 })
  })

  test('a completed call leaves no timer behind', async () => {
    const clock = createManualClock()
    const serverClock = createManualClock()
    const { address, server } = await serve({ '/t.S/Echo': echo }, { clock: serverClock })
    const channel = open(address, { clock, keepaliveTimeMs: 30_000, keepaliveTimeoutMs: 6000 })
    await channel.unary('/t.S/Echo', hello, { deadlineMs: 5000 })
    expect(clock.pendingCount).toBe(1) // Only the keepalive timer remains.
    await channel.close()
    expect(clock.pendingCount).toBe(0)
    await server.close(1000)
    expect(serverClock.pendingCount).toBe(0)
  })
})
