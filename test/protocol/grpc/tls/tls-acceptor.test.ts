// Tests that a client cannot hold a connection open with a TLS handshake that it never completes.
import { once } from 'node:events'
import { readFileSync } from 'node:fs'
import net from 'node:net'
import { expect, onTestFinished, test } from 'vitest'
import { TlsAcceptor } from '../../../../src/protocol/grpc/tls/tls-acceptor.js'
import { tlsFixture } from '../../../support/network/tls-fixture.js'

test('a stalled handshake is rejected after the timeout', async () => {
  const reasons: string[] = []
  const acceptor = new TlsAcceptor(
    { cert: readFileSync(tlsFixture('server.crt')), key: readFileSync(tlsFixture('server.key')) },
    {
      protocols: ['h2'],
      handshakeTimeoutMs: 20,
      onOpen: () => expect.unreachable(),
      onRejected: (_socket, reason) => reasons.push(reason),
    },
  )
  const server = net.createServer((socket) => acceptor.accept(socket)).listen(0, '127.0.0.1')
  onTestFinished(() => void server.close())
  await once(server, 'listening')
  const client = net.connect((server.address() as net.AddressInfo).port, '127.0.0.1')
  client.write(Buffer.of(0x16, 3, 1))
  // If the timeout precedes the server's read, the unread bytes turn its close into a reset.
  client.on('error', () => undefined)
  await new Promise((resolve) => client.resume().on('close', resolve))
  expect(reasons).toEqual(['i/o timeout'])
})
