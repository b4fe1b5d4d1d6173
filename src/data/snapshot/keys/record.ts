// This module locates the user key in a record of the `key` bucket without decoding the record. A
// snapshot has millions of records, and creating a Buffer view of each key would cost more than all
// the other work.

import { isInvalidData } from '../../../platform/operating-error.js'
import { KeyValue } from '../../../protocol/etcd/gen/kv.js'
import { locateField } from '../../../protocol/etcd/wire.js'

/** The position of a record's user key within a buffer. */
export interface KeySpan {
  start: number
  end: number
}

/** Selects changes by their keys, before they are decoded. */
export type ChangeFilter = (bytes: Buffer, key: KeySpan, isDeletion: boolean) => boolean

const keyTag = 0x0a

/**
 * Finds the user key of the record in `bytes` from `start` to `end`. Returns undefined if the
 * record cannot be decoded. etcd writes the key first, so the value is not read.
 */
export function findUserKey(bytes: Buffer, start: number, end: number): KeySpan | undefined {
  // `snapshot restore --bump-revision` writes an empty record, whose key is treated as empty.
  if (start === end) return { start, end }
  const keyStart = start + 2
  const keyEnd = keyStart + (bytes[start + 1] ?? 0)
  const isShort = (bytes[start + 1] ?? 0) < 0x80
  if (bytes[start] === keyTag && isShort && keyEnd <= end) return { start: keyStart, end: keyEnd }
  const key = decodeRecord(bytes.subarray(start, end))?.key
  // The decoder returns the key as a view of `bytes`, from which its position follows. An absent
  // key is not such a view, so it gets an empty span.
  if (key === undefined || key.length === 0) return key && { start, end: start }
  const decodedStart = key.byteOffset - bytes.byteOffset
  return { start: decodedStart, end: decodedStart + key.length }
}

export function decodeRecord(value: Buffer): KeyValue | undefined {
  try {
    return KeyValue.decode(value)
  } catch {
    return undefined
  }
}

/** Returns whether all bytes belong to fields. Our decoders stop at a zero tag, but etcd fails. */
export function isWholeMessage(bytes: Buffer): boolean {
  const field = { tag: 0, from: 0, to: 0 }
  try {
    while (field.to < bytes.length) locateField(bytes, field.to, bytes.length, field)
    return true
  } catch (error) {
    if (isInvalidData(error)) return false
    throw error
  }
}
