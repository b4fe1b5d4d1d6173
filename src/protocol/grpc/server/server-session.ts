// `ServerSession` is the server's side of one client connection. It identifies the client, detects
// a dead connection, and limits the memory held by unread responses.
//
// It also enforces the ping policy of grpc-go. A ping that comes too soon is a strike, and more
// than two strikes close the connection. Any headers or data that the server sends reset the count.
import type net from 'node:net'
import tls from 'node:tls'
import type { Log } from '../../../platform/log.js'
import type { Clock, Timer } from '../../../platform/time/clock.js'
import { errorCode, type Http2ConnectionError } from '../h2/frames.js'
import { ServerConnection } from '../h2/server-connection.js'
import { unlimited } from '../h2/settings.js'
import { attachToSocket } from '../h2/socket.js'
import type { Stream } from '../h2/stream.js'
import { KeepAlive } from '../keepalive.js'
import { HandlerLimiter } from './handler-limiter.js'

const maxPingStrikes = 2

/** How long a client may take to send its first SETTINGS frame, as in grpc-go. */
const prefaceTimeoutMs = 120_000

// Captured at load time, so that fake timers installed later by a test affect only the test's own
// code.
const { setImmediate } = globalThis

/**
 * The budget for responses that a client has requested but not yet read. While the budget is
 * exceeded, further large responses are not built, because each could hold the entire data set in
 * memory. Several of the largest responses fit in the budget, so only a client that does not read
 * exceeds it.
 */
const defaultMaxUnreadBytes = 256 * 1024 * 1024

/**
 * A response of at least this size counts as unread until it has been sent. A smaller one counts
 * until its stream closes.
 */
export const largeResponseBytes = 64 * 1024

/** The limit on calls that wait for the response budget. Further calls are rejected. */
const maxPendingReservations = 1_000

/** The minimum interval between pings on a connection without calls. */
const idlePingIntervalMs = 2 * 60 * 60 * 1000

/**
 * The most that the server writes between two client pings if it sends only control frames: a ping
 * acknowledgment, a few window updates and TLS overhead. If more was written, it included response
 * data.
 */
const maxControlBytes = 256

/**
 * The receive window of each call, which bounds the request data that a client may have in flight.
 * In practice, no request needs a larger one.
 */
const streamWindowBytes = 1024 * 1024

/**
 * The receive window that all calls of a connection share. Each call also has its own, smaller
 * window.
 */
const sessionWindowBytes = 8 * 1024 * 1024

/**
 * The limit on a request's header list, counting 32 bytes of overhead per field as HTTP/2 does.
 * `node:http2` has the same limit.
 */
const maxHeaderListBytes = 64 * 1024

/** The server's keepalive settings, and its policy for pings from clients. */
export interface ServerKeepalive {
  /** The minimum interval between a client's pings. Three violations close the connection. */
  readonly minTimeMs: number
  /** Whether a client may ping while it has no calls in progress. */
  readonly permitWithoutStream: boolean
  /** How long the connection may receive nothing before the server pings. 0 disables pings. */
  readonly timeMs: number
  /** How long to wait for data after a ping before closing the connection. */
  readonly timeoutMs: number
}

/**
 * The client of a connection: its address and the common name of its verified certificate, if any.
 */
export interface Peer {
  readonly address: string
  readonly commonName?: string
}

export interface ServerSessionOptions {
  readonly clock: Clock
  readonly log: Log
  readonly keepalive: ServerKeepalive
  /**
   * How many response bytes a client may leave unread before its calls have to wait. The default is
   * 256 MiB.
   */
  readonly unreadMaxBytes?: number
  /** The limit on concurrent streams per connection. By default there is none. */
  readonly maxConcurrentStreams?: number
}

/** Receives the events of a `ServerSession`. */
interface ServerSessionListener {
  onStream(stream: Stream, session: ServerSession): void
  onClose(session: ServerSession): void
}

interface ResponseReservation {
  readonly bytes: number
  grant(): void
}

export class ServerSession {
  readonly peer: Peer
  readonly socket: net.Socket
  readonly handlerLimiter: HandlerLimiter
  readonly #connection: ServerConnection
  readonly #options: ServerSessionOptions
  readonly #keepAlive: KeepAlive
  readonly #prefaceTimer: Timer
  #callCount = 0
  #pingStrikes = 0
  #unreadBytes = 0
  /**
   * The part of `#unreadBytes` that belongs to small responses, which never wait for the budget.
   */
  #smallUnreadBytes = 0
  readonly #pendingReservations: ResponseReservation[] = []
  readonly #writeWatchdog: WriteWatchdog
  #lastPingAt = Number.NEGATIVE_INFINITY
  readonly #bytesWritten: () => number
  #bytesWrittenAtLastPing = 0

