// Tests how a channel connects: with several addresses, with no reachable server, with the wrong
// protocol, and after a lost connection.
import { once } from 'node:events'
import http2 from 'node:http2'
import net from 'node:net'
import path from 'node:path'
import { describe, expect, test } from 'vitest'
import { afterPendingInput } from '../../../../src/platform/time/pending-input.js'
import { createManualClock } from '../../../support/clocks/manual-clock.js'
import { testDir } from '../../../support/disks/test-dirs.js'
import {
  clientTls,
  collect,
  deadPort,
  echo,
  echoStream,
  failure,
  gate,
  open,
  rawServer,
  serve,
  serverTls,
} from '../../../support/grpc/harness.js'
import { bareServer, sendResponse } from '../../../support/grpc/http2-server.js'
import { freePorts } from '../../../support/network/free-ports.js'
import { settingsBytes } from '../h2/raw-peer.js'

const hello = Buffer.from('hello')
const host = '127.0.0.1'
const hangUpHint = '(is it a forwarded port without a server, or does it expect TLS?)'
const fixedRandom = { below: () => 500, bytes: (count: number) => Buffer.alloc(count) }

/** Runs the event loop until `condition` holds. Only the test timeout limits the wait. */
async function until(condition: () => boolean): Promise<void> {
  while (!condition()) await new Promise((resolve) => setImmediate(resolve))
}

describe('several addresses', () => {
  test('an address that refuses the connection is skipped immediately', async () => {
    // The clock never advances, so the timer for staggered attempts cannot start the second one.
    const clock = createManualClock()
    const { port } = await serve({ '/t.S/Echo': echo })
    const channel = open(
      [
        { host, port: await deadPort() },
        { host, port },
      ],
      { clock },
    )
    expect(await channel.unary('/t.S/Echo', hello)).toEqual(hello)
    expect(channel.peerAddress).toBe(`${host}:${port}`)
    expect(channel.lastConnectError).toBeUndefined()
  })

  test('an unresponsive address delays the next attempt only briefly', async () => {
    const clock = createManualClock()
    const arrived = gate()
    const silent = await rawServer(() => arrived.open())
    const { port } = await serve({ '/t.S/Echo': echo })
    const channel = open(
      [
        { host, port: silent },
        { host, port },
      ],
      { clock },
    )
    const call = channel.unary('/t.S/Echo', hello)
    await arrived.opened
    clock.advance(250)
    expect(await call).toEqual(hello)
    expect(channel.peerAddress).toBe(`${host}:${port}`)
    clock.advance(300) // No call is waiting on the established connection, so its monitoring stops.
    await new Promise<void>(afterPendingInput)
    expect(clock.pendingCount).toBe(0) // The timeout of the abandoned attempt was canceled with it.
  })

  test('calls move to another address when the current server stops', async () => {
    const a = await serve({ '/t.S/Echo': echo }, { at: { host, port: await deadPort() } })
    const b = await serve({ '/t.S/Echo': echo })
    const channel = open([a.address, b.address])
    await channel.unary('/t.S/Echo', hello)
    expect(channel.peerAddress).toBe(`${host}:${a.port}`)
    await a.server.close(0)
    expect(await channel.unary('/t.S/Echo', hello)).toEqual(hello)
    expect(channel.peerAddress).toBe(`${host}:${b.port}`)
  })

  test('calls are balanced across reachable servers only once there are many', async () => {
    const served = [0, 0, 0]
    const counting = (at: number) => ({
      kind: 'unary' as const,
      handle: (request: Buffer) => {
        served[at] = (served[at] ?? 0) + 1
        return request
      },
    })
    const ports = await freePorts(3)
    const servers = await Promise.all(
      ports.map((port, at) => serve({ '/t.S/Echo': counting(at) }, { at: { host, port } })),
    )
    const addresses = [{ host, port: await deadPort() }, ...servers.map(({ address }) => address)]
    const channel = open(addresses, { isSpread: true })
    const call = () => channel.unary('/t.S/Echo', hello)
    for (let count = 0; count < 10; count++) await call()
    expect([Math.max(...served), Math.min(...served)]).toEqual([10, 0])
    while (served.includes(0)) await call()
    const before = [...served]
    for (let count = 0; count < 30; count++) await call()
    expect(served.map((count, at) => count - (before[at] ?? 0))).toEqual([10, 10, 10])
    // When one server stops, the others take over and no call fails.
    await servers[0]?.server.close(0)
    for (let count = 0; count < 30; count++) await call()
    expect(served[0]).toBe((before[0] ?? 0) + 10)
  })

  test('switchAddress() moves new calls and leaves calls in flight alone', async () => {
    const a = await serve({ '/t.S/Chat': echoStream, '/t.S/Echo': echo })
    const b = await serve({ '/t.S/Echo': echo })
    const channel = open([a.address, b.address])
    const stream = channel.stream('/t.S/Chat')
    const responses = stream[Symbol.asyncIterator]()
    await stream.write(hello)
    await responses.next()
    channel.switchAddress()
    await channel.unary('/t.S/Echo', hello)
    expect(channel.peerAddress).toBe(`${host}:${b.port}`)
    await stream.write(Buffer.from('still here'))
    expect(String((await responses.next()).value)).toBe('still here')
    stream.end()
    expect(await responses.next()).toMatchObject({ done: true })
  })

  test('switchAddress() also moves calls that wait for a stream slot', async () => {
    const arrived = gate()
    const a = await bareServer(() => arrived.open(), { maxConcurrentStreams: 1 })
    const b = await serve({ '/t.S/Echo': echo })
    const channel = open([a.address, b.address])
    const callInFlight = failure(channel.unary('/t.S/Echo', hello))
    await arrived.opened
    const moved = channel.unary('/t.S/Echo', hello)
    channel.switchAddress()
    expect(await moved).toEqual(hello)
    await channel.close()
    expect(await callInFlight).toMatchObject({ code: 1 })
  })

  test('the error lists the failure of each address when none is reachable', async () => {
    const [one, two] = [await deadPort(), await deadPort()]
    const clock = createManualClock()
    const channel = open(
      [
        { host, port: one },
        { host, port: two },
      ],
      { clock },
    )
    const call = failure(channel.unary('/t.S/Echo', hello, { deadlineMs: 2000 }))
    await until(() => channel.lastConnectError?.message.includes(`${two}`) === true)
    clock.advance(2000)
    const text = `${host}:${one}: connection refused; ${host}:${two}: connection refused`
    expect(channel.lastConnectError?.message).toBe(text)
    const error = await call
    expect(error).toMatchObject({ code: 4, unprocessed: true })
    expect(error.cause).toMatchObject({ message: text })
    expect(channel.everConnected).toBe(false)
  })
})

