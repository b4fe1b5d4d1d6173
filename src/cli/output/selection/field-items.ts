// This module finds the items of a field that is a list, which a condition tests one by one.
import { JsonText } from '../../../data/values/json-text.js'
import { bufferView } from '../../../protocol/etcd/quote.js'
import type { Column } from '../columns/column.js'
import { isList, type Value } from '../columns/value.js'

const openingBracket = 0x5b

/** Returns the items of a list or of a JSON array. Anything else has none. */
export function allItemsOf(value: Value, column: Column<never>): readonly Value[] | undefined {
  if (typeof value !== 'object' || isList(value)) return isList(value) ? value : undefined
  // A stored value is bytes unless --decode is set, which must not change what matches.
  const mayBeArray = value instanceof Uint8Array && column.isStoredValue
  const json =
    mayBeArray && value.find((byte) => byte > 0x20) === openingBracket
      ? JsonText.parse(bufferView(value).toString())
      : value
  if (!(json instanceof JsonText) || json.type !== 'array') return undefined
  return Array.from(json.children().values(), (it) => it.toPrimitive())
}

/** Like `allItemsOf()`, but a JSON array has items only if all of them are plain values. */
export function itemsOf(value: Value, column: Column<never>): readonly Value[] | undefined {
  const items = allItemsOf(value, column)
  return items?.some((it) => it instanceof JsonText && it.type !== 'scalar') ? undefined : items
}
