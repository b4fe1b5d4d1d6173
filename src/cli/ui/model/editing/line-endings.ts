// A browser's text area turns every CRLF and CR into LF. This module puts the original line endings
// back into an edited text. It is pure and uses no Node APIs, because it runs in the browser.
import { compareLists } from '../../../output/changes/compare-lists.js'

const lineEnding = /\r\n|\r|\n/g

export const normalizeLineEndings = (text: string): string => text.replace(lineEnding, '\n')

/**
 * Returns `edited` with the line endings of `original`. An unchanged or rewritten line keeps its
 * own ending, and a new line gets that of the line before it.
 */
export function restoreLineEndings(edited: string, original: string): string {
  if (!original.includes('\r')) return edited
  const oldEndings = original.match(lineEnding) ?? []
  const lines = edited.split('\n')
  const oldIndexes = findOldIndexes(original.split(lineEnding), lines)
  let ending = oldEndings[0] ?? '\n'
  const parts: string[] = []
  for (const [index, line] of lines.slice(0, -1).entries()) {
    const previous = ending
    ending = oldEndings[oldIndexes[index] ?? -1] ?? previous
    // An LF directly after a CR would merge with it into one line ending.
    if (index > 0 && line === '' && previous === '\r' && ending === '\n') ending = '\r'
    parts.push(line, ending)
  }
  return parts.join('') + lines.at(-1)
}

/** Returns for each of `lines` the index of the old line that it equals or replaces, if any. */
function findOldIndexes(oldLines: string[], lines: string[]): (number | undefined)[] {
  const indexes: (number | undefined)[] = []
  let oldIndex = 0
  for (const { from, to } of compareLists([oldLines, lines])) {
    while (indexes.length < from[1]) indexes.push(oldIndex++)
    while (indexes.length < to[1]) indexes.push(oldIndex < to[0] ? oldIndex++ : undefined)
    oldIndex = to[0]
  }
  while (indexes.length < lines.length) indexes.push(oldIndex++)
  return indexes
}
