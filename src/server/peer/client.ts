// This module is the client for the short HTTP requests that members send each other outside of
// Raft: member lists, versions, promotions, leases and hashes. IDs in JSON bodies are 64-bit
// numbers, so they are parsed without rounding.

import { errorMessage } from '../../platform/error-message.js'
import { GeneralError } from '../../platform/operating-error.js'
import { type Clock, systemClock } from '../../platform/time/clock.js'
import { type Json, parseJson } from '../../protocol/etcd/exact-json.js'
import { LeaseInternalRequest, LeaseInternalResponse } from '../../protocol/etcd/gen/lease.js'
import { LeaseKeepAliveRequest, LeaseKeepAliveResponse } from '../../protocol/etcd/gen/rpc.js'
import { hexId } from '../../protocol/etcd/ids.js'
import { EtcdError, etcdErrorCode } from '../../protocol/etcd/rpc-errors.js'
import type { RenewalAttempt } from '../../storage/lease/lessor.js'
import { type MemberRecord, memberFromJson } from '../../storage/schema.js'
import type { ConnectionPool } from './connection-pool.js'
import { clusterIdMismatch, headerName, isFromOtherCluster, parseId } from './identity.js'
import { promotePath, promotionErrors } from './member-routes.js'
import type { PeerTlsSource } from './peer-url.js'
import { decodeAttempts, encodeIntegers, renewalBatchPath } from './renewal-batch.js'
import { type PeerResponse, sendRequest } from './request.js'
import type { LeaseTtl, PeerHashKv, VersionJson } from './transport.js'

export interface PeerRequestOptions {
  timeoutMs: number
  /** The TLS settings for https URLs. */
  tls?: PeerTlsSource
  /**
   * Only a request that the caller retries should use a pool, because the peer may close an idle
   * connection just when it is reused.
   */
  pool?: ConnectionPool
  clock?: Clock
  /**
   * If set, responses from any other cluster are rejected. A stale or mistaken URL may point to a
   * member of another cluster.
   */
  clusterId?: bigint
}

/** The same as etcd's request timeout with the default election timeout. */
const defaultTimeoutMs = 7_000

/**
 * The remaining TTL that an etcd member reports for every lease while it does not track their
 * expiry, which it does only as the leader. It is Go's longest duration, in seconds.
 */
const untrackedLeaseTtl = '9223372036'

interface PeerRequest {
  method: 'GET' | 'POST'
  path: string
  type?: string
  body?: Uint8Array
  /** The auth token of the client on whose behalf the request is sent. */
  token?: string | undefined
}

/** Tries the URLs in order and returns the first member list received. */
export async function getMembers(
  urls: readonly string[],
  options: PeerRequestOptions,
): Promise<{ clusterId: bigint; members: MemberRecord[] }> {
  const errors: string[] = []
  for (const url of urls) {
    try {
      const { headers, body } = requireOk(
        await requestPeer(url, { method: 'GET', path: '/members' }, options),
      )
      const clusterId = parseId(String(headers['x-etcd-cluster-id']))
      if (clusterId === undefined) throw new GeneralError('the response has no cluster ID')
      return { clusterId, members: parseMemberList(body) }
    } catch (error) {
      errors.push(`${url}: ${errorMessage(error)}`)
    }
  }
  throw new GeneralError(`no member responded: ${errors.join('; ')}`)
}

export async function getVersion(url: string, options: PeerRequestOptions): Promise<VersionJson> {
  const { body } = requireOk(await requestPeer(url, { method: 'GET', path: '/version' }, options))
  const fields = parseObject(body)
  const stringField = (name: string) => {
    const value = fields.get(name)
    return typeof value === 'string' ? value : undefined
  }
  const etcdserver = stringField('etcdserver')
  const etcdcluster = stringField('etcdcluster')
  if (etcdserver === undefined || etcdcluster === undefined) {
    throw new GeneralError(`the response contains no version: ${body.toString()}`)
  }
  // `storage` is optional, because etcd reports it only since 3.6.
  return { etcdserver, etcdcluster, storage: stringField('storage') ?? '' }
}

/**
 * Requests that the leader at `url` promote a learner to a voter.
 * @throws EtcdError with the same codes as MemberPromote
 */