describe('waiting for a server', () => {
  test('connection attempts repeat with growing backoff', async () => {
    const clock = createManualClock()
    let count = 0
    const port = await rawServer((socket) => {
      count++
      socket.destroy()
    })
    const channel = open({ host, port }, { clock, random: fixedRandom })
    const call = failure(channel.unary('/t.S/Echo', hello))
    let last: Error | undefined
    for (const [rounds, backoffMs] of [100, 160, 256, 409.6].entries()) {
      await until(() => channel.lastConnectError !== last)
      last = channel.lastConnectError
      clock.advance(backoffMs - 0.1)
      expect(clock.pendingCount).toBe(1) // This is the backoff timer.
      clock.advance(0.2)
      await until(() => count === rounds + 2)
    }
    await channel.close()
    expect(await call).toMatchObject({ code: 1, unprocessed: true })
    expect(clock.pendingCount).toBe(0)
  })

  test('backoff also applies to a server that sends SETTINGS, accepts no call and disconnects', async () => {
    const clock = createManualClock()
    let [count, closed] = [0, 0]
    const port = await rawServer((socket) => {
      count++
      socket.on('close', () => closed++)
      socket.resume()
      socket.end(settingsBytes({ 3: 0 }))
    })
    const channel = open({ host, port }, { clock, random: fixedRandom })
    const call = failure(channel.unary('/t.S/Echo', hello))
    for (const [rounds, backoffMs] of [100, 160, 256, 409.6].entries()) {
      // The pending timer is the backoff timer.
      await until(() => closed === rounds + 1 && clock.pendingCount === 1)
      clock.advance(backoffMs - 0.1)
      expect([count, clock.pendingCount]).toEqual([rounds + 1, 1])
      clock.advance(0.2)
      await until(() => count === rounds + 2)
    }
    await channel.close()
    expect(await call).toMatchObject({ code: 1, unprocessed: true })
  })

  test('the backoff timer is canceled when the last waiting call times out', async () => {
    const clock = createManualClock()
    const channel = open({ host, port: await deadPort() }, { clock, random: fixedRandom })
    const call = failure(channel.unary('/t.S/Echo', hello, { deadlineMs: 50 }))
    await until(() => channel.lastConnectError !== undefined)
    clock.advance(50)
    expect(await call).toMatchObject({ code: 4 })
    expect(clock.pendingCount).toBe(0)
  })

  test('a waiting call succeeds when the server starts later', async () => {
    const port = await deadPort()
    const channel = open({ host, port })
    const call = channel.unary('/t.S/Echo', hello)
    await until(() => channel.lastConnectError !== undefined)
    await serve({ '/t.S/Echo': echo }, { at: { host, port } })
    expect(await call).toEqual(hello)
  })

  test('an address that never responds fails after the connect timeout', async () => {
    const clock = createManualClock()
    const arrived = gate()
    const port = await rawServer(() => arrived.open())
    const channel = open({ host, port }, { clock })
    await arrived.opened
    clock.advance(20_000)
    await until(() => channel.lastConnectError !== undefined)
    expect(channel.lastConnectError?.message).toBe(`${host}:${port}: does not respond`)
  })

  test('a lost connection is not reopened until the next call', async () => {
    const server = await bareServer((stream) => sendResponse(stream, 'x'))
    const channel = open(server.address)
    await channel.unary('/t.S/M', hello)
    const lost = once(server.sessions[0] ?? new net.Server(), 'close')
    server.sessions[0]?.destroy()
    await lost
    await until(() => channel.peerAddress === undefined)
    expect(server.sessions.length).toBe(1)
    await channel.unary('/t.S/M', hello)
    expect(server.sessions.length).toBe(2)
  })
})

