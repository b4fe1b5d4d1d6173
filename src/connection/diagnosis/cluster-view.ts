// cluster-view.ts: what the members of a cluster say of themselves, each asked by itself and all at
// once, so that a dead one delays nothing but its own line. Also works where the members cannot
// agree on anything: no question here needs a leader. What it all means is said in majority.ts.

import type { Clock } from '../../platform/clock.js'
import type { Member, StatusResponse } from '../../protocol/etcd/gen/rpc.js'
import { EtcdError } from '../../protocol/etcd/rpc-errors.js'
import { DialError } from '../../protocol/grpc/client/channel.js'
import type { Connection, ConnectOptions } from '../connection.js'
import { ContextError } from '../errors.js'
import { diagnose, type Observation } from './diagnosis.js'

/** A connection of its own, for what `changes` says. */
export type OpenConnection = (overrides: Partial<ConnectOptions>) => Promise<Connection>

export interface StatusQueryDeps {
  readonly open: OpenConnection
  readonly clock: Clock
  /** For each question, and for a login. */
  readonly timeoutMs: number
}

export interface StatusResult {
  readonly status: StatusResponse
  /** Without the time of connecting. */
  readonly roundTripMs: number
  /** Where it came from: what else this member is asked goes there. */
  readonly endpoint: string
}

export interface EndpointView {
  readonly endpoint: string
  /** Undefined: it did not answer, or did not want to; see `error`. */
  readonly result: StatusResult | undefined
  readonly error: unknown
  /** As this endpoint knows them. */
  readonly members: readonly Member[]
}

export interface MemberView {
  readonly member: Member
  /** Undefined when the member told nothing. */
  readonly result: StatusResult | undefined
  /** Why it told nothing. */
  readonly problem: string | undefined
  /** It is there, be it with a refusal. */
  readonly isResponding: boolean
  /** The time was over before it told anything. */
  readonly isTimedOut?: boolean
  /** Why it told nothing, where that will be the same in a minute. */
  readonly reason?: Observation | undefined
}

export async function queryEndpoint(
  endpoint: string,
  deps: StatusQueryDeps,
): Promise<EndpointView> {
  const anonymousView = await fetchEndpointStatus(endpoint, deps, {
    user: undefined,
    token: undefined,
  })
  // While authentication is on, a status is for those who say who they are. They are asked to do so
  // only then: without a leader nobody can log in.
  const needsUser =
    anonymousView.error instanceof EtcdError && anonymousView.error.code === 'userEmpty'
  return needsUser ? fetchEndpointStatus(endpoint, deps, {}) : anonymousView
}

async function fetchEndpointStatus(
  endpoint: string,
  { open, clock, timeoutMs }: StatusQueryDeps,
  credentials: Partial<ConnectOptions>,
): Promise<EndpointView> {
  const abortController = new AbortController()
  const callOptions = { deadlineMs: timeoutMs, signal: abortController.signal }
  let connection: Connection | undefined
  let membersPromise: Promise<readonly Member[]> | undefined
  // A call waits for a server that is not there yet. Here that is the answer.
  const portCheckTimer = clock.every(portCheckIntervalMs, () => {
    if (isPortClosed(connection?.lastConnectError)) abortController.abort()
  })
  try {
    connection = await open({ endpoints: [endpoint], dialTimeoutMs: timeoutMs, ...credentials })
    const { maintenance, cluster } = connection
    membersPromise = cluster.memberList({ linearizable: false }, callOptions).then(
      ({ members }) => members,
      () => [],
    )
    const first = await maintenance.status(callOptions)
    // The time of the first call is that of connecting, too.
    const start = clock.now()
    const status = await maintenance.status(callOptions).catch(() => first)
    const roundTripMs = Math.round((clock.now() - start) * 1000) / 1000
    const result = { status, roundTripMs, endpoint }
    return { endpoint, result, error: undefined, members: await membersPromise }
  } catch (thrown) {
    const error = abortController.signal.aborted ? connection?.lastConnectError : thrown
    // A proxy of etcd tells its list by itself.
    return { endpoint, result: undefined, error, members: (await membersPromise) ?? [] }
  } finally {
    portCheckTimer.cancel()
    await connection?.close()
  }
}

/** Between looks at whether a port is closed. */
const portCheckIntervalMs = 20

/** The error may have been looked into already, and stand below what was found. */
const isPortClosed = (error: unknown): boolean =>
  error instanceof DialError
    ? error.fault === 'refused' || error.fault === 'noSocket'
    : error instanceof Error && isPortClosed(error.cause)

