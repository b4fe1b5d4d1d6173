// This module opens the TLS connection for the fast path, which runs the simplest commands without
// loading the full CLI. It is loaded lazily, together with the TLS code.

import { isRegularFile, readSmallFile } from '../../platform/files/small-file.js'
import { GeneralError } from '../../platform/operating-error.js'
import type { Clock } from '../../platform/time/clock.js'
import type { Address } from '../../protocol/grpc/address.js'
import type { SecureSocket } from '../../protocol/grpc/client/client-socket.js'
import { SecureDialer } from '../../protocol/grpc/tls/secure-dial.js'
import type { TlsFiles } from './target.js'

/**
 * Starts a TLS connection to `address`. Rejects if a certificate or key file cannot be read or is
 * obviously not a PEM file.
 */
export async function dialTls(
  address: Address,
  files: TlsFiles,
  clock: Clock,
): Promise<SecureSocket> {
  const [ca = '', cert, key] = await Promise.all(
    [files.cacert, files.cert, files.key].map(readPemFile),
  )
  // If `ca` has only an intermediate CA and the handshake fails, the full CLI takes over.
  const options = { ca, mayRequireRoot: true, ...(cert && { cert }), ...(key && { key }) }
  return new SecureDialer(options).connect(address, clock.wall())
}

/** Rejects a file that can be read only once, such as a pipe, because the full CLI may need it. */
async function readPemFile(name: string | undefined): Promise<Buffer | undefined> {
  if (name === undefined) return undefined
  if (!isRegularFile(name)) throw new GeneralError(`${name} is not a file`)
  return readSmallFile(name)
}
