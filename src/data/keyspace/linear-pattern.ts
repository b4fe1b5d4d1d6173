// linear-pattern.ts: tests texts against a regular expression in a time that grows with the text
// alone. The engine itself tries one way to match after the other, of which there may be more than
// anybody can wait for: `([0-9]+)+x` on forty digits, `a.*b` on a long value. Here all ways are
// followed at once:
//
//     a.*b      0 ─a─► 1 ─b─► 2           on "xaab":  {0} {0} {0,1} {0,1} {0,1,2}: found
//                     ↺ any
//
// A set of places is a state; where each character leads from it is found once and remembered.
// What one character matches is asked of the engine itself, so that sets, classes and the case of
// letters are those that everybody knows. Expressions that look around (`(?=…)`) or back (`\1`)
// cannot be followed like this.

/** One character that an expression matches at one place: `a`, `\d`, `[^/]`, `.`. */
type Single = (character: string) => boolean

type Node =
  | { kind: 'single'; single: Single }
  | { kind: 'edge'; edge: Edge }
  | { kind: 'sequence'; parts: readonly Node[] }
  | { kind: 'choice'; parts: readonly Node[] }
  | { kind: 'repeat'; part: Node; min: number; max: number }

/** Between two characters: `^`, `$`, `\b`, `\B`. */
type Edge = '^' | '$' | 'b' | 'B'

/** What stands beside an edge. */
const beside = { nothing: 0, newline: 1, word: 2, other: 3 } as const
type Beside = (typeof beside)[keyof typeof beside]

/** Where the following of an expression is. */
type Step =
  | { readonly kind: 'single'; readonly single: Single; readonly next: Step }
  | { readonly kind: 'edge'; readonly edge: Edge; readonly next: Step }
  | { readonly kind: 'fork'; readonly next: Step[] }
  | { readonly kind: 'end' }

interface State {
  readonly places: readonly Step[]
  readonly before: Beside
  /** Where a character leads, by its code; 'found': no other one matters. */
  readonly next: Map<number, State | 'found'>
  /** The same for the first 128, which are most. */
  readonly quick: (State | 'found' | undefined)[]
  /** Whether the text may end here. */
  isEnd: boolean | undefined
}

/** Of an expression with its repetitions written out, as of `(a{1,99}){1,99}`. */
const placesMax = 10_000

/** States that are remembered; then it begins anew. */
const statesMax = 2000

/** Undefined: it looks around or back, or is too large. The expression itself is a right one. */
export function linearPattern(expression: RegExp): { test(text: string): boolean } | undefined {
  try {
    const node = new Reader(expression).choice()
    return new Follower(node, expression)
  } catch (error) {
    if (error instanceof CannotFollow) return undefined
    throw error
  }
}

class CannotFollow extends Error {}

class Reader {
  readonly #characters: readonly string[]
  readonly #flags: string
  #at = 0

  constructor({ source, flags, unicode }: RegExp) {
    this.#characters = unicode ? [...source] : source.split('')
    this.#flags = flags.replace('m', '')
  }

  choice(): Node {
    const parts = [this.#sequence()]
    while (this.#takes('|')) parts.push(this.#sequence())
    return { kind: 'choice', parts }
  }

  #sequence(): Node {
    const parts: Node[] = []
    while (this.#at < this.#characters.length && !'|)'.includes(this.#next)) {
      parts.push(this.#repeated(this.#atom()))
    }
    return { kind: 'sequence', parts }
  }

  get #next(): string {
    return this.#characters[this.#at] ?? ''
  }

  #takes(text: string): boolean {
    const isThere = this.#characters.slice(this.#at, this.#at + text.length).join('') === text
    if (isThere) this.#at += text.length
    return isThere
  }

