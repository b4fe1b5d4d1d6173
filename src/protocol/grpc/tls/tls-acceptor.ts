// `TlsAcceptor` performs the server's TLS handshake on connections that were accepted elsewhere.
// Two optional callbacks customize it: `ServerTls.latest` is called before each handshake, so that
// the newest certificate is presented, and `ServerTls.refusal` may still reject the client after
// the handshake.

import { constants, type X509Certificate } from 'node:crypto'
import type net from 'node:net'
import { Socket } from 'node:net'
import tls, { TLSSocket } from 'node:tls'
import { errorMessage } from '../../../platform/error-message.js'
import { systemClock } from '../../../platform/time/clock.js'
import { type ServerTls, serverTlsOptions } from '../address.js'
import { chainProblems, findChainProblem } from './client-chain.js'
import { parseCertificates } from './pem.js'
import { alertText, parseTlsAlert } from './tls-alert.js'
import { findWeakness } from './weak-chain.js'

interface TlsAcceptorDeps {
  /** The ALPN protocols to offer. */
  readonly protocols: readonly string[]
  /** How long a client may take to complete the handshake. */
  readonly handshakeTimeoutMs: number
  onOpen(socket: tls.TLSSocket): void
  /** Reports that a connection was rejected and is being closed. */
  onRejected(socket: net.Socket, reason: string): void
}

export class TlsAcceptor {
  readonly #tls: ServerTls
  readonly #deps: TlsAcceptorDeps
  /** This server only performs handshakes and never listens. */
  readonly #server: tls.Server
  /** The settings that `#server` currently uses. */
  #activeSettings: ServerTls

  constructor(settings: ServerTls, deps: TlsAcceptorDeps) {
    this.#tls = settings
    this.#activeSettings = settings
    this.#deps = deps
    this.#server = tls.createServer({
      ...this.#serverOptions(settings),
      ALPNProtocols: [...deps.protocols],
      handshakeTimeout: deps.handshakeTimeoutMs,
    })
    // Node closes a connection whose certificate OpenSSL has rejected, but `#onHandshake` must
    // decide that. The option `rejectUnauthorized` has to stay, because it also causes the alert
    // for a missing certificate. Only this event has the socket before the handshake ends.
    this.#server.on('keylog', (_line, socket) => Reflect.set(socket, '_rejectUnauthorized', false))
    this.#server.on('secureConnection', (socket) => this.#onHandshake(socket))
    this.#server.on('tlsClientError', (error, socket) => {
      deps.onRejected(socket, rejectionReason(error, socket))
      socket.destroy()
    })
  }

  /**
   * Starts the handshake. Bytes that were already read from the socket must have been pushed back
   * with `unshift()`.
   */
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
    const isUnverified = this.#activeSettings.requireClientCert === true && !socket.authorized
    // Node returns the issuers only from the first call of this method.
    const certificate = isUnverified || refusal ? socket.getPeerX509Certificate() : undefined
    const reason = isUnverified ? this.#verifyAgain(socket, certificate) : weakChainText(socket)
    if (reason !== undefined) this.#reject(socket, reason)
    else if (refusal === undefined) this.#deps.onOpen(socket)
    else void this.#checkClient(socket, certificate, refusal)
  }

  /** Returns the reason to reject a client that OpenSSL has not verified, or else authorizes it. */
  #verifyAgain(socket: TLSSocket, certificate: X509Certificate | undefined): string | undefined {
    const code = String(socket.authorizationError)
    if (code !== 'INVALID_PURPOSE' || certificate === undefined) return verifyFailureText(code)
    try {
      const trusted = parseCertificates(String(this.#activeSettings.ca))
      const problem = findChainProblem(certificate, { trusted, nowMs: systemClock.wall() })
      if (problem !== undefined) return verifyFailurePrefix + problem
    } catch (error) {
      return `${verifyFailurePrefix}is malformed: ${errorMessage(error)}`
    }
    socket.authorized = true
    return undefined
  }

  #reject(socket: TLSSocket, reason: string): void {
    this.#deps.onRejected(socket, reason)
    socket.destroy()
  }

  async #checkClient(
    socket: tls.TLSSocket,
    certificate: X509Certificate | undefined,
    refusal: NonNullable<ServerTls['refusal']>,
  ): Promise<void> {
    // Until the socket has been handed over, its errors are irrelevant, but they must not go
    // unhandled.
    socket.on('error', ignore)
    const reason = await refusal({ certificate, address: socket.remoteAddress ?? '' })
    if (socket.destroyed) return
    if (reason === undefined) this.#deps.onOpen(socket)
    else this.#reject(socket, reason)
  }

  /**
   * Returns the options for Node's TLS server. Session tickets are disabled if clients are checked,
   * because a resumed session skips the certificate exchange, and the client would be checked by
   * its leaf certificate alone, without the chain.
   */
  #serverOptions(settings: ServerTls): tls.TlsOptions {
    const options = serverTlsOptions(settings)
    if (this.#tls.refusal === undefined && !settings.requireClientCert) return options
    return { ...options, secureOptions: constants.SSL_OP_NO_TICKET }
  }
}

