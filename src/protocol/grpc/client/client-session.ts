// `ClientSession` is one HTTP/2 connection of a gRPC client, including its socket. Its states are:
//
//     dialing ──► open ──► ready ──► draining ──► closed
//                                 (any state can go to closed)
//
// In `open`, the TCP connection and any TLS handshake are complete. In `ready`, the peer's SETTINGS
// frame has arrived, which confirms that it supports HTTP/2, and the probe has had its response if
// there is one. In `draining`, entered for example after a GOAWAY, calls in progress may finish but
// new calls use another connection.

import { GeneralError } from '../../../platform/operating-error.js'
import type { Clock } from '../../../platform/time/clock.js'
import { type Address, formatAddress } from '../address.js'
import { ClientConnection } from '../h2/client-connection.js'
import { errorCode } from '../h2/frames.js'
import type { HeaderField } from '../h2/literals.js'
import { attachToSocket } from '../h2/socket.js'
import type { Stream } from '../h2/stream.js'
import { callFields, connectionFields, type RequestHeaders } from '../header-fields.js'
import { KeepAlive } from '../keepalive.js'
import { RpcError, Status } from '../status.js'
import type { SecureDialer } from '../tls/secure-dial.js'
import type { ClientSocket } from './client-socket.js'
import { dial, type Route } from './dial.js'
import type { Rivals } from './probe-race.js'
import { type ProbeRequest, type ProbeResult, type Probes, sendProbe } from './server-probe.js'
import { SilenceMonitor } from './silence-monitor.js'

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
  /** The addresses of the channel, including this one, and the connections to them. */
  readonly rivals: Rivals<ClientSession>
  /**
   * An idempotent method with an empty request. If there are other addresses, it is called to find
   * out whether a server is behind this one; see `#checkForServer`.
   */
  readonly probePath?: string | undefined
  /** Without these, a silent server is waited for. */
  readonly probes?: Probes | undefined
}

/** Receives the state changes of a `ClientSession`. */
export interface SessionObserver {
  onOpen(connection: ClientSession): void
  onReady(connection: ClientSession): void
  /** Returns whether a connection whose probe has failed is used nevertheless, or is closed. */
  isLastResort(connection: ClientSession): boolean
  /** Reports that the connection can accept calls again after being at capacity. */
  onCapacity(connection: ClientSession): void
  onDraining(connection: ClientSession): void
  /** Reports a lost race, and returns whether later calls use the connection `winner`. */
  onLostRace(connection: ClientSession, winner: ClientSession): boolean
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
  readonly monitor: SilenceMonitor<ClientSession> | undefined
  #state: 'dialing' | 'open' | 'ready' | 'draining' | 'closed' = 'dialing'
  #wasAccepted = false
  #wasReady = false
  #wasUsed = false
  #isProbePending = false
  #closeReason: unknown
  #roundTripMs: number | undefined
  #handshakeMs = 0
  readonly #options: ClientSessionOptions
  readonly #observer: SessionObserver
  readonly #socket: ClientSocket
  readonly #keepAlive: KeepAlive
  /** The probes that wait for the `open` state. */
  readonly #pendingProbes: (() => void)[] = []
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
    const { clock, probes, rivals } = options
    const onLostRace = (winner: ClientSession): boolean => observer.onLostRace(this, winner)
    this.monitor =
      probes && new SilenceMonitor<ClientSession>(this, { clock, probes, rivals, onLostRace })
    socket.setNoDelay(true)
    let stepAtMs = clock.now()
    const recordHandshake = (): void => {
      this.#handshakeMs = Math.max(this.#handshakeMs, clock.now() - stepAtMs)
      stepAtMs = clock.now()
    }
    socket.once('connect', () => {
      this.#wasAccepted = true
      recordHandshake()
    })
    socket.once(secureSocket === undefined ? 'connect' : 'secureConnect', () => {
      recordHandshake()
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

  get isResolving(): boolean {
    return this.#socket.isResolving === true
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

  /** How long the TCP or the TLS handshake has taken, whichever was slower. */
  get handshakeMs(): number {
    return this.#handshakeMs
  }

  /** Reports the first response to something that was sent at this `clock.now()`. */
  recordRoundTrip(sentAtMs: number): void {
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

  get hasOtherAddresses(): boolean {
    return this.#options.rivals.addresses.length > 1
  }

  /** Sends a keepalive ping now, unless one was sent recently. */
  pingNow(): void {
    this.#keepAlive.probeNow()
  }

  /** Sends a probe as soon as the connection is open. It fails if the signal is aborted. */
  async probe(request: ProbeRequest, signal?: AbortSignal): Promise<ProbeResult> {
    if (this.#state === 'dialing') await new Promise<void>((send) => this.#pendingProbes.push(send))
    if (!this.hasCapacity || signal?.aborted)
      return { error: new RpcError(Status.unavailable, 'the probe was not sent') }
    const stream = this.#openStream({ metadata: undefined, ...request, timeout: undefined })
    const cancel = (): void => stream.reset(errorCode.cancel)
    signal?.addEventListener('abort', cancel)
    const result = await new Promise<ProbeResult>((resolve) =>
      sendProbe(stream, request.message, resolve),
    )
    signal?.removeEventListener('abort', cancel)
    return result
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
        onSettingsAck: () => this.recordRoundTrip(openedAtMs),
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
    const { probePath } = this.#options
    if (probePath !== undefined && this.hasOtherAddresses) this.#checkForServer(probePath)
    this.#observer.onOpen(this)
    for (const send of this.#pendingProbes.splice(0)) send()
  }

  /**
   * An HTTP/2 proxy accepts a connection even if its server is down, and then responds to each call
   * with a status such as 502. A call that is not idempotent cannot be sent again after that
   * status, because the proxy may have forwarded it. This probe is sent with the connection
   * preface, so it adds no round trip. Any status but Unavailable is a success, because a server
   * may deny the call.
   */
  #checkForServer(path: string): void {
    try {
      const stream = this.#openStream({ path, timeout: undefined, metadata: undefined })
      sendProbe(stream, Buffer.alloc(0), ({ error, response }) => {
        // A lost connection is reported by its socket, with a more precise reason.
        if (this.#socket.destroyed) return
        this.#isProbePending = false
        if (response !== undefined && error === undefined) this.monitor?.recordResponse(response)
        // SETTINGS is the first frame of a server, so it has arrived before this response.
        if (error?.code !== Status.unavailable || this.#observer.isLastResort(this)) this.#onReady()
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
    this.monitor?.stop()
    for (const send of this.#pendingProbes.splice(0)) send()
    this.#observer.onClosed(this, this.#closeReason)
  }
}
