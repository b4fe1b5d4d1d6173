// secure-dial.ts: reaches servers over TLS. The single executable has secure-dial-bun.ts in the
// place of this file (packaging/binary.mjs). OpenSSL checks the chain of certificates up to one
// that the client trusts: signatures, dates, purpose. Go's clients let a chain end at any
// certificate that they were told to trust, OpenSSL only at one that signed itself. So that the
// same files do here, on every version of Node:
//
// - An authority below a root is given to OpenSSL with a note that it may be trusted for TLS
//   (`openssl x509 -addtrust` writes the same). OpenSSL then ends there, and checks all but the
//   dates of that certificate.
// - A server's own certificate is compared with the one that the server shows. OpenSSL has refused
//   it then, so what else matters is checked here.

import { X509Certificate } from 'node:crypto'
import { isIP, type LookupFunction } from 'node:net'
import tls, { type PeerCertificate, type SecureContext, type TLSSocket } from 'node:tls'
import type { Address, TlsOptions } from '../address.js'
import type { ClientSocket } from '../client/dial.js'
import { openWithReadBuffer } from '../client/read-buffer.js'
import { formatPemBlock, pemBlocks } from './pem.js'
import { isSelfIssued, verifyHostname } from './server-certificate.js'

export interface SecureSocket {
  readonly socket: ClientSocket
  /**
   * Why the server is not the one that is meant; undefined: it is. To be asked after the handshake,
   * before anything is sent. `now` is the time of day.
   */
  verifyServer(now: number): Error | undefined
}

export class SecureDialer {
  readonly #options: TlsOptions
  readonly #lookup: LookupFunction | undefined
  /** What the client was told to trust and signed itself; undefined: what Node trusts. */
  readonly #roots: readonly string[] | undefined
  readonly #intermediates: readonly X509Certificate[]
  readonly #trustedLeaves: readonly X509Certificate[]
  /** Kept, because reading the authorities of a whole system takes longer than a handshake. */
  #cachedContext:
    | { readonly secureContext: SecureContext; readonly intermediateCount: number }
    | undefined

  /** `lookup` stands in for the machine's. */
  constructor(options: TlsOptions, lookup?: LookupFunction) {
    const { ca } = options
    const { roots, others } = partitionCertificates(ca?.toString() ?? '')
    this.#options = options
    this.#lookup = lookup
    this.#roots = ca === undefined ? undefined : roots
    this.#intermediates = others.filter((certificate) => certificate.ca)
    this.#trustedLeaves = others.filter((certificate) => !certificate.ca)
  }

  connect(address: Address, now: number): SecureSocket {
    // That the server's certificate has to be for.
    const hostname = this.#options.serverName ?? ('path' in address ? 'localhost' : address.host)
    const socket = openWithReadBuffer((onread) => {
      const options = {
        ...('path' in address
          ? { path: address.path }
          : { host: address.host, port: address.port }),
        ...(this.#lookup !== undefined && { lookup: this.#lookup }),
        onread,
        secureContext: this.#contextAt(now),
        ALPNProtocols: ['h2'],
        rejectUnauthorized: !this.#options.insecureSkipVerify && this.#trustedLeaves.length === 0,
        checkServerIdentity: (_host: string, { raw }: PeerCertificate) =>
          verifyHostname(hostname, raw),
        ...(isIP(hostname) === 0 ? { servername: hostname } : {}), // SNI knows no IP addresses
      }
      return tls.connect(options)
    })
    return { socket, verifyServer: (now) => this.#verifyServer(socket, hostname, now) }
  }

  #contextAt(now: number): SecureContext {
    const validIntermediates = this.#intermediates.filter(
      (certificate) => verifyValidityPeriod(certificate, now) === undefined,
    )
    const intermediateCount = validIntermediates.length
    if (this.#cachedContext?.intermediateCount === intermediateCount)
      return this.#cachedContext.secureContext
    const { cert, key } = this.#options
    const secureContext = tls.createSecureContext({
      minVersion: 'TLSv1.2',
      // A list, because Node takes an empty text for none, and then trusts its own authorities.
      ...(this.#roots && { ca: [...this.#roots, ...validIntermediates.map(toTrustedPem)] }),
      ...(cert !== undefined && { cert }),
      ...(key !== undefined && { key }),
    })
    this.#cachedContext = { secureContext, intermediateCount }
    return secureContext
  }

  #verifyServer(socket: TLSSocket, hostname: string, now: number): Error | undefined {
    if (socket.authorized || this.#options.insecureSkipVerify) return undefined
    const certificate = socket.getPeerX509Certificate()
    const isTrusted = this.#trustedLeaves.some(({ raw }) => certificate?.raw.equals(raw))
    if (certificate === undefined || !isTrusted)
      return errorWithCode(String(socket.authorizationError))
    return (
      verifyValidityPeriod(certificate, now) ??
      verifyKeyUsage(certificate) ??
      verifyHostname(hostname, certificate.raw)
    )
  }
}

/** Of a PEM text, the certificates that name themselves as their issuer, and the others. */
function partitionCertificates(text: string): { roots: string[]; others: X509Certificate[] } {
  const roots: string[] = []
  const others: X509Certificate[] = []
  for (const block of pemBlocks(text, 'CERTIFICATE')) {
    const der = Buffer.from(block.replace(/-----.*-----/g, ''), 'base64')
    if (isSelfIssued(der)) roots.push(block)
    else others.push(new X509Certificate(block))
  }
  return { roots, others }
}

function toTrustedPem({ raw }: X509Certificate): string {
  return formatPemBlock(
    'TRUSTED CERTIFICATE',
    Buffer.concat([raw, tlsTrustAttribute]).toString('base64'),
  )
}

/** In DER: a sequence, in it a sequence of the purposes serverAuth and clientAuth. */
const tlsTrustAttribute = Buffer.from(
  '3016 3014 06082b06010505070301 06082b06010505070302'.replaceAll(' ', ''),
  'hex',
)

/** An error as OpenSSL gives it through Node. */
const errorWithCode = (code: string): Error => Object.assign(new Error(code), { code })

function verifyValidityPeriod(
  { validFrom, validTo }: X509Certificate,
  now: number,
): Error | undefined {
  if (now < Date.parse(validFrom)) return errorWithCode('CERT_NOT_YET_VALID')
  return now > Date.parse(validTo) ? errorWithCode('CERT_HAS_EXPIRED') : undefined
}

/** Object identifiers of extended key usages. */
const serverAuthOid = '1.3.6.1.5.5.7.3.1'
const anyUsageOid = '2.5.29.37.0'

/** A certificate that names no purpose is for all. */
function verifyKeyUsage({ keyUsage }: X509Certificate): Error | undefined {
  if (keyUsage === undefined) return undefined
  const isForServers = keyUsage.includes(serverAuthOid) || keyUsage.includes(anyUsageOid)
  return isForServers ? undefined : errorWithCode('INVALID_PURPOSE')
}
