// This module defines `Value`, the data that a column can hold, and its encoding in the
// machine-readable formats jsonl, json and yaml.
//
// Bytes that are valid UTF-8 become a string. Other bytes become base64, in a field whose name has
// the suffix Base64:
//
//     { "key": "a", "valueBase64": "/w==" }
//
// A program that reads `value` therefore never mistakes base64 for text. A list is encoded entirely
// as text or entirely as base64.
import { isUtf8 } from 'node:buffer'
import type { JsonText } from '../../../data/values/json-text.js'
import { bufferView } from '../../../protocol/etcd/quote.js'

export type Value =
  | string
  | number
  | bigint
  | boolean
  | null
  /** A key or a stored value. Each format decides how to write bytes that are not text. */
  | Uint8Array
  /** A stored JSON value, whose numbers keep their text. */
  | JsonText
  /** No value: the field is omitted, or the cell is empty. */
  | undefined
  | readonly Value[]
  | { readonly [name: string]: Value }

/** Decodes a stored value to an object or a string. Returns undefined if it has no decoded form. */
export type Decode = (value: Uint8Array, key: Uint8Array) => Value

/**
 * Converts a 64-bit decimal string from a protobuf message to a number, or to a bigint if a number
 * might lose precision.
 */
export const parseInteger = (text: string): number | bigint =>
  text.length <= maxExactDigits ? Number(text) : BigInt(text)

/** A double represents every integer with up to this many digits exactly. */
const maxExactDigits = 15

/** A type guard for lists, needed because `Array.isArray()` does not narrow readonly arrays. */
export const isList = (value: Value): value is readonly Value[] => Array.isArray(value)

/** Unlike `instanceof`, this does not make every command load the class. */
const isJsonText = (value: object): value is JsonText =>
  'toLine' in value && typeof value.toLine === 'function'

/** Returns whether a value is a number, which may be one that has kept its text from JSON. */
export function isNumber(value: Value): boolean {
  if (typeof value !== 'object') return typeof value === 'number' || typeof value === 'bigint'
  if (value === null || value instanceof Uint8Array) return false
  return isJsonText(value) && /^[-\d]/.test(value.text)
}

/**
 * Converts the bytes in a field to UTF-8 or base64 strings. Returns the field's name, with the
 * suffix Base64 if necessary, and its converted value.
 */
export function encodeField(name: string, value: Value): readonly [name: string, value: Value] {
  const isText = isList(value) ? value.every(isTextSafe) : isTextSafe(value)
  const encoding = isText ? 'utf8' : 'base64'
  const encoded = isList(value)
    ? value.map((item) => bytesToString(item, encoding))
    : bytesToString(value, encoding)
  return [isText ? name : `${name}Base64`, encoded]
}

const isTextSafe = (value: Value): boolean => !(value instanceof Uint8Array) || isUtf8(value)

const bytesToString = (value: Value, encoding: 'utf8' | 'base64'): Value =>
  value instanceof Uint8Array ? bufferView(value).toString(encoding) : value

/**
 * Formats a value as JSON on one line, escaping every character that a reader might treat as a line
 * break.
 */
export function formatJson(value: Value): string {
  if (typeof value === 'string') return jsonString(value)
  if (value === undefined || value === null) return 'null'
  // JSON has no NaN or Infinity.
  if (typeof value === 'number' && !Number.isFinite(value)) return `"${value}"`
  if (typeof value !== 'object') return String(value)
  if (isJsonText(value)) return escapeUnsafe(value.toLine())
  if (isList(value)) return `[${value.map(formatJson).join(',')}]`
  if (value instanceof Uint8Array) return formatJson(encodeField('', value)[1])
  const fields = Object.entries(value).filter(([, item]) => item !== undefined)
  const members = fields.map(([name, item]) => {
    const [encodedName, encoded] = encodeField(name, item)
    return `${jsonString(encodedName)}:${formatJson(encoded)}`
  })
  return `{${members.join(',')}}`
}

/**
 * Matches characters that `JSON.stringify()` does not escape, but that terminals or line-based
 * readers interpret.
 */
const unsafeCharacterPattern =
  /[\x7f-\x9f\u061c\u200e\u200f\u2028-\u202e\u2066-\u2069\ufeff\ufffe\uffff]/

const jsonString = (value: string): string => escapeUnsafe(JSON.stringify(value))

const escapeUnsafe = (json: string): string =>
  unsafeCharacterPattern.test(json)
    ? json.replace(new RegExp(unsafeCharacterPattern, 'g'), unicodeEscape)
    : json

const unicodeEscape = (character: string): string =>
  `\\u${character.charCodeAt(0).toString(16).padStart(4, '0')}`

/** Returns whether a JSON string has this character without an escape. */
export const isPlainInJson = (character: string): boolean =>
  jsonString(character) === `"${character}"`
