// join.ts: what a member without a past asks the others before anything is written. To join, it
// asks those named in --initial-cluster for their list, finds itself in it by its peer URLs, and
// takes its id and the cluster's from there. Nobody may know it from an earlier life, in any case.
import { clusterVersion } from '../../protocol/etcd/version.js'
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
import { compareVersions } from './cluster-version.js'
import { alreadyBootstrappedError, findPriorRun } from './first-start.js'

/** How long one member may take to answer. */
const peerRequestTimeoutMs = 10_000
/** The same when the start does not depend on it, as in etcd. */
const priorRunTimeoutMs = 1_000
/** The oldest cluster that a member of this version can serve in. */
const oldestClusterVersion = '3.0.0'

/** A member that others have been told of, and the cluster they told it to join. */
export interface JoinResult {
  memberId: bigint
  clusterId: bigint
  members: readonly MemberRecord[]
}

/** Undefined: the cluster is a new one. @throws ConfigError also if this member was seen before */
export async function joinCluster(
  config: ServerConfig,
  tls: PeerTlsSource | undefined,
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
    throw new ConfigError('cannot fetch cluster info from peer urls: no other member is named')
  }
  const { clusterId, members } = await fetchClusterInfo(urls, options)
  const localMember = matchLocalMember(configuredMembers, members, config.name)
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

/** As this member knows them. @throws when it does not answer */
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
    throw new ConfigError(`cannot fetch cluster info from peer urls: ${(error as Error).message}`, {
      cause: error,
    })
  }
}

/** Every member of the list must be one of ours, by its URLs; the one with our name is us. */
function matchLocalMember(
  configuredMembers: readonly MemberRecord[],
  remoteMembers: readonly MemberRecord[],
  name: string,
) {
  if (configuredMembers.length !== remoteMembers.length) {
    throw new ConfigError('error validating peerURLs: member count is unequal')
  }
  let localMember: MemberRecord | undefined
  for (const member of remoteMembers) {
    const urls = [...member.peerUrls].sort().join(',')
    const configuredMember = configuredMembers.find(
      ({ peerUrls }) => [...peerUrls].sort().join(',') === urls,
    )
    if (configuredMember === undefined) {
      throw new ConfigError(
        `error validating peerURLs: unmatched member while checking PeerURLs: ${urls}`,
      )
    }
    if (configuredMember.name === name) localMember = member
  }
  if (localMember === undefined) throw new ConfigError(`the cluster does not know a member ${name}`)
  return localMember
}

/**
 * At least one must answer, and nobody's cluster may be newer than we are. One that is being
 * downgraded takes only members of the version that it goes down to.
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
  const minVersion = isDowngrading ? nextMinorVersion(clusterVersion) : oldestClusterVersion
  const maxVersion = isDowngrading ? minVersion : clusterVersion
  const isCompatible = ({ etcdcluster: version }: VersionJson) =>
    version === 'not_decided' ||
    (compareVersions(version, minVersion) >= 0 && compareVersions(version, maxVersion) <= 0)
  if (peerVersions.length === 0 || !peerVersions.every(isCompatible)) {
    throw new ConfigError('incompatible with current running cluster')
  }
}

function nextMinorVersion(version: string): string {
  const [major, minor] = version.split('.')
  return `${major}.${Number(minor) + 1}.0`
}
