// wire.ts: where the fields of a RangeResponse lie in its bytes.
//
// Positions only: nothing is decoded and nothing allocated, results go into an object that the
// caller keeps. As the protobuf rules have it, fields may come in any order, the last one of a
// kind wins, and unknown ones are passed over. Damage is a RangeError, never an endless loop:
// every field read moves forward.
import { readVarint, varintEnd } from './varint.js'

// Taken once: in a bundle each use of a name from another module is a look-up, and these are used
// several times for every key.
const [localVarintEnd, localReadVarint] = [varintEnd, readVarint]

/** The first bytes of fields: number times eight, plus the wire type. */
export const rangeTag = { header: 0x0a, kvs: 0x12 } as const
export const keyValueTag = {
  key: 0x0a,
  createRevision: 0x10,
  modRevision: 0x18,
  version: 0x20,
  value: 0x2a,
  lease: 0x30,
} as const

/** One field: its tag, and where its content lies (of a number: the bytes of the varint). */
export interface FieldSpan {
  tag: number
  from: number
  /** Also where the next field begins. */
  to: number
}

/** Where key and value of one pair lie. An absent one is an empty span. */
export interface KeyValueSpan {
  keyFrom: number
  keyTo: number
  valueFrom: number
  valueTo: number
}

const wireType = { varint: 0, fixed64: 1, bytes: 2, fixed32: 5 } as const

/** Reads the field that begins at `at` and must end by `end`. */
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
      throw new RangeError(`message damaged at byte ${offset}: no field starts with tag ${tag}`)
  }
  if (field.to > end || tag < 8) {
    throw new RangeError(
      `message damaged at byte ${offset}: field ends at ${field.to}, data at ${end}`,
    )
  }
}

const scratchField: FieldSpan = { tag: 0, from: 0, to: 0 }

/** Finds key and value of the pair whose encoding fills the span. */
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

/** First byte after the varint that begins at `at`. */
function requireVarintEnd(bytes: Uint8Array, offset: number, end: number): number {
  const next = localVarintEnd(bytes, offset, end)
  if (next > 0) return next
  throw new RangeError(`message damaged at byte ${offset}: number without an end`)
}
