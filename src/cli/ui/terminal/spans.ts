// This module represents a line of the terminal UI as spans of text with optional styles, and
// measures, truncates and renders such lines. Widths are in terminal columns, of which a character
// can take zero, one or two.

import { shortenKeys } from '../../output/tables/fitting.js'
import type { Paint, Span } from '../../output/text/colors.js'
import { textWidth, truncateText, wrapAtSpaces } from '../../output/text/text-width.js'
import { escapeInvisible } from '../model/format.js'

export type StyledLine = readonly Span[]

/** Escapes line breaks and control characters, so that stored data cannot move the cursor. */
export const escapeToOneLine = (text: string): string =>
  escapeInvisible(text).replaceAll('\n', '\\n').replaceAll('\t', '  ')

const spanText = (span: Span): string => escapeToOneLine(typeof span === 'string' ? span : span[1])

export const lineWidth = (line: StyledLine): number =>
  line.reduce((width, span) => width + textWidth(spanText(span)), 0)

/** Renders a line with its styles, truncated to `columns`. */
export function renderLine(line: StyledLine, columns: number, paint: Paint): string {
  let freeColumns = columns
  let text = ''
  for (const span of line) {
    if (freeColumns <= 0) break
    const visibleText = truncateToWidth(spanText(span), freeColumns)
    text += typeof span === 'string' ? visibleText : paint(span[0], visibleText)
    freeColumns -= textWidth(visibleText)
  }
  return text
}

/** Truncates `text` to `columns`. Values can be long, so only the start is measured. */
export function truncateToWidth(text: string, columns: number): string {
  if (columns <= 0) return ''
  const truncated = truncateText(
    text.length > 4 * columns ? text.slice(0, 4 * columns) : text,
    columns,
  )
  // If not even one character fits next to the ellipsis, return only the ellipsis.
  return textWidth(truncated) <= columns ? truncated : '…'
}

/** Escapes `text`, and truncates or pads it to exactly `columns`. */
export function fitToWidth(text: string, columns: number): string {
  const truncated = truncateToWidth(escapeToOneLine(text), columns)
  return truncated + ' '.repeat(Math.max(0, columns - textWidth(truncated)))
}

/** Escapes the keys of a list, and shortens or pads each to exactly `columns`. */
export const fitKeys = (keys: readonly string[], columns: number): string[] =>
  shortenKeys(keys.map(escapeToOneLine), columns).map((key) => fitToWidth(key, columns))

/** Returns the width of the widest of `texts` once they are escaped. */
export const widestText = (texts: readonly string[]): number =>
  Math.max(0, ...texts.map((text) => lineWidth([text])))

/** Escapes text and wraps it between words. */
export const wrapWords = (text: string, width: number): string[] =>
  text === '' ? [] : wrapAtSpaces(escapeToOneLine(text), width)

/**
 * Joins two parts so that `right` ends at the right edge. `right` is omitted if there is not enough
 * space for both.
 */
export function alignLeftAndRight(
  left: StyledLine,
  right: StyledLine,
  columns: number,
): StyledLine {
  const freeColumns = columns - lineWidth(left) - lineWidth(right)
  return freeColumns < 1 ? left : [...left, ' '.repeat(freeColumns), ...right]
}
