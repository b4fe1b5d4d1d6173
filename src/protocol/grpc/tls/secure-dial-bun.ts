// secure-dial-bun.ts: secure-dial.ts for the single executable, over the runtime's own sockets:
// node:tls takes as long to load there as a whole call takes. The runtime can end a chain of
// certificates at any one that the client trusts, as Go does, so less is to be done here.
import type { Address, TlsOptions } from '../address.js'
import { BunSocket } from '../client/dial-bun.js'
import type { SecureSocket } from './secure-dial.js'
import { matchesAnyDnsName, parseAltNames, verifyHostname } from './server-certificate.js'

interface NativeSocket {
  getTLSVersion(): string
  getPeerCertificate(): { readonly subjectaltname?: string; readonly raw: Buffer }
}

/** As it travels: with its length in front. */
const alpnHttp2 = Buffer.from('\x02h2')

/** As the runtime has it for a chain that leads to nobody who is trusted. */
const unknownIssuerCode = 'UNABLE_TO_GET_ISSUER_CERT_LOCALLY'

export class SecureDialer {
  readonly #options: TlsOptions

  constructor(options: TlsOptions) {
    this.#options = options
  }

  /** Throws for what is no certificate or key. */
  connect(address: Address): SecureSocket {
    const { ca, cert, key, serverName, insecureSkipVerify, trustsOnlyRoots } = this.#options
    // That the server's certificate has to be for.
    const hostname = serverName ?? ('path' in address ? 'localhost' : address.host)
    const socket = new BunSocket(address, {
      ALPNProtocols: alpnHttp2,
      rejectUnauthorized: insecureSkipVerify !== true,
      ...(trustsOnlyRoots !== true && { allowPartialTrustChain: true }),
      ...(ca && { ca }),
      ...(cert !== undefined && { cert }),
      ...(key !== undefined && { key }),
      ...(!isIp(hostname) && { serverName: hostname }), // SNI knows no IP addresses
    })
    return { socket, verifyServer: () => this.#verifyServer(socket, hostname) }
  }

  #verifyServer({ handshake }: BunSocket, hostname: string): Error | undefined {
    const { ca, insecureSkipVerify } = this.#options
    if (insecureSkipVerify) return undefined
    if (handshake === undefined) return new Error('no handshake yet')
    // Without authorities the runtime takes its own.
    if (ca === '') return Object.assign(new Error('nobody is trusted'), { code: unknownIssuerCode })
    const { verifyError } = handshake
    // It judges names by other rules than Go.
    if (verifyError !== undefined && verifyError.code !== 'ERR_TLS_CERT_ALTNAME_INVALID')
      return verifyError
    const native = handshake.native as NativeSocket
    if (!/^TLSv1\.[23]$/.test(native.getTLSVersion())) return new Error('TLS is too old')
    const { subjectaltname, raw } = native.getPeerCertificate()
    const { dns, ip } = parseAltNames(subjectaltname)
    // The quick look is enough where all is well.
    const isNameValid = isIp(hostname) ? ip.includes(hostname) : matchesAnyDnsName(dns, hostname)
    return isNameValid ? undefined : verifyHostname(hostname, raw)
  }
}

const isIp = (hostname: string): boolean => /^[0-9.]+$|:/.test(hostname)
