// This module finds the parts of a comparison or a request that the parsers of `txn` would ignore
// or misread, as those of etcdctl do. A message never repeats the line, which may hold a secret.

import { stripTokens } from '../../framework/arguments/input-lines.js'
import { type CommandContext, UsageError } from '../../framework/command.js'
import type { FailureCode } from '../../framework/errors.js'

export interface LineReporter {
  /** Refuses the transaction, because a part of its input would be ignored. */
  ignored(problem: string): void
  /** Reports a likely mistake. */
  mistake(problem: string): void
}

/** `locate` names the line or the flag that is being read. */
export const createReporter = (
  ctx: Pick<CommandContext, 'isDropIn' | 'mistake'>,
  locate: () => string,
  code: FailureCode,
): LineReporter => ({
  ignored(problem) {
    if (!ctx.isDropIn) throw new UsageError(`${locate()}: ${problem}; nothing was sent`, code)
  },
  mistake(problem) {
    if (!ctx.isDropIn) ctx.mistake(`${locate()}: ${problem}`)
  },
})

/** Matches the quotes that word processors and chat programs substitute for ASCII quotes. */
const typographicQuotePattern = /[\u2018-\u201f\u00ab\u00bb\u2039\u203a]/u

const typographicQuotesProblem = 'typographic quotes are treated as text; use "'

const quotedTextPattern = /"(?:[^"\\]|\\.)*"|`[^`]*`/gsu

/** A comparison has two quoted texts: its key and its value. */
export function checkCompare(line: string, report: LineReporter): void {
  const [, value] = line.matchAll(quotedTextPattern)
  // The parser explains a request that stands among the comparisons.
  if (/^(put|get|del)\s/.test(line)) return
  if (value === undefined) {
    if (typographicQuotePattern.test(line)) report.mistake(typographicQuotesProblem)
  } else if (line.slice(value.index + value[0].length).trim() !== '')
    report.ignored('text follows the comparison; give each comparison its own line or --if')
}

/** `args` are the positional arguments of the request. */
export function checkOperation(line: string, args: readonly string[], report: LineReporter): void {
  if (/["']/.test(stripTokens(line))) report.ignored('a quote is not closed')
  const hasTypographicQuotes = typographicQuotePattern.test(line.replace(quotedTextPattern, ''))
  if (exceedsOneRequest(line, args)) {
    const advice = hasTypographicQuotes
      ? typographicQuotesProblem
      : 'quote a value that has spaces, and give each request its own line or flag'
    report.ignored(`the request has too many arguments; ${advice}`)
  }
  if (hasTypographicQuotes) report.mistake(typographicQuotesProblem)
}

/** `del a;del b` has only two arguments, but would delete the range from `a;del` to `b`. */
function exceedsOneRequest(line: string, args: readonly string[]): boolean {
  const [key = '', second, ...rest] = args
  if (rest.length > 0) return true
  const isUnquoted = line.split(/\s+/).includes(key)
  return second !== undefined && isUnquoted && /(;|&&)(put|get|del)$/.test(key)
}
