// `RequestQueue` sends frequent requests to one peer over a bounded pool of connections. A request
// that finds no idle connection opens one if the limits allow it, and otherwise waits its turn.
import { GeneralError } from '../../platform/operating-error.js'
import { EtcdError } from '../../protocol/etcd/rpc-errors.js'
import { ConnectionPool } from './connection-pool.js'
import { type PeerTlsSource, UrlPicker } from './peer-url.js'

/** The limit of requests in flight, and thus of connections, which cost file descriptors. */
export const connectionsMax = 64
/**
 * The limit of connections that wait for their first response. Many TLS handshakes at once would
 * delay Raft's heartbeats on both members, and would all time out and start again.
 */
export const newConnectionsMax = 4

// It is captured at load time, so that the fake timers of a test affect only the test's own code.
const { setImmediate } = globalThis

type Send<T> = (url: string, pool: ConnectionPool) => Promise<T>

export class RequestQueue {
  readonly #picker: UrlPicker
  readonly #pool: ConnectionPool
  /** Each function starts a request, and returns a promise that never rejects. */
  readonly #waiting: (() => Promise<void>)[] = []
  #inFlightCount = 0
  #newConnectionCount = 0
  #endOfTurn: Promise<void> | undefined
  #isClosed = false

  /** `urls` are the peer's URLs, and must not be empty. */
  constructor(urls: readonly string[], tls: PeerTlsSource | undefined) {
    this.#picker = new UrlPicker(urls)
    this.#pool = new ConnectionPool(tls)
  }

  /**
   * Calls `send` in its turn. It must take its connection from the pool before its first `await`.
   * If it fails with anything but an `EtcdError`, later requests use the peer's next URL.
   */
  run<T>(send: Send<T>): Promise<T> {
    return new Promise((resolve, reject) => {
      this.#waiting.push(() => this.#send(send).then(resolve, reject))
      this.#startWaiting()
    })
  }

  /** Closes the connections, and fails all requests, including those that wait. */
  close(): void {
    this.#isClosed = true
    this.#pool.close()
  }

  #startWaiting(): void {
    while (this.#waiting.length > 0 && this.#inFlightCount < connectionsMax) {
      const newCount = this.#pool.hasIdle ? 0 : 1
      if (this.#newConnectionCount + newCount > newConnectionsMax) return
      this.#inFlightCount++
      this.#newConnectionCount += newCount
      const start = this.#waiting.shift()
      void start?.().then(() => {
        this.#inFlightCount--
        this.#newConnectionCount -= newCount
        this.#startWaiting()
      })
    }
  }

  async #send<T>(send: Send<T>): Promise<T> {
    if (this.#isClosed) throw new GeneralError('connection closed')
    const url = this.#picker.pick()
    try {
      const result = await send(url, this.#pool)
      await this.#waitForEndOfTurn()
      return result
    } catch (error) {
      if (error instanceof EtcdError) throw error
      this.#picker.reportFailure(url)
      // If the peer's host has restarted or a firewall has dropped its state, the idle connections
      // are dead too, and each of them would fail one more request.
      this.#pool.closeIdle()
      throw error
    }
  }

  /**
   * Each response arrives on its own connection. Releasing those of one turn of the event loop
   * together lets the member send them to a client in one write.
   */
  #waitForEndOfTurn(): Promise<void> {
    this.#endOfTurn ??= new Promise((resolve) => {
      setImmediate(() => {
        this.#endOfTurn = undefined
        resolve()
      })
    })
    return this.#endOfTurn
  }
}
