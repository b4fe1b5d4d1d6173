// Tests --listen-metrics-urls against a real etcd: which paths the metrics port serves, and that it
// serves nothing else.
import { once } from 'node:events'
import https from 'node:https'
import net from 'node:net'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { tlsFixture } from '../../support/network/tls-fixture.js'
import { type EmbeddedServer, startEmbedded } from '../../support/servers/embedded.js'
import {
  describeWithEtcd,
  freePorts,
  type RealEtcd,
  startRealEtcd,
} from '../../support/servers/real-etcd.js'
import { sendRawRequest } from './raw-response.js'

/** Returns the metrics port from the server's log, because the port is chosen by the OS. */
function metricsPort({ log }: EmbeddedServer): number {
  const lines = log.map((line) => JSON.parse(line))
  return lines.find(({ flag }) => flag === '--listen-metrics-urls').port
}

const requests = [
  'GET /metrics',
  'HEAD /metrics',
  'POST /metrics',
  'GET /health',
  'GET /health?exclude=NOSPACE',
  'HEAD /health',
  'OPTIONS /health',
  'GET /version',
  'GET /debug/vars',
  'OPTIONS /version',
  'POST /v3/kv/range',
  'GET /',
]

describeWithEtcd('the metrics port responds like that of etcd', () => {
  let etcd: RealEtcd
  let etcdMetrics: string
  let ours: EmbeddedServer
  beforeAll(async () => {
    const [port] = await freePorts(1)
    etcdMetrics = `127.0.0.1:${port}`
    // The host whitelist of the client port does not apply to the metrics port.
    const flags = [`--listen-metrics-urls=http://${etcdMetrics}`, '--host-whitelist=other']
    etcd = await startRealEtcd({ flags })
    const config = { listenMetricsUrls: ['http://127.0.0.1:0'], hostWhitelist: ['other'] }
    ours = await startEmbedded({ storage: 'memory', config })
  })
  afterAll(async () => {
    await etcd?.[Symbol.asyncDispose]()
    await ours?.[Symbol.asyncDispose]()
  })

  test.each(requests)('%s', async (requestLine) => {
    const bytes = `${requestLine} HTTP/1.1\r\nHost: x\r\nContent-Length: 0\r\nConnection: close\r\n\r\n`
    const theirs = await sendRawRequest(etcdMetrics, bytes)
    const actual = await sendRawRequest(`127.0.0.1:${metricsPort(ours)}`, bytes)
    // Newer versions of the Prometheus library add this parameter, which names the default.
    const headers = theirs.headers.map((header) => header.replace('; escaping=underscores', ''))
    expect({ ...actual, body: '' }).toEqual({ ...theirs, headers, body: '' })
    // These bodies differ: /health includes a reason since etcd 3.5, and each server has its own
    // metric values.
    if (!/metrics|health/.test(requestLine)) expect(actual.body).toBe(theirs.body)
  })

  test('the health checks of later etcd versions are also served', async () => {
    const bytes = 'GET /readyz HTTP/1.1\r\nHost: x\r\nConnection: close\r\n\r\n'
    const actual = await sendRawRequest(`127.0.0.1:${metricsPort(ours)}`, bytes)
    expect(actual).toMatchObject({ status: '200 OK', body: 'ok\n' })
  })
})

describe('a metrics port', () => {
  test('is served over TLS with the certificate of the client port', async () => {
    await using server = await startEmbedded({
      storage: 'memory',
      config: {
        listenMetricsUrls: ['https://127.0.0.1:0'],
        certFile: tlsFixture('server.crt'),
        keyFile: tlsFixture('server.key'),
      },
    })
    const url = `https://127.0.0.1:${metricsPort(server)}/metrics`
    const request = https.get(url, { rejectUnauthorized: false })
    const [response] = await once(request, 'response')
    expect(response.statusCode).toBe(200)
    let body = ''
    for await (const chunk of response) body += chunk
    expect(body).toContain('etcd_server_has_leader 1\n')
  })

  test('requires a certificate for TLS', async () => {
    const config = { listenMetricsUrls: ['https://127.0.0.1:1'] }
    await expect(startEmbedded({ storage: 'memory', config })).rejects.toThrow(
      /^--listen-metrics-urls: client TLS key.* must be provided for .*, or --auto-tls: https:\/\/127\.0\.0\.1:1$/,
    )
  })

  test('that is in use fails the start with a one-line error', async () => {
    const other = net.createServer().listen(0, '127.0.0.1')
    await once(other, 'listening')
    const { port } = other.address() as net.AddressInfo
    const config = { listenMetricsUrls: [`http://127.0.0.1:${port}`] }
    await expect(startEmbedded({ storage: 'memory', config })).rejects.toThrow(
      `--listen-metrics-urls: listen EADDRINUSE: address already in use 127.0.0.1:${port}`,
    )
    other.close()
  })
})
