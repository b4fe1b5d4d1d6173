// frames.ts: a file of changes is frames, one behind the other. docs/formats.md has the grammar.
//
//     size:u32  crc:u32  kind:u8  time:u48  content          size: of all that comes after crc
//
// A frame is there as a whole or not at all: what follows the last one that checks out is what a
// killed process left, and means nothing. Numbers are little-endian, times are milliseconds since
// 1970 by the clock of the follower.
import assert from 'node:assert'
import type { FileHandle } from '../../platform/files.js'
import { crc32c } from '../../storage/crc32c.js'
import { CorruptionError } from '../../storage/errors.js'
import { missingFileText } from './bucket-layout.js'

export const frameKind = {
  /** JSON: what the file continues. The first frame, and only that. */
  header: 0x42,
  /** Records of the `key` bucket. Its last revision is complete. */
  changes: 0x43,
  /** The same, and more of the last revision may follow. */
  partialChanges: 0x50,
  /** At this time the cluster was at that revision. */
  sample: 0x48,
  /** Seconds that leases were granted for. */
  leases: 0x4c,
  /** Keys in order, and where they stand: key-index.ts. */
  keys: 0x4b,
  directory: 0x44,
  end: 0x45,
} as const

export interface Frame {
  readonly kind: number
  readonly time: number
  /** Where its content stands in the bytes of the piece. */
  readonly from: number
  readonly to: number
}

export const frameHeaderSize = 15
/** Size and checksum, which neither of them covers. */
const framePrefixSize = 8

export function encodeFrame(kind: number, time: number, content: readonly Uint8Array[]): Buffer[] {
  const size = content.reduce((sum, { length }) => sum + length, 0)
  const header = Buffer.allocUnsafe(frameHeaderSize)
  const sizeField = size + frameHeaderSize - framePrefixSize
  assert(sizeField < 2 ** 32, `frame of ${size} bytes`)
  header.writeUInt32LE(sizeField, 0)
  header[framePrefixSize] = kind
  header.writeUIntLE(Math.max(0, Math.floor(time)), framePrefixSize + 1, 6)
  let crc = crc32c(header.subarray(framePrefixSize))
  for (const part of content) crc = crc32c(part, crc)
  header.writeUInt32LE(crc, 4)
  return [header, ...content.map((part) => Buffer.from(part.buffer, part.byteOffset, part.length))]
}

/** Whole frames that were read together. */
export interface FrameChunk {
  readonly bytes: Buffer
  /** Of the first byte, in the file. */
  readonly position: number
  readonly frames: readonly Frame[]
}

const defaultChunkSize = 1024 * 1024

export interface ReadFramesOptions {
  /** Path for messages. */
  file: string
  /** Up to here every frame must be right; undefined: up to the first one that is not. */
  end?: number | undefined
  /** Where a frame begins; the first byte if it is left out. */
  start?: number | undefined
  /** Bytes to read at a time. */
  chunkSize?: number
}

/** Reads a file from there to its end. Throws CorruptionError. */
export async function* readFrameChunks(
  handle: FileHandle,
  { file, end, start = 0, chunkSize = defaultChunkSize }: ReadFramesOptions,
): AsyncGenerator<FrameChunk, void, undefined> {
  const size = await handle.size()
  if (end !== undefined && end > size) {
    throw new CorruptionError('backup', {
      file,
      offset: size,
      expected: `${end} bytes`,
      found: `the end after ${size}, and the rest ${missingFileText(file)}`,
    })
  }
  const limit = end ?? size
  let readSize = chunkSize
  for (let position = start; position < limit; ) {
    const bytes = Buffer.allocUnsafeSlow(Math.min(readSize, limit - position))
    const filled = bytes.subarray(0, await handle.read(bytes, position))
    const { frames, to, needed } = parseFrames(filled)
    readSize = chunkSize
    if (frames.length > 0) {
      yield { bytes: filled, position, frames }
      position += to
    } else if (needed !== undefined && needed > filled.length && position + needed <= limit) {
      readSize = needed
    } else if (end === undefined) return
    else {
      const expected = 'a frame with its checksum'
      throw new CorruptionError('backup', { file, offset: position, expected, found: 'others' })
    }
  }
}

/** The content of the one frame that fills these bytes. Throws CorruptionError. */
export async function readFrame(
  handle: FileHandle,
  { file, from, to, kind }: { file: string; from: number; to: number; kind: number },
): Promise<Buffer> {
  const bytes = Buffer.allocUnsafeSlow(Math.max(0, to - from))
  const filled = bytes.subarray(0, await handle.read(bytes, from))
  const { frames, to: end } = parseFrames(filled)
  const [frame] = frames
  if (frame?.kind === kind && frame.to === bytes.length && end === frame.to) {
    return bytes.subarray(frame.from, frame.to)
  }
  const expected = `a frame ${String.fromCharCode(kind)} with its checksum`
  throw new CorruptionError('backup', { file, offset: from, expected, found: 'something else' })
}

/** Frames from the first byte on, where they end, and what the next one needs, if it says so. */
function parseFrames(bytes: Buffer): { frames: Frame[]; to: number; needed: number | undefined } {
  const frames: Frame[] = []
  let offset = 0
  while (offset + frameHeaderSize <= bytes.length) {
    const bodyStart = offset + framePrefixSize
    const to = bodyStart + bytes.readUInt32LE(offset)
    if (to < offset + frameHeaderSize) break
    if (to > bytes.length) return { frames, to: offset, needed: to - offset }
    if (crc32c(bytes.subarray(bodyStart, to)) !== bytes.readUInt32LE(offset + 4)) break
    const time = bytes.readUIntLE(bodyStart + 1, 6)
    frames.push({ kind: bytes[bodyStart] ?? 0, time, from: offset + frameHeaderSize, to })
    offset = to
  }
  return { frames, to: offset, needed: undefined }
}
