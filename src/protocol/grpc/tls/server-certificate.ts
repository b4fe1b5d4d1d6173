// server-certificate.ts: whether a certificate is for the host that was dialled, by Go's rules and
// in its words. Only alternative names count: Node would take the common name where there are none,
// and names such as `etcd-*.local`.
import { X509Certificate } from 'node:crypto'
import { isIP } from 'node:net'

/** Undefined: it is. `raw` is the certificate in DER. The error has the code that Node's has. */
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
 * The names in a certificate, from Node's text of them:
 *
 *     DNS:localhost, DNS:*.example.com, IP Address:127.0.0.1
 */
export function parseAltNames(text = '') {
  // Node puts a name in quotes that holds a comma or a quote: no host is called like that.
  const names = text.replace(/"(\\.|[^"\\])*"/g, '').split(', ')
  const namesWithPrefix = (prefix: string) =>
    names.filter((name) => name.startsWith(prefix)).map((name) => name.slice(prefix.length))
  return {
    dns: namesWithPrefix('DNS:').filter((name) => name !== ''),
    ip: namesWithPrefix('IP Address:'),
  }
}

export const matchesAnyDnsName = (patterns: readonly string[], host: string): boolean =>
  patterns.some((pattern) => matchesDnsName(pattern.toLowerCase(), host.toLowerCase()))

/** A star stands for the whole first label, and never alone. */
function matchesDnsName(pattern: string, host: string): boolean {
  const name = host.replace(/\.$/, '')
  if (pattern === name) return !pattern.includes('*')
  const dotIndex = name.indexOf('.')
  return dotIndex > 0 && pattern === `*${name.slice(dotIndex)}`
}

/**
 * Whether a certificate names itself as its issuer, as roots do. Node tells it,
 * too, but takes half a millisecond for a certificate, and a machine trusts some 150 of them. In
 * DER a certificate is a tag, a length and contents at each level:
 *
 *     30 LEN  30 LEN  a0 LEN version (may be absent)
 *                     02 LEN serial number
 *                     30 LEN signature algorithm
 *                     30 LEN issuer
 *                     30 LEN validity
 *                     30 LEN subject
 * False for what is no certificate.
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

/** Where the contents of the element at `at` begin. Short lengths take one byte. */
function contentsOffset(der: Buffer, offset: number): number {
  const length = der[offset + 1] ?? 0
  return offset + 2 + (length < 0x80 ? 0 : length & 0x7f)
}

/** Where the next element begins. */
function endOffset(der: Buffer, offset: number): number {
  const contentsStart = contentsOffset(der, offset)
  let length = der[offset + 1] ?? 0
  if (length >= 0x80) {
    length = 0
    for (const byte of der.subarray(offset + 2, contentsStart)) length = length * 256 + byte
  }
  return contentsStart + length
}
