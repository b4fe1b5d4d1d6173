// This module recognizes the markers that git leaves in a file with an unresolved merge conflict.
// A parser would report them as an unrelated syntax error, or read both versions as data.
import { WrittenProblem } from './document.js'

export const conflictMessage = 'the file has merge conflict markers; resolve the conflict'

/** Returns whether a line that is known to be invalid is any of the markers. */
export const isConflictMarker = (line: string): boolean =>
  /^(<{7,}|\|{7,}|={7,}|>{7,})(\s|$)/.test(line)

/**
 * Returns the error for the first line that opens or closes a conflict, if there is one. `=======`
 * alone is not enough, because it also underlines headings in values of several lines.
 */
export function findConflictMarker(text: string): WrittenProblem | undefined {
  const offset = text.search(/^(<{7}|>{7})( |$)/m)
  if (offset < 0) return undefined
  return new WrittenProblem(text.slice(0, offset).split('\n').length, conflictMessage)
}
