// This module describes the difference between two values in human-readable lines. Text is shown as
// a unified diff, objects are compared field by field, and binary data is described by its size.
//
//     text                    object
//     -replicas: 1            ~ spec.replicas: 1 -> 3
//     +replicas: 3            + spec.paused: true
import { isAscii, isUtf8 } from 'node:buffer'
import { bufferView } from '../../protocol/etcd/quote.js'
import { escapeControlCharacters, truncateCell } from './display-text.js'
import { humanSize } from './numbers.js'
import { type Decode, formatJson, isList, type Value } from './value.js'

/**
 * A key with its value before and after a change. `before` is undefined if the key was created, and
 * `after` if it was deleted.
 */
export interface ValueChange {
  key: Uint8Array
  before: Uint8Array | undefined
  after: Uint8Array | undefined
}

/** Returns the lines of a diff, without newlines and escaped for display in a terminal. */
export type ValueDiff = (versions: ValueChange) => readonly string[]

/** The number of unchanged lines shown around each change. */
const contextLines = 3

/**
 * The limit on the edit distance (the number of added and removed lines), because finding the
 * shortest diff takes time quadratic in that distance. Beyond the limit, all old lines are shown as
 * removed and all new lines as added.
 */
const maxEdits = 1000

/**
 * Loads the diff library and returns a `ValueDiff`. Values that `decode` turns into objects are
 * compared field by field.
 */
export async function createValueDiff({
  decode,
}: {
  decode?: Decode | undefined
} = {}): Promise<ValueDiff> {
  const { structuredPatch } = await import('diff')
  const diffText = (before: string, after: string): string[] => {
    // Most values have no trailing newline, so its absence is reported only if the other value has
    // one.
    const hasSameEnding =
      before === '' || after === '' || endsWithNewline(before) === endsWithNewline(after)
    const [oldValue, newValue] = hasSameEnding
      ? [before, after].map(withTrailingNewline)
      : [before, after]
    const options = { context: contextLines, maxEditLength: maxEdits }
    const patch = structuredPatch('', '', oldValue ?? '', newValue ?? '', '', '', options)
    if (patch === undefined) return [...markLines('-', before), ...markLines('+', after)]
    return patch.hunks.flatMap(({ lines, oldStart, oldLines, newStart, newLines }) => {
      const omitsHunkHeader = patch.hunks.length === 1 && oldStart <= 1
      return omitsHunkHeader
        ? lines
        : [`@@ -${oldStart},${oldLines} +${newStart},${newLines} @@`, ...lines]
    })
  }
  return ({ key, before, after }) => {
    const [oldValue, newValue] = [before, after].map(
      (value) => value && (decode?.(value, key) ?? value),
    )
    const values = [oldValue ?? emptyValue, newValue ?? emptyValue]
    if (
      values.every(isSingleLineText) &&
      values.some(({ length }) => length > maxConvertedLineBytes)
    ) {
      return values.flatMap((value, index) =>
        value.length === 0 ? [] : formatLongLine('-+'[index], value),
      )
    }
    const lines =
      isObject(oldValue) && isObject(newValue) ? diffFields(oldValue, newValue) : undefined
    const [oldText, newText] = [asText(oldValue), asText(newValue)]
    const isText = oldText !== undefined && newText !== undefined
    const diffLines = lines ?? (isText ? diffText(oldText, newText) : diffSizes(before, after))
    return diffLines.map((line) => truncateCell(escapeControlCharacters(line)))
  }
}

const endsWithNewline = (text: string): boolean => text.endsWith('\n')
const withTrailingNewline = (text: string): string =>
  text === '' || endsWithNewline(text) ? text : `${text}\n`

const markLines = (mark: string, text: string): string[] =>
  withTrailingNewline(text)
    .split('\n')
    .slice(0, -1)
    .map((line) => `${mark}${line}`)

/**
 * Returns a value as text, or undefined if it is binary. A missing value is treated as empty text.
 */
function asText(value: Value): string | undefined {
  if (value === undefined) return ''
  if (!(value instanceof Uint8Array)) return typeof value === 'string' ? value : formatJson(value)
  return isUtf8(value) && !value.includes(0) ? bufferView(value).toString() : undefined
}

const emptyValue = Buffer.alloc(0)

/**
 * The number of bytes of a long line that are converted to a string, which is enough for the part
 * that is displayed.
 */
const maxConvertedLineBytes = 64 * 1024

const isSingleLineText = (value: Value): value is Uint8Array =>
  value instanceof Uint8Array && !value.includes(0) && !value.includes(0x0a) && isUtf8(value)

/**
 * Formats the start of a long line. A value may be a megabyte on one line, so it is not converted
 * to a string in full.
 */
function formatLongLine(mark: string | undefined, value: Uint8Array): string {
  const text = bufferView(value.subarray(0, maxConvertedLineBytes)).toString()
  return truncateCell(escapeControlCharacters(`${mark}${text}`), 1 + utf16Length(value))
}

/** Returns the length that these UTF-8 bytes would have as a JavaScript string. */
function utf16Length(value: Uint8Array): number {
  if (isAscii(value)) return value.length
  let length = 0
  for (const byte of value) if ((byte & 0xc0) !== 0x80) length += byte < 0xf0 ? 1 : 2
  return length
}

function diffSizes(before: Uint8Array | undefined, after: Uint8Array | undefined): string[] {
  const describeSize = (value: Uint8Array): string => `${humanSize(value.length)} of binary data`
  return [
    ...(before === undefined ? [] : [`-${describeSize(before)}`]),
    ...(after === undefined ? [] : [`+${describeSize(after)}`]),
  ]
}

type Fields = Readonly<Record<string, Value>> | readonly Value[]

const isObject = (value: Value): value is Fields =>
  typeof value === 'object' && value !== null && !(value instanceof Uint8Array)

function diffFields(before: Fields, after: Fields, path = ''): string[] {
  const names = new Set([...Object.keys(before), ...Object.keys(after)])
  return [...names].flatMap((name) => {
    const [oldValue, newValue] = [before, after].map((fields) => getField(fields, name))
    const isIndex = isList(before) && isList(after)
    const fieldPath = isIndex ? `${path}[${name}]` : path === '' ? name : `${path}.${name}`
    if (isObject(oldValue) && isObject(newValue)) return diffFields(oldValue, newValue, fieldPath)
    const [oldJson, newJson] = [oldValue, newValue].map(
      (value) => value !== undefined && formatJson(value),
    )
    if (oldJson === newJson) return []
    if (oldJson === false) return `+ ${fieldPath}: ${newJson}`
    return newJson === false
      ? `- ${fieldPath}: ${oldJson}`
      : `~ ${fieldPath}: ${oldJson} -> ${newJson}`
  })
}

const getField = (fields: Fields, name: string): Value =>
  Object.hasOwn(fields, name) ? (fields as Readonly<Record<string, Value>>)[name] : undefined
