// v2-request.ts: requests of the v2 API in the log. etcd up to 3.5 publishes a member and the
// cluster's version through it, so a log that such an etcd wrote has entries of two kinds:
//
//     v2 Request            08 ID 12 Method 1a Path ...   always all of its fields, in this order
//     InternalRaftRequest   one field of number 3 or above, and a header in field 100
//
// A v3 request may have an id in field 1, but never a field 2.
import { Request } from '../protocol/etcd/gen/v2.js'

const idTag = 0x08
const methodTag = 0x12

/** The v2 request that an entry holds, or undefined for one of the v3 API. */
export function decodeV2Request(data: Buffer): Request | undefined {
  if (data[0] !== idTag) return undefined
  let offset = 1
  while ((data[offset] ?? 0) >= 0x80) offset++
  return data[offset + 1] === methodTag ? Request.decode(data) : undefined
}

/** Where the v2 store keeps the version of the cluster. */
export const clusterVersionPath = '/0/version'

/** etcd writes all fields, but reads absent ones as empty. */
export function encodeV2Request(id: bigint, path: string, value: string): Buffer {
  const request = { ID: id.toString(), Method: 'PUT', Path: path, Val: value }
  return Buffer.from(Request.encode(request).finish())
}
