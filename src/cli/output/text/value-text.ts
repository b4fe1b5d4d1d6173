// This module displays stored values on one line. Keys have the stricter `displayText()`, because
// two keys must not look equal, whereas a no-break space in a value is ordinary text.
import { isUtf8 } from 'node:buffer'
import { invisibleCharacter } from '../../../data/values/invisible.js'
import { startsLikeJson } from '../../../data/values/json-syntax.js'
import { bufferView, quoteGoString } from '../../../protocol/etcd/quote.js'
import { TextScanner } from './text-scanner.js'

const invisiblePattern = new RegExp(`[\\t\\n]|${invisibleCharacter}`, 'g')

/** Replaces tabs, line feeds and invisible characters with escape sequences such as `\n`. */
export const escapeLine = (text: string): string =>
  text.replace(invisiblePattern, (character) => quoteGoString(character).slice(1, -1))

/**
 * Returns a value unchanged if it is one line of visible text, and otherwise quoted as in Go. Text
 * that starts with a quote is also quoted, and so is text with leading or trailing white space,
 * which a table would trim.
 */
export const displayValue = (value: Uint8Array): string =>
  isUtf8(value) ? displayValueText(bufferView(value).toString()) : quoteGoString(value)

/** Like `displayValue`, but JSON loses the final newline that `echo` and editors add. */
export function displayCellValue(value: Uint8Array): string {
  if (!isUtf8(value)) return quoteGoString(value)
  const text = bufferView(value).toString()
  const isJsonLine = text.endsWith('\n') && !text.startsWith('"') && startsLikeJson(text)
  return displayValueText(isJsonLine ? text.replace(/\r?\n$/, '') : text)
}

function displayValueText(text: string): string {
  // Most values have only Latin letters, for which the first test is much faster than the second.
  const isVisible = !/[^ -~\xc0-\u024f]/.test(text) || text.search(invisiblePattern) < 0
  const isPlain = isVisible && text === text.trim() && !text.startsWith('"')
  return isPlain ? text : `"${escapeLine(text.replace(/["\\]/g, '\\$&'))}"`
}

const space = 0x20
const quote = 0x22

/** Returns whether a key or value is quoted because of its first or last byte. */
export const hasQuotedEdge = (bytes: Uint8Array): boolean =>
  bytes[0] === quote || bytes[0] === space || bytes[bytes.length - 1] === space

const scanner = new TextScanner({ isPlain: (it) => displayValueText(it) === it })

/** If this returns true, `displayValue()` would leave the value unchanged. */
export const isPlainValue = (value: Uint8Array): boolean =>
  !hasQuotedEdge(value) && scanner.isPlain(value)

/** Returns the start of a value on one line. Only the first `maxBytes` bytes are examined. */
export function previewValue(value: Uint8Array, maxBytes: number): string {
  const end = characterStart(value, maxBytes)
  return value.length > end ? `${displayValue(value.subarray(0, end))}…` : displayValue(value)
}

/** Moves `offset` back to the start of the UTF-8 character that it is in. */
export function characterStart(bytes: Uint8Array, offset: number): number {
  let start = offset
  while (start > Math.max(0, offset - 3) && ((bytes[start] ?? 0) & 0xc0) === 0x80) start--
  return start
}
