// This module declares the checks of a verified chain that the runtime's TLS library leaves out.
// OpenSSL makes them itself. The single executable uses weak-chain-bun.ts.
import type { DetailedPeerCertificate } from 'node:tls'

/** Returns an error if the peer's chain must be rejected although it has been verified. */
export const findWeakness: ((peer: DetailedPeerCertificate) => Error | undefined) | undefined =
  undefined
