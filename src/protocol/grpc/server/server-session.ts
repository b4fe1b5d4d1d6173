// server-session.ts: one HTTP/2 connection of a client, seen from the server: who the client is,
// whether it is still there, and whether it minds its manners about pings. The rule is grpc-go's:
// a ping sooner than allowed is a strike, more than two strikes end the connection, and anything
// that the server sends in between wipes them out.
import type net from 'node:net'
import tls from 'node:tls'
import type { Clock, Timer } from '../../../platform/clock.js'
import type { Log } from '../../../platform/log.js'
import { errorCode, type Http2ConnectionError } from '../h2/frames.js'
import { ServerConnection } from '../h2/server-connection.js'
import { unlimited } from '../h2/settings.js'
import { attachToSocket } from '../h2/socket.js'
import type { Stream } from '../h2/stream.js'
import { KeepAlive } from '../keepalive.js'

const maxPingStrikes = 2

// Taken now: fake timers that a test puts in its place later are to stop the test's code alone.
const { setImmediate } = globalThis

/**
 * Bytes of answers that a client has asked for and not read yet. Above this its further large
 * answers are not made before it has read: each may be all there is, and would be kept in memory
 * for who never reads. Some of the largest fit, so that only such a client gets there.
 */
const defaultMaxUnreadBytes = 256 * 1024 * 1024

/** A larger answer counts as unread until it has left, a smaller one until its stream is closed. */
export const largeResponseBytes = 64 * 1024

/** Calls that wait for that; more are refused. */
const maxPendingReservations = 1_000

/** With nothing under way a ping is fine only this long after the last. */
const idlePingIntervalMs = 2 * 60 * 60 * 1000

/** The answer to a ping, some window updates, and what TLS adds; more than that is an answer. */
const maxControlBytes = 256

/** Per call: more than the largest request that is accepted in practice would need to fly. */
const streamWindowBytes = 1024 * 1024

/** For all calls of a connection together; each call has its own, smaller window. */
const sessionWindowBytes = 8 * 1024 * 1024

/** Of a request, as HTTP/2 counts: 32 bytes a field beside the text. node:http2 allows as much. */
const maxHeaderListBytes = 64 * 1024

export interface ServerKeepalive {
  /** Client pings closer together than this are bad manners; three are a reason to part. */
  readonly minTimeMs: number
  /** Whether a client without calls under way may ping. */
  readonly permitWithoutStream: boolean
  /** Silence after which the server probes; 0 is never. */
  readonly timeMs: number
  readonly timeoutMs: number
}

export interface Peer {
  readonly address: string
  readonly commonName?: string
}

export interface ServerSessionOptions {
  readonly clock: Clock
  readonly log: Log
  readonly keepalive: ServerKeepalive
  /** How much of its answers a client may leave unread before its calls wait. Default: 256 MiB. */
  readonly unreadMaxBytes?: number
  /** Per connection. Default: no limit. */
  readonly maxConcurrentStreams?: number
}

