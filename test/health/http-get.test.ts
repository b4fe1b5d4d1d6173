// Tests that an HTTP request to a member verifies its certificate as gRPC calls do.
import { once } from 'node:events'
import { readFileSync } from 'node:fs'
import { createServer } from 'node:https'
import type { AddressInfo } from 'node:net'
import { expect, onTestFinished, test } from 'vitest'
import { httpGet } from '../../src/health/http-get.js'
import { systemClock } from '../../src/platform/time/clock.js'
import { defaults } from '../support/clients/connecting.js'
import { tlsFixture } from '../support/network/tls-fixture.js'

test('the certificate must be valid for `serverName` instead of the host', async () => {
  const [cert, key] = ['server.crt', 'server.key'].map((name) => readFileSync(tlsFixture(name)))
  const server = createServer({ cert, key }, (_request, response) => response.end('ok'))
  onTestFinished(() => void server.close())
  await once(server.listen(0, '127.0.0.1'), 'listening')
  const endpoint = `https://127.0.0.1:${(server.address() as AddressInfo).port}`
  const getAs = (serverName: string) => {
    const tls = { ...defaults.tls, cacert: tlsFixture('ca.crt'), serverName }
    return httpGet(endpoint, '/health', { tls, env: {}, clock: systemClock, idleTimeoutMs: 60_000 })
  }
  expect(await getAs('localhost')).toMatchObject({ status: 200, text: 'ok' })
  await expect(getAs('other.test')).rejects.toMatchObject({
    cause: { code: 'ERR_TLS_CERT_ALTNAME_INVALID' },
  })
})
