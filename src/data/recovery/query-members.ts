// This module finds out which members of a failed cluster respond, at the client URLs in its files
// and at the endpoints that the operator has named.

import { diagnose } from '../../connection/diagnosis/diagnosis.js'
import {
  type EndpointView,
  hasNoId,
  LoginTimeoutError,
  queryEndpoint,
  type StatusQueryDeps,
} from '../../connection/diagnosis/endpoint-query.js'
import { withoutScheme } from '../../connection/reach-member.js'
import { findPermanentProblem } from '../../health/cluster-view.js'
import { errorMessage } from '../../platform/error-message.js'
import type { Member } from '../../protocol/etcd/gen/rpc.js'
import { EtcdError } from '../../protocol/etcd/rpc-errors.js'
import type { MemberRecord } from '../../storage/schema.js'
import { findPuts } from './find-puts.js'
import { isRunning, type MemberSituation } from './plan.js'
import type { ReadMembers } from './read-members.js'

type StoredCluster = Pick<ReadMembers, 'members' | 'local' | 'clusterId' | 'ownWrites'>

/** The running cluster does not accept the member of the files. */
export interface Exclusion {
  /** A restore gives the cluster a new ID, and usually its members too. */
  readonly cause: 'removal' | 'restore'
  /** The member as its files describe it. */
  readonly former: MemberRecord
  /** The member that has its peer URL now. */
  readonly successor: MemberRecord | undefined
  readonly members: readonly MemberRecord[]
}

export interface QueriedCluster {
  readonly exclusion: Exclusion | undefined
  readonly members: readonly Omit<MemberSituation, 'data'>[]
  readonly local: MemberRecord | undefined
  /** Whether the operator's endpoints lead to this cluster. */
  readonly hasGivenEndpoint: boolean
  /** Whether they also lead to a member that responds now. */
  readonly hasLiveEndpoint: boolean
}

export async function queryCluster(
  stored: StoredCluster,
  givenEndpoints: readonly string[],
  deps: StatusQueryDeps,
): Promise<QueriedCluster> {
  const depsOf = (endpoint: string): StatusQueryDeps =>
    givenEndpoints.includes(endpoint) ? deps : withoutCredentials(deps)
  const query = cachedQuery(depsOf)
  const urlsOf = (members: readonly MemberRecord[], local: MemberRecord | undefined): string[] =>
    members.filter(({ id }) => id !== local?.id).flatMap(({ clientUrls }) => clientUrls)
  const firstUrls = [...givenEndpoints, ...urlsOf(stored.members, stored.local)]
  const firstViews = await Promise.all(firstUrls.map(query))

  // The membership may have changed since this member stopped, or the cluster may have been
  // restored without it, which changes all IDs.
  const hasOwnUrl = (urls: readonly string[]): boolean =>
    urls.some((url) => stored.local?.peerUrls.includes(url))
  // Files that name no cluster are taken to be of the one that the operator has named.
  const isAnonymous = stored.clusterId === undefined && stored.members.length === 0
  const isRelated = ({ result, members }: EndpointView): boolean =>
    (isAnonymous && result !== undefined) ||
    result?.status.header?.cluster_id === `${stored.clusterId}` ||
    members.some(({ ID, peerURLs }) => hasOwnUrl(peerURLs) || isListed(ID, stored.members))
  const current = firstViews
    .filter((view) => hasLeader(view) && isRelated(view) && isSuccessor(view, stored))
    .sort((a, b) => b.members.length - a.members.length)[0]
  const members = current?.members.length ? current.members.map(toRecord) : stored.members
  const successor = members.find(({ peerUrls }) => hasOwnUrl(peerUrls))
  const local = successor ?? stored.local

  const givenViews = firstViews.slice(0, givenEndpoints.length)
  const describe = async (record: MemberRecord): Promise<Omit<MemberSituation, 'data'>> => {
    if (record.id === local?.id) return { record, state: 'stopped' }
    const advertised = await Promise.all(record.clientUrls.map(query))
    const view = [...givenViews, ...advertised].find(
      (it) => it.result?.status.header?.member_id === `${record.id}` && isSuccessor(it, stored),
    )
    if (view === undefined) {
      const state = stateWithoutStatus(advertised)
      if (state !== 'running') return { record, state }
      const problem = errorMessage(advertised.find(({ error }) => isRejection(error))?.error)
      return { record, state, foundPuts: { kind: 'unreadable', problem } }
    }
    const revision = Number(view.result?.status.header?.revision ?? 0)
    if (!hasLeader(view)) return { record, state: 'leaderless', revision }
    const { endpoint } = view
    const id = view.result?.status.header?.cluster_id
    // Only the given endpoints get credentials, so a member that responds there is read there.
    const isGiven = givenEndpoints.includes(endpoint)
    const target = {
      member: { ID: `${record.id}`, clientURLs: isGiven ? [] : [endpoint] },
      members: members.map((it) => ({ ID: `${it.id}`, clientURLs: [...it.clientUrls] })),
      endpoints: [endpoint],
      clusterId: id,
    }
    const found = await findPuts(stored.ownWrites, target, depsOf(endpoint))
    // A restored cluster has only the writes of its snapshot, unless the put shows otherwise.
    const isRestored = stored.clusterId !== undefined && id !== `${stored.clusterId}`
    return {
      record,
      state: 'serving',
      revision,
      foundPuts: isRestored && found.kind !== 'last' ? { kind: 'missing' } : found,
    }
  }
  const described = await Promise.all(members.map(describe))
  const leadsTo = (targets: QueriedCluster['members']): boolean => {
    const hosts = targets.flatMap(({ record }) => record.clientUrls.map(withoutScheme))
    return givenViews.some((it) => isRelated(it) || hosts.includes(withoutScheme(it.endpoint)))
  }
  return {
    exclusion: current && findExclusion(stored, current, successor),
    members: described,
    local: local ?? findOnlyStopped(described),
    hasGivenEndpoint: leadsTo(described),
    hasLiveEndpoint: leadsTo(described.filter(isRunning)),
  }
}

