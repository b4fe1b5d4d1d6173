// spans.ts: a line of the screen before it is painted: texts, some of them with a colour. Widths
// are those of a terminal, where a character may take two columns or none.
import type { Paint, TextStyle } from '../../output/colors.js'
import { textWidth, truncateText } from '../../output/text-width.js'
import { escapeInvisible } from '../model/format.js'

export type Span = string | readonly [ink: TextStyle, text: string]

export type StyledLine = readonly Span[]

/** On one line: nothing that users have stored may move the cursor. */
export const escapeToOneLine = (text: string): string =>
  escapeInvisible(text).replaceAll('\n', '\\n').replaceAll('\t', '  ')

const spanText = (span: Span): string => escapeToOneLine(typeof span === 'string' ? span : span[1])

export const lineWidth = (line: StyledLine): number =>
  line.reduce((width, span) => width + textWidth(spanText(span)), 0)

/** Painted, and cut off where it would be too wide. */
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

/** Values can be long, and only their beginning is looked at. */
export function truncateToWidth(text: string, columns: number): string {
  if (columns <= 0) return ''
  const truncated = truncateText(
    text.length > 4 * columns ? text.slice(0, 4 * columns) : text,
    columns,
  )
  // Beside the sign for more there may be no room for even one character.
  return textWidth(truncated) <= columns ? truncated : '…'
}

export function fitToWidth(text: string, columns: number): string {
  const truncated = truncateToWidth(escapeToOneLine(text), columns)
  return truncated + ' '.repeat(Math.max(0, columns - textWidth(truncated)))
}

/** The second text ends at the right edge, if both fit. */
export function alignLeftAndRight(
  left: StyledLine,
  right: StyledLine,
  columns: number,
): StyledLine {
  const freeColumns = columns - lineWidth(left) - lineWidth(right)
  return freeColumns < 1 ? left : [...left, ' '.repeat(freeColumns), ...right]
}
