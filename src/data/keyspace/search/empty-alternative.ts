// This module finds an empty alternative that makes a regular expression match every key, as in
// `(old|$name)` or `^/app/(old|$name)` if the variable is unset.
//
// It matches the expression against a key of which only the prefix is known. Two positions follow
// the prefix: one after an unknown character, and the end, after any number of further ones.
import { toRegExp } from './pattern.js'
import { type AstNode, type CharMatcher, parseRegex } from './regex-syntax.js'

export function hasAllMatchingEmptyAlternative(regex: string, keyPrefix: string): boolean {
  const root = parseRegex(toRegExp(regex))
  // The prefix `/app` usually stands for the keys below `/app/`.
  const directory = keyPrefix.replace(/[\p{L}\d]$/u, '$&/')
  return [[], [...keyPrefix], [...directory]].some((prefix) => {
    const anyMatch: MatchRules = { prefix, mayBeEmpty: () => true, mayUseText: true }
    // `(^|/)tmp/` requires text after its `^`. Without a name, `(^|/)$name/\w+` requires none.
    const requiresText = !matchesAll(root, { ...anyMatch, mayUseText: false })
    // The optional end of a word, as in `job(s|)`, is meant even if the prefix has that word.
    const isMeant: EmptyFilter = ({ at, start, isAnchor }) =>
      at === start ? isAnchor && requiresText : /[\p{L}\d]/u.test(prefix[at - 1] ?? '')
    return matchesAll(root, anyMatch) && !matchesAll(root, { ...anyMatch, mayBeEmpty: isMeant })
  })
}

/**
 * Returns whether an alternative without characters may match at `at`, in a match that began at
 * `start`. `isAnchor` is the result of `isSoleAnchor` for that alternative.
 */
type EmptyFilter = (match: { at: number; start: number; isAnchor: boolean }) => boolean

interface MatchRules {
  readonly prefix: readonly string[]
  readonly mayBeEmpty: EmptyFilter
  /** Whether literal characters other than the separator may match. */
  readonly mayUseText: boolean
}

function matchesAll(root: AstNode, rules: MatchRules): boolean {
  const starts = Array.from({ length: endOf(rules.prefix) + 1 }, (_, start) => start)
  return starts.some((start) => advance(root, [start], { ...rules, start }).length > 0)
}

interface UnknownKey extends MatchRules {
  /** The position at which the match began. */
  readonly start: number
}

type Positions = readonly number[]

const endOf = (prefix: readonly string[]): number => prefix.length + 2

/** Returns the positions that `node` reaches from `from`, whatever the unknown characters are. */
function advance(node: AstNode, from: Positions, key: UnknownKey): Positions {
  const { prefix, start, mayBeEmpty } = key
  switch (node.kind) {
    case 'single':
      if (!key.mayUseText && node.isLiteral && !node.single('/')) return []
      return from.filter((at) => matchesAt(node.single, at, prefix)).map((at) => at + 1)
    case 'edge':
      if (node.edge === '^') return from.filter((at) => at === 0)
      if (node.edge === 'b') return from.filter((at) => mayBeWordBoundary(at, prefix))
      return node.edge === '$' ? from.filter((at) => at === endOf(prefix)) : []
    case 'sequence':
      return node.parts.reduce((reached, part) => advance(part, reached, key), from)
    case 'choice': {
      const reached = node.parts.flatMap((part) => {
        if (!isEmpty(part)) return advance(part, from, key)
        const isAnchor = isSoleAnchor(part, node.parts)
        const allowed = from.filter((at) => mayBeEmpty({ at, start, isAnchor }))
        return advance(part, allowed, key)
      })
      return [...new Set(reached)]
    }
    case 'group':
      return advance(node.part, from, key)
    case 'repeat':
      return advanceRepeat(node, from, key)
    case 'look':
      if (node.isBehind || node.isNegated) return []
      return from.filter((at) => advance(node.part, [at], key).length > 0)
    case 'reference':
      return []
  }
}

/** After the prefix, nearly every key has the start and the end of a word. */
const mayBeWordBoundary = (at: number, prefix: readonly string[]): boolean =>
  at >= prefix.length || /\w/.test(prefix[at - 1] ?? '') !== /\w/.test(prefix[at] ?? '')

const isEmpty = (alternative: AstNode): boolean =>
  alternative.kind === 'sequence' && alternative.parts.every(({ kind }) => kind === 'edge')

/**
 * Recognizes the `^` of `(^|/)`, and the `\b` of `(\b|_)`. In `(^|^old)`, `(^|)` and `(^)`, it is
 * rather what an unset variable has left.
 */
function isSoleAnchor(alternative: AstNode, alternatives: readonly AstNode[]): boolean {
  const others = alternatives.filter((other) => other !== alternative)
  const hasAnchor = alternative.kind === 'sequence' && alternative.parts.some(isAnchor)
  return hasAnchor && others.length > 0 && !others.some(isAnchoredOrBlank)
}

function isAnchoredOrBlank(node: AstNode): boolean {
  if (node.kind === 'group') return isAnchoredOrBlank(node.part)
  if (node.kind === 'choice') return node.parts.some(isAnchoredOrBlank)
  if (node.kind === 'sequence') return node.parts.slice(0, 1).every(isAnchoredOrBlank)
  return isAnchor(node)
}

const isAnchor = (node: AstNode): boolean =>
  node.kind === 'edge' && (node.edge === '^' || node.edge === 'b')

function advanceRepeat(
  { part, min, max }: Extract<AstNode, { kind: 'repeat' }>,
  from: Positions,
  key: UnknownKey,
): Positions {
  const end = endOf(key.prefix)
  let current = from
  // The positions stop changing after as many steps as there are positions.
  for (let count = 0; count < Math.min(min, end + 1); count++) current = advance(part, current, key)
  const reached = new Set(current)
  for (let count = min; count < max && current.length > 0; count++) {
    current = advance(part, current, key).filter((at) => !reached.has(at))
    for (const at of current) reached.add(at)
  }
  const takesAnyText = max === Infinity && part.kind === 'single' && isWildcard(part.single)
  if (takesAnyText && reached.has(end - 1)) reached.add(end)
  return [...reached]
}

function matchesAt(matches: CharMatcher, position: number, prefix: readonly string[]): boolean {
  const character = prefix[position]
  if (character !== undefined) return matches(character)
  return position === prefix.length && isWildcard(matches)
}

const printableAscii = Array.from({ length: 95 }, (_, index) => String.fromCharCode(0x20 + index))

const isWildcard = (matches: CharMatcher): boolean => printableAscii.every(matches) && matches('é')
