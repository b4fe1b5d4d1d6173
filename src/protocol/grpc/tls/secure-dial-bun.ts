// This module provides `SecureDialer` for tsctl's standalone executable, which runs on Bun. It uses
// Bun's native sockets, because loading `node:tls` in Bun takes as long as a whole gRPC call. Like
// Go, Bun can end a certificate chain at any trusted certificate, so this version needs fewer
// workarounds than the one for Node.
import type { Address, TlsOptions } from '../address.js'
import { BunSocket } from '../client/dial-bun.js'
import type { SecureSocket } from './secure-dial.js'
import { matchesAnyDnsName, parseAltNames, verifyHostname } from './server-certificate.js'

interface NativeSocket {
  getTLSVersion(): string
  getPeerCertificate(): { readonly subjectaltname?: string; readonly raw: Buffer }
}

/** The ALPN protocol list in wire format: "h2" preceded by its length. */
const alpnHttp2 = Buffer.from('\x02h2')

/** Bun's error code for a chain that does not lead to a trusted certificate. */
const unknownIssuerCode = 'UNABLE_TO_GET_ISSUER_CERT_LOCALLY'

/** Opens TLS client sockets, and verifies server certificates by Go's rules. */
export class SecureDialer {
  readonly #options: TlsOptions

  constructor(options: TlsOptions) {
    this.#options = options
  }

  /** Opens a TLS socket to `address`. Throws if a certificate or key is malformed. */
  connect(address: Address): SecureSocket {
    const { ca, cert, key, serverName, insecureSkipVerify, trustsOnlyRoots } = this.#options
    // The name that the server's certificate must be valid for.
    const hostname = serverName ?? ('path' in address ? 'localhost' : address.host)
    const socket = new BunSocket(address, {
      ALPNProtocols: alpnHttp2,
      rejectUnauthorized: insecureSkipVerify !== true,
      ...(trustsOnlyRoots !== true && { allowPartialTrustChain: true }),
      ...(ca && { ca }),
      ...(cert !== undefined && { cert }),
      ...(key !== undefined && { key }),
      ...(!isIp(hostname) && { serverName: hostname }), // SNI does not allow IP addresses.
    })
    return { socket, verifyServer: () => this.#verifyServer(socket, hostname) }
  }

  #verifyServer({ handshake }: BunSocket, hostname: string): Error | undefined {
    const { ca, insecureSkipVerify } = this.#options
    if (insecureSkipVerify) return undefined
    if (handshake === undefined) return new Error('the TLS handshake has not finished')
    // An empty CA list must trust nothing, but Bun falls back to its built-in CAs.
    if (ca === '')
      return Object.assign(new Error('the list of trusted CA certificates is empty'), {
        code: unknownIssuerCode,
      })
    const { verifyError } = handshake
    // Ignore Bun's host name check, because its rules differ from Go's. The name is checked below.
    if (verifyError !== undefined && verifyError.code !== 'ERR_TLS_CERT_ALTNAME_INVALID')
      return verifyError
    const native = handshake.native as NativeSocket
    if (!/^TLSv1\.[23]$/.test(native.getTLSVersion()))
      return new Error('the server uses a TLS version below 1.2')
    const { subjectaltname, raw } = native.getPeerCertificate()
    const { dns, ip } = parseAltNames(subjectaltname)
    // This string comparison handles the normal case quickly. Only if it fails does
    // `verifyHostname()` parse the certificate.
    const isNameValid = isIp(hostname) ? ip.includes(hostname) : matchesAnyDnsName(dns, hostname)
    return isNameValid ? undefined : verifyHostname(hostname, raw)
  }
}

const isIp = (hostname: string): boolean => /^[0-9.]+$|:/.test(hostname)