describe('sending before the HTTP/2 handshake completes', () => {
  test('an idempotent call is sent before the server has sent anything', async () => {
    const bytes = gate<string>()
    let all = ''
    const port = await rawServer((socket) => {
      socket.on('data', (chunk) => {
        all += chunk.toString('latin1')
        if (all.includes('hello')) bytes.open(all)
      })
    })
    const channel = open({ host, port })
    const call = failure(channel.unary('/t.S/M', hello, { idempotent: true }))
    expect(await bytes.opened).toContain('PRI * HTTP/2.0')
    await channel.close()
    expect(await call).toMatchObject({ code: 1 })
  })

  test('other calls wait for the handshake', async () => {
    const clock = createManualClock()
    let all = ''
    const closed = gate()
    const port = await rawServer((socket) => {
      socket.on('data', (chunk) => {
        all += chunk.toString('latin1')
      })
      socket.on('close', () => closed.open())
    })
    const channel = open({ host, port }, { clock })
    const call = failure(channel.unary('/t.S/M', hello, { deadlineMs: 30_000 }))
    await until(() => all.includes('PRI * HTTP/2.0'))
    clock.advance(20_000) // The connection attempt times out.
    await closed.opened
    expect(all).not.toContain('hello')
    await channel.close()
    expect(await call).toMatchObject({ unprocessed: true })
  })

  test('an idempotent call is retried if the peer did not speak HTTP/2', async () => {
    let count = 0
    const backend = await serve({ '/t.S/Echo': echo })
    const port = await rawServer((socket) => {
      if (count++ === 0) {
        socket.end('HTTP/1.1 400 Bad Request\r\n\r\n')
        return
      }
      const upstream = net.connect(backend.port, host)
      socket.pipe(upstream).pipe(socket)
    })
    const channel = open({ host, port })
    const response = await channel.unary('/t.S/Echo', hello, { idempotent: true })
    expect(response).toEqual(hello)
    expect(count).toBe(2)
  })
})

