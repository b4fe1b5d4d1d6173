// member-routes.ts: what others ask outside of raft: who the members are and what they speak,
// leases as only the leader knows them, hashes to compare.
import type { IncomingMessage, ServerResponse } from 'node:http'
import type { Clock } from '../../platform/clock.js'
import { parseJson } from '../../protocol/etcd/exact-json.js'
import { LeaseInternalRequest, LeaseInternalResponse } from '../../protocol/etcd/gen/lease.js'
import { LeaseKeepAliveRequest, LeaseKeepAliveResponse } from '../../protocol/etcd/gen/rpc.js'
import { EtcdError } from '../../protocol/etcd/rpc-errors.js'
import { encodeMember, type MemberRecord, memberHex } from '../../storage/schema.js'
import { answer, answerJson, refuse, refuseJson, refuseMethod, wholeBody } from './answer.js'
import { headerName, isOfOther, otherCluster } from './identity.js'
import type { PeerHandlers, PeerHashKv } from './transport.js'

/** As etcd 3.7. Every question here is a few numbers. */
const questionBytesMax = 64 * 1024

export interface MemberRouteParts {
  clusterId: bigint
  clock: Clock
  handlers: Omit<PeerHandlers, 'step' | 'receiveSnapshot'>
}

type Serve = (
  parts: MemberRouteParts,
  request: IncomingMessage,
  response: ServerResponse,
) => Promise<void> | void

interface MemberRoute {
  method: 'GET' | 'POST'
  /** What 405 says to be allowed. */
  allow?: 'GET' | 'POST'
  isOfCluster: boolean
  serve: Serve
}

export const promotePath = '/members/promote/'

const leaseRoute = (serve: Serve): MemberRoute => ({ method: 'POST', isOfCluster: false, serve })

function getRoute(serve: Serve, isOfCluster: boolean): MemberRoute {
  return { method: 'GET', allow: 'GET', isOfCluster, serve }
}

/** Undefined: there is nothing at that path. */
export function memberRoute(path: string): Serve | undefined {
  const route = path.startsWith(promotePath) ? promoteRoute : routes.get(path)
  if (route === undefined) return undefined
  return (parts, request, response) => {
    if (request.method !== route.method) return refuseMethod(response, route.allow)
    if (isOfOther(parts.clusterId, request.headers)) return refuse(response, 412, otherCluster)
    if (route.isOfCluster) response.setHeader(headerName.clusterId, memberHex(parts.clusterId))
    return route.serve(parts, request, response)
  }
}

/** Any method, no check: whoever can ask can hear that this member lives. */
export function serveProbing({ clock }: { clock: Clock }, response: ServerResponse): void {
  const now = new Date(clock.wall()).toISOString()
  const body = `{"OK":true,"Now":"${now}"}\n`
  answer(response, 200, { type: 'text/plain; charset=utf-8', body })
}

function serveMembers({ handlers }: MemberRouteParts, _: unknown, response: ServerResponse): void {
  answerJson(response, 200, `${memberList(handlers.members())}\n`)
}

function serveVersion({ handlers }: MemberRouteParts, _: unknown, response: ServerResponse): void {
  const { etcdserver, etcdcluster, storage } = handlers.version()
  answerJson(response, 200, JSON.stringify({ etcdserver, etcdcluster, storage }))
}

function serveDowngradeEnabled(
  { handlers }: MemberRouteParts,
  _: unknown,
  response: ServerResponse,
): void {
  const body = String(handlers.isDowngradeEnabled())
  answer(response, 200, { type: 'text/plain; charset=utf-8', body })
}

const servePromotion: Serve = async ({ handlers }, request, response) => {
  const text = (request.url ?? '').slice(promotePath.length)
  const id = /^\d{1,20}$/.test(text) ? BigInt(text) : undefined
  if (id === undefined || id >= 2n ** 64n) {
    return refuse(response, 404, `member ${text} not found in cluster`)
  }
  try {
    const members = await handlers.promote(id)
    answerJson(response, 200, `${memberList(members)}\n`)
  } catch (error) {
    const known = promotionErrors.find(({ code }) => isCode(error, code))
    if (known === undefined) refuseJson(response, 500, 'Internal Server Error')
    else refuse(response, known.status, known.text)
  }
}

