// This module compiles the glob patterns and regular expressions that users type. `compileGlob` and
// `compileRegex` throw SyntaxError for an invalid pattern.
//
// Patterns with repetitions are matched by `compileLinearPattern`, which does not backtrack, so
// that a search finishes in reasonable time. Those that it cannot handle (with lookaround or
// backreferences, or very large ones) need the JavaScript engine, so the length of the text is
// limited for them.
import { compileLinearPattern } from './linear-pattern.js'
import { SourceError } from './source.js'

export interface Pattern {
  /**
   * Returns whether `text` matches. Throws SourceError if the text is too long for this pattern.
   */
  test(text: string): boolean
}

/**
 * Compiles a glob: `*` matches any characters, `?` one character, `[a-z]` and `[!a-z]` one
 * character in or not in a set, and `\` escapes the next character.
 */
export function compileGlob(glob: string): Pattern {
  const source = glob.replace(
    /\\(.)|\[([!^]?)(\]?[^\]]*)\]|([*?])|(.)/gsu,
    (
      _whole,
      escaped?: string,
      negation?: string,
      set?: string,
      wildcard?: string,
      literal?: string,
    ) => {
      if (set !== undefined) return `[${negation ? '^' : ''}${set.replace(/[\\\][]/g, '\\$&')}]`
      if (wildcard !== undefined) return wildcard === '*' ? '.*' : '.'
      return (escaped ?? literal ?? '').replace(/[\\^$.*+?()[\]{}|/]/g, '\\$&')
    },
  )
  return withBoundedTime(new RegExp(`^${source}$`, 'su'))
}

/**
 * Compiles a regular expression in which `^` and `$` match at line boundaries. It may start with
 * flags, as in Go: `(?i)error`.
 */
export function compileRegex(text: string): Pattern {
  const [, flags = '', source = ''] = /^(?:\(\?([ims]+)\))?(.*)$/s.exec(text) ?? []
  const allFlags = [...new Set(`${flags}m`)].join('')
  try {
    return withBoundedTime(new RegExp(source, `${allFlags}u`))
  } catch (error) {
    // Other languages allow any character to be escaped, as in `\-`. JavaScript allows that only
    // outside Unicode mode, so retry without it, at the cost of support for characters beyond 16
    // bits.
    if (!(error instanceof SyntaxError)) throw error
    return withBoundedTime(new RegExp(source, allFlags))
  }
}

/**
 * Returns a matcher whose running time is bounded. An expression without repetitions and with few
 * choices is left to the JavaScript engine, which is the fastest.
 */
function withBoundedTime(expression: RegExp): Pattern {
  const { source } = expression
  if (!/[*+{]/.test(source) && countPaths(source) <= simplePathsMax) return expression
  return compileLinearPattern(expression) ?? withLengthLimit(expression)
}

const simplePathsMax = 256

/**
 * Estimates the number of paths through an expression without its repetitions. Each `?` doubles
 * them, and each run of alternatives multiplies them by its length.
 */
function countPaths(source: string): number {
  const syntax = source.replace(/\\./gs, '').replaceAll('(?', '(')
  const optionalCount = syntax.split('?').length - 1
  return syntax
    .split(/[()]/)
    .reduce((paths, run) => paths * run.split('|').length, 2 ** optionalCount)
}

/**
 * The limit on the estimated number of backtracking steps. This many take a few seconds in the
 * worst case.
 */
const stepsMax = 1e10

/** Wraps a backtracking expression so that it rejects texts on which it could take too long. */
function withLengthLimit(expression: RegExp): Pattern {
  const { source } = expression
  const repetitions = source.match(/[*+]|,\}/g)?.length ?? 0
  const isNested = /[*+}].*\)[*+{]/s.test(source)
  const paths = countPaths(source)
  return {
    test(text) {
      const { length } = text
      // Each repetition may end at any position, and nested repetitions double the number of paths
      // with each character.
      const steps = isNested ? 2 ** length : paths * length ** (repetitions + 1)
      if (steps <= stepsMax) return expression.test(text)
      const problem = `a search with (?…) or \\1 takes too long on a text of ${length} characters`
      throw new SourceError(`${problem}: remove these, or use fewer *, + and ?`)
    },
  }
}
