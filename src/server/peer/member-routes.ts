// This module serves the non-Raft endpoints of the peer port: the member list, versions, learner
// promotion, lease requests forwarded to the leader, and hashes for corruption checks.

import type { IncomingMessage, ServerResponse } from 'node:http'
import { errorMessage } from '../../platform/error-message.js'
import type { Clock } from '../../platform/time/clock.js'
import { parseJson } from '../../protocol/etcd/exact-json.js'
import { LeaseInternalRequest, LeaseInternalResponse } from '../../protocol/etcd/gen/lease.js'
import { LeaseKeepAliveRequest, LeaseKeepAliveResponse } from '../../protocol/etcd/gen/rpc.js'
import { hexId } from '../../protocol/etcd/ids.js'
import { EtcdError, isEtcdError } from '../../protocol/etcd/rpc-errors.js'
import { encodeMember, type MemberRecord } from '../../storage/schema.js'
import {
  readWholeBody,
  sendError,
  sendJson,
  sendJsonError,
  sendMethodNotAllowed,
  sendResponse,
} from './http-io.js'
import { clusterIdMismatch, headerName, isFromOtherCluster } from './identity.js'
import { decodeIntegers, encodeAttempts, renewalBatchPath } from './renewal-batch.js'
import type { PeerHandlers, PeerHashKv } from './transport.js'

/**
 * The size limit of a request body, as in etcd 3.7. It is small because every request here consists
 * of numbers only.
 */
const requestBytesMax = 64 * 1024

export interface MemberRouteDeps {
  clusterId: bigint
  clock: Clock
  handlers: Omit<PeerHandlers, 'step' | 'receiveSnapshot'>
}

type RouteHandler = (
  deps: MemberRouteDeps,
  request: IncomingMessage,
  response: ServerResponse,
) => Promise<void> | void

interface MemberRoute {
  method: 'GET' | 'POST'
  /** The value of the Allow header in a 405 response. */
  allow?: 'GET' | 'POST'
  /** Whether the response carries the cluster ID header. */
  sendsClusterId: boolean
  serve: RouteHandler
}

export const promotePath = '/members/promote/'

const createLeaseRoute = (serve: RouteHandler): MemberRoute => ({
  method: 'POST',
  sendsClusterId: false,
  serve,
})

function createGetRoute(serve: RouteHandler, sendsClusterId: boolean): MemberRoute {
  return { method: 'GET', allow: 'GET', sendsClusterId, serve }
}

/** Returns the handler for `path`, or undefined if there is none. */
export function findMemberRoute(path: string): RouteHandler | undefined {
  const route = path.startsWith(promotePath) ? promoteRoute : routes.get(path)
  if (route === undefined) return undefined
  return (deps, request, response) => {
    if (request.method !== route.method) return sendMethodNotAllowed(response, route.allow)
    if (isFromOtherCluster(deps.clusterId, request.headers))
      return sendError(response, 412, clusterIdMismatch)
    if (route.sendsClusterId) response.setHeader(headerName.clusterId, hexId(deps.clusterId))
    return route.serve(deps, request, response)
  }
}

/**
 * Serves /raft/probing. It accepts any method and any sender, because it reveals only that this
 * member is alive.
 */
export function serveProbing({ clock }: { clock: Clock }, response: ServerResponse): void {
  const now = new Date(clock.wall()).toISOString()
  const body = `{"OK":true,"Now":"${now}"}\n`
  sendResponse(response, 200, { type: 'text/plain; charset=utf-8', body })
}

function serveMembers({ handlers }: MemberRouteDeps, _: unknown, response: ServerResponse): void {
  sendJson(response, 200, `${memberListJson(handlers.members())}\n`)
}

function serveVersion({ handlers }: MemberRouteDeps, _: unknown, response: ServerResponse): void {
  const { etcdserver, etcdcluster, storage } = handlers.version()
  sendJson(response, 200, JSON.stringify({ etcdserver, etcdcluster, storage }))
}

function serveDowngradeEnabled(
  { handlers }: MemberRouteDeps,
  _: unknown,
  response: ServerResponse,
): void {
  const body = String(handlers.isDowngradeEnabled())
  sendResponse(response, 200, { type: 'text/plain; charset=utf-8', body })
}

const servePromotion: RouteHandler = async ({ handlers }, request, response) => {
  const idText = (request.url ?? '').slice(promotePath.length)
  const id = /^\d{1,20}$/.test(idText) ? BigInt(idText) : undefined
  if (id === undefined || id >= 2n ** 64n) {
    return sendError(response, 404, `member ${idText} not found in cluster`)
  }
  const closed = new AbortController()
  response.once('close', () => closed.abort())
  const token = request.headers.authorization || undefined
  try {
    const members = await handlers.promote(id, { token, signal: closed.signal })
    sendJson(response, 200, `${memberListJson(members)}\n`)
  } catch (error) {
    const knownError = promotionErrors.find(({ code }) => isEtcdError(error, code))
    if (knownError === undefined) sendJsonError(response, 500, 'Internal Server Error')
    else sendError(response, knownError.status, knownError.text)
  }
}

/** The HTTP status and text that represent each promotion error between members. */
export const promotionErrors = [
  { code: 'memberNotFound', status: 404, text: 'membership: ID not found' },
  {
    code: 'memberNotLearner',
    status: 412,
    text: 'membership: can only promote a learner member',
  },
  {
    code: 'learnerNotReady',
    status: 412,
    text: 'etcdserver: can only promote a learner member which is in sync with leader',
  },
  // etcd sends status 500 for these, which would hide the cause from the client.
  { code: 'userEmpty', status: 401, text: 'auth: user name is empty' },
  { code: 'invalidAuthToken', status: 401, text: 'auth: invalid auth token' },
  { code: 'permissionDenied', status: 403, text: 'auth: permission denied' },
] as const

