// This module compiles the glob patterns and regular expressions that users type. `compileGlob` and
// `compileRegex` throw SyntaxError for an invalid pattern.
//
// Patterns with repetitions are matched by `compileLinearPattern`, which does not backtrack. Those
// that it cannot handle (with lookaround or backreferences, or very large ones) are matched by
// `compileBacktrackingPattern`, which limits its steps.
import { compileBacktrackingPattern } from './backtracking-pattern.js'
import { compileLinearPattern } from './linear-pattern.js'
import { type AstNode, parseRegex } from './regex-syntax.js'

export interface Pattern {
  /** Returns whether `text` matches. Throws SourceError if that takes too many steps. */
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
  const node = parseRegex(expression)
  if (countPaths(node) <= simplePathsMax) return expression
  return compileLinearPattern(expression, node) ?? compileBacktrackingPattern(expression, node)
}

const simplePathsMax = 256

/** Returns an upper bound of the paths that backtracking can try from one position of the text. */
function countPaths(node: AstNode): number {
  switch (node.kind) {
    case 'single':
    case 'edge':
      return 1
    case 'sequence':
      return node.parts.reduce((product, part) => product * countPaths(part), 1)
    case 'choice':
      return node.parts.reduce((sum, part) => sum + countPaths(part), 0)
    case 'group':
    case 'look':
      return countPaths(node.part)
    case 'repeat':
      return node.max <= 1 ? countPaths(node.part) + 1 : Infinity
    case 'reference':
      return Infinity
  }
}
