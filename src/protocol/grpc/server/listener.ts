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
import { preface } from '../h2/frame-splitter.js'
import { rejection, rememberAddress, TlsDoor } from '../tls/tls-door.js'
import { type ConnectionRoom, connectionRoom } from './connection-room.js'

/** A client that says nothing, or not enough, is not kept unsorted for longer than this. */
const silenceMs = 120_000

export type ListenAt = Address & {
  readonly tls?: ServerTls
  /** Clients without TLS may come, too. */
  readonly isPlainToo?: boolean
}

export interface ListenerOptions {
  readonly clock: Clock
  readonly log: Log
  /** Of accepted connections. Default: small writes go out at once. */
  readonly socket?: net.ServerOpts
  /** Other members come here, and find room when clients do not. */
  readonly isForMembers?: boolean
  /** Default: that of the process. */
  readonly room?: ConnectionRoom
  /** Absent: HTTP/2 is not spoken here. */
  onHttp2?(socket: net.Socket): void
  onHttp1(socket: net.Socket): void
}

export class Listener {
  readonly #options: ListenerOptions
  readonly #server: net.Server
  readonly #door: TlsDoor | undefined
  readonly #isPlainToo: boolean
  readonly #sockets = new Set<net.Socket>()
  readonly #unsorted = new Set<net.Socket>()
  #whenEmpty: (() => void) | undefined
  #isUnref = false
  #isFull = false

  constructor({ tls: material, isPlainToo = false }: ListenAt, options: ListenerOptions) {
    this.#options = options
    this.#door = material && this.#newDoor(material)
    this.#isPlainToo = isPlainToo
    // What waits for a certificate is not read before: its end would be taken for the connection's.
    const pauseOnConnect = material !== undefined && !isPlainToo
    const settings = { noDelay: true, pauseOnConnect, ...options.socket }
    this.#server = net.createServer(settings, (socket) => {
      if (!this.#hasRoom(socket)) return
      this.#track(socket)
      if (this.#door === undefined || this.#isPlainToo) this.#sort(socket)
      else this.#door.enter(socket)
    })
  }

