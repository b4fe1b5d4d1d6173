// This module requests a tunnel from a SOCKS5 proxy (RFC 1928), with an optional login (RFC 1929).

import type { Socket } from 'node:net'
import { SocksClient } from 'socks'
import { ERRORS } from 'socks/build/common/constants.js'
import { errorMessage } from '../../platform/error-message.js'
import type { ProxyFault } from '../../protocol/grpc/client/dial-error.js'
import { ProxyError } from './proxy-error.js'
import { socksFieldBytesMax, type TunnelRequest } from './proxy-url.js'

export async function requestTunnel(socket: Socket, { proxy, target }: TunnelRequest) {
  const { host, port, login } = proxy
  if (Buffer.byteLength(target.host) > socksFieldBytesMax)
    throw new ProxyError('proxyTargetFailed', proxy.name, 'the host name is too long')
  const credentials = login && { userId: login.user, password: login.password.reveal() }
  try {
    await SocksClient.createConnection({
      command: 'connect',
      proxy: { type: 5, host, port, ...credentials },
      destination: target,
      existing_socket: socket,
    })
  } catch (error) {
    // The library's error contains the password, so it is not kept as the cause.
    const [fault, detail] = classifyFailure(errorMessage(error), socket)
    throw new ProxyError(fault, proxy.name, detail)
  }
}

/** The library's errors have no codes, so they are compared with its table of messages. */
function classifyFailure(message: string, { bytesRead }: Socket): [ProxyFault, detail: string] {
  const [kind, reply = 'unknown error'] = message.split(' - ')
  switch (kind) {
    case ERRORS.Socks5AuthenticationFailed:
      return ['proxyLoginFailed', 'wrong user or password']
    case ERRORS.InvalidSocks5InitialHandshakeNoAcceptedAuthType:
    case ERRORS.InvalidSocks5InitialHandshakeUnknownAuthType:
      return ['proxyLoginFailed', 'no acceptable authentication method']
    case ERRORS.InvalidSocks5FinalHandshakeRejected:
      // The reply is a name such as ConnectionRefused.
      return ['proxyTargetFailed', reply.replace(/(?<=[a-zL])(?=[A-Z][a-z])/g, ' ').toLowerCase()]
    case ERRORS.InvalidSocks5IntiailHandshakeSocksVersion:
      return ['notProxy', 'its response is not SOCKS5']
    default:
      // `ssh -D` responds to the greeting, and closes the connection if the target fails.
      return [bytesRead > 0 ? 'proxyTargetFailed' : 'notProxy', 'it closed the connection']
  }
}
