// This module opens the socket of a plaintext client connection.
import net, { type LookupFunction } from 'node:net'
import type { Duplex } from 'node:stream'
import type { Clock } from '../../../platform/time/clock.js'
import type { Address } from '../address.js'
import type { ClientSocket } from './client-socket.js'
import { dialNatively } from './native-dial.js'
import { RacingSocket } from './racing-socket.js'
import { openWithReadBuffer, type ZeroCopyReads } from './read-buffer.js'
import { sharedLookup } from './shared-lookup.js'

/** How an address is reached. By default, the system resolves it and a socket connects to it. */
export interface Route {
  /** Replaces the system resolver. */
  readonly lookup?: LookupFunction | undefined
  /**
   * Returns the stream to use instead of a socket. It emits `connect` once it has reached
   * `address`, and is destroyed with an error if it cannot.
   */
  readonly tunnel?: ((address: Address) => Duplex) | undefined
  /** Times the race among the addresses of a name. The default is the system's clock. */
  readonly clock?: Clock
}

/** Returns whether a route needs nothing that only the `node:` modules support. */
export const isDefaultRoute = ({ lookup, tunnel }: Route): boolean =>
  lookup === undefined && tunnel === undefined

export function dial(address: Address, route: Route = {}): ClientSocket {
  if (dialNatively !== undefined && isDefaultRoute(route)) return dialNatively(address)
  if (route.tunnel !== undefined) return asClientSocket(route.tunnel(address))
  return openSocket(address, route, (target) =>
    openWithReadBuffer((onread) => net.connect({ ...target, onread })),
  )
}

/** Opens a socket of `node:net` or `node:tls` with `open`, and races the addresses of a name. */
export function openSocket<S extends net.Socket & ZeroCopyReads>(
  address: Address,
  { lookup, clock }: Route,
  open: (target: Address) => S,
): S | RacingSocket<S> {
  if ('path' in address) return open({ path: address.path })
  const { host, port } = address
  if (net.isIP(host) !== 0) return open({ host, port })
  return new RacingSocket({ host, port, lookup, clock }, open)
}

/** Returns the options with which `node:net` and `node:tls` connect to `address`. */
export function socketOptions(address: Address, { lookup = sharedLookup }: Route) {
  if ('path' in address) return { path: address.path }
  const { host, port } = address
  return { host, port, lookup }
}

function asClientSocket(stream: Duplex): ClientSocket {
  const socket = Object.assign(stream, { bytesRead: 0, setNoDelay: () => undefined })
  // A `data` listener would start the flow before the connection has attached its own.
  const push = stream.push.bind(stream)
  socket.push = (chunk: Buffer | null) => {
    socket.bytesRead += chunk?.length ?? 0
    return push(chunk)
  }
  return socket
}
