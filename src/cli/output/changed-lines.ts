// changed-lines.ts: two texts as one list of lines, with a mark before those that only one of them
// has. Loaded for that alone, as it needs the library.
import { diffArrays } from 'diff'

interface MarkedLine {
  readonly mark: ' ' | '+' | '-'
  readonly text: string
}

/** The time to find the shortest list grows with the square of the changes. */
const editsMax = 2000

/** A comma at the end is no difference: in JSON it comes and goes with the line below. */
const comparator = (one: string, other: string): boolean =>
  one === other || one.replace(/,$/, '') === other.replace(/,$/, '')

export function changedLines(before: string, after: string): readonly MarkedLine[] {
  const [older, newer] = [linesOf(before), linesOf(after)]
  const parts = diffArrays(older, newer, { comparator, maxEditLength: editsMax })
  if (parts === undefined) return [...marked('-', older), ...marked('+', newer)]
  return parts.flatMap(({ added, removed, value }) =>
    marked(added === true ? '+' : removed === true ? '-' : ' ', value),
  )
}

const linesOf = (text: string): string[] => (text === '' ? [] : text.replace(/\n$/, '').split('\n'))

const marked = (mark: MarkedLine['mark'], lines: readonly string[]): MarkedLine[] =>
  lines.map((text) => ({ mark, text }))
