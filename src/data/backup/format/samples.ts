// This module encodes and decodes the content of sample frames. A sample records the cluster's
// revision at a point in time:
//
//     revision:i64  compactRevision:i64          the time is that of the frame
import type { Frame } from './frames.js'
import type { RevisionSample } from './segment-header.js'

export function encodeSample({ revision, compactRevision }: Omit<RevisionSample, 'time'>): Buffer {
  const content = Buffer.allocUnsafe(16)
  content.writeBigInt64LE(BigInt(revision), 0)
  content.writeBigInt64LE(BigInt(compactRevision), 8)
  return content
}

export const decodeSample = (bytes: Buffer, { time, from }: Frame): RevisionSample => ({
  time,
  revision: readInt64(bytes, from),
  compactRevision: readInt64(bytes, from + 8),
})

/** Unlike `readBigInt64LE`, this allocates nothing. */
const readInt64 = (bytes: Buffer, offset: number): number =>
  bytes.readInt32LE(offset + 4) * 2 ** 32 + bytes.readUInt32LE(offset)
