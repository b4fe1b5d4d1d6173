// This module routes the non-gRPC HTTP requests on the client port: health checks, Prometheus
// metrics, /version, /debug/vars and the JSON gateway.

import type { IncomingMessage, ServerResponse } from 'node:http'
import type { Duplex } from 'node:stream'
import { ownValue } from '../../platform/own-value.js'
import { readOpenFileLimit } from '../../platform/process/open-file-limit.js'
import type { Clock } from '../../platform/time/clock.js'
import { hexId } from '../../protocol/etcd/ids.js'
import { clusterVersion, etcdVersion } from '../../protocol/etcd/version.js'
import type { HttpRequest } from '../../protocol/grpc/h2/http1-adapter.js'
import { type Handler, identifyPeer } from '../../protocol/grpc/server/server.js'
import { requestOverheadBytes } from '../config.js'
import type { MetricsRegistry } from '../metrics/registry.js'
import type { ServiceDeps } from '../rpc/service-deps.js'
import { type AccessDecision, checkAccess } from './access-control.js'
import { jsonBytesMax } from './gateway.js'
import { serveGateway } from './gateway-http.js'
import { isGatewayPath } from './gateway-paths.js'
import { serveWebSocket } from './gateway-websocket.js'
import { buildHealthReply, buildProbeReply, isProbePath, type RecordCheckResult } from './health.js'
import { jsonContentType, type Reply, sendReply, textError } from './reply.js'
import { isWebSocketUpgrade } from './websocket.js'

export interface HttpDeps {
  service: ServiceDeps
  /** The gRPC handlers by method path, for the gateway. */
  handlers: ReadonlyMap<string, Handler>
  metrics: MetricsRegistry
  /** The clock for connection timeouts. */
  clock: Clock
  /** Aborts when the server stops. Its reason is the error that is sent to streaming clients. */
  stopping: AbortSignal
  /** Records the result of one /livez or /readyz check in the metrics. */
  noteCheck: RecordCheckResult
  /** Records the result of a /health request in the metrics. */
  noteHealth(isHealthy: boolean): void
}

/** Handles an HTTP request on the client port. Resolves when it is done, and never rejects. */
export function handleHttp(
  deps: HttpDeps,
  request: HttpRequest,
  response: ServerResponse,
): Promise<void> {
  return withErrorHandling(deps, request, response, async (url) => {
    const { rejection, headers } = checkRequestAccess(deps.service, request, url)
    for (const [name, value] of Object.entries(headers)) response.setHeader(name, value)
    const { config } = deps.service
    if (rejection !== undefined) sendReply(response, rejection)
    else if (request.method === 'OPTIONS') sendReply(response, { status: 200, body: '' })
    else if (isGatewayPath(url.pathname) && config.enableGrpcGateway) {
      const bodyBytesMax = jsonBytesMax(config.maxRequestBytes + requestOverheadBytes)
      await serveGateway({ ...deps, bodyBytesMax, pathname: url.pathname }, request, response)
    } else sendReply(response, await buildReply(deps, url, request.method ?? 'GET'))
  })
}

/**
 * Takes over a WebSocket upgrade request for the gateway. Returns false for any other request,
 * which is then served as ordinary HTTP.
 */
export function tryHandleUpgrade(
  deps: HttpDeps,
  request: IncomingMessage,
  socket: Duplex,
  head: Buffer,
): boolean {
  const url = parseRequestUrl(request)
  const { config, log } = deps.service
  if (url === undefined || !config.enableGrpcGateway || !isGatewayPath(url.pathname)) return false
  if (!isWebSocketUpgrade(request) || request.method === 'OPTIONS') return false
  const { rejection, headers } = checkRequestAccess(deps.service, request, url)
  if (rejection !== undefined) return false
  const { address } = identifyPeer(request.socket)
  const bodyBytesMax = jsonBytesMax(config.maxRequestBytes + requestOverheadBytes)
  const gatewayDeps = { ...deps, log, address, headers, bodyBytesMax, pathname: url.pathname }
  serveWebSocket(gatewayDeps, request, socket, head).catch((error: Error) => {
    log.warn('websocket failed', { path: url.pathname, error: error.message })
    socket.destroy()
  })
  return true
}

/**
 * Parses the URL and runs `handle`, making sure that the client gets an error response or a closed
 * connection if either fails.
 */
async function withErrorHandling(
  { service }: HttpDeps,
  request: HttpRequest,
  response: ServerResponse,
  handle: (url: URL) => Promise<void>,
): Promise<void> {
  const url = parseRequestUrl(request)
  if (url === undefined) {
    sendReply(response, textError(400, 'malformed request target'))
    return
  }
  await handle(url).catch((error: Error) => {
    service.log.warn('http request failed', { path: url.pathname, error: error.message })
    if (response.headersSent) response.destroy()
    else sendReply(response, textError(500, error.message))
  })
}

