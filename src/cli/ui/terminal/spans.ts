// spans.ts: a line of the screen before it is painted: texts, some of them with a colour. Widths
// are those of a terminal, where a character may take two columns or none.
import type { Ink, Paint } from '../../output/ink.js'
import { cutTo, textWidth } from '../../output/text-width.js'
import { visible } from '../model/shown.js'

export type Span = string | readonly [ink: Ink, text: string]

export type Spans = readonly Span[]

/** On one line: nothing that users have stored may move the cursor. */
export const oneLine = (text: string): string =>
  visible(text).replaceAll('\n', '\\n').replaceAll('\t', '  ')

const textOf = (span: Span): string => oneLine(typeof span === 'string' ? span : span[1])

export const widthOf = (line: Spans): number =>
  line.reduce((width, span) => width + textWidth(textOf(span)), 0)

/** Painted, and cut off where it would be too wide. */
export function painted(line: Spans, columns: number, paint: Paint): string {
  let room = columns
  let text = ''
  for (const span of line) {
    if (room <= 0) break
    const shown = shortTo(textOf(span), room)
    text += typeof span === 'string' ? shown : paint(span[0], shown)
    room -= textWidth(shown)
  }
  return text
}

/** Values can be long, and only their beginning is looked at. */
export function shortTo(text: string, columns: number): string {
  if (columns <= 0) return ''
  const short = cutTo(text.length > 4 * columns ? text.slice(0, 4 * columns) : text, columns)
  // Beside the sign for more there may be no room for even one character.
  return textWidth(short) <= columns ? short : '…'
}

export function padded(text: string, columns: number): string {
  const short = shortTo(oneLine(text), columns)
  return short + ' '.repeat(Math.max(0, columns - textWidth(short)))
}

/** The second text ends at the right edge, if both fit. */
export function spread(left: Spans, right: Spans, columns: number): Spans {
  const room = columns - widthOf(left) - widthOf(right)
  return room < 1 ? left : [...left, ' '.repeat(room), ...right]
}
