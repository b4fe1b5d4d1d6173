// This module encodes and decodes the frames in which a backup stores the granted TTLs of leases.
// Watch events do not carry the TTL, so the backup agent requests it when it first sees a lease.
// The content of a frame is a list of little-endian entries:
//
//     id:i64  ttlSeconds:i64          repeated for each lease
import { type Frame, frameKind } from './frames.js'

const leaseEntrySize = 16

export function encodeLeases(ttls: ReadonlyMap<bigint, number>): Buffer {
  const content = Buffer.allocUnsafe(leaseEntrySize * ttls.size)
  let offset = 0
  for (const [id, ttlSeconds] of ttls) {
    content.writeBigInt64LE(id, offset)
    content.writeBigInt64LE(BigInt(ttlSeconds), offset + 8)
    offset += leaseEntrySize
  }
  return content
}

/** Returns the leases in a frame with their TTLs. Frames of other kinds have none. */
export function decodeLeases(bytes: Buffer, { kind, from, to }: Frame): [bigint, number][] {
  const entries: [bigint, number][] = []
  if (kind !== frameKind.leases) return entries
  for (let offset = from; offset < to; offset += leaseEntrySize) {
    entries.push([bytes.readBigInt64LE(offset), Number(bytes.readBigInt64LE(offset + 8))])
  }
  return entries
}
