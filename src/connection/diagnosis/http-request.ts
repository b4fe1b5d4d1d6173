// This module starts an HTTP/1.1 request to an address, on the route that gRPC calls take.

import http, { type ClientRequest } from 'node:http'
import https, { type RequestOptions } from 'node:https'
import { isIP } from 'node:net'
import tls, { type ConnectionOptions } from 'node:tls'
import type { Address } from '../../protocol/grpc/address.js'
import type { Route } from '../../protocol/grpc/client/dial.js'
import { withRacingLookup } from '../../protocol/grpc/client/racing-lookup.js'

export type RequestTlsOptions = RequestOptions & ConnectionOptions

interface HttpRequestOptions extends Pick<RequestOptions, 'path' | 'signal'> {
  readonly route: Route
  /** Undefined for a plaintext request. */
  readonly tlsOptions: RequestTlsOptions | undefined
}

/** Sends a GET request on a connection of its own. */
export function startHttpRequest(
  address: Address,
  { route: { lookup, tunnel }, tlsOptions, ...rest }: HttpRequestOptions,
): ClientRequest {
  const { get } = tlsOptions === undefined ? http : https
  const target = 'path' in address ? { socketPath: address.path } : address
  const options = { ...target, ...rest, ...tlsOptions }
  if (tunnel === undefined)
    return withRacingLookup(address, { lookup }, (it) => get({ ...options, agent: false, ...it }))
  const host = 'path' in address ? 'localhost' : address.host
  // SNI does not allow IP addresses.
  const identity = { host, ...(isIP(host) === 0 && { servername: host }) }
  const createConnection = () =>
    tlsOptions === undefined
      ? tunnel(address)
      : tls.connect({ ...identity, ...tlsOptions, socket: tunnel(address) })
  return get({ ...options, createConnection })
}
