// A browser's text area turns every CRLF and CR into LF. This module puts the original line endings
// back into an edited text. It is pure and uses no Node APIs, because it runs in the browser.
import { compareLists } from '../../../output/changes/compare-lists.js'
import { mapPair } from '../../../output/changes/pair.js'

const lineEnding = /\r\n|\r|\n/g

export const normalizeLineEndings = (text: string): string => text.replace(lineEnding, '\n')

/**
 * Returns `edited` with the line endings of `original`. An unchanged or rewritten line keeps its
 * own ending, and a new line gets that of the line before it. A lone CR counts for that only in a
 * text without LF, because it is otherwise a character in a line, as in a progress bar.
 */
export function restoreLineEndings(edited: string, original: string): string {
  if (!original.includes('\r')) return edited
  const oldEndings = original.match(lineEnding) ?? []
  const lines = edited.split('\n')
  const oldIndexes = findOldIndexes(original.split(lineEnding), lines)
  const hasLineFeed = original.includes('\n')
  let newEnding = oldEndings.find((it) => it !== '\r') ?? '\r'
  let ending = newEnding
  const parts: string[] = []
  for (const [index, line] of lines.slice(0, -1).entries()) {
    const previous = ending
    ending = oldEndings[oldIndexes[index] ?? -1] ?? newEnding
    if (ending !== '\r' || !hasLineFeed) newEnding = ending
    // An LF directly after a CR would merge with it into one line ending.
    if (index > 0 && line === '' && previous === '\r' && ending === '\n') ending = '\r'
    parts.push(line, ending)
  }
  return parts.join('') + lines.at(-1)
}

/** Returns for each of `lines` the index of the old line that it equals or replaces, if any. */
function findOldIndexes(oldLines: string[], lines: string[]): (number | undefined)[] {
  // Equal lines are first matched from both ends, because a diff may match any two equal lines.
  const commonMax = Math.min(oldLines.length, lines.length)
  let head = 0
  while (head < commonMax && oldLines[head] === lines[head]) head++
  let tail = 0
  while (head + tail < commonMax && oldLines.at(-1 - tail) === lines.at(-1 - tail)) tail++
  const middles = mapPair([oldLines, lines], (all) => all.slice(head, all.length - tail))
  const indexes: (number | undefined)[] = []
  let oldIndex = 0
  for (const { from, to } of compareLists(middles)) {
    const oldEnd = head + to[0]
    while (indexes.length < head + from[1]) indexes.push(oldIndex++)
    while (indexes.length < head + to[1]) indexes.push(oldIndex < oldEnd ? oldIndex++ : undefined)
    oldIndex = oldEnd
  }
  while (indexes.length < lines.length) indexes.push(oldIndex++)
  return indexes
}
