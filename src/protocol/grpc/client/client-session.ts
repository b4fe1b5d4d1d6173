// `ClientSession` is one HTTP/2 connection of a gRPC client, including its socket. Its states are:
//
//     dialing ──► open ──► ready ──► draining ──► closed
//                                 (any state can go to closed)
//
// In `open`, the TCP connection and any TLS handshake are complete. In `ready`, the peer's SETTINGS
// frame has arrived, which confirms that it supports HTTP/2, and the probe has had its response if
// there is one. In `draining`, entered for example after a GOAWAY, calls in progress may finish but
// new calls use another connection.
import type { Clock } from '../../../platform/clock.js'
import { GeneralError } from '../../../platform/operating-error.js'
import { type Address, formatAddress } from '../address.js'
import { ClientConnection } from '../h2/client-connection.js'
import type { HeaderField } from '../h2/literals.js'
import { attachToSocket } from '../h2/socket.js'
import type { Stream } from '../h2/stream.js'
import { callFields, connectionFields, type RequestHeaders } from '../header-fields.js'
import { KeepAlive } from '../keepalive.js'
import type { SecureDialer } from '../tls/secure-dial.js'
import type { ClientSocket } from './client-socket.js'
import { dial, type Route } from './dial.js'
import { sendProbe } from './server-probe.js'
import { type PendingCall, StallDetector } from './stall-detector.js'

/**
 * The receive window of each call. It bounds the memory that a slow reader ties up. It also bounds
 * the data in flight, which limits a large response to 4 GB/s at a round-trip time of 1 ms, and to
 * 100 MB/s at 40 ms.
 */
const streamWindowBytes = 4 * 1024 * 1024

/** The receive window that all calls of a connection share. */
const connectionWindowBytes = 16 * 1024 * 1024

export interface ClientSessionOptions extends Route {
  readonly address: Address
  /** The TLS dialer, or undefined for a plaintext connection. */
  readonly tls: Pick<SecureDialer, 'connect'> | undefined
  /** The server name to send as :authority, by which proxies route. The default is the address. */
  readonly authority?: string | undefined
  readonly userAgent: string
  readonly clock: Clock
  /**
   * How long a connection with active calls may receive nothing before it is pinged. 0 disables
   * pings.
   */
  readonly keepaliveTimeMs: number
  /** How long to wait for data after a ping before closing the connection. */
  readonly keepaliveTimeoutMs: number
  /** Whether the channel has other addresses that calls can use if this connection stalls. */
  readonly hasOtherAddresses: boolean
  /**
   * An idempotent method with an empty request. If there are other addresses, it is called to find
   * out whether a server is behind this one; see `server-probe.ts`.
   */
  readonly probePath?: string | undefined
}

/** Receives the state changes of a `ClientSession`. */
export interface SessionObserver {
  onOpen(connection: ClientSession): void
  onReady(connection: ClientSession): void
  /** Returns whether a connection whose probe has failed is used nevertheless, or is closed. */
  isLastResort(): boolean
  /** Reports that the connection can accept calls again after being at capacity. */
  onCapacity(connection: ClientSession): void
  onDraining(connection: ClientSession): void
  /** Reports that calls are waiting and no data is arriving, as determined by `StallDetector`. */
  onStall(connection: ClientSession): void
  /**
   * Reports that the connection has closed, and is always the last event. `error` is the cause, if
   * one is known and the close was not a normal local one.
   */
  onClosed(connection: ClientSession, error: unknown): void
}

export class ClientSession {
  readonly address: Address
  /** The formatted address, for messages. */
  readonly name: string
  #state: 'dialing' | 'open' | 'ready' | 'draining' | 'closed' = 'dialing'
  #wasAccepted = false
  #wasReady = false
  #wasUsed = false
  #isProbePending = false
  #closeReason: unknown
  #roundTripMs: number | undefined
  readonly #options: ClientSessionOptions
  readonly #observer: SessionObserver
  readonly #socket: ClientSocket
  readonly #keepAlive: KeepAlive
  readonly #stallDetector: StallDetector | undefined
  /** The pseudo-header fields that start every request on this connection. */
  readonly #pseudoHeaders: readonly HeaderField[]
  /** The HTTP/2 connection, which exists from the `open` state on. */
  #http2: ClientConnection | undefined

