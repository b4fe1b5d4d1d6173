// This module queries the peers of a member with an empty data directory, before anything is
// written. To join an existing cluster, the member fetches the member list from the peers in
// `--initial-cluster`, finds itself by its peer URLs, and takes its ID and the cluster ID from that
// list. Whether the cluster is new or not, the start fails if a peer reports that this member has
// run before.

import { errorMessage } from '../../platform/error-message.js'
import {
  type CompareUrls,
  createUrlComparison,
  haveSameTexts,
  type ResolveDeps,
} from '../../protocol/etcd/compare-urls.js'
import { clusterVersion } from '../../protocol/etcd/version.js'
import { addToMinor, compareVersions } from '../../protocol/etcd/version-numbers.js'
import type { MemberRecord } from '../../storage/schema.js'
import { ConfigError, initialClusterMembers, type ServerConfig } from '../config.js'
import {
  getFirstVersion,
  getMembers,
  isDowngradeEnabled,
  type PeerRequestOptions,
} from '../peer/client.js'
import type { PeerTlsSource } from '../peer/peer-url.js'
import type { VersionJson } from '../peer/transport.js'
import { alreadyBootstrappedError, findPriorRun } from './first-start.js'

/** How long one peer may take to respond. */
const peerRequestTimeoutMs = 10_000
/**
 * The timeout for asking peers whether this member has run before. As in etcd, it is short, because
 * the start continues if they do not respond.
 */
const priorRunTimeoutMs = 1_000
/** The oldest cluster version that this server can join. */
const oldestClusterVersion = '3.0.0'

/**
 * The result of joining an existing cluster: the ID of this member, the cluster ID, and all
 * members.
 */
export interface JoinResult {
  memberId: bigint
  clusterId: bigint
  members: readonly MemberRecord[]
}

/**
 * Looks this member up in the existing cluster, or returns undefined if the cluster is new.
 * @throws ConfigError if the member cannot join or has run before
 */
export async function joinCluster(
  config: ServerConfig,
  tls: PeerTlsSource | undefined,
  deps: ResolveDeps,
): Promise<JoinResult | undefined> {
  const options = { timeoutMs: peerRequestTimeoutMs, ...(tls === undefined ? {} : { tls }) }
  const configuredMembers = initialClusterMembers(config)
  if (config.initialClusterState === 'new') {
    const localMember = configuredMembers.find(({ name }) => name === config.name)
    if (localMember !== undefined) await rejectIfRanBefore(localMember, configuredMembers, options)
    return undefined
  }
  const peers = configuredMembers.filter(({ name }) => name !== config.name)
  const urls = peers.flatMap(({ peerUrls }) => peerUrls).sort()
  if (urls.length === 0) {
    throw new ConfigError(
      'cannot fetch cluster info from peer urls: --initial-cluster lists no other member',
    )
  }
  const { clusterId, members } = await fetchClusterInfo(urls, options)
  const localMember = await matchLocalMember(config, members, createUrlComparison(deps))
  await rejectIfRanBefore(localMember, members, options)
  await checkVersions(
    members.filter(({ id }) => id !== localMember.id),
    options,
  )
  return { memberId: localMember.id, clusterId, members }
}

async function rejectIfRanBefore(
  localMember: MemberRecord,
  members: readonly MemberRecord[],
  options: PeerRequestOptions,
): Promise<void> {
  const requestOptions = { ...options, timeoutMs: priorRunTimeoutMs }
  const priorRun = await findPriorRun(localMember, members, ({ peerUrls }) =>
    fetchPeerMembers(peerUrls, requestOptions),
  )
  if (typeof priorRun === 'object') throw alreadyBootstrappedError(priorRun.id)
}

/**
 * Fetches the member list from the peer at `peerUrls`.
 * @throws if the peer does not respond
 */
export async function fetchPeerMembers(
  peerUrls: readonly string[],
  options: Partial<PeerRequestOptions>,
): Promise<readonly MemberRecord[]> {
  return (await getMembers(peerUrls, { timeoutMs: priorRunTimeoutMs, ...options })).members
}

async function fetchClusterInfo(urls: readonly string[], options: PeerRequestOptions) {
  try {
    return await getMembers(urls, options)
  } catch (error) {
    throw new ConfigError(`cannot fetch cluster info from peer urls: ${errorMessage(error)}`, {
      cause: error,
    })
  }
}

/**
 * Matches every remote member to a configured one by its peer URLs, and returns the remote member
 * that is configured under this member's name.
 */
async function matchLocalMember(
  config: ServerConfig,
  remoteMembers: readonly MemberRecord[],
  compare: CompareUrls,
): Promise<MemberRecord> {
  const configuredMembers = initialClusterMembers(config)
  if (configuredMembers.length !== remoteMembers.length) {
    throw new ConfigError('error validating peerURLs: member count is unequal')
  }
  const findSameText = ({ peerUrls }: MemberRecord, members: readonly MemberRecord[]) =>
    members.find((member) => haveSameTexts(member.peerUrls, peerUrls))
  // Only these names are resolved, because that of a stopped member may be missing from DNS.
  const unmatched = new Set(configuredMembers.filter((it) => !findSameText(it, remoteMembers)))
  let localMember: MemberRecord | undefined
  for (const member of remoteMembers) {
    const configuredMember =
      findSameText(member, configuredMembers) ?? (await matchByAddress(member, unmatched, compare))
    unmatched.delete(configuredMember)
    if (configuredMember.name === config.name) localMember = member
  }
  if (localMember !== undefined) return localMember
  throw new ConfigError(`the cluster has no member named ${config.name}`)
}

async function matchByAddress(
  { peerUrls }: MemberRecord,
  candidates: Iterable<MemberRecord>,
  compare: CompareUrls,
): Promise<MemberRecord> {
  const differences: string[] = []
  for (const candidate of candidates) {
    const difference = await compare(peerUrls, candidate.peerUrls)
    if (difference === undefined) return candidate
    differences.push(difference)
  }
  throw new ConfigError(
    'error validating peerURLs: unmatched member while checking PeerURLs: ' +
      `${peerUrls.toSorted().join(',')} (${differences.join('; ')})`,
  )
}

/**
 * Checks that this server is compatible with the cluster. At least one peer must respond, and none
 * may report a cluster version newer than this server's. A cluster that is being downgraded accepts
 * only members of the target version.
 */
async function checkVersions(
  peers: readonly MemberRecord[],
  options: PeerRequestOptions,
): Promise<void> {
  const [responses, isDowngrading] = await Promise.all([
    Promise.all(
      peers.map(({ peerUrls }) => getFirstVersion(peerUrls, peerRequestTimeoutMs, options)),
    ),
    isDowngradeEnabled(
      peers.flatMap(({ peerUrls }) => peerUrls),
      options,
    ),
  ])
  const peerVersions = responses.filter((response) => response !== undefined)
  const minVersion = isDowngrading ? addToMinor(clusterVersion, 1) : oldestClusterVersion
  const maxVersion = isDowngrading ? minVersion : clusterVersion
  const isCompatible = ({ etcdcluster: version }: VersionJson) =>
    version === 'not_decided' ||
    (compareVersions(version, minVersion) >= 0 && compareVersions(version, maxVersion) <= 0)
  if (peerVersions.length === 0 || !peerVersions.every(isCompatible)) {
    throw new ConfigError('incompatible with current running cluster')
  }
}
