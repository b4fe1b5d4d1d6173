// `OutputBuffer` is a growable byte buffer in which a command's output is assembled.
//
// It holds bytes rather than a string, because keys and values need not be valid UTF-8. The buffer
// doubles when it is full, so n bytes of output cost at most 2n bytes of copying.
//
// Text is escaped for a terminal where it is written, here and in `ctx.writeStderr()`, so that no
// command has to remember it. etcdctl's own commands print keys and values unchanged, as etcdctl
// does.
import { KeyValueView } from '../../protocol/etcd/key-value-view.js'
import { bufferView } from '../../protocol/etcd/quote.js'
import { chunkBytes, lineFeed } from './chunk.js'
import { noPaint, type Paint, renderSpans, type StyledText, type TextStyle } from './text/colors.js'
import { displayText, escapeForTerminal } from './text/display-text.js'
import { writeHex } from './text/hex.js'

const space = 0x20
const quote = 0x22
const backslash = 0x5c
const initialBytes = 512
/** Up to this size, copying with a loop is faster than a native copy. */
const maxLoopCopyBytes = 128
/** Up to this size, escaping with a loop is faster than `JSON.stringify()`. */
const maxLoopEscapeBytes = 512

/**
 * The busiest loops first check the types of their inputs, which cannot fail. Only then does the
 * executable's compiler know the types, which makes the loop up to eight times as fast.
 */
const typeError = (): Error => new Error('internal error: unexpected type of output')

export interface OutputBufferOptions {
  hex: boolean
  /**
   * Whether the output is for a terminal: a key or value that is not printable is quoted, and
   * control characters in other text are escaped.
   */
  quotesUnprintable?: boolean | undefined
  /** For --decode: renders a stored value as one or more lines, each ending with a newline. */
  decodedText?: ValueRenderer | undefined
  paint?: Paint | undefined
}

/** Renders a stored value for --decode as one or more lines, each ending with a newline. */
export type ValueRenderer = (value: Uint8Array, key: Uint8Array) => string

export class OutputBuffer {
  readonly #isHex: boolean
  readonly #quotesUnprintable: boolean
  readonly #decodedText: ValueRenderer | undefined
  readonly #paint: Paint
  #buffer = Buffer.allocUnsafe(initialBytes)
  #sizeBytes = 0

  constructor({
    hex,
    quotesUnprintable = false,
    decodedText,
    paint = noPaint,
  }: OutputBufferOptions) {
    this.#paint = paint
    this.#isHex = hex
    this.#quotesUnprintable = quotesUnprintable
    this.#decodedText = decodedText
  }

  get sizeBytes(): number {
    return this.#sizeBytes
  }

  /** Whether there is enough for one write, so that a caller that streams should `take()` it. */
  get hasChunk(): boolean {
    return this.#sizeBytes >= chunkBytes
  }

