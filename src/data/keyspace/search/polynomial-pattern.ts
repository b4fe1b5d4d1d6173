// This module lets the JavaScript engine match the texts on which an expression needs many steps,
// but only polynomially many. An example is `(\w+) \1`, which is quadratic in the length of a word.
// The engine is about a hundred times as fast as `compileBacktrackingPattern`.
//
// The engine cannot be interrupted, so it only gets a text if an upper bound of its paths is small
// enough. That bound leaves out the characters that backreferences compare, which are few in
// ordinary texts. To cover the other texts, the engine runs from one position at a time, and a time
// limit is checked in between.
import { type Clock, systemClock } from '../../../platform/time/clock.js'
import { SourceError } from '../sources/source.js'
import { compileBacktrackingPattern, tooSlowError } from './backtracking-pattern.js'
import {
  type AstNode,
  isCharacterChoice,
  parseRegex,
  withAtomicCharacterChoices,
} from './regex-syntax.js'

/** The engine tries this many paths in about ten seconds. */
const enginePathsMax = 1e10
const engineTimeMaxMs = 30_000

/**
 * Compiles `expression`, whose tree is `node`. `test()` throws SourceError if it takes too long.
 * @throws SyntaxError if the expression is too large
 */
export function compilePolynomialPattern(
  expression: RegExp,
  node: AstNode,
  clock: Pick<Clock, 'now'> = systemClock,
): { test(text: string): boolean } {
  const withReserve = compileBacktrackingPattern(expression, node)
  const withoutReserve = compileBacktrackingPattern(expression, node, 0)
  // The original comes first, because the engine runs it faster where its paths are few enough.
  const variants = [expression, withAtomicCharacterChoices(expression)].map((variant) => ({
    tree: parseRegex(variant),
    sticky: new RegExp(variant, `${variant.flags}y`),
  }))
  return {
    test(text) {
      const characters = expression.unicode ? [...text] : text.split('')
      const profile = { length: characters.length, alphabet: new Set(characters) }
      const variant = variants.find(
        ({ tree }) => profile.length * countPaths(tree, profile) <= enginePathsMax,
      )
      if (variant === undefined) return withReserve.test(text)
      // The backtracker goes first, because it needs only linear time for many expressions on
      // which the engine is slow, such as `(?!x).*a.*b`.
      try {
        return withoutReserve.test(text)
      } catch (error) {
        if (!(error instanceof SourceError)) throw error
        return matchAtEachPosition(variant.sticky, text, clock)
      }
    },
  }
}

function matchAtEachPosition(sticky: RegExp, text: string, clock: Pick<Clock, 'now'>): boolean {
  const deadline = clock.now() + engineTimeMaxMs
  for (let position = 0; position <= text.length; position++) {
    if (clock.now() > deadline) throw tooSlowError(text.length)
    sticky.lastIndex = position
    if (sticky.test(text)) return true
    const isSurrogatePair = (text.codePointAt(position) ?? 0) > 0xffff
    if (sticky.unicode && isSurrogatePair) position++
  }
  return false
}

interface TextProfile {
  readonly length: number
  /** The distinct characters of the text, or undefined if it may have any. */
  readonly alphabet?: ReadonlySet<string>
}

/**
 * Returns an upper bound of the paths that backtracking can try from one position of a text. It is
 * Infinity if their number can be exponential.
 */
export function countPaths(node: AstNode, text: TextProfile): number {
  switch (node.kind) {
    case 'single':
    case 'edge':
    case 'reference':
      return 1
    case 'sequence':
      return node.parts.reduce((product, part) => product * countPaths(part, text), 1)
    case 'choice': {
      const counts = node.parts.map((part) => countPaths(part, text))
      return areExclusive(node.parts, text)
        ? counts.reduce((max, count) => Math.max(max, count))
        : counts.reduce((sum, count) => sum + count)
    }
    case 'group':
      return countPaths(node.part, text)
    case 'look':
      // This tests one character and is never retried, like a character class.
      if (isCharacterChoice(node.part)) return 1
      // A lookbehind matches backwards, so the first characters of alternatives decide nothing.
      return countPaths(node.part, node.isBehind ? { length: text.length } : text)
    case 'repeat': {
      const partPaths = countPaths(node.part, text)
      if (node.max <= 1) return partPaths + 1
      // Each optional round consumes at least one character.
      return partPaths > 1 ? Infinity : Math.min(node.max - node.min, text.length) + 1
    }
  }
}

/** Returns whether the next character always rules out all alternatives but one, as in `\w|-`. */
function areExclusive(alternatives: readonly AstNode[], { alphabet }: TextProfile): boolean {
  if (alternatives.length === 1) return true
  const matchers = alternatives.flatMap((alternative) => {
    const first = alternative.kind === 'sequence' ? alternative.parts[0] : alternative
    return first?.kind === 'single' ? [first.single] : []
  })
  if (alphabet === undefined || matchers.length < alternatives.length) return false
  return [...alphabet].every((character) => matchers.filter((test) => test(character)).length <= 1)
}
