// This module encodes and decodes v2 API requests in the Raft log. etcd up to 3.5 publishes member
// attributes and the cluster version through the v2 API, so its logs contain two kinds of entries:
//
//     message                    protobuf encoding
//     Request (v2)               always all fields, in order: 1 ID (tag 0x08), 2 Method (0x12), ...
//     InternalRaftRequest (v3)   one field numbered 3 or higher, and a header in field 100
//
// A v3 request may begin with an ID in field 1, but a field 2 never follows it, which distinguishes
// the two kinds.
//
// etcd 3.4 crashes on the v3 form of these requests, and early releases of 3.7 crash on the v2
// form. This server therefore writes a v3 request that also embeds the v2 request, in field 2.
// Versions up to 3.6 apply only that field. etcd 3.7 and this server skip it.

import { GeneralError } from '../platform/operating-error.js'
import { encodeBytesField } from '../protocol/etcd/field-writer.js'
import { InternalRaftRequest } from '../protocol/etcd/gen/raft_internal.js'
import { Request } from '../protocol/etcd/gen/v2.js'
import { readVarint, varintEnd } from '../protocol/etcd/varint.js'

const idTag = 0x08
const methodTag = 0x12
const embeddedRequestField = 2

/** Decodes the v2 request in a log entry. Returns undefined if the entry holds a v3 request. */
export function decodeV2Request(data: Buffer): Request | undefined {
  if (data[0] !== idTag) return undefined
  let offset = 1
  while ((data[offset] ?? 0) >= 0x80) offset++
  return data[offset + 1] === methodTag ? Request.decode(data) : undefined
}

/** Decodes the v2 request that `encodeV2Request` embeds. Returns undefined for other entries. */
export function decodeEmbeddedV2Request(data: Buffer): Request | undefined {
  if (data[0] !== embeddedRequestField * 8 + 2) return undefined
  const start = varintEnd(data, 1, data.length)
  return Request.decode(data.subarray(start, start + readVarint(data, 1, start)))
}

/** The v2 store path of the cluster version. */
export const clusterVersionPath = '/0/version'

/**
 * Encodes a v2 PUT of the cluster version or of a member's attributes, together with its v3 form.
 * etcd writes every field of a v2 request, but it reads absent ones as empty, so they can be
 * omitted.
 */
export function encodeV2Request(id: bigint, path: string, value: string): Buffer {
  const ID = id.toString()
  const v2Request = Request.encode({ ID, Method: 'PUT', Path: path, Val: value }).finish()
  const v3Request = InternalRaftRequest.fromPartial({ header: { ID }, ...toV3Fields(path, value) })
  return Buffer.concat([
    encodeBytesField(embeddedRequestField, v2Request),
    InternalRaftRequest.encode(v3Request).finish(),
  ])
}

/** Returns the ID of the member whose attributes are at `path`, or undefined for other paths. */
export function parseAttributesPath(path: string): bigint | undefined {
  const [, hex] = /^\/0\/members\/([0-9a-f]{1,16})\/attributes$/.exec(path) ?? []
  return hex === undefined ? undefined : BigInt(`0x${hex}`)
}

/**
 * Returns whether a member has made the request to publish its attributes or the cluster version.
 * etcd 3.6 panics on every other v2 request in its log, including a read.
 */
export const isMemberRequest = ({ Method, Path }: Pick<Request, 'Method' | 'Path'>): boolean =>
  Method === 'PUT' && (Path === clusterVersionPath || parseAttributesPath(Path) !== undefined)

function toV3Fields(path: string, value: string): Partial<InternalRaftRequest> {
  if (path === clusterVersionPath) return { cluster_version_set: { ver: value } }
  const id = parseAttributesPath(path)
  if (id === undefined) throw new GeneralError(`a v2 request for ${path} has no v3 equivalent`)
  // The caller has just encoded this JSON, so it needs no validation.
  const { name, clientURLs } = JSON.parse(value) as { name: string; clientURLs: string[] }
  const member_attributes = { name, client_urls: clientURLs }
  return { cluster_member_attr_set: { member_ID: id.toString(), member_attributes } }
}