  #atom(): Node {
    if (this.#takes('(')) return this.#group()
    if (this.#takes('^')) return { kind: 'edge', edge: '^' }
    if (this.#takes('$')) return { kind: 'edge', edge: '$' }
    if (this.#takes('\\b')) return { kind: 'edge', edge: 'b' }
    if (this.#takes('\\B')) return { kind: 'edge', edge: 'B' }
    const from = this.#at
    if (this.#next === '[') this.#skipSet()
    else if (this.#next === '\\') this.#skipEscape()
    else this.#at++
    return { kind: 'single', single: this.#single(this.#characters.slice(from, this.#at).join('')) }
  }

  #group(): Node {
    if (this.#takes('?') && !this.#takes(':')) {
      const isNamed = this.#takes('<') && this.#next !== '=' && this.#next !== '!'
      if (!isNamed) throw new CannotFollow()
      while (!this.#takes('>')) this.#at++
    }
    const inner = this.choice()
    this.#at++
    return inner
  }

  #skipSet(): void {
    for (this.#at++; this.#next !== ']'; this.#at++) if (this.#next === '\\') this.#at++
    this.#at++
  }

  #skipEscape(): void {
    const rest = this.#characters.slice(this.#at, this.#at + escapeMax).join('')
    if (/^\\([1-9]|0\d|k)/.test(rest)) throw new CannotFollow()
    const isUnicode = this.#flags.includes('u')
    const [whole = ''] = (isUnicode ? unicodeEscape : escapeOf).exec(rest) ?? []
    this.#at += isUnicode ? [...whole].length : whole.length
  }

  #single(source: string): Single {
    const expression = new RegExp(`^(?:${source})$`, this.#flags)
    const known = new Map<string, boolean>()
    return (character) => {
      const before = known.get(character)
      if (before !== undefined) return before
      if (known.size > statesMax) known.clear()
      const isIt = expression.test(character)
      known.set(character, isIt)
      return isIt
    }
  }

  #repeated(part: Node): Node {
    const rest = this.#characters.slice(this.#at, this.#at + escapeMax).join('')
    const [whole, sign, from, more, to] = /^(?:([*+?])|\{(\d+)(,(\d*))?\})\??/.exec(rest) ?? []
    if (whole === undefined) return part
    this.#at += whole.length
    if (sign !== undefined) {
      return { kind: 'repeat', part, min: sign === '+' ? 1 : 0, max: sign === '?' ? 1 : Infinity }
    }
    const min = Number(from)
    return { kind: 'repeat', part, min, max: more === undefined ? min : Number(to || Infinity) }
  }
}

/** Longer than any escape and any number of repetitions that could be followed. */
const escapeMax = 64

const escapeOf = /^\\(?:u[\da-f]{4}|x[\da-f]{2}|c[a-z]|.)/is

/** One character may be written as two halves. */
const unicodeEscape =
  /^\\(?:u\{[^}]*\}|ud[89ab]\w{2}\\ud[c-f]\w{2}|u\w{4}|x\w{2}|c[a-z]|p\{[^}]*\}|.)/isu

class Follower {
  readonly #start: Step
  readonly #isMultiline: boolean
  readonly #isUnicode: boolean
  readonly #isWord: Single
  /** Without edges it does not matter what stands beside them. */
  readonly #edges = new Set<Edge>()
  #placeCount = 0
  #states = new Map<string, State>()
  readonly #numbers = new Map<Step, number>()
  #first: State

  constructor(node: Node, { flags, multiline, unicode }: RegExp) {
    this.#isMultiline = multiline
    this.#isUnicode = unicode
    const word = new RegExp('^\\w$', flags)
    this.#isWord = (character) => word.test(character)
    this.#start = this.#placed(node, { kind: 'end' })
    this.#first = this.#state([], beside.nothing)
  }

  test(text: string): boolean {
    let state = this.#first
    for (let at = 0; at < text.length; at++) {
      const code = this.#isUnicode ? (text.codePointAt(at) ?? 0) : text.charCodeAt(at)
      if (code > 0xffff) at++
      const next =
        (code < 128 ? state.quick[code] : state.next.get(code)) ?? this.#step(state, code)
      if (next === 'found') return true
      state = next
    }
    state.isEnd ??= this.#reached(state, beside.nothing) === undefined
    return state.isEnd
  }

  /** The place where a node begins, when it is followed by another one. */
  #placed(node: Node, next: Step): Step {
    if (++this.#placeCount > placesMax) throw new CannotFollow()
    if (node.kind === 'single') return { kind: 'single', single: node.single, next }
    if (node.kind === 'edge') {
      this.#edges.add(node.edge)
      return { kind: 'edge', edge: node.edge, next }
    }
    if (node.kind === 'sequence') {
      return node.parts.reduceRight((behind, part) => this.#placed(part, behind), next)
    }
    if (node.kind === 'choice') {
      return { kind: 'fork', next: node.parts.map((part) => this.#placed(part, next)) }
    }
    const { part, min, max } = node
    let place = next
    if (max === Infinity) {
      const again: Step = { kind: 'fork', next: [next] }
      again.next.push(this.#placed(part, again))
      place = again
    } else {
      for (let i = min; i < max; i++)
        place = { kind: 'fork', next: [next, this.#placed(part, place)] }
    }
    for (let i = 0; i < min; i++) place = this.#placed(part, place)
    return place
  }

  #step(state: State, code: number): State | 'found' {
    const character = this.#isUnicode ? String.fromCodePoint(code) : String.fromCharCode(code)
    const after = this.#besideOf(character)
    const singles = this.#reached(state, after)
    const places = singles?.filter(({ single }) => single(character)).map(({ next }) => next)
    const next = places === undefined ? 'found' : this.#state(places, after)
    if (code < 128) state.quick[code] = next
    else {
      if (state.next.size >= statesMax) state.next.clear()
      state.next.set(code, next)
    }
    return next
  }

  #besideOf(character: string): Beside {
    if (this.#edges.size === 0) return beside.other
    if (this.#isMultiline && /[\n\r\u2028\u2029]/.test(character)) return beside.newline
    const asksForWords = this.#edges.has('b') || this.#edges.has('B')
    return asksForWords && this.#isWord(character) ? beside.word : beside.other
  }

  /** What can match the next character; undefined: all is matched. The text may begin anywhere. */
  #reached({ places, before }: State, after: Beside) {
    const seen = new Set<Step>()
    const singles: Extract<Step, { kind: 'single' }>[] = []
    const left = [...places, this.#start]
    for (let place = left.pop(); place !== undefined; place = left.pop()) {
      if (seen.has(place)) continue
      seen.add(place)
      if (place.kind === 'end') return undefined
      if (place.kind === 'single') singles.push(place)
      else if (place.kind === 'fork') left.push(...place.next)
      else if (this.#holds(place.edge, before, after)) left.push(place.next)
    }
    return singles
  }

  #holds(edge: Edge, before: Beside, after: Beside): boolean {
    const isLineEnd = (side: Beside): boolean =>
      side === beside.nothing || (this.#isMultiline && side === beside.newline)
    if (edge === '^') return isLineEnd(before)
    if (edge === '$') return isLineEnd(after)
    return (edge === 'b') === ((before === beside.word) !== (after === beside.word))
  }

  #state(places: readonly Step[], before: Beside): State {
    const numbers = new Set(places.map((place) => this.#numberOf(place)))
    const name = `${before} ${[...numbers].sort((a, b) => a - b)}`
    const known = this.#states.get(name)
    if (known !== undefined) return known
    if (this.#states.size >= statesMax) {
      this.#states = new Map()
      this.#first = newState([], beside.nothing)
    }
    const state = newState([...new Set(places)], before)
    this.#states.set(name, state)
    return state
  }

  #numberOf(place: Step): number {
    const number = this.#numbers.get(place) ?? this.#numbers.size
    this.#numbers.set(place, number)
    return number
  }
}

const newState = (places: readonly Step[], before: Beside): State => ({
  ...{ places, before, next: new Map(), quick: new Array(128), isEnd: undefined },
})
