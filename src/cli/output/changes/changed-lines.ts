// This module merges two texts into one list of lines, marking the added and removed ones.
import { compareLines } from './changed-parts.js'
import { mapPair, type Pair } from './first-difference.js'

interface MarkedLine {
  readonly mark: ' ' | '+' | '-'
  readonly text: string
}

/** In JSON, a trailing comma depends only on whether another line follows. */
const isSameJsonLine = (left: string, right: string): boolean =>
  left === right || left.replace(/,$/, '') === right.replace(/,$/, '')

/**
 * Returns all lines of both texts, marked `-` if removed, `+` if added and with a space if
 * unchanged.
 */
export function diffLines(texts: Pair<string>, { isJson }: { isJson: boolean }): MarkedLine[] {
  const runs = compareLines(mapPair(texts, splitLines), isJson ? isSameJsonLine : undefined)
  return runs.flatMap((run) =>
    run.common
      ? markLines(' ', run.common)
      : [...markLines('-', run.removed), ...markLines('+', run.added)],
  )
}

const splitLines = (text: string): string[] =>
  text === '' ? [] : text.replace(/\n$/, '').split('\n')

const markLines = (mark: MarkedLine['mark'], lines: readonly string[]): MarkedLine[] =>
  lines.map((text) => ({ mark, text }))
