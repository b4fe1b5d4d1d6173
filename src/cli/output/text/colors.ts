// This module defines the semantic text styles for terminal output. They are readable on both light
// and dark backgrounds. Color is never the only indicator: a symbol or the text itself always
// carries the same information.
//
// Commands describe styled text as spans, and only the code that writes them has a `Paint`. No
// string with color sequences can therefore reach a function that escapes its input.

/** The chalk style for each semantic style. */
const chalkStyles = {
  /** Something that was added or is healthy. */
  good: 'green',
  /** Something that was removed or is unhealthy. */
  bad: 'red',
  changed: 'cyan',
  /** A heading, or an item that can be opened, such as a directory. */
  heading: 'bold',
  /** Repeated or secondary text. */
  faint: 'dim',
  /** The item under the cursor. */
  chosen: 'inverse',
  /** Data that does not reflect the current state. */
  past: 'yellow',
} as const

/** The name of a semantic style. */
export type TextStyle = keyof typeof chalkStyles

/** Text with an optional style. The text is still unescaped and has no color sequences. */
export type Span = string | readonly [style: TextStyle, text: string]

export type StyledText = readonly Span[]

/** Returns the text in the given style, or unchanged if color is disabled. */
export type Paint = (style: TextStyle, text: string) => string

export const noPaint: Paint = (_style, text) => text

/**
 * Returns a `Paint` function, loading chalk only if color is enabled. The caller makes that
 * decision, so chalk's own detection is not used.
 */
export async function loadPaint(isColored: boolean): Promise<Paint> {
  if (!isColored) return noPaint
  const chalk = new (await import('chalk')).Chalk({ level: 1 })
  return (style, text) => chalk[chalkStyles[style]](text)
}

/**
 * Converts spans to the text to write. Each span is escaped and then painted, so the colors are
 * never escaped.
 */
export const renderSpans = (
  spans: StyledText,
  paint: Paint,
  escapeText = (text: string): string => text,
): string =>
  spans
    .map((span) =>
      typeof span === 'string' ? escapeText(span) : paint(span[0], escapeText(span[1])),
    )
    .join('')

/** Styles a line of a diff according to its first character. */
export function diffLineSpan(line: string): Span {
  const style = { '+': 'good', '-': 'bad', '~': 'changed' }[line[0] ?? ''] as TextStyle | undefined
  return style === undefined ? line : [style, line]
}
