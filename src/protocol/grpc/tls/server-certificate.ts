// This module verifies that a server's certificate is valid for the dialed host, with Go's rules
// and error messages. Only subject alternative names (SANs) count. Node's own check would fall back
// to the common name, and would accept partial wildcards such as `etcd-*.local`.
import { X509Certificate } from 'node:crypto'
import { isIP } from 'node:net'

/**
 * Returns an error if the DER certificate `raw` is not valid for `host`, and otherwise undefined.
 * The error has the same code as Node's.
 */
export function verifyHostname(host: string, raw: Buffer): Error | undefined {
  const text = hostnameErrorText(host, raw)
  if (text === undefined) return undefined
  return Object.assign(new Error(text), { code: 'ERR_TLS_CERT_ALTNAME_INVALID' })
}

function hostnameErrorText(host: string, raw: Buffer): string | undefined {
  const certificate = new X509Certificate(raw)
  const { dns, ip } = parseAltNames(certificate.subjectAltName)
  if (isIP(host) !== 0) {
    if (certificate.checkIP(host) !== undefined) return undefined
    if (ip.length > 0) return mismatchText(ip, host)
    return `certificate for ${host} doesn't contain any IP SANs`
  }
  if (matchesAnyDnsName(dns, host)) return undefined
  if (dns.length > 0) return mismatchText(dns, host)
  if (ip.length > 0 || !/^CN=/m.test(certificate.subject ?? '')) {
    return `certificate is not valid for any names, but wanted to match ${host}`
  }
  return 'certificate relies on legacy Common Name field, use SANs instead'
}

const mismatchText = (names: readonly string[], host: string): string =>
  `certificate is valid for ${names.join(', ')}, not ${host}`

/**
 * Parses the DNS names and IP addresses from Node's `subjectAltName` text:
 *
 *     DNS:localhost, DNS:*.example.com, IP Address:127.0.0.1
 */
export function parseAltNames(text = '') {
  // Node quotes a name that contains a comma or a quote. No host has such a name, so it is dropped.
  const names = text.replace(/"(\\.|[^"\\])*"/g, '').split(', ')
  const namesWithPrefix = (prefix: string) =>
    names.filter((name) => name.startsWith(prefix)).map((name) => name.slice(prefix.length))
  return {
    dns: namesWithPrefix('DNS:').filter((name) => name !== ''),
    ip: namesWithPrefix('IP Address:'),
  }
}

/** Returns whether `host` matches one of a certificate's DNS names, ignoring case. */
export const matchesAnyDnsName = (patterns: readonly string[], host: string): boolean =>
  patterns.some((pattern) => matchesDnsName(pattern.toLowerCase(), host.toLowerCase()))

/**
 * Matches a host against a DNS name. A wildcard must be the entire first label, and cannot be the
 * whole pattern.
 */
function matchesDnsName(pattern: string, host: string): boolean {
  const name = host.replace(/\.$/, '')
  if (pattern === name) return !pattern.includes('*')
  const dotIndex = name.indexOf('.')
  return dotIndex > 0 && pattern === `*${name.slice(dotIndex)}`
}

/**
 * Returns whether a certificate's issuer equals its subject, as in a root CA, and false if `der` is
 * not a certificate. The DER bytes are read directly, because Node's parser takes half a
 * millisecond per certificate, and a system trusts about 150 of them. Each DER element consists of
 * a tag (shown in hex), a length (LEN) and contents. A certificate starts with two nested
 * sequences:
 *
 *     certificate   signed part   fields of the signed part
 *     30 LEN        30 LEN        a0 LEN version (may be absent)
 *                                 02 LEN serial number
 *                                 30 LEN signature algorithm
 *                                 30 LEN issuer
 *                                 30 LEN validity
 *                                 30 LEN subject
 */
export function isSelfIssued(der: Buffer): boolean {
  const firstField = contentsOffset(der, contentsOffset(der, 0))
  const serial = der[firstField] === 0xa0 ? endOffset(der, firstField) : firstField
  const issuer = endOffset(der, endOffset(der, serial))
  const validity = endOffset(der, issuer)
  const subject = endOffset(der, validity)
  const issuerName = der.subarray(issuer, validity)
  return issuerName.length > 0 && issuerName.equals(der.subarray(subject, endOffset(der, subject)))
}

/**
 * Returns the offset of the contents of the DER element at `offset`. A length below 0x80 takes one
 * byte. Otherwise the low seven bits of that byte give the number of length bytes that follow.
 */
function contentsOffset(der: Buffer, offset: number): number {
  const length = der[offset + 1] ?? 0
  return offset + 2 + (length < 0x80 ? 0 : length & 0x7f)
}

/** Returns the offset just past the DER element at `offset`. */
function endOffset(der: Buffer, offset: number): number {
  const contentsStart = contentsOffset(der, offset)
  let length = der[offset + 1] ?? 0
  if (length >= 0x80) {
    length = 0
    for (const byte of der.subarray(offset + 2, contentsStart)) length = length * 256 + byte
  }
  return contentsStart + length
}
