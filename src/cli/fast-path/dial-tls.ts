// This module opens the TLS connection for the fast path, which runs the simplest commands without
// loading the full CLI. It is loaded lazily, together with the TLS code.

import type { Clock } from '../../platform/clock.js'
import type { Address } from '../../protocol/grpc/address.js'
import type { SecureSocket } from '../../protocol/grpc/client/client-socket.js'
import { SecureDialer } from '../../protocol/grpc/tls/secure-dial.js'
import { readPemFile } from './pem-file.js'
import type { TlsFiles } from './target.js'

/**
 * Starts a TLS connection to `address`. Throws if a certificate or key file cannot be read or is
 * obviously not a PEM file.
 */
export function dialTls(
  address: Address,
  { cacert, cert, key }: TlsFiles,
  clock: Clock,
): SecureSocket {
  const dialer = new SecureDialer({
    ca: readPemFile(cacert),
    // If `cacert` holds an intermediate authority, the handshake fails and the full CLI takes over.
    trustsOnlyRoots: true,
    ...(cert !== undefined && { cert: readPemFile(cert) }),
    ...(key !== undefined && { key: readPemFile(key) }),
  })
  return dialer.connect(address, clock.wall())
}
