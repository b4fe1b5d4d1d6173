// This module reads all numeric fields of an encoded `KeyValue` in one pass over its bytes, whereas
// the getters of `KeyValueView` make one pass per field.
import type { KeyValueView } from './key-value-view.js'
import { readVarint, readVarint64 } from './varint.js'
import { type FieldSpan, keyValueTag, locateField } from './wire.js'

type KeyValueNumbers = Pick<KeyValueView, 'createRevision' | 'modRevision' | 'version' | 'lease'>

const scratchField: FieldSpan = { tag: 0, from: 0, to: 0 }

export function readNumbers({ bytes, from: start, to: end }: KeyValueView): KeyValueNumbers {
  const numbers = { createRevision: 0, modRevision: 0, version: 0, lease: 0n }
  for (let offset = start; offset < end; offset = scratchField.to) {
    locateField(bytes, offset, end, scratchField)
    const { tag, from, to } = scratchField
    if (tag === keyValueTag.createRevision) numbers.createRevision = readVarint(bytes, from, to)
    else if (tag === keyValueTag.modRevision) numbers.modRevision = readVarint(bytes, from, to)
    else if (tag === keyValueTag.version) numbers.version = readVarint(bytes, from, to)
    else if (tag === keyValueTag.lease) numbers.lease = readVarint64(bytes, from, to)
  }
  return numbers
}
