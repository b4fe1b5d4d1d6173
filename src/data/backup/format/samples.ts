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

export function decodeSample(bytes: Buffer, { time, from }: Frame): RevisionSample {
  const [revision, compacted] = [bytes.readBigInt64LE(from), bytes.readBigInt64LE(from + 8)]
  return { time, revision: Number(revision), compactRevision: Number(compacted) }
}