/** Returns the request's URL, or undefined if its target is malformed, as in `GET //`. */
function parseRequestUrl({ url = '/' }: HttpRequest): URL | undefined {
  try {
    return new URL(url, baseUrl)
  } catch {
    return undefined
  }
}

/**
 * The base for resolving a request target. The target is usually a path, but may be an absolute URL
 * with its own host.
 */
const baseUrl = 'http://localhost'

function checkRequestAccess(
  { config, auth }: ServiceDeps,
  { headers, socket, url = '/' }: HttpRequest,
  { host, pathname }: URL,
): AccessDecision {
  const { cors, hostWhitelist, clientCertAuth, enableGrpcGateway } = config
  const isCommonNameUser = clientCertAuth && enableGrpcGateway && auth.isEnabled
  const accessRequest = {
    host: /^[a-z]+:/i.test(url) ? host : (headers.host ?? String(headers[':authority'] ?? '')),
    origin: headers.origin ?? '',
    isTls: 'encrypted' in socket,
    commonName: identifyPeer(socket).commonName ?? '',
    isGateway: isGatewayPath(pathname),
  }
  return checkAccess({ cors, hostWhitelist, isCommonNameUser }, accessRequest)
}

/**
 * Handles a request on the metrics port, which serves only metrics and health checks and applies no
 * access control.
 */
export function handleMetrics(
  deps: HttpDeps,
  request: HttpRequest,
  response: ServerResponse,
): void {
  void withErrorHandling(deps, request, response, async (url) => {
    const isKnownPath = isProbePath(url.pathname) || metricsPaths.has(url.pathname)
    sendReply(
      response,
      isKnownPath ? await buildReply(deps, url, request.method ?? 'GET') : notFound,
    )
  })
}

const metricsPaths: ReadonlySet<string> = new Set(['/metrics', '/health'])

async function buildReply(deps: HttpDeps, url: URL, method: string): Promise<Reply> {
  const handler = findRoute(url.pathname)
  if (handler === undefined) return notFound
  const isAnyMethod = url.pathname === '/metrics'
  if (method !== 'GET' && !isAnyMethod) return textError(405, 'Method Not Allowed')
  return (await handler(deps, url)) ?? notFound
}

const notFound = textError(404, '404 page not found')

type RouteHandler = (deps: HttpDeps, url: URL) => Promise<Reply | undefined> | Reply

function findRoute(pathname: string): RouteHandler | undefined {
  if (isProbePath(pathname)) {
    return ({ service, noteCheck }, url) => buildProbeReply(service, url, noteCheck)
  }
  return ownValue(routes, pathname)
}

const routes: Readonly<Record<string, RouteHandler>> = {
  '/health': async ({ service, noteHealth }, { searchParams }) => {
    const health = await buildHealthReply(service, searchParams)
    noteHealth(health.status === 200)
    return health
  },
  '/version': ({ service }) => versionReply(service),
  '/metrics': ({ metrics }) => ({
    status: 200,
    type: metricsContentType,
    body: metrics.renderText(),
  }),
  '/debug/vars': ({ service }) => ({
    status: 200,
    type: 'application/json; charset=utf-8',
    body: debugVars(service),
  }),
}

const metricsContentType = 'text/plain; version=0.0.4; charset=utf-8'

function versionReply({ membership }: ServiceDeps): Reply {
  const etcdcluster = membership.agreedVersion ?? clusterVersion
  const body = { etcdserver: etcdVersion, etcdcluster, storage: membership.storageVersion }
  return { status: 200, type: jsonContentType, body: JSON.stringify(body) }
}

const stateNames = {
  leader: 'StateLeader',
  follower: 'StateFollower',
  candidate: 'StateCandidate',
  preCandidate: 'StatePreCandidate',
} as const

/** Public format: one member in `raft.status.progress` of /debug/vars. */
interface ProgressJson {
  match: number
  next: number
  state: string
}

/**
 * Builds the body of /debug/vars: the Raft status and some process information, for manual
 * debugging.
 */
function debugVars({ node, config }: ServiceDeps): string {
  const { id, term, vote, commit, leader, role, leadTransferee, progress } = node.status()
  const followers = [...progress].map(([member, { match, next, state }]) => [
    hexId(member),
    { match, next, state: String(state) } satisfies ProgressJson,
  ])
  const vars = {
    cmdline: ['tsctl', 'server', `--name=${config.name}`],
    file_descriptor_limit: readOpenFileLimit() ?? 0,
    memstats: { Sys: process.memoryUsage().rss, HeapAlloc: process.memoryUsage().heapUsed },
    'raft.status': {
      id: hexId(id),
      term,
      vote: hexId(vote),
      commit,
      lead: hexId(leader),
      raftState: stateNames[role],
      applied: node.appliedIndex,
      progress: Object.fromEntries(followers),
      leadtransferee: hexId(leadTransferee),
    },
  }
  return `${JSON.stringify(vars, null, 1)}\n`
}
