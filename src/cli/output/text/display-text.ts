// This module makes keys, values and other untrusted text safe to display. The result cannot move
// the cursor, break a line unexpectedly or change the direction of the text.

import { bufferView, displayText, quoteGoString } from '../../../protocol/etcd/quote.js'

export { displayText }

/** Formats each byte as `\xHH`, as --hex requires. */
export const hexText = (bytes: Uint8Array): string =>
  bufferView(bytes).toString('hex').replace(/../g, '\\x$&')

// Matches bidirectional formatting characters, line and paragraph separators, and all control
// characters except line feed.
const controlPattern =
  // biome-ignore lint/suspicious/noControlCharactersInRegex: this must match control characters.
  /[\0-\x09\x0b-\x1f\x7f-\x9f\u061c\u200e\u200f\u2028-\u202e\u2066-\u2069]/

export const hasControlCharacters = (text: string): boolean => controlPattern.test(text)

const allControlsPattern = new RegExp(controlPattern, 'g')

/** Replaces every control character other than line feed with an escape sequence such as `\x1b`. */
export const escapeControlCharacters = (text: string): string =>
  text.replace(allControlsPattern, (character) => quoteGoString(character).slice(1, -1))

const terminalControlPattern = new RegExp(`(?!\\t|\\r\\n)${controlPattern.source}`, 'g')

/** Like `escapeControlCharacters`, but keeps tabs and Windows line ends, which are only layout. */
export const escapeForTerminal = (text: string): string =>
  text.replace(terminalControlPattern, escapeControlCharacters)

/** The limit on the length of a cell, which is more than any terminal shows. */
export const maxCellLength = 10_000

/**
 * Truncates text that is too long for a cell, and appends its full length. Pass `length` if `text`
 * is only the start of the full text.
 */
export function truncateCell(text: string, length = text.length): string {
  if (length <= maxCellLength) return text
  const start = text.slice(0, maxCellLength).replace(/[\ud800-\udbff]$/, '')
  return `${start}… (${length} characters)`
}