const serveHashKv: RouteHandler = async ({ handlers, clock, clusterId }, request, response) => {
  const body = await readWholeBody(request, clock, requestBytesMax)
  if (body === undefined) return sendError(response, 400, 'error reading body')
  const params = parseJson(body.toString())
  const revision = params instanceof Map ? (params.get('revision') ?? 0n) : undefined
  if (typeof revision !== 'bigint') return sendError(response, 400, 'error unmarshalling request')
  try {
    const responseJson = hashJson(await handlers.hashKv(Number(revision)))
    response.setHeader(headerName.clusterId, hexId(clusterId))
    sendJson(response, 200, responseJson)
  } catch (error) {
    if (!(error instanceof EtcdError)) throw error
    sendError(response, 400, error.message.replace(/^etcdserver: /, ''))
  }
}

/** Public format: the response to a peer's hash request. Zeros are omitted, as in Go. */
interface HashKvJson {
  header: { revision: number | undefined }
  hash: number | undefined
  compact_revision: number | undefined
  hash_revision: number | undefined
}

function hashJson(result: PeerHashKv): string {
  const json: HashKvJson = {
    header: { revision: result.revision || undefined },
    hash: result.hash || undefined,
    compact_revision: result.compactRevision || undefined,
    hash_revision: result.hashRevision || undefined,
  }
  return JSON.stringify(json)
}

const serveRenewal: RouteHandler = async ({ handlers, clock }, request, response) => {
  const params = await readRequest(request, response, clock, LeaseKeepAliveRequest)
  if (params === undefined) return
  await sendLeaseResponse(response, async () => {
    const ttl = await handlers.renewLease(BigInt(params.ID))
    if (ttl === undefined) return undefined
    const fields = { header: undefined, ID: params.ID, TTL: String(ttl) }
    return LeaseKeepAliveResponse.encode(fields).finish()
  })
}

const serveRenewalBatch: RouteHandler = async ({ handlers, clock }, request, response) => {
  const ids = await readRequest(request, response, clock, { decode: decodeIntegers })
  if (ids === undefined) return
  const getBody = async () => encodeAttempts(await handlers.tryRenewLeases(ids))
  await sendLeaseResponse(response, getBody, 'application/octet-stream')
}

const serveTimeToLive: RouteHandler = async ({ handlers, clock }, request, response) => {
  const params = await readRequest(request, response, clock, LeaseInternalRequest)
  if (params === undefined) return
  const { ID = '0', keys = false } = params.LeaseTimeToLiveRequest ?? {}
  await sendLeaseResponse(response, async () => {
    const lease = await handlers.leaseTimeToLive(BigInt(ID), keys)
    if (lease === undefined) return undefined
    // The requesting member fills in the other header fields; etcd does so too.
    const revision = String(lease.revision)
    const header = { cluster_id: '0', member_id: '0', revision, raft_term: '0' }
    return LeaseInternalResponse.encode({
      LeaseTimeToLiveResponse: {
        header,
        ID,
        TTL: String(lease.remainingSeconds),
        grantedTTL: String(lease.ttlSeconds),
        keys: [...lease.keys],
      },
    }).finish()
  })
}

/** Reads and decodes a request body. On failure, sends a 400 response and returns undefined. */
async function readRequest<T>(
  request: IncomingMessage,
  response: ServerResponse,
  clock: Clock,
  codec: { decode(bytes: Buffer): T },
): Promise<T | undefined> {
  const body = await readWholeBody(request, clock, requestBytesMax)
  try {
    if (body !== undefined) return codec.decode(body)
    sendError(response, 400, 'error reading body')
  } catch {
    sendError(response, 400, 'error unmarshalling request')
  }
  return undefined
}

async function sendLeaseResponse(
  response: ServerResponse,
  getBody: () => Promise<Uint8Array | undefined>,
  type = 'application/protobuf',
) {
  let body: Uint8Array | undefined
  try {
    body = await getBody()
  } catch (error) {
    if (isEtcdError(error, 'timeoutWaitAppliedIndex')) {
      const text = 'waiting for node to catch up its applied index has timed out'
      return sendError(response, 408, text)
    }
    if (isEtcdError(error, 'leaseNotFound')) return sendError(response, 404, 'lease not found')
    const isNotLeader = isEtcdError(error, 'notLeader')
    return sendError(response, 400, isNotLeader ? 'not a primary lessor' : errorMessage(error))
  }
  if (body === undefined) sendError(response, 404, 'lease not found')
  else sendResponse(response, 200, { type, body })
}

const memberListJson = (members: readonly MemberRecord[]): string =>
  `[${members.map((member) => encodeMember(member)).join(',')}]`

const routes: ReadonlyMap<string, MemberRoute> = new Map([
  ['/members', createGetRoute(serveMembers, true)],
  ['/members/hashkv', createGetRoute(serveHashKv, false)],
  ['/version', createGetRoute(serveVersion, false)],
  ['/downgrade/enabled', createGetRoute(serveDowngradeEnabled, true)],
  ['/leases', createLeaseRoute(serveRenewal)],
  [renewalBatchPath, createLeaseRoute(serveRenewalBatch)],
  ['/leases/internal', createLeaseRoute(serveTimeToLive)],
])

const promoteRoute: MemberRoute = {
  method: 'POST',
  allow: 'POST',
  sendsClusterId: true,
  serve: servePromotion,
}
