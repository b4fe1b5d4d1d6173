// snapshot.ts: the Snapshot call: the database in blobs, each with the bytes still to come; then
// the SHA-256 of them all. Answers are put together by hand, all in the same memory: the generated
// code would copy each byte twice, into memory that is garbage at once.
import { createHash } from 'node:crypto'
import { fieldSize, numberSize, writeField, writeNumber } from '../../protocol/etcd/fields.js'
import { type Framed, messageHeadBytes, writeMessageHead } from '../../protocol/grpc/frame.js'
import type { ServerStream } from '../../protocol/grpc/server/server.js'
import { planDatabase } from '../../storage/bbolt/writer.js'
import { framedWriter } from './handlers.js'
import type { ServiceParts } from './parts.js'

/** As etcd: pieces small enough that a slow client holds little memory. */
const blobBytes = 32 * 1024

/** Of a SnapshotResponse. */
const tag = { remainingBytes: 0x10, blob: 0x1a, version: 0x22 } as const

/** The view is taken at the first step, so writes go on meanwhile. */
export async function sendSnapshot(
  { capture, membership }: ServiceParts,
  stream: ServerStream,
): Promise<void> {
  const plan = await planDatabase(capture())
  const write = framedWriter(stream)
  const answer = answerMaker(Buffer.from(membership.storageVersion))
  const digest = createHash('sha256')
  let remaining = plan.sizeBytes
  for await (const chunk of plan.chunks()) {
    digest.update(chunk)
    for (let at = 0; at < chunk.length; at += blobBytes) {
      const blob = chunk.subarray(at, at + blobBytes)
      remaining -= blob.length
      await write(answer(blob, remaining))
    }
  }
  await write(answer(digest.digest(), 0))
}

/** An answer is valid until the next one is made. */
function answerMaker(version: Buffer): (blob: Buffer, remaining: number) => Framed {
  const sizeMax =
    numberSize(Number.MAX_SAFE_INTEGER) + fieldSize(blobBytes) + fieldSize(version.length)
  const bytes = Buffer.allocUnsafeSlow(messageHeadBytes + sizeMax)
  return (blob, remaining) => {
    let at = writeNumber(bytes, messageHeadBytes, tag.remainingBytes, remaining)
    at = writeField(bytes, at, tag.blob, blob)
    if (version.length > 0) at = writeField(bytes, at, tag.version, version)
    writeMessageHead(bytes, 0, at - messageHeadBytes)
    return { bytes: bytes.subarray(0, at), count: 1 }
  }
}