function findExclusion(
  { local: former, clusterId }: StoredCluster,
  { result, members: listed }: EndpointView,
  successor: MemberRecord | undefined,
): Exclusion | undefined {
  // Only a WAL has the IDs for certain. A learner and a proxy do not list the members.
  if (former === undefined || clusterId === undefined || listed.every(hasNoId)) return undefined
  const members = listed.map(toRecord)
  const isRestored = result?.status.header?.cluster_id !== `${clusterId}`
  if (!isRestored && members.some(({ id }) => id === former.id)) return undefined
  return { cause: isRestored ? 'restore' : 'removal', former, successor, members }
}

/** A directory without a WAL does not name its member, but a member that runs is another one. */
function findOnlyStopped(members: QueriedCluster['members']): MemberRecord | undefined {
  const absent = members.filter(({ state }) => state === 'stopped' || state === 'unknown')
  return absent.length === 1 ? absent[0]?.record : undefined
}

/** A URL from a file gets no password and no token, because the operator has not named it. */
const withoutCredentials = (deps: StatusQueryDeps): StatusQueryDeps => ({
  ...deps,
  open: (overrides) => deps.open({ ...overrides, user: undefined, token: undefined }),
})

function cachedQuery(
  depsOf: (endpoint: string) => StatusQueryDeps,
): (endpoint: string) => Promise<EndpointView> {
  const views = new Map<string, Promise<EndpointView>>()
  return (endpoint) => {
    const view = views.get(endpoint) ?? queryEndpoint(endpoint, depsOf(endpoint))
    views.set(endpoint, view)
    return view
  }
}

const hasLeader = ({ result }: EndpointView): boolean => (result?.status.leader ?? '0') !== '0'

const isListed = (id: string, members: readonly MemberRecord[]): boolean =>
  members.some((member) => `${member.id}` === id)

/** A member that has started a cluster of its own keeps its ID, but lists no other member. */
function isSuccessor({ result, members }: EndpointView, stored: StoredCluster) {
  const hasSameId = result?.status.header?.cluster_id === `${stored.clusterId}`
  return hasSameId || members.length !== 1
}

/** A member that rejects this client's certificate or requires a login is not down. */
function stateWithoutStatus(views: readonly EndpointView[]): MemberSituation['state'] {
  if (views.length === 0) return 'unknown'
  if (views.some(({ result }) => result !== undefined)) return 'separate'
  const errors = views.map(({ error }) => error)
  if (errors.some((it) => it instanceof LoginTimeoutError && !it.hasLeader)) return 'leaderless'
  return errors.some(isRejection) ? 'running' : 'stopped'
}

const isRejection = (error: unknown): boolean =>
  error instanceof EtcdError || error instanceof LoginTimeoutError || isTlsFailure(error)

function isTlsFailure(error: unknown): boolean {
  const problem = findPermanentProblem(error)
  return problem !== undefined && diagnose(problem).step === 'tls'
}

const toRecord = ({ ID, name, peerURLs, clientURLs, isLearner }: Member): MemberRecord => ({
  id: BigInt(ID),
  name,
  peerUrls: peerURLs,
  clientUrls: clientURLs,
  isLearner,
})
