// This module opens connections through a forward proxy, with SOCKS5 or with HTTP's CONNECT. The
// proxy receives the target's host name and resolves it. A Unix socket is a file of this machine,
// so it is opened directly.

import { once } from 'node:events'
import net from 'node:net'
import { Duplex } from 'node:stream'
import { errorMessage } from '../../platform/error-message.js'
import type { Address } from '../../protocol/grpc/address.js'
import { connectToFastest } from '../../protocol/grpc/client/address-race.js'
import type { Route } from '../../protocol/grpc/client/dial.js'
import { toDialError } from '../../protocol/grpc/client/dial-error.js'
import type { ForwardProxy } from '../connection.js'
import { ProxyError } from './proxy-error.js'
import type { TunnelRequest } from './proxy-url.js'

/** Returns the route through `proxy`, or the direct one. `lookup` resolves the proxy's own name. */
export function routeThrough(proxy: ForwardProxy | undefined, { lookup }: Route = {}): Route {
  if (proxy === undefined) return { lookup }
  return { tunnel: (address) => new Tunnel(address, proxy, { lookup }) }
}

/** A connection to one address. It emits `connect` when it is open, and buffers earlier writes. */
class Tunnel extends Duplex {
  #socket: net.Socket
  #isOpen = false

  constructor(address: Address, proxy: ForwardProxy, route: Route) {
    super({ allowHalfOpen: false })
    let opening: Promise<unknown>
    if ('path' in address) {
      this.#socket = this.#adopt(net.connect({ path: address.path }))
      opening = once(this.#socket, 'connect')
    } else {
      const { first, winner } = connectToFastest({ host: proxy.host, port: proxy.port, ...route })
      this.#socket = first
      const connecting = winner.then((socket) => this.#adopt(socket))
      opening = handshake(connecting, { proxy, target: address })
    }
    opening.then(
      () => this.#onOpen(),
      (error: Error) => this.destroy(error),
    )
  }

  #adopt(socket: net.Socket): net.Socket {
    this.#socket = socket.setNoDelay(true)
    // The handshake reports its own errors.
    return socket.on('error', (error) => this.#isOpen && this.destroy(error))
  }

  #onOpen(): void {
    if (this.destroyed) return
    const socket = this.#socket
    this.#isOpen = true
    socket.on('data', (chunk: Buffer) => this.push(chunk) || socket.pause())
    socket.on('end', () => this.push(null))
    this.emit('connect')
  }

  override _read(): void {
    this.#whenOpen(() => this.#socket.resume())
  }

  override _writev(chunks: { chunk: Buffer }[], callback: (error?: Error | null) => void): void {
    const bytes = Buffer.concat(chunks.map(({ chunk }) => chunk))
    this.#whenOpen(() => this.#socket.write(bytes, callback))
  }

  override _final(callback: () => void): void {
    this.#whenOpen(() => this.#socket.end(callback))
  }

  override _destroy(error: Error | null, callback: (error: Error | null) => void): void {
    this.#socket.destroy()
    callback(error)
  }

  #whenOpen(action: () => void): void {
    if (this.#isOpen) action()
    else this.once('connect', action)
  }
}

/** Makes the proxy connect to the target, once it has been reached. Throws a ProxyError. */
async function handshake(connecting: Promise<net.Socket>, request: TunnelRequest): Promise<void> {
  const { proxy } = request
  const socket = await connecting.catch((error: unknown) => {
    const { reason } = toDialError(proxy, error, { usesTls: false, hasConnected: true })
    throw new ProxyError('proxyDown', proxy.name, reason)
  })
  const { requestTunnel } = await (proxy.protocol === 'http'
    ? import('./http-connect.js')
    : import('./socks5.js'))
  if (socket.destroyed) throw new ProxyError('notProxy', proxy.name, 'it closed the connection')
  await requestTunnel(socket, request).catch((error: unknown) => {
    if (error instanceof ProxyError) throw error
    throw new ProxyError('notProxy', proxy.name, errorMessage(error))
  })
}
