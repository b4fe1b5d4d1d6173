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
import { type Address, addressText } from '../address.js'
import { ClientConnection } from '../h2/client-connection.js'
import type { HeaderField } from '../h2/literals.js'
import { putOnSocket } from '../h2/socket.js'
import type { Stream } from '../h2/stream.js'
import { callFields, connectionFields, type RequestHead } from '../header-fields.js'
import { KeepAlive } from '../keepalive.js'
import type { SecureDialer } from '../tls/secure-dial.js'
import { type ClientSocket, dial } from './dial.js'
import { Silence, type Waiting } from './silence.js'

/**
 * Per call. It is also the bound on what a slow reader makes this process hold, and what a large
 * answer may have on its way: at 1 ms round trip it allows 4 GB/s, at 40 ms still 100 MB/s.
 */
const streamWindowBytes = 4 * 1024 * 1024

/** For all calls of a connection together. */
const connectionWindowBytes = 16 * 1024 * 1024

export interface ConnectionOptions {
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
  readonly hasOthers: boolean
}

export interface ConnectionWatcher {
  onOpen(connection: ClientSession): void
  onReady(connection: ClientSession): void
  /** It has room for calls, after it had none. */
  onRoom(connection: ClientSession): void
  onDraining(connection: ClientSession): void
  /** Calls wait, and nothing comes: see silence.ts. */
  onSilence(connection: ClientSession): void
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
  reason: unknown
  readonly #options: ConnectionOptions
  readonly #watcher: ConnectionWatcher
  readonly #socket: ClientSocket
  readonly #keepAlive: KeepAlive
  readonly #silence: Silence | undefined
  /** Of every request the first ones. */
  readonly #fields: readonly HeaderField[]
  /** From open on. */
  #http: ClientConnection | undefined

  constructor(options: ConnectionOptions, watcher: ConnectionWatcher) {
    this.#options = options
    this.#watcher = watcher
    this.address = options.address
    this.name = addressText(options.address)
    this.#fields = connectionFields(options.address, options.tls === undefined ? 'http' : 'https')
    const secure = options.tls?.connect(options.address, options.clock.wall())
    const socket: ClientSocket = secure?.socket ?? dial(options.address, options.lookup)
    this.#socket = socket
    this.#keepAlive = new KeepAlive({
      clock: options.clock,
      timeMs: options.keepaliveTimeMs,
      timeoutMs: options.keepaliveTimeoutMs,
      bytesRead: () => socket.bytesRead,
      ping: () => this.#http?.ping(),
      // A server that does not read has no streams left once their deadlines have passed, and lets
      // none begin.
      isWanted: () => this.#http !== undefined && (this.#http.streamCount > 0 || this.#http.isFull),
      onDead: () => this.close(new Error('keepalive ping failed to receive ACK within timeout')),
    })
    if (options.hasOthers) {
      this.#silence = new Silence({
        clock: options.clock,
        bytesRead: () => socket.bytesRead,
        onSilence: () => {
          this.#keepAlive.hurry()
          watcher.onSilence(this)
        },
      })
    }
    socket.setNoDelay(true)
    socket.once(secure === undefined ? 'connect' : 'secureConnect', () => {
      const refusal = secure?.refusal(options.clock.wall())
      if (refusal === undefined) this.#open()
      else this.close(refusal)
    })
    socket.on('error', (error) => {
      this.reason ??= error
    })
    // A server that says nothing more answers nothing more.
    socket.once('end', () => socket.destroy())
    socket.once('close', () => this.#closed())
  }

  /** There has to be room. Throws a TypeError for metadata that HTTP does not allow. */
  request(head: RequestHead): Stream {
    const fields = [...this.#fields, ...callFields(head, this.#options.userAgent)]
    if (this.#http === undefined) throw new Error(`no connection to ${this.name} yet`)
    const stream = this.#http.open(fields)
    this.wasUsed = true
    this.#keepAlive.wake()
    return stream
  }

  /** Takes no new calls; closes when those under way are over. */
  drain(): void {
    this.#http?.drain()
  }

  /** A call may be started now. */
  get hasRoom(): boolean {
    return this.takesCalls && this.#http?.hasRoom === true
  }

  /** False when no call will be started any more, even before events say so. */
  get takesCalls(): boolean {
    return !this.#socket.destroyed && this.#http?.takesStreams !== false
  }

  /** Calls waited in vain, and nothing has come since. */
  get isSilent(): boolean {
    return this.#silence?.isSilent === true
  }

  /** The call waits for its first answer, until forget(). */
  expect(call: Waiting): void {
    this.#silence?.add(call)
  }

  forget(call: Waiting): void {
    this.#silence?.delete(call)
  }

  /** An answer is overdue, says who waits for it. */
  doubt(): void {
    this.#silence?.begin()
  }

  close(reason?: unknown): void {
    this.reason ??= reason
    this.#socket.destroy()
  }

  #open(): void {
    this.#socket.lend?.()
    this.#http = putOnSocket(this.#socket, (transport) => {
      return new ClientConnection(transport, {
        streamWindowBytes,
        connectionWindowBytes,
        onReady: () => this.#ready(),
        onRoom: () => this.#watcher.onRoom(this),
        onDraining: () => this.#drains(),
        onGoaway: (code, debug) => {
          const text = debug.length === 0 ? '' : `, ${debug.toString('latin1')}`
          this.reason ??= new Error(`the server said GOAWAY with code ${code}${text}`)
        },
        onFault: (fault) => {
          this.reason ??= fault
        },
      })
    })
    this.state = 'open'
    this.#watcher.onOpen(this)
  }

  #ready(): void {
    if (this.state !== 'open') return
    this.state = 'ready'
    this.wasReady = true
    this.#watcher.onReady(this)
  }

  #drains(): void {
    if (this.state === 'closed') return
    this.state = 'draining'
    this.#watcher.onDraining(this)
  }

  #closed(): void {
    this.state = 'closed'
    this.#keepAlive.stop()
    this.#silence?.stop()
    this.#watcher.onClosed(this, this.reason)
  }
}
