// `TextScanner` reads the UTF-8 bytes of a key or value once, and says whether a format may copy
// them to the output as they are. Such text is called plain. It never becomes a string, which would
// double the time of a report.
//
// Printable ASCII is always plain. The scanner calls the format's own rule for strings once for
// every other character, and remembers the result.
import { isUtf8 } from 'node:buffer'

/** The result of `measure()` for invalid UTF-8, or if one of the characters is not plain. */
export const notPlain = -1

/** From this size on, testing four bytes at a time saves more than creating a view costs. */
const minWordScanBytes = 256

export interface PlainTextRule {
  /**
   * The result must not depend on the characters next to this one. It is not called for printable
   * ASCII, so a format must look for its own special characters, such as a backslash.
   */
  isPlain(character: string): boolean
  /** Returns the columns that a plain character takes, at least one. The default is one. */
  readonly widthOf?: (character: string) => number
}

export class TextScanner {
  readonly #rule: PlainTextRule
  /** For each code point: its width, `notPlain`, or 0 if it has not been judged yet. */
  #widths = new Int8Array(0)
  #lastLength = 0

  constructor(rule: PlainTextRule) {
    this.#rule = rule
  }

  /** The length that the last plain text has as a string. */
  get lastLength(): number {
    return this.#lastLength
  }

  isPlain(bytes: Uint8Array): boolean {
    return this.measure(bytes) !== notPlain
  }

  /** Returns the width of plain text, and otherwise `notPlain`. */
  measure(bytes: Uint8Array): number {
    // This cannot fail. It tells the executable's compiler the type, as in `OutputBuffer`.
    if (!(bytes instanceof Uint8Array)) return notPlain
    const words =
      bytes.length < minWordScanBytes
        ? undefined
        : new DataView(bytes.buffer, bytes.byteOffset, bytes.length)
    let width = bytes.length
    let length = bytes.length
    let offset = skipPrintableAscii(bytes, words, 0)
    if (offset < bytes.length && !isUtf8(bytes)) return notPlain
    while (offset < bytes.length) {
      const first = bytes[offset] ?? 0
      const size = first < 0x80 ? 1 : first < 0xe0 ? 2 : first < 0xf0 ? 3 : 4
      let code = size === 1 ? first : first & (0x7f >> size)
      for (let i = 1; i < size; i++) code = (code << 6) | ((bytes[offset + i] ?? 0) & 0x3f)
      const characterWidth = this.#widths[code] || this.#judge(code)
      if (characterWidth === notPlain) return notPlain
      width += characterWidth - size
      length += (size === 4 ? 2 : 1) - size
      offset += size
      if ((bytes[offset] ?? 0) < 0x80) offset = skipPrintableAscii(bytes, words, offset)
    }
    this.#lastLength = length
    return width
  }

  #judge(code: number): number {
    if (code >= this.#widths.length) {
      const grown = new Int8Array(2 * (code + 1))
      grown.set(this.#widths)
      this.#widths = grown
    }
    const { isPlain, widthOf } = this.#rule
    const character = String.fromCodePoint(code)
    const width = isPlain(character) ? (widthOf?.(character) ?? 1) : notPlain
    this.#widths[code] = width
    return width
  }
}

/** Returns the offset of the next byte that is not printable ASCII, or the length. */
function skipPrintableAscii(bytes: Uint8Array, words: DataView | undefined, from: number): number {
  if (!(bytes instanceof Uint8Array)) return from
  let offset = from | 0
  if (words instanceof DataView) {
    for (const last = bytes.length - 4; offset <= last; offset += 4) {
      const word = words.getInt32(offset, true)
      // A byte below 0x20 gets its top bit from the subtraction, and 0x7f from the addition.
      if ((((word - 0x20202020) | (word + 0x01010101) | word) & 0x80808080) !== 0) break
    }
  }
  for (; offset < bytes.length; offset++) {
    const byte = bytes[offset] ?? 0
    if (byte < 0x20 || byte > 0x7e) break
  }
  return offset
}
