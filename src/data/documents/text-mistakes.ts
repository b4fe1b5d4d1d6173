// This module finds the likely mistakes that tools, not authors, leave in a file of any format.
import { WrittenProblem } from './document.js'

/** Matches the file that git checks out instead of the real one if Git LFS is not set up. */
export const lfsPointerPattern =
  /^version https:\/\/git-lfs\.github\.com\/spec\/v\d+\r?\n(oid|ext-)/

export const lfsPointerMessage = 'a Git LFS pointer instead of its content; run `git lfs pull`'

/** Returns whether `line` opens or closes a block of code, from which the text was pasted. */
export const isCodeFence = (line: string): boolean => /^\s*(```|~~~\w*\s*$)/.test(line)

export const codeFenceMessage = 'remove the Markdown code fence (``` or ~~~)'

/** Returns the first comment that has a CR and further text, which it hides from the parser. */
export function findHiddenText(text: string): WrittenProblem | undefined {
  const index = text.split('\n').findIndex(hasTextHiddenByComment)
  const problem =
    'a comment has a CR without LF, which hides the text after it; end lines with LF or CRLF'
  return index < 0 ? undefined : new WrittenProblem(index + 1, problem)
}

/** `isCrLineEnd` says whether the format ends a line at a CR that no LF follows. */
export function findTextMistakes(
  text: string,
  { isCrLineEnd }: { isCrLineEnd: boolean },
): WrittenProblem[] {
  if (lfsPointerPattern.test(text))
    return [new WrittenProblem(1, `the file is ${lfsPointerMessage}`)]
  if (!/\ufeff|\r[^\r\n]/.test(text)) return []
  const markIndex = text.split('\n').findIndex((line) => line.startsWith('\ufeff'))
  const problem = 'the line starts with a byte-order mark, as if files had been joined; remove it'
  return [
    markIndex < 0 ? undefined : new WrittenProblem(markIndex + 1, problem),
    isCrLineEnd ? undefined : findHiddenText(text),
  ].filter((mistake) => mistake !== undefined)
}

function hasTextHiddenByComment(line: string): boolean {
  const start = line.search(/(^|\s)#/)
  return start >= 0 && /\r[ \t]*[^\s#]/.test(line.slice(start))
}