  /** The port taken; 0 for a unix socket. */
  async open(at: ListenAt): Promise<number> {
    const port = await openPort(this.#server, at)
    this.#server.on('error', (error) => this.#note('cannot accept a connection', error))
    return port
  }

  /** Takes no new connections; those that said nothing yet are closed. */
  stop(): void {
    this.#server.close()
    for (const socket of this.#unsorted) socket.destroy()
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
  empty(): Promise<void> {
    if (this.#sockets.size === 0) return Promise.resolve()
    return new Promise((resolve) => {
      this.#whenEmpty = resolve
    })
  }

  cut(): void {
    for (const socket of this.#sockets) socket.destroy()
  }

  #newDoor(material: ServerTls): TlsDoor {
    return new TlsDoor(material, {
      protocols: this.#options.onHttp2 === undefined ? ['http/1.1'] : ['h2', 'http/1.1'],
      onOpen: (socket) => {
        if (socket.alpnProtocol === 'h2') this.#dispatch(socket, 'http2')
        else if (socket.alpnProtocol === 'http/1.1') this.#dispatch(socket, 'http1')
        else this.#sort(socket)
      },
      onRefused: (socket, reason) => this.#reject(socket, reason),
    })
  }

  /** Says once why it refuses, until there is room again. */
  #hasRoom(socket: net.Socket): boolean {
    const { room = connectionRoom, isForMembers: isMember = false, log } = this.#options
    if (room.take(socket, { isMember })) {
      this.#isFull = false
      return true
    }
    if (!this.#isFull) log.warn('refusing connections: the limit of open files is near')
    this.#isFull = true
    socket.destroy()
    return false
  }

  #track(socket: net.Socket): void {
    this.#sockets.add(socket)
    rememberAddress(socket)
    if (this.#isUnref) socket.unref()
    socket.on('error', (error) => this.#note('connection failed', error))
    socket.once('close', () => {
      this.#sockets.delete(socket)
      if (this.#sockets.size === 0) this.#whenEmpty?.()
    })
  }

  /** Reads until it is known who is to have the connection, and hands it over unread. */
  #sort(socket: net.Socket): void {
    this.#unsorted.add(socket)
    socket.on('error', ignore)
    let held: Buffer = Buffer.alloc(0)
    const settle = (protocol?: Protocol) => {
      limit.cancel()
      this.#unsorted.delete(socket)
      socket.off('readable', read)
      socket.off('close', close)
      if (protocol === undefined) return
      socket.unshift(held)
      this.#dispatch(socket, protocol)
    }
    const judge = (isOver = false) => {
      const protocol = protocolOf(held)
      // Who begins to greet in HTTP/2 has no more time to say so than others.
      if (protocol !== undefined && (protocol !== 'http2' || held.length >= preface.length)) {
        settle(protocol)
      } else if (isOver) socket.destroy()
    }
    const limit = this.#options.clock.after(silenceMs, () => judge(true))
    const close = () => settle()
    const read = () => {
      const piece: Buffer | null = socket.read()
      if (piece === null) {
        if (socket.readableEnded || socket.readableLength === 0) endIfOver(socket)
        return
      }
      held = held.length === 0 ? Buffer.from(piece) : Buffer.concat([held, piece])
      judge()
    }
    socket.on('readable', read)
    socket.once('close', close)
  }

  #dispatch(socket: net.Socket, protocol: Protocol): void {
    const { onHttp1, onHttp2 } = this.#options
    const isPlain = !(socket instanceof tls.TLSSocket)
    if (protocol === 'http1') onHttp1(socket)
    else if (protocol === 'http2' && onHttp2 !== undefined) onHttp2(socket)
    else if (protocol === 'tls' && isPlain && this.#door !== undefined) this.#door.enter(socket)
    else {
      const what = protocol === 'tls' ? 'client speaks TLS to a plain port' : 'unknown protocol'
      this.#reject(socket, what)
      socket.destroy()
    }
  }

  #reject(socket: net.Socket, error: string): void {
    const { log, isForMembers = false } = this.#options
    const endpoint = isForMembers ? 'peer endpoint' : 'client endpoint'
    log.warn(`rejected connection on ${endpoint}`, rejection(socket, error))
  }

  #note(msg: string, error: Error): void {
    this.#options.log.debug(msg, { error: error.message })
  }
}

/** A client that half-closed before it said what it speaks will not say more. */
function endIfOver(socket: net.Socket): void {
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
export function protocolOf(bytes: Uint8Array): Protocol | undefined {
  const [first, second, third] = bytes
  if (first === undefined) return undefined
  if (first === 0x16) return 'tls'
  if (!isCapital(first)) return 'unknown'
  if (second === undefined || third === undefined) return undefined
  const isPreface = first === 0x50 && second === 0x52 && third === 0x49
  if (isPreface) return 'http2'
  return isCapital(second) && isCapital(third) ? 'http1' : 'unknown'
}

function isCapital(byte: number): boolean {
  return byte >= 0x41 && byte <= 0x5a
}

/** @returns the port taken; 0 for a unix socket. @throws what the system has against it */
export async function openPort(server: Server, at: Address): Promise<number> {
  try {
    return await listen(server, at)
  } catch (error) {
    const isTaken = (error as NodeJS.ErrnoException).code === 'EADDRINUSE'
    if (!isTaken || !('path' in at) || !(await isLeftover(at.path))) throw error
    await unlink(at.path)
    return listen(server, at)
  }
}

function listen(server: Server, at: Address): Promise<number> {
  const where = 'path' in at ? { path: at.path } : { host: at.host, port: at.port }
  return new Promise((resolve, reject) => {
    server.once('error', reject)
    server.listen(where, () => {
      server.off('error', reject)
      const address = server.address()
      resolve(address === null || typeof address === 'string' ? 0 : address.port)
    })
  })
}

/** A killed server leaves the file of its socket behind; nobody answers there. */
async function isLeftover(path: string): Promise<boolean> {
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
