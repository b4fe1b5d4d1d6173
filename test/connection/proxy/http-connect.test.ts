// Tests which responses of an HTTP proxy open a tunnel.
import type { Socket } from 'node:net'
import { Duplex } from 'node:stream'
import { expect, test } from 'vitest'
import { requestTunnel } from '../../../src/connection/proxy/http-connect.js'
import type { TunnelRequest } from '../../../src/connection/proxy/proxy-url.js'

/** Returns the bytes that the target has sent together with the proxy's response. */
async function openTunnel(status: number): Promise<string> {
  const socket = new Duplex({ read() {}, write: (_chunk, _encoding, done) => done() })
  socket.push(`HTTP/1.1 ${status} Text\r\n\r\nhello`)
  const request = { proxy: { name: 'proxy' }, target: { host: 'etcd.invalid', port: 2379 } }
  await requestTunnel(socket as Socket, request as TunnelRequest)
  return `${socket.read()}`
}

test.each([200, 299])('the status %i opens it, and no byte is lost', async (status) => {
  expect(await openTunnel(status)).toBe('hello')
})

test.each([300, 407, 502])('the status %i is reported', async (status) => {
  await expect(openTunnel(status)).rejects.toThrow(`HTTP status ${status}`)
})
