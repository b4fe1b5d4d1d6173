// This module encodes and reads frames, the units that segments (`.changes` files) and key indexes
// consist of. docs/internals/storage-formats.md has the grammar of segments.
//
//     size:u32  crc:u32  kind:u8  time:u48  content          size counts everything after crc
//
// A frame is valid entirely or not at all. An interrupted write can leave the beginning of a frame,
// or zeros, at the end of a file. Those bytes are ignored; any other invalid bytes are damage.
// Integers are little-endian. Times are milliseconds since the Unix epoch on the backup agent's
// clock.
import assert from 'node:assert'
import type { FileHandle } from '../../../platform/files/files.js'
import { createGarbageLimiter } from '../../../platform/memory/garbage.js'
import { crc32c, crc32cOfRange } from '../../../storage/crc32c.js'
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
  /** The number of bytes that the frames occupy. */
  readonly size: number
  /** Frames are created on demand, because one chunk can have 30,000 samples. */
  readonly frames: Iterable<Frame>
}

/** The tables of a key index end with a chunk, so stored indexes match only with this size. */
export const defaultChunkSize = 1024 * 1024

/** The approximate size of the short-lived objects that a reader creates for one frame. */
const garbageBytesPerFrame = 256
const noteGarbage = createGarbageLimiter()

interface FrameRange {
  /** The offset of the first frame to read. Defaults to 0. */
  start?: number | undefined
  /** The offset at which reading stops. */
  end: number
  /** The number of bytes to read at a time. */
  chunkSize?: number
  /** Keeps the garbage small. Each chunk is then valid only until the next is requested. */
  reusesBuffer?: boolean | undefined
}

/**
 * Reads the frames of a segment in chunks, from the offset `start` on. Throws CorruptionError when
 * bytes before `validSize` are missing or invalid.
 */
export async function* readFrameChunks(
  store: Store,
  { name, validSize: end }: { readonly name: string; readonly validSize: number },
  { start = 0, reusesBuffer }: Pick<FrameRange, 'start' | 'reusesBuffer'> = {},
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
  for await (const chunk of readFrameChunksUntilInvalid(handle, { start, end, reusesBuffer })) {
    offset = chunk.position + chunk.size
    yield chunk
  }
  if (offset >= end) return
  const expected = 'a frame with a valid checksum'
  throw new CorruptionError('backup', { file, offset, expected, found: 'invalid data' })
}

/** Reads the frames of a file in chunks, and stops at the first invalid one. */
export async function* readFrameChunksUntilInvalid(
  handle: FileHandle,
  { start = 0, end, chunkSize = defaultChunkSize, reusesBuffer }: FrameRange,
): AsyncGenerator<FrameChunk, void, undefined> {
  let readSize = chunkSize
  let buffer = Buffer.alloc(0)
  for (let position = start; position < end; ) {
    const length = Math.min(readSize, end - position)
    if (!reusesBuffer || buffer.length < length) buffer = Buffer.allocUnsafeSlow(length)
    const bytes = buffer.subarray(0, await handle.read(buffer.subarray(0, length), position))
    const { size, count, needed = 0 } = measureFrames(bytes)
    if (size > 0) {
      yield toChunk(bytes, { position, size })
      if (reusesBuffer) noteGarbage(count * garbageBytesPerFrame)
      position += size
      readSize = chunkSize
    } else if (needed > length && position + needed <= end) readSize = needed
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
 * Returns whether an interrupted write explains `rest`, the bytes of a segment from its first
 * invalid frame on: they are the beginning of one frame, or the zeros that some file systems leave
 * after a power failure.
 */
export function isInterruptedWrite(rest: Buffer): boolean {
  if (rest.length < frameHeaderSize || rest.every((byte) => byte === 0)) return true
  const isCutOff = framePrefixSize + rest.readUInt32LE(0) > rest.length
  // If the checksum matches all remaining bytes, the frame is complete and its size is damaged.
  const isComplete = !isCutOff || crc32c(rest.subarray(framePrefixSize)) === rest.readUInt32LE(4)
  return !isComplete && findLaterChunks(rest).next().done === true
}

/** Yields the valid frames that follow the invalid one at the start of `rest`. */
export function* findLaterChunks(rest: Buffer): Generator<FrameChunk, void, undefined> {
  for (let position = 1; position + frameHeaderSize <= rest.length; position++) {
    if (!segmentFrameKinds.has(rest[position + framePrefixSize])) continue
    const bytes = rest.subarray(position)
    const { size } = measureFrames(bytes)
    if (size === 0) continue
    yield toChunk(bytes, { position, size })
    position += size - 1
  }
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
  const [frame] = framesIn(filled, measureFrames(filled).size)
  if (frame?.kind === kind && frame.to === bytes.length) return bytes.subarray(frame.from, frame.to)
  const expected = `a frame ${String.fromCharCode(kind)} with a valid checksum`
  throw new CorruptionError('backup', { file, offset: from, expected, found: 'invalid data' })
}

/**
 * Returns the size and number of the valid frames at the start of `bytes` and, if the next frame is
 * cut off, the number of bytes that it needs.
 */
function measureFrames(bytes: Buffer): { size: number; count: number; needed?: number } {
  let offset = 0
  let count = 0
  for (; offset + frameHeaderSize <= bytes.length; count++) {
    const bodyStart = offset + framePrefixSize
    const to = bodyStart + bytes.readUInt32LE(offset)
    if (to < offset + frameHeaderSize) break
    if (to > bytes.length) return { size: offset, count, needed: to - offset }
    if (crc32cOfRange(bytes, bodyStart, to) !== bytes.readUInt32LE(offset + 4)) break
    offset = to
  }
  return { size: offset, count }
}

const toChunk = (
  bytes: Buffer,
  { position, size }: Pick<FrameChunk, 'position' | 'size'>,
): FrameChunk => ({
  bytes,
  position,
  size,
  frames: { [Symbol.iterator]: () => framesIn(bytes, size) },
})

/** Yields the frames in the first `size` bytes, which must be valid. */
function* framesIn(bytes: Buffer, size: number): Generator<Frame, void, undefined> {
  for (let offset = 0; offset < size; ) {
    const bodyStart = offset + framePrefixSize
    const to = bodyStart + bytes.readUInt32LE(offset)
    const time = bytes.readUIntLE(bodyStart + 1, 6)
    yield { kind: bytes[bodyStart] ?? 0, time, from: offset + frameHeaderSize, to }
    offset = to
  }
}
