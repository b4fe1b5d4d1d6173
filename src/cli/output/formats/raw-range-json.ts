// This module writes the JSON for a RangeResponse directly from its encoded bytes, because decoding
// many key-values into objects would dominate the time and memory of `get`.
//
// The few fields other than `kvs` are called the envelope. They are decoded and formatted by the
// ordinary JSON printer, with a placeholder for the key-values. The key-values are then written
// where the placeholder was. They are written byte by byte into a reusable chunk, which creates no
// garbage.

import type { RangeResponse } from '../../../protocol/etcd/gen/rpc.js'
import {
  emptyRangeResponse,
  mergeRangeMetadata,
  summarizeRange,
} from '../../../protocol/etcd/range-summary.js'
import { readVarint, readVarint64 } from '../../../protocol/etcd/varint.js'
import { type FieldSpan, keyValueTag, locateField, rangeTag } from '../../../protocol/etcd/wire.js'
import type { RangePrinter } from '../result.js'

const chunkBytes = 256 * 1024

/**
 * An upper bound for the names, quotes and commas of one key-value and its four numbers of at most
 * 20 digits.
 */
const maxKvOverheadBytes = 200

/**
 * The placeholder for the key-values in the envelope. JSON always escapes NUL, so it cannot occur
 * anywhere else.
 */
const placeholder = '\0'

/**
 * Formats the output line. `rest` is the response without its key-values. `kvsJson` is the text
 * between the brackets of the `kvs` array, or undefined if there are no key-values.
 */
export type EnvelopeFormatter = (rest: RangeResponse, kvsJson: string | undefined) => string

/** The `RangePrinter` of the json format. */
export class JsonRangePrinter implements RangePrinter {
  readonly #formatEnvelope: EnvelopeFormatter
  readonly #writer = new KeyValueJsonWriter()
  #summary = emptyRangeResponse
  #kvCount = 0

  constructor(formatEnvelope: EnvelopeFormatter) {
    this.#formatEnvelope = formatEnvelope
  }

  *add(message: Buffer): Generator<Buffer> {
    const { metadata, kvCount } = summarizeRange(message)
    this.#summary = mergeRangeMetadata(this.#summary, metadata)
    if (kvCount === 0) return
    const writer = this.#writer
    writer.message = message
    if (this.#kvCount === 0) writer.writeBytes(Buffer.from(this.#splitEnvelope()[0]))
    const field: FieldSpan = { tag: 0, from: 0, to: 0 }
    for (let offset = 0; offset < message.length; offset = field.to) {
      locateField(message, offset, message.length, field)
      if (field.tag !== rangeTag.kvs) continue
      // Base64 takes less than twice the size of its input.
      const requiredBytes = (field.to - field.from) * 2 + maxKvOverheadBytes
      if (!writer.hasCapacity(requiredBytes)) {
        yield writer.take()
        writer.ensureCapacity(requiredBytes)
      }
      writer.writeBytes(this.#kvCount === 0 ? emptyBuffer : comma)
      writer.writeKeyValue(field)
      this.#kvCount++
    }
    yield writer.take()
  }

  *end(): Generator<Buffer> {
    const text =
      this.#kvCount === 0
        ? this.#formatEnvelope(this.#summary, undefined)
        : this.#splitEnvelope()[1]
    yield Buffer.from(text)
  }

  /** Returns the text before and the text after the key-values. */
  #splitEnvelope(): [string, string] {
    const [before = '', after = ''] = this.#formatEnvelope(this.#summary, placeholder).split(
      placeholder,
    )
    return [before, after]
  }
}

const emptyBuffer = Buffer.alloc(0)
const comma = Buffer.from(',')
const openBrace = Buffer.from('{')
const closeBrace = Buffer.from('}')
const quote = Buffer.from('"')

/** The fields of a key-value in JSON order, which is also their order on the wire. */
const kvFields = [
  { tag: keyValueTag.key, name: Buffer.from('"key":"'), isBytes: true },
  { tag: keyValueTag.createRevision, name: Buffer.from('"create_revision":'), isBytes: false },
  { tag: keyValueTag.modRevision, name: Buffer.from('"mod_revision":'), isBytes: false },
  { tag: keyValueTag.version, name: Buffer.from('"version":'), isBytes: false },
  { tag: keyValueTag.value, name: Buffer.from('"value":"'), isBytes: true },
  { tag: keyValueTag.lease, name: Buffer.from('"lease":'), isBytes: false },
] as const

/**
 * The minimum input size at which native base64 encoding is faster than the loop in `#writeBase64`.
 */
