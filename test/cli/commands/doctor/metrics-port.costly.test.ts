// Tests `doctor` and `top` on members that serve their metrics apart from gRPC, as on k3s.
import { readFileSync } from 'node:fs'
import http from 'node:http'
import https from 'node:https'
import net from 'node:net'
import tls from 'node:tls'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { run } from '../../../support/cli/run.js'
import { ignoreStalls } from '../../../support/clocks/stalls.js'
import { tlsFixture } from '../../../support/network/tls-fixture.js'
import { ScenarioResources } from '../../../support/situations/scenario-resources.js'

ignoreStalls()

const resources = new ScenarioResources()
const [cert, key, ca] = ['server.crt', 'server.key', 'ca.crt'].map((name) =>
  readFileSync(tlsFixture(name)),
)
const ports = { grpcOnly: '', plainMetrics: '', secureMetrics: '' }

beforeAll(async () => {
  const member = await resources.startHealthyServer()
  const text = await (await fetch(`${member}/metrics`, { headers: { connection: 'close' } })).text()
  const serveMetrics: http.RequestListener = (_, response) => response.end(text)
  const options = { cert, key, ca, requestCert: true, ALPNProtocols: ['h2', 'http/1.1'] }
  const grpcOnly = tls.createServer(options, (socket) => {
    if (socket.on('error', () => {}).alpnProtocol !== 'h2') socket.destroy()
    else {
      const upstream = net.connect(Number(new URL(member).port), '127.0.0.1').on('error', () => {})
      socket.on('close', () => upstream.destroy())
      socket.pipe(upstream).pipe(socket)
    }
  })
  ports.grpcOnly = await resources.listening(grpcOnly)
  ports.plainMetrics = await resources.listening(http.createServer(serveMetrics))
  ports.secureMetrics = await resources.listening(https.createServer({ cert, key }, serveMetrics))
})
afterAll(() => resources[Symbol.asyncDispose]())

async function output(args: readonly string[], metricsEndpoint: string): Promise<string> {
  const flags = [
    `--endpoints=https://${ports.grpcOnly}`,
    `--metrics-endpoints=${metricsEndpoint}`,
    `--cacert=${tlsFixture('ca.crt')}`,
    `--cert=${tlsFixture('client.crt')}`,
    `--key=${tlsFixture('client.key')}`,
  ]
  return `${(await run([...args, ...flags], { connection: 'real' })).stdout}`
}

const doctor = ['doctor', '--all', '--timeout=30s']

test.each([[doctor], [['top', '--for=1ms']]])('%j names a port for gRPC only', async (args) => {
  const text = await output(args, `https://${ports.grpcOnly}`)
  expect(text).toContain(`${ports.grpcOnly} serves only gRPC`)
  expect(text).not.toContain('refuses')
})

test('a metrics address without a scheme may be plaintext although gRPC uses TLS', async () => {
  expect(await output(doctor, ports.plainMetrics)).not.toContain('no metrics')
  expect(await output(doctor, ports.secureMetrics)).not.toContain('no metrics')
  expect(await output(['top', '--for=1ms'], ports.plainMetrics)).not.toContain('are missing')
})

test('a failure names the scheme that was assumed', async () => {
  expect(await output(doctor, ports.grpcOnly)).toContain(`; tried https://${ports.grpcOnly})`)
})

test('a scheme that is given is kept', async () => {
  const text = await output(doctor, `https://${ports.plainMetrics}`)
  expect(text).toContain(`no metrics (${ports.plainMetrics} does not use TLS`)
})
