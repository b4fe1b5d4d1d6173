// snapshot.ts: the Snapshot call: the database in blobs, each with the bytes still to come; then
// the SHA-256 of them all. Answers are put together by hand, all in the same memory: the generated
// code would copy each byte twice, into memory that is garbage at once.
import { createHash } from 'node:crypto'
import {
  fieldSize,
  numberFieldSize,
  writeField,
  writeNumberField,
} from '../../protocol/etcd/field-writer.js'
import {
  type FramedMessages,
  messagePrefixBytes,
  writeMessagePrefix,
} from '../../protocol/grpc/message-framing.js'
import type { ServerStream } from '../../protocol/grpc/server/server.js'
import { planDatabase } from '../../storage/bbolt/writer.js'
import { framedWriter } from './handlers.js'
import type { ServiceDeps } from './service-deps.js'

/** As etcd: pieces small enough that a slow client holds little memory. */
const blobBytes = 32 * 1024

/** Of a SnapshotResponse. */
const tag = { remainingBytes: 0x10, blob: 0x1a, version: 0x22 } as const

/** The view is taken at the first step, so writes go on meanwhile. */
export async function sendSnapshot(
  { capture, membership }: ServiceDeps,
  stream: ServerStream,
): Promise<void> {
  const plan = await planDatabase(capture())
  const write = framedWriter(stream)
  const encodeResponse = newResponseEncoder(Buffer.from(membership.storageVersion))
  const digest = createHash('sha256')
  let remainingBytes = plan.sizeBytes
  for await (const chunk of plan.chunks()) {
    digest.update(chunk)
    for (let offset = 0; offset < chunk.length; offset += blobBytes) {
      const blob = chunk.subarray(offset, offset + blobBytes)
      remainingBytes -= blob.length
      await write(encodeResponse(blob, remainingBytes))
    }
  }
  await write(encodeResponse(digest.digest(), 0))
}

/** An answer is valid until the next one is made. */
function newResponseEncoder(
  version: Buffer,
): (blob: Buffer, remainingBytes: number) => FramedMessages {
  const sizeMax =
    numberFieldSize(Number.MAX_SAFE_INTEGER) + fieldSize(blobBytes) + fieldSize(version.length)
  const bytes = Buffer.allocUnsafeSlow(messagePrefixBytes + sizeMax)
  return (blob, remainingBytes) => {
    let offset = writeNumberField(bytes, messagePrefixBytes, tag.remainingBytes, remainingBytes)
    offset = writeField(bytes, offset, tag.blob, blob)
    if (version.length > 0) offset = writeField(bytes, offset, tag.version, version)
    writeMessagePrefix(bytes, 0, offset - messagePrefixBytes)
    return { bytes: bytes.subarray(0, offset), count: 1 }
  }
}
