// initial-cluster.ts: how a cluster begins: --initial-cluster and the peer URLs in it, with etcd's
// checks and texts, and what each member makes of that by itself: the same ids, the same first log.
//
//     a=http://10.0.0.1:2380,a=http://10.1.0.1:2380,b=http://10.0.0.2:2380
//
// names a twice: its URLs add up. URLs are kept as text because member ids are made of that text.
import assert from 'node:assert'
import { createHash } from 'node:crypto'
import { ConfChange, ConfChangeType, type Entry, EntryType } from '../protocol/etcd/gen/raft.js'
import { MemberUrlError, memberUrl } from '../protocol/etcd/member-url.js'
import { encodeMember, type MemberRecord } from './schema.js'

/** Flags that contradict each other or do not say where members are; the message is etcd's. */
export class InitialClusterError extends Error {
  override readonly name = 'InitialClusterError'
}

export interface Bootstrap {
  /** The member that is asking. */
  name: string
  initialCluster: string
  initialClusterToken: string
  /** Comma-separated. */
  initialAdvertisePeerUrls: string
}

/** The members of a new cluster, in ascending order of id. Throws InitialClusterError. */
export function initialMembers(bootstrap: Bootstrap): MemberRecord[] {
  const { name, initialCluster, initialClusterToken, initialAdvertisePeerUrls } = bootstrap
  const advertised = parsePeerUrls(initialAdvertisePeerUrls.split(','))
  const cluster = parseInitialCluster(initialCluster)
  checkBootstrap(name, advertised, cluster)
  const members = [...cluster].map(([memberName, peerUrls]) => ({
    id: memberId(peerUrls, initialClusterToken),
    peerUrls,
    isLearner: false,
    name: memberName,
    clientUrls: [],
  }))
  return members.sort((a, b) => (a.id < b.id ? -1 : 1))
}

/** URLs of each member, sorted. */
export function parseInitialCluster(text: string): Map<string, string[]> {
  const texts = new Map<string, string[]>()
  for (const entry of text.split(',')) {
    if (entry === '') continue
    const equals = entry.indexOf('=')
    const name = equals < 0 ? entry : entry.slice(0, equals)
    const url = equals < 0 ? '' : entry.slice(equals + 1)
    texts.set(name, [...(texts.get(name) ?? []), url])
  }
  return new Map([...texts].map(([name, urls]) => [name, parsePeerUrls(urls)]))
}

/** Checks URLs that members may be reached at, and sorts them by their bytes. */
export function parsePeerUrls(texts: readonly string[]): string[] {
  return texts.map(peerUrl).sort(byBytes)
}

function peerUrl(text: string): string {
  try {
    return memberUrl(text).text
  } catch (error) {
    if (!(error instanceof MemberUrlError)) throw error
    throw new InitialClusterError(error.message, { cause: error })
  }
}

function checkBootstrap(
  name: string,
  advertised: readonly string[],
  cluster: ReadonlyMap<string, readonly string[]>,
): void {
  const own = cluster.get(name)
  if (own === undefined) {
    const quoted = JSON.stringify(name)
    throw new InitialClusterError(
      `couldn't find local name ${quoted} in the initial cluster configuration`,
    )
  }
  checkAdvertised(name, advertised, own)
  const urls = [...cluster.values()].flat()
  if (new Set(urls).size < urls.length) {
    const text = clusterText([...cluster])
    throw new InitialClusterError(`initial cluster ${text} has duplicate url`)
  }
}

/** Compares texts: unlike etcd, which also takes two names of one address for equal. */
function checkAdvertised(name: string, advertised: readonly string[], own: readonly string[]) {
  const onlyInCluster = own.filter((url) => !advertised.includes(url))
  if (onlyInCluster.length > 0) {
    const missing = onlyInCluster.map((url) => `${name}=${url}`).join(',')
    throw new InitialClusterError(
      `--initial-cluster has ${missing} but missing from ` +
        `--initial-advertise-peer-urls=${advertised.join(',')} (${difference(advertised, own)})`,
    )
  }
  const onlyAdvertised = advertised.filter((url) => !own.includes(url))
  if (onlyAdvertised.length > 0) {
    throw new InitialClusterError(
      `--initial-advertise-peer-urls has ${onlyAdvertised.join(',')} but missing from ` +
        `--initial-cluster=${clusterText([[name, advertised]])}`,
    )
  }
}

function difference(advertised: readonly string[], own: readonly string[]): string {
  if (advertised.length !== own.length) return `len(${goList(advertised)}) != len(${goList(own)})`
  const at = advertised.findIndex((url, index) => url !== own[index])
  return `resolved urls: ${JSON.stringify(advertised[at])} != ${JSON.stringify(own[at])}`
}

function goList(texts: readonly string[]): string {
  return `[${texts.map((text) => JSON.stringify(text)).join(' ')}]`
}

function clusterText(members: readonly (readonly [string, readonly string[]])[]): string {
  return members
    .flatMap(([name, urls]) => urls.map((url) => `${name}=${url}`))
    .sort()
    .join(',')
}

/**
 * Id of the member that listens for peers at `peerUrls`. A member that joins later gets the time
 * appended, so that a URL used again does not bring a removed id back.
 */
export function memberId(
  peerUrls: readonly string[],
  token: string,
  joinedSeconds?: number,
): bigint {
  const hash = createHash('sha1')
  for (const url of peerUrls.toSorted(byBytes)) hash.update(url)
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

const byBytes = (a: string, b: string): number => Buffer.compare(Buffer.from(a), Buffer.from(b))

/** The log of a new cluster: an entry for each member, by ascending id, all committed. */
export const firstEntries = (members: readonly MemberRecord[]): Entry[] =>
  members.map((member, at) => ({
    Type: EntryType.EntryConfChange,
    Term: 1,
    Index: at + 1,
    Data: Buffer.from(ConfChange.encode(addMember(0n, member)).finish()),
  }))

/** The change that makes `member` part of the cluster. `requestId` 0n: nobody waits for it. */
export function addMember(requestId: bigint, member: MemberRecord): ConfChange {
  const { isLearner, id } = member
  return {
    id: requestId,
    type: isLearner ? ConfChangeType.ConfChangeAddLearnerNode : ConfChangeType.ConfChangeAddNode,
    node_id: id,
    context: Buffer.from(encodeMember(member)),
  }
}
