// `reachMember` opens a connection to one given member. An endpoint is not a member: a tunnel leads
// to any one member, a TCP balancer chooses one for each connection, and an HTTP/2 proxy for each
// call. An advertised URL may lead nowhere from here, or to another server. The member's ID is
// therefore checked on the connection that is returned, and that connection never reconnects.

import { setMaxListeners } from 'node:events'
import { OperatingError } from '../platform/operating-error.js'
import type { Clock, Timer } from '../platform/time/clock.js'
import type { Member, ResponseHeader } from '../protocol/etcd/gen/rpc.js'
import { EtcdError, isEtcdError } from '../protocol/etcd/rpc-errors.js'
import { DialError } from '../protocol/grpc/client/channel.js'
import type { Connection, ConnectOptions } from './connection.js'
import { unnamedErrorCode } from './unnamed-errors.js'

/** Opens a separate connection with the given options overridden. */
export type OpenConnection = (overrides: Partial<ConnectOptions>) => Promise<Connection>

type Addressed = Pick<Member, 'ID' | 'clientURLs'>

export interface MemberTarget {
  readonly member: Addressed
  /** All members of its cluster. */
  readonly members: readonly Addressed[]
  /** The endpoints that the user has given, which may lead to the member too. */
  readonly endpoints: readonly string[]
  /** If it is set, a member with the same ID in another cluster is not accepted. */
  readonly clusterId?: string | undefined
}

export interface ReachDeps {
  readonly open: OpenConnection
  readonly clock: Clock
  /** The time that each endpoint has to respond. */
  readonly timeoutMs: number
  /** Whether a closed port has that time to open. Otherwise it is a failure at once. */
  readonly waitsForPort?: boolean
  /** Whether there is a login that `open` sends only through TLS. */
  readonly needsTls?: boolean
}

export interface ReachedMember {
  /** The caller closes it. */
  readonly connection: Connection
  /** The member's own URL if the member responds there, and otherwise the endpoint in use. */
  readonly endpoint: string
}

export const routeAdvice =
  'behind a tunnel or load balancer, reach all members with --proxy-url, or list their own ' +
  'addresses in --endpoints'

/** The member may well be running, but no connection from here leads to it and to no other. */
export class NoRouteError extends OperatingError {
  readonly code = 'noRoute'
  /** Whether the member has responded through a proxy that chooses a member for each call. */
  readonly isBehindProxy: boolean

  constructor(message: string, { isBehindProxy = false } = {}) {
    super(message)
    this.isBehindProxy = isBehindProxy
  }
}

/**
 * How many calls confirm that an endpoint leads to only one member. They are concurrent, so they
 * cost one round trip. A proxy that chooses at random between two members passes 1 time in 65,536.
 * The calls cannot detect a proxy that routes by method or changes its member later, or another
 * cluster with the same IDs.
 */
const confirmationCount = 16

/** How often to open more connections through a balancer that has chosen only other members. */
const roundCountMax = 4

/**
 * Returns a connection to `target.member`, preferably at its own URL.
 * @throws NoRouteError, or the error with which its URL or else another endpoint has failed
 */
export async function reachMember(target: MemberTarget, deps: ReachDeps): Promise<ReachedMember> {
  const { members, endpoints } = target
  const member = withUsableUrls(target.member, deps)
  const own: Attempt[] = []
  for (const url of ownUrlsOf(member, members)) {
    own.push(await attempt(url, target, { ...deps, confirmationCount: 0 }))
    if (own.some(isReached)) break
  }
  const direct = own.find(isReached)
  // Clusters of one member with etcd's default flags all have the same IDs and URL, so a server on
  // this machine could pass for the one behind a tunnel. The given endpoints are then more certain.
  if (direct && members.length > 1 && !lacksLogin(direct.endpoint, deps)) return direct
  const settled = own.filter(({ responder }) => direct || responder === undefined)
  const candidates = [...endpoints, ...member.clientURLs].filter(
    (endpoint, index, all) =>
      all.findIndex((it) => isSameAddress(it, endpoint)) === index &&
      !settled.some((it) => isSameAddress(it.endpoint, endpoint)),
  )
  const others = (await Promise.all(candidates.map((it) => search(it, target, deps)))).flat()
  const reached = others.find(isReached) ?? direct
  const unused = [...own, ...others].filter((it) => it !== reached)
  await Promise.all(unused.map(({ connection }) => connection?.close()))
  if (reached) return { connection: reached.connection, endpoint: (direct ?? reached).endpoint }

  const proxy = others.find(({ isMixed }) => isMixed)
  if (proxy) {
    const message = `${proxy.endpoint} is a proxy that chooses a member for each call`
    throw new NoRouteError(`${message}; ${routeAdvice}`, { isBehindProxy: true })
  }
  const failure = own[0] ?? others.find(hasResponse) ?? others[0]
  const message = failure ? `another server responds at ${failure.endpoint}` : 'it has no URL'
  throw failure?.error ?? new NoRouteError(`${message}; ${routeAdvice}`)
}

type TlsNeed = Pick<ReachDeps, 'needsTls'>

/** Returns whether a connection to a member's `url` would have to leave out the login. */
export const lacksLogin = (url: string, { needsTls = false }: TlsNeed): boolean =>
  needsTls && url.startsWith('http://')

/** Removes the URLs at which the login is not sent, unless the member has no others. */
export function withUsableUrls<M extends Addressed>(member: M, need: TlsNeed): M {
  const clientURLs = member.clientURLs.filter((url) => !lacksLogin(url, need))
  return clientURLs.length === 0 ? member : { ...member, clientURLs }
}

