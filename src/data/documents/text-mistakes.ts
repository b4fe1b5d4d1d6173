// This module finds the likely mistakes that tools, not authors, leave in a file of any format.
import { WrittenProblem } from './document.js'

/** Matches the file that git checks out instead of the real one if Git LFS is not set up. */
export const lfsPointerPattern =
  /^version https:\/\/git-lfs\.github\.com\/spec\/v\d+\r?\n(oid|ext-)/

export const lfsPointerMessage = 'a Git LFS pointer instead of its content; run `git lfs pull`'

/** `isCrLineEnd` says whether the format ends a line at a CR that no LF follows. */
export function findTextMistakes(
  text: string,
  { isCrLineEnd }: { isCrLineEnd: boolean },
): WrittenProblem[] {
  if (lfsPointerPattern.test(text))
    return [new WrittenProblem(1, `the file is ${lfsPointerMessage}`)]
  if (!/\ufeff|\r[^\r\n]/.test(text)) return []
  const mistakes: WrittenProblem[] = []
  const lines = text.split('\n')
  const reportFirst = (isMistake: (line: string) => boolean, problem: string): void => {
    const index = lines.findIndex(isMistake)
    if (index >= 0) mistakes.push(new WrittenProblem(index + 1, problem))
  }
  reportFirst(
    (line) => line.startsWith('\ufeff'),
    'the line starts with a byte-order mark, as if files had been joined; remove it',
  )
  if (!isCrLineEnd)
    reportFirst(
      hasTextHiddenByComment,
      'a comment has a CR without LF, which hides the text after it; end lines with LF or CRLF',
    )
  return mistakes
}

function hasTextHiddenByComment(line: string): boolean {
  const start = line.search(/(^|\s)#/)
  return start >= 0 && /\r[ \t]*[^\s#]/.test(line.slice(start))
}
