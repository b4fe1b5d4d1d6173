// This module encodes and decodes v2 API requests in the Raft log. etcd up to 3.5 publishes member
// attributes and the cluster version through the v2 API, so its logs contain two kinds of entries:
//
//     message                    protobuf encoding
//     Request (v2)               always all fields, in order: 1 ID (tag 0x08), 2 Method (0x12), ...
//     InternalRaftRequest (v3)   one field numbered 3 or higher, and a header in field 100
//
// A v3 request may have an ID in field 1 but never has a field 2, which distinguishes the two
// kinds.
import { Request } from '../protocol/etcd/gen/v2.js'

const idTag = 0x08
const methodTag = 0x12

/** Decodes the v2 request in a log entry. Returns undefined if the entry holds a v3 request. */
export function decodeV2Request(data: Buffer): Request | undefined {
  if (data[0] !== idTag) return undefined
  let offset = 1
  while ((data[offset] ?? 0) >= 0x80) offset++
  return data[offset + 1] === methodTag ? Request.decode(data) : undefined
}

/** The v2 store path of the cluster version. */
export const clusterVersionPath = '/0/version'

/**
 * Encodes a v2 PUT request. etcd writes every field, but it reads absent ones as empty, so they can
 * be omitted.
 */
export function encodeV2Request(id: bigint, path: string, value: string): Buffer {
  const request = { ID: id.toString(), Method: 'PUT', Path: path, Val: value }
  return Buffer.from(Request.encode(request).finish())
}
