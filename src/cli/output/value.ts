// value.ts: what a column can say, and how programs read it: jsonl, json, yaml.
//
// Bytes that are valid UTF-8 are a string. Others are base64, in a field whose name says so:
//
//     { "key": "a", "valueBase64": "/w==" }
//
// A program that reads `value` so never takes base64 for text. A list is text or base64 as a whole.
import { isUtf8 } from 'node:buffer'
import { bufferOf } from '../../protocol/etcd/quote.js'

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
export const integer = (text: string): number | bigint =>
  text.length <= exactDigits ? Number(text) : BigInt(text)

/** A double holds every integer of as many digits. */
const exactDigits = 15

/** Array.isArray does not narrow lists that are read only. */
export const isList = (value: Value): value is readonly Value[] => Array.isArray(value)

/** The name that a field gets, and its value without bytes. */
export function field(name: string, value: Value): readonly [name: string, value: Value] {
  const isText = isList(value) ? value.every(isUtf8OrOther) : isUtf8OrOther(value)
  const encoding = isText ? 'utf8' : 'base64'
  const shown = isList(value)
    ? value.map((one) => decoded(one, encoding))
    : decoded(value, encoding)
  return [isText ? name : `${name}Base64`, shown]
}

const isUtf8OrOther = (value: Value): boolean => !(value instanceof Uint8Array) || isUtf8(value)

const decoded = (value: Value, encoding: 'utf8' | 'base64'): Value =>
  value instanceof Uint8Array ? bufferOf(value).toString(encoding) : value

/** JSON on one line, whatever a reader takes for the end of a line. */
export function jsonText(value: Value): string {
  if (typeof value === 'string') return jsonString(value)
  if (value === undefined || value === null) return 'null'
  if (typeof value !== 'object') return String(value)
  if (isList(value)) return `[${value.map(jsonText).join(',')}]`
  if (value instanceof Uint8Array) return jsonText(field('', value)[1])
  const fields = Object.entries(value).filter(([, one]) => one !== undefined)
  const texts = fields.map(([name, one]) => {
    const [shownName, shown] = field(name, one)
    return `${jsonString(shownName)}:${jsonText(shown)}`
  })
  return `{${texts.join(',')}}`
}

/** JSON.stringify leaves these as they are. A terminal acts on them, or a reader of lines does. */
const remaining = /[\x7f-\x9f\u061c\u200e\u200f\u2028-\u202e\u2066-\u2069\ufeff\ufffe\uffff]/

function jsonString(value: string): string {
  const text = JSON.stringify(value)
  return remaining.test(text) ? text.replace(new RegExp(remaining, 'g'), escaped) : text
}

const escaped = (character: string): string =>
  `\\u${character.charCodeAt(0).toString(16).padStart(4, '0')}`

/** Whether the bytes are themselves between quotes: ASCII without quotes, backslashes, controls. */
export function isPlain(bytes: Uint8Array): boolean {
  for (let i = 0; i < bytes.length; i++) {
    const byte = bytes[i] ?? 0
    if (byte < 0x20 || byte > 0x7e || byte === 0x22 || byte === 0x5c) return false
  }
  return true
}
