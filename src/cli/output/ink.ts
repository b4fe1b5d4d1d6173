// ink.ts: colours with a meaning, for a person at a terminal. They can be read on light and on
// dark, and are never the only sign: a mark or a word says the same.

/** The chalk style of each meaning. */
const styles = {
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

export type Ink = keyof typeof styles

/** The text in that colour, or as it is where there are none. */
export type Paint = (ink: Ink, text: string) => string

export const noPaint: Paint = (_ink, text) => text

/** Loads chalk only for colour. The caller has decided, so chalk's own detection is not used. */
export async function loadPaint(isColored: boolean): Promise<Paint> {
  if (!isColored) return noPaint
  const chalk = new (await import('chalk')).Chalk({ level: 1 })
  return (ink, text) => chalk[styles[ink]](text)
}

/** A line of a difference, by what it begins with. */
export function paintedLine(paint: Paint, line: string): string {
  const ink = { '+': 'good', '-': 'bad', '~': 'changed' }[line[0] ?? ''] as Ink | undefined
  return ink === undefined ? line : paint(ink, line)
}
