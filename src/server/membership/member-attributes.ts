// published.ts: what the log says of members that have told their names and client URLs.
import { parseJson } from '../../protocol/etcd/exact-json.js'
import { type Entry, EntryType } from '../../protocol/etcd/gen/raft.js'
import { InternalRaftRequest } from '../../protocol/etcd/gen/raft_internal.js'
import type { Request } from '../../protocol/etcd/gen/v2.js'
import { type MemberRecord, parseMemberHex } from '../../storage/schema.js'
import { clusterVersionPath, decodeV2Request } from '../../storage/v2-request.js'
import { Membership } from './membership.js'

/** Takes note of who published something, if the request is of that kind. */
export function applyMemberAttributes(
  { cluster_member_attr_set: attrSet }: InternalRaftRequest,
  membership: Membership,
): void {
  if (attrSet?.member_attributes === undefined) return
  const { name, client_urls: clientUrls } = attrSet.member_attributes
  membership.publish(BigInt(attrSet.member_ID), { name, clientUrls })
}

/**
 * The members, with what they have published according to entries that are not applied yet. After a
 * restart nobody has said how far the log counts; but whoever published something was there.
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

/** Members and version are below /0 of the v2 store; all else is data of the v2 API. */
export function applyV2Request({ Method, Path, Val }: Request, membership: Membership): void {
  if (Method !== 'PUT') return
  if (Path === clusterVersionPath) membership.agreedVersion = Val
  const [, hex] = /^\/0\/members\/([0-9a-f]+)\/attributes$/.exec(Path) ?? []
  const id = hex === undefined ? undefined : parseMemberHex(hex)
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
