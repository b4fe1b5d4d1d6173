// This module recognizes the markers that git leaves in a file with an unresolved merge conflict.
// A parser would report them as an unrelated syntax error, or read both versions as data.
import { WrittenProblem } from './document.js'

export const conflictMessage = 'the file has merge conflict markers; resolve the conflict'

/** Returns whether a line that is known to be invalid is any of the markers. */
export const isConflictMarker = (line: string): boolean =>
  /^(<{7,}|\|{7,}|={7,}|>{7,})(\s|$)/.test(line)

/**
 * Rejects text in which a line opens or closes a conflict. `=======` alone is not enough, because
 * it also underlines headings in values of several lines.
 * @throws WrittenProblem
 */
export function checkNoConflictMarkers(text: string): void {
  const offset = text.search(/(?<=^|\n)(<{7}|>{7})( |\r?\n|$)/)
  if (offset < 0) return
  throw new WrittenProblem(text.slice(0, offset).split('\n').length, conflictMessage)
}
