// Tests malformed HTTP/1.1 on the JSON gateway and on the peer port: garbage, bodies that are too
// large, too deeply nested or endless, and unknown paths. Where the same request can be sent to
// etcd, the expected status is the one that etcd returns.
import { once } from 'node:events'
import http from 'node:http'
import net from 'node:net'
import { afterAll, afterEach, beforeAll, describe, expect, test } from 'vitest'
import { repetitions } from '../support/runner/repetitions.js'
import {
  connectToServer,
  describeOnBothServers,
  type ServerUnderTest,
} from '../support/servers/both-servers.js'
import { eventually } from '../support/servers/cluster.js'
import { type EmbeddedServer, startEmbedded } from '../support/servers/embedded.js'
import { freePorts } from '../support/servers/real-etcd.js'
import { versionDifferences } from '../support/servers/version-differences.js'

interface HttpRequestSpec {
  method?: string
  path: string
  body?: string | Buffer
  headers?: Record<string, string>
}

async function sendRequest(
  port: number,
  { method = 'POST', path, body = '', headers = {} }: HttpRequestSpec,
) {
  const at = { host: '127.0.0.1', port, path, method, headers, agent: false }
  const request = http.request(at)
  // After an early response, the server may close the connection while we are still sending.
  request.on('error', () => {})
  request.end(body)
  const [response] = (await once(request, 'response')) as [http.IncomingMessage]
  const chunks: Buffer[] = []
  for await (const data of response) chunks.push(data)
  return { status: response.statusCode ?? 0, body: Buffer.concat(chunks).toString() }
}

const valueText = (bytes: number): string => Buffer.alloc(bytes, 'v').toString('base64')
const nested = (depth: number): string => `${'{"a":'.repeat(depth)}1${'}'.repeat(depth)}`

describeOnBothServers({}, (ground) => {
  const key = Buffer.from('k')

  test.each<[string, HttpRequestSpec, number]>([
    ['a body that is not JSON', { path: '/v3/kv/put', body: 'no JSON' }, 400],
    ['truncated JSON', { path: '/v3/kv/put', body: '{"key":' }, 400],
    ['a list', { path: '/v3/kv/put', body: '[]' }, 400],
    ['a field of the wrong type', { path: '/v3/kv/put', body: '{"key":{}}' }, 400],
    ['invalid base64', { path: '/v3/kv/put', body: '{"key":"*"}' }, 400],
    ['a binary body', { path: '/v3/kv/put', body: Buffer.from([0, 255, 254, 128]) }, 400],
    ['deeply nested JSON', { path: '/v3/kv/put', body: nested(100_000) }, 400],
    ['an unknown path', { path: '/v3/nobody/has', body: '{}' }, 404],
    ['a path of another version', { path: '/v4/kv/put', body: '{}' }, 404],
    ['an odd path', { path: '/v3/kv/put%00%ff', body: '{}' }, 404],
  ])('the gateway rejects %s and keeps serving', async (_name, request, status) => {
    expect((await sendRequest(ground().port, request)).status).toBe(status)
    expect(await ground().client.outcome('Put', { key })).toBe('ok')
  })

  test('the gateway rejects a value that is too large', async () => {
    const put = (bytes: number) => {
      const body = JSON.stringify({ key: 'aw==', value: valueText(bytes) })
      return sendRequest(ground().port, { path: '/v3/kv/put', body })
    }
    const large = await put(1_600_000)
    const error = ground().forVersion(versionDifferences.gatewayError)
    expect(large.status).toBe(400)
    expect(JSON.parse(large.body)).toEqual(error(3, 'etcdserver: request is too large'))
    const larger = await put(3_000_000)
    expect(larger.status).toBe(429)
    const tooLarge = 'grpc: received message larger than max (3000008 vs. 2097152)'
    expect(JSON.parse(larger.body)).toEqual(error(8, tooLarge))
    expect(await ground().client.outcome('Put', { key })).toBe('ok')
  })
})

let server: EmbeddedServer
let peerPort: number
let ground: ServerUnderTest & AsyncDisposable
let baselineConnections: number
beforeAll(async () => {
  const [port = 0] = await freePorts(1)
  const urls = [`http://127.0.0.1:${port}`]
  peerPort = port
  const peers = { listenPeerUrls: urls, initialAdvertisePeerUrls: urls }
  server = await startEmbedded({
    config: { ...peers, initialCluster: `default=${urls}`, unsafeNoFsync: true },
  })
  ground = await connectToServer(server.port)
  await expectServing()
  baselineConnections = server.server.open.connections
})
afterEach(async () => {
  await expectServing()
  await eventually('no connection is left', async () => {
    return server.server.open.connections <= baselineConnections || undefined
  })
})
afterAll(async () => {
  await ground[Symbol.asyncDispose]()
  await server[Symbol.asyncDispose]()
})

