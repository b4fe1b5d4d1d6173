// join.ts: what a member without a past asks the others before anything is written. To join, it
// asks those named in --initial-cluster for their list, finds itself in it by its peer URLs, and
// takes its id and the cluster's from there. Nobody may know it from an earlier life, in any case.
import { clusterVersion } from '../../protocol/etcd/version.js'
import type { MemberRecord } from '../../storage/schema.js'
import { ConfigError, firstMembers, type ServerConfig } from '../config.js'
import { type AskOptions, askVersion, getMembers, isDowngradeEnabled } from '../peer/client.js'
import type { PeerTlsSource } from '../peer/peer-url.js'
import type { VersionJson } from '../peer/transport.js'
import { compareVersions } from './cluster-version.js'
import { pastLost, pastOf } from './first-start.js'

/** How long one member may take to answer. */
const askTimeoutMs = 10_000
/** The same when the start does not depend on it, as in etcd. */
const askPastTimeoutMs = 1_000
/** The oldest cluster that a member of this version can serve in. */
const oldestClusterVersion = '3.0.0'

/** A member that others have been told of, and the cluster they told it to join. */
export interface Joined {
  memberId: bigint
  clusterId: bigint
  members: readonly MemberRecord[]
}

/** Undefined: the cluster is a new one. @throws ConfigError also if this member was seen before */
export async function joinCluster(
  config: ServerConfig,
  tls: PeerTlsSource | undefined,
): Promise<Joined | undefined> {
  const options = { timeoutMs: askTimeoutMs, ...(tls === undefined ? {} : { tls }) }
  const local = firstMembers(config)
  if (config.initialClusterState === 'new') {
    const own = local.find(({ name }) => name === config.name)
    if (own !== undefined) await refuseLost(own, local, options)
    return undefined
  }
  const others = local.filter(({ name }) => name !== config.name)
  const urls = others.flatMap(({ peerUrls }) => peerUrls).sort()
  if (urls.length === 0) {
    throw new ConfigError('cannot fetch cluster info from peer urls: no other member is named')
  }
  const { clusterId, members } = await ask(urls, options)
  const own = matched(local, members, config.name)
  await refuseLost(own, members, options)
  await checkVersions(
    members.filter(({ id }) => id !== own.id),
    options,
  )
  return { memberId: own.id, clusterId, members }
}

async function refuseLost(
  own: MemberRecord,
  members: readonly MemberRecord[],
  options: AskOptions,
): Promise<void> {
  const timed = { ...options, timeoutMs: askPastTimeoutMs }
  const past = await pastOf(own, members, ({ peerUrls }) => askMembers(peerUrls, timed))
  if (typeof past === 'object') throw pastLost(past.id)
}

/** As this member knows them. @throws when it does not answer */
export async function askMembers(
  peerUrls: readonly string[],
  options: Partial<AskOptions>,
): Promise<readonly MemberRecord[]> {
  return (await getMembers(peerUrls, { timeoutMs: askPastTimeoutMs, ...options })).members
}

async function ask(urls: readonly string[], options: AskOptions) {
  try {
    return await getMembers(urls, options)
  } catch (error) {
    throw new ConfigError(`cannot fetch cluster info from peer urls: ${(error as Error).message}`, {
      cause: error,
    })
  }
}

/** Every member of the list must be one of ours, by its URLs; the one with our name is us. */
function matched(local: readonly MemberRecord[], remote: readonly MemberRecord[], name: string) {
  if (local.length !== remote.length) {
    throw new ConfigError('error validating peerURLs: member count is unequal')
  }
  let own: MemberRecord | undefined
  for (const member of remote) {
    const urls = [...member.peerUrls].sort().join(',')
    const known = local.find(({ peerUrls }) => [...peerUrls].sort().join(',') === urls)
    if (known === undefined) {
      throw new ConfigError(
        `error validating peerURLs: unmatched member while checking PeerURLs: ${urls}`,
      )
    }
    if (known.name === name) own = member
  }
  if (own === undefined) throw new ConfigError(`the cluster does not know a member ${name}`)
  return own
}

/**
 * At least one must answer, and nobody's cluster may be newer than we are. One that is being
 * downgraded takes only members of the version that it goes down to.
 */
async function checkVersions(others: readonly MemberRecord[], options: AskOptions): Promise<void> {
  const [answers, isDowngrading] = await Promise.all([
    Promise.all(others.map(({ peerUrls }) => askVersion(peerUrls, askTimeoutMs, options))),
    isDowngradeEnabled(
      others.flatMap(({ peerUrls }) => peerUrls),
      options,
    ),
  ])
  const known = answers.filter((answer) => answer !== undefined)
  const oldest = isDowngrading ? nextMinor(clusterVersion) : oldestClusterVersion
  const newest = isDowngrading ? oldest : clusterVersion
  const fits = ({ etcdcluster: version }: VersionJson) =>
    version === 'not_decided' ||
    (compareVersions(version, oldest) >= 0 && compareVersions(version, newest) <= 0)
  if (known.length === 0 || !known.every(fits)) {
    throw new ConfigError('incompatible with current running cluster')
  }
}

function nextMinor(version: string): string {
  const [major, minor] = version.split('.')
  return `${major}.${Number(minor) + 1}.0`
}
