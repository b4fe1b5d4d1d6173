// This module merges two lists of lines into one, marking the added and removed lines.
import { compareLists } from './compare-lists.js'
import { escapeLookalikes } from './lookalikes.js'
import { mapPair, type Pair } from './pair.js'

export interface MarkedLine {
  readonly mark: ' ' | '+' | '-'
  readonly text: string
}

/**
 * Returns all lines of both lists, marked `-` if removed, `+` if added and with a space if
 * unchanged. Two lines count as unchanged if `normalize` makes them equal.
 */
export function markLines(
  lines: Pair<readonly string[]>,
  normalize = (line: string): string => line,
): MarkedLine[] {
  const [before, after] = lines
  const marked: MarkedLine[] = []
  const add = (mark: MarkedLine['mark'], texts: readonly string[]): void => {
    for (const text of texts) marked.push({ mark, text })
  }
  let next = 0
  for (const { from, to } of compareLists(mapPair(lines, (all) => all.map(normalize)))) {
    add(' ', after.slice(next, from[1]))
    add('-', before.slice(from[0], to[0]))
    add('+', after.slice(from[1], to[1]))
    next = to[1]
  }
  add(' ', after.slice(next))
  return marked
}

/** Escapes the removed and added lines that would look equal in the caller's `display`. */
export function withDistinctLines(
  lines: readonly MarkedLine[],
  display: (line: string) => string,
): MarkedLine[] {
  const sides = mapPair(['-', '+'], (side) =>
    lines.filter(({ mark }) => mark === side).map(({ text }) => text),
  )
  const escaped = escapeLookalikes(sides, display)
  return lines.map(({ mark, text }) => ({
    mark,
    text: (mark !== ' ' && escaped.get(text)) || text,
  }))
}
