// This module builds and checks the HTTP headers that identify the sender of a Raft request between
// members. Requests from another cluster or from an incompatible version are rejected before their
// body is read.
import type { IncomingHttpHeaders } from 'node:http'
import { hexId } from '../../protocol/etcd/ids.js'
import { compareVersions } from '../../protocol/etcd/version-numbers.js'

/** The information that a member sends about itself in request headers. */
export interface PeerIdentity {
  readonly localId: bigint
  readonly clusterId: bigint
  /** The peer URLs that this member advertises. */
  readonly peerUrls: readonly string[]
  readonly version: string
}

/**
 * The oldest server version that is accepted from a peer. Every etcd since 3.4 uses the same value.
 */
const oldestPeerVersion = '3.0.0'
/** The version assumed for a peer that sends none. */
const defaultPeerVersion = '2.0.0'

export const headerName = {
  clusterId: 'X-Etcd-Cluster-Id',
  version: 'X-Server-Version',
  from: 'X-Server-From',
  to: 'X-Raft-To',
} as const

/** etcd's error text for a request or response from another cluster. */
export const clusterIdMismatch = 'cluster ID mismatch'

/** etcd's error text for a Raft message from a member that was removed. */
export const removedSenderText = 'cannot process message from removed member'

export function buildIdentityHeaders(identity: PeerIdentity): Record<string, string> {
  return {
    [headerName.from]: hexId(identity.localId),
    [headerName.version]: identity.version,
    'X-Min-Cluster-Version': oldestPeerVersion,
    [headerName.clusterId]: hexId(identity.clusterId),
    'X-PeerURLs': identity.peerUrls.join(','),
  }
}

/**
 * Returns the reason why the sender of `headers` is incompatible with this member, or undefined if
 * it is compatible.
 */
export function incompatibilityReason(
  headers: IncomingHttpHeaders,
  { version, clusterId }: PeerIdentity,
): string | undefined {
  const peerVersion = senderVersion(headers)
  const peerMinVersion = firstHeaderValue(headers['x-min-cluster-version']) ?? defaultPeerVersion
  const areVersionsValid = isVersion(peerVersion) && isVersion(peerMinVersion)
  if (
    !areVersionsValid ||
    compareVersions(peerVersion, oldestPeerVersion) < 0 ||
    compareVersions(peerMinVersion, version) > 0
  ) {
    return 'incompatible version'
  }
  const isSameCluster = firstHeaderValue(headers['x-etcd-cluster-id']) === hexId(clusterId)
  return isSameCluster ? undefined : clusterIdMismatch
}

/**
 * Returns whether `headers` name a different cluster. The header is optional on non-Raft requests.
 */
export function isFromOtherCluster(clusterId: bigint, headers: IncomingHttpHeaders): boolean {
  const peerClusterId = firstHeaderValue(headers['x-etcd-cluster-id'])
  return peerClusterId !== undefined && peerClusterId !== hexId(clusterId)
}

export const senderVersion = (headers: IncomingHttpHeaders): string =>
  firstHeaderValue(headers['x-server-version']) ?? defaultPeerVersion

/** Returns the sender's ID and peer URLs, or undefined if the headers contain no valid ID. */
export function parseSender(
  headers: IncomingHttpHeaders,
): { id: bigint; urls: readonly string[] } | undefined {
  const id = parseId(firstHeaderValue(headers['x-server-from']) ?? '')
  const urls = firstHeaderValue(headers['x-peerurls'])?.split(',') ?? []
  return id === undefined ? undefined : { id, urls }
}

/** Parses a hexadecimal 64-bit ID. Returns undefined if it is invalid. */
export function parseId(hex: string): bigint | undefined {
  if (!/^[0-9a-fA-F]+$/.test(hex)) return undefined
  const id = BigInt(`0x${hex}`)
  return id < 2n ** 64n ? id : undefined
}

const isVersion = (version: string): boolean => /^\d{1,9}\.\d{1,9}\.\d{1,9}([-+].*)?$/.test(version)

const firstHeaderValue = (value: string | string[] | undefined): string | undefined =>
  Array.isArray(value) ? value[0] : value
