// This module collects the status of each member of a cluster. The members are queried separately
// and concurrently, so a dead member delays only its own result. Apart from a login and the
// optional read, none of the requests needs a leader, so this also works without a quorum.
// `assessCluster` interprets the results.

import type { EndpointCluster } from '../connection/channel/single-cluster-channel.js'
import { diagnose, type Observation } from '../connection/diagnosis/diagnosis.js'
import {
  type EndpointView,
  hasNoId,
  LoginTimeoutError,
  queryEndpoint,
  type StatusQueryDeps,
  type StatusResult,
  slowTimeoutOf,
} from '../connection/diagnosis/endpoint-query.js'
import { ConnectionError } from '../connection/errors.js'
import {
  isSameAddress,
  lacksLogin,
  type MemberTarget,
  NoRouteError,
  type OpenConnection,
  ownUrlsOf,
  reachMember,
  routeAdvice,
  withoutScheme,
  withUsableUrls,
} from '../connection/reach-member.js'
import { isTimeout } from '../platform/abort/context-error.js'
import { errorMessage } from '../platform/error-message.js'
import { GeneralError } from '../platform/operating-error.js'
import { waitAtMost } from '../platform/time/pause.js'
import type { Member } from '../protocol/etcd/gen/rpc.js'
import { hexId } from '../protocol/etcd/ids.js'
import { EtcdError, isEtcdError } from '../protocol/etcd/rpc-errors.js'

/** The result of querying one member through any of its endpoints. */
export interface MemberView {
  readonly member: Member
  /** Undefined if the member returned no status. */
  readonly result: StatusResult | undefined
  /** A text that explains why the member returned no status. */
  readonly problem: string | undefined
  /** Whether the member, or another one at its URL, responded at all, even with an error. */
  readonly isResponding: boolean
  /** The member list as this member knows it. It is empty or absent if that is not known. */
  readonly listedMembers?: readonly Member[]
  /** Whether the member returned no status because a login is impossible without a leader. */
  readonly lacksLeader?: boolean
  /** Whether the member returned no status because it has rejected the password. */
  readonly isPasswordRejected?: boolean
  /** Whether the member was not checked, because no connection from here leads to it alone. */
  readonly hasNoRoute?: boolean
  /** Whether the request timed out. */
  readonly isTimedOut?: boolean
  /**
   * The diagnosis of why the member returned no status, if the problem is permanent, such as a
   * rejected certificate.
   */
  readonly permanentProblem?: Observation | undefined
  /** The endpoint whose member list has this member. */
  readonly listedBy?: string
  /** The cluster that has responded at a URL of the member, if the member itself has not. */
  readonly urlOwner?: UrlOwner | undefined
  /** If several given endpoints report the member's ID, their responses in chronological order. */
  readonly successiveViews?: readonly EndpointView[]
}

export interface UrlOwner {
  readonly url: string
  readonly clusterId: string
}

/** Reports which endpoints belong to which cluster if they belong to more than one. */
export function detectMixedClusters(views: readonly EndpointView[]): Observation | undefined {
  const clusters = views.flatMap(({ endpoint, result, members }) => {
    const clusterId = result?.status.header?.cluster_id
    // Unrelated clusters of one member often have the same, default peer URL.
    const peerUrls = members.length > 1 ? members.flatMap(({ peerURLs }) => peerURLs) : []
    return clusterId === undefined ? [] : { endpoint, clusterId, peerUrls }
  })
  const mismatch = compareClusterIds(clusters)
  const sharesMember = clusters.some((a) =>
    clusters.some(
      (b) => a.clusterId !== b.clusterId && a.peerUrls.some((url) => b.peerUrls.includes(url)),
    ),
  )
  return mismatch && sharesMember ? { ...mismatch, symptom: 'overlappingClusters' } : mismatch
}

export function compareClusterIds(ids: readonly EndpointCluster[]): Observation | undefined {
  const clusters = new Map<string, string[]>()
  for (const { endpoint, clusterId: id } of ids) {
    if (id !== undefined) clusters.set(id, [...(clusters.get(id) ?? []), endpoint])
  }
  if (clusters.size < 2) return undefined
  const descriptions = [...clusters].map(
    ([id, endpoints]) => `${endpoints.join(', ')} (cluster ${hexId(id)})`,
  )
  const facts = { count: String(clusters.size), clusters: descriptions.join('; ') }
  return { symptom: 'severalClusters', facts }
}

/** Finished or pending endpoint queries, keyed by the endpoint without its scheme. */
export type EndpointViews = ReadonlyMap<string, EndpointView | Promise<EndpointView>>

export const queryEndpoints = (
  endpoints: readonly string[],
  deps: StatusQueryDeps,
): EndpointViews =>
  new Map(endpoints.map((endpoint) => [withoutScheme(endpoint), queryEndpoint(endpoint, deps)]))

export const indexEndpointViews = (views: readonly EndpointView[]): EndpointViews =>
  new Map(views.map((view) => [withoutScheme(view.endpoint), view]))