const minNativeBase64Bytes = 128

class KeyValueJsonWriter {
  message: Buffer = emptyBuffer
  #chunk = Buffer.allocUnsafe(chunkBytes)
  #length = 0
  /**
   * The start and end offsets in the message of each entry of `kvFields`. Equal offsets mean that
   * the field is absent.
   */
  readonly #starts = kvFields.map(() => 0)
  readonly #ends = kvFields.map(() => 0)

  hasCapacity(bytes: number): boolean {
    return this.#length + bytes <= this.#chunk.length
  }

  ensureCapacity(bytes: number): void {
    if (bytes > this.#chunk.length) this.#chunk = Buffer.allocUnsafe(bytes)
  }

  take(): Buffer {
    const chunk = this.#chunk.subarray(0, this.#length)
    this.#length = 0
    return chunk
  }

  writeBytes(text: Buffer): void {
    // These texts are so short that a loop is faster than a native copy.
    for (let i = 0; i < text.length; i++) this.#chunk[this.#length++] = text[i] ?? 0
  }

  writeKeyValue(span: FieldSpan): void {
    this.#locateFields(span)
    this.writeBytes(openBrace)
    let separator = emptyBuffer
    for (let i = 0; i < kvFields.length; i++) {
      const kvField = kvFields[i]
      const from = this.#starts[i] ?? 0
      const to = this.#ends[i] ?? 0
      // A field may be on the wire even though it is zero, but JSON still omits it.
      if (kvField === undefined || from === to) continue
      if (!kvField.isBytes && to - from === 1 && this.message[from] === 0) continue
      this.writeBytes(separator)
      this.writeBytes(kvField.name)
      if (kvField.isBytes) this.#writeBase64(from, to)
      else this.#writeNumber(from, to)
      separator = comma
    }
    this.writeBytes(closeBrace)
  }

  #locateFields(span: FieldSpan): void {
    for (let i = 0; i < kvFields.length; i++) this.#starts[i] = this.#ends[i] = 0
    const field: FieldSpan = { tag: 0, from: 0, to: 0 }
    for (let offset = span.from; offset < span.to; offset = field.to) {
      locateField(this.message, offset, span.to, field)
      for (let i = 0; i < kvFields.length; i++) {
        if (kvFields[i]?.tag !== field.tag) continue
        this.#starts[i] = field.from
        this.#ends[i] = field.to
      }
    }
  }

  #writeBase64(from: number, to: number): void {
    const message = this.message
    const chunk = this.#chunk
    if (to - from >= minNativeBase64Bytes) {
      this.#length += chunk.write(message.toString('base64', from, to), this.#length, 'latin1')
      this.writeBytes(quote)
      return
    }
    let length = this.#length
    let i = from
    for (; i + 2 < to; i += 3) {
      const threeBytes =
        ((message[i] ?? 0) << 16) | ((message[i + 1] ?? 0) << 8) | (message[i + 2] ?? 0)
      chunk[length] = base64Alphabet[threeBytes >> 18] ?? 0
      chunk[length + 1] = base64Alphabet[(threeBytes >> 12) & 63] ?? 0
      chunk[length + 2] = base64Alphabet[(threeBytes >> 6) & 63] ?? 0
      chunk[length + 3] = base64Alphabet[threeBytes & 63] ?? 0
      length += 4
    }
    if (i < to) {
      const lastBytes = ((message[i] ?? 0) << 8) | (i + 1 < to ? (message[i + 1] ?? 0) : 0)
      chunk[length] = base64Alphabet[lastBytes >> 10] ?? 0
      chunk[length + 1] = base64Alphabet[(lastBytes >> 4) & 63] ?? 0
      chunk[length + 2] = i + 1 < to ? (base64Alphabet[(lastBytes << 2) & 63] ?? 0) : base64Padding
      chunk[length + 3] = base64Padding
      length += 4
    }
    this.#length = length
    this.writeBytes(quote)
  }

  #writeNumber(from: number, to: number): void {
    this.#length += this.#chunk.write(formatVarint(this.message, from, to), this.#length, 'latin1')
  }
}

const base64Alphabet = Buffer.from(
  'ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/',
)
const base64Padding = 0x3d

/**
 * The longest varint that is read as a number instead of a bigint. Seven bytes hold 49 bits, which
 * a double represents exactly.
 */
const maxExactVarintBytes = 7

function formatVarint(bytes: Buffer, from: number, to: number): string {
  const isSmall = to - from <= maxExactVarintBytes
  return String(isSmall ? readVarint(bytes, from, to) : readVarint64(bytes, from, to))
}