export async function promoteMember(
  url: string,
  id: bigint,
  { token, ...options }: Partial<PeerRequestOptions> & Pick<PeerRequest, 'token'> = {},
): Promise<MemberRecord[]> {
  const response = await requestPeer(
    url,
    { method: 'POST', path: `${promotePath}${id}`, token },
    options,
  )
  const errorText = bodyText(response)
  const knownError = promotionErrors.find(({ status, text }) => {
    return response.status === status && errorText === text
  })
  if (knownError !== undefined) throw new EtcdError(knownError.code)
  return parseMemberList(requireOk(response).body)
}

/**
 * Renews a lease on the leader at `url`. Returns its TTL in seconds, or undefined if the lease does
 * not exist.
 */
export async function renewLease(
  url: string,
  id: bigint,
  options: Partial<PeerRequestOptions> = {},
): Promise<number | undefined> {
  const body = LeaseKeepAliveRequest.encode({ ID: String(id) }).finish()
  const response = await postLeaseRequest(url, '/leases', body, options)
  return response === undefined
    ? undefined
    : Number(LeaseKeepAliveResponse.decode(response.body).TTL)
}

/** With these statuses, etcd or a proxy that knows only etcd's paths refuses any other path. */
const unknownPathStatuses: readonly number[] = [403, 404, 405, 501]

/**
 * Tries to renew leases on the leader at `url`, and returns a result for each. Returns undefined if
 * the leader has no batches. After any other error status, only these leases need single requests.
 * @throws EtcdError if the member is not the leader, or is not ready yet
 */
export async function renewLeaseBatch(
  url: string,
  ids: readonly bigint[],
  options: Partial<PeerRequestOptions> = {},
): Promise<RenewalAttempt[] | undefined> {
  const content = { type: 'application/octet-stream', body: encodeIntegers(ids) }
  const request = { method: 'POST', path: renewalBatchPath, ...content } as const
  const response = await requestPeer(url, request, options)
  assertLeaderIsReady(response)
  if (response.status === 200) return decodeAttempts(response.body, ids.length)
  return unknownPathStatuses.includes(response.status) ? undefined : ids.map(() => 'mustWait')
}

/**
 * Fetches a lease's TTL from the leader at `url`. Returns undefined if the lease does not exist.
 * @throws EtcdError notLeader
 */
export async function fetchLeaseTimeToLive(
  url: string,
  id: bigint,
  keys: boolean,
  options: Partial<PeerRequestOptions> = {},
): Promise<LeaseTtl | undefined> {
  const LeaseTimeToLiveRequest = { ID: String(id), keys }
  const body = LeaseInternalRequest.encode({ LeaseTimeToLiveRequest }).finish()
  const response = await postLeaseRequest(url, '/leases/internal', body, options)
  if (response === undefined) return undefined
  const { LeaseTimeToLiveResponse: lease } = LeaseInternalResponse.decode(response.body)
  if (lease === undefined) throw new GeneralError('the response contains no lease')
  if (lease.TTL === untrackedLeaseTtl) throw new EtcdError('notLeader')
  return {
    ttlSeconds: Number(lease.grantedTTL),
    remainingSeconds: Number(lease.TTL),
    keys: lease.keys,
    revision: Number(lease.header?.revision ?? 0),
  }
}

/**
 * Fetches a peer's hash of its key-value store at `revision`.
 * @throws EtcdError compacted, futureRevision
 */
export async function fetchPeerHashKv(
  url: string,
  revision: number,
  options: Partial<PeerRequestOptions> = {},
): Promise<PeerHashKv> {
  const body = Buffer.from(JSON.stringify(revision === 0 ? {} : { revision }))
  const request = { path: '/members/hashkv', type: 'application/json', body }
  const response = await requestPeer(url, { method: 'GET', ...request }, options)
  const code = etcdErrorCode(`etcdserver: ${bodyText(response)}`)
  if (response.status === 400 && code !== undefined) throw new EtcdError(code)
  const fields = parseObject(requireOk(response).body)
  const header = fields.get('header')
  return {
    revision: header instanceof Map ? numberOrZero(header.get('revision')) : 0,
    hash: numberOrZero(fields.get('hash')),
    compactRevision: numberOrZero(fields.get('compact_revision')),
    hashRevision: numberOrZero(fields.get('hash_revision')),
  }
}

