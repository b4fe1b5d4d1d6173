// `BinaryReader` reads protobuf fields for the generated codecs. It replaces the protobuf library's
// reader, which allocates four objects before it reads the first byte and converts every 64-bit
// integer through a bigint. That cost matters because every request is decoded, some more than
// once.

import { InvalidDataError } from '../../platform/operating-error.js'
import { formatUint64, readVarint, readVarint64, varintEnd } from './varint.js'

const startGroupWireType = 3
const endGroupWireType = 4

export class BinaryReader {
  readonly buf: Buffer
  readonly len: number
  pos = 0

  constructor(bytes: Uint8Array) {
    this.buf = Buffer.isBuffer(bytes)
      ? bytes
      : Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length)
    this.len = bytes.length
  }

  /** Reads a varint and returns its lower 32 bits. */
  uint32(): number {
    const first = this.buf[this.pos] as number
    if (first < 0x80) {
      this.pos++
      return first
    }
    const second = this.buf[this.pos + 1] as number
    if (second < 0x80) {
      this.pos += 2
      return (first & 0x7f) | (second << 7)
    }
    return this.readLongUint32()
  }

  int32(): number {
    return this.uint32() | 0
  }

  bool(): boolean {
    const from = this.pos
    this.pos = this.findVarintEnd()
    for (let at = from; at < this.pos; at++)
      if (((this.buf[at] as number) & 0x7f) !== 0) return true
    return false
  }

  int64(): bigint {
    const from = this.pos
    this.pos = this.findVarintEnd()
    return readVarint64(this.buf, from, this.pos)
  }

  uint64(): bigint {
    return BigInt.asUintN(64, this.int64())
  }

  /** Reads a signed 64-bit varint as a decimal string, the form that API messages use. */
  int64Text(): string {
    return String(this.tryReadSafeInteger() ?? this.int64())
  }

  uint64Text(): string {
    const from = this.pos
    this.pos = this.findVarintEnd()
    return formatUint64(this.buf, from, this.pos)
  }

  /**
   * Reads a 64-bit varint as a number.
   * @throws Error if the value is negative or is not a safe integer.
   */
  safeInteger(): number {
    const value = this.tryReadSafeInteger()
    if (value === undefined)
      throw new InvalidDataError('a numeric field of the message is negative or above 2^53')
    return value
  }

  /** Reads a length-delimited field and returns a view of the input, not a copy. */
  bytes(): Buffer {
    const from = this.skipDelimited()
    return this.buf.subarray(from, this.pos)
  }

  string(): string {
    const from = this.skipDelimited()
    return this.buf.toString('utf8', from, this.pos)
  }

  /**
   * Skips a field that the message type does not define. The wire types are 0 (varint), 1 (64
   * bits), 2 (length-delimited), 3 (group) and 5 (32 bits).
   *
   * This method does not limit how deeply groups nest, because it also decodes entries that are
   * already in the Raft log, which must stay readable. Such a limit belongs in the code that
   * accepts new messages.
   */
  skip(wireType: number): void {
    if (wireType === 0) this.pos = this.findVarintEnd()
    else if (wireType === 1) this.pos += 8
    else if (wireType === 2) this.skipDelimited()
    else if (wireType === 5) this.pos += 4
    else if (wireType === startGroupWireType) this.skipGroup()
    else throw new InvalidDataError(`cannot skip wire type ${wireType}`)
    this.assertBounds()
  }

  private skipGroup(): void {
    for (;;) {
      const wireType = this.uint32() & 7
      if (wireType === endGroupWireType) return
      this.skip(wireType)
    }
  }

  /**
   * Advances past a length prefix and its content, and returns the offset at which the content
   * starts.
   */
  private skipDelimited(): number {
    const length = this.uint32()
    const from = this.pos
    this.pos = from + length
    this.assertBounds()
    return from
  }

  /**
   * Reads a varint as a number. If the value is negative or is not a safe integer, returns
   * undefined without advancing.
   */
  private tryReadSafeInteger(): number | undefined {
    const end = this.findVarintEnd()
    const value = readVarint(this.buf, this.pos, end)
    if (!Number.isSafeInteger(value)) return undefined
    this.pos = end
    return value
  }

  private readLongUint32(): number {
    const from = this.pos
    this.pos = this.findVarintEnd()
    let value = 0
    for (let at = from, shift = 0; at < this.pos && shift < 32; at++, shift += 7) {
      value |= ((this.buf[at] as number) & 0x7f) << shift
    }
    return value >>> 0
  }

  private findVarintEnd(): number {
    const end = varintEnd(this.buf, this.pos, this.len)
    if (end < 0) throw new InvalidDataError('invalid varint')
    return end
  }

  private assertBounds(): void {
    if (this.pos > this.len) throw new InvalidDataError('premature EOF')
  }
}
