// leases.ts: how long leases were granted for. No change tells it, so the follower asks when it
// first meets a lease.
//
//     id:i64  seconds:u64          again and again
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

/** Adds those of a frame, if it has any. */
export function addLeases(
  bytes: Buffer,
  { kind, from, to }: Frame,
  ttls: Map<bigint, number>,
): void {
  if (kind !== frameKind.leases) return
  for (let offset = from; offset < to; offset += leaseEntrySize) {
    ttls.set(bytes.readBigInt64LE(offset), Number(bytes.readBigInt64LE(offset + 8)))
  }
}