describe('a protocol mismatch is a connect error, and calls keep waiting', () => {
  const cases: Record<string, [(socket: net.Socket) => void, boolean, string]> = {
    'HTTP/1.1 where HTTP/2 is expected': [
      (socket) => socket.once('data', () => socket.end('HTTP/1.1 400 Bad Request\r\n\r\n')),
      false,
      'does not support HTTP/2 (does it expect TLS?)',
    ],
    'a TLS alert where HTTP/2 is expected': [
      (socket) => socket.once('data', () => socket.end(Buffer.from([21, 3, 1, 0, 2, 2, 70]))),
      false,
      `closed the connection immediately ${hangUpHint}`,
    ],
    'a port that hangs up at once': [
      (socket) => socket.once('data', () => socket.end()),
      false,
      `closed the connection immediately ${hangUpHint}`,
    ],
    'plain text where TLS is expected': [
      (socket) => socket.once('data', () => socket.end('HTTP/1.1 400 Bad Request\r\n\r\n')),
      true,
      'does not use TLS',
    ],
  }
  for (const [name, [onSocket, usesTls, reason]] of Object.entries(cases)) {
    test(name, async () => {
      const clock = createManualClock()
      const port = await rawServer(onSocket)
      const channel = open({ host, port }, { clock, ...(usesTls ? { tls: clientTls } : {}) })
      const call = failure(channel.unary('/t.S/M', hello, { deadlineMs: 5000 }))
      await until(() => channel.lastConnectError !== undefined)
      expect(channel.lastConnectError?.message).toBe(`${host}:${port}: ${reason}`)
      clock.advance(5000)
      expect(await call).toMatchObject({ code: 4, unprocessed: true })
    })
  }
})

test('a call that times out during the lookup of its address names the DNS', async () => {
  const clock = createManualClock()
  const channel = open({ host: 'silent.test', port: 2379 }, { clock, lookup() {} })
  const call = failure(channel.unary('/t.S/M', hello, { deadlineMs: 100 }))
  clock.advance(100)
  expect((await call).cause).toMatchObject({ fault: 'noNameServer' })
})

test('a stall while an attempt is opened does not postpone the next attempt', () => {
  const clock = createManualClock()
  const names: string[] = []
  const lookup = (name: string) => {
    if (names.push(name) === 1) clock.advance(80)
  }
  const addresses = ['silent.test', 'next.test'].map((name) => ({ host: name, port: 2379 }))
  open(addresses, { clock, lookup })
  clock.advance(169)
  expect(names).toEqual(['silent.test'])
  clock.advance(1)
  expect(names).toEqual(['silent.test', 'next.test'])
})

describe('TLS', () => {
  const at = { host, port: 0, tls: { ...serverTls, requireClientCert: true } }

  test('mutual authentication succeeds, and the handler sees the common name', async () => {
    let name: string | undefined
    const { address } = await serve(
      {
        '/t.S/Who': {
          kind: 'unary',
          handle: (request, call) => {
            name = call.peer.commonName
            return request
          },
        },
      },
      { at },
    )
    const channel = open(address, { tls: clientTls })
    expect(await channel.unary('/t.S/Who', hello)).toEqual(hello)
    expect(name).toBe('root')
  })

  test('the server name is verified against the certificate unless verification is skipped', async () => {
    const { port } = await serve({ '/t.S/Echo': echo }, { at: { ...at, host: 'localhost' } })
    const local = { host: 'localhost', port }
    expect(await open(local, { tls: clientTls }).unary('/t.S/Echo', hello)).toEqual(hello)
    const other = open(local, { tls: { ...clientTls, serverName: 'example.org' } })
    await until(() => other.lastConnectError !== undefined)
    expect(other.lastConnectError?.message).toContain('valid for localhost, not example.org')
    const skipping = { ...clientTls, serverName: 'example.org', insecureSkipVerify: true }
    expect(await open(local, { tls: skipping }).unary('/t.S/Echo', hello)).toEqual(hello)
  })

  test('an unknown authority and a missing client certificate are connect errors', async () => {
    const { address } = await serve({ '/t.S/Echo': echo }, { at })
    const { ca: _, ...withoutCa } = clientTls
    const withoutCaChannel = open(address, { tls: withoutCa })
    await until(() => withoutCaChannel.lastConnectError !== undefined)
    expect(withoutCaChannel.lastConnectError?.message).toContain('signed by unknown authority')
    const withoutCertChannel = open(address, { tls: { ca: clientTls.ca } })
    await until(() => withoutCertChannel.lastConnectError !== undefined)
    expect(withoutCertChannel.lastConnectError?.message).toContain('requires a client certificate')
  })

  test('a TLS mismatch in either direction is reported as a connect error', async () => {
    const secure = await serve({ '/t.S/Echo': echo }, { at: { host, port: 0, tls: serverTls } })
    const plain = await serve({ '/t.S/Echo': echo })
    const one = open(secure.address)
    await until(() => one.lastConnectError !== undefined)
    expect(one.lastConnectError?.message).toContain('does it expect TLS?)')
    const two = open(plain.address, { tls: clientTls })
    await until(() => two.lastConnectError !== undefined)
    expect(two.lastConnectError?.message).toMatch(/TLS|connection reset|closed the connection/)
    expect(await open(plain.address).unary('/t.S/Echo', hello)).toEqual(hello)
  })
})

