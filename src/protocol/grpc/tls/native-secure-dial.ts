// This module declares the dialer for a runtime's own TLS sockets, which `SecureDialer` prefers.
// Node has none besides `node:tls`. The single executable uses native-secure-dial-bun.ts.
import type { Address, TlsOptions } from '../address.js'
import type { SecureSocket } from '../client/client-socket.js'

/** `hostname` is the name that the server's certificate must be valid for. */
export const dialSecureNatively:
  | ((address: Address, hostname: string, options: TlsOptions) => SecureSocket)
  | undefined = undefined
