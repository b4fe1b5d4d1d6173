// A browser's text area turns every CRLF and CR into LF. This module puts the original line endings
// back into an edited text. It is pure and uses no Node APIs, because it runs in the browser.

const lineEnding = /\r\n|\r|\n/g

export const normalizeLineEndings = (text: string): string => text.replace(lineEnding, '\n')

/**
 * Returns `edited` with the line endings of `original`. A line that was not changed keeps its own
 * ending, and a new line gets that of the line before it.
 */
export function restoreLineEndings(edited: string, original: string): string {
  if (!original.includes('\r')) return edited
  const oldLines = original.split(lineEnding)
  const endings = original.match(lineEnding) ?? []
  const lines = edited.split(lineEnding)
  const oldIndexes = new Map(oldLines.map((line, index) => [line, index]))
  const shift = oldLines.length - lines.length
  let ending = endings[0]
  return lines
    .map((line, index) => {
      if (index === lines.length - 1) return line
      const oldIndex =
        shift === 0
          ? index
          : ([index, index + shift].find((at) => oldLines[at] === line) ?? oldIndexes.get(line))
      ending = endings[oldIndex ?? -1] ?? ending
      return line + ending
    })
    .join('')
}
