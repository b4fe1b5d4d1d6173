// This module replaces weak-chain.ts in the single executable. Unlike OpenSSL and Go, BoringSSL
// accepts signatures with SHA-1, short RSA keys, and a trusted issuer that is not a CA.
import type { DetailedPeerCertificate } from 'node:tls'
import { splitDer } from './der.js'
import { isSelfIssued } from './server-certificate.js'

/** The object identifiers, in hexadecimal DER, of RSA, ECDSA and DSA with SHA-1. */
const sha1Ids = ['2a864886f70d010105', '2b0e03021d', '2a8648ce3d0401', '2a8648ce380403']

/** This is the limit of Go and of OpenSSL's default security level. */
const rsaBitsMin = 1024

/** Bun links all certificates that the peer has sent, and a trusted issuer after the last. */
export function findWeakness(peer: DetailedPeerCertificate): Error | undefined {
  const seen = new Set<DetailedPeerCertificate>()
  for (let next = peer; next?.raw && !seen.has(next); next = next.issuerCertificate) {
    seen.add(next)
    const problem = findProblem(next)
    // OpenSSL's errors about weak chains have this code too.
    if (problem !== undefined) return Object.assign(new Error(problem), { code: 'UNSPECIFIED' })
  }
  return undefined
}

function findProblem(certificate: DetailedPeerCertificate): string | undefined {
  const { raw, modulus, bits = 0, issuerCertificate: next } = certificate
  if (modulus !== undefined && bits < rsaBitsMin) return 'certificate key too weak'
  // The signature of a root is never checked.
  if (isSelfIssued(raw)) return undefined
  if (sha1Ids.includes(signatureIdOf(raw))) return 'CA signature digest algorithm too weak'
  if (next?.raw === undefined || next.ca || isSelfIssued(next.raw)) return undefined
  const isIssuer = JSON.stringify(next.subject) === JSON.stringify(certificate.issuer)
  return isIssuer ? 'certificate signed by an issuer that is not a CA' : undefined
}

/** A certificate is a sequence of the signed part, the algorithm and the signature. */
function signatureIdOf(der: Buffer): string {
  let contents = der
  for (const index of [0, 1, 0])
    contents = splitDer(contents, 'certificate')[index]?.contents ?? Buffer.alloc(0)
  return contents.toString('hex')
}
