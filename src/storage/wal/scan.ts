// This module reads the records of one WAL segment, verifies the checksum chain, and classifies how
// the segment ends:
//
//     clean    At the end of the file or at a zero length field. tail.ts checks what follows.
//     torn     In a write that a crash interrupted. This applies only to the last segment, and
//              only if the file is too short for its last record or a sector of that record is
//              all zeros because it never reached the disk.
//     corrupt  At anything else that fails to parse or verify. This throws a CorruptionError.
//
// A sector is 512 bytes, aligned to the start of the file. These are etcd's rules, except that etcd
// 3.4 also rejects a length of 10 MiB or more, which later versions treat as a torn write.

import type { FileHandle } from '../../platform/files/files.js'
import { GeneralError } from '../../platform/operating-error.js'
import { crc32c } from '../crc32c.js'
import { CorruptionError } from '../errors.js'
import {
  decodeRecord,
  frameHeaderBytes,
  type LogRecord,
  RecordType,
  readFrameHeader,
} from './record.js'

interface ScanTarget {
  handle: FileHandle
  /** The path of the segment, for error messages. */
  file: string
  /** Whether this is the last segment of the WAL, which is the only one that can be torn. */
  isLast: boolean
}

export interface SegmentEnd {
  /** The offset just past the last valid record. */
  offset: number
  /** A description of the torn record at `offset`, or undefined if the segment ends cleanly. */
  torn: string | undefined
  /** The length that the torn record claims, if the file is too short for it. */
  claimedBytes?: number
  /** The running checksum at `offset`. */
  crc: number
}

/**
 * Called in order for each record except CRC records. `offset` is the start of the record's frame.
 */
type OnRecord = (record: LogRecord, offset: number) => void

const readChunkBytes = 256 * 1024
const sectorBytes = 512

/**
 * Passes each record of a segment to `onRecord` and returns how the segment ends. `initialCrc` is
 * the running checksum at the end of the previous segment, or 0 if this is the first segment that
 * is read.
 */
export async function scanSegment(
  target: ScanTarget,
  initialCrc: number,
  onRecord: OnRecord,
): Promise<SegmentEnd> {
  const input = new ReadBuffer(target.handle, await target.handle.size())
  const scanner = new SegmentScanner(target, initialCrc)
  for (;;) {
    const remainingBytes = input.remainingBytes
    if (remainingBytes === 0) return scanner.end()
    if (remainingBytes < frameHeaderBytes)
      return scanner.endAtTruncation(`${remainingBytes} bytes of a length word`)
    await input.fill(frameHeaderBytes)
    const header = readFrameHeader(input.buffer, input.position)
    if (header === undefined) return scanner.end()
    const { recordBytes, padBytes } = header
    const frameBytes = frameHeaderBytes + recordBytes + padBytes
    if (frameBytes > remainingBytes) {
      const end = scanner.endAtTruncation(
        `a record of ${recordBytes} bytes with ${remainingBytes - frameHeaderBytes} left`,
      )
      return { ...end, claimedBytes: recordBytes }
    }
    await input.fill(frameBytes)
    const start = input.position + frameHeaderBytes
    const body = input.buffer.subarray(start, start + recordBytes + padBytes)
    const tornEnd = scanner.processRecord(body, recordBytes, onRecord)
    if (tornEnd !== undefined) return tornEnd
    input.position += frameBytes
  }
}

/**
 * The state of a scan: the end offset of the last valid record, and the running checksum at that
 * offset.
 */
class SegmentScanner {
  readonly #target: ScanTarget
  #offset = 0
  #crc: number

  constructor(target: ScanTarget, crc: number) {
    this.#target = target
    this.#crc = crc
  }

  end(torn?: string): SegmentEnd {
    return { offset: this.#offset, torn, crc: this.#crc }
  }

  endAtTruncation(found: string): SegmentEnd {
    if (!this.#target.isLast) throw this.#corruptionError(found, 'a complete record')
    return this.end(found)
  }

  /**
   * Verifies one record and passes it to `onRecord`. If the record is torn, returns the end of the
   * segment instead.
   */
  processRecord(body: Buffer, recordBytes: number, onRecord: OnRecord): SegmentEnd | undefined {
    const record = decodeRecord(body, 0, recordBytes)
    if (record === undefined) return this.#tornOrCorrupt(body, 'no record', 'a record')
    if (record.type === RecordType.crc) {
      // Reading can start at any segment, so the first CRC record is accepted without verification.
      if (this.#crc !== 0 && this.#crc !== record.crc) {
        throw this.#corruptionError(`checksum ${hex(record.crc)}`, hex(this.#crc))
      }
      this.#crc = record.crc
    } else {
      const crc = crc32c(record.data, this.#crc)
      if (crc !== record.crc) {
        return this.#tornOrCorrupt(body, `checksum ${hex(record.crc)}`, hex(crc))
      }
      this.#crc = crc
      onRecord(record, this.#offset)
    }
    this.#offset += frameHeaderBytes + body.length
    return undefined
  }

  #tornOrCorrupt(body: Buffer, found: string, expected: string): SegmentEnd {
    const start = this.#offset + frameHeaderBytes
    if (this.#target.isLast && hasZeroSector(body, start)) return this.end(found)
    throw this.#corruptionError(found, expected)
  }

  #corruptionError(found: string, expected: string): CorruptionError {
    const { file } = this.#target
    return new CorruptionError('wal', { file, offset: this.#offset, expected, found })
  }
}

/**
 * Returns whether `body` has only zeros within at least one of the sectors that it overlaps.
 * `fileOffset` is the position of `body` in the file.
 */
export function hasZeroSector(body: Buffer, fileOffset: number): boolean {
  let offset = 0
  while (offset < body.length) {
    const end = Math.min(body.length, offset + sectorBytes - ((fileOffset + offset) % sectorBytes))
    if (body.subarray(offset, end).every((byte) => byte === 0)) return true
    offset = end
  }
  return false
}

/**
 * A sliding read buffer over a file. Each refill allocates a new buffer, because decoded entries
 * are views of the old one.
 */
class ReadBuffer {
  #buffer = Buffer.alloc(0)
  /** The position of the next unread byte in `buffer`. */
  position = 0
  readonly #handle: FileHandle
  readonly #size: number
  /** The file offset at which `buffer` ends. */
  #end = 0

  constructor(handle: FileHandle, size: number) {
    this.#handle = handle
    this.#size = size
  }

  get buffer(): Buffer<ArrayBuffer> {
    return this.#buffer
  }

  /** The number of unread bytes in the file, including the buffered ones. */
  get remainingBytes(): number {
    return this.#size - this.#end + this.#buffer.length - this.position
  }

  /** Buffers at least `count` unread bytes. The file must have that many left. */
  async fill(count: number): Promise<void> {
    const bufferedBytes = this.#buffer.length - this.position
    if (bufferedBytes >= count) return
    const newSize = Math.min(this.remainingBytes, Math.max(count, readChunkBytes))
    const newBuffer = Buffer.allocUnsafeSlow(newSize)
    this.#buffer.copy(newBuffer, 0, this.position)
    const bytesRead = await this.#handle.read(newBuffer.subarray(bufferedBytes), this.#end)
    if (bytesRead < newSize - bufferedBytes)
      throw new GeneralError(`the file shrank while it was being read, at offset ${this.#end}`)
    this.#end += bytesRead
    this.#buffer = newBuffer
    this.position = 0
  }
}

const hex = (crc: number): string => crc.toString(16)
