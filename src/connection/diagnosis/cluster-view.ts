// cluster-view.ts: what the members of a cluster say of themselves, each asked by itself and all at
// once, so that a dead one delays nothing but its own line. Also works where the members cannot
// agree on anything: no question here needs a leader. What it all means is said in majority.ts.

import type { Clock } from '../../platform/clock.js'
import type { Member, StatusResponse } from '../../protocol/etcd/gen/rpc.js'
import { EtcdError } from '../../protocol/etcd/rpc-errors.js'
import { DialError } from '../../protocol/grpc/client/channel.js'
import type { Connection, ConnectOptions } from '../connection.js'
import { ContextError } from '../errors.js'
import { diagnosis, type Seen } from './diagnosis.js'

/** A connection of its own, for what `changes` says. */
export type Open = (changes: Partial<ConnectOptions>) => Promise<Connection>

export interface Looker {
  readonly open: Open
  readonly clock: Clock
  /** For each question, and for a login. */
  readonly limitMs: number
}

export interface Answer {
  readonly status: StatusResponse
  /** Without the time of connecting. */
  readonly roundTripMs: number
  /** Where it came from: what else this member is asked goes there. */
  readonly endpoint: string
}

export interface EndpointView {
  readonly endpoint: string
  /** Undefined: it did not answer, or did not want to; see `error`. */
  readonly answer: Answer | undefined
  readonly error: unknown
  /** As this endpoint knows them. */
  readonly members: readonly Member[]
}

export interface MemberView {
  readonly member: Member
  /** Undefined when the member told nothing. */
  readonly answer: Answer | undefined
  /** Why it told nothing. */
  readonly problem: string | undefined
  /** It is there, be it with a refusal. */
  readonly isAnswering: boolean
  /** The time was over before it told anything. */
  readonly isLate?: boolean
  /** Why it told nothing, where that will be the same in a minute. */
  readonly reason?: Seen | undefined
}

export async function endpointView(endpoint: string, looker: Looker): Promise<EndpointView> {
  const nobody = await asked(endpoint, looker, { user: undefined, token: undefined })
  // While authentication is on, a status is for those who say who they are. They are asked to do so
  // only then: without a leader nobody can log in.
  const isRefused = nobody.error instanceof EtcdError && nobody.error.code === 'userEmpty'
  return isRefused ? asked(endpoint, looker, {}) : nobody
}

async function asked(
  endpoint: string,
  { open, clock, limitMs }: Looker,
  who: Partial<ConnectOptions>,
): Promise<EndpointView> {
  const over = new AbortController()
  const limit = { deadlineMs: limitMs, signal: over.signal }
  let connection: Connection | undefined
  let listing: Promise<readonly Member[]> | undefined
  // A call waits for a server that is not there yet. Here that is the answer.
  const looking = clock.every(lookMs, () => {
    if (isClosed(connection?.lastConnectError)) over.abort()
  })
  try {
    connection = await open({ endpoints: [endpoint], dialTimeoutMs: limitMs, ...who })
    const { maintenance, cluster } = connection
    listing = cluster.memberList({ linearizable: false }, limit).then(
      ({ members }) => members,
      () => [],
    )
    const first = await maintenance.status(limit)
    // The time of the first call is that of connecting, too.
    const start = clock.now()
    const status = await maintenance.status(limit).catch(() => first)
    const roundTripMs = Math.round((clock.now() - start) * 1000) / 1000
    const answer = { status, roundTripMs, endpoint }
    return { endpoint, answer, error: undefined, members: await listing }
  } catch (thrown) {
    const error = over.signal.aborted ? connection?.lastConnectError : thrown
    // A proxy of etcd tells its list by itself.
    return { endpoint, answer: undefined, error, members: (await listing) ?? [] }
  } finally {
    looking.cancel()
    await connection?.close()
  }
}

/** Between looks at whether a port is closed. */
const lookMs = 20

/** The error may have been looked into already, and stand below what was found. */
const isClosed = (error: unknown): boolean =>
  error instanceof DialError
    ? error.fault === 'refused' || error.fault === 'noSocket'
    : error instanceof Error && isClosed(error.cause)