async function expectServing(): Promise<void> {
  const key = Buffer.from('k')
  expect(await ground.client.outcome('Put', { key })).toBe('ok')
  expect((await ground.client.call('Range', { key })).count).toBe('1')
  expect((await sendRequest(peerPort, { method: 'GET', path: '/version' })).status).toBe(200)
}

/**
 * Writes the chunks and keeps reading. Resolves with the received text when the server closes the
 * connection.
 */
async function sendUntilClosed(port: number, chunks: Iterable<Buffer | string>): Promise<string> {
  const socket = net.connect(port, '127.0.0.1').on('error', () => {})
  let text = ''
  socket.on('data', (data) => {
    text += data.toString('latin1')
  })
  const closed = new Promise<void>((resolve) => socket.on('close', () => resolve()))
  for (const data of chunks) {
    if (socket.destroyed) break
    await new Promise<void>((resolve) => socket.write(data, () => resolve()))
  }
  await closed
  return text
}

const chunkedPostHead = (path: string, extraHeaders = ''): string =>
  `POST ${path} HTTP/1.1\r\nHost: x\r\nTransfer-Encoding: chunked\r\n${extraHeaders}\r\n`

describe('the client port', () => {
  // The next two tests send nothing beyond the limit. A further write could fail on the closed
  // connection before the response is read.
  test('cuts off an unfinished body with 429 once it exceeds the request size limit', async () => {
    const limitBytes = 4 * 1024 * 1024
    const body = `${(2 * limitBytes).toString(16)}\r\n"${'v'.repeat(limitBytes)}`
    const text = await sendUntilClosed(server.port, [chunkedPostHead('/v3/kv/put') + body])
    expect(text).toMatch(/^HTTP\/1\.1 429/)
  })

  test('cuts off unfinished headers with 431', async () => {
    const headers = `X-More: ${'x'.repeat(1_000)}\r\n`.repeat(70)
    const text = await sendUntilClosed(server.port, [`GET /health HTTP/1.1\r\n${headers}`])
    expect(text).toMatch(/^HTTP\/1\.1 431/)
  })

  test('releases connections whose body is truncated', async () => {
    const count = repetitions({ always: 40, all: 200 })
    const sockets = await Promise.all(
      Array.from({ length: count }, async () => {
        const socket = net.connect(server.port, '127.0.0.1').on('error', () => {})
        await once(socket, 'connect')
        socket.write(`${chunkedPostHead('/v3/watch')}5\r\n{"key\r\n`)
        return socket
      }),
    )
    await eventually('all are here', async () => {
      return server.server.open.connections - baselineConnections === count || undefined
    })
    await expectServing()
    for (const socket of sockets) socket.destroy()
  })
})

describe('the peer port', () => {
  const inputs: Record<string, Buffer> = {
    garbage: Buffer.from(Array.from({ length: 4096 }, (_, at) => (at * 167 + 13) & 255)),
    'a TLS hello': Buffer.from('16030100050100000103', 'hex'),
    'HTTP/2': Buffer.from('PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n'),
  }
  test.each(Object.entries(inputs))('closes the connection on %s', async (_name, bytes) => {
    await sendUntilClosed(peerPort, [bytes])
  })

  test.each([
    ['GET', '/nobody/has', 404],
    ['POST', '/members/promote/x', 404],
    ['GET', '/raft', 405],
    ['POST', '/raft', 412],
    ['POST', '/raft/snapshot', 412],
    ['GET', '/raft/stream/message/1', 412],
  ])('rejects %s %s from a non-member', async (method, path, status) => {
    expect((await sendRequest(peerPort, { method, path })).status).toBe(status)
  })

  const hex = (id: bigint): string => id.toString(16)
  const peerHeaders = () => {
    const { memberId, clusterId } = server.server
    const ids = `X-Etcd-Cluster-Id: ${hex(clusterId)}\r\nX-Raft-To: ${hex(memberId)}\r\n`
    return `${ids}X-Server-From: 1\r\nX-Server-Version: 3.7.0\r\nX-Min-Cluster-Version: 3.0.0\r\n`
  }

  test('rejects a malformed Raft message with 400', async () => {
    const body = '4\r\n\xff\xff\xff\xff\r\n0\r\n\r\n'
    const text = await sendUntilClosed(peerPort, [
      Buffer.from(
        chunkedPostHead('/raft', `${peerHeaders()}Connection: close\r\n`) + body,
        'latin1',
      ),
    ])
    expect(text).toMatch(/^HTTP\/1\.1 400/)
  })

  test('rejects a snapshot whose message length exceeds the limit', async () => {
    const length = Buffer.alloc(8, 0x7f)
    const head = Buffer.concat([Buffer.from('8\r\n'), length, Buffer.from('\r\n')])
    const text = await sendUntilClosed(peerPort, [
      chunkedPostHead('/raft/snapshot', peerHeaders()),
      head,
    ])
    expect(text).toMatch(/^HTTP\/1\.1 (400|413)/)
  })
})
