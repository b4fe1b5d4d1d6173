// This module has the properties of certificates that both the server and the diagnosis examine.
import type { X509Certificate } from 'node:crypto'

/** The limit on the certificates that are followed. No real chain is that long. */
const chainLengthMax = 10

/** Returns a certificate of a TLS peer, followed by the others that the peer has sent. */
export function sentChain(first: X509Certificate | undefined): X509Certificate[] {
  const chain: X509Certificate[] = []
  for (let next = first; next !== undefined && chain.length < chainLengthMax; ) {
    chain.push(next)
    next = next.issuerCertificate
  }
  return chain
}

export const serverAuthOid = '1.3.6.1.5.5.7.3.1'
const clientAuthOid = '1.3.6.1.5.5.7.3.2'

/** Node's `keyUsage` lists the extended key usages. Without them, any purpose is allowed. */
export const isForClients = ({ keyUsage }: X509Certificate): boolean =>
  keyUsage?.includes(clientAuthOid) ?? true
