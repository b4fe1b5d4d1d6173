// `KeyValueView` reads a key, its value and its revisions directly from the bytes of an encoded
// `KeyValue`. A listing can have millions of keys, and decoding each one into a message object
// would take longer than fetching it.
import type { Event } from './gen/kv.js'
import { toRevisionNumber } from './revision-number.js'
import { readVarint, readVarint64 } from './varint.js'
import { type FieldSpan, keyValueTag, locateField, locateKeyValue } from './wire.js'

const scratchField: FieldSpan = { tag: 0, from: 0, to: 0 }

/**
 * The start and the end of each numeric field, at its tag and the next index, in the view that has
 * searched for them last. A report reads all of them, and a search for each would take a sixth
 * of its time.
 */
const numberSpans = new Array<number>(keyValueTag.lease + 2).fill(0)
let searchCount = 0

/**
 * A view of one encoded `KeyValue`. It keeps all of `bytes` in memory, so a caller that holds
 * key-values for a long time should store copies.
 */
export class KeyValueView {
  readonly bytes: Buffer
  /** The start offset of the `KeyValue` in `bytes`. */
  from: number
  /** The offset just past the `KeyValue` in `bytes`. */
  to: number
  /**
   * The size of the value in bytes. It is the real size even if the value was left out of `bytes`
   * to save memory.
   */
  valueSize: number
  /**
   * The start offset of the key in `bytes`. The key is at [keyFrom, keyTo), and the value is at
   * [valueFrom, valueTo).
   */
  keyFrom = 0
  keyTo = 0
  valueFrom = 0
  valueTo = 0
  /** It equals `searchCount` for as long as `numberSpans` describes this view. */
  #search = -1

  /**
   * Reads the `KeyValue` that lies between the offsets `from` and `to` of `bytes`. Pass `valueSize`
   * if the value was left out of the encoded bytes.
   * @throws InvalidDataError if the bytes are not a valid `KeyValue`.
   */
  constructor(bytes: Buffer, from: number, to: number, valueSize?: number) {
    this.bytes = bytes
    this.from = from
    this.to = to
    locateKeyValue(bytes, this, this)
    this.valueSize = valueSize ?? this.valueTo - this.valueFrom
  }

  /**
   * Points this view at another `KeyValue` in the same buffer. This saves allocations for callers
   * that scan many key-values and keep few.
   */
  move(from: number, to: number): void {
    this.from = from
    this.to = to
    this.#search = -1
    locateKeyValue(this.bytes, this, this)
    this.valueSize = this.valueTo - this.valueFrom
  }

  get key(): Buffer {
    return this.bytes.subarray(this.keyFrom, this.keyTo)
  }

  get value(): Buffer {
    return this.bytes.subarray(this.valueFrom, this.valueTo)
  }

  /** The combined size of the key and the value. */
  get sizeBytes(): number {
    return this.keyTo - this.keyFrom + this.valueSize
  }

  /** The revision at which the key was created, or 0 if the data source does not record it. */
  get createRevision(): number {
    return toRevisionNumber(this.exactCreateRevision)
  }

  /**
   * The revision at which the key was last modified, or 0 if the data source does not record it.
   */
  get modRevision(): number {
    return toRevisionNumber(this.exactModRevision)
  }

  /** For printing. The getters above throw `revisionTooLarge` where these return a bigint. */
  get exactCreateRevision(): number | bigint {
    return this.#readRevision(keyValueTag.createRevision)
  }

  get exactModRevision(): number | bigint {
    return this.#readRevision(keyValueTag.modRevision)
  }

  /** The version of the key, or 0 if the data source does not record it. */
  get version(): number {
    return this.#readNumber(keyValueTag.version)
  }

  /** The ID of the key's lease, or 0n if it has none. */
  get lease(): bigint {
    return this.#readBigint(keyValueTag.lease)
  }

  /** Returns all numeric fields. It rounds a revision for which the getters above throw. */
  numbers(): { createRevision: number; modRevision: number; version: number; lease: bigint } {
    return {
      createRevision: this.#readNumber(keyValueTag.createRevision),
      modRevision: this.#readNumber(keyValueTag.modRevision),
      version: this.version,
      lease: this.lease,
    }
  }

  #readRevision(tag: number): number | bigint {
    const revision = this.#readNumber(tag)
    return revision <= Number.MAX_SAFE_INTEGER ? revision : this.#readBigint(tag)
  }

  #readNumber(tag: number): number {
    if (this.#search !== searchCount) this.#locateNumbers()
    return readVarint(this.bytes, numberSpans[tag] ?? 0, numberSpans[tag + 1] ?? 0)
  }

  #readBigint(tag: number): bigint {
    if (this.#readNumber(tag) === 0) return 0n
    return readVarint64(this.bytes, numberSpans[tag] ?? 0, numberSpans[tag + 1] ?? 0)
  }

  /** Numeric fields are located on demand because most listings do not print them. */
  #locateNumbers(): void {
    searchCount++
    // A missing field has an empty span.
    for (let tag = 0; tag <= keyValueTag.lease; tag += 8) numberSpans[tag + 1] = 0
    for (let offset = this.from; offset < this.to; offset = scratchField.to) {
      locateField(this.bytes, offset, this.to, scratchField)
      const { tag, from, to } = scratchField
      if (tag % 8 !== 0 || tag > keyValueTag.lease) continue
      numberSpans[tag] = from
      numberSpans[tag + 1] = to
    }
    this.#search = searchCount
  }
}

/** The fields of an encoded `Event`, with its key-values read in place. */
export interface EventView {
  readonly type: Event['type']
  readonly kv: KeyValueView | undefined
  readonly prev_kv: KeyValueView | undefined
}

/** An event that still has its encoded bytes. */
export interface EncodedEvent extends Event {
  view(): EventView
}

/** Unlike `instanceof LazyEvent`, this does not make every command load that class. */
export const isEncodedEvent = (event: Event): event is EncodedEvent => 'view' in event

/** One put or deletion of a key. */
export interface Change {
  readonly revision: number
  readonly isDeletion: boolean
  /** The key-value after the change. For a deletion, it has a key but no value. */
  readonly pair: KeyValueView
  /** The key-value before the change, if the watch requested it. */
  readonly previous?: KeyValueView | undefined
  /**
   * The interval in which the change happened, in milliseconds since the Unix epoch, if it was
   * recorded.
   */
  readonly time?: { readonly from: number; readonly to: number }
}