/** Who is told of what happens. */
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
  readonly #connection: ServerConnection
  readonly #options: ServerSessionOptions
  readonly #keepAlive: KeepAlive
  /** Streams that are open, whether their request is here or not. */
  callCount = 0
  #pingStrikes = 0
  #unreadBytes = 0
  /** Of these the answers that never wait for room. */
  #smallUnreadBytes = 0
  readonly #pendingReservations: ResponseReservation[] = []
  readonly #writeWatchdog: WriteWatchdog
  #lastPingAt = Number.NEGATIVE_INFINITY
  readonly #bytesWritten: () => number
  #bytesAtPing = 0

  constructor(socket: net.Socket, options: ServerSessionOptions, listener: ServerSessionListener) {
    this.#options = options
    this.socket = socket
    // What waits in this process has not left yet.
    this.#bytesWritten = () => socket.bytesWritten - socket.writableLength
    this.peer = identifyPeer(socket)
    const connectionOptions = {
      maxConcurrentStreams: options.maxConcurrentStreams ?? unlimited,
      streamWindowBytes,
      connectionWindowBytes: sessionWindowBytes,
      maxHeaderListBytes,
      clock: options.clock,
      onStream: (stream: Stream) => listener.onStream(stream, this),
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
        options.log.debug('http2 session was stuck', { peer: this.peer.address })
        this.destroy()
      },
    })
  }

  onCallStart(): void {
    this.callCount++
  }

  onCallEnd(): void {
    this.callCount--
  }

  /**
   * Takes room for an answer: at once, or when the client has read enough of earlier ones, which
   * its `make` is called for. False: too many wait already.
   */
  reserve(reservation: ResponseReservation): boolean {
    if (this.#pendingReservations.length >= maxPendingReservations) return false
    this.#pendingReservations.push(reservation)
    this.#grantReservations()
    return true
  }

  /** False: it waits no more, so it has its room. */
  cancelReservation(reservation: ResponseReservation): boolean {
    const index = this.#pendingReservations.indexOf(reservation)
    if (index >= 0) this.#pendingReservations.splice(index, 1)
    return index >= 0
  }

  /** For an answer that is there already: it counts, and does not wait. */
  countUnread(bytes: number): void {
    this.#unreadBytes += bytes
    if (bytes < largeResponseBytes) this.#smallUnreadBytes += bytes
  }

  /** It has asked for so much in small, and reads none of it, that it is to have no more. */
  get isOverBudget(): boolean {
    return this.#smallUnreadBytes > this.#maxUnreadBytes
  }

  /** It has left, or never will. */
  release(bytes: number): void {
    this.#unreadBytes -= bytes
    if (bytes < largeResponseBytes) this.#smallUnreadBytes -= bytes
    // Not in this turn: when a client goes, its calls end one after the other, and none of those
    // that still wait is to be made for it.
    if (this.#pendingReservations.length > 0) setImmediate(() => this.#grantReservations())
  }

  get #maxUnreadBytes(): number {
    return this.#options.unreadMaxBytes ?? defaultMaxUnreadBytes
  }

  /** In the order in which they came. One always fits, however large. */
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

  /** Headers or data go out: the client had a reason to listen. */
  resetPingStrikes(): void {
    this.#pingStrikes = 0
    this.#lastPingAt = Number.NEGATIVE_INFINITY
  }

  /** No new calls; closes when those under way are over. */
  drain(): void {
    this.#connection.drain()
  }

  destroy(): void {
    this.#stopTimers()
    this.socket.destroy()
  }

  #stopTimers(): void {
    this.#keepAlive.stop()
    this.#writeWatchdog.stop()
  }

  #onPing(): void {
    if (this.#connection.isClosed) return
    const { clock, keepalive } = this.#options
    const now = clock.now()
    const isIdle = this.callCount === 0 && !keepalive.permitWithoutStream
    const minIntervalMs = isIdle ? idlePingIntervalMs : keepalive.minTimeMs
    // A large answer goes out long after it was handed over, and grpc-go measures with pings how
    // fast it comes: they are no strikes.
    const writtenBytes = this.#bytesWritten()
    if (writtenBytes - this.#bytesAtPing > maxControlBytes) this.resetPingStrikes()
    this.#bytesAtPing = writtenBytes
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

/** Who is at the other end; the common name is of a certificate that was checked. */
export function identifyPeer(socket: net.Socket): Peer {
  const { remoteAddress, remotePort } = socket
  const host = remoteAddress?.includes(':') ? `[${remoteAddress}]` : remoteAddress
  const address = host === undefined ? '@' : `${host}:${remotePort ?? 0}` // @: a unix socket
  if (!(socket instanceof tls.TLSSocket) || !socket.authorized) return { address }
  const commonName: unknown = socket.getPeerCertificate().subject?.CN
  return typeof commonName === 'string' ? { address, commonName } : { address }
}

/** A broken connection stays for twice to three times this. */
const writeCheckIntervalMs = 60_000

interface WriteWatchdogOptions {
  readonly clock: Clock
  bytesRead(): number
  bytesWritten(): number
  ping(): void
  onStuck(): void
}

/**
 * Finds connections that let nothing out: the client takes nothing of what waits for
 * it, and says nothing either. What it says would not be heard once much waits, since
 * h2/server-connection.ts stops reading then, so not even its hanging up is noticed. So who has
 * been silent for a while is sent a ping. Whether it is answered does not matter here
 * (keepalive.ts): only that it leaves.
 *
 * One ping for each silence: a connection that was found sound is asked again when something came.
 */
class WriteWatchdog {
  readonly #options: WriteWatchdogOptions
  readonly #timer: Timer
  #lastBytesRead = -1
  /** Bytes read when it was last found sound. */
  #bytesReadWhenHealthy = -1
  /** Bytes written when a ping was handed over that has to leave. */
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
