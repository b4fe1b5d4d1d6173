// This module requests a tunnel from an HTTP proxy, with the method CONNECT (RFC 9110 §9.3.6).

import { once } from 'node:events'
import { type IncomingMessage, request } from 'node:http'
import type { Socket } from 'node:net'
import { formatAddress } from '../../protocol/grpc/address.js'
import { ProxyError } from './proxy-error.js'
import type { TunnelRequest } from './proxy-url.js'

export async function requestTunnel(socket: Socket, { proxy, target }: TunnelRequest) {
  const { login } = proxy
  const authority = formatAddress(target)
  const credentials = login && Buffer.from(`${login.user}:${login.password.reveal()}`)
  const connectRequest = request({
    createConnection: () => socket,
    method: 'CONNECT',
    path: authority,
    headers: {
      host: authority,
      connection: 'keep-alive',
      ...(credentials && { 'proxy-authorization': `Basic ${credentials.toString('base64')}` }),
    },
  })
  // The cast names the arguments of the event.
  const [{ statusCode = 0 }, , firstBytes] = (await once(connectRequest.end(), 'connect')) as [
    IncomingMessage,
    Socket,
    Buffer,
  ]
  if (statusCode < 200 || statusCode > 299) {
    const fault = statusCode === 407 ? 'proxyLoginFailed' : 'proxyTargetFailed'
    throw new ProxyError(fault, proxy.name, `HTTP status ${statusCode}`)
  }
  socket.unshift(firstBytes)
}