/** Returns the URLs that no other member advertises. Any member may respond at the others. */
export const ownUrlsOf = (member: Addressed, members: readonly Addressed[]): readonly string[] =>
  member.clientURLs.filter(
    (url) => !members.some(({ ID, clientURLs }) => ID !== member.ID && clientURLs.includes(url)),
  )

/** Removes the scheme, so that different spellings of an endpoint compare equal. */
export const withoutScheme = (endpoint: string): string => endpoint.replace(/^https?:\/\//, '')

export const isSameAddress = (a: string, b: string): boolean =>
  withoutScheme(a) === withoutScheme(b)

/**
 * Returns the client URLs that a remedy may name as endpoints. A member can advertise a peer URL to
 * clients by mistake, and that port serves none.
 */
export function withoutPeerUrls(
  clientUrls: readonly string[],
  peerUrls: readonly string[],
): readonly string[] {
  const normalize = (url: string): string => withoutScheme(url).replace(/^localhost:/, '127.0.0.1:')
  return clientUrls.filter((url) => !peerUrls.some((peer) => normalize(peer) === normalize(url)))
}

/** The result of one connection. It is still open only if it leads to the member. */
interface Attempt {
  readonly endpoint: string
  readonly connection?: Connection
  /** The ID of the member that responded first. */
  readonly responder?: string | undefined
  /** Whether the member has responded to the first call, but not to all. */
  readonly isMixed?: boolean
  readonly error?: unknown
}

const isReached = (result: Attempt): result is Attempt & ReachedMember =>
  result.connection !== undefined

const hasResponse = ({ responder, error }: Attempt): boolean =>
  responder !== undefined || error instanceof EtcdError

/** Opens several connections at once, so that a round-robin balancer chooses every member. */
async function search(endpoint: string, target: MemberTarget, deps: ReachDeps): Promise<Attempt[]> {
  const memberCount = target.members.length
  const options = { ...deps, confirmationCount: memberCount > 1 ? confirmationCount : 0 }
  const connectionCount = memberCount > 1 ? memberCount + 1 : 1
  const attempts: Attempt[] = []
  for (let round = 0; round < roundCountMax; round++) {
    const pending = Array.from({ length: connectionCount }, () =>
      attempt(endpoint, target, options),
    )
    attempts.push(...(await Promise.all(pending)))
    // A balancer without health checks also chooses members that are down, which have no ID here.
    const isBalancer = new Set(attempts.map(({ responder }) => responder)).size > 1
    if (!isBalancer || attempts.some((it) => isReached(it) || it.isMixed)) break
  }
  // An endpoint that has mixed members on one connection cannot be trusted on another.
  if (!attempts.some(({ isMixed }) => isMixed)) return attempts
  await Promise.all(attempts.map(({ connection }) => connection?.close()))
  return [{ endpoint, isMixed: true }]
}

async function attempt(
  endpoint: string,
  { member, clusterId }: MemberTarget,
  options: ReachDeps & { confirmationCount: number },
): Promise<Attempt> {
  const { open, clock, timeoutMs, waitsForPort } = options
  const isMember = (header: ResponseHeader | undefined): boolean =>
    header?.member_id === member.ID && header.cluster_id === (clusterId ?? header.cluster_id)
  let connection: Connection | undefined
  const { signal, timer } = abortOnClosedPort(clock, () => (waitsForPort ? undefined : connection))
  setMaxListeners(0, signal)
  let result: Attempt
  try {
    const opened = await open({ endpoints: [endpoint], isPinned: true })
    connection = opened
    const identify = () => readHeader(opened, { deadlineMs: timeoutMs, signal })
    const header = await identify()
    const count = isMember(header) ? options.confirmationCount : 0
    // A proxy fails some calls if one of its members is down.
    const confirmations = Array.from({ length: count }, () => identify().catch(() => undefined))
    const isMixed = !(await Promise.all(confirmations)).every(isMember)
    if (isMember(header) && !isMixed) return { endpoint, connection, responder: member.ID }
    result = { endpoint, responder: header?.member_id ?? '0', isMixed }
  } catch (error) {
    result = { endpoint, error: signal.aborted ? connection?.lastConnectError : error }
  } finally {
    timer.cancel()
  }
  await connection?.close()
  return result
}

/** Some versions of etcd return the status only to root, and a learner returns no member list. */
async function readHeader(
  { maintenance, cluster }: Connection,
  callOptions: { deadlineMs: number; signal: AbortSignal },
): Promise<ResponseHeader | undefined> {
  try {
    return (await maintenance.status(callOptions)).header
  } catch (error) {
    if (!isEtcdError(error, 'permissionDenied') && unnamedErrorCode(error) !== 'permissionDenied')
      throw error
    return (await cluster.memberList({ linearizable: false }, callOptions)).header
  }
}

/** The interval between checks for a closed port. */
const portCheckIntervalMs = 20

/**
 * A call normally waits for a server to come up. For a query of one member, a closed port is
 * already the result, so `signal` aborts as soon as one is detected. The caller cancels `timer`.
 */
export function abortOnClosedPort(
  clock: Clock,
  getConnection: () => Connection | undefined,
): { signal: AbortSignal; timer: Timer } {
  const controller = new AbortController()
  const timer = clock.every(portCheckIntervalMs, () => {
    if (isPortClosed(getConnection()?.lastConnectError)) controller.abort()
  })
  return { signal: controller.signal, timer }
}

/**
 * Returns whether a dial found no proxy, or nothing listening at its target. It also checks the
 * causes of the error, because a diagnosis may already have wrapped the DialError.
 */
const isPortClosed = (error: unknown): boolean =>
  error instanceof DialError
    ? ['refused', 'noSocket', 'proxyDown', 'notProxy', 'proxyTargetFailed'].includes(error.fault)
    : error instanceof Error && isPortClosed(error.cause)
