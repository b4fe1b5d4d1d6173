// Tests a TLS port against clients that do not use TLS and clients with untrusted certificates. The
// server must reject each connection, log etcd's message for it and keep serving.
import { once } from 'node:events'
import net from 'node:net'
import tls from 'node:tls'
import { afterEach, beforeEach, describe, expect, test } from 'vitest'
import { createSelfSignedCertificate } from '../../src/server/tls/self-signed.js'
import { run } from '../support/cli/run.js'
import { freePorts } from '../support/network/free-ports.js'
import { tlsFixture } from '../support/network/tls-fixture.js'
import { eventually } from '../support/servers/cluster.js'
import { type EmbeddedServer, startEmbedded } from '../support/servers/embedded.js'

let server: EmbeddedServer
let url: URL
beforeEach(async () => {
  server = await startEmbedded({
    storage: 'memory',
    config: {
      listenClientUrls: ['https://127.0.0.1:0'],
      certFile: tlsFixture('server.crt'),
      keyFile: tlsFixture('server.key'),
      trustedCaFile: tlsFixture('ca.crt'),
      clientCertAuth: true,
    },
  })
  url = new URL(server.server.endpoints[0] ?? '')
})
afterEach(async () => {
  await expectServing()
  await eventually('no connection is left', async () => {
    return server.server.open.connections === 0 || undefined
  })
  await server[Symbol.asyncDispose]()
})

async function expectServing(): Promise<void> {
  const files = { cacert: 'ca.crt', cert: 'client.crt', key: 'client.key' }
  const flags = Object.entries(files).map(([name, file]) => `--${name}=${tlsFixture(file)}`)
  const args = ['put', 'k', 'v', `--endpoints=${url.origin}`, ...flags]
  expect((await run(args, { connection: 'real' })).stdout.toString()).toBe('OK\n')
}

interface RejectionLogEntry {
  level: string
  msg: string
  'remote-addr': string
  'server-name': string
  error: string
}

async function waitForRejection(member = server): Promise<RejectionLogEntry> {
  const line = await eventually('a line about it', async () =>
    member.log.find((each) => each.includes('"rejected connection on ')),
  )
  return JSON.parse(line)
}

const expectedLogEntry = (error: string, { name = '', port = 'client' } = {}) => ({
  level: 'warn',
  msg: `rejected connection on ${port} endpoint`,
  'remote-addr': expect.stringMatching(/^127\.0\.0\.1:\d+$/),
  'server-name': name,
  error,
})

const noHandshake = 'tls: first record does not look like a TLS handshake'

test.each([
  ['HTTP/1.1 in plain text', Buffer.from('GET /health HTTP/1.1\r\nhost: x\r\n\r\n'), noHandshake],
  ['HTTP/2 in plain text', Buffer.from('PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n'), noHandshake],
  [
    'garbage',
    Buffer.from(Array.from({ length: 4096 }, (_, at) => (at * 167 + 13) & 255)),
    noHandshake,
  ],
  ['nothing', Buffer.alloc(0), 'EOF'],
])('rejects and logs a connection that sends %s', async (_name, bytes, error) => {
  const socket = net.connect(Number(url.port), '127.0.0.1').on('error', () => {})
  const closed = once(socket.resume(), 'close')
  socket.end(bytes)
  await closed
  expect(await waitForRejection()).toMatchObject(expectedLogEntry(error))
})

test('rejects and logs plain text on the peer port', async () => {
  const [port = 0] = await freePorts(1)
  const urls = [`https://127.0.0.1:${port}`]
  await using member = await startEmbedded({
    config: {
      listenPeerUrls: urls,
      initialAdvertisePeerUrls: urls,
      initialCluster: `default=${urls}`,
      peerCertFile: tlsFixture('server.crt'),
      peerKeyFile: tlsFixture('server.key'),
      peerTrustedCaFile: tlsFixture('ca.crt'),
    },
  })
  const socket = net.connect(port, '127.0.0.1').on('error', () => {})
  const closed = once(socket.resume(), 'close')
  socket.end('GET /version HTTP/1.1\r\nhost: x\r\n\r\n')
  await closed
  expect(await waitForRejection(member)).toMatchObject(
    expectedLogEntry(noHandshake, { port: 'peer' }),
  )
})

test('rejects and logs plain text on a metrics port', async () => {
  const [port = 0] = await freePorts(1)
  const config = {
    listenMetricsUrls: [`https://127.0.0.1:${port}`],
    certFile: tlsFixture('server.crt'),
    keyFile: tlsFixture('server.key'),
  }
  await using metrics = await startEmbedded({ storage: 'memory', config })
  const socket = net.connect(port, '127.0.0.1').on('error', () => {})
  const closed = once(socket.resume(), 'close')
  socket.end('GET /metrics HTTP/1.1\r\nhost: x\r\n\r\n')
  await closed
  expect(await waitForRejection(metrics)).toMatchObject(expectedLogEntry(noHandshake))
})

describe('a client certificate', () => {
  const selfSignedIn = (year: number) =>
    createSelfSignedCertificate(['localhost'], {
      nowMs: Date.UTC(year, 0, 2),
      serial: Buffer.alloc(15, 7),
    })
  const year = new Date().getUTCFullYear()
  const notVerified = 'tls: failed to verify client certificate: x509: certificate '

  async function connectUntilClosed(options: tls.ConnectionOptions): Promise<void> {
    const at = { host: '127.0.0.1', port: Number(url.port), rejectUnauthorized: false }
    const socket = tls.connect({ ...at, servername: 'localhost', ...options })
    socket.on('error', () => {}).resume()
    await new Promise<void>((resolve) => socket.on('close', () => resolve()))
  }

  test('that is missing is rejected', async () => {
    await connectUntilClosed({})
    const error = "tls: client didn't provide a certificate"
    expect(await waitForRejection()).toMatchObject(expectedLogEntry(error, { name: 'localhost' }))
  })

  test('that is self-signed is rejected', async () => {
    await connectUntilClosed(selfSignedIn(year))
    const error = `${notVerified}signed by unknown authority`
    expect(await waitForRejection()).toMatchObject(expectedLogEntry(error, { name: 'localhost' }))
  })

  test('that has expired is rejected', async () => {
    await connectUntilClosed(selfSignedIn(2020))
    const { error } = await waitForRejection()
    expect(error).toBe(`${notVerified}has expired or is not yet valid`)
  })
})
