// This module compresses and decompresses gRPC messages with gzip. It is loaded lazily, because
// loading zlib slows down startup. The client chooses the encoding of each call: a gzip request
// gets a gzip response.
//
// A tiny compressed message can expand enormously, so the message size limit applies to the
// decompressed data, and decompression stops at that limit. The error messages are those of
// grpc-go.
import { constants } from 'node:buffer'
import zlib from 'node:zlib'
import { messagePrefixBytes, writeMessagePrefix } from './message-framing.js'
import { RpcError, Status } from './status.js'

/**
 * A response larger than this is compressed asynchronously, so that it does not block the event
 * loop.
 */
const maxSyncBytes = 64 * 1024

/**
 * The fastest compression level is used, because most networks can carry data faster than zlib's
 * highest level can compress it.
 */
const gzipOptions = { level: zlib.constants.Z_BEST_SPEED }

/**
 * The size of a gzip header: magic number, method, flags, time, extra flags and operating system.
 */
const headerBytes = 10

/**
 * Decompresses a message. Throws an `RpcError` if it is not valid gzip or expands to more than
 * `maxBytes`.
 */
export function decompress(message: Buffer, maxBytes: number): Buffer {
  if (message.length < headerBytes) {
    throw decompressionError(
      'decompress the message',
      message.length === 0 ? 'EOF' : 'unexpected EOF',
    )
  }
  const maxOutputLength = Math.max(1, Math.min(maxBytes, constants.MAX_LENGTH))
  try {
    const { buffer, engine } = inflate(message, maxOutputLength)
    // zlib silently ignores trailing data that is not gzip, so check that it consumed all input.
    if (engine.bytesWritten === message.length) return buffer
    throw decompressionError('read decompressed data', 'gzip: invalid header')
  } catch (error) {
    if (error instanceof RpcError) throw error
    const { code, message: text } = error as NodeJS.ErrnoException
    if (code === 'ERR_BUFFER_TOO_LARGE') {
      const details = `grpc: received message after decompression larger than max ${maxBytes}`
      throw new RpcError(Status.resourceExhausted, details)
    }
    if (text === 'incorrect header check') {
      throw decompressionError('decompress the message', 'gzip: invalid header')
    }
    throw decompressionError('read decompressed data', goErrorTexts[text] ?? `flate: ${text}`)
  }
}

interface InflateResult {
  buffer: Buffer
  engine: zlib.Gunzip
}

/**
 * Decompresses a message. With the `info` option, zlib also returns its engine, which records how
 * much input was consumed. Node's type declarations do not cover this, so the result is cast.
 */
function inflate(message: Buffer, maxOutputLength: number): InflateResult {
  const zlibOptions: zlib.ZlibOptions = { maxOutputLength, info: true }
  const result: unknown = zlib.gunzipSync(message, zlibOptions)
  return result as InflateResult
}

const goErrorTexts: Readonly<Record<string, string>> = {
  'unexpected end of file': 'unexpected EOF',
  'incorrect data check': 'gzip: invalid checksum',
  'incorrect length check': 'gzip: invalid checksum',
}

function decompressionError(action: string, reason: string): RpcError {
  return new RpcError(Status.internal, `grpc: failed to ${action}: ${reason}`)
}

/**
 * Compresses a message and adds gRPC's five-byte prefix. Returns a promise if the message exceeds
 * `maxSyncBytes`. As in grpc-go, an empty message is not compressed.
 */
export function compressMessage(message: Uint8Array): Buffer | Promise<Buffer> {
  if (message.length <= maxSyncBytes) return compressMessages([message])
  return new Promise((resolve, reject) => {
    zlib.gzip(message, gzipOptions, (error, compressed) => {
      if (error === null) resolve(frameCompressed(compressed))
      else reject(error)
    })
  })
}

/**
 * Compresses and frames the messages of a stream into one buffer. It is synchronous, because such
 * messages are small.
 */
export function compressMessages(messages: readonly Uint8Array[]): Buffer {
  const framedMessages = messages.map((message) =>
    message.length === 0
      ? Buffer.alloc(messagePrefixBytes)
      : frameCompressed(zlib.gzipSync(message, gzipOptions)),
  )
  return framedMessages.length === 1 && framedMessages[0] !== undefined
    ? framedMessages[0]
    : Buffer.concat(framedMessages)
}

function frameCompressed(compressed: Buffer): Buffer {
  const out = Buffer.allocUnsafe(messagePrefixBytes + compressed.length)
  writeMessagePrefix(out, 0, compressed.length)
  out[0] = 1 // The compressed flag.
  out.set(compressed, messagePrefixBytes)
  return out
}
