// server-certificate.ts: whether a certificate is for the host that was dialled, by Go's rules and
// in its words. Only alternative names count: Node would take the common name where there are none,
// and names such as `etcd-*.local`.
import { X509Certificate } from 'node:crypto'
import { isIP } from 'node:net'

/** Undefined: it is. `raw` is the certificate in DER. The error has the code that Node's has. */
export function nameProblem(host: string, raw: Buffer): Error | undefined {
  const text = problemText(host, raw)
  if (text === undefined) return undefined
  return Object.assign(new Error(text), { code: 'ERR_TLS_CERT_ALTNAME_INVALID' })
}

function problemText(host: string, raw: Buffer): string | undefined {
  const certificate = new X509Certificate(raw)
  const { dns, ip } = alternativeNames(certificate.subjectAltName)
  if (isIP(host) !== 0) {
    if (certificate.checkIP(host) !== undefined) return undefined
    if (ip.length > 0) return otherNames(ip, host)
    return `certificate for ${host} doesn't contain any IP SANs`
  }
  if (isOneOf(dns, host)) return undefined
  if (dns.length > 0) return otherNames(dns, host)
  if (ip.length > 0 || !/^CN=/m.test(certificate.subject ?? '')) {
    return `certificate is not valid for any names, but wanted to match ${host}`
  }
  return 'certificate relies on legacy Common Name field, use SANs instead'
}

const otherNames = (names: readonly string[], host: string): string =>
  `certificate is valid for ${names.join(', ')}, not ${host}`

/**
 * The names in a certificate, from Node's text of them:
 *
 *     DNS:localhost, DNS:*.example.com, IP Address:127.0.0.1
 */
export function alternativeNames(text = '') {
  // Node puts a name in quotes that holds a comma or a quote: no host is called like that.
  const names = text.replace(/"(\\.|[^"\\])*"/g, '').split(', ')
  const of = (kind: string) =>
    names.filter((name) => name.startsWith(kind)).map((name) => name.slice(kind.length))
  return { dns: of('DNS:').filter((name) => name !== ''), ip: of('IP Address:') }
}

export const isOneOf = (patterns: readonly string[], host: string): boolean =>
  patterns.some((pattern) => isMatch(pattern.toLowerCase(), host.toLowerCase()))

/** A star stands for the whole first label, and never alone. */
function isMatch(pattern: string, host: string): boolean {
  const name = host.replace(/\.$/, '')
  if (pattern === name) return !pattern.includes('*')
  const dot = name.indexOf('.')
  return dot > 0 && pattern === `*${name.slice(dot)}`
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
  const first = contents(der, contents(der, 0))
  const serial = der[first] === 0xa0 ? end(der, first) : first
  const issuer = end(der, end(der, serial))
  const validity = end(der, issuer)
  const subject = end(der, validity)
  const name = der.subarray(issuer, validity)
  return name.length > 0 && name.equals(der.subarray(subject, end(der, subject)))
}

/** Where the contents of the element at `at` begin. Short lengths take one byte. */
function contents(der: Buffer, at: number): number {
  const length = der[at + 1] ?? 0
  return at + 2 + (length < 0x80 ? 0 : length & 0x7f)
}

/** Where the next element begins. */
function end(der: Buffer, at: number): number {
  const from = contents(der, at)
  let length = der[at + 1] ?? 0
  if (length >= 0x80) {
    length = 0
    for (const byte of der.subarray(at + 2, from)) length = length * 256 + byte
  }
  return from + length
}
