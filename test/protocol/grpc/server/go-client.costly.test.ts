// Tests the gRPC server with clients that open connections as grpc-go does. It uses etcdctl 3.4
// itself, which sends a URL as :authority, and hand-written copies of its bytes where timing and
// chunking matter.
import { execFile } from 'node:child_process'
import { once } from 'node:events'
import http2 from 'node:http2'
import net from 'node:net'
import path from 'node:path'
import { describe, expect, onTestFinished, test } from 'vitest'
import type { ServerStream } from '../../../../src/protocol/grpc/server/server.js'
import { createManualClock } from '../../../support/clocks/manual-clock.js'
import { testDir } from '../../../support/disks/test-dirs.js'
import { echo, gate, serve } from '../../../support/grpc/harness.js'
import { startEmbedded } from '../../../support/servers/embedded.js'
import { describeWithEtcd } from '../../../support/servers/real-etcd.js'

const host = '127.0.0.1'
const opening = Buffer.from('PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n\0\0\0\x04\0\0\0\0\0', 'latin1')
const ack = Buffer.from('000000040100000000', 'hex')
const settingsType = 4

/** Runs etcdctl and returns stdout and stderr combined, because 3.4 reports health on stderr. */
function etcdctl(endpoints: readonly string[], args: readonly string[]): Promise<string> {
  const all = [`--endpoints=${endpoints.join()}`, '--command-timeout=60s', ...args]
  const options = { env: { PATH: process.env.PATH }, timeout: 60_000 }
  return new Promise((resolve, reject) => {
    execFile('etcdctl', all, options, (error, stdout, stderr) => {
      if (error !== null) reject(new Error(`${args.join(' ')}: ${stderr}`))
      else resolve(stdout + stderr)
    })
  })
}

describeWithEtcd('etcdctl', () => {
  test('per-endpoint commands work with several endpoints given as URLs', async () => {
    await using one = await startEmbedded({ storage: 'memory' })
    await using two = await startEmbedded({ storage: 'memory' })
    const urls = [one, two].map(({ endpoint }) => `http://${endpoint}`)
    for (const subcommand of ['status', 'hashkv', 'health']) {
      const reply = await etcdctl(urls, ['endpoint', subcommand])
      for (const url of urls) expect(reply).toMatch(new RegExp(`^${url}(,| is healthy)`, 'm'))
    }
    expect(await etcdctl(urls, ['defrag'])).toContain(`member[${urls[1]}]`)
  })

  test('works over a unix socket', async () => {
    const url = `unix://${path.join(testDir(), 'etcd')}`
    await using _server = await startEmbedded({
      storage: 'memory',
      config: { listenClientUrls: [url], advertiseClientUrls: ['http://127.0.0.1:1'] },
    })
    expect(await etcdctl([url], ['put', 'k', 'v'])).toBe('OK\n')
    expect(await etcdctl([url], ['get', 'k'])).toBe('k\nv\n')
    expect(await etcdctl([url], ['endpoint', 'status'])).toContain(url)
  })
})

/**
 * Connects a raw socket. `waitForBytes` waits until the bytes received so far satisfy a predicate.
 */
async function dial(port: number) {
  const socket = net.connect(port, host)
  socket.setNoDelay(true)
  socket.on('error', () => {})
  await once(socket, 'connect')
  let seen = Buffer.alloc(0)
  socket.on('data', (chunk) => {
    seen = Buffer.concat([seen, chunk])
  })
  const waitForBytes = async (isEnough: (bytes: Buffer) => boolean) => {
    while (!isEnough(seen)) await once(socket, 'data')
    return seen
  }
  return { socket, waitForBytes }
}

function frame(type: number, flags: number, payload: Buffer): Buffer {
  const head = Buffer.from([0, 0, 0, type, flags, 0, 0, 0, 1])
  head.writeUIntBE(payload.length, 0, 3)
  return Buffer.concat([head, payload])
}

/**
 * Encodes a header field with a name index from the static table (up to 62) and a value without
 * Huffman coding.
 */
const field = (name: number, value: string) =>
  Buffer.concat([Buffer.from([0x40 | name, value.length]), Buffer.from(value)])

const headers = frame(
  1,
  4,
  Buffer.concat([
    Buffer.from([0x83, 0x86]),
    field(4, '/t.S/Echo'),
    field(1, 'http://127.0.0.1:2379'),
    field(31, 'application/grpc'),
  ]),
)
const data = frame(0, 1, Buffer.from([0, 0, 0, 0, 1, 65]))

const reply = Buffer.from([0, 0, 0, 0, 1, 65])

