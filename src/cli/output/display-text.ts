// This module makes keys, values and other untrusted text safe to display. The result cannot move
// the cursor, break a line unexpectedly or change the direction of the text.

import { bufferView, displayText, quoteGoString } from '../../protocol/etcd/quote.js'
import type { CellRenderer } from './column.js'

export { displayText }

/** Returns the `CellRenderer` for tables. */
export const createTableCellRenderer = ({ hex }: { hex: boolean }): CellRenderer => ({
  bytes: hex ? hexText : displayText,
  text: escapeControlCharacters,
})

/** Formats each byte as `\xHH`, as --hex requires. */
export const hexText = (bytes: Uint8Array): string =>
  bufferView(bytes).toString('hex').replace(/../g, '\\x$&')

// Matches bidirectional formatting characters, line and paragraph separators, and all control
// characters except line feed.
const controlPattern =
  // biome-ignore lint/suspicious/noControlCharactersInRegex: this must match control characters.
  /[\0-\x09\x0b-\x1f\x7f-\x9f\u061c\u200e\u200f\u2028-\u202e\u2066-\u2069]/

export const hasControlCharacters = (text: string): boolean => controlPattern.test(text)

/** Replaces every control character other than line feed with an escape sequence such as `\x1b`. */
export const escapeControlCharacters = (text: string): string =>
  text.replace(new RegExp(controlPattern, 'g'), (character) =>
    quoteGoString(character).slice(1, -1),
  )

const terminalControlPattern = new RegExp(`(?!\\t|\\r\\n)${controlPattern.source}`, 'g')

/** Like `escapeControlCharacters`, but keeps tabs and Windows line ends, which are only layout. */
export const escapeForTerminal = (text: string): string =>
  text.replace(terminalControlPattern, escapeControlCharacters)

/** Returns the start of a value on one line. Only the first `maxBytes` bytes are examined. */
export function previewText(value: Uint8Array, maxBytes: number): string {
  let end = maxBytes
  // Do not cut in the middle of a UTF-8 character.
  while (end > maxBytes - 4 && ((value[end] ?? 0) & 0xc0) === 0x80) end--
  return value.length > end ? `${displayText(value.subarray(0, end))}…` : displayText(value)
}

/** The limit on the length of a cell, which is more than any terminal shows. */
const maxCellLength = 10_000

/**
 * Truncates text that is too long for a cell, and appends its full length. Pass `length` if `text`
 * is only the start of the full text.
 */
export function truncateCell(text: string, length = text.length): string {
  if (length <= maxCellLength) return text
  const start = text.slice(0, maxCellLength).replace(/[\ud800-\udbff]$/, '')
  return `${start}… (${length} characters)`
}
