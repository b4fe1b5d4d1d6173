// This module implements the Snapshot call. It streams the database in blobs, each with the number
// of remaining bytes, followed by the SHA-256 of all blobs. Responses are encoded by hand into one
// reused buffer, because the generated code would copy each byte twice into short-lived buffers.
import { createHash } from 'node:crypto'
import {
  bytesFieldSize,
  numberFieldSize,
  writeBytesField,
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

/** The size of a blob, as in etcd. It is small so that a slow client ties up little memory. */
const blobBytes = 32 * 1024

/** The protobuf tags of the fields of SnapshotResponse. */
const tag = { remainingBytes: 0x10, blob: 0x1a, version: 0x22 } as const

/**
 * Streams a snapshot of the database. The state is captured at the start, so writes can continue
 * during the transfer.
 */
export async function sendSnapshot(
  { capture, membership }: ServiceDeps,
  stream: ServerStream,
): Promise<void> {
  const plan = await planDatabase(capture())
  const write = framedWriter(stream)
  const encodeResponse = createResponseEncoder(Buffer.from(membership.storageVersion))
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

/**
 * Returns a function that encodes one response. Its result is valid only until the next call,
 * because the buffer is reused.
 */
function createResponseEncoder(
  version: Buffer,
): (blob: Buffer, remainingBytes: number) => FramedMessages {
  const sizeMax =
    numberFieldSize(Number.MAX_SAFE_INTEGER) +
    bytesFieldSize(blobBytes) +
    bytesFieldSize(version.length)
  const bytes = Buffer.allocUnsafeSlow(messagePrefixBytes + sizeMax)
  return (blob, remainingBytes) => {
    let offset = writeNumberField(bytes, messagePrefixBytes, tag.remainingBytes, remainingBytes)
    offset = writeBytesField(bytes, offset, tag.blob, blob)
    if (version.length > 0) offset = writeBytesField(bytes, offset, tag.version, version)
    writeMessagePrefix(bytes, 0, offset - messagePrefixBytes)
    return { bytes: bytes.subarray(0, offset), count: 1 }
  }
}
