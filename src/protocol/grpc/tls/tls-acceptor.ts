// tls-door.ts: brings connections that were accepted elsewhere through the handshake of TLS. The
// certificate is the newest there is: whoever owns the files is asked before each handshake.
// Whoever passes may still be refused by what the certificate says.

import { constants } from 'node:crypto'
import type net from 'node:net'
import { Socket } from 'node:net'
import tls, { TLSSocket } from 'node:tls'
import { type ServerTls, serverTlsOptions } from '../address.js'
import { alertText, parseTlsAlert } from './tls-alert.js'

interface TlsAcceptorDeps {
  /** What clients are offered to speak. */
  readonly protocols: readonly string[]
  onOpen(socket: tls.TLSSocket): void
  /** The connection is over. */
  onRejected(socket: net.Socket, reason: string): void
}

export class TlsAcceptor {
  readonly #tls: ServerTls
  readonly #deps: TlsAcceptorDeps
  /** It never listens. */
  readonly #server: tls.Server
  /** What it shows now. */
  #activeSettings: ServerTls

  constructor(settings: ServerTls, deps: TlsAcceptorDeps) {
    this.#tls = settings
    this.#activeSettings = settings
    this.#deps = deps
    this.#server = tls.createServer({
      ...this.#serverOptions(settings),
      ALPNProtocols: [...deps.protocols],
    })
    this.#server.on('secureConnection', (socket) => this.#onHandshake(socket))
    this.#server.on('tlsClientError', (error, socket) => {
      deps.onRejected(socket, rejectionReason(error, socket))
      socket.destroy()
    })
  }

  /** What the client sent already may have been read and put back. */
  accept(socket: net.Socket): void {
    const { latest } = this.#tls
    if (latest === undefined) this.#server.emit('connection', socket)
    else void this.#reloadAndAccept(socket, latest)
  }

  async #reloadAndAccept(socket: net.Socket, latest: () => Promise<ServerTls>): Promise<void> {
    const settings = await latest()
    if (settings !== this.#activeSettings) {
      this.#server.setSecureContext(this.#serverOptions(settings))
      this.#activeSettings = settings
    }
    if (!socket.destroyed) this.#server.emit('connection', socket)
  }

  #onHandshake(socket: tls.TLSSocket): void {
    const { refusal } = this.#tls
    if (refusal === undefined) this.#deps.onOpen(socket)
    else void this.#checkClient(socket, refusal)
  }

  async #checkClient(
    socket: tls.TLSSocket,
    refusal: NonNullable<ServerTls['refusal']>,
  ): Promise<void> {
    // Until somebody else has the connection, its end is nobody's concern.
    socket.on('error', ignore)
    const reason = await refusal({
      certificate: socket.getPeerX509Certificate(),
      address: socket.remoteAddress ?? '',
    })
    if (socket.destroyed) return
    if (reason === undefined) {
      this.#deps.onOpen(socket)
      return
    }
    this.#deps.onRejected(socket, reason)
    socket.destroy()
  }

  /**
   * Without tickets there is no handshake that skips certificates: what it resumes would be judged
   * by the client's own certificate alone, without those above it.
   */
  #serverOptions(settings: ServerTls): tls.TlsOptions {
    const options = serverTlsOptions(settings)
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
export function rejectionLogFields(socket: Socket, error: string): Record<string, string> {
  const isTls = socket instanceof TLSSocket
  const { remoteAddress = '', remotePort = '' } = isTls ? underlyingSocket(socket) : socket
  return {
    'remote-addr': `${remoteAddress}:${remotePort}`,
    ...(isTls && { 'server-name': socket.servername || '' }),
    error,
  }
}

/** Has to be called while the connection lives, for its address to be known after its end. */
export function cacheRemoteAddress(socket: Socket): void {
  void socket.remoteAddress
}

/** Node has no other way to it: a TLS socket whose handshake failed has forgotten its peer. */
function underlyingSocket(socket: TLSSocket): Socket {
  const parent: unknown = Reflect.get(socket, '_parent')
  return parent instanceof Socket ? parent : socket
}

function rejectionReason(error: Error & { code?: string }, socket: TLSSocket): string {
  const alert = parseTlsAlert(error)
  if (alert !== undefined) return alertText(alert)
  const { authorizationError } = socket
  const code = authorizationError ? String(authorizationError) : error.code
  return reasonsByErrorCode[code ?? ''] ?? error.message
}

const notTlsText = 'tls: first record does not look like a TLS handshake'
const verifyFailurePrefix = 'tls: failed to verify client certificate: x509: certificate '
const unknownAuthorityText = `${verifyFailurePrefix}signed by unknown authority`
const expiredText = `${verifyFailurePrefix}has expired or is not yet valid`

const reasonsByErrorCode: Readonly<Record<string, string>> = {
  ERR_SSL_HTTP_REQUEST: notTlsText,
  ERR_SSL_WRONG_VERSION_NUMBER: notTlsText,
  ERR_SSL_PACKET_LENGTH_TOO_LONG: notTlsText,
  ERR_SSL_PEER_DID_NOT_RETURN_A_CERTIFICATE: "tls: client didn't provide a certificate",
  ERR_SSL_UNSUPPORTED_PROTOCOL: 'tls: client offered only unsupported versions',
  ECONNRESET: 'EOF',
  DEPTH_ZERO_SELF_SIGNED_CERT: unknownAuthorityText,
  SELF_SIGNED_CERT_IN_CHAIN: unknownAuthorityText,
  UNABLE_TO_GET_ISSUER_CERT: unknownAuthorityText,
  UNABLE_TO_GET_ISSUER_CERT_LOCALLY: unknownAuthorityText,
  UNABLE_TO_VERIFY_LEAF_SIGNATURE: unknownAuthorityText,
  CERT_HAS_EXPIRED: expiredText,
  CERT_NOT_YET_VALID: expiredText,
}
