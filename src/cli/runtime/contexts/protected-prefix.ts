// This module recognizes a protected prefix that is empty, or was written as a pattern or a list,
// such as `/registry/*`. The guard takes a prefix literally, so it would protect the wrong keys.

import { readAsPattern } from '../../../data/access/pattern-syntax.js'
import { goQuote } from '../../command-line/arguments/argument.js'

/** `/app*` also means `/app-prod`, so no directory stands for it. */
const partialNamePattern = /(?<!\/\.?|\*)\*/

/** Says what is wrong with `prefix` and what to write instead, or returns undefined. */
export function describeBadPrefix(prefix: string): string | undefined {
  if (prefix === '') return 'a protected prefix is empty; name a key or a directory, such as /app/'
  const misread = readAsPattern(prefix)
  if (misread === undefined) return undefined
  const problem = `${goQuote(prefix)} would protect only that literal text (${misread.problem})`
  if (partialNamePattern.test(prefix))
    return `${problem}; name each key or directory, because only whole path segments are protected`
  const { meant } = misread
  if (meant.length === 0 || meant.includes(''))
    return `${problem}; write each prefix as plain text, such as /app/`
  return `${problem}; protect ${meant.map((it) => goQuote(it)).join(' and ')} instead`
}
