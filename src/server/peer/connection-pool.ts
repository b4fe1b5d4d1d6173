// `ConnectionPool` keeps HTTP connections to peers open between requests, because a TLS handshake
// costs as much as dozens of requests. It opens a connection whenever none is idle, so its
// owner bounds their number by limiting the requests in flight.
import http from 'node:http'
import https from 'node:https'
import type { Duplex } from 'node:stream'
import { type PeerTlsSource, tlsOptions } from './peer-url.js'

export class ConnectionPool {
  readonly #http = new http.Agent({ keepAlive: true })
  readonly #https: https.Agent

  constructor(tls: PeerTlsSource | undefined) {
    this.#https = new TlsAgent(tls)
  }

  get hasIdle(): boolean {
    return this.#idleSockets().some((socket) => !socket.destroyed)
  }

  agentFor({ isTls }: { isTls: boolean }): http.Agent {
    return isTls ? this.#https : this.#http
  }

  /** Closes the connections that have no request in flight. */
  closeIdle(): void {
    for (const socket of this.#idleSockets()) socket.destroy()
  }

  /** Closes all connections, which fails their requests. */
  close(): void {
    this.#http.destroy()
    this.#https.destroy()
  }

  #idleSockets(): Duplex[] {
    const lists = [this.#http, this.#https].flatMap(({ freeSockets }) => Object.values(freeSockets))
    return lists.flatMap((sockets) => sockets ?? [])
  }
}

/** Gets the TLS settings for each connection and not for each request, because that reads files. */
class TlsAgent extends https.Agent {
  readonly #tls: PeerTlsSource | undefined

  constructor(tls: PeerTlsSource | undefined) {
    // A resumed session would keep the old certificates of both sides, and would skip the checks of
    // the peer's name and revocation.
    super({ keepAlive: true, maxCachedSessions: 0 })
    this.#tls = tls
  }

  override createConnection(options: https.RequestOptions): Duplex | null | undefined {
    return super.createConnection({ ...options, ...tlsOptions(this.#tls) })
  }
}
