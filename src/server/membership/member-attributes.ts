// This module applies the log entries in which members publish their attributes (name and client
// URLs), in both the v2 and the v3 format.
import { parseJson } from '../../protocol/etcd/exact-json.js'
import { type Entry, EntryType } from '../../protocol/etcd/gen/raft.js'
import { InternalRaftRequest } from '../../protocol/etcd/gen/raft_internal.js'
import type { Request } from '../../protocol/etcd/gen/v2.js'
import type { MemberRecord } from '../../storage/schema.js'
import {
  clusterVersionPath,
  decodeV2Request,
  parseAttributesPath,
} from '../../storage/v2-request.js'
import { Membership } from './membership.js'

/** Records the attributes of a member if `request` publishes them, and otherwise does nothing. */
export function applyMemberAttributes(
  { cluster_member_attr_set: attrSet }: InternalRaftRequest,
  membership: Membership,
): void {
  if (attrSet?.member_attributes === undefined) return
  const { name, client_urls: clientUrls } = attrSet.member_attributes
  membership.publish(BigInt(attrSet.member_ID), { name, clientUrls })
}

/**
 * Returns the members, including the attributes that they published in entries that are not applied
 * yet. Peers use this list to find out whether a member has run before. After a restart it is not
 * yet known which entries are committed, but even an uncommitted entry proves that its member has
 * started.
 */
export function membersWithUnappliedAttributes(
  current: Membership,
  unapplied: readonly Entry[],
): MemberRecord[] {
  if (unapplied.length === 0) return current.list()
  const preview = new Membership(current.clusterId, current)
  preview.restore(current.list(), [])
  for (const { Type, Data } of unapplied) {
    if (Type !== EntryType.EntryNormal || Data === undefined || Data.length === 0) continue
    const v2Request = decodeV2Request(Data)
    if (v2Request === undefined) applyMemberAttributes(InternalRaftRequest.decode(Data), preview)
    else applyV2Request(v2Request, preview)
  }
  return preview.list()
}

/**
 * Applies a v2 request that sets member attributes or the cluster version, both of which are under
 * /0 in the v2 store. Any other path is v2 user data and is ignored.
 */
export function applyV2Request({ Method, Path, Val }: Request, membership: Membership): void {
  if (Method !== 'PUT') return
  if (Path === clusterVersionPath) membership.agreedVersion = Val
  const id = parseAttributesPath(Path)
  const attributes = parseJson(Val)
  if (id === undefined || !(attributes instanceof Map)) return
  const name = attributes.get('name')
  const clientUrls = attributes.get('clientURLs')
  membership.publish(id, {
    name: typeof name === 'string' ? name : '',
    clientUrls: Array.isArray(clientUrls)
      ? clientUrls.filter((url) => typeof url === 'string')
      : [],
  })
}
