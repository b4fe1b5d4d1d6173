// secure-dial-bun.ts: secure-dial.ts for the single executable, over the runtime's own sockets:
// node:tls takes as long to load there as a whole call takes. The runtime can end a chain of
// certificates at any one that the client trusts, as Go does, so less is to be done here.
import type { Address, TlsOptions } from '../address.js'
import { BunSocket } from '../client/dial-bun.js'
import type { SecureSocket } from './secure-dial.js'
import { alternativeNames, isOneOf, nameProblem } from './server-certificate.js'

interface NativeSocket {
  getTLSVersion(): string
  getPeerCertificate(): { readonly subjectaltname?: string; readonly raw: Buffer }
}

/** As it travels: with its length in front. */
const http2 = Buffer.from('\x02h2')

/** As the runtime has it for a chain that leads to nobody who is trusted. */
const unknownIssuer = 'UNABLE_TO_GET_ISSUER_CERT_LOCALLY'

export class SecureDialer {
  readonly #options: TlsOptions

  constructor(options: TlsOptions) {
    this.#options = options
  }

  /** Throws for what is no certificate or key. */
  connect(address: Address): SecureSocket {
    const { ca, cert, key, serverName, insecureSkipVerify, trustsOnlyRoots } = this.#options
    // That the server's certificate has to be for.
    const name = serverName ?? ('path' in address ? 'localhost' : address.host)
    const socket = new BunSocket(address, {
      ALPNProtocols: http2,
      rejectUnauthorized: insecureSkipVerify !== true,
      ...(trustsOnlyRoots !== true && { allowPartialTrustChain: true }),
      ...(ca && { ca }),
      ...(cert !== undefined && { cert }),
      ...(key !== undefined && { key }),
      ...(!isIp(name) && { serverName: name }), // SNI knows no IP addresses
    })
    return { socket, refusal: () => this.#refusal(socket, name) }
  }

  #refusal({ handshake }: BunSocket, name: string): Error | undefined {
    const { ca, insecureSkipVerify } = this.#options
    if (insecureSkipVerify) return undefined
    if (handshake === undefined) return new Error('no handshake yet')
    // Without authorities the runtime takes its own.
    if (ca === '') return Object.assign(new Error('nobody is trusted'), { code: unknownIssuer })
    const { problem } = handshake
    // It judges names by other rules than Go.
    if (problem !== undefined && problem.code !== 'ERR_TLS_CERT_ALTNAME_INVALID') return problem
    const native = handshake.native as NativeSocket
    if (!/^TLSv1\.[23]$/.test(native.getTLSVersion())) return new Error('TLS is too old')
    const { subjectaltname, raw } = native.getPeerCertificate()
    const { dns, ip } = alternativeNames(subjectaltname)
    // The quick look is enough where all is well.
    const isMeant = isIp(name) ? ip.includes(name) : isOneOf(dns, name)
    return isMeant ? undefined : nameProblem(name, raw)
  }
}

const isIp = (name: string): boolean => /^[0-9.]+$|:/.test(name)
