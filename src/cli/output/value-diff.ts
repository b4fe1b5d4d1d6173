// value-diff.ts: how two values differ, as lines for a person: text as a unified diff, objects
// field by field, anything else by its size.
//
//     -replicas: 1            ~ spec.replicas: 1 -> 3
//     +replicas: 3            + spec.paused: true
import { isAscii, isUtf8 } from 'node:buffer'
import { bufferOf } from '../../protocol/etcd/quote.js'
import { humanSize } from './numbers.js'
import { shortened, withoutControls } from './shown-text.js'
import { type Decode, isList, jsonText, type Value } from './value.js'

/** A key with its value before and after; undefined: there was none, or there is none any more. */
export interface Versions {
  key: Uint8Array
  before: Uint8Array | undefined
  after: Uint8Array | undefined
}

/** Lines without line feeds, each fit for a terminal. */
export type ValueDiff = (versions: Versions) => readonly string[]

/** Lines around a change that are the same on both sides. */
const contextLines = 3

/** The time to find the shortest diff grows with the square of it. */
const editsMax = 1000

/** Loads what compares texts. `decode` says what a value holds: objects are compared by field. */
export async function newValueDiff({
  decode,
}: {
  decode?: Decode | undefined
} = {}): Promise<ValueDiff> {
  const { structuredPatch } = await import('diff')
  const textLines = (before: string, after: string): string[] => {
    // Values mostly end without a line feed. That is only worth a line when one of them has it.
    const isAlike = before === '' || after === '' || endsLine(before) === endsLine(after)
    const [older, newer] = isAlike ? [before, after].map(asLines) : [before, after]
    const options = { context: contextLines, maxEditLength: editsMax }
    const patch = structuredPatch('', '', older ?? '', newer ?? '', '', '', options)
    if (patch === undefined) return [...marked('-', before), ...marked('+', after)]
    return patch.hunks.flatMap(({ lines, oldStart, oldLines, newStart, newLines }) => {
      const isAll = patch.hunks.length === 1 && oldStart <= 1
      return isAll ? lines : [`@@ -${oldStart},${oldLines} +${newStart},${newLines} @@`, ...lines]
    })
  }
  return ({ key, before, after }) => {
    const [older, newer] = [before, after].map((value) => value && (decode?.(value, key) ?? value))
    const longLines = [older ?? noBytes, newer ?? noBytes]
    if (longLines.every(isLine) && longLines.some(({ length }) => length > shownBytesMax)) {
      return longLines.flatMap((value, at) =>
        value.length === 0 ? [] : lineStart('-+'[at], value),
      )
    }
    const lines = isObject(older) && isObject(newer) ? fieldLines(older, newer) : undefined
    const [olderText, newerText] = [textOf(older), textOf(newer)]
    const isText = olderText !== undefined && newerText !== undefined
    const found = lines ?? (isText ? textLines(olderText, newerText) : sizeLines(before, after))
    return found.map((line) => shortened(withoutControls(line)))
  }
}

const endsLine = (text: string): boolean => text.endsWith('\n')
const asLines = (text: string): string => (text === '' || endsLine(text) ? text : `${text}\n`)

const marked = (mark: string, text: string): string[] =>
  asLines(text)
    .split('\n')
    .slice(0, -1)
    .map((line) => `${mark}${line}`)

/** Undefined for bytes that are no text. What is not there is an empty one. */
function textOf(value: Value): string | undefined {
  if (value === undefined) return ''
  if (!(value instanceof Uint8Array)) return typeof value === 'string' ? value : jsonText(value)
  return isUtf8(value) && !value.includes(0) ? bufferOf(value).toString() : undefined
}

const noBytes = Buffer.alloc(0)

/** What is shown of a line is in as many bytes. */
const shownBytesMax = 64 * 1024

const isLine = (value: Value): value is Uint8Array =>
  value instanceof Uint8Array && !value.includes(0) && !value.includes(0x0a) && isUtf8(value)

/** Values may be a megabyte on one line: no string is made of all of that. */
function lineStart(mark: string | undefined, value: Uint8Array): string {
  const text = bufferOf(value.subarray(0, shownBytesMax)).toString()
  return shortened(withoutControls(`${mark}${text}`), 1 + textLength(value))
}

/** The length that this UTF-8 would have as a string. */
function textLength(value: Uint8Array): number {
  if (isAscii(value)) return value.length
  let length = 0
  for (const byte of value) if ((byte & 0xc0) !== 0x80) length += byte < 0xf0 ? 1 : 2
  return length
}

function sizeLines(before: Uint8Array | undefined, after: Uint8Array | undefined): string[] {
  const size = (value: Uint8Array): string => `${humanSize(value.length)} of binary data`
  return [
    ...(before === undefined ? [] : [`-${size(before)}`]),
    ...(after === undefined ? [] : [`+${size(after)}`]),
  ]
}

type Fields = Readonly<Record<string, Value>> | readonly Value[]

const isObject = (value: Value): value is Fields =>
  typeof value === 'object' && value !== null && !(value instanceof Uint8Array)

function fieldLines(before: Fields, after: Fields, path = ''): string[] {
  const names = new Set([...Object.keys(before), ...Object.keys(after)])
  return [...names].flatMap((name) => {
    const [older, newer] = [before, after].map((fields) => fieldOf(fields, name))
    const isIndex = isList(before) && isList(after)
    const place = isIndex ? `${path}[${name}]` : path === '' ? name : `${path}.${name}`
    if (isObject(older) && isObject(newer)) return fieldLines(older, newer, place)
    const [one, other] = [older, newer].map((value) => value !== undefined && jsonText(value))
    if (one === other) return []
    if (one === false) return `+ ${place}: ${other}`
    return other === false ? `- ${place}: ${one}` : `~ ${place}: ${one} -> ${other}`
  })
}

const fieldOf = (fields: Fields, name: string): Value =>
  Object.hasOwn(fields, name) ? (fields as Readonly<Record<string, Value>>)[name] : undefined
