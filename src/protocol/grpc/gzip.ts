// gzip.ts: messages that are compressed. Loaded with the first call that uses it, because zlib
// costs time at the start. A client decides for its call: one that sends gzip is answered in gzip.
//
// A message of two kilobytes can hold gigabytes of zeros. So the limit for messages is one for what
// comes out, and unpacking stops there. The refusals have grpc-go's words.
import { constants } from 'node:buffer'
import zlib from 'node:zlib'
import { messageHeadBytes, writeMessageHead } from './frame.js'
import { RpcError, Status } from './status.js'

/** A larger answer is compressed beside the event loop, as it would hold up everybody else. */
const atOnceBytes = 64 * 1024

/** Speed counts for more than the last percent: most networks are faster than the best level. */
const options = { level: zlib.constants.Z_BEST_SPEED }

/** Magic, method, flags, time, extra flags, system. */
const headerBytes = 10

/** @throws RpcError for what is no gzip, or holds more than `maxBytes` */
export function unpacked(message: Buffer, maxBytes: number): Buffer {
  if (message.length < headerBytes) {
    throw damaged('decompress the message', message.length === 0 ? 'EOF' : 'unexpected EOF')
  }
  const maxOutputLength = Math.max(1, Math.min(maxBytes, constants.MAX_LENGTH))
  try {
    const { buffer, engine } = inflate(message, maxOutputLength)
    // zlib stops without a word at what is not gzip behind the end.
    if (engine.bytesWritten === message.length) return buffer
    throw damaged('read decompressed data', 'gzip: invalid header')
  } catch (error) {
    if (error instanceof RpcError) throw error
    const { code, message: text } = error as NodeJS.ErrnoException
    if (code === 'ERR_BUFFER_TOO_LARGE') {
      const details = `grpc: received message after decompression larger than max ${maxBytes}`
      throw new RpcError(Status.resourceExhausted, details)
    }
    if (text === 'incorrect header check') {
      throw damaged('decompress the message', 'gzip: invalid header')
    }
    throw damaged('read decompressed data', reasons[text] ?? `flate: ${text}`)
  }
}

interface Inflated {
  buffer: Buffer
  engine: zlib.Gunzip
}

/** With `info` zlib says how much of its input it has read; the types do not know of it. */
function inflate(message: Buffer, maxOutputLength: number): Inflated {
  const asked: zlib.ZlibOptions = { maxOutputLength, info: true }
  const found: unknown = zlib.gunzipSync(message, asked)
  return found as Inflated
}

const reasons: Readonly<Record<string, string>> = {
  'unexpected end of file': 'unexpected EOF',
  'incorrect data check': 'gzip: invalid checksum',
  'incorrect length check': 'gzip: invalid checksum',
}

function damaged(action: string, reason: string): RpcError {
  return new RpcError(Status.internal, `grpc: failed to ${action}: ${reason}`)
}

/** The message with its head. As in grpc-go an empty one stays as it is. */
export function packedFrame(message: Uint8Array): Buffer | Promise<Buffer> {
  if (message.length <= atOnceBytes) return packedFrames([message])
  return new Promise((resolve, reject) => {
    zlib.gzip(message, options, (error, packed) => {
      if (error === null) resolve(framed(packed))
      else reject(error)
    })
  })
}

/** Messages of a stream, one behind the other: these are small. */
export function packedFrames(messages: readonly Uint8Array[]): Buffer {
  const parts = messages.map((message) =>
    message.length === 0 ? Buffer.alloc(messageHeadBytes) : framed(zlib.gzipSync(message, options)),
  )
  return parts.length === 1 && parts[0] !== undefined ? parts[0] : Buffer.concat(parts)
}

function framed(packed: Buffer): Buffer {
  const out = Buffer.allocUnsafe(messageHeadBytes + packed.length)
  writeMessageHead(out, 0, packed.length)
  out[0] = 1 // compressed
  out.set(packed, messageHeadBytes)
  return out
}
