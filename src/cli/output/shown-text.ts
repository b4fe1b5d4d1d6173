// shown-text.ts: keys, values and other people's text in front of a person. Nothing in it can move
// the cursor, break a line or change the order in which characters are read.

import { bufferOf, isPrintable, quoted } from '../../protocol/etcd/quote.js'
import type { Show } from './column.js'

/**
 * A key or value as it is when it is printable text, else quoted as Go quotes it. A text that
 * could be mistaken for a quoted one, or that the trimming of cells would change, is quoted too.
 */
export function shownText(bytes: Uint8Array): string {
  if (!isPrintable(bytes)) return quoted(bytes)
  const text = bufferOf(bytes).toString()
  return text === text.trim() && !text.startsWith('"') ? text : quoted(bytes)
}

/** How tables show the parts of a cell. */
export const newTableShow = ({ hex }: { hex: boolean }): Show => ({
  bytes: hex ? hexText : shownText,
  text: withoutControls,
})

/** Each byte as `\xHH`, as --hex has it. */
export const hexText = (bytes: Uint8Array): string =>
  bufferOf(bytes).toString('hex').replace(/../g, '\\x$&')

// Controls but for the line feed; marks that turn the direction of text; separators of lines.
const control =
  // biome-ignore lint/suspicious/noControlCharactersInRegex: control characters are what is sought.
  /[\0-\x09\x0b-\x1f\x7f-\x9f\u061c\u200e\u200f\u2028-\u202e\u2066-\u2069]/

export const hasControls = (text: string): boolean => control.test(text)

/** A text of several lines in which every other control character is an escape: `\x1b`. */
export const withoutControls = (text: string): string =>
  text.replace(new RegExp(control, 'g'), (one) => quoted(one).slice(1, -1))

/** The beginning of a value on one line. Only so much of it is looked at. */
export function shownStart(value: Uint8Array, bytesMax: number): string {
  let end = bytesMax
  // Not in the middle of a character.
  while (end > bytesMax - 4 && ((value[end] ?? 0) & 0xc0) === 0x80) end--
  return value.length > end ? `${shownText(value.subarray(0, end))}…` : shownText(value)
}

/** More than any terminal shows of a cell. */
const cellCharactersMax = 10_000

/** The beginning of a text that is too long for a cell, and how long it is. */
export function shortened(text: string, length = text.length): string {
  if (length <= cellCharactersMax) return text
  const start = text.slice(0, cellCharactersMax).replace(/[\ud800-\udbff]$/, '')
  return `${start}… (${length} characters)`
}
