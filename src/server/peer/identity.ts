// identity.ts: who says something to whom, as headers of every request about raft, and the checks
// of them. Members of other clusters and of versions too far apart are refused before anything
// they send is read.
import type { IncomingHttpHeaders } from 'node:http'
import { formatMemberHex } from '../../storage/schema.js'
import { compareVersions } from '../membership/cluster-version.js'

/** What a member says of itself. */
export interface PeerIdentity {
  readonly localId: bigint
  readonly clusterId: bigint
  /** Where this member is told to others to be. */
  readonly peerUrls: readonly string[]
  readonly version: string
}

/** Since 3.4 every version is content with peers that speak the protocol of 3.0. */
const oldestPeerVersion = '3.0.0'
/** What a member that does not say its version is taken for. */
const defaultPeerVersion = '2.0.0'

export const headerName = {
  clusterId: 'X-Etcd-Cluster-Id',
  version: 'X-Server-Version',
  from: 'X-Server-From',
  to: 'X-Raft-To',
} as const

export const clusterIdMismatch = 'cluster ID mismatch'

export function identityHeaders(identity: PeerIdentity): Record<string, string> {
  return {
    [headerName.from]: formatMemberHex(identity.localId),
    [headerName.version]: identity.version,
    'X-Min-Cluster-Version': oldestPeerVersion,
    [headerName.clusterId]: formatMemberHex(identity.clusterId),
    'X-PeerURLs': identity.peerUrls.join(','),
  }
}

/** Why a member must not talk to this one; undefined: it may. */
export function incompatibilityReason(
  headers: IncomingHttpHeaders,
  { version, clusterId }: PeerIdentity,
): string | undefined {
  const peerVersion = firstHeaderValue(headers['x-server-version']) ?? defaultPeerVersion
  const peerMinVersion = firstHeaderValue(headers['x-min-cluster-version']) ?? defaultPeerVersion
  const areVersionsValid = isVersion(peerVersion) && isVersion(peerMinVersion)
  if (
    !areVersionsValid ||
    compareVersions(peerVersion, oldestPeerVersion) < 0 ||
    compareVersions(peerMinVersion, version) > 0
  ) {
    return 'incompatible version'
  }
  const isSameCluster =
    firstHeaderValue(headers['x-etcd-cluster-id']) === formatMemberHex(clusterId)
  return isSameCluster ? undefined : clusterIdMismatch
}

/** Outside of raft nobody has to say of which cluster he is. */
export function isFromOtherCluster(clusterId: bigint, headers: IncomingHttpHeaders): boolean {
  const peerClusterId = firstHeaderValue(headers['x-etcd-cluster-id'])
  return peerClusterId !== undefined && peerClusterId !== formatMemberHex(clusterId)
}

/** The sender and where it says that it is; undefined when it does not say. */
export function parseSender(
  headers: IncomingHttpHeaders,
): { id: bigint; urls: readonly string[] } | undefined {
  const id = parseId(firstHeaderValue(headers['x-server-from']) ?? '')
  const urls = firstHeaderValue(headers['x-peerurls'])?.split(',') ?? []
  return id === undefined ? undefined : { id, urls }
}

/** Any 64-bit number in hexadecimal. */
export function parseId(hex: string): bigint | undefined {
  if (!/^[0-9a-fA-F]+$/.test(hex)) return undefined
  const id = BigInt(`0x${hex}`)
  return id < 2n ** 64n ? id : undefined
}

const isVersion = (version: string): boolean => /^\d{1,9}\.\d{1,9}\.\d{1,9}([-+].*)?$/.test(version)

const firstHeaderValue = (value: string | string[] | undefined): string | undefined =>
  Array.isArray(value) ? value[0] : value