  constructor(options: ClientSessionOptions, observer: SessionObserver) {
    this.#options = options
    this.#observer = observer
    this.address = options.address
    this.name = formatAddress(options.address)
    this.#pseudoHeaders = connectionFields(
      options.address,
      options.tls === undefined ? 'http' : 'https',
      options.authority,
    )
    const secureSocket = options.tls?.connect(options.address, options.clock.wall())
    const socket: ClientSocket = secureSocket?.socket ?? dial(options.address, options)
    this.#socket = socket
    this.#keepAlive = new KeepAlive({
      clock: options.clock,
      timeMs: options.keepaliveTimeMs,
      timeoutMs: options.keepaliveTimeoutMs,
      bytesRead: () => socket.bytesRead,
      ping: () => this.#http2?.ping(),
      // A full send buffer also counts as in use. If the server stops reading, the open streams end
      // at their deadlines and the full buffer prevents new streams. With no streams left, only a
      // ping can reveal that the connection is dead.
      isInUse: () =>
        this.#http2 !== undefined && (this.#http2.streamCount > 0 || this.#http2.isSendBufferFull),
      onDead: () =>
        this.close(new GeneralError('keepalive ping failed to receive ACK within timeout')),
    })
    if (options.hasOtherAddresses) {
      this.#stallDetector = new StallDetector({
        clock: options.clock,
        bytesRead: () => socket.bytesRead,
        onStall: () => {
          this.#keepAlive.probeNow()
          observer.onStall(this)
        },
      })
    }
    socket.setNoDelay(true)
    socket.once('connect', () => {
      this.#wasAccepted = true
    })
    socket.once(secureSocket === undefined ? 'connect' : 'secureConnect', () => {
      const verificationError = secureSocket?.verifyServer(options.clock.wall())
      if (verificationError === undefined) this.#onConnected()
      else this.close(verificationError)
    })
    socket.on('error', (error) => {
      this.#closeReason ??= error
    })
    // A server that has half-closed the connection cannot send any more responses.
    socket.once('end', () => socket.destroy())
    socket.once('close', () => this.#onClosed())
  }

  get state(): 'dialing' | 'open' | 'ready' | 'draining' | 'closed' {
    return this.#state
  }

  /** Whether the peer accepted the TCP connection, even if the TLS handshake never finished. */
  get wasAccepted(): boolean {
    return this.#wasAccepted
  }

  /** Whether the connection ever reached the `ready` state. */
  get wasReady(): boolean {
    return this.#wasReady
  }

  /** Whether a call has ever been started on this connection. */
  get wasUsed(): boolean {
    return this.#wasUsed
  }

  /** The shortest time that the server has taken to respond, or undefined before it has. */
  get roundTripMs(): number | undefined {
    return this.#roundTripMs
  }

  #recordRoundTrip(sentAtMs: number): void {
    const elapsedMs = this.#options.clock.now() - sentAtMs
    this.#roundTripMs = Math.min(this.#roundTripMs ?? elapsedMs, elapsedMs)
  }

  /** The error that closed the connection or is about to close it. */
  get closeReason(): unknown {
    return this.#closeReason
  }

  /**
   * Opens a stream for a call. `hasCapacity` must be true. Throws a TypeError if the metadata is
   * not valid in HTTP.
   */
  request(requestHeaders: RequestHeaders): Stream {
    const stream = this.#openStream(requestHeaders)
    this.#wasUsed = true
    this.#keepAlive.wake()
    return stream
  }

  #openStream(requestHeaders: RequestHeaders): Stream {
    const fields = [...this.#pseudoHeaders, ...callFields(requestHeaders, this.#options.userAgent)]
    if (this.#http2 === undefined)
      throw new Error(`internal error: no connection to ${this.name} yet`)
    return this.#http2.open(fields)
  }

  /** Stops accepting calls, and closes the connection when the calls in progress have finished. */
  drain(): void {
    this.#http2?.drain()
  }

  /** Whether a call can be started now. */
  get hasCapacity(): boolean {
    return this.acceptsCalls && this.#http2?.hasCapacity === true
  }

  /** The server's limit on concurrent streams. */
  get streamLimit(): number {
    return this.#http2?.maxConcurrentStreams ?? Number.POSITIVE_INFINITY
  }

  get isAtStreamLimit(): boolean {
    return (this.#http2?.streamCount ?? 0) >= this.streamLimit
  }

  /**
   * Whether the connection can still be used for new calls. It becomes false even before the
   * draining or close event is emitted.
   */
  get acceptsCalls(): boolean {
    return !this.#socket.destroyed && this.#http2?.acceptsStreams !== false
  }

  /** Whether a stall was detected and no data has arrived since. */
  get isStalled(): boolean {
    return this.#stallDetector?.isStalled === true
  }

  /**
   * Registers a call that is waiting for its response headers with the stall detector, until
   * `untrackCall()`.
   */
  trackCall(call: PendingCall): void {
    this.#stallDetector?.add(call)
  }

  untrackCall(call: PendingCall): void {
    this.#stallDetector?.delete(call)
  }

  /** Marks the connection as stalled, because a caller has found its response to be overdue. */
  markStalled(): void {
    this.#stallDetector?.markStalled()
  }

  close(reason?: unknown): void {
    this.#closeReason ??= reason
    this.#socket.destroy()
  }

  #onConnected(): void {
    this.#socket.enableZeroCopy?.()
    const openedAtMs = this.#options.clock.now()
    this.#http2 = attachToSocket(this.#socket, (transport) => {
      return new ClientConnection(transport, {
        streamWindowBytes,
        connectionWindowBytes,
        onReady: () => this.#onReady(),
        onSettingsAck: () => this.#recordRoundTrip(openedAtMs),
        onCapacity: () => this.#observer.onCapacity(this),
        onDraining: () => this.#onDraining(),
        onGoaway: (code, debugData) => {
          const debugText = debugData.length === 0 ? '' : `, ${debugData.toString('latin1')}`
          this.#closeReason ??= new GeneralError(
            `the server sent GOAWAY with code ${code}${debugText}`,
          )
        },
        onConnectionError: (error) => {
          this.#closeReason ??= error
        },
      })
    })
    this.#state = 'open'
    const { probePath, hasOtherAddresses } = this.#options
    if (probePath !== undefined && hasOtherAddresses) this.#probe(probePath)
    this.#observer.onOpen(this)
  }

  #probe(path: string): void {
    try {
      sendProbe(this.#openStream({ path, timeout: undefined, metadata: undefined }), (error) => {
        this.#isProbePending = false
        // SETTINGS is the first frame of a server, so it has arrived before this response.
        if (error === undefined || this.#observer.isLastResort()) this.#onReady()
        else this.close(error)
      })
      this.#isProbePending = true
    } catch (error) {
      this.close(error) // The host name is not valid in a header.
    }
  }

  #onReady(): void {
    if (this.#state !== 'open' || this.#isProbePending) return
    this.#state = 'ready'
    this.#wasReady = true
    this.#observer.onReady(this)
  }

  #onDraining(): void {
    if (this.#state === 'closed') return
    this.#state = 'draining'
    this.#observer.onDraining(this)
  }

  #onClosed(): void {
    this.#state = 'closed'
    this.#keepAlive.stop()
    this.#stallDetector?.stop()
    this.#observer.onClosed(this, this.#closeReason)
  }
}
