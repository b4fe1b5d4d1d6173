// Tests keepalive pings of the client and the server with a manual clock: when each side pings,
// when it closes a dead connection, and how the server handles a client that pings too often.
import { once } from 'node:events'
import http2 from 'node:http2'
import net from 'node:net'
import { describe, expect, onTestFinished, test } from 'vitest'
import { afterPendingInput } from '../../../src/platform/time/pending-input.js'
import { KeepAlive } from '../../../src/protocol/grpc/keepalive.js'
import { createManualClock } from '../../support/clocks/manual-clock.js'
import {
  echo,
  echoStream,
  failure,
  gate,
  keepalive,
  open,
  rawServer,
  serve,
} from '../../support/grpc/harness.js'
import { bareServer, sendResponse } from '../../support/grpc/http2-server.js'
import { frameBytes, settingsBytes } from './h2/raw-peer.js'

const hello = Buffer.from('hello')
const windowUpdate = 8
const nextTurn = () => new Promise((resolve) => setImmediate(resolve))
const pendingInput = () => new Promise<void>(afterPendingInput)
const hang = { kind: 'unary', handle: () => new Promise<Buffer>(() => {}) } as const

/** Starts a TCP proxy to `port` that a test can freeze in both directions. */
async function startFreezableProxy(port: number) {
  const sockets: net.Socket[] = []
  const server = net.createServer((clientSocket) => {
    const serverSocket = net.connect(port, '127.0.0.1')
    for (const socket of [clientSocket, serverSocket]) socket.on('error', () => {})
    clientSocket.pipe(serverSocket).pipe(clientSocket)
    sockets.push(clientSocket, serverSocket)
  })
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve))
  onTestFinished(() => {
    for (const socket of sockets) socket.destroy()
    server.close()
  })
  const address = server.address()
  if (address === null || typeof address === 'string') throw new Error('no port')
  const freeze = () => {
    for (const socket of sockets) socket.unpipe().pause()
  }
  return { address: { host: '127.0.0.1', port: address.port }, freeze }
}

async function client(port: number): Promise<http2.ClientHttp2Session> {
  const session = http2.connect(`http://127.0.0.1:${port}`)
  session.on('error', () => {})
  onTestFinished(() => session.destroy())
  await once(session, 'remoteSettings')
  return session
}

const sendPing = (session: http2.ClientHttp2Session): Promise<void> =>
  new Promise((resolve, reject) => {
    session.ping((error) => (error === null ? resolve() : reject(error)))
  })

describe('the client', () => {
  test('closes a connection whose ping is not acknowledged, and fails its calls', async () => {
    const clock = createManualClock()
    const arrived = gate()
    const server = await bareServer(() => arrived.open())
    const { address, freeze } = await startFreezableProxy(server.port)
    const channel = open(address, { clock, keepaliveTimeMs: 10_000, keepaliveTimeoutMs: 3000 })
    const call = failure(channel.unary('/t.S/M', hello))
    await arrived.opened
    freeze()
    clock.advance(10_000) // Traffic may have been received during this interval.
    clock.advance(10_000) // This triggers the ping.
    clock.advance(3000)
    const error = await call
    expect(error).toMatchObject({ code: 14, unprocessed: false })
    expect(error.details).toContain('keepalive ping failed to receive ACK within timeout')
  })

  test('keeps a connection whose pings are acknowledged', async () => {
    const clock = createManualClock()
    const server = await bareServer((stream, index) => {
      if (index > 0) sendResponse(stream, 'x')
    })
    const channel = open(server.address, {
      clock,
      keepaliveTimeMs: 10_000,
      keepaliveTimeoutMs: 3000,
    })
    const call = failure(channel.unary('/t.S/M', hello))
    await channel.unary('/t.S/M', hello)
    const session = server.sessions[0] ?? new net.Server()
    clock.advance(10_000) // Traffic was received during this interval.
    for (let i = 0; i < 5; i++) {
      const ping = once(session, 'ping')
      clock.advance(10_000)
      await ping
      await channel.unary('/t.S/M', hello) // This response arrives after the ping acknowledgment.
      clock.advance(3000)
      await pendingInput() // The timeout is evaluated only after the socket has been read.
    }
    expect(server.sessions.length).toBe(1)
    await channel.close()
    expect(await call).toMatchObject({ code: 1 })
  })

  test('disconnects from a server that does not read, even with no call in flight', async () => {
    const clock = createManualClock()
    let connections = 0
    const backend = await serve({ '/t.S/Echo': echo })
    const port = await rawServer((socket) => {
      if (connections++ > 0) {
        const upstream = net.connect(backend.port, '127.0.0.1')
        socket.pipe(upstream).pipe(socket)
        return
      }
      socket.write(settingsBytes({ 4: 2 ** 31 - 1 }))
      socket.write(frameBytes(windowUpdate, 0, 0, Buffer.from([0x7f, 0, 0, 0])))
    })
    const options = { clock, keepaliveTimeMs: 10_000, keepaliveTimeoutMs: 3000 }
    const channel = open({ host: '127.0.0.1', port }, options)
    // This is more than the kernel buffers of both sides hold.
    const large = failure(channel.unary('/t.S/M', Buffer.alloc(64_000_000), { deadlineMs: 5000 }))
    for (;;) {
      const small = failure(channel.unary('/t.S/M', hello, { deadlineMs: 0.001 }))
      await nextTurn()
      clock.advance(0.001)
      // Stop once a call is waiting for send capacity rather than for the connection.
      if ((await small).unprocessed && channel.peerAddress !== undefined) break
    }
    clock.advance(5000)
    expect(await large).toMatchObject({ code: 4, unprocessed: false })
    const waiting = channel.unary('/t.S/Echo', hello)
    clock.advance(5000) // This triggers the ping.
    clock.advance(3000)
    expect(await waiting).toEqual(hello)
    expect(connections).toBe(2)
  })

  test('does not time out while the acknowledgment is still unread in the socket', async () => {
    const clock = createManualClock()
    let [bytes, isDead] = [0, false]
    const options = { clock, timeMs: 10_000, timeoutMs: 3000, bytesRead: () => bytes }
    const onDead = () => {
      isDead = true
    }
    const keepAlive = new KeepAlive({ ...options, ping() {}, isInUse: () => true, onDead })
    keepAlive.wake()
    clock.advance(10_000)
    clock.advance(3000) // The timer fires late, before the socket is read.
    await nextTurn() // Bun also runs the immediates of the timer before it reads the socket.
    bytes = 17
    await pendingInput()
    expect(isDead).toBe(false)
    clock.advance(10_000)
    clock.advance(3000)
    await pendingInput()
    expect(isDead).toBe(true)
    expect(clock.pendingCount).toBe(0)
  })

  test('does not ping while no call is in flight', async () => {
    const clock = createManualClock()
    const server = await bareServer((stream) => sendResponse(stream, 'x'))
    const channel = open(server.address, {
      clock,
      keepaliveTimeMs: 10_000,
      keepaliveTimeoutMs: 3000,
    })
    await channel.unary('/t.S/M', hello)
    // The response arrives shortly before the stream is closed.
    for (let i = 0; i < 5; i++) await new Promise((resolve) => setImmediate(resolve))
    let pings = 0
    server.sessions[0]?.on('ping', () => pings++)
    clock.advance(10_000_000)
    await channel.unary('/t.S/M', hello)
    expect(pings).toBe(0)
  })
})

