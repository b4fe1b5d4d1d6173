// This module holds the one rule that tells an item of a dump (the output of `get -w json`) from
// settings whose fields have the same names. A script may have decoded the item, removed some of
// its fields, or added others.
import { isUtf8 } from 'node:buffer'
import { decodeBase64 } from '../../documents/document.js'
import type { InputFormat } from '../../documents/input-format.js'

type Fields = Readonly<Record<string, unknown>>

interface ItemContext {
  /**
   * The object is one of several lines, the only line, an element of the list `kvs`, or a whole
   * document that is not a line of JSON.
   */
  readonly position: 'lines' | 'onlyLine' | 'kvs' | 'document'
  /** The format that the user chose, if any. The name of the file does not count. */
  readonly format?: InputFormat | undefined
}

const keyValueFields = ['key', 'create_revision', 'mod_revision', 'version', 'value', 'lease']

/**
 * An item has a key, a value, and `mod_revision` or `create_revision`. Its other fields and the
 * name of its file do not matter.
 */
export function isDumpItem(fields: Fields, { position, format }: ItemContext): boolean {
  const has = (...names: string[]): boolean => names.some((name) => name in fields)
  if (!has('key', 'keyBase64') || !has('mod_revision', 'create_revision')) return false
  if (position === 'lines') return true
  // Settings may have a mapping or a list of this name.
  if (position === 'document' && (fields.key ?? fields.keyBase64) === undefined) return false
  // An item that is a document is always refused, so --format can only mean settings.
  if (has('value', 'valueBase64')) return position !== 'document' || format === undefined

  // Without a value, the object needs further evidence, because settings may have these two names.
  // That is a base64 key in the list `kvs`. Without --format, it may also be the three integers of
  // a key-value, or a base64 key in an object that has only the fields of a key-value.
  const isEncoded = typeof fields.key === 'string' && Boolean(decodeBase64(fields.key)?.length)
  if (position === 'kvs' && isEncoded) return true
  if (format !== undefined) return false
  if ([fields.create_revision, fields.mod_revision, fields.version].every(isInteger)) return true
  return isEncoded && Object.keys(fields).every((name) => keyValueFields.includes(name))
}

export const encodedKeysMessage =
  'the keys look like the base64 of `get -w json`, but would be stored as they are; import that ' +
  'output unchanged, or keep the field mod_revision of each item'

/**
 * Recognizes the keys of a dump whose items a filter has reshaped, as `jq '.kvs | from_entries'`
 * does. A name such as `fileType`, or a few of many IDs, may be the base64 of text by chance.
 */
export function looksEncoded(keys: readonly string[]): boolean {
  let textCount = 0
  for (const key of keys) {
    const bytes = Buffer.from(key, 'base64')
    if (bytes.toString('base64') !== key) return false
    if (isPrintableText(bytes)) textCount++
  }
  const isUnlikeWord = (key: string): boolean =>
    key.endsWith('=') || (/\d.{4}|.{9}/.test(key) && /[a-z]/.test(key) && /.[A-Z]/.test(key))
  return textCount > keys.length / 2 && keys.some(isUnlikeWord)
}

export const isPrintableText = (bytes: Buffer): boolean =>
  isUtf8(bytes) && !/[^\P{Cc}\t\r\n]/u.test(`${bytes}`)

/** The gateway quotes its integers, and the scalars of a parsed document are text. */
const isInteger = (field: unknown): boolean =>
  typeof field === 'string' ? /^-?\d+$/.test(field) : Number.isInteger(field)
