// This module verifies the chain of a client certificate that OpenSSL has rejected for its purpose.
// OpenSSL requires the key usage digitalSignature, whereas Go, and therefore etcd, ignores it.
//
// Node reports only the last of OpenSSL's errors, so INVALID_PURPOSE can hide an unknown CA or any
// other defect. Everything is therefore checked again here. A chain with a restriction that this
// module does not implement is rejected.
import type { X509Certificate } from 'node:crypto'
import { isForClients, sentChain } from './certificate-chain.js'
import { type DerValue, splitDer } from './der.js'

/** The reasons for a rejection. Each continues Go's text "x509: certificate". */
export const chainProblems = {
  unknownAuthority: 'signed by unknown authority',
  expired: 'has expired or is not yet valid',
  wrongPurpose: 'specifies an incompatible key usage',
  pathTooLong: 'has too many intermediates for a path length constraint',
  unverifiable:
    'lacks the key usage digitalSignature, which this server requires if the chain has name or ' +
    'policy constraints, other critical extensions, or a weak key or signature',
} as const

/** Limits the signatures that a client can make the server verify. Real chains are shorter. */
const chainLengthMax = 8

/** Returns the reason to reject `leaf`, or undefined if its chain is valid for a TLS client. */
export function findChainProblem(
  leaf: X509Certificate,
  { trusted, nowMs }: { trusted: readonly X509Certificate[]; nowMs: number },
): string | undefined {
  const chain = buildChain(leaf, trusted)
  if (chain === undefined) return chainProblems.unknownAuthority
  const isCurrent = ({ validFrom, validTo }: X509Certificate): boolean =>
    Date.parse(validFrom) <= nowMs && nowMs <= Date.parse(validTo)
  if (!chain.every(isCurrent)) return chainProblems.expired
  if (!chain.every(isForClients)) return chainProblems.wrongPurpose
  return chain.map(findRestriction).find((problem) => problem !== undefined)
}

/** Returns the certificates from `leaf` to a trusted root, each signed by the next. */
function buildChain(leaf: X509Certificate, trusted: readonly X509Certificate[]) {
  const candidates = [...trusted, ...sentChain(leaf).slice(1)]
  const chain: X509Certificate[] = []
  for (let next: X509Certificate | undefined = leaf; next && chain.length < chainLengthMax; ) {
    const current: X509Certificate = next
    chain.push(current)
    const isRoot = current.subject === current.issuer
    if (isRoot && trusted.some(({ raw }) => raw.equals(current.raw))) return chain
    next = candidates.find(
      (issuer) => issuer.ca && current.checkIssued(issuer) && current.verify(issuer.publicKey),
    )
  }
  return undefined
}

/** The extensions by their object identifiers, in hexadecimal DER. */
const basicConstraintsId = '551d13'
/** These are basic constraints, key usage, extended key usage and alternative names. */
const understoodIds = [basicConstraintsId, '551d0f', '551d25', '551d11']
/**
 * These restrict a chain even if they are not critical: name and policy constraints, Netscape's
 * certificate type, the address and AS ranges of RFC 3779, and the mark of a proxy certificate.
 */
const restrictingIdPattern = /^(551d1e|551d24|6086480186f8420101|2b060105050701(07|08|0e))$/

/** Matches RSA-PSS, Ed25519, and RSA or ECDSA with SHA-256, SHA-384 or SHA-512. */
const strongSignaturePattern = /^(2a864886f70d01010[a-d]|2b6570|2a8648ce3d04030[2-4])$/
const rsaBitsMin = 2048

const tags = { boolean: 0x01, integer: 0x02, extensions: 0xa3 } as const

const childrenOf = (value: Pick<DerValue, 'contents'> | undefined): DerValue[] =>
  value === undefined ? [] : splitDer(value.contents, 'certificate')

const hexOf = (value: DerValue | undefined): string => value?.contents.toString('hex') ?? ''

/** Checks the algorithms and extensions (RFC 5280 §4.1) at `depth`, which is 0 for the leaf. */
function findRestriction(certificate: X509Certificate, depth: number): string | undefined {
  const [signedPart, algorithm] = childrenOf(childrenOf({ contents: certificate.raw })[0])
  const { modulusLength = rsaBitsMin } = certificate.publicKey.asymmetricKeyDetails ?? {}
  if (modulusLength < rsaBitsMin || !strongSignaturePattern.test(hexOf(childrenOf(algorithm)[0])))
    return chainProblems.unverifiable
  const [extensions] = childrenOf(childrenOf(signedPart).find(({ tag }) => tag === tags.extensions))
  for (const fields of childrenOf(extensions).map(childrenOf)) {
    const id = hexOf(fields[0])
    const isCritical = fields[1]?.tag === tags.boolean && hexOf(fields[1]) !== '00'
    if (isCritical ? !understoodIds.includes(id) : restrictingIdPattern.test(id))
      return chainProblems.unverifiable
    if (id !== basicConstraintsId) continue
    const limit = childrenOf(childrenOf(fields.at(-1))[0]).find(({ tag }) => tag === tags.integer)
    if (limit !== undefined && depth - 1 > Number.parseInt(hexOf(limit), 16))
      return chainProblems.pathTooLong
  }
  return undefined
}