/** Which endpoint is of which cluster, where they are of several. */
export function detectMixedClusters(views: readonly EndpointView[]): Observation | undefined {
  const clusters = new Map<string, string[]>()
  for (const { endpoint, result } of views) {
    const id = result?.status.header?.cluster_id
    if (id !== undefined) clusters.set(id, [...(clusters.get(id) ?? []), endpoint])
  }
  if (clusters.size < 2) return undefined
  const descriptions = [...clusters].map(
    ([id, endpoints]) => `${endpoints.join(', ')} (cluster ${BigInt(id).toString(16)})`,
  )
  const facts = { count: String(clusters.size), clusters: descriptions.join('; ') }
  return { symptom: 'severalClusters', facts }
}

/** What was asked of endpoints, by their names. */
type EndpointViews = ReadonlyMap<string, EndpointView | Promise<EndpointView>>

export const queryEndpoints = (
  endpoints: readonly string[],
  deps: StatusQueryDeps,
): EndpointViews =>
  new Map(endpoints.map((endpoint) => [withoutScheme(endpoint), queryEndpoint(endpoint, deps)]))

export const indexEndpointViews = (views: readonly EndpointView[]): EndpointViews =>
  new Map(views.map((view) => [withoutScheme(view.endpoint), view]))

/** The same port, however it is written. */
const withoutScheme = (endpoint: string): string => endpoint.replace(/^https?:\/\//, '')

/** All members that the endpoints know; none where no endpoint tells. */
export async function queryKnownMembers(
  endpointViews: EndpointViews,
  deps: StatusQueryDeps,
): Promise<readonly MemberView[]> {
  const views = await Promise.all(endpointViews.values())
  const members = views.find((view) => view.members.length > 0)?.members ?? []
  return queryMembers(members, endpointViews, deps)
}

/**
 * Every member, in the same order. What members advertise may be of use inside their own network
 * only (a container, a tunnel), so `doors`, which the caller knows, count as well.
 */
export function queryMembers(
  members: readonly Member[],
  endpointViews: EndpointViews,
  deps: StatusQueryDeps,
): Promise<readonly MemberView[]> {
  return Promise.all(members.map((member) => queryMember(member, endpointViews, deps)))
}

async function queryMember(
  member: Member,
  endpointViews: EndpointViews,
  deps: StatusQueryDeps,
): Promise<MemberView> {
  const advertisedViews = member.clientURLs.map(
    (url) => endpointViews.get(withoutScheme(url)) ?? queryEndpoint(url, deps),
  )
  const candidates = [...advertisedViews, ...endpointViews.values()].map(async (pendingView) => {
    const { result } = await pendingView
    // A proxy of etcd, and kine, tell of members without an ID.
    if (hasNoId(member) && result !== undefined) return result
    if (result?.status.header?.member_id === member.ID) return result
    throw new Error('another member, or nobody')
  })
  try {
    const result = await Promise.any(candidates)
    return { member, result, problem: undefined, isResponding: true }
  } catch {
    const views = await Promise.all(advertisedViews)
    const isResponding = views.some(({ error }) => error instanceof EtcdError)
    const reason = permanentReason(views[0]?.error)
    const problem = reason === undefined ? describeProblem(views, deps) : diagnose(reason).cause
    const isTimedOut = isTimeout(views[0]?.error)
    return { member, result: undefined, problem, isResponding, isTimedOut, reason }
  }
}

/** Not one of raft, which has an ID. */
export const hasNoId = ({ ID }: Member): boolean => ID === '0'

/** As evidence.ts found it out when the connection was given up. */
function permanentReason(error: unknown): Observation | undefined {
  if (!(error instanceof Error)) return undefined
  const { observation } = error as { observation?: Observation }
  if (observation === undefined) return permanentReason(error.cause)
  return diagnose(observation).isPermanent ? observation : undefined
}

function describeProblem([view]: readonly EndpointView[], { timeoutMs }: StatusQueryDeps): string {
  if (view === undefined) return 'not started yet'
  const { result, error } = view
  if (result !== undefined) return `another member answers at ${view.endpoint}`
  // Go's words for time that ran out mean nothing to a person.
  if (isTimeout(error)) return `no answer within ${timeoutMs / 1000}s`
  return error instanceof Error ? error.message : String(error)
}

const isTimeout = (error: unknown): boolean =>
  error instanceof ContextError && error.code === 'deadlineExceeded'
