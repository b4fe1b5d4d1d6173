// This module parses a JavaScript regular expression into the tree that tsctl's own matchers run.
// Single characters are still tested by the JavaScript engine, so that character sets, classes and
// case folding behave as usual.

/** Tests one character against an atom of the expression, such as `a`, `\d`, `[^/]` or `.`. */
export type CharMatcher = (character: string) => boolean

export type AstNode =
  /** `isLiteral` is set for `a` or `\.`, but not for a class such as `.`, `\w` or `[^/]`. */
  | { kind: 'single'; single: CharMatcher; isLiteral: boolean }
  | { kind: 'edge'; edge: Assertion }
  | { kind: 'sequence'; parts: readonly AstNode[] }
  | { kind: 'choice'; parts: readonly AstNode[] }
  | { kind: 'repeat'; part: AstNode; min: number; max: number; isLazy: boolean }
  /** A capturing group. The first has the index 1. */
  | { kind: 'group'; part: AstNode; index: number }
  /** A lookahead or a lookbehind. */
  | { kind: 'look'; part: AstNode; isBehind: boolean; isNegated: boolean }
  /** A backreference. A name may belong to several groups, of which at most one has matched. */
  | { kind: 'reference'; groups: readonly number[]; ignoresCase: boolean }

/** A zero-width assertion: `^`, `$`, `\b` or `\B`. */
export type Assertion = '^' | '$' | 'b' | 'B'

/** Parses `expression`, which the JavaScript engine has already found to be valid. */
export const parseRegex = (expression: RegExp): AstNode => new RegexParser(expression).parseChoice()

/** Returns whether `node` is a choice between single characters, such as `\w|\d|-`. */
export const isCharacterChoice = (node: AstNode): boolean =>
  node.kind === 'choice' &&
  node.parts.length > 1 &&
  node.parts.every(
    (part) =>
      part.kind === 'sequence' && part.parts.length === 1 && part.parts[0]?.kind === 'single',
  )

/**
 * Returns an equivalent expression in which a choice such as `\w|\d` is `(?=\w|\d)[^]`. All its
 * alternatives consume the same character, so retrying them cannot change the result, but takes
 * exponential time in a repetition. A lookahead is never retried.
 */
export function withAtomicCharacterChoices(expression: RegExp): RegExp {
  const parser = new RegexParser(expression)
  parser.parseChoice()
  return new RegExp(parser.atomicSource, expression.flags)
}

/** The number of results that the matcher of one atom caches. A full cache is cleared. */
const cachedCharactersMax = 2000

class RegexParser {
  readonly #characters: readonly string[]
  readonly #groupCount: number
  readonly #hasNamedGroups: boolean
  readonly #groupsByName = new Map<string, number[]>()
  /** The offsets in `#characters` of the choices between single characters, in order. */
  readonly #characterChoices: { from: number; to: number }[] = []
  #flags: string
  #position = 0
  #openedGroupCount = 0

  constructor({ source, flags, unicode }: RegExp) {
    this.#characters = unicode ? [...source] : source.split('')
    this.#flags = flags.replace('m', '')
    // The empty alternative matches at once, and the result has an element for every group.
    const emptyMatch = new RegExp(`|${source}`, flags).exec('')
    this.#groupCount = (emptyMatch?.length ?? 1) - 1
    this.#hasNamedGroups = emptyMatch?.groups !== undefined
  }