  constructor(socket: net.Socket, options: ServerSessionOptions, listener: ServerSessionListener) {
    this.#options = options
    this.socket = socket
    // Bytes that are still buffered in this process do not count as written.
    this.#bytesWritten = () => socket.bytesWritten - socket.writableLength
    this.peer = identifyPeer(socket)
    this.#prefaceTimer = options.clock.after(prefaceTimeoutMs, () => this.destroy())
    const { maxConcurrentStreams = unlimited } = options
    this.handlerLimiter = new HandlerLimiter(maxConcurrentStreams)
    const connectionOptions = {
      maxConcurrentStreams,
      streamWindowBytes,
      connectionWindowBytes: sessionWindowBytes,
      maxHeaderListBytes,
      clock: options.clock,
      onStream: (stream: Stream) => listener.onStream(stream, this),
      onSettings: () => this.#prefaceTimer.cancel(),
      onPing: () => this.#onPing(),
      onConnectionError: (error: Http2ConnectionError) => this.#onConnectionError(error),
    }
    this.#connection = attachToSocket(
      socket,
      (transport) => new ServerConnection(transport, connectionOptions),
    )
    socket.on('close', () => {
      this.#stopTimers()
      listener.onClose(this)
    })
    const ping = () => this.#connection.ping()
    this.#keepAlive = new KeepAlive({
      clock: options.clock,
      timeMs: options.keepalive.timeMs,
      timeoutMs: options.keepalive.timeoutMs,
      bytesRead: () => socket.bytesRead,
      ping,
      isInUse: () => !this.#connection.isClosed,
      onDead: () => this.destroy(),
    })
    this.#keepAlive.wake()
    this.#writeWatchdog = new WriteWatchdog({
      clock: options.clock,
      bytesRead: () => socket.bytesRead,
      bytesWritten: this.#bytesWritten,
      ping,
      onStuck: () => {
        options.log.debug('closing a stalled http2 session', { peer: this.peer.address })
        this.destroy()
      },
    })
  }

  /** The number of calls with an open stream, whether or not their request has arrived. */
  get callCount(): number {
    return this.#callCount
  }

  onCallStart(): void {
    this.#callCount++
  }

  onCallEnd(): void {
    this.#callCount--
  }

  /**
   * Reserves budget for a response, and calls its `grant` either now or when the client has read
   * enough earlier responses. Returns false if too many reservations are already pending.
   */
  reserveBudget(reservation: ResponseReservation): boolean {
    if (this.#pendingReservations.length >= maxPendingReservations) return false
    this.#pendingReservations.push(reservation)
    this.#grantReservations()
    return true
  }

  /** Cancels a pending reservation. Returns false if it has already been granted. */
  cancelReservation(reservation: ResponseReservation): boolean {
    const index = this.#pendingReservations.indexOf(reservation)
    if (index >= 0) this.#pendingReservations.splice(index, 1)
    return index >= 0
  }

  /** Counts a response that has already been built against the budget, without waiting. */
  countUnread(bytes: number): void {
    this.#unreadBytes += bytes
    if (bytes < largeResponseBytes) this.#smallUnreadBytes += bytes
  }

  /**
   * Whether small unread responses alone exceed the budget, in which case further calls are
   * rejected.
   */
  get isOverBudget(): boolean {
    return this.#smallUnreadBytes > this.#maxUnreadBytes
  }

  /** Releases the budget of a response that has been sent or discarded. */
  releaseBudget(bytes: number): void {
    this.#unreadBytes -= bytes
    if (bytes < largeResponseBytes) this.#smallUnreadBytes -= bytes
    // Grant reservations later, not now. When a client disconnects, its calls close one after
    // another, and the responses of those that are still waiting must not be built in between.
    if (this.#pendingReservations.length > 0) setImmediate(() => this.#grantReservations())
  }

  get #maxUnreadBytes(): number {
    return this.#options.unreadMaxBytes ?? defaultMaxUnreadBytes
  }

  /**
   * Grants pending reservations in order. If nothing is unread, the first is granted regardless of
   * its size.
   */
  #grantReservations(): void {
    const maxBytes = this.#maxUnreadBytes
    for (;;) {
      const next = this.#pendingReservations[0]
      if (next === undefined) return
      if (this.#unreadBytes > 0 && this.#unreadBytes + next.bytes > maxBytes) return
      this.#pendingReservations.shift()
      this.#unreadBytes += next.bytes
      next.grant()
    }
  }

  /**
   * Resets the ping strikes. It is called when headers or data are sent, which give the client a
   * valid reason to ping.
   */
  resetPingStrikes(): void {
    this.#pingStrikes = 0
    this.#lastPingAt = Number.NEGATIVE_INFINITY
  }

  /** Stops accepting calls, and closes the connection when the calls in progress have finished. */
  drain(): void {
    this.#connection.drain()
  }

  destroy(): void {
    this.#stopTimers()
    this.socket.destroy()
  }

  #stopTimers(): void {
    this.#prefaceTimer.cancel()
    this.#keepAlive.stop()
    this.#writeWatchdog.stop()
  }

  #onPing(): void {
    if (this.#connection.isClosed) return
    const { clock, keepalive } = this.#options
    const now = clock.now()
    const isIdle = this.#callCount === 0 && !keepalive.permitWithoutStream
    const minIntervalMs = isIdle ? idlePingIntervalMs : keepalive.minTimeMs
    // A large response is transmitted long after it was queued, and grpc-go sends pings meanwhile
    // to estimate the bandwidth. Those pings are not strikes.
    const writtenBytes = this.#bytesWritten()
    if (writtenBytes - this.#bytesWrittenAtLastPing > maxControlBytes) this.resetPingStrikes()
    this.#bytesWrittenAtLastPing = writtenBytes
    if (now - this.#lastPingAt < minIntervalMs) this.#pingStrikes++
    this.#lastPingAt = now
    if (this.#pingStrikes <= maxPingStrikes) return
    this.#options.log.warn('client pings too often', { peer: this.peer.address })
    this.#connection.fail(errorCode.enhanceYourCalm, 'too_many_pings')
  }

  #onConnectionError({ message }: Http2ConnectionError): void {
    this.#options.log.debug('http2 session failed', { peer: this.peer.address, error: message })
  }
}

/** Returns the client's address and, if its certificate was verified, its common name. */
export function identifyPeer(socket: net.Socket): Peer {
  const { remoteAddress, remotePort } = socket
  const host = remoteAddress?.includes(':') ? `[${remoteAddress}]` : remoteAddress
  // @ denotes a Unix socket.
  const address = host === undefined ? '@' : `${host}:${remotePort ?? 0}`
  if (!(socket instanceof tls.TLSSocket) || !socket.authorized) return { address }
  const commonName: unknown = socket.getPeerCertificate().subject?.CN
  return typeof commonName === 'string' ? { address, commonName } : { address }
}

/**
 * The interval between the checks of `WriteWatchdog`. A blocked connection is closed after two to
 * three intervals.
 */
const writeCheckIntervalMs = 60_000

interface WriteWatchdogOptions {
  readonly clock: Clock
  bytesRead(): number
  bytesWritten(): number
  ping(): void
  onStuck(): void
}

/**
 * Detects a connection on which the client neither reads nor sends. `ServerConnection` stops
 * reading when much output is pending, so even a disconnect would go unnoticed. A client that has
 * sent nothing for a while is therefore pinged. Unlike `KeepAlive`, this class needs no
 * acknowledgment: it checks only that writing makes progress.
 *
 * It sends one ping per idle period. A connection that passed the check is checked again only after
 * it has received more data.
 */
class WriteWatchdog {
  readonly #options: WriteWatchdogOptions
  readonly #timer: Timer
  #lastBytesRead = -1
  /** The value of `bytesRead()` when the connection last passed the check. */
  #bytesReadWhenHealthy = -1
  /**
   * The value of `bytesWritten()` when the outstanding ping was queued, or undefined if there is
   * none.
   */
  #writtenAtPing: number | undefined

  constructor(options: WriteWatchdogOptions) {
    this.#options = options
    this.#timer = options.clock.every(writeCheckIntervalMs, () => this.#check())
  }

  stop(): void {
    this.#timer.cancel()
  }

  #check(): void {
    const { bytesRead, bytesWritten, ping, onStuck } = this.#options
    const readBytes = bytesRead()
    if (this.#writtenAtPing !== undefined) {
      if (this.#writtenAtPing === bytesWritten()) {
        onStuck()
        return
      }
      this.#writtenAtPing = undefined
      this.#bytesReadWhenHealthy = readBytes
    } else if (readBytes === this.#lastBytesRead && readBytes !== this.#bytesReadWhenHealthy) {
      this.#writtenAtPing = bytesWritten()
      ping()
    }
    this.#lastBytesRead = readBytes
  }
}
