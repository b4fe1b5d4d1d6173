// scan.ts: reads the records of one segment, verifies the checksum chain, and says how it ends.
//
//     clean    at the end of the file, or at a length word of zero; what follows is of no account
//     torn     in the middle of a write that a crash interrupted: last segment only, and the
//              file is too short for its last record, or a sector of that record is all zeros,
//              never having reached the disk
//     corrupt  anything else that does not parse or check: thrown, never repaired
//
// A sector is 512 bytes, aligned to the file. The rules are etcd's; 3.4 alone also refuses a
// length word of 10 MiB or more, where later versions see a torn write.

import type { FileHandle } from '../../platform/files.js'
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
  /** Path, for messages. */
  file: string
  /** Only the last segment of a log can be torn. */
  isLast: boolean
}

export interface SegmentEnd {
  /** Where the last good record ends. */
  offset: number
  /** What is wrong behind it; undefined when the end is clean. */
  torn: string | undefined
  /** The running checksum there. */
  crc: number
}

/** Called for each record but checksums, in order; `offset` is where its frame starts. */
type OnRecord = (record: LogRecord, offset: number) => void

const readChunkBytes = 256 * 1024
const sectorBytes = 512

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
      return scanner.endAtTruncation(
        `a record of ${recordBytes} bytes with ${remainingBytes - frameHeaderBytes} left`,
      )
    }
    await input.fill(frameBytes)
    const start = input.position + frameHeaderBytes
    const body = input.buffer.subarray(start, start + recordBytes + padBytes)
    const tornEnd = scanner.processRecord(body, recordBytes, onRecord)
    if (tornEnd !== undefined) return tornEnd
    input.position += frameBytes
  }
}

/** Where a scan stands: end of the last good record, and the checksum up to there. */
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
    if (!this.#target.isLast) throw this.#corruptionError(found, 'a whole record')
    return this.end(found)
  }

  /** Checks one record and hands it on. Returns the end of the segment if it is torn. */
  processRecord(body: Buffer, recordBytes: number, onRecord: OnRecord): SegmentEnd | undefined {
    const record = decodeRecord(body, 0, recordBytes)
    if (record === undefined) return this.#tornOrCorrupt(body, 'no record', 'a record')
    if (record.type === RecordType.crc) {
      // Reading may start at any segment, so the first checksum is taken as it stands.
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

/** Whether one of the sectors that `body` covers, or its part of one, is all zeros. */
function hasZeroSector(body: Buffer, fileOffset: number): boolean {
  let offset = 0
  while (offset < body.length) {
    const end = Math.min(body.length, offset + sectorBytes - ((fileOffset + offset) % sectorBytes))
    if (body.subarray(offset, end).every((byte) => byte === 0)) return true
    offset = end
  }
  return false
}

/** The part of a file in memory. Each fill makes a new buffer: entries are views of the old one. */
class ReadBuffer {
  buffer = Buffer.alloc(0)
  /** Next byte to be taken, within the buffer. */
  position = 0
  readonly #handle: FileHandle
  readonly #size: number
  /** File offset at which the buffer ends. */
  #end = 0

  constructor(handle: FileHandle, size: number) {
    this.#handle = handle
    this.#size = size
  }

  /** Bytes of the file from the next one on. */
  get remainingBytes(): number {
    return this.#size - this.#end + this.buffer.length - this.position
  }

  /** Makes at least `count` bytes available; there must be as many left in the file. */
  async fill(count: number): Promise<void> {
    const bufferedBytes = this.buffer.length - this.position
    if (bufferedBytes >= count) return
    const newSize = Math.min(this.remainingBytes, Math.max(count, readChunkBytes))
    const newBuffer = Buffer.allocUnsafeSlow(newSize)
    this.buffer.copy(newBuffer, 0, this.position)
    const bytesRead = await this.#handle.read(newBuffer.subarray(bufferedBytes), this.#end)
    if (bytesRead < newSize - bufferedBytes)
      throw new Error(`the file shrank while it was read, at ${this.#end}`)
    this.#end += bytesRead
    this.buffer = newBuffer
    this.position = 0
  }
}

const hex = (crc: number): string => crc.toString(16)
