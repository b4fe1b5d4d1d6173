// This module finds the parts of a comparison or a request that the parsers of `txn` would ignore
// or misread, as those of etcdctl do. A message never repeats the line, which may hold a secret.

import { type CommandContext, UsageError } from '../../command.js'
import { stripTokens } from '../../command-line/arguments/input-lines.js'

export interface LineReporter {
  /** What holds one comparison or request: `line`, or a flag such as `--then`. */
  readonly unit: string
  /** Refuses the transaction, because a part of its input would be ignored. */
  ignored(problem: string): void
  /** Reports a likely mistake. */
  mistake(problem: string): void
}

/** The text comes from a flag, or from the line of standard input that was read last. */
export function createReporter(
  { isDropIn, mistake }: Pick<CommandContext, 'isDropIn' | 'mistake'>,
  origin: { flag: string } | { lineNumber: number },
): LineReporter {
  const isFlag = 'flag' in origin
  const locate = (): string => (isFlag ? `txn ${origin.flag}` : `txn, line ${origin.lineNumber}`)
  return {
    unit: isFlag ? origin.flag : 'line',
    ignored(problem) {
      const code = isFlag ? 'invalidArguments' : 'invalidInput'
      if (!isDropIn) throw new UsageError(`${locate()}: ${problem}; nothing was sent`, code)
    },
    mistake(problem) {
      if (!isDropIn) mistake(`${locate()}: ${problem}`)
    },
  }
}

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
    report.ignored(`text follows the comparison; give each comparison its own ${report.unit}`)
}

/** `args` are the positional arguments of the request. */
export function checkOperation(line: string, args: readonly string[], report: LineReporter): void {
  if (/["']/.test(stripTokens(line))) report.ignored('a quote is not closed')
  const hasTypographicQuotes = typographicQuotePattern.test(line.replace(quotedTextPattern, ''))
  if (exceedsOneRequest(line, args)) {
    const advice = hasTypographicQuotes
      ? typographicQuotesProblem
      : `quote a value that has spaces, and give each request its own ${report.unit}`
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