/** How the errors of a promotion travel between members. */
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
] as const

const serveHashKv: Serve = async ({ handlers, clock, clusterId }, request, response) => {
  const body = await wholeBody(request, clock, questionBytesMax)
  if (body === undefined) return refuse(response, 400, 'error reading body')
  const question = parseJson(body.toString())
  const revision = question instanceof Map ? (question.get('revision') ?? 0n) : undefined
  if (typeof revision !== 'bigint') return refuse(response, 400, 'error unmarshalling request')
  try {
    const answered = hashJson(await handlers.hashKv(Number(revision)))
    response.setHeader(headerName.clusterId, memberHex(clusterId))
    answerJson(response, 200, answered)
  } catch (error) {
    if (!(error instanceof EtcdError)) throw error
    refuse(response, 400, error.message.replace(/^etcdserver: /, ''))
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

const serveRenewal: Serve = async ({ handlers, clock }, request, response) => {
  const question = await readQuestion(request, response, clock, LeaseKeepAliveRequest)
  if (question === undefined) return
  await answerLease(response, async () => {
    const ttl = await handlers.renewLease(BigInt(question.ID))
    if (ttl === undefined) return undefined
    const fields = { header: undefined, ID: question.ID, TTL: String(ttl) }
    return LeaseKeepAliveResponse.encode(fields).finish()
  })
}

const serveTimeToLive: Serve = async ({ handlers, clock }, request, response) => {
  const question = await readQuestion(request, response, clock, LeaseInternalRequest)
  if (question === undefined) return
  const { ID = '0', keys = false } = question.LeaseTimeToLiveRequest ?? {}
  await answerLease(response, async () => {
    const lease = await handlers.leaseTimeToLive(BigInt(ID), keys)
    if (lease === undefined) return undefined
    // The member that asks fills in the rest, an etcd too.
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

/** Undefined: there was no question, and the answer says so. */
async function readQuestion<T>(
  request: IncomingMessage,
  response: ServerResponse,
  clock: Clock,
  codec: { decode(bytes: Buffer): T },
): Promise<T | undefined> {
  const body = await wholeBody(request, clock, questionBytesMax)
  try {
    if (body !== undefined) return codec.decode(body)
    refuse(response, 400, 'error reading body')
  } catch {
    refuse(response, 400, 'error unmarshalling request')
  }
  return undefined
}

async function answerLease(response: ServerResponse, ask: () => Promise<Uint8Array | undefined>) {
  let body: Uint8Array | undefined
  try {
    body = await ask()
  } catch (error) {
    if (isCode(error, 'timeoutWaitAppliedIndex')) {
      const text = 'waiting for node to catch up its applied index has timed out'
      return refuse(response, 408, text)
    }
    if (isCode(error, 'leaseNotFound')) return refuse(response, 404, 'lease not found')
    const isElsewhere = isCode(error, 'notLeader')
    return refuse(response, 400, isElsewhere ? 'not a primary lessor' : (error as Error).message)
  }
  if (body === undefined) refuse(response, 404, 'lease not found')
  else answer(response, 200, { type: 'application/protobuf', body })
}

const memberList = (members: readonly MemberRecord[]): string =>
  `[${members.map((member) => encodeMember(member)).join(',')}]`

const isCode = (error: unknown, code: EtcdError['code']): boolean =>
  error instanceof EtcdError && error.code === code

const routes: ReadonlyMap<string, MemberRoute> = new Map([
  ['/members', getRoute(serveMembers, true)],
  ['/members/hashkv', getRoute(serveHashKv, false)],
  ['/version', getRoute(serveVersion, false)],
  ['/downgrade/enabled', getRoute(serveDowngradeEnabled, true)],
  ['/leases', leaseRoute(serveRenewal)],
  ['/leases/internal', leaseRoute(serveTimeToLive)],
])

const promoteRoute: MemberRoute = {
  method: 'POST',
  allow: 'POST',
  isOfCluster: true,
  serve: servePromotion,
}
