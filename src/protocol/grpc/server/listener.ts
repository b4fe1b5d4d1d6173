// `Listener` accepts connections on one address and dispatches them by protocol. With TLS, the
// protocol is negotiated by ALPN. For plaintext connections, and for TLS clients without ALPN, it
// is detected from the first bytes. Those bytes also distinguish TLS from plaintext on a port that
// allows both. A connection that uses neither HTTP/1.1 nor HTTP/2 is logged and closed.
//
// A server binds its ports before it reads its data, so a listener is open before it has handlers.

import assert from 'node:assert'
import { stat, unlink } from 'node:fs/promises'
import net, { connect, type Server } from 'node:net'
import tls from 'node:tls'
import type { Log } from '../../../platform/log.js'
import { hasErrorCode } from '../../../platform/operating-error.js'
import type { Clock } from '../../../platform/time/clock.js'
import type { Address, ServerTls } from '../address.js'
import { connectionPreface } from '../h2/frame-splitter.js'
import { cacheRemoteAddress, rejectionLogFields, TlsAcceptor } from '../tls/tls-acceptor.js'
import { type ConnectionLimiter, connectionLimiter } from './connection-limiter.js'

/** How long a client may take to send enough bytes to identify its protocol. */
const detectionTimeoutMs = 120_000

/** How long a TLS handshake may take, as in etcd. */
const handshakeTimeoutMs = 10_000

/** The idle time after which TCP checks that an HTTP/1.1 client still exists, as in etcd. */
const tcpKeepAliveMs = 30_000

/** An address to listen on, with its TLS settings. */
export type ListenTarget = Address & {
  readonly tls?: ServerTls
  /** Whether a TLS port also accepts plaintext connections. */
  readonly allowsPlaintext?: boolean
}

interface ListenerOptions {
  readonly clock: Clock
  readonly log: Log
  readonly servesHttp2?: boolean
  /**
   * Whether this port serves other cluster members, which can still connect when the limit for
   * clients has been reached.
   */
  readonly isForMembers?: boolean
  /** The connection limiter. The default is the process-wide one. */
  readonly limiter?: ConnectionLimiter
}

export interface ConnectionHandlers {
  /** Returns whether there is memory for another connection. By default, there always is. */
  readonly hasMemory?: (() => boolean) | undefined
  /** Receives an HTTP/2 connection. A listener with `servesHttp2` needs it. */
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
  #handlers: ConnectionHandlers | undefined
  #port = 0

  /** Binds the address. Clients that connect before `serve` is called wait for it. */
  static async open(target: ListenTarget, options: ListenerOptions): Promise<Listener> {
    const listener = new Listener(target, options)
    listener.#port = await openPort(listener.#server, target)
    listener.#server.on('error', (error) => listener.#logDebug('cannot accept a connection', error))
    return listener
  }

  private constructor(
    { tls: tlsSettings, allowsPlaintext = false }: ListenTarget,
    options: ListenerOptions,
  ) {
    this.#options = options
    this.#tlsAcceptor = tlsSettings && this.#createTlsAcceptor(tlsSettings)
    this.#allowsPlaintext = allowsPlaintext
    // Do not read from a socket while its certificate is being loaded, because reading an early EOF
    // would close the connection.
    const pauseOnConnect = tlsSettings !== undefined && !allowsPlaintext
    this.#server = net.createServer({ noDelay: true, pauseOnConnect }, (socket) => {
      if (!this.#admit(socket)) return
      this.#track(socket)
      if (this.#handlers !== undefined) this.#beginServing(socket)
      // New members query each other before they serve, so each would wait for the others.
      else if (options.isForMembers) socket.destroy()
    })
  }

  /** The bound port, or 0 for a Unix socket. */
  get port(): number {
    return this.#port
  }

