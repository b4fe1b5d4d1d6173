// This module merges two texts into one list of lines, marking the added and removed ones. It is a
// separate module so that the diff library is loaded only when it is needed.
import { diffArrays } from 'diff'

interface MarkedLine {
  readonly mark: ' ' | '+' | '-'
  readonly text: string
}

/**
 * The limit on the edit distance, because finding the shortest diff takes time quadratic in the
 * number of changes. Beyond it, all old lines are shown as removed and all new lines as added.
 */
const maxEdits = 2000

/**
 * Returns whether two lines are equal. It ignores a trailing comma, which in JSON depends only on
 * whether another line follows.
 */
const comparator = (left: string, right: string): boolean =>
  left === right || left.replace(/,$/, '') === right.replace(/,$/, '')

/**
 * Returns all lines of both texts, marked `-` if removed, `+` if added and with a space if
 * unchanged.
 */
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
