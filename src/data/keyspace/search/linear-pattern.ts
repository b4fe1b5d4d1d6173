// This module tests text against a regular expression in time linear in the length of the text. The
// JavaScript engine backtracks, which can take practically forever: `([0-9]+)+x` on forty digits,
// or `a.*b` on a long value. Here the expression is compiled to an NFA, and all its paths are
// followed at once:
//
//     NFA for a.*b       0 ─a─► 1 ─b─► 2 (match)
//                               ↺ any
//
//     character read     (start)   x     a       a       b
//     active nodes       {0}       {0}   {0,1}   {0,1}   {0,1,2}
//
// A set of NFA nodes is a DFA state; its transitions are computed on first use and cached. Single
// characters are still matched by the JavaScript engine, so character sets, classes and case
// folding behave as usual. Lookaround (`(?=…)`) and backreferences (`\1`) are not supported.
import { OperatingError } from '../../../platform/operating-error.js'
import { type Assertion, type AstNode, type CharMatcher, parseRegex } from './regex-syntax.js'

/**
 * The kinds of character that can be next to an assertion. `nothing` is the start or the end of the
 * text.
 */
const charKind = { nothing: 0, newline: 1, word: 2, other: 3 } as const
type CharKind = (typeof charKind)[keyof typeof charKind]

/**
 * A node of the NFA. 'single' consumes one character, 'edge' checks an assertion, 'fork' continues
 * at several nodes without consuming input, and 'end' is a match.
 */
type NfaNode =
  | { readonly kind: 'single'; readonly single: CharMatcher; readonly next: NfaNode }
  | { readonly kind: 'edge'; readonly edge: Assertion; readonly next: NfaNode }
  | { readonly kind: 'fork'; readonly next: NfaNode[] }
  | { readonly kind: 'end' }

interface DfaState {
  readonly nodes: readonly NfaNode[]
  readonly previousCharKind: CharKind
  /**
   * The transitions by character code. 'found' means that the expression has matched, whatever
   * follows.
   */
  readonly transitions: Map<number, DfaState | 'found'>
  /** The transitions for ASCII characters, which are the most common, in an array for speed. */
  readonly asciiTransitions: (DfaState | 'found' | undefined)[]
  /** Whether the expression matches if the text ends in this state; undefined until computed. */
  matchesAtEnd: boolean | undefined
}

/**
 * The maximum number of NFA nodes. Counted repetitions are expanded, so `(a{1,99}){1,99}` needs
 * many.
 */
const nfaNodesMax = 10_000

/**
 * The maximum number of cached DFA states. The same limit applies to each cache that is indexed by
 * character. A cache is cleared when it is full.
 */
const statesMax = 2000

/**
 * Compiles a valid `expression` to a linear-time matcher. Returns undefined if it uses lookaround
 * or backreferences, or is too large.
 */
export function compileLinearPattern(
  expression: RegExp,
  node: AstNode = parseRegex(expression),
): { test(text: string): boolean } | undefined {
  try {
    return new LazyDfa(node, expression)
  } catch (error) {
    if (error instanceof UnsupportedPatternError) return undefined
    throw error
  }
}

class UnsupportedPatternError extends OperatingError {
  readonly code = 'unsupportedPattern'
}

class LazyDfa {
  readonly #start: NfaNode
  readonly #isMultiline: boolean
  readonly #isUnicode: boolean
  readonly #isWord: CharMatcher
  /**
   * The assertions that the expression uses. Without any, the kind of the adjacent characters does
   * not matter.
   */
  readonly #assertions = new Set<Assertion>()
  #nodeCount = 0
  #states = new Map<string, DfaState>()
  readonly #nodeIds = new Map<NfaNode, number>()
  #initialState: DfaState

  constructor(node: AstNode, { flags, multiline, unicode }: RegExp) {
    this.#isMultiline = multiline
    this.#isUnicode = unicode
    const wordPattern = new RegExp('^\\w$', flags)
    this.#isWord = (character) => wordPattern.test(character)
    this.#start = this.#compile(node, { kind: 'end' })
    this.#initialState = this.#internState([], charKind.nothing)
  }

  test(text: string): boolean {
    let state = this.#initialState
    for (let at = 0; at < text.length; at++) {
      const code = this.#isUnicode ? (text.codePointAt(at) ?? 0) : text.charCodeAt(at)
      if (code > 0xffff) at++
      const next =
        (code < 128 ? state.asciiTransitions[code] : state.transitions.get(code)) ??
        this.#computeTransition(state, code)
      if (next === 'found') return true
      state = next
    }
    state.matchesAtEnd ??= this.#epsilonClosure(state, charKind.nothing) === undefined
    return state.matchesAtEnd
  }