  /** Appends text, which may contain names and values from the cluster. */
  text(text: string): this {
    return this.rendered(this.#quotesUnprintable ? escapeForTerminal(text) : text)
  }

  /** Like `text()`, for text with styles. */
  styled(spans: StyledText): this {
    const escapeText = this.#quotesUnprintable ? escapeForTerminal : undefined
    return this.rendered(renderSpans(spans, this.#paint, escapeText))
  }

  /** Like `line()`, in a style. */
  styledLine(style: TextStyle, bytes: Uint8Array): this {
    const [start = '', end = ''] = this.#paint(style, ' ').split(' ')
    return this.rendered(start).keyOrValue(bytes).rendered(`${end}\n`)
  }

  /** Appends text that a format has already escaped and painted. */
  rendered(text: string): this {
    // A UTF-16 code unit never takes more than three bytes in UTF-8.
    this.#reserve(text.length * 3)
    this.#sizeBytes += this.#buffer.write(text, this.#sizeBytes)
    return this
  }

  /**
   * Appends text that must be ASCII. For short text such as a name, a loop is faster than
   * `write()`.
   */
  ascii(text: string): this {
    const { length } = text
    const buffer = this.#reserve(length)
    if (!(typeof text === 'string' && buffer instanceof Uint8Array)) throw typeError()
    let end = this.#sizeBytes
    for (let i = 0; i < length; i++) buffer[end++] = text.charCodeAt(i)
    this.#sizeBytes = end
    return this
  }

  spaces(count: number): this {
    const buffer = this.#reserve(count)
    const end = this.#sizeBytes + count
    if (count > maxLoopCopyBytes) buffer.fill(space, this.#sizeBytes, end)
    else for (let offset = this.#sizeBytes; offset < end; offset++) buffer[offset] = space
    this.#sizeBytes = end
    return this
  }

  bytes(bytes: Uint8Array): this {
    this.#reserve(bytes.length)
    this.#buffer.set(bytes, this.#sizeBytes)
    this.#sizeBytes += bytes.length
    return this
  }

  /**
   * Appends a range of `bytes`, because creating a view of it takes longer than copying it. Most
   * keys are so short that a loop is faster than a native copy.
   */
  range(bytes: Buffer, from: number, to: number): this {
    const buffer = this.#reserve(to - from)
    let end = this.#sizeBytes
    if (to - from > maxLoopCopyBytes) end += bytes.copy(buffer, end, from, to)
    else for (let offset = from; offset < to; offset++) buffer[end++] = bytes[offset] ?? 0
    this.#sizeBytes = end
    return this
  }

  /** Appends bytes between double quotes, and doubles each quote in them, as CSV requires. */
  csvString(bytes: Uint8Array): this {
    return this.#quoted(bytes, quote)
  }

  /** Appends UTF-8 as a JSON string. It must need no escapes but those of `"` and `\`. */
  jsonString(bytes: Uint8Array): this {
    if (bytes.length <= maxLoopEscapeBytes) return this.#quoted(bytes, backslash)
    // Each byte becomes one character, and `stringify()` leaves those above ASCII as they are.
    const json = JSON.stringify(bufferView(bytes).toString('latin1'))
    this.#sizeBytes += this.#reserve(json.length).write(json, this.#sizeBytes, 'latin1')
    return this
  }

  /** Appends a key or value, followed by a newline. */
  line(bytes: Uint8Array): this {
    return this.keyOrValue(bytes).#endLine()
  }

  /** Appends the key of a key-value and a newline. */
  keyLine(kv: { key: Uint8Array }): this {
    if (kv instanceof KeyValueView) return this.#lineFromRange(kv.bytes, kv.keyFrom, kv.keyTo)
    return this.line(kv.key)
  }

  /** Appends a stored value and a newline. With --decode, it may take several lines. */
  valueLine(kv: { key: Uint8Array; value: Uint8Array }): this {
    if (this.#decodedText !== undefined) return this.text(this.#decodedText(kv.value, kv.key))
    if (kv instanceof KeyValueView) return this.#lineFromRange(kv.bytes, kv.valueFrom, kv.valueTo)
    return this.line(kv.value)
  }

  /**
   * Appends a key or value. With --hex, each byte is written as `\xHH`. Otherwise, with
   * `quotesUnprintable`, it is quoted if necessary.
   */
  keyOrValue(bytes: Uint8Array): this {
    if (!this.#isHex)
      return this.#quotesUnprintable ? this.text(displayText(bytes)) : this.bytes(bytes)
    this.#reserve(bytes.length * 4)
    this.#sizeBytes = writeHex(bytes, { from: 0, to: bytes.length }, this.#buffer, this.#sizeBytes)
    return this
  }

  /**
   * Returns the contents as a view of the buffer's memory. The caller must append nothing
   * afterward, and the view then stays valid.
   */
  finish(): Buffer {
    return this.#buffer.subarray(0, this.#sizeBytes)
  }

  /**
   * Returns the contents and empties the buffer. The view is valid only until the next append,
   * which reuses the memory.
   */
  take(): Buffer {
    const contents = this.finish()
    this.#sizeBytes = 0
    return contents
  }

  /**
   * Appends each text with `rendered()`, and yields all contents with `take()`. A buffer is yielded
   * as it is. The chunks end with whole lines, so that a message on standard error does not appear
   * in the middle of one.
   */
  *stream(parts: Iterable<string | Buffer>): Generator<Buffer> {
    for (const part of parts) {
      if (typeof part !== 'string') {
        if (this.#sizeBytes > 0) yield this.take()
        yield part
      } else if (this.rendered(part).hasChunk && part.endsWith('\n')) yield this.take()
    }
    if (this.#sizeBytes > 0) yield this.take()
  }

  /** Appends bytes in double quotes, with `escapeByte` before each quote and before itself. */
  #quoted(bytes: Uint8Array, escapeByte: number): this {
    const { length } = bytes
    const buffer = this.#reserve(2 * length + 2)
    if (!(bytes instanceof Uint8Array && buffer instanceof Uint8Array)) throw typeError()
    let end = this.#sizeBytes
    buffer[end++] = quote
    for (let i = 0; i < length; i++) {
      const byte = bytes[i] ?? 0
      if (byte === quote || byte === escapeByte) buffer[end++] = escapeByte
      buffer[end++] = byte
    }
    buffer[end++] = quote
    this.#sizeBytes = end
    return this
  }

  #lineFromRange(bytes: Buffer, from: number, to: number): this {
    if (this.#isHex || this.#quotesUnprintable) return this.line(bytes.subarray(from, to))
    return this.range(bytes, from, to).#endLine()
  }

  #endLine(): this {
    this.#reserve(1)
    this.#buffer[this.#sizeBytes++] = lineFeed
    return this
  }

  /** Returns the buffer, with space for `bytes` more. */
  #reserve(bytes: number): Buffer {
    const buffer = this.#buffer
    const requiredBytes = this.#sizeBytes + bytes
    if (requiredBytes <= buffer.length) return buffer
    this.#buffer = Buffer.allocUnsafe(Math.max(requiredBytes, buffer.length * 2))
    buffer.copy(this.#buffer, 0, 0, this.#sizeBytes)
    return this.#buffer
  }
}
