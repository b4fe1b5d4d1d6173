// listener.ts: accepts connections on one address and sorts them by what the client speaks. Under
// TLS the handshake (ALPN) decides; in plain text, and for TLS clients that negotiate nothing, the
// first bytes do. They also tell TLS from plain text where both may come to one port. What speaks
// neither HTTP is logged and closed.

import { stat, unlink } from 'node:fs/promises'
import net, { connect, type Server } from 'node:net'
import tls from 'node:tls'
import type { Clock } from '../../../platform/clock.js'
import type { Log } from '../../../platform/log.js'
import type { Address, ServerTls } from '../address.js'
import { connectionPreface } from '../h2/frame-splitter.js'
import { cacheRemoteAddress, rejectionLogFields, TlsAcceptor } from '../tls/tls-acceptor.js'
import { type ConnectionLimiter, connectionLimiter } from './connection-limiter.js'

/** A client that says nothing, or not enough, is not kept unsorted for longer than this. */
const detectionTimeoutMs = 120_000

export type ListenTarget = Address & {
  readonly tls?: ServerTls
  /** Clients without TLS may come, too. */
  readonly allowsPlaintext?: boolean
}

export interface ListenerOptions {
  readonly clock: Clock
  readonly log: Log
  /** Of accepted connections. Default: small writes go out at once. */
  readonly socket?: net.ServerOpts
  /** Other members come here, and find room when clients do not. */
  readonly isForMembers?: boolean
  /** Default: that of the process. */
  readonly limiter?: ConnectionLimiter
  /** Absent: HTTP/2 is not spoken here. */
  onHttp2?(socket: net.Socket): void
  onHttp1(socket: net.Socket): void
}

export class Listener {
  readonly #options: ListenerOptions
  readonly #server: net.Server
  readonly #tlsAcceptor: TlsAcceptor | undefined
  readonly #allowsPlaintext: boolean
  readonly #sockets = new Set<net.Socket>()
  readonly #undetectedSockets = new Set<net.Socket>()
  #onAllClosed: (() => void) | undefined
  #isUnref = false
  #isAtLimit = false

  constructor(
    { tls: tlsSettings, allowsPlaintext = false }: ListenTarget,
    options: ListenerOptions,
  ) {
    this.#options = options
    this.#tlsAcceptor = tlsSettings && this.#newTlsAcceptor(tlsSettings)
    this.#allowsPlaintext = allowsPlaintext
    // What waits for a certificate is not read before: its end would be taken for the connection's.
    const pauseOnConnect = tlsSettings !== undefined && !allowsPlaintext
    const serverOptions = { noDelay: true, pauseOnConnect, ...options.socket }
    this.#server = net.createServer(serverOptions, (socket) => {
      if (!this.#admit(socket)) return
      this.#track(socket)
      if (this.#tlsAcceptor === undefined || this.#allowsPlaintext) this.#detectAndDispatch(socket)
      else this.#tlsAcceptor.accept(socket)
    })
  }

