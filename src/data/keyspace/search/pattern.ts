// This module compiles the glob patterns and regular expressions that users type. `compileGlob` and
// `compileRegex` throw SyntaxError for an invalid pattern.
//
// Patterns with repetitions are matched by `compileLinearPattern`, which does not backtrack. Those
// that it cannot handle (with lookaround or backreferences, or very large ones) are matched by
// `compilePolynomialPattern`, which limits its steps and its time.
import { descendantsOf } from './backtracking-pattern.js'
import { compileLinearPattern } from './linear-pattern.js'
import { compilePolynomialPattern, countPaths } from './polynomial-pattern.js'
import { type AstNode, parseRegex } from './regex-syntax.js'

export interface Pattern {
  /** Returns whether `text` matches. Throws SourceError if that takes too long. */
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
export const compileRegex = (text: string): Pattern => withBoundedTime(toRegExp(text))

/** Like `compileRegex`, but `^` and `$` are the ends of the text, unless `(?m)` is given. */
export const compileFieldRegex = (text: string): Pattern =>
  withBoundedTime(toRegExp(text, { isMultiline: false }))

/** Translates the text for `compileRegex`. The result can take exponential time to match. */
export function toRegExp(text: string, { isMultiline = true } = {}): RegExp {
  const [, flags = '', source = ''] = /^(?:\(\?([ims]+)\))?(.*)$/s.exec(text) ?? []
  const allFlags = [...new Set(isMultiline ? `${flags}m` : flags)].join('')
  const tokens: readonly string[] = source.match(/\\.|\[:\^?[a-z]+:\]|./gsu) ?? []
  // JavaScript would take this syntax of Go and POSIX as literal text, and find nothing.
  const foreign = tokens.find((token) => /^(\\[AzZQE]$|\[:)/.test(token))
  if (foreign !== undefined) {
    throw new SyntaxError(`${foreign} is not supported in JavaScript's regular expressions`)
  }
  // Other languages allow any punctuation to be escaped, as in `\-`, but Unicode mode does not.
  const portable = tokens.map((token) =>
    /^\\[ !"#%&',:;<=>@_`~-]$/.test(token) ? `\\x${token.charCodeAt(1).toString(16)}` : token,
  )
  try {
    return new RegExp(portable.join(''), `${allFlags}u`)
  } catch (error) {
    // Outside Unicode mode, a lone brace or bracket is literal text, but so is `\p{L}`.
    const needsUnicode = tokens.some((token, index) =>
      /^\\([pP]|[ux]\{)/.test(token + tokens[index + 1]),
    )
    if (!(error instanceof SyntaxError) || needsUnicode) throw error
    return new RegExp(source, allFlags)
  }
}

/** Returns the message of a SyntaxError without the compiled expression, which was not typed. */
export const describePatternError = ({ message }: SyntaxError): string =>
  message.replace(/: \/.*\/\w*:/s, ':')

/**
 * Returns a matcher whose running time is bounded. An expression without repetitions and with few
 * choices is left to the JavaScript engine, which is the fastest.
 */
function withBoundedTime(expression: RegExp): Pattern {
  const node = parseRegex(expression)
  const isSimple = !descendantsOf(node).some(dependsOnLength)
  if (isSimple && countPaths(node, { length: Infinity }) <= simplePathsMax) return expression
  return compileLinearPattern(expression, node) ?? compilePolynomialPattern(expression, node)
}

const simplePathsMax = 256

const dependsOnLength = (node: AstNode): boolean =>
  node.kind === 'reference' || (node.kind === 'repeat' && node.max > 1)
