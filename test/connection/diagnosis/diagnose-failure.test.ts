// Tests how a port is probed after a connection failure. The diagnosis scenarios cover the other
// cases.
import { readFileSync } from 'node:fs'
import { expect, test } from 'vitest'
import { diagnoseDialError } from '../../../src/connection/diagnosis/diagnose-failure.js'
import { formatExplanation } from '../../../src/connection/diagnosis/diagnosis.js'
import { systemClock } from '../../../src/platform/time/clock.js'
import { toDialError } from '../../../src/protocol/grpc/client/dial-error.js'
import { rawServer, serve } from '../../support/grpc/harness.js'
import { tlsFixture } from '../../support/network/tls-fixture.js'
import { startEmbedded } from '../../support/servers/embedded.js'

/** The probes get a minute instead of a second, because the machine may be busy. */
const clock = {
  ...systemClock,
  after: (ms: number, run: () => void) => systemClock.after(60 * ms, run),
}

test('an etcd that closed one connection is not mistaken for another service because it speaks HTTP/1.1', async () => {
  const { address } = await serve({}, { http1: (_request, response) => response.end('{}') })
  const failure = toDialError(address, undefined, { usesTls: false })
  expect(await diagnoseDialError(failure, { clock, tls: undefined })).toMatchObject({
    symptom: 'hungUp',
  })
})

test.each([
  ['hungUp', 'client.crt', 'client.key'],
  ['certificateRefused', 'members/one.crt', 'members/key.pem'],
])('a closed connection to a server with mutual TLS is %s for %s', async (symptom, cert, key) => {
  const config = {
    listenClientUrls: ['https://127.0.0.1:0'],
    certFile: tlsFixture('server.crt'),
    keyFile: tlsFixture('server.key'),
    trustedCaFile: tlsFixture('ca.crt'),
    clientCertAuth: true,
  }
  await using server = await startEmbedded({ storage: 'memory', config })
  const read = (name: string) => readFileSync(tlsFixture(name))
  const tls = { ca: read('ca.crt'), cert: read(cert), key: read(key) }
  const failure = toDialError({ host: '127.0.0.1', port: server.port }, undefined, {
    usesTls: true,
  })
  expect(await diagnoseDialError(failure, { clock, tls })).toMatchObject({ symptom })
})

test('a port that closes every connection is first explained as a forwarded one', async () => {
  const address = { host: '127.0.0.1', port: await rawServer((socket) => socket.destroy()) }
  const failure = toDialError(address, undefined, { usesTls: false })
  const observation = await diagnoseDialError(failure, { clock, tls: undefined })
  expect(formatExplanation(observation)).toMatch(/forwarded.*--listen-client-urls.*descriptors/)
})