  /** The port taken; 0 for a unix socket. */
  async open(listenAddress: ListenTarget): Promise<number> {
    const port = await openPort(this.#server, listenAddress)
    this.#server.on('error', (error) => this.#logDebug('cannot accept a connection', error))
    return port
  }

  /** Takes no new connections; those that said nothing yet are closed. */
  stop(): void {
    this.#server.close()
    for (const socket of this.#undetectedSockets) socket.destroy()
  }

  get openCount(): number {
    return this.#sockets.size
  }

  /** Neither the port nor a connection keeps the process alive from now on. */
  unref(): void {
    this.#isUnref = true
    this.#server.unref()
    for (const socket of this.#sockets) socket.unref()
  }

  /** Resolves when every connection is closed. */
  allClosed(): Promise<void> {
    if (this.#sockets.size === 0) return Promise.resolve()
    return new Promise((resolve) => {
      this.#onAllClosed = resolve
    })
  }

  destroyConnections(): void {
    for (const socket of this.#sockets) socket.destroy()
  }

  #newTlsAcceptor(tlsSettings: ServerTls): TlsAcceptor {
    return new TlsAcceptor(tlsSettings, {
      protocols: this.#options.onHttp2 === undefined ? ['http/1.1'] : ['h2', 'http/1.1'],
      onOpen: (socket) => {
        if (socket.alpnProtocol === 'h2') this.#dispatch(socket, 'http2')
        else if (socket.alpnProtocol === 'http/1.1') this.#dispatch(socket, 'http1')
        else this.#detectAndDispatch(socket)
      },
      onRejected: (socket, reason) => this.#logRejection(socket, reason),
    })
  }

  /** Says once why it refuses, until there is room again. */
  #admit(socket: net.Socket): boolean {
    const { limiter = connectionLimiter, isForMembers: isMember = false, log } = this.#options
    if (limiter.tryAdmit(socket, { isMember })) {
      this.#isAtLimit = false
      return true
    }
    if (!this.#isAtLimit) log.warn('refusing connections: the limit of open files is near')
    this.#isAtLimit = true
    socket.destroy()
    return false
  }

  #track(socket: net.Socket): void {
    this.#sockets.add(socket)
    cacheRemoteAddress(socket)
    if (this.#isUnref) socket.unref()
    socket.on('error', (error) => this.#logDebug('connection failed', error))
    socket.once('close', () => {
      this.#sockets.delete(socket)
      if (this.#sockets.size === 0) this.#onAllClosed?.()
    })
  }

  /** Reads until it is known who is to have the connection, and hands it over unread. */
  #detectAndDispatch(socket: net.Socket): void {
    this.#undetectedSockets.add(socket)
    socket.on('error', ignore)
    let buffered: Buffer = Buffer.alloc(0)
    const finish = (protocol?: Protocol) => {
      timeout.cancel()
      this.#undetectedSockets.delete(socket)
      socket.off('readable', onReadable)
      socket.off('close', onClose)
      if (protocol === undefined) return
      socket.unshift(buffered)
      this.#dispatch(socket, protocol)
    }
    const tryDetect = (isTimedOut = false) => {
      const protocol = detectProtocol(buffered)
      // Who begins to greet in HTTP/2 has no more time to say so than others.
      if (
        protocol !== undefined &&
        (protocol !== 'http2' || buffered.length >= connectionPreface.length)
      ) {
        finish(protocol)
      } else if (isTimedOut) socket.destroy()
    }
    const timeout = this.#options.clock.after(detectionTimeoutMs, () => tryDetect(true))
    const onClose = () => finish()
    const onReadable = () => {
      const chunk: Buffer | null = socket.read()
      if (chunk === null) {
        if (socket.readableEnded || socket.readableLength === 0) destroyOnEnd(socket)
        return
      }
      buffered = buffered.length === 0 ? Buffer.from(chunk) : Buffer.concat([buffered, chunk])
      tryDetect()
    }
    socket.on('readable', onReadable)
    socket.once('close', onClose)
  }

  #dispatch(socket: net.Socket, protocol: Protocol): void {
    const { onHttp1, onHttp2 } = this.#options
    const isPlaintext = !(socket instanceof tls.TLSSocket)
    if (protocol === 'http1') onHttp1(socket)
    else if (protocol === 'http2' && onHttp2 !== undefined) onHttp2(socket)
    else if (protocol === 'tls' && isPlaintext && this.#tlsAcceptor !== undefined)
      this.#tlsAcceptor.accept(socket)
    else {
      const reason = protocol === 'tls' ? 'client speaks TLS to a plain port' : 'unknown protocol'
      this.#logRejection(socket, reason)
      socket.destroy()
    }
  }

  #logRejection(socket: net.Socket, error: string): void {
    const { log, isForMembers = false } = this.#options
    const endpoint = isForMembers ? 'peer endpoint' : 'client endpoint'
    log.warn(`rejected connection on ${endpoint}`, rejectionLogFields(socket, error))
  }

  #logDebug(message: string, error: Error): void {
    this.#options.log.debug(message, { error: error.message })
  }
}

/** A client that half-closed before it said what it speaks will not say more. */
function destroyOnEnd(socket: net.Socket): void {
  if (socket.readableEnded) socket.destroy()
  else socket.once('end', () => socket.destroy())
}

function ignore(): void {}

type Protocol = 'http2' | 'http1' | 'tls' | 'unknown'

/**
 * Tells from the first bytes of a connection what the client speaks. HTTP/2 opens with a fixed
 * preface (PRI * HTTP/2.0 ...), HTTP/1.1 with a method in capitals, TLS with a handshake record
 * (0x16 0x03); PRI is no method of HTTP/1.1. Undefined: more bytes are needed. Three are always
 * enough.
 */
export function detectProtocol(bytes: Uint8Array): Protocol | undefined {
  const [first, second, third] = bytes
  if (first === undefined) return undefined
  if (first === 0x16) return 'tls'
  if (!isUppercase(first)) return 'unknown'
  if (second === undefined || third === undefined) return undefined
  const isPreface = first === 0x50 && second === 0x52 && third === 0x49
  if (isPreface) return 'http2'
  return isUppercase(second) && isUppercase(third) ? 'http1' : 'unknown'
}

function isUppercase(byte: number): boolean {
  return byte >= 0x41 && byte <= 0x5a
}

/** @returns the port taken; 0 for a unix socket. @throws what the system has against it */
export async function openPort(server: Server, listenAddress: Address): Promise<number> {
  try {
    return await listen(server, listenAddress)
  } catch (error) {
    const isInUse = (error as NodeJS.ErrnoException).code === 'EADDRINUSE'
    if (!isInUse || !('path' in listenAddress) || !(await isStaleSocket(listenAddress.path)))
      throw error
    await unlink(listenAddress.path)
    return listen(server, listenAddress)
  }
}

function listen(server: Server, listenAddress: Address): Promise<number> {
  const listenOptions =
    'path' in listenAddress
      ? { path: listenAddress.path }
      : { host: listenAddress.host, port: listenAddress.port }
  return new Promise((resolve, reject) => {
    server.once('error', reject)
    server.listen(listenOptions, () => {
      server.off('error', reject)
      const address = server.address()
      resolve(address === null || typeof address === 'string' ? 0 : address.port)
    })
  })
}

/** A killed server leaves the file of its socket behind; nobody answers there. */
async function isStaleSocket(path: string): Promise<boolean> {
  if (!(await stat(path)).isSocket()) return false
  return new Promise((resolve) => {
    const socket = connect(path)
    socket.once('connect', () => {
      socket.destroy()
      resolve(false)
    })
    socket.once('error', (error: NodeJS.ErrnoException) => resolve(error.code === 'ECONNREFUSED'))
  })
}