describe('a hand-written grpc-go handshake', () => {
  for (const [order, frames] of Object.entries({
    'ACK before HEADERS': [ack, headers, data],
    'ACK after HEADERS': [headers, ack, data],
    'ACK after DATA': [headers, data, ack],
  })) {
    test(`${order}, one byte at a time: the call gets a response`, async () => {
      const { port } = await serve({ '/t.S/Echo': echo })
      const { socket, waitForBytes } = await dial(port)
      socket.write(opening)
      // grpc-go makes no call before it has received SETTINGS.
      expect((await waitForBytes((bytes) => bytes.length >= 9))[3]).toBe(settingsType)
      for (const byte of Buffer.concat(frames)) {
        socket.write(Buffer.from([byte]))
        await new Promise((resolve) => setImmediate(resolve))
      }
      await waitForBytes((bytes) => bytes.includes(reply))
      socket.destroy()
    })
  }

  test('a client that is idle after its preface stays connected, but an incomplete preface times out', async () => {
    const clock = createManualClock()
    const { port } = await serve({ '/t.S/Echo': echo }, { clock })
    const good = await dial(port)
    const bad = await dial(port)
    good.socket.write(opening)
    bad.socket.write(opening.subarray(0, 23))
    await good.waitForBytes((bytes) => bytes.includes(ack))
    while (clock.pendingCount < 2) await new Promise((resolve) => setImmediate(resolve))
    const closed = once(bad.socket, 'close')
    clock.advance(120_000)
    await closed
    good.socket.write(Buffer.concat([ack, headers, data]))
    await good.waitForBytes((bytes) => bytes.includes(reply))
    good.socket.destroy()
  })
})

describe('a connection whose :authority is a URL', () => {
  /**
   * Connects with nghttp2, which sends empty SETTINGS like grpc-go but does not wait for those of
   * the server.
   */
  function connect(port: number) {
    const session = http2.connect(`http://${host}:${port}`)
    session.on('error', () => {})
    onTestFinished(() => session.destroy())
    const startCall = (path: string, more = {}) => {
      const stream = session.request({
        ':method': 'POST',
        ':path': path,
        ':authority': `http://${host}:${port}`,
        'content-type': 'application/grpc',
        ...more,
      })
      stream.on('error', () => {})
      return stream
    }
    return { session, startCall }
  }

  const message = (text: string) =>
    Buffer.concat([Buffer.from([0, 0, 0, 0, text.length]), Buffer.from(text)])

  test('keeps working after other fields evict :authority from the HPACK table', async () => {
    const { port } = await serve({ '/t.S/Echo': echo })
    const { startCall } = connect(port)
    for (let i = 0; i < 300; i++) {
      const stream = startCall('/t.S/Echo', { 'x-number': `a number that is not yet in it: ${i}` })
      stream.end(message(`${i}`))
      const [reply] = await once(stream, 'data')
      expect(reply).toEqual(message(`${i}`))
    }
  })

  test('carries large messages in both directions and applies back-pressure', async () => {
    let written = 0
    const size = 1024 * 1024
    const handle = async (stream: ServerStream) => {
      for (; written < 12; written++) await stream.write(Buffer.alloc(size, written))
    }
    const { port } = await serve({
      '/t.S/Echo': echo,
      '/t.S/Flood': { kind: 'stream', handle },
    })
    const { startCall } = connect(port)
    const large = Buffer.alloc(size + 5, 7)
    large.writeUIntBE(size, 0, 5)
    const call = startCall('/t.S/Echo')
    call.end(large)
    expect(large.equals(Buffer.concat(await call.toArray()))).toBe(true)
    const flood = startCall('/t.S/Flood')
    flood.end()
    await once(flood, 'response')
    const other = startCall('/t.S/Echo')
    other.end(message('meanwhile'))
    expect(Buffer.concat(await other.toArray())).toEqual(message('meanwhile'))
    expect(written).toBeLessThan(12)
    let receivedBytes = 0
    for await (const chunk of flood) receivedBytes += chunk.length
    expect(receivedBytes).toBe(12 * (size + 5))
  })

  test('aborts its calls when the client disconnects or the server closes', async () => {
    const arrived = [gate(), gate()]
    const aborted = [gate(), gate()]
    let count = 0
    const handle = async ({ signal }: ServerStream) => {
      const index = count++
      signal.addEventListener('abort', () => aborted[index]?.open())
      arrived[index]?.open()
      await aborted[index]?.opened
    }
    const { port, server } = await serve({ '/t.S/Watch': { kind: 'stream', handle } })
    const first = connect(port)
    first.startCall('/t.S/Watch')
    await arrived[0]?.opened
    first.session.destroy()
    await aborted[0]?.opened
    const second = connect(port)
    second.startCall('/t.S/Watch')
    await arrived[1]?.opened
    const closed = once(second.session, 'close')
    await server.close(0)
    await aborted[1]?.opened
    await closed
  })

  test('finishes its call during a graceful server shutdown', async () => {
    const arrived = gate()
    const release = gate()
    const handle = async (request: Buffer) => {
      arrived.open()
      await release.opened
      return request
    }
    const { port, server } = await serve({ '/t.S/Slow': { kind: 'unary', handle } })
    const { startCall, session } = connect(port)
    const stream = startCall('/t.S/Slow')
    stream.end(message('slow'))
    await arrived.opened
    const goneAway = once(session, 'goaway')
    const closed = server.close(60_000)
    await goneAway
    release.open()
    expect(Buffer.concat(await stream.toArray())).toEqual(message('slow'))
    await closed
  })
})
