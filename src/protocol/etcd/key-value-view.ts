// pair.ts: one key with its value and revisions, read in place from the bytes of its KeyValue. A
// listing has millions of them: to decode each into a message would take longer than to fetch it.
import { readVarint, readVarint64, writeVarint } from './varint.js'
import { type FieldSpan, keyValueTag, locateField, locateKeyValue, rangeTag } from './wire.js'

const field: FieldSpan = { tag: 0, from: 0, to: 0 }

/** Keeps all of `bytes` in memory: whoever stores pairs for long stores copies. */
export class KeyValueView {
  readonly bytes: Buffer
  /** Where the KeyValue stands in `bytes`. */
  from: number
  to: number
  /** Bytes of the value, also where the value itself was left out. */
  valueSize: number
  keyFrom = 0
  keyTo = 0
  valueFrom = 0
  valueTo = 0

  /**
   * Reads the KeyValue in `bytes` from `from` to `to`. `valueSize` is given where the value was
   * left out. Throws RangeError for bytes that are no KeyValue.
   */
  constructor(bytes: Buffer, from: number, to: number, valueSize?: number) {
    this.bytes = bytes
    this.from = from
    this.to = to
    locateKeyValue(bytes, this, this)
    this.valueSize = valueSize ?? this.valueTo - this.valueFrom
  }

  /** Reads another KeyValue of the same bytes, for whoever looks at many and keeps few. */
  move(from: number, to: number): void {
    this.from = from
    this.to = to
    locateKeyValue(this.bytes, this, this)
    this.valueSize = this.valueTo - this.valueFrom
  }

  get key(): Buffer {
    return this.bytes.subarray(this.keyFrom, this.keyTo)
  }

  get value(): Buffer {
    return this.bytes.subarray(this.valueFrom, this.valueTo)
  }

  /** Of key and value. */
  get sizeBytes(): number {
    return this.keyTo - this.keyFrom + this.valueSize
  }

  /** 0 where the source does not know it. */
  get createRevision(): number {
    return this.#readNumber(keyValueTag.createRevision)
  }

  /** 0 where the source does not know it. */
  get modRevision(): number {
    return this.#readNumber(keyValueTag.modRevision)
  }

  /** 0 where the source does not know it. */
  get version(): number {
    return this.#readNumber(keyValueTag.version)
  }

  /** 0n: none. */
  get lease(): bigint {
    this.#locateField(keyValueTag.lease)
    return readVarint64(this.bytes, field.from, field.to)
  }

  /** All of these in one pass: each getter makes one of its own. */
  numbers(): { createRevision: number; modRevision: number; version: number; lease: bigint } {
    const numbers = { createRevision: 0, modRevision: 0, version: 0, lease: 0n }
    const { bytes } = this
    for (let offset = this.from; offset < this.to; offset = field.to) {
      locateField(bytes, offset, this.to, field)
      const { tag, from, to } = field
      if (tag === keyValueTag.createRevision) numbers.createRevision = readVarint(bytes, from, to)
      else if (tag === keyValueTag.modRevision) numbers.modRevision = readVarint(bytes, from, to)
      else if (tag === keyValueTag.version) numbers.version = readVarint(bytes, from, to)
      else if (tag === keyValueTag.lease) numbers.lease = readVarint64(bytes, from, to)
    }
    return numbers
  }

  /** Revisions and versions are safe integers: a store cannot live to reach others. */
  #readNumber(tag: number): number {
    this.#locateField(tag)
    return readVarint(this.bytes, field.from, field.to)
  }

  /** Most listings print no number. So they are looked for when they are asked for. */
  #locateField(tag: number): void {
    let [from, to] = [0, 0]
    for (let offset = this.from; offset < this.to; offset = field.to) {
      locateField(this.bytes, offset, this.to, field)
      if (field.tag !== tag) continue
      from = field.from
      to = field.to
    }
    field.from = from
    field.to = to
  }
}

/** The RangeResponse that has these pairs and nothing else; their bytes are copied as they are. */
export function encodeRangeResponse(kvs: readonly KeyValueView[]): Buffer {
  // A length takes five bytes at most.
  const sizeMax = kvs.reduce((sum, { from, to }) => sum + 6 + to - from, 0)
  const message = Buffer.allocUnsafe(sizeMax)
  let offset = 0
  for (const { bytes, from, to } of kvs) {
    message[offset++] = rangeTag.kvs
    offset = writeVarint(message, offset, to - from)
    offset += bytes.copy(message, offset, from, to)
  }
  return message.subarray(0, offset)
}

/** A put or a deletion. Of a deletion the pair has the key and nothing else. */
export interface Change {
  readonly revision: number
  readonly isDeletion: boolean
  readonly pair: KeyValueView
  /** As it was before, where the watch asked for that. */
  readonly previous?: KeyValueView | undefined
  /** Between which milliseconds since 1970 it happened, where somebody has written it down. */
  readonly time?: { readonly from: number; readonly to: number }
}
