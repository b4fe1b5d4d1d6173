// This module locates the fields of an encoded protobuf message, in particular those of a
// `RangeResponse` and its key-values.
//
// It only computes offsets. It decodes and allocates nothing, and it writes results into an object
// that the caller owns. As protobuf specifies, fields may appear in any order, the last occurrence
// of a field wins, and unknown fields are skipped. Malformed input causes an InvalidDataError and
// never an infinite loop, because reading a field always advances the offset.

import { InvalidDataError } from '../../platform/operating-error.js'
import { readVarint, varintEnd } from './varint.js'

// These are local aliases, because in a bundle every use of an imported name is a property lookup,
// and both functions are called several times per key.
const [localVarintEnd, localReadVarint] = [varintEnd, readVarint]

/**
 * The tags of the `RangeResponse` fields. A tag is the field number times eight, plus the wire
 * type.
 */
export const rangeTag = { header: 0x0a, kvs: 0x12, count: 0x20 } as const
/** The tags of the `KeyValue` fields. */
export const keyValueTag = {
  key: 0x0a,
  createRevision: 0x10,
  modRevision: 0x18,
  version: 0x20,
  value: 0x2a,
  lease: 0x30,
} as const

/**
 * The tag of one field and the offsets of its content. The content of a numeric field is its varint
 * bytes.
 */
export interface FieldSpan {
  tag: number
  from: number
  /** The end offset of the content, which is also where the next field starts. */
  to: number
}

/**
 * The offsets of the key and the value in an encoded `KeyValue`. An absent field has an empty span.
 */
export interface KeyValueSpan {
  keyFrom: number
  keyTo: number
  valueFrom: number
  valueTo: number
}

const wireType = { varint: 0, fixed64: 1, bytes: 2, fixed32: 5 } as const

/**
 * Locates the field that starts at `offset` and stores the result in `field`. The field must not
 * extend past `end`.
 */
export function locateField(
  bytes: Uint8Array,
  offset: number,
  end: number,
  field: FieldSpan,
): void {
  let next = offset
  let tag = bytes[next++] ?? 0
  if (tag >= 0x80) {
    next = requireVarintEnd(bytes, offset, end)
    tag = localReadVarint(bytes, offset, next)
  }
  field.tag = tag
  field.from = next
  switch (tag & 7) {
    case wireType.bytes: {
      let size = bytes[next++] ?? 0
      if (size >= 0x80) {
        next = requireVarintEnd(bytes, next - 1, end)
        size = localReadVarint(bytes, field.from, next)
      }
      field.from = next
      field.to = next + size
      break
    }
    case wireType.varint:
      field.to = requireVarintEnd(bytes, next, end)
      break
    case wireType.fixed64:
      field.to = next + 8
      break
    case wireType.fixed32:
      field.to = next + 4
      break
    default:
      throw new InvalidDataError(
        `message damaged at byte ${offset}: no field starts with tag ${tag}`,
      )
  }
  if (field.to > end || tag < 8) {
    throw new InvalidDataError(
      `message damaged at byte ${offset}: ` +
        `a field ends at byte ${field.to}, and the message at byte ${end}`,
    )
  }
}

const scratchField: FieldSpan = { tag: 0, from: 0, to: 0 }

/**
 * Locates the key and the value of the `KeyValue` that is encoded in `span`, and stores their
 * offsets in `result`.
 */
export function locateKeyValue(
  bytes: Uint8Array,
  span: Omit<FieldSpan, 'tag'>,
  result: KeyValueSpan,
): void {
  result.keyFrom = result.keyTo = result.valueFrom = result.valueTo = span.from
  for (let offset = span.from; offset < span.to; offset = scratchField.to) {
    locateField(bytes, offset, span.to, scratchField)
    if (scratchField.tag === keyValueTag.key) {
      result.keyFrom = scratchField.from
      result.keyTo = scratchField.to
    } else if (scratchField.tag === keyValueTag.value) {
      result.valueFrom = scratchField.from
      result.valueTo = scratchField.to
    }
  }
}

/**
 * Returns the offset just past the varint that starts at `offset`. Throws InvalidDataError if the
 * varint is unterminated.
 */
function requireVarintEnd(bytes: Uint8Array, offset: number, end: number): number {
  const next = localVarintEnd(bytes, offset, end)
  if (next > 0) return next
  throw new InvalidDataError(`message damaged at byte ${offset}: unterminated varint`)
}
