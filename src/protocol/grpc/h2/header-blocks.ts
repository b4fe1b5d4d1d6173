// header-blocks.ts: the header blocks of a connection: from HEADERS and the CONTINUATION frames
// behind it, between which nothing else may stand (RFC 9113 §6.10), to a request's headers or
// trailers. Every block is decoded, whatever becomes of its stream: the table of the decoder lives
// from all of them.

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

/** Coded. As long as what the list may have decoded: no coding makes fields longer. */
const maxBlockBytes = 64 * 1024

/** Enough for such a block in frames of a kilobyte; empty ones cost no bytes. */
const maxFragments = 128

const priorityBytes = 5

export interface HeaderBlock {
  readonly streamId: number
  readonly section: FieldSection
  readonly endsStream: boolean
  /** It says that its stream depends on itself, which it may not. */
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

  /** `listBytesMax`: see HpackDecoderOptions. */
  constructor(maxHeaderListBytes: number) {
    this.#decoder = new HpackDecoder({ maxHeaderListBytes })
  }

  /** Of every frame: whether it may stand here. */
  checkFrameOrder({ type, streamId }: FrameHeader): void {
    const partial = this.#partial
    if (partial === undefined ? type === frameType.continuation : type !== frameType.continuation) {
      throw protocolError('a header block in pieces')
    }
    if (partial !== undefined && streamId !== partial.header.streamId) {
      throw protocolError('a CONTINUATION of another stream')
    }
  }

  /** HEADERS. Undefined: the block goes on. */
  readHeaders(
    header: FrameHeader,
    bytes: Buffer,
    payloadStart: number,
    payloadEnd: number,
  ): HeaderBlock | undefined {
    if (header.streamId === 0) throw protocolError('HEADERS on no stream')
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

  /** CONTINUATION, after check(). */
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
