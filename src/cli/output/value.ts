// value.ts: what a column can say, and how programs read it: jsonl, json, yaml.
//
// Bytes that are valid UTF-8 are a string. Others are base64, in a field whose name says so:
//
//     { "key": "a", "valueBase64": "/w==" }
//
// A program that reads `value` so never takes base64 for text. A list is text or base64 as a whole.
import { isUtf8 } from 'node:buffer'
import { bufferView } from '../../protocol/etcd/quote.js'

export type Value =
  | string
  | number
  | bigint
  | boolean
  | null
  /** A key or a value: each format decides how to write what is not text. */
  | Uint8Array
  /** Nothing to say: the field is left out, the cell is empty. */
  | undefined
  | readonly Value[]
  | { readonly [name: string]: Value }

/** What a stored value says: an object, a text. Undefined: it says nothing but its bytes. */
export type Decode = (value: Uint8Array, key: Uint8Array) => Value

/** A 64-bit number of a message, which has it as text: exact, whatever its size. */
export const parseInteger = (text: string): number | bigint =>
  text.length <= maxExactDigits ? Number(text) : BigInt(text)

/** A double holds every integer of as many digits. */
const maxExactDigits = 15

/** Array.isArray does not narrow lists that are read only. */
export const isList = (value: Value): value is readonly Value[] => Array.isArray(value)

/** The name that a field gets, and its value without bytes. */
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

/** JSON on one line, whatever a reader takes for the end of a line. */
export function formatJson(value: Value): string {
  if (typeof value === 'string') return jsonString(value)
  if (value === undefined || value === null) return 'null'
  if (typeof value !== 'object') return String(value)
  if (isList(value)) return `[${value.map(formatJson).join(',')}]`
  if (value instanceof Uint8Array) return formatJson(encodeField('', value)[1])
  const fields = Object.entries(value).filter(([, item]) => item !== undefined)
  const members = fields.map(([name, item]) => {
    const [encodedName, encoded] = encodeField(name, item)
    return `${jsonString(encodedName)}:${formatJson(encoded)}`
  })
  return `{${members.join(',')}}`
}

/** JSON.stringify leaves these as they are. A terminal acts on them, or a reader of lines does. */
const unsafeCharacterPattern =
  /[\x7f-\x9f\u061c\u200e\u200f\u2028-\u202e\u2066-\u2069\ufeff\ufffe\uffff]/

function jsonString(value: string): string {
  const text = JSON.stringify(value)
  return unsafeCharacterPattern.test(text)
    ? text.replace(new RegExp(unsafeCharacterPattern, 'g'), unicodeEscape)
    : text
}

const unicodeEscape = (character: string): string =>
  `\\u${character.charCodeAt(0).toString(16).padStart(4, '0')}`

/** Whether the bytes are themselves between quotes: ASCII without quotes, backslashes, controls. */
export function needsNoEscaping(bytes: Uint8Array): boolean {
  for (let i = 0; i < bytes.length; i++) {
    const byte = bytes[i] ?? 0
    if (byte < 0x20 || byte > 0x7e || byte === 0x22 || byte === 0x5c) return false
  }
  return true
}
