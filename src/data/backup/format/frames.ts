// This module encodes and reads frames, the units that segments (`.changes` files) and key indexes
// consist of. docs/reference/file-formats.md has the grammar of segments.
//
//     size:u32  crc:u32  kind:u8  time:u48  content          size counts everything after crc
//
// A frame is valid entirely or not at all. An interrupted write can leave the beginning of a frame,
// or zeros, at the end of a file. Those bytes are ignored; any other invalid bytes are damage.
// Integers are little-endian. Times are milliseconds since the Unix epoch on the backup agent's
// clock.
import assert from 'node:assert'
import type { FileHandle } from '../../../platform/files/files.js'
import { crc32c } from '../../../storage/crc32c.js'
import { CorruptionError } from '../../../storage/errors.js'
import { missingFileText } from '../store/bucket-layout.js'
import type { Store } from '../store/store.js'

/**
 * The values of a frame's `kind` byte. Each is an ASCII letter, which is how error messages show
 * it.
 */
export const frameKind = {
  /** The segment header, as JSON. It is the first frame of a segment and appears nowhere else. */
  header: 0x42,
  /** Records of etcd's `key` bucket. The last revision in the frame is complete. */
  changes: 0x43,
  /** Like `changes`, but more records of the last revision may follow. */
  partialChanges: 0x50,
  /** A revision sample: the cluster's revision at the time of the frame. */
  sample: 0x48,
  /** The granted TTLs of leases, in seconds. */
  leases: 0x4c,
  /**
   * Sorted keys with the offsets of their records. This kind appears only in key indexes.
   *
   * Key indexes also use the next two kinds. A `directory` frame lists the offset and first key of
   * each `keys` frame. An `end` frame holds the offset of the `directory` frame.
   */
  keys: 0x4b,
  directory: 0x44,
  end: 0x45,
} as const

export interface Frame {
  readonly kind: number
  readonly time: number
  /** The offset at which the frame's content starts in `FrameChunk.bytes`. */
  readonly from: number
  /** The offset at which the frame's content ends in `FrameChunk.bytes`. */
  readonly to: number
}

export const frameHeaderSize = 15
/**
 * The size of the `size` and `crc` fields, which are covered by neither the size nor the checksum.
 */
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

/** Complete frames that were read together. */
export interface FrameChunk {
  readonly bytes: Buffer
  /** The file offset of the first byte. */
  readonly position: number
  readonly frames: readonly Frame[]
}

const defaultChunkSize = 1024 * 1024

interface FrameRange {
  /** The offset of the first frame to read. Defaults to 0. */
  start?: number | undefined
  /** The offset at which reading stops. */
  end: number
  /** The number of bytes to read at a time. */
  chunkSize?: number
}

/**
 * Reads the frames of a segment in chunks, from the offset `start` on. Throws CorruptionError when
 * bytes before `validSize` are missing or invalid.
 */
export async function* readFrameChunks(
  store: Store,
  { name, validSize: end }: { readonly name: string; readonly validSize: number },
  start = 0,
): AsyncGenerator<FrameChunk, void, undefined> {
  const file = `${store.name}/${name}`
  await using handle = await store.open(name)
  const size = await handle.size()
  if (end > size) {
    throw new CorruptionError('backup', {
      file,
      offset: size,
      expected: `${end} bytes`,
      found: `${size} bytes (the rest ${missingFileText(file)})`,
    })
  }
  let offset = start
  for await (const chunk of readFrameChunksUntilInvalid(handle, { start, end })) {
    offset = chunk.position + (chunk.frames.at(-1)?.to ?? 0)
    yield chunk
  }
  if (offset >= end) return
  const expected = 'a frame with a valid checksum'
  throw new CorruptionError('backup', { file, offset, expected, found: 'invalid data' })
}

/** Reads the frames of a file in chunks, and stops at the first invalid one. */
export async function* readFrameChunksUntilInvalid(
  handle: FileHandle,
  { start = 0, end, chunkSize = defaultChunkSize }: FrameRange,
): AsyncGenerator<FrameChunk, void, undefined> {
  let readSize = chunkSize
  for (let position = start; position < end; ) {
    const bytes = Buffer.allocUnsafeSlow(Math.min(readSize, end - position))
    const filled = bytes.subarray(0, await handle.read(bytes, position))
    const { frames, to, needed = 0 } = parseFrames(filled)
    if (frames.length > 0) {
      yield { bytes: filled, position, frames }
      position += to
      readSize = chunkSize
    } else if (needed > bytes.length && position + needed <= end) readSize = needed
    else return
  }
}

const segmentFrameKinds: ReadonlySet<number | undefined> = new Set([
  frameKind.changes,
  frameKind.partialChanges,
  frameKind.sample,
  frameKind.leases,
])

/**
 * Examines `rest`, the bytes of a segment from its first invalid frame on, and returns the valid
 * frames after the invalid one. The bytes do not count as damage if an interrupted write explains
 * them: they are the beginning of one frame, or the zeros that some file systems leave after a
 * power failure.
 */
export function inspectInvalidBytes(rest: Buffer): {
  isDamaged: boolean
  laterChunks: FrameChunk[]
} {
  if (rest.length < frameHeaderSize || rest.every((byte) => byte === 0)) {
    return { isDamaged: false, laterChunks: [] }
  }
  const laterChunks: FrameChunk[] = []
  for (let position = 1; position + frameHeaderSize <= rest.length; position++) {
    if (!segmentFrameKinds.has(rest[position + framePrefixSize])) continue
    const bytes = rest.subarray(position)
    const { frames, to } = parseFrames(bytes)
    if (frames.length === 0) continue
    laterChunks.push({ bytes, position, frames })
    position += to - 1
  }
  const isCutOff = framePrefixSize + rest.readUInt32LE(0) > rest.length
  // If the checksum matches all remaining bytes, the frame is complete and its size is damaged.
  const isComplete = !isCutOff || crc32c(rest.subarray(framePrefixSize)) === rest.readUInt32LE(4)
  return { isDamaged: isComplete || laterChunks.length > 0, laterChunks }
}

/**
 * Returns the content of the single frame that occupies the offsets [`from`, `to`). Throws
 * CorruptionError.
 */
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
  const expected = `a frame ${String.fromCharCode(kind)} with a valid checksum`
  throw new CorruptionError('backup', { file, offset: from, expected, found: 'invalid data' })
}

/**
 * Parses the valid frames at the start of `bytes`. Also returns the offset at which they end and,
 * if the next frame is cut off, the number of bytes that it needs.
 */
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
