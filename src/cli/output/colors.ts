// ink.ts: colours with a meaning, for a person at a terminal. They can be read on light and on
// dark, and are never the only sign: a mark or a word says the same.

/** The chalk style of each meaning. */
const chalkStyles = {
  /** New, or well. */
  good: 'green',
  /** Gone, or not well. */
  bad: 'red',
  changed: 'cyan',
  /** There is more behind it. */
  door: 'bold',
  /** What is repeated, or only helps. */
  faint: 'dim',
  /** Under the cursor. */
  chosen: 'inverse',
  /** Not as it is now. */
  past: 'yellow',
} as const

export type TextStyle = keyof typeof chalkStyles

/** The text in that colour, or as it is where there are none. */
export type Paint = (style: TextStyle, text: string) => string

export const noPaint: Paint = (_style, text) => text

/** Loads chalk only for colour. The caller has decided, so chalk's own detection is not used. */
export async function loadPaint(isColored: boolean): Promise<Paint> {
  if (!isColored) return noPaint
  const chalk = new (await import('chalk')).Chalk({ level: 1 })
  return (style, text) => chalk[chalkStyles[style]](text)
}

/** A line of a difference, by what it begins with. */
export function paintDiffLine(paint: Paint, line: string): string {
  const style = { '+': 'good', '-': 'bad', '~': 'changed' }[line[0] ?? ''] as TextStyle | undefined
  return style === undefined ? line : paint(style, line)
}
