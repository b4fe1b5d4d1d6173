// This module bootstraps a new cluster. It validates --initial-cluster and its peer URLs with
// etcd's checks and error messages, and derives the member IDs, the cluster ID and the first log
// entries. Every member computes the same values independently.
//
//     a=http://10.0.0.1:2380,a=http://10.1.0.1:2380,b=http://10.0.0.2:2380
//
// In this example, member `a` is listed twice and gets both URLs. URLs are kept as text because
// member IDs are hashed from that text.

import assert from 'node:assert'
import { createHash } from 'node:crypto'
import { OperatingError } from '../platform/operating-error.js'
import { createUrlComparison, type ResolveDeps } from '../protocol/etcd/compare-urls.js'
import { ConfChange, ConfChangeType, type Entry, EntryType } from '../protocol/etcd/gen/raft.js'
import { MemberUrlError, parseMemberUrl } from '../protocol/etcd/member-url.js'
import { encodeMember, type MemberRecord } from './schema.js'

/**
 * Reports bootstrap flags that are contradictory or lack valid peer URLs, with etcd's error
 * message.
 */
export class InitialClusterError extends OperatingError {
  override readonly name = 'InitialClusterError'
  readonly code = 'invalidInitialCluster'
}

export interface BootstrapConfig {
  /** The name of the local member. */
  name: string
  initialCluster: string
  initialClusterToken: string
  /** The local member's peer URLs, separated by commas. */
  initialAdvertisePeerUrls: string
}

/**
 * Returns the members of a new cluster in ascending order of ID. It does no I/O, so a caller that
 * creates a member also needs `checkAdvertisedUrls`.
 * @throws InitialClusterError if the flags are invalid.
 */
export function initialMembers(config: BootstrapConfig): MemberRecord[] {
  const { name, initialCluster, initialClusterToken, initialAdvertisePeerUrls } = config
  parsePeerUrls(initialAdvertisePeerUrls.split(','))
  const cluster = parseInitialCluster(initialCluster)
  checkBootstrap(name, cluster)
  const members = [...cluster].map(([memberName, peerUrls]) => ({
    id: memberId(peerUrls, initialClusterToken),
    peerUrls,
    isLearner: false,
    name: memberName,
    clientUrls: [],
  }))
  return members.sort((a, b) => (a.id < b.id ? -1 : 1))
}

/** Parses --initial-cluster into a map from member name to sorted peer URLs. */
export function parseInitialCluster(text: string): Map<string, string[]> {
  const urlsByName = new Map<string, string[]>()
  for (const entry of text.split(',')) {
    if (entry === '') continue
    const equalsIndex = entry.indexOf('=')
    const name = equalsIndex < 0 ? entry : entry.slice(0, equalsIndex)
    const url = equalsIndex < 0 ? '' : entry.slice(equalsIndex + 1)
    urlsByName.set(name, [...(urlsByName.get(name) ?? []), url])
  }
  return new Map([...urlsByName].map(([name, urls]) => [name, parsePeerUrls(urls)]))
}

/** Validates and normalizes peer URLs, and sorts them in byte order. */
export function parsePeerUrls(texts: readonly string[]): string[] {
  return texts.map(normalizePeerUrl).sort(compareBytes)
}

function normalizePeerUrl(text: string): string {
  try {
    return parseMemberUrl(text).text
  } catch (error) {
    if (!(error instanceof MemberUrlError)) throw error
    throw new InitialClusterError(error.message, { cause: error })
  }
}

function checkBootstrap(name: string, cluster: ReadonlyMap<string, readonly string[]>): void {
  if (!cluster.has(name)) {
    const quotedName = JSON.stringify(name)
    throw new InitialClusterError(
      `couldn't find local name ${quotedName} in the initial cluster configuration`,
    )
  }
  const urls = [...cluster.values()].flat()
  if (new Set(urls).size < urls.length) {
    const text = formatCluster([...cluster])
    throw new InitialClusterError(`initial cluster ${text} has duplicate url`)
  }
}

