// tls-door.ts: brings connections that were accepted elsewhere through the handshake of TLS. The
// certificate is the newest there is: whoever owns the files is asked before each handshake.
// Whoever passes may still be refused by what the certificate says.

import { constants } from 'node:crypto'
import type net from 'node:net'
import { Socket } from 'node:net'
import tls, { TLSSocket } from 'node:tls'
import { type ServerTls, serverTlsOptions } from '../address.js'
import { alertText, tlsAlert } from './tls-alert.js'

interface TlsDoorParts {
  /** What clients are offered to speak. */
  readonly protocols: readonly string[]
  onOpen(socket: tls.TLSSocket): void
  /** The connection is over. */
  onRefused(socket: net.Socket, reason: string): void
}

export class TlsDoor {
  readonly #tls: ServerTls
  readonly #parts: TlsDoorParts
  /** It never listens. */
  readonly #server: tls.Server
  /** What it shows now. */
  #shown: ServerTls

  constructor(material: ServerTls, parts: TlsDoorParts) {
    this.#tls = material
    this.#shown = material
    this.#parts = parts
    this.#server = tls.createServer({
      ...this.#options(material),
      ALPNProtocols: [...parts.protocols],
    })
    this.#server.on('secureConnection', (socket) => this.#admit(socket))
    this.#server.on('tlsClientError', (error, socket) => {
      parts.onRefused(socket, rejectionReason(error, socket))
      socket.destroy()
    })
  }

  /** What the client sent already may have been read and put back. */
  enter(socket: net.Socket): void {
    const { latest } = this.#tls
    if (latest === undefined) this.#server.emit('connection', socket)
    else void this.#enterByLatest(socket, latest)
  }

  async #enterByLatest(socket: net.Socket, latest: () => Promise<ServerTls>): Promise<void> {
    const material = await latest()
    if (material !== this.#shown) {
      this.#server.setSecureContext(this.#options(material))
      this.#shown = material
    }
    if (!socket.destroyed) this.#server.emit('connection', socket)
  }

  #admit(socket: tls.TLSSocket): void {
    const { refusal } = this.#tls
    if (refusal === undefined) this.#parts.onOpen(socket)
    else void this.#judge(socket, refusal)
  }

  async #judge(socket: tls.TLSSocket, refusal: NonNullable<ServerTls['refusal']>): Promise<void> {
    // Until somebody else has the connection, its end is nobody's concern.
    socket.on('error', ignore)
    const reason = await refusal({
      certificate: socket.getPeerX509Certificate(),
      address: socket.remoteAddress ?? '',
    })
    if (socket.destroyed) return
    if (reason === undefined) {
      this.#parts.onOpen(socket)
      return
    }
    this.#parts.onRefused(socket, reason)
    socket.destroy()
  }

  /**
   * Without tickets there is no handshake that skips certificates: what it resumes would be judged
   * by the client's own certificate alone, without those above it.
   */
  #options(material: ServerTls): tls.TlsOptions {
    const options = serverTlsOptions(material)
    if (this.#tls.refusal === undefined) return options
    return { ...options, secureOptions: constants.SSL_OP_NO_TICKET }
  }
}

function ignore(): void {}

/**
 * What the log says of a connection that is refused, in the words of etcd, by which people search:
 * where it came from, which server it named, and why. Node tells the reason in OpenSSL's codes; a
 * client whose certificate did not pass is hung up on, and only its socket still knows why. Of the
 * line 'rejected connection on ...'. Only under TLS has the client named a server.
 */
export function rejection(socket: Socket, error: string): Record<string, string> {
  const isTls = socket instanceof TLSSocket
  const { remoteAddress = '', remotePort = '' } = isTls ? lowerSocket(socket) : socket
  return {
    'remote-addr': `${remoteAddress}:${remotePort}`,
    ...(isTls && { 'server-name': socket.servername || '' }),
    error,
  }
}

/** Has to be called while the connection lives, for its address to be known after its end. */
export function rememberAddress(socket: Socket): void {
  void socket.remoteAddress
}

/** Node has no other way to it: a TLS socket whose handshake failed has forgotten its peer. */
function lowerSocket(socket: TLSSocket): Socket {
  const lower: unknown = Reflect.get(socket, '_parent')
  return lower instanceof Socket ? lower : socket
}

function rejectionReason(error: Error & { code?: string }, socket: TLSSocket): string {
  const alert = tlsAlert(error)
  if (alert !== undefined) return alertText(alert)
  const { authorizationError } = socket
  const code = authorizationError ? String(authorizationError) : error.code
  return reasons[code ?? ''] ?? error.message
}

const noHandshake = 'tls: first record does not look like a TLS handshake'
const notVerified = 'tls: failed to verify client certificate: x509: certificate '
const unknownAuthority = `${notVerified}signed by unknown authority`
const notValidNow = `${notVerified}has expired or is not yet valid`

const reasons: Readonly<Record<string, string>> = {
  ERR_SSL_HTTP_REQUEST: noHandshake,
  ERR_SSL_WRONG_VERSION_NUMBER: noHandshake,
  ERR_SSL_PACKET_LENGTH_TOO_LONG: noHandshake,
  ERR_SSL_PEER_DID_NOT_RETURN_A_CERTIFICATE: "tls: client didn't provide a certificate",
  ERR_SSL_UNSUPPORTED_PROTOCOL: 'tls: client offered only unsupported versions',
  ECONNRESET: 'EOF',
  DEPTH_ZERO_SELF_SIGNED_CERT: unknownAuthority,
  SELF_SIGNED_CERT_IN_CHAIN: unknownAuthority,
  UNABLE_TO_GET_ISSUER_CERT: unknownAuthority,
  UNABLE_TO_GET_ISSUER_CERT_LOCALLY: unknownAuthority,
  UNABLE_TO_VERIFY_LEAF_SIGNATURE: unknownAuthority,
  CERT_HAS_EXPIRED: notValidNow,
  CERT_NOT_YET_VALID: notValidNow,
}
