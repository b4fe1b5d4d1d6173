// `HeaderBlockReader` assembles header blocks from a HEADERS frame and its CONTINUATION frames,
// between which no other frame is allowed (RFC 9113 §6.10), and decodes them into headers or
// trailers. Every block must be decoded, even if its stream is rejected, because each one can
// change the HPACK dynamic table.

import type { FieldSection } from './field-section.js'
import type { FrameHeader } from './frame-splitter.js'
import {
  errorCode,
  flag,
  floodError,
  frameSizeError,
  frameType,
  Http2ConnectionError,
  protocolError,
  withoutPadding,
} from './frames.js'
import { HpackDecoder } from './hpack-decoder.js'
import { HpackError } from './huffman.js'

/**
 * The limit on an encoded block. It equals the limit on the decoded header list, because encoding
 * normally makes fields shorter.
 */
const maxBlockBytes = 64 * 1024

/**
 * The limit on fragments per block, which is enough for the largest block in one-kilobyte frames.
 * It is needed because empty fragments do not count against `maxBlockBytes`.
 */
const maxFragments = 128

const priorityBytes = 5

/** A complete, decoded header block. */
export interface HeaderBlock {
  readonly streamId: number
  readonly section: FieldSection
  readonly endsStream: boolean
  /** Whether the priority fields make the stream depend on itself, which is a protocol error. */
  readonly isSelfDependent: boolean
}

interface PartialBlock {
  readonly header: FrameHeader
  readonly isSelfDependent: boolean
  readonly fragments: Buffer[]
  sizeBytes: number
}

export class HeaderBlockReader {
  readonly #decoder: HpackDecoder
  #partial: PartialBlock | undefined

  /** `maxHeaderListBytes` limits the decoded size of each block; see `HpackDecoderOptions`. */
  constructor(maxHeaderListBytes: number) {
    this.#decoder = new HpackDecoder({ maxHeaderListBytes })
  }

  /**
   * Must be called for every frame. Throws if the frame interrupts a header block or is an
   * unexpected CONTINUATION.
   */
  checkFrameOrder({ type, streamId }: FrameHeader): void {
    const partial = this.#partial
    if (partial === undefined ? type === frameType.continuation : type !== frameType.continuation) {
      throw protocolError('interrupted header block or unexpected CONTINUATION')
    }
    if (partial !== undefined && streamId !== partial.header.streamId) {
      throw protocolError('CONTINUATION on a different stream')
    }
  }

  /** Processes a HEADERS frame. Returns undefined if CONTINUATION frames follow. */
  readHeaders(
    header: FrameHeader,
    bytes: Buffer,
    payloadStart: number,
    payloadEnd: number,
  ): HeaderBlock | undefined {
    if (header.streamId === 0) throw protocolError('HEADERS on stream 0')
    let { from, end } = withoutPadding(header.flags, bytes, payloadStart, payloadEnd)
    let isSelfDependent = false
    if ((header.flags & flag.priority) !== 0) {
      if (end - from < priorityBytes) throw frameSizeError('HEADERS with a priority', end - from)
      isSelfDependent = (bytes.readUInt32BE(from) & 0x7fff_ffff) === header.streamId
      from += priorityBytes
    }
    if ((header.flags & flag.endHeaders) !== 0) {
      return this.#decode(header, { bytes, from, end, isSelfDependent })
    }
    const fragments = [Buffer.from(bytes.subarray(from, end))]
    this.#partial = { header, isSelfDependent, fragments, sizeBytes: end - from }
    return undefined
  }

  /**
   * Processes a CONTINUATION frame that has passed `checkFrameOrder()`. Returns undefined if more
   * follow.
   */
  readContinuation(
    { flags }: FrameHeader,
    bytes: Buffer,
    from: number,
    end: number,
  ): HeaderBlock | undefined {
    const partial = this.#partial as PartialBlock
    partial.fragments.push(Buffer.from(bytes.subarray(from, end)))
    partial.sizeBytes += end - from
    if (partial.sizeBytes > maxBlockBytes || partial.fragments.length > maxFragments)
      throw floodError('header fields')
    if ((flags & flag.endHeaders) === 0) return undefined
    this.#partial = undefined
    const block = Buffer.concat(partial.fragments)
    const { header, isSelfDependent } = partial
    return this.#decode(header, { bytes: block, from: 0, end: block.length, isSelfDependent })
  }

  #decode(
    { streamId, flags }: FrameHeader,
    block: { bytes: Buffer; from: number; end: number; isSelfDependent: boolean },
  ): HeaderBlock {
    const { bytes, from, end, isSelfDependent } = block
    try {
      const section = this.#decoder.decode(bytes, from, end)
      return { streamId, section, endsStream: (flags & flag.endStream) !== 0, isSelfDependent }
    } catch (error) {
      if (!(error instanceof HpackError)) throw error
      throw new Http2ConnectionError(errorCode.compression, error.message)
    }
  }
}
