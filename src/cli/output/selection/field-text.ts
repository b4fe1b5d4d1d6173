// This module defines the text of a field, which --where compares and the tab-separated format
// prints. It is the field of jsonl without quotes, and the items of a list are joined with commas.
import { bufferView } from '../../../protocol/etcd/quote.js'
import { formatJson, isList, type Value } from '../columns/value.js'

/** Returns whether the text of a value is JSON, which has its own escapes. */
export const isJsonField = (value: Value): boolean =>
  isList(value)
    ? value.some((item) => isList(item) || isJsonField(item))
    : typeof value === 'object' && !(value instanceof Uint8Array)

/** Returns the text of a field, without escapes. Keys and values stay bytes. */
export function fieldText(value: Value): string | Buffer {
  if (value === undefined) return ''
  if (typeof value !== 'object') return String(value)
  if (value instanceof Uint8Array) return bufferView(value)
  if (!isList(value) || isJsonField(value)) return formatJson(value)
  const items = value.map((item) => Buffer.from(fieldText(item)))
  return Buffer.concat(items.flatMap((item, index) => (index === 0 ? item : [comma, item])))
}

/** Returns whether a field is missing, null or empty. */
export const isEmptyField = (value: Value): boolean =>
  value === undefined ||
  value === null ||
  value === '' ||
  ((value instanceof Uint8Array || isList(value)) && value.length === 0)

const comma = Buffer.from(',')
