// probe.ts: asks a port that is no good as an endpoint what it is: by a few bytes that many servers
// answer, and by a TLS handshake. Nothing is asked of a port that works.
import type { X509Certificate } from 'node:crypto'
import net, { type LookupFunction } from 'node:net'
import tls from 'node:tls'
import type { Clock } from '../../platform/clock.js'
import type { Address } from '../../protocol/grpc/client/channel.js'

/** Servers that say anything do so at once; this is for the way to them. */
const probeTimeoutMs = 1000

/** More than any first words that are looked at. */
const maxReplyBytes = 4096

export interface ProbeDeps {
  readonly clock: Clock
  readonly lookup?: LookupFunction | undefined
}

/** The preface of HTTP/2 and empty SETTINGS (RFC 9113 §3.4). */
export const http2Hello = Buffer.concat([
  Buffer.from('PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n'),
  Buffer.from([0, 0, 0, 4, 0, 0, 0, 0, 0]),
])

/** What a server says to a hello: all until it hangs up or pauses; empty when it says nothing. */
export function probeReply(
  address: Address,
  hello: string | Buffer,
  { clock, lookup }: ProbeDeps,
): Promise<Buffer> {
  return new Promise((resolve) => {
    const chunks: Buffer[] = []
    const socket = net.connect(socketOptions(address, lookup))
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
      // An answer of HTTP has its first line and its headers in the first piece.
      if (!hasOnlyHeaders(chunks) || chunks.length > maxReplyBytes / 1024) finish()
    })
    socket.on('error', finish)
    socket.on('close', finish)
  })
}

/** Headers whose body is still to come: who asks for the version wants to read it. */
const hasOnlyHeaders = (chunks: readonly Buffer[]): boolean =>
  /^HTTP\/1[\s\S]*\r\n\r\n$/.test(Buffer.concat(chunks).toString('latin1'))

export interface TlsProbeResult {
  /** False: whatever listens there, it is not TLS. */
  readonly isTls: boolean
  /** The server's, and those above it that it sent, itself first. */
  readonly certificate: X509Certificate | undefined
  /** False: it said that it does not take a client without a certificate. */
  readonly allowsAnonymous: boolean
}

/** Takes any certificate, and shows none. */
export function probeTls(
  address: Address,
  { clock, lookup, serverName }: ProbeDeps & { serverName?: string | undefined },
): Promise<TlsProbeResult> {
  return new Promise((resolve) => {
    let certificate: X509Certificate | undefined
    const name = serverName ?? ('path' in address ? 'localhost' : address.host)
    const socket = tls.connect({
      ...socketOptions(address, lookup),
      rejectUnauthorized: false,
      ALPNProtocols: ['h2'],
      ...(net.isIP(name) === 0 && { servername: name }),
    })
    const finish = (isTls: boolean, allowsAnonymous: boolean): void => {
      timer.cancel()
      socket.destroy()
      resolve({ isTls, certificate, allowsAnonymous })
    }
    const timer = clock.after(probeTimeoutMs, () => finish(certificate !== undefined, true))
    timer.hold?.()
    socket.once('secureConnect', () => {
      certificate = socket.getPeerX509Certificate()
      socket.write(http2Hello)
    })
    // A word in answer means that it has accepted the client.
    socket.once('data', () => finish(true, true))
    socket.on('error', (error: NodeJS.ErrnoException) => {
      const isAlert = /_ALERT_/.test(error.code ?? '')
      finish(isAlert || certificate !== undefined, !isAlert)
    })
    socket.on('close', () => finish(certificate !== undefined, true))
  })
}

function socketOptions(address: Address, lookup: LookupFunction | undefined) {
  if ('path' in address) return { path: address.path }
  const { host, port } = address
  return { host, port, ...(lookup !== undefined && { lookup }) }
}