  /** Compiles `node` to NFA nodes that continue at `next`, and returns the entry node. */
  #compile(node: AstNode, next: NfaNode): NfaNode {
    if (++this.#nodeCount > nfaNodesMax) throw new UnsupportedPatternError()
    if (node.kind === 'look' || node.kind === 'reference') throw new UnsupportedPatternError()
    if (node.kind === 'group') return this.#compile(node.part, next)
    if (node.kind === 'single') return { kind: 'single', single: node.single, next }
    if (node.kind === 'edge') {
      this.#assertions.add(node.edge)
      return { kind: 'edge', edge: node.edge, next }
    }
    if (node.kind === 'sequence') {
      return node.parts.reduceRight((following, part) => this.#compile(part, following), next)
    }
    if (node.kind === 'choice') {
      return { kind: 'fork', next: node.parts.map((part) => this.#compile(part, next)) }
    }
    const { part, min, max } = node
    let nfaNode = next
    if (max === Infinity) {
      const loop: NfaNode = { kind: 'fork', next: [next] }
      loop.next.push(this.#compile(part, loop))
      nfaNode = loop
    } else {
      for (let i = min; i < max; i++)
        nfaNode = { kind: 'fork', next: [next, this.#compile(part, nfaNode)] }
    }
    for (let i = 0; i < min; i++) nfaNode = this.#compile(part, nfaNode)
    return nfaNode
  }

  #computeTransition(state: DfaState, code: number): DfaState | 'found' {
    const character = this.#isUnicode ? String.fromCodePoint(code) : String.fromCharCode(code)
    const after = this.#kindOf(character)
    const charNodes = this.#epsilonClosure(state, after)
    const nodes = charNodes?.filter(({ single }) => single(character)).map(({ next }) => next)
    const next = nodes === undefined ? 'found' : this.#internState(nodes, after)
    if (code < 128) state.asciiTransitions[code] = next
    else {
      if (state.transitions.size >= statesMax) state.transitions.clear()
      state.transitions.set(code, next)
    }
    return next
  }

  #kindOf(character: string): CharKind {
    if (this.#assertions.size === 0) return charKind.other
    if (this.#isMultiline && /[\n\r\u2028\u2029]/.test(character)) return charKind.newline
    const usesWordBoundary = this.#assertions.has('b') || this.#assertions.has('B')
    return usesWordBoundary && this.#isWord(character) ? charKind.word : charKind.other
  }

  /**
   * Returns the character nodes that are reachable without consuming input, or undefined if the end
   * of the expression is reachable. The start node is always included, because a match may start
   * anywhere.
   */
  #epsilonClosure({ nodes, previousCharKind }: DfaState, after: CharKind) {
    const seen = new Set<NfaNode>()
    const charNodes: Extract<NfaNode, { kind: 'single' }>[] = []
    const stack = [...nodes, this.#start]
    for (let nfaNode = stack.pop(); nfaNode !== undefined; nfaNode = stack.pop()) {
      if (seen.has(nfaNode)) continue
      seen.add(nfaNode)
      if (nfaNode.kind === 'end') return undefined
      if (nfaNode.kind === 'single') charNodes.push(nfaNode)
      else if (nfaNode.kind === 'fork') stack.push(...nfaNode.next)
      else if (this.#holds(nfaNode.edge, previousCharKind, after)) stack.push(nfaNode.next)
    }
    return charNodes
  }

  #holds(edge: Assertion, before: CharKind, after: CharKind): boolean {
    const isLineEnd = (side: CharKind): boolean =>
      side === charKind.nothing || (this.#isMultiline && side === charKind.newline)
    if (edge === '^') return isLineEnd(before)
    if (edge === '$') return isLineEnd(after)
    return (edge === 'b') === ((before === charKind.word) !== (after === charKind.word))
  }

  #internState(nodes: readonly NfaNode[], before: CharKind): DfaState {
    const ids = new Set(nodes.map((nfaNode) => this.#nodeId(nfaNode)))
    const cacheKey = `${before} ${[...ids].sort((a, b) => a - b)}`
    const cached = this.#states.get(cacheKey)
    if (cached !== undefined) return cached
    if (this.#states.size >= statesMax) {
      this.#states = new Map()
      this.#initialState = createState([], charKind.nothing)
    }
    const state = createState([...new Set(nodes)], before)
    this.#states.set(cacheKey, state)
    return state
  }

  #nodeId(nfaNode: NfaNode): number {
    const id = this.#nodeIds.get(nfaNode) ?? this.#nodeIds.size
    this.#nodeIds.set(nfaNode, id)
    return id
  }
}

const createState = (nodes: readonly NfaNode[], before: CharKind): DfaState => ({
  nodes,
  previousCharKind: before,
  transitions: new Map(),
  asciiTransitions: new Array(128),
  matchesAtEnd: undefined,
})
