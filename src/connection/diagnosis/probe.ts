// This module identifies the service on a port that failed as an endpoint, by sending a few bytes
// that many servers respond to and by attempting a TLS handshake. Ports that work are never probed.
import type { X509Certificate } from 'node:crypto'
import net from 'node:net'
import tls from 'node:tls'
import type { Clock } from '../../platform/time/clock.js'
import type { Address, TlsOptions } from '../../protocol/grpc/client/channel.js'
import { type Route, socketOptions } from '../../protocol/grpc/client/dial.js'

/**
 * The timeout of a probe. Servers that respond at all do so immediately, so it only has to cover
 * the network latency.
 */
const probeTimeoutMs = 1000

/**
 * Limits how much of a reply is read, counting each chunk as 1 KiB. That is enough to recognize any
 * protocol.
 */
const maxReplyBytes = 4096

export interface ProbeDeps extends Route {
  readonly clock: Clock
}

export interface DiagnoseDeps extends ProbeDeps {
  /** Undefined for a plaintext connection. */
  readonly tls: TlsOptions | undefined
}

/** The HTTP/2 connection preface and an empty SETTINGS frame (RFC 9113 §3.4). */
export const http2Hello = Buffer.concat([
  Buffer.from('PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n'),
  Buffer.from([0, 0, 0, 4, 0, 0, 0, 0, 0]),
])

/** The type of the SETTINGS frame, which an HTTP/2 server sends first. */
const settingsFrameType = 4

/** Returns whether a reply to `http2Hello` is HTTP/2. Byte 3 of a frame is its type. */
export const isHttp2Reply = (reply: Buffer | undefined): boolean => reply?.[3] === settingsFrameType

/** Sends `hello` and returns the first bytes of the reply, or an empty buffer if there is none. */
export function probeReply(
  address: Address,
  hello: string | Buffer,
  { clock, ...route }: ProbeDeps,
): Promise<Buffer> {
  return new Promise((resolve) => {
    const chunks: Buffer[] = []
    const socket = route.tunnel?.(address) ?? net.connect(socketOptions(address, route))
    const finish = (): void => {
      timer.cancel()
      socket.destroy()
      resolve(Buffer.concat(chunks))
    }
    const timer = clock.after(probeTimeoutMs, finish)
    timer.hold?.()
    socket.once('connect', () => socket.write(hello))
    socket.on('data', (chunk: Buffer) => {
      chunks.push(chunk)
      // The first chunk is normally enough. Wait for more only while an HTTP response has delivered
      // just its headers.
      if (!hasOnlyHeaders(chunks) || chunks.length > maxReplyBytes / 1024) finish()
    })
    socket.on('error', finish)
    socket.on('close', finish)
  })
}

/**
 * Returns whether only HTTP headers have arrived so far. The body is needed to read the version.
 */
const hasOnlyHeaders = (chunks: readonly Buffer[]): boolean =>
  /^HTTP\/1[\s\S]*\r\n\r\n$/.test(Buffer.concat(chunks).toString('latin1'))

export interface TlsProbeResult {
  /** False if the service on the port does not use TLS. */
  readonly isTls: boolean
  /** The server's certificate, linked to any issuer certificates that it sent. */
  readonly certificate: X509Certificate | undefined
  /** False if the server rejected the client for its certificate, or for having none. */
  readonly acceptsClient: boolean
  /** Whether the server replied to the HTTP/2 preface as an HTTP/2 server does. */
  readonly speaksHttp2: boolean
}

interface TlsProbeOptions extends ProbeDeps {
  readonly serverName?: string | undefined
  /** Presents this client certificate, and therefore verifies the server as a real dial does. */
  readonly client?: TlsOptions
}

/**
 * Attempts a TLS handshake. By default it accepts any server certificate and presents no client
 * certificate.
 */
export function probeTls(
  address: Address,
  { clock, serverName, client, ...route }: TlsProbeOptions,
): Promise<TlsProbeResult> {
  return new Promise((resolve) => {
    let certificate: X509Certificate | undefined
    const name = serverName ?? ('path' in address ? 'localhost' : address.host)
    const socket = tls.connect({
      ...socketOptions(address, route),
      ...(route.tunnel && { socket: route.tunnel(address) }),
      ...(client && { ca: client.ca, cert: client.cert, key: client.key }),
      rejectUnauthorized: client !== undefined && client.insecureSkipVerify !== true,
      ALPNProtocols: ['h2'],
      ...(net.isIP(name) === 0 && { servername: name }),
    })
    const finish = (isTls: boolean, acceptsClient: boolean, reply?: Buffer): void => {
      timer.cancel()
      socket.destroy()
      resolve({ isTls, certificate, acceptsClient, speaksHttp2: isHttp2Reply(reply) })
    }
    const timer = clock.after(probeTimeoutMs, () => finish(certificate !== undefined, true))
    timer.hold?.()
    socket.once('secureConnect', () => {
      certificate = socket.getPeerX509Certificate()
      socket.write(http2Hello)
    })
    // Any data in reply means that the server has accepted the client.
    socket.once('data', (reply: Buffer) => finish(true, true, reply))
    // A server that runs on Node rejects a certificate by closing the connection without an alert.
    const finishWithoutAlert = (): void =>
      finish(certificate !== undefined, client === undefined || certificate === undefined)
    socket.on('error', (error: NodeJS.ErrnoException) => {
      if (/_ALERT_/.test(error.code ?? '')) finish(true, false)
      else finishWithoutAlert()
    })
    socket.on('close', finishWithoutAlert)
  })
}