/** Starts a call whose messages the test writes itself, and ignores its errors. */
function startCall(session: http2.ClientHttp2Session, path: string): http2.ClientHttp2Stream {
  const head = { ':method': 'POST', ':path': path, 'content-type': 'application/grpc' }
  return session.request(head).on('error', () => {})
}

describe('the server', () => {
  test('disconnects a client that pings too often', async () => {
    const clock = createManualClock()
    const { port } = await serve({ '/t.S/Hang': hang }, { clock })
    const session = await client(port)
    const goaway = gate<[number, string]>()
    session.on('goaway', (code, _last, data) => goaway.open([code, String(data)]))
    const closed = new Promise((resolve) => session.once('close', resolve))
    const stream = startCall(session, '/t.S/Hang')
    stream.write(Buffer.from([0, 0, 0, 0, 0]))
    // The first ping is allowed, and the next two count as strikes.
    for (let i = 0; i < 3; i++) await sendPing(session)
    expect(session.closed).toBe(false)
    session.ping(() => {})
    expect(await goaway.opened).toEqual([11, 'too_many_pings'])
    await closed
  })

  test('accepts pings at the minimum interval', async () => {
    const clock = createManualClock()
    const { port } = await serve({ '/t.S/Hang': hang }, { clock })
    const session = await client(port)
    const stream = startCall(session, '/t.S/Hang')
    stream.write(Buffer.from([0, 0, 0, 0, 0]))
    for (let i = 0; i < 10; i++) {
      await sendPing(session)
      clock.advance(5000)
    }
    expect(session.closed).toBe(false)
  })

  test('disconnects a client that pings with no call in flight, unless that is permitted', async () => {
    for (const permitWithoutStream of [false, true]) {
      const clock = createManualClock()
      const policy = { ...keepalive, permitWithoutStream }
      const { port } = await serve({ '/t.S/Echo': echo }, { clock, keepalive: policy })
      const session = await client(port)
      const closed = new Promise((resolve) => session.once('close', resolve))
      let goaways = 0
      session.on('goaway', () => goaways++)
      for (let i = 0; i < 4; i++) {
        await sendPing(session).catch(() => {})
        clock.advance(60_000)
      }
      if (!permitWithoutStream) await closed
      expect(goaways, `permitted: ${permitWithoutStream}`).toBe(permitWithoutStream ? 0 : 1)
    }
  })

  test('resets the ping strikes when it sends data', async () => {
    const clock = createManualClock()
    const { port } = await serve({ '/t.S/Chat': echoStream }, { clock })
    const session = await client(port)
    const stream = startCall(session, '/t.S/Chat')
    for (let i = 0; i < 10; i++) {
      await Promise.all([sendPing(session), sendPing(session)])
      stream.write(Buffer.from([0, 0, 0, 0, 1, 65]))
      await once(stream, 'data')
    }
    expect(session.closed).toBe(false)
  })

  test('disconnects a client that does not acknowledge pings', async () => {
    const clock = createManualClock()
    const arrived = gate()
    const aborted = gate()
    const { port } = await serve(
      {
        '/t.S/Hang': {
          kind: 'unary',
          handle: (_request, call) => {
            call.signal.addEventListener('abort', () => aborted.open())
            arrived.open()
            return new Promise<Buffer>(() => {})
          },
        },
      },
      { clock, keepalive: { ...keepalive, timeMs: 60_000, timeoutMs: 20_000 } },
    )
    const { address, freeze } = await startFreezableProxy(port)
    const call = failure(open(address).unary('/t.S/Hang', hello))
    await arrived.opened
    freeze()
    clock.advance(60_000)
    clock.advance(60_000)
    clock.advance(20_000)
    await aborted.opened
    expect(clock.pendingCount).toBe(0)
    call.catch(() => {})
  })
})
