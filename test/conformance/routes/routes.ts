// This module lists the routes by which a client reaches a cluster.
import {
  type Balancer,
  startHttp2Proxy,
  startTcpBalancer,
} from '../../support/network/balancers.js'
import { startConnectProxy, startSocksProxy } from '../../support/network/forward-proxies.js'
import {
  needsHaproxy,
  needsNginx,
  startHaproxy,
  startNginx,
} from '../../support/network/real-balancers.js'
import type { ServerTlsFiles } from '../../support/network/tls-fixture.js'
import type { SkipOptions } from '../../support/runner/skipping.js'
import { needsEtcd, startGrpcProxy } from '../../support/servers/real-etcd.js'
import type { Member } from './members.js'

/**
 * What a client can address through a route, which decides whether a command may refuse.
 *
 * - `every member`: each member, at its advertised URL or on one of several connections.
 * - `one member`: only m2, which is a follower.
 * - `any member`: a member that the route chooses anew for each call.
 * - `grpc-proxy`: the same, and the proxy lists itself in place of the members.
 */
export type Reach = 'every member' | 'one member' | 'any member' | 'grpc-proxy'

export interface Route {
  readonly name: string
  readonly reach: Reach
  /** Whether the members advertise the URLs at which they listen, instead of closed ports. */
  readonly hasOpenMembers?: true
  /** Whether HTTP requests, such as those for /metrics, fail at the endpoint. */
  readonly isGrpcOnly?: boolean
  /** Whether a client's TLS ends at the route, which then calls the members without TLS. */
  readonly terminatesTls?: boolean
  readonly needs?: SkipOptions
  /** `tls` is set if the client uses TLS. */
  open(members: readonly Member[], tls: ServerTlsFiles | undefined): Promise<OpenRoute>
}

export interface OpenRoute extends AsyncDisposable {
  /** The global flags that select the route, by name. */
  readonly flags: { readonly endpoints: string; readonly 'proxy-url'?: string }
}

const openAt = (balancer: Balancer, tls: ServerTlsFiles | undefined): OpenRoute => ({
  flags: { endpoints: `${tls ? 'https' : 'http'}://${balancer.endpoint}` },
  [Symbol.asyncDispose]: () => balancer[Symbol.asyncDispose](),
})

/** The route forwards bytes, so a client's TLS ends at a member. */
const through =
  (start: (targets: string[]) => Promise<Balancer>): Route['open'] =>
  async (members, tls) =>
    openAt(await start(members.map(({ clientEndpoint }) => clientEndpoint)), tls)

const terminatingTls = (
  start: (targets: string[], tls?: ServerTlsFiles) => Promise<Balancer>,
): Pick<Route, 'open' | 'terminatesTls'> => ({
  terminatesTls: true,
  async open(members, tls) {
    const targets = members.map(({ endpoint }) => endpoint)
    return openAt(await start(targets, tls), tls)
  },
})

const advertisedUrls = (members: readonly Member[]): string =>
  members.map(({ advertisedUrl }) => advertisedUrl).join()

/** The proxy reaches each member at its advertised URL, which is closed for the client. */
const throughForwardProxy =
  (start: typeof startSocksProxy): Route['open'] =>
  async (members) => {
    const hosts = members.map((it) => [new URL(it.advertisedUrl).host, it.clientEndpoint])
    const proxy = await start({ hosts: Object.fromEntries(hosts) })
    return {
      flags: { endpoints: advertisedUrls(members), 'proxy-url': proxy.url },
      [Symbol.asyncDispose]: () => proxy[Symbol.asyncDispose](),
    }
  }

/** The results of this route are the reference for all others. */
export const direct: Route = {
  name: 'a direct connection',
  reach: 'every member',
  hasOpenMembers: true,
  open: async (members) => ({
    flags: { endpoints: advertisedUrls(members) },
    async [Symbol.asyncDispose]() {},
  }),
}

/** CI uses each of these routes. */
export const basicRoutes: readonly Route[] = [
  direct,
  {
    name: 'a tunnel',
    reach: 'one member',
    open: through((targets) => startTcpBalancer(targets.slice(1, 2))),
  },
  {
    name: 'a TCP balancer',
    reach: 'every member',
    open: through((targets) => startTcpBalancer(targets)),
  },
  {
    name: 'a TCP balancer beside open members',
    reach: 'every member',
    hasOpenMembers: true,
    open: through((targets) => startTcpBalancer(targets)),
  },
  {
    name: 'an HTTP/2 proxy',
    reach: 'any member',
    isGrpcOnly: true,
    ...terminatingTls(startHttp2Proxy),
  },
  {
    name: 'an HTTP/2 proxy beside open members',
    reach: 'every member',
    hasOpenMembers: true,
    isGrpcOnly: true,
    ...terminatingTls(startHttp2Proxy),
  },
  {
    name: 'etcd grpc-proxy',
    reach: 'grpc-proxy',
    needs: needsEtcd,
    ...terminatingTls((targets, tls) => startGrpcProxy(targets.join(), tls)),
  },
  { name: 'a SOCKS5 proxy', reach: 'every member', open: throughForwardProxy(startSocksProxy) },
  { name: 'a CONNECT proxy', reach: 'every member', open: throughForwardProxy(startConnectProxy) },
]

export const allRoutes: readonly Route[] = [
  ...basicRoutes,
  {
    name: 'nginx',
    reach: 'any member',
    isGrpcOnly: true,
    needs: needsNginx,
    ...terminatingTls(startNginx),
  },
  {
    name: 'HAProxy in mode tcp',
    reach: 'every member',
    needs: needsHaproxy,
    open: through((targets) => startHaproxy(targets, 'tcp')),
  },
  {
    name: 'HAProxy in mode h2',
    reach: 'any member',
    isGrpcOnly: true,
    needs: needsHaproxy,
    ...terminatingTls((targets, tls) => startHaproxy(targets, 'h2', tls)),
  },
]