/**
 * Queries all members that the endpoints list. The result is empty if no endpoint returns a member
 * list.
 */
export async function queryKnownMembers(
  endpointViews: EndpointViews,
  deps: StatusQueryDeps,
): Promise<readonly MemberView[]> {
  const views = await Promise.all(endpointViews.values())
  const listing = views.find((view) => view.members.length > 0)
  if (listing === undefined) return []
  const members = await queryMembers(listing.members, endpointViews, deps)
  return members.map((member) => ({ ...member, listedBy: listing.endpoint }))
}

/**
 * Queries `members`, preserving their order, and then those that only the caller's `endpointViews`
 * list. Advertised URLs may be reachable only inside the members' own network (a container, a
 * tunnel), so a member's status may also come from those views.
 */
export async function queryMembers(
  members: readonly Member[],
  endpointViews: EndpointViews,
  deps: StatusQueryDeps,
): Promise<readonly MemberView[]> {
  const queryAll = (list: Iterable<Member>) =>
    Promise.all([...list].map((member) => queryMember(member, { members, endpointViews }, deps)))
  const views = await queryAll(members)
  const given = await Promise.all(endpointViews.values())
  if (members.some(hasNoId) || detectMixedClusters(given) !== undefined) return views
  // The list may come from a member that has left the cluster, and lists only itself.
  const others = given
    .flatMap((view) => view.members)
    .filter((other) => !hasNoId(other) && !members.some(({ ID }) => ID === other.ID))
  const all = [...views, ...(await queryAll(new Map(others.map((it) => [it.ID, it])).values()))]
  return Promise.all(all.map((view) => withSuccessiveViews(view, given, deps)))
}

/**
 * Endpoints that report one member ID lead either to one server or to copies of it. They are
 * queried one after the other, ending with the first, so that a copy with another state appears to
 * go back in time.
 */
async function withSuccessiveViews(
  view: MemberView,
  given: readonly EndpointView[],
  { readCheck: _, ...deps }: StatusQueryDeps,
): Promise<MemberView> {
  const isOfMember = ({ result }: EndpointView) =>
    result?.status.header?.member_id === view.member.ID
  const [first, ...rest] = given.filter(isOfMember)
  if (first === undefined || rest.length === 0) return view
  const views = [first]
  for (const { endpoint } of [...rest, first]) views.push(await queryEndpoint(endpoint, deps))
  // A load balancer may have chosen another member this time.
  return { ...view, successiveViews: views.filter(isOfMember) }
}

async function queryMember(
  member: Member,
  { members, endpointViews }: { members: readonly Member[]; endpointViews: EndpointViews },
  deps: StatusQueryDeps,
): Promise<MemberView> {
  const ownUrls = ownUrlsOf(withUsableUrls(member, deps), members)
  const advertisedViews = ownUrls.map(
    async (url) => endpointViews.get(withoutScheme(url)) ?? queryEndpoint(url, deps),
  )
  // An etcd proxy and kine list members without an ID, which cannot be matched.
  const accept = async (pendingView: Promise<EndpointView | undefined>) => {
    const { result, members: listedMembers = [] } = (await pendingView) ?? {}
    if (hasNoId(member) && result !== undefined) return { result }
    if (result?.status.header?.member_id === member.ID) return { result, listedMembers }
    throw new GeneralError("the endpoint did not report this member's ID")
  }
  const advertised = Promise.any(advertisedViews.map(accept))
  // An endpoint cannot mix the responses of several members if there is only one.
  const isSole = hasNoId(member) || members.length === 1
  const headStart = { clock: deps.clock, ms: ownUrlHeadStartMs }
  const isAnonymous = ownUrls.some((url) => lacksLogin(url, deps))
  const isPreferred = !isSole && !isAnonymous
  const early = isPreferred && (await waitAtMost(advertised, headStart).catch(() => undefined))
  const otherViews = [...(early ? [] : endpointViews.values())].map(async (view) =>
    isSole ? view : queryThrough(await view, { member, members }, deps),
  )
  try {
    const indirect = Promise.any(otherViews.map(accept))
    // Later requests use the endpoint that is found here, and may need the login.
    const preferred = isAnonymous ? advertised.finally(() => indirect.catch(() => {})) : advertised
    const found = await Promise.any([preferred, indirect])
    return { member, ...found, problem: undefined, isResponding: true }
  } catch {
    const views = await Promise.all(advertisedViews)
    const proxyError = (await Promise.all(otherViews))
      .map((view) => view?.error)
      .find((error) => error instanceof NoRouteError && error.isBehindProxy)
    const ambiguousUrl =
      ownUrls.length === 0
        ? member.clientURLs[0]
        : views.find(({ result }) =>
            members.some(({ ID }) => ID === result?.status.header?.member_id),
          )?.endpoint
    const routeProblem = proxyError
      ? errorMessage(proxyError)
      : ambiguousUrl && `its URL ${ambiguousUrl} also leads to other members; ${routeAdvice}`
    if (routeProblem !== undefined)
      return {
        member,
        result: undefined,
        problem: routeProblem,
        isResponding: true,
        hasNoRoute: true,
      }
    const isResponding = views.some(hasErrorResponse)
    const reason = findPermanentProblem(views[0]?.error)
    const problem = reason === undefined ? describeProblem(views, deps) : diagnose(reason).cause
    const isTimedOut = isTimeout(views[0]?.error)
    return {
      member,
      result: undefined,
      problem,
      isResponding,
      isTimedOut,
      lacksLeader: views.some(lacksLeader),
      ...(views.some(isPasswordRejected) && { isPasswordRejected: true }),
      permanentProblem: reason,
      urlOwner: views.flatMap(({ endpoint: url, result }) =>
        result?.status.header ? { url, clusterId: result.status.header.cluster_id } : [],
      )[0],
    }
  }
}

