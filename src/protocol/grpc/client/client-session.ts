// client-session.ts: one HTTP/2 connection of a client. Its life:
//
//     dialing ──► open ──► ready ──► draining ──► closed
//                                 (or closed from anywhere)
//
// open: TCP, and TLS if there is any, stand. ready: the peer's SETTINGS arrived, so it speaks
// HTTP/2 for sure. draining: the peer said GOAWAY; calls under way may finish, new ones go
// elsewhere.
import type { LookupFunction } from 'node:net'
import type { Clock } from '../../../platform/clock.js'
import { type Address, formatAddress } from '../address.js'
import { ClientConnection } from '../h2/client-connection.js'
import type { HeaderField } from '../h2/literals.js'
import { attachToSocket } from '../h2/socket.js'
import type { Stream } from '../h2/stream.js'
import { callFields, connectionFields, type RequestHeaders } from '../header-fields.js'
import { KeepAlive } from '../keepalive.js'
import type { SecureDialer } from '../tls/secure-dial.js'
import { type ClientSocket, dial } from './dial.js'
import { type PendingCall, StallDetector } from './stall-detector.js'

/**
 * Per call. It is also the bound on what a slow reader makes this process hold, and what a large
 * answer may have on its way: at 1 ms round trip it allows 4 GB/s, at 40 ms still 100 MB/s.
 */
const streamWindowBytes = 4 * 1024 * 1024

/** For all calls of a connection together. */
const connectionWindowBytes = 16 * 1024 * 1024

export interface ClientSessionOptions {
  readonly address: Address
  /** undefined: plain text. */
  readonly tls: Pick<SecureDialer, 'connect'> | undefined
  readonly userAgent: string
  readonly clock: Clock
  /** Silence after which a connection with calls under way is probed; 0 is never. */
  readonly keepaliveTimeMs: number
  /** How long the probe may stay unanswered before the connection is given up. */
  readonly keepaliveTimeoutMs: number
  /** Finds the address of a host. Default: the machine's. */
  readonly lookup?: LookupFunction | undefined
  /** Whether calls have anywhere else to go when the peer is silent. */
  readonly hasOtherAddresses: boolean
}

export interface SessionObserver {
  onOpen(connection: ClientSession): void
  onReady(connection: ClientSession): void
  /** It has room for calls, after it had none. */
  onCapacity(connection: ClientSession): void
  onDraining(connection: ClientSession): void
  /** Calls wait, and nothing comes: see silence.ts. */
  onStall(connection: ClientSession): void
  /** The last thing that is told. `error` is what ended it, if anything but us. */
  onClosed(connection: ClientSession, error: unknown): void
}

export class ClientSession {
  readonly address: Address
  readonly name: string
  state: 'dialing' | 'open' | 'ready' | 'draining' | 'closed' = 'dialing'
  wasReady = false
  /** A call was started on it. */
  wasUsed = false
  /** What ended it or is about to. */
  closeReason: unknown
  readonly #options: ClientSessionOptions
  readonly #observer: SessionObserver
  readonly #socket: ClientSocket
  readonly #keepAlive: KeepAlive
  readonly #stallDetector: StallDetector | undefined
  /** Of every request the first ones. */
  readonly #pseudoHeaders: readonly HeaderField[]
  /** From open on. */
  #http2: ClientConnection | undefined

  constructor(options: ClientSessionOptions, observer: SessionObserver) {
    this.#options = options
    this.#observer = observer
    this.address = options.address
    this.name = formatAddress(options.address)
    this.#pseudoHeaders = connectionFields(
      options.address,
      options.tls === undefined ? 'http' : 'https',
    )
    const secureSocket = options.tls?.connect(options.address, options.clock.wall())
    const socket: ClientSocket = secureSocket?.socket ?? dial(options.address, options.lookup)
    this.#socket = socket
    this.#keepAlive = new KeepAlive({
      clock: options.clock,
      timeMs: options.keepaliveTimeMs,
      timeoutMs: options.keepaliveTimeoutMs,
      bytesRead: () => socket.bytesRead,
      ping: () => this.#http2?.ping(),
      // A server that does not read has no streams left once their deadlines have passed, and lets
      // none begin.
      isInUse: () =>
        this.#http2 !== undefined && (this.#http2.streamCount > 0 || this.#http2.isFull),
      onDead: () => this.close(new Error('keepalive ping failed to receive ACK within timeout')),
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
    socket.once(secureSocket === undefined ? 'connect' : 'secureConnect', () => {
      const verificationError = secureSocket?.verifyServer(options.clock.wall())
      if (verificationError === undefined) this.#onConnected()
      else this.close(verificationError)
    })
    socket.on('error', (error) => {
      this.closeReason ??= error
    })
    // A server that says nothing more answers nothing more.
    socket.once('end', () => socket.destroy())
    socket.once('close', () => this.#onClosed())
  }

  /** There has to be room. Throws a TypeError for metadata that HTTP does not allow. */
  request(requestHeaders: RequestHeaders): Stream {
    const fields = [...this.#pseudoHeaders, ...callFields(requestHeaders, this.#options.userAgent)]
    if (this.#http2 === undefined) throw new Error(`no connection to ${this.name} yet`)
    const stream = this.#http2.open(fields)
    this.wasUsed = true
    this.#keepAlive.wake()
    return stream
  }

  /** Takes no new calls; closes when those under way are over. */
  drain(): void {
    this.#http2?.drain()
  }

  /** A call may be started now. */
  get hasCapacity(): boolean {
    return this.acceptsCalls && this.#http2?.hasCapacity === true
  }

  /** False when no call will be started any more, even before events say so. */
  get acceptsCalls(): boolean {
    return !this.#socket.destroyed && this.#http2?.acceptsStreams !== false
  }

  /** Calls waited in vain, and nothing has come since. */
  get isStalled(): boolean {
    return this.#stallDetector?.isStalled === true
  }

  /** The call waits for its first answer, until forget(). */
  trackCall(call: PendingCall): void {
    this.#stallDetector?.add(call)
  }

  untrackCall(call: PendingCall): void {
    this.#stallDetector?.delete(call)
  }

  /** An answer is overdue, says who waits for it. */
  markStalled(): void {
    this.#stallDetector?.markStalled()
  }

  close(reason?: unknown): void {
    this.closeReason ??= reason
    this.#socket.destroy()
  }

  #onConnected(): void {
    this.#socket.enableZeroCopy?.()
    this.#http2 = attachToSocket(this.#socket, (transport) => {
      return new ClientConnection(transport, {
        streamWindowBytes,
        connectionWindowBytes,
        onReady: () => this.#onReady(),
        onCapacity: () => this.#observer.onCapacity(this),
        onDraining: () => this.#onDraining(),
        onGoaway: (code, debugData) => {
          const debugText = debugData.length === 0 ? '' : `, ${debugData.toString('latin1')}`
          this.closeReason ??= new Error(`the server said GOAWAY with code ${code}${debugText}`)
        },
        onConnectionError: (error) => {
          this.closeReason ??= error
        },
      })
    })
    this.state = 'open'
    this.#observer.onOpen(this)
  }

  #onReady(): void {
    if (this.state !== 'open') return
    this.state = 'ready'
    this.wasReady = true
    this.#observer.onReady(this)
  }

  #onDraining(): void {
    if (this.state === 'closed') return
    this.state = 'draining'
    this.#observer.onDraining(this)
  }

  #onClosed(): void {
    this.state = 'closed'
    this.#keepAlive.stop()
    this.#stallDetector?.stop()
    this.#observer.onClosed(this, this.closeReason)
  }
}
