// byte-text.ts: one growing buffer in which an answer is put together.
//
// Keys and values are bytes that need not be text, so an answer is never built as a string. The
// buffer doubles when it is full; an answer of n bytes costs at most 2n of copying.
import { displayText } from './display-text.js'

const initialBytes = 512
const lineFeed = 0x0a
const maxLoopCopyBytes = 128

export interface OutputBufferOptions {
  hex: boolean
  /** The reader is a person: a key or value that is not printable is quoted. */
  quotesUnprintable?: boolean | undefined
  /** --decode: what a value says, in lines, the last one ended. */
  decodedText?: ValueRenderer | undefined
}

export type ValueRenderer = (value: Uint8Array, key: Uint8Array) => string

export class OutputBuffer {
  readonly #isHex: boolean
  readonly #quotesUnprintable: boolean
  readonly #decodedText: ValueRenderer | undefined
  #buffer = Buffer.allocUnsafe(initialBytes)
  sizeBytes = 0

  constructor({ hex, quotesUnprintable = false, decodedText }: OutputBufferOptions) {
    this.#isHex = hex
    this.#quotesUnprintable = quotesUnprintable
    this.#decodedText = decodedText
  }

  text(text: string): this {
    // No UTF-16 unit becomes more than three bytes of UTF-8.
    this.#reserve(text.length * 3)
    this.sizeBytes += this.#buffer.write(text, this.sizeBytes)
    return this
  }

  /** Text of ASCII characters only. A loop beats a call of write() for the few that a name has. */
  ascii(text: string): this {
    this.#reserve(text.length)
    for (let i = 0; i < text.length; i++) this.#buffer[this.sizeBytes++] = text.charCodeAt(i)
    return this
  }

  bytes(bytes: Uint8Array): this {
    this.#reserve(bytes.length)
    this.#buffer.set(bytes, this.sizeBytes)
    this.sizeBytes += bytes.length
    return this
  }

  /** A key or value on a line of its own. */
  line(bytes: Uint8Array): this {
    this.keyOrValue(bytes)
    this.#reserve(1)
    this.#buffer[this.sizeBytes++] = lineFeed
    return this
  }

  /** The same for a part of `bytes`. Most keys are short: a loop beats the call of a copy. */
  lineFromRange(bytes: Uint8Array, from: number, to: number): this {
    if (this.#isHex || this.#quotesUnprintable || to - from > maxLoopCopyBytes) {
      return this.line(bytes.subarray(from, to))
    }
    this.#reserve(to - from + 1)
    const buffer = this.#buffer
    let end = this.sizeBytes
    for (let offset = from; offset < to; offset++) buffer[end++] = bytes[offset] ?? 0
    buffer[end++] = lineFeed
    this.sizeBytes = end
    return this
  }

  /** A stored value on a line of its own or, decoded, on several. */
  valueLine({ key, value }: { key: Uint8Array; value: Uint8Array }): this {
    const text = this.#decodedText?.(value, key)
    return text === undefined ? this.line(value) : this.text(text)
  }

  /** A key or value: in the hex form each byte is a backslash, x and two digits. */
  keyOrValue(bytes: Uint8Array): this {
    if (!this.#isHex)
      return this.#quotesUnprintable ? this.text(displayText(bytes)) : this.bytes(bytes)
    this.#reserve(bytes.length * 4)
    this.sizeBytes = writeHex(bytes, { from: 0, to: bytes.length }, this.#buffer, this.sizeBytes)
    return this
  }

  /** What was written. The view stays valid; nothing may be added after it. */
  finish(): Buffer {
    return this.#buffer.subarray(0, this.sizeBytes)
  }

  /** What was written, valid until more is added, which begins anew in the same memory. */
  take(): Buffer {
    const contents = this.finish()
    this.sizeBytes = 0
    return contents
  }

  #reserve(bytes: number): void {
    const requiredBytes = this.sizeBytes + bytes
    if (requiredBytes <= this.#buffer.length) return
    const grownBuffer = Buffer.allocUnsafe(Math.max(requiredBytes, this.#buffer.length * 2))
    this.#buffer.copy(grownBuffer, 0, 0, this.sizeBytes)
    this.#buffer = grownBuffer
  }
}

const hexDigits = Buffer.from('0123456789abcdef', 'latin1')

/** Writes `\xHH` for each byte of the span to target at `at`; returns where it ended. */
export function writeHex(
  bytes: Uint8Array,
  span: { from: number; to: number },
  target: Buffer,
  offset: number,
): number {
  let end = offset
  for (let i = span.from; i < span.to; i++) {
    const byte = bytes[i] ?? 0
    target[end] = 0x5c
    target[end + 1] = 0x78
    target[end + 2] = hexDigits[byte >> 4] ?? 0
    target[end + 3] = hexDigits[byte & 15] ?? 0
    end += 4
  }
  return end
}
