// changed-lines.ts: two texts as one list of lines, with a mark before those that only one of them
// has. Loaded for that alone, as it needs the library.
import { diffArrays } from 'diff'

interface MarkedLine {
  readonly mark: ' ' | '+' | '-'
  readonly text: string
}

/** The time to find the shortest list grows with the square of the changes. */
const maxEdits = 2000

/** A comma at the end is no difference: in JSON it comes and goes with the line below. */
const comparator = (left: string, right: string): boolean =>
  left === right || left.replace(/,$/, '') === right.replace(/,$/, '')

export function diffLines(before: string, after: string): readonly MarkedLine[] {
  const [oldLines, newLines] = [splitLines(before), splitLines(after)]
  const changes = diffArrays(oldLines, newLines, { comparator, maxEditLength: maxEdits })
  if (changes === undefined) return [...markLines('-', oldLines), ...markLines('+', newLines)]
  return changes.flatMap(({ added, removed, value }) =>
    markLines(added === true ? '+' : removed === true ? '-' : ' ', value),
  )
}

const splitLines = (text: string): string[] =>
  text === '' ? [] : text.replace(/\n$/, '').split('\n')

const markLines = (mark: MarkedLine['mark'], lines: readonly string[]): MarkedLine[] =>
  lines.map((text) => ({ mark, text }))