function ignore(): void {}

function weakChainText(socket: TLSSocket): string | undefined {
  const error = socket.authorized ? findWeakness?.(socket.getPeerCertificate(true)) : undefined
  return error && `${verifyFailurePrefix}is invalid: ${error.message}`
}

/**
 * Returns the fields of the log line 'rejected connection on ...': the client's address, the server
 * name that it requested (with TLS only) and the error. They use etcd's wording, which is what
 * users search for.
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

/**
 * Makes Node cache the remote address. It must be called while the socket is connected, so that the
 * address is still available after it closes.
 */
export function cacheRemoteAddress(socket: Socket): void {
  void socket.remoteAddress
}

/**
 * Returns the TCP socket underneath a TLS socket. After a failed handshake only that socket has the
 * remote address, and Node has no public API to get it.
 */
function underlyingSocket(socket: TLSSocket): Socket {
  const parent: unknown = Reflect.get(socket, '_parent')
  return parent instanceof Socket ? parent : socket
}

/**
 * Translates OpenSSL's error code for a failed handshake to Go's message. If the client's
 * certificate failed verification, Node just closes the connection, and only the socket records the
 * reason.
 */
function rejectionReason(error: Error & { code?: string }, socket: TLSSocket): string {
  const alert = parseTlsAlert(error)
  if (alert !== undefined) return alertText(alert)
  const { authorizationError } = socket
  if (authorizationError) return verifyFailureText(String(authorizationError))
  return reasonsByErrorCode[error.code ?? ''] ?? error.message
}

const verifyFailureText = (code: string): string =>
  reasonsByErrorCode[code] ?? `${verifyFailurePrefix}is invalid: ${code}`

const notTlsText = 'tls: first record does not look like a TLS handshake'
const verifyFailurePrefix = 'tls: failed to verify client certificate: x509: certificate '
const unknownAuthorityText = verifyFailurePrefix + chainProblems.unknownAuthority
const expiredText = verifyFailurePrefix + chainProblems.expired

const reasonsByErrorCode: Readonly<Record<string, string>> = {
  ERR_SSL_HTTP_REQUEST: notTlsText,
  ERR_SSL_WRONG_VERSION_NUMBER: notTlsText,
  ERR_SSL_PACKET_LENGTH_TOO_LONG: notTlsText,
  ERR_SSL_PEER_DID_NOT_RETURN_A_CERTIFICATE: "tls: client didn't provide a certificate",
  ERR_SSL_UNSUPPORTED_PROTOCOL: 'tls: client offered only unsupported versions',
  ERR_TLS_HANDSHAKE_TIMEOUT: 'i/o timeout',
  ECONNRESET: 'EOF',
  DEPTH_ZERO_SELF_SIGNED_CERT: unknownAuthorityText,
  SELF_SIGNED_CERT_IN_CHAIN: unknownAuthorityText,
  UNABLE_TO_GET_ISSUER_CERT: unknownAuthorityText,
  UNABLE_TO_GET_ISSUER_CERT_LOCALLY: unknownAuthorityText,
  UNABLE_TO_VERIFY_LEAF_SIGNATURE: unknownAuthorityText,
  INVALID_PURPOSE: verifyFailurePrefix + chainProblems.wrongPurpose,
  // BoringSSL ends the handshake itself.
  ERR_SSL_KEY_USAGE_BIT_INCORRECT:
    `${verifyFailurePrefix}lacks the key usage digitalSignature, ` +
    'which the single executable requires',
  UNSPECIFIED: `${verifyFailurePrefix}has a weak key or signature, or violates a CA's constraint`,
  CERT_HAS_EXPIRED: expiredText,
  CERT_NOT_YET_VALID: expiredText,
}