const hasErrorResponse = ({ error }: EndpointView): boolean =>
  error instanceof EtcdError || error instanceof LoginTimeoutError || isLoginRejected(error)

export const lacksLeader = ({ error }: EndpointView): boolean =>
  error instanceof LoginTimeoutError && !error.hasLeader

/** Returns whether the endpoint is down or has no leader, either of which prevents any login. */
export const isOutOfService = (view: EndpointView): boolean =>
  lacksLeader(view) || (view.result === undefined && !hasErrorResponse(view))

/** Returns a placeholder for the member at `endpoint`, while the member list cannot be read. */
export const placeholderAt = (endpoint: string): Member => ({
  ID: '',
  name: endpoint,
  peerURLs: [],
  clientURLs: [endpoint],
  isLearner: false,
})

export const isPlaceholder = ({ ID }: Member): boolean => ID === ''

/** Returns whether the views are those of endpoints whose members are not known. */
export const hasPlaceholders = (views: readonly MemberView[]): boolean =>
  views.some(({ member }) => isPlaceholder(member))

const isLoginRejected = (error: unknown): boolean =>
  error instanceof ConnectionError && error.cause instanceof EtcdError

const isPasswordRejected = ({ error }: EndpointView): boolean =>
  error instanceof ConnectionError && isEtcdError(error.cause, 'authFailed')

/** How long a member's own URL is awaited before other endpoints are tried beside it. */
const ownUrlHeadStartMs = 250

/**
 * Queries a member through a given endpoint that may be a tunnel or a balancer. Returns undefined
 * if the endpoint is a member's own URL. An endpoint that has timed out is tried again, because a
 * balancer may have chosen a member that is down.
 */
async function queryThrough(
  { endpoint, result, error }: EndpointView,
  { member, members }: { member: Member; members: readonly Member[] },
  deps: StatusQueryDeps,
): Promise<EndpointView | undefined> {
  if (result === undefined && !isTimeout(error) && !(error instanceof LoginTimeoutError))
    return undefined
  const owners = members.filter(({ ID }) => !result || ID === result.status.header?.member_id)
  const urls = owners.flatMap((owner) => ownUrlsOf(owner, members))
  if (urls.some((url) => isSameAddress(url, endpoint))) return undefined
  const target = { member: { ID: member.ID, clientURLs: [] }, members, endpoints: [endpoint] }
  const open: OpenConnection = async (options) => {
    // The login for a learner names no endpoint, because any voter may serve it.
    if (options.endpoints === undefined) return deps.open(options)
    const openWithOptions: OpenConnection = (more) => deps.open({ ...options, ...more })
    return (await reachMember(target, { ...deps, open: openWithOptions })).connection
  }
  return queryEndpoint(endpoint, { ...deps, open })
}

/** Describes a member that has been queried for `reachMember`. */
export const targetOf = (
  { member, result }: MemberView,
  views: readonly MemberView[],
): MemberTarget => ({
  member,
  members: views.map((view) => view.member),
  endpoints: result === undefined ? [] : [result.endpoint],
  clusterId: result?.status.header?.cluster_id,
})

/** Returns whether no Raft member is listed, as by kine and by etcd's gRPC proxy. */
export const isUnlisted = (views: readonly MemberView[]): boolean =>
  views.every(({ member }) => hasNoId(member))

/**
 * Returns the permanent problem that `classifyDialFailures` attached to the error or to one of its
 * causes.
 */
export function findPermanentProblem(error: unknown): Observation | undefined {
  if (!(error instanceof Error)) return undefined
  const { observation } = error as { observation?: Observation }
  if (observation === undefined) return findPermanentProblem(error.cause)
  return diagnose(observation).isPermanent ? observation : undefined
}

function describeProblem([view]: readonly EndpointView[], deps: StatusQueryDeps): string {
  if (view === undefined) return 'not started yet'
  const { result, error } = view
  if (result !== undefined) return `another member responds at ${view.endpoint}`
  if (!isTimeout(error)) return errorMessage(error)
  // Replace Go's "context deadline exceeded", which means nothing to most users.
  return view.members.every(hasNoId)
    ? `no response within ${deps.timeoutMs / 1000}s`
    : `it lists the members, but returned no status within ${slowTimeoutOf(deps) / 1000}s`
}
