// gzip.ts: messages that are compressed. Loaded with the first call that uses it, because zlib
// costs time at the start. A client decides for its call: one that sends gzip is answered in gzip.
//
// A message of two kilobytes can hold gigabytes of zeros. So the limit for messages is one for what
// comes out, and unpacking stops there. The refusals have grpc-go's words.
import { constants } from 'node:buffer'
import zlib from 'node:zlib'
import { messagePrefixBytes, writeMessagePrefix } from './message-framing.js'
import { RpcError, Status } from './status.js'

/** A larger answer is compressed beside the event loop, as it would hold up everybody else. */
const maxSyncBytes = 64 * 1024

/** Speed counts for more than the last percent: most networks are faster than the best level. */
const gzipOptions = { level: zlib.constants.Z_BEST_SPEED }

/** Magic, method, flags, time, extra flags, system. */
const headerBytes = 10

/** @throws RpcError for what is no gzip, or holds more than `maxBytes` */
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
    // zlib stops without a word at what is not gzip behind the end.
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

/** With `info` zlib says how much of its input it has read; the types do not know of it. */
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

/** The message with its head. As in grpc-go an empty one stays as it is. */
export function compressMessage(message: Uint8Array): Buffer | Promise<Buffer> {
  if (message.length <= maxSyncBytes) return compressMessages([message])
  return new Promise((resolve, reject) => {
    zlib.gzip(message, gzipOptions, (error, compressed) => {
      if (error === null) resolve(frameCompressed(compressed))
      else reject(error)
    })
  })
}

/** Messages of a stream, one behind the other: these are small. */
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
  out[0] = 1 // compressed
  out.set(compressed, messagePrefixBytes)
  return out
}