/** Which endpoint is of which cluster, where they are of several. */
export function mixOf(views: readonly EndpointView[]): Seen | undefined {
  const clusters = new Map<string, string[]>()
  for (const { endpoint, answer } of views) {
    const id = answer?.status.header?.cluster_id
    if (id !== undefined) clusters.set(id, [...(clusters.get(id) ?? []), endpoint])
  }
  if (clusters.size < 2) return undefined
  const parts = [...clusters].map(
    ([id, endpoints]) => `${endpoints.join(', ')} (cluster ${BigInt(id).toString(16)})`,
  )
  const facts = { count: String(clusters.size), clusters: parts.join('; ') }
  return { sign: 'severalClusters', facts }
}

/** What was asked of endpoints, by their names. */
type Doors = ReadonlyMap<string, EndpointView | Promise<EndpointView>>

export const doorsAt = (endpoints: readonly string[], looker: Looker): Doors =>
  new Map(endpoints.map((endpoint) => [bare(endpoint), endpointView(endpoint, looker)]))

export const doorsOf = (views: readonly EndpointView[]): Doors =>
  new Map(views.map((view) => [bare(view.endpoint), view]))

/** The same port, however it is written. */
const bare = (endpoint: string): string => endpoint.replace(/^https?:\/\//, '')

/** All members that the endpoints know; none where no endpoint tells. */
export async function knownMembers(doors: Doors, looker: Looker): Promise<readonly MemberView[]> {
  const views = await Promise.all(doors.values())
  const members = views.find((view) => view.members.length > 0)?.members ?? []
  return memberViews(members, doors, looker)
}

/**
 * Every member, in the same order. What members advertise may be of use inside their own network
 * only (a container, a tunnel), so `doors`, which the caller knows, count as well.
 */
export function memberViews(
  members: readonly Member[],
  doors: Doors,
  looker: Looker,
): Promise<readonly MemberView[]> {
  return Promise.all(members.map((member) => memberView(member, doors, looker)))
}

async function memberView(member: Member, doors: Doors, looker: Looker): Promise<MemberView> {
  const own = member.clientURLs.map((url) => doors.get(bare(url)) ?? endpointView(url, looker))
  const answers = [...own, ...doors.values()].map(async (asked) => {
    const { answer } = await asked
    // A proxy of etcd, and kine, tell of members without an ID.
    if (isUnnamed(member) && answer !== undefined) return answer
    if (answer?.status.header?.member_id === member.ID) return answer
    throw new Error('another member, or nobody')
  })
  try {
    const answer = await Promise.any(answers)
    return { member, answer, problem: undefined, isAnswering: true }
  } catch {
    const views = await Promise.all(own)
    const isAnswering = views.some(({ error }) => error instanceof EtcdError)
    const reason = lastingReason(views[0]?.error)
    const problem = reason === undefined ? problemOf(views, looker) : diagnosis(reason).cause
    const isLate = isTimeout(views[0]?.error)
    return { member, answer: undefined, problem, isAnswering, isLate, reason }
  }
}

/** Not one of raft, which has an ID. */
export const isUnnamed = ({ ID }: Member): boolean => ID === '0'

/** As evidence.ts found it out when the connection was given up. */
function lastingReason(error: unknown): Seen | undefined {
  if (!(error instanceof Error)) return undefined
  const { seen } = error as { seen?: Seen }
  if (seen === undefined) return lastingReason(error.cause)
  return diagnosis(seen).isLasting ? seen : undefined
}

function problemOf([view]: readonly EndpointView[], { limitMs }: Looker): string {
  if (view === undefined) return 'not started yet'
  const { answer, error } = view
  if (answer !== undefined) return `another member answers at ${view.endpoint}`
  // Go's words for time that ran out mean nothing to a person.
  if (isTimeout(error)) return `no answer within ${limitMs / 1000}s`
  return error instanceof Error ? error.message : String(error)
}

const isTimeout = (error: unknown): boolean =>
  error instanceof ContextError && error.code === 'deadlineExceeded'
