// This module writes the JSON for a `KeyValue` directly from its encoded bytes, for ranges and for
// watch events. It writes byte by byte into a reusable chunk, which creates little garbage.

import { readVarint, readVarint64 } from '../../../protocol/etcd/varint.js'
import { type FieldSpan, keyValueTag, locateField } from '../../../protocol/etcd/wire.js'
import { chunkBytes } from '../chunk.js'

type Span = Omit<FieldSpan, 'tag'>

/**
 * An upper bound for the names, quotes and commas of one key-value and its four numbers of at most
 * 20 digits.
 */
const maxKvOverheadBytes = 200

/** The JSON before the first item of a list that is written from its bytes, and after the last. */
export interface Envelope {
  readonly before: string
  readonly after: string
}

/** Returns the envelope that `format` puts around the text of the items. */
export function findEnvelope(format: (itemsJson: string) => string): Envelope {
  // JSON always escapes NUL, so this placeholder cannot occur anywhere else.
  const placeholder = '\0'
  const [before = '', after = ''] = format(placeholder).split(placeholder)
  return { before, after }
}

/** The fields of a key-value in JSON order, which is also that of their field numbers. */
const kvFields = [
  { tag: keyValueTag.key, name: '"key":"', isBytes: true },
  { tag: keyValueTag.createRevision, name: '"create_revision":', isBytes: false },
  { tag: keyValueTag.modRevision, name: '"mod_revision":', isBytes: false },
  { tag: keyValueTag.version, name: '"version":', isBytes: false },
  { tag: keyValueTag.value, name: '"value":"', isBytes: true },
  { tag: keyValueTag.lease, name: '"lease":', isBytes: false },
] as const

/**
 * The minimum input size at which native base64 encoding is faster than the loop in `#writeBase64`.
 */
const minNativeBase64Bytes = 128

/** The caller checks `hasCapacity()` before it writes. */
export class KeyValueJsonWriter {
  #chunk = Buffer.allocUnsafe(chunkBytes)
  #length = 0
  /** Each field with its offsets in the message. Equal offsets mean that the field is absent. */
  readonly #fields = kvFields.map((kvField) => ({ ...kvField, from: 0, to: 0 }))

  /** Returns an upper bound for the JSON of a key-value. Base64 less than doubles its input. */
  maxBytesOf(span: Span | undefined): number {
    return span === undefined ? 0 : (span.to - span.from) * 2 + maxKvOverheadBytes
  }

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

  writeText(text: string): void {
    this.#length += this.#chunk.write(text, this.#length)
  }

  writeAscii(text: string): void {
    // These texts are so short that a loop is faster than a native copy.
    const chunk = this.#chunk
    const start = this.#length
    for (let i = 0; i < text.length; i++) chunk[start + i] = text.charCodeAt(i)
    this.#length = start + text.length
  }

  writeKeyValue(message: Buffer, span: Span): void {
    this.#locateFields(message, span)
    let separator = '{'
    for (const { name, isBytes, from, to } of this.#fields) {
      // A field may be on the wire even though it is zero, but JSON still omits it.
      if (from === to || (!isBytes && to - from === 1 && message[from] === 0)) continue
      this.writeAscii(separator)
      this.writeAscii(name)
      if (isBytes) this.#writeBase64(message, from, to)
      else this.writeAscii(formatVarint(message, from, to))
      separator = ','
    }
    this.writeAscii(separator === '{' ? '{}' : '}')
  }

  #locateFields(message: Buffer, span: Span): void {
    for (const kvField of this.#fields) kvField.from = kvField.to = 0
    const field: FieldSpan = { tag: 0, from: 0, to: 0 }
    for (let offset = span.from; offset < span.to; offset = field.to) {
      locateField(message, offset, span.to, field)
      const kvField = this.#fields[(field.tag >> 3) - 1]
      if (kvField?.tag !== field.tag) continue
      kvField.from = field.from
      kvField.to = field.to
    }
  }

  #writeBase64(message: Buffer, from: number, to: number): void {
    const chunk = this.#chunk
    if (to - from >= minNativeBase64Bytes) {
      this.#length += chunk.write(message.toString('base64', from, to), this.#length, 'latin1')
      this.writeAscii('"')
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
    this.writeAscii('"')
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
