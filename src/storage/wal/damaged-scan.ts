// This module finds the intact records of a WAL segment, also those that follow damage. Frames are
// aligned to eight bytes, and each record stores the running checksum. The first record after the
// damage therefore cannot be verified, but it provides the checksum that verifies the next one.
import type { FileHandle } from '../../platform/files/files.js'
import { ReadWindow } from '../../platform/files/read-window.js'
import { crc32c } from '../crc32c.js'
import {
  decodeRecord,
  frameHeaderBytes,
  type LogRecord,
  RecordType,
  readFrameHeader,
} from './record.js'
import { hasZeroSector } from './scan.js'
import { defaultSegmentBytes } from './segment.js'

export interface SegmentVisitor {
  /** Receives each verified record with the extent of its frame. The record's memory is reused. */
  onRecord(record: LogRecord, frame: { start: number; end: number }): void
  /** Reports unusable bytes. `isTorn` means that an interrupted write can have left them. */
  onDamage(damage: { isTorn: boolean }): void
}

const zeroPage = Buffer.alloc(4096)
const typeTag = 0x08

/** `segmentOffset` is the position of the file in its segment, if it is a copy of a part. */
export async function scanDamagedSegment(
  handle: FileHandle,
  visitor: SegmentVisitor,
  segmentOffset = 0,
): Promise<void> {
  const size = await handle.size()
  const window = new ReadWindow(handle)
  /** The running checksum, or undefined while the scan searches for the next frame. */
  let crc: number | undefined
  for (let start = 0; start + frameHeaderBytes < size; ) {
    const headBytes = Math.min(zeroPage.length, size - start)
    const head = window.peek(start, headBytes) ?? (await window.load(start, headBytes))
    const frame = readPlausibleFrame(head, 0)
    if (frame === undefined) {
      const isEnd = readFrameHeader(head, 0) === undefined
      if (crc !== undefined && !isEnd) visitor.onDamage({ isTorn: head[frameHeaderBytes] === 0 })
      crc = undefined
      start += findNextFrame(head)
      continue
    }
    const bodyStart = start + frameHeaderBytes
    const { recordBytes, bodyBytes } = frame
    const body = window.peek(bodyStart, bodyBytes) ?? (await window.load(bodyStart, bodyBytes))
    const isCut = body.length < bodyBytes
    const record = isCut ? undefined : decodeRecord(body, 0, recordBytes)
    if (record !== undefined && crc !== undefined && crc32c(record.data, crc) === record.crc) {
      visitor.onRecord(record, { start, end: bodyStart + bodyBytes })
    } else if (start > 0 || record?.type !== RecordType.crc) {
      visitor.onDamage({ isTorn: isCut || hasZeroSector(body, segmentOffset + bodyStart) })
    }
    crc = record?.crc
    start = record === undefined ? bodyStart : bodyStart + bodyBytes
  }
}

/** Returns the sizes of the frame at `offset`, unless its first bytes show that there is none. */
function readPlausibleFrame(
  bytes: Buffer,
  offset: number,
): { recordBytes: number; bodyBytes: number } | undefined {
  if (bytes[offset + frameHeaderBytes] !== typeTag) return undefined
  const header = readFrameHeader(bytes, offset)
  if (header === undefined || header.recordBytes > defaultSegmentBytes) return undefined
  const bodyBytes = header.recordBytes + header.padBytes
  return bodyBytes % 8 === 0 ? { recordBytes: header.recordBytes, bodyBytes } : undefined
}

/** Returns the distance to the next position in `head` at which a frame can start. */
function findNextFrame(head: Buffer): number {
  if (head.equals(zeroPage)) return head.length
  let offset = frameHeaderBytes
  while (offset + frameHeaderBytes < head.length && !readPlausibleFrame(head, offset)) {
    offset += frameHeaderBytes
  }
  return offset
}