  parseChoice(): AstNode {
    const from = this.#position
    const parts = [this.#parseSequence()]
    while (this.#consume('|')) parts.push(this.#parseSequence())
    const choice: AstNode = { kind: 'choice', parts }
    if (isCharacterChoice(choice)) this.#characterChoices.push({ from, to: this.#position })
    return choice
  }

  /** The source for `withAtomicCharacterChoices`, once the expression has been parsed. */
  get atomicSource(): string {
    const characters = [...this.#characters]
    for (const { from, to } of this.#characterChoices.toReversed()) {
      characters.splice(to, 0, ')[^]')
      characters.splice(from, 0, '(?=')
    }
    return characters.join('')
  }

  #parseSequence(): AstNode {
    const parts: AstNode[] = []
    while (this.#position < this.#characters.length && !'|)'.includes(this.#next)) {
      parts.push(this.#parseQuantifier(this.#parseAtom()))
    }
    return { kind: 'sequence', parts }
  }

  get #next(): string {
    return this.#characters[this.#position] ?? ''
  }

  #consume(text: string): boolean {
    const { length } = this.#flags.includes('u') ? [...text] : text
    const isMatch = this.#rest(length) === text
    if (isMatch) this.#position += length
    return isMatch
  }

  #parseAtom(): AstNode {
    if (this.#consume('(')) return this.#parseGroup()
    if (this.#consume('^')) return { kind: 'edge', edge: '^' }
    if (this.#consume('$')) return { kind: 'edge', edge: '$' }
    if (this.#consume('\\b')) return { kind: 'edge', edge: 'b' }
    if (this.#consume('\\B')) return { kind: 'edge', edge: 'B' }
    const reference = this.#next === '\\' ? this.#parseReference() : undefined
    if (reference !== undefined) return reference
    const from = this.#position
    if (this.#next === '[') this.#skipCharacterClass()
    else if (this.#next === '\\') this.#skipEscape()
    else this.#position++
    const source = this.#characters.slice(from, this.#position).join('')
    const isLiteral = !/^([.[]|\\[dpsw])/i.test(source)
    return { kind: 'single', single: this.#charMatcher(source), isLiteral }
  }

  #parseGroup(): AstNode {
    const [opening = '', look, name, added, removed = ''] =
      /^\?(?:(<?[=!])|<([^>]*)>|(\w*)(?:-(\w*))?:)/.exec(this.#rest(Infinity)) ?? []
    this.#consume(opening)
    if (look !== undefined) {
      const part = this.#parseGroupBody()
      return { kind: 'look', part, isBehind: look.startsWith('<'), isNegated: look.endsWith('!') }
    }
    if (added !== undefined) return this.#parseWithModifiers({ added, removed })
    const index = ++this.#openedGroupCount
    if (name !== undefined) this.#groupsNamed(name).push(index)
    return { kind: 'group', part: this.#parseGroupBody(), index }
  }

  #parseGroupBody(): AstNode {
    const inner = this.parseChoice()
    this.#position++
    return inner
  }

  /** Parses the body of `(?:…)` or, in engines that have them, of a group such as `(?i-s:…)`. */
  #parseWithModifiers({ added, removed }: { added: string; removed: string }): AstNode {
    if (removed.includes('m')) throw new SyntaxError('(?-m:…) is not supported')
    const outerFlags = this.#flags
    const flags = [...new Set(outerFlags + added)]
    this.#flags = flags.filter((flag) => flag !== 'm' && !removed.includes(flag)).join('')
    const inner = this.#parseGroupBody()
    this.#flags = outerFlags
    return inner
  }

  /** Returns the list of the groups with this name, which grows while the parser finds them. */
  #groupsNamed(name: string): number[] {
    const groups = this.#groupsByName.get(name) ?? []
    this.#groupsByName.set(name, groups)
    return groups
  }

  /** Parses `\1` or `\k<name>`. Without such groups, these are escapes for single characters. */
  #parseReference(): AstNode | undefined {
    const [text, number, name] = /^\\(?:([1-9]\d*)|k<([^>]*)>)/.exec(this.#rest(Infinity)) ?? []
    const hasGroup = name === undefined ? Number(number) <= this.#groupCount : this.#hasNamedGroups
    if (text === undefined || !hasGroup) return undefined
    this.#consume(text)
    const groups = name === undefined ? [Number(number)] : this.#groupsNamed(name)
    return { kind: 'reference', groups, ignoresCase: this.#flags.includes('i') }
  }

  #rest(length = lookaheadMax): string {
    return this.#characters.slice(this.#position, this.#position + length).join('')
  }

  #skipCharacterClass(): void {
    for (this.#position++; this.#next !== ']'; this.#position++)
      if (this.#next === '\\') this.#position++
    this.#position++
  }

  #skipEscape(): void {
    const rest = this.#rest()
    const isUnicode = this.#flags.includes('u')
    const [matchedText = ''] = (isUnicode ? unicodeEscapePattern : escapePattern).exec(rest) ?? []
    this.#position += isUnicode ? [...matchedText].length : matchedText.length
  }

  #charMatcher(source: string): CharMatcher {
    const expression = new RegExp(`^(?:${source})$`, this.#flags)
    const cache = new Map<string, boolean>()
    return (character) => {
      const cached = cache.get(character)
      if (cached !== undefined) return cached
      if (cache.size > cachedCharactersMax) cache.clear()
      const isMatch = expression.test(character)
      cache.set(character, isMatch)
      return isMatch
    }
  }

  #parseQuantifier(part: AstNode): AstNode {
    const rest = this.#rest()
    const [matchedText, operator, from, comma, to, lazyMark] =
      /^(?:([*+?])|\{(\d+)(,(\d*))?\})(\?)?/.exec(rest) ?? []
    if (matchedText === undefined) return part
    this.#position += matchedText.length
    const isLazy = lazyMark !== undefined
    if (operator !== undefined) {
      return {
        kind: 'repeat',
        part,
        min: operator === '+' ? 1 : 0,
        max: operator === '?' ? 1 : Infinity,
        isLazy,
      }
    }
    const min = Number(from)
    return {
      kind: 'repeat',
      part,
      min,
      max: comma === undefined ? min : Number(to || Infinity),
      isLazy,
    }
  }
}

/** The parser's lookahead, longer than any supported escape sequence or repetition count. */
const lookaheadMax = 64

const escapePattern =
  /^\\(?:u[\da-fA-F]{4}|x[\da-fA-F]{2}|c[a-zA-Z]|[0-3][0-7]{0,2}|[4-7][0-7]?|.)/s

/** In Unicode mode, one character may be written as an escaped surrogate pair. */
const unicodeEscapePattern =
  /^\\(?:u\{[^}]*\}|ud[89ab]\w{2}\\ud[c-f]\w{2}|u\w{4}|x\w{2}|c[a-z]|p\{[^}]*\}|.)/isu
