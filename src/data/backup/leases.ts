// leases.ts: how long leases were granted for. No change tells it, so the follower asks when it
// first meets a lease.
//
//     id:i64  seconds:u64          again and again
import { type Frame, frameKind } from './frames.js'

const leaseSize = 16

export function encodeLeases(ttls: ReadonlyMap<bigint, number>): Buffer {
  const content = Buffer.allocUnsafe(leaseSize * ttls.size)
  let at = 0
  for (const [id, ttlSeconds] of ttls) {
    content.writeBigInt64LE(id, at)
    content.writeBigInt64LE(BigInt(ttlSeconds), at + 8)
    at += leaseSize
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
  for (let at = from; at < to; at += leaseSize) {
    ttls.set(bytes.readBigInt64LE(at), Number(bytes.readBigInt64LE(at + 8)))
  }
}
