// shown-text.ts: keys, values and other people's text in front of a person. Nothing in it can move
// the cursor, break a line or change the order in which characters are read.

import { bufferView, isPrintable, quoteGoString } from '../../protocol/etcd/quote.js'
import type { CellRenderer } from './column.js'

/**
 * A key or value as it is when it is printable text, else quoted as Go quotes it. A text that
 * could be mistaken for a quoted one, or that the trimming of cells would change, is quoted too.
 */
export function displayText(bytes: Uint8Array): string {
  if (!isPrintable(bytes)) return quoteGoString(bytes)
  const text = bufferView(bytes).toString()
  return text === text.trim() && !text.startsWith('"') ? text : quoteGoString(bytes)
}

/** How tables show the parts of a cell. */
export const newTableCellRenderer = ({ hex }: { hex: boolean }): CellRenderer => ({
  bytes: hex ? hexText : displayText,
  text: escapeControls,
})

/** Each byte as `\xHH`, as --hex has it. */
export const hexText = (bytes: Uint8Array): string =>
  bufferView(bytes).toString('hex').replace(/../g, '\\x$&')

// Controls but for the line feed; marks that turn the direction of text; separators of lines.
const controlPattern =
  // biome-ignore lint/suspicious/noControlCharactersInRegex: control characters are what is sought.
  /[\0-\x09\x0b-\x1f\x7f-\x9f\u061c\u200e\u200f\u2028-\u202e\u2066-\u2069]/

export const hasControls = (text: string): boolean => controlPattern.test(text)

/** A text of several lines in which every other control character is an escape: `\x1b`. */
export const escapeControls = (text: string): string =>
  text.replace(new RegExp(controlPattern, 'g'), (character) =>
    quoteGoString(character).slice(1, -1),
  )

/** The beginning of a value on one line. Only so much of it is looked at. */
export function previewText(value: Uint8Array, maxBytes: number): string {
  let end = maxBytes
  // Not in the middle of a character.
  while (end > maxBytes - 4 && ((value[end] ?? 0) & 0xc0) === 0x80) end--
  return value.length > end ? `${displayText(value.subarray(0, end))}…` : displayText(value)
}

/** More than any terminal shows of a cell. */
const maxCellLength = 10_000

/** The beginning of a text that is too long for a cell, and how long it is. */
export function truncateCell(text: string, length = text.length): string {
  if (length <= maxCellLength) return text
  const start = text.slice(0, maxCellLength).replace(/[\ud800-\udbff]$/, '')
  return `${start}… (${length} characters)`
}