  /** Passes the waiting connections, and all later ones, to `handlers`. */
  serve(handlers: ConnectionHandlers): void {
    this.#handlers = handlers
    for (const socket of this.#sockets) if (!socket.destroyed) this.#beginServing(socket)
  }

  /** Stops accepting connections, and closes those whose protocol is not yet known. */
  stop(): void {
    if (this.#server.listening) this.#server.close()
    if (this.#handlers === undefined) this.destroyConnections()
    for (const socket of this.#undetectedSockets) socket.destroy()
  }

  /** The number of open connections. */
  get openCount(): number {
    return this.#sockets.size
  }

  /** Stops the port and its connections from keeping the process alive. */
  unref(): void {
    this.#isUnref = true
    this.#server.unref()
    for (const socket of this.#sockets) socket.unref()
  }

  /** Resolves when every connection has closed. */
  allClosed(): Promise<void> {
    if (this.#sockets.size === 0) return Promise.resolve()
    return new Promise((resolve) => {
      this.#onAllClosed = resolve
    })
  }

  destroyConnections(): void {
    for (const socket of this.#sockets) socket.destroy()
  }

  #beginServing(socket: net.Socket): void {
    if (this.#tlsAcceptor === undefined || this.#allowsPlaintext) this.#detectAndDispatch(socket)
    else this.#tlsAcceptor.accept(socket)
  }

  #createTlsAcceptor(tlsSettings: ServerTls): TlsAcceptor {
    return new TlsAcceptor(tlsSettings, {
      protocols: this.#options.servesHttp2 ? ['h2', 'http/1.1'] : ['http/1.1'],
      handshakeTimeoutMs,
      onOpen: (socket) => {
        if (socket.alpnProtocol === 'h2') this.#dispatch(socket, 'http2')
        else if (socket.alpnProtocol === 'http/1.1') this.#dispatch(socket, 'http1')
        else this.#detectAndDispatch(socket)
      },
      onRejected: (socket, reason) => this.#logRejection(socket, reason),
    })
  }

  /**
   * Checks the connection limit, and destroys the socket if it is exceeded. The warning is logged
   * only once until a connection is admitted again.
   */
  #admit(socket: net.Socket): boolean {
    const { limiter = connectionLimiter, isForMembers: isMember = false, log } = this.#options
    const hasMemory = this.#handlers?.hasMemory?.() ?? true
    if (hasMemory && limiter.tryAdmit(socket, { isMember })) {
      this.#isAtLimit = false
      return true
    }
    const cause = hasMemory ? 'the open file limit is almost reached' : 'memory is almost full'
    if (!this.#isAtLimit) log.warn(`refusing connections: ${cause}`)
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

  /** Reads until the protocol is known, then pushes the bytes back and dispatches the socket. */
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
      // Wait for the whole HTTP/2 preface, so that the timeout also applies to a client that sends
      // only part of it.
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
    assert(this.#handlers !== undefined, 'a connection is read only after serve()')
    const { onHttp1, onHttp2 } = this.#handlers
    const isPlaintext = !(socket instanceof tls.TLSSocket)
    if (protocol === 'http1') onHttp1(socket.setKeepAlive(true, tcpKeepAliveMs))
    else if (protocol === 'http2' && onHttp2 !== undefined) onHttp2(socket)
    else if (protocol === 'tls' && isPlaintext && this.#tlsAcceptor !== undefined)
      this.#tlsAcceptor.accept(socket)
    else {
      const reason =
        protocol === 'tls' ? 'client attempted TLS on a port without TLS' : 'unknown protocol'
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

/**
 * Destroys the socket if the client half-closes it before its protocol is known, because no more
 * data can arrive.
 */
function destroyOnEnd(socket: net.Socket): void {
  if (socket.readableEnded) socket.destroy()
  else socket.once('end', () => socket.destroy())
}

function ignore(): void {}

type Protocol = 'http2' | 'http1' | 'tls' | 'unknown'

/**
 * Detects the protocol from the first bytes of a connection. HTTP/2 starts with a fixed preface
 * (PRI * HTTP/2.0 ...), HTTP/1.1 with an uppercase method other than PRI, and TLS with a handshake
 * record (the byte 0x16). Returns undefined if more bytes are needed; three are always enough.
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

/**
 * Makes `server` listen, replacing a stale Unix socket file if necessary. Returns the bound port,
 * or 0 for a Unix socket. Throws the system error if binding fails.
 */
export async function openPort(server: Server, listenAddress: Address): Promise<number> {
  try {
    return await listen(server, listenAddress)
  } catch (error) {
    const isInUse = hasErrorCode(error, 'EADDRINUSE')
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

/**
 * Returns whether `path` is a socket file on which nothing listens, such as a killed server leaves
 * behind.
 */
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