/**
 * Checks that the advertised URLs match the member's URLs in --initial-cluster.
 * @throws InitialClusterError
 */
export async function checkAdvertisedUrls(
  config: BootstrapConfig,
  deps: ResolveDeps,
): Promise<void> {
  const { name, initialAdvertisePeerUrls } = config
  const clusterUrls = initialMembers(config).find((it) => it.name === name)?.peerUrls ?? []
  const advertisedUrls = parsePeerUrls(initialAdvertisePeerUrls.split(','))
  const difference = await createUrlComparison(deps)(advertisedUrls, clusterUrls)
  if (difference === undefined) return
  const onlyInCluster = clusterUrls.filter((url) => !advertisedUrls.includes(url))
  if (onlyInCluster.length > 0) {
    const missing = onlyInCluster.map((url) => `${name}=${url}`).join(',')
    throw new InitialClusterError(
      `--initial-cluster has ${missing} but missing from ` +
        `--initial-advertise-peer-urls=${advertisedUrls.join(',')} (${difference})`,
    )
  }
  const onlyAdvertised = advertisedUrls.filter((url) => !clusterUrls.includes(url))
  if (onlyAdvertised.length > 0) {
    throw new InitialClusterError(
      `--initial-advertise-peer-urls has ${onlyAdvertised.join(',')} but missing from ` +
        `--initial-cluster=${formatCluster([[name, advertisedUrls]])}`,
    )
  }
}

function formatCluster(members: readonly (readonly [string, readonly string[]])[]): string {
  return members
    .flatMap(([name, urls]) => urls.map((url) => `${name}=${url}`))
    .sort()
    .join(',')
}

/**
 * Computes the ID of the member with these peer URLs. For a member that is added to a running
 * cluster, `joinedSeconds` (the Unix time at which it is added) is hashed too, so that reusing a
 * URL does not recreate the ID of a removed member.
 */
export function memberId(
  peerUrls: readonly string[],
  token: string,
  joinedSeconds?: number,
): bigint {
  const hash = createHash('sha1')
  for (const url of peerUrls.toSorted(compareBytes)) hash.update(url)
  hash.update(token)
  if (joinedSeconds !== undefined) hash.update(joinedSeconds.toString())
  return hash.digest().readBigUInt64BE()
}

export function clusterId(memberIds: readonly bigint[]): bigint {
  assert(memberIds.length > 0, 'a cluster has at least one member')
  const hash = createHash('sha1')
  for (const id of memberIds.toSorted((a, b) => (a < b ? -1 : 1))) {
    const bytes = Buffer.allocUnsafe(8)
    bytes.writeBigUInt64BE(id)
    hash.update(bytes)
  }
  return hash.digest().readBigUInt64BE()
}

const compareBytes = (a: string, b: string): number =>
  Buffer.compare(Buffer.from(a), Buffer.from(b))

/**
 * Returns the first log entries of a new cluster: one committed configuration change per member, in
 * ascending order of ID.
 */
export const bootstrapEntries = (members: readonly MemberRecord[]): Entry[] =>
  members.map((member, index) => ({
    Type: EntryType.EntryConfChange,
    Term: 1,
    Index: index + 1,
    Data: Buffer.from(ConfChange.encode(addMemberConfChange(0n, member)).finish()),
  }))

/**
 * Returns the configuration change that adds `member` to the cluster. `requestId` is 0n if no
 * request is waiting for the result.
 */
export function addMemberConfChange(requestId: bigint, member: MemberRecord): ConfChange {
  const { isLearner, id } = member
  return {
    id: requestId,
    type: isLearner ? ConfChangeType.ConfChangeAddLearnerNode : ConfChangeType.ConfChangeAddNode,
    node_id: id,
    context: Buffer.from(encodeMember(member)),
  }
}