/**
 * Tries the URLs in order and returns the first version received, or undefined if all of them fail.
 */
export async function getFirstVersion(
  urls: readonly string[],
  timeoutMs: number,
  options: Partial<PeerRequestOptions> = {},
): Promise<VersionJson | undefined> {
  for (const url of urls) {
    try {
      return await getVersion(url, { ...options, timeoutMs })
    } catch {
      // Try the next URL.
    }
  }
  return undefined
}

/** Returns the downgrade status from the first URL that responds, or false if none does. */
export async function isDowngradeEnabled(
  urls: readonly string[],
  options: Partial<PeerRequestOptions> = {},
): Promise<boolean> {
  for (const url of urls) {
    try {
      const response = await requestPeer(
        url,
        { method: 'GET', path: '/downgrade/enabled' },
        options,
      )
      return bodyText(requireOk(response)) === 'true'
    } catch {
      // Try the next URL. The request also fails for etcd 3.4, which does not have this endpoint.
    }
  }
  return false
}

/**
 * Posts a lease request to the leader. Returns undefined if the lease does not exist.
 * @throws EtcdError if the member is not the leader, or is not ready yet
 */
async function postLeaseRequest(
  url: string,
  path: string,
  body: Uint8Array,
  options: Partial<PeerRequestOptions>,
): Promise<PeerResponse | undefined> {
  const type = 'application/protobuf'
  const response = await requestPeer(url, { method: 'POST', path, type, body }, options)
  if (response.status === 404 && bodyText(response) === 'lease not found') return undefined
  assertLeaderIsReady(response)
  return requireOk(response)
}

function assertLeaderIsReady(response: PeerResponse): void {
  if (response.status === 200) return
  if (response.status === 408) throw new EtcdError('timeoutWaitAppliedIndex')
  if (bodyText(response) === 'not a primary lessor') throw new EtcdError('notLeader')
}

async function requestPeer(
  url: string,
  { method, path, type, token, body = Buffer.alloc(0) }: PeerRequest,
  {
    timeoutMs = defaultTimeoutMs,
    tls,
    pool,
    clock = systemClock,
    clusterId,
  }: Partial<PeerRequestOptions>,
): Promise<PeerResponse> {
  const headers = {
    ...(type !== undefined && { 'Content-Type': type }),
    ...(token !== undefined && { Authorization: token }),
    ...(clusterId !== undefined && { [headerName.clusterId]: hexId(clusterId) }),
  }
  const limits = { clock, idleMs: timeoutMs, totalMs: timeoutMs }
  const target = { url, path, method, tls, pool } as const
  const response = await sendRequest({ ...target, headers, body, ...limits })
  if (clusterId !== undefined && isFromOtherCluster(clusterId, response.headers))
    throw new GeneralError(clusterIdMismatch)
  return response
}

/** Returns `response` if its status is 200, and throws otherwise. */
function requireOk(response: PeerResponse): PeerResponse {
  if (response.status === 200) return response
  throw new GeneralError(`${response.status} ${bodyText(response)}`)
}

const bodyText = ({ body }: PeerResponse): string => body.toString().replace(/\n$/, '')

function parseMemberList(body: Buffer): MemberRecord[] {
  const list = parseJson(body.toString())
  if (!Array.isArray(list))
    throw new GeneralError(`the response is not a member list: ${body.toString()}`)
  return list.map((fields) => {
    const member = memberFromJson(fields)
    if (member === undefined)
      throw new GeneralError(`the response is not a member list: ${body.toString()}`)
    const { promote: _, ...record } = member
    return record
  })
}

function parseObject(body: Buffer): Map<string, Json> {
  const value = parseJson(body.toString())
  if (value instanceof Map) return value
  throw new GeneralError(`the response is not a JSON object: ${body.toString()}`)
}

/** Reads an integer field. Go omits zero values from JSON, so a missing field is 0. */
const numberOrZero = (value: Json | undefined): number =>
  typeof value === 'bigint' ? Number(value) : 0
