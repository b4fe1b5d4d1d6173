// pattern.ts: patterns as people type them. Both throw SyntaxError for a text that is no pattern.
//
// A search ends, whatever pattern and text are: see linear-pattern.ts. For expressions that look
// around or back there is only the engine's own way, so their texts have a limit.
import { compileLinearPattern } from './linear-pattern.js'
import { SourceError } from './source.js'

export interface Pattern {
  /** @throws SourceError for a text that is too long for the pattern */
  test(text: string): boolean
}

/** `*`: any characters, `?`: one, `[a-z]` and `[!a-z]`: one of a set; `\` takes away a meaning. */
export function globPattern(glob: string): Pattern {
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

/** `^` and `$` stand for the ends of lines. Flags may stand in front, as in Go: `(?i)error`. */
export function regexPattern(text: string): Pattern {
  const [, flags = '', source = ''] = /^(?:\(\?([ims]+)\))?(.*)$/s.exec(text) ?? []
  const allFlags = [...new Set(`${flags}m`)].join('')
  try {
    return withBoundedTime(new RegExp(source, `${allFlags}u`))
  } catch (error) {
    // Other languages let anything be escaped: `\-`. So does this one, but not for characters
    // beyond 16 bits.
    if (!(error instanceof SyntaxError)) throw error
    return withBoundedTime(new RegExp(source, allFlags))
  }
}

/** Without repetitions the engine's own way is as short, and the fastest. */
function withBoundedTime(expression: RegExp): Pattern {
  if (!/[*+{]/.test(expression.source)) return expression
  return compileLinearPattern(expression) ?? withLengthLimit(expression)
}

/** Some seconds, if everything goes wrong. */
const stepsMax = 1e10

function withLengthLimit(expression: RegExp): Pattern {
  const { source } = expression
  const repetitions = source.match(/[*+]|,\}/g)?.length ?? 0
  const isNested = /[*+}].*\)[*+{]/s.test(source)
  return {
    test(text) {
      const { length } = text
      // Each repetition may end anywhere; one within another doubles the ways with each character.
      const steps = isNested ? 2 ** length : length ** (repetitions + 1)
      if (steps <= stepsMax) return expression.test(text)
      const problem = `a search with (?…) or \\1 takes too long on a text of ${length} characters`
      throw new SourceError(`${problem}: leave these out, or some of * and +`)
    },
  }
}
