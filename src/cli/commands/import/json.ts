// json.ts: reads JSON without making numbers of what is written: JavaScript would round an id of
// twenty digits, and take the last of two equal names. Comments and a comma behind the last item
// are taken, too: settings of editors and compilers have them.
import { checkWhole, SyntaxProblem, twice, type Written, WrittenProblem } from './written.js'

/** What nests deeper was not written by a person, and would exhaust the stack. */
const depthMax = 500

/** @throws WrittenProblem */
export function readJson(text: string): Written {
  const reader = new Reader(text)
  const value = reader.value(0)
  reader.end()
  return value
}

const gap = /(?:[ \t\r\n]+|\/\/.*|\/\*[\s\S]*?\*\/)*/y
const literal = /-?(?:0|[1-9]\d*)(?:\.\d+)?(?:[eE][+-]?\d+)?(?![\w.+-])|(?:true|false|null)\b/y
const string = /"[^"\\\n]*(?:\\.[^"\\\n]*)*"/y

/** YAML may begin with a bracket, too, and has no quotes around names then. */
export function beginsJson(text: string): boolean {
  gap.lastIndex = 0
  const [{ length } = ''] = gap.exec(text) ?? []
  return /^(\{\s*["}/]|\[)/.test(text.slice(length, length + 200))
}

class Reader {
  readonly #text: string
  #at = 0
  /** Lines up to here, and where the last of them ends. */
  #lines = 1
  #next: number

  constructor(text: string) {
    this.#text = text
    this.#next = this.#lineEnd(0)
  }

  value(depth: number): Written {
    this.#take(gap)
    const line = this.#line()
    if (depth > depthMax) throw new WrittenProblem(line, `it nests over ${depthMax} levels deep`)
    const next = this.#text[this.#at]
    if (next === '{') return { kind: 'names', line, values: this.#names(depth) }
    if (next === '[') return { kind: 'list', line, items: this.#items(depth) }
    const written = next === '"' ? undefined : this.#take(literal)
    if (written !== undefined) return { kind: 'text', line, text: written, literal: written }
    return { kind: 'text', line, text: this.#string('a value') }
  }

  end(): void {
    this.#take(gap)
    if (this.#at < this.#text.length) throw this.#problem('the end')
  }

  #names(depth: number): Map<string, Written> {
    const values = new Map<string, Written>()
    for (const _item of this.#until('}')) {
      const name = this.#string('a name in quotes')
      if (values.has(name)) throw new WrittenProblem(this.#line(), twice(name))
      this.#take(gap)
      if (this.#text[this.#at] !== ':') throw this.#problem('a colon')
      this.#at++
      values.set(name, this.value(depth + 1))
    }
    return values
  }

  #items(depth: number): Written[] {
    return Array.from(this.#until(']'), () => this.value(depth + 1))
  }

  /** Stands at each item of a list or an object, whose end is the closing bracket. */
  *#until(closing: string): Generator<undefined, void, undefined> {
    this.#at++
    for (;;) {
      this.#take(gap)
      if (this.#text[this.#at] === closing) break
      yield
      this.#take(gap)
      if (this.#text[this.#at] === closing) break
      if (this.#text[this.#at] !== ',') throw this.#problem(`a comma or ${closing}`)
      this.#at++
    }
    this.#at++
  }

  #string(expected: string): string {
    const [at, written] = [this.#at, this.#take(string)]
    const text = written === undefined ? undefined : parsed(written)
    if (text === undefined) {
      this.#at = at
      throw this.#problem(expected)
    }
    if (written?.includes('\\')) checkWhole(text, this.#line())
    return text
  }

  #take(pattern: RegExp): string | undefined {
    pattern.lastIndex = this.#at
    const [found] = pattern.exec(this.#text) ?? []
    this.#at += found?.length ?? 0
    return found
  }

  #line(): number {
    while (this.#next < this.#at) {
      this.#lines++
      this.#next = this.#lineEnd(this.#next + 1)
    }
    return this.#lines
  }

  #lineEnd(from: number): number {
    const found = this.#text.indexOf('\n', from)
    return found < 0 ? this.#text.length : found
  }

  #problem(expected: string): SyntaxProblem {
    const found = /^\S{1,20}/.exec(this.#text.slice(this.#at))?.[0]
    const problem = found === undefined ? 'it ends' : `there is ${found}`
    return new SyntaxProblem(this.#line(), `${problem} where JSON has ${expected}`)
  }
}

/** Undefined: an escape that there is not, or a tab. */
function parsed(written: string): string | undefined {
  try {
    return String(JSON.parse(written))
  } catch {
    return undefined
  }
}