describe('unix sockets', () => {
  for (const secure of [false, true]) {
    test(secure ? 'with TLS' : 'plain', async () => {
      const file = path.join(testDir(), 'grpc.sock')
      const at = { path: file, ...(secure ? { tls: serverTls } : {}) }
      const { port } = await serve({ '/t.S/Chat': echoStream }, { at })
      expect(port).toBe(0)
      const channel = open({ path: file }, secure ? { tls: clientTls } : {})
      const stream = channel.stream('/t.S/Chat')
      await stream.write(hello)
      stream.end()
      expect(await collect(stream)).toEqual(['hello'])
      expect(channel.peerAddress).toBe(`unix:${file}`)
    })
  }

  test('the socket file name is sent as :authority, as Go clients do', async () => {
    const file = path.join(testDir(), 'etcd.sock:0')
    const seen: unknown[] = []
    const server = http2.createServer()
    server.on('stream', (stream, headers) => {
      seen.push(headers[':authority'])
      sendResponse(stream, 'fine')
    })
    await new Promise<void>((resolve) => server.listen(file, resolve))
    const channel = open({ path: file })
    await channel.unary('/t.S/M', hello)
    expect(seen).toEqual(['etcd.sock:0'])
    await channel.close()
    await new Promise((resolve) => server.close(resolve))
  })

  test('the error for a missing socket includes its path', async () => {
    const channel = open({ path: '/nonexistent/grpc.sock' })
    await until(() => channel.lastConnectError !== undefined)
    expect(channel.lastConnectError?.message).toBe('unix:/nonexistent/grpc.sock: no such socket')
  })
})

test('close() fails calls in flight, waiting calls and later calls', async () => {
  const arrived = gate()
  const { address } = await serve({
    '/t.S/Hang': {
      kind: 'unary',
      handle: () => {
        arrived.open()
        return new Promise<Buffer>(() => {})
      },
    },
  })
  const channel = open(address)
  const running = failure(channel.unary('/t.S/Hang', hello))
  await arrived.opened
  const waiting = open({ host, port: await deadPort() })
  const stuck = failure(waiting.unary('/t.S/Hang', hello))
  await channel.close()
  await waiting.close()
  const details = 'grpc: the client connection is closing'
  expect(await running).toMatchObject({ code: 1, details, unprocessed: false })
  expect(await stuck).toMatchObject({ code: 1, details, unprocessed: true })
  expect(await failure(channel.unary('/t.S/Hang', hello))).toMatchObject({ code: 1, details })
})

test('concurrent close() calls all resolve', async () => {
  const { address } = await serve({ '/t.S/Echo': echo })
  const channel = open(address)
  await channel.unary('/t.S/Echo', hello)
  const settled = await Promise.all([channel.close(), channel.close()])
  expect(settled).toEqual([undefined, undefined])
})

test('close() does not wait for a handshake that never ends', async () => {
  for (const options of [{}, { tls: clientTls }]) {
    const arrived = gate()
    const port = await rawServer(() => arrived.open())
    const channel = open({ host, port }, options)
    await arrived.opened
    await channel.close()
  }
})

test('listening on a port in use fails with EADDRINUSE', async () => {
  const { port } = await serve({ '/t.S/Echo': echo })
  await expect(serve({}, { at: { host, port } })).rejects.toMatchObject({ code: 'EADDRINUSE' })
})
