// Compares the YAML parser with js-yaml on generated files.
import fc from 'fast-check'
import { FAILSAFE_SCHEMA, load, mergeTag, realMapTag } from 'js-yaml'
import { expect, test } from 'vitest'
import { type DocumentNode, WrittenProblem } from '../../../src/data/documents/document.js'
import { parseYaml } from '../../../src/data/documents/yaml.js'
import { repetitions } from '../../support/runner/repetitions.js'

const numRuns = repetitions({ always: 20, all: 200 })
const schema = FAILSAFE_SCHEMA.withTags(mergeTag, realMapTag)
const refused = Symbol('refused')

function readWithJsYaml(text: string): unknown {
  try {
    return load(text, { schema, maxTotalMergeKeys: -1 })
  } catch {
    return refused
  }
}

/** Returns the document in the shape that js-yaml uses. A likely mistake counts as a refusal. */
function readWithTsctl(text: string): unknown {
  try {
    const root = parseYaml(text, (mistake) => {
      throw mistake
    })
    return root.kind === 'names' ? toPlainValue(root) : refused
  } catch (error) {
    if (error instanceof WrittenProblem) return refused
    throw error
  }
}

function toPlainValue(node: DocumentNode): unknown {
  if (node.kind === 'text') return node.text
  if (node.kind === 'list') return node.items.map(toPlainValue)
  return new Map(Array.from(node.values, ([name, value]) => [name, toPlainValue(value)]))
}

const scalars = [
  'x',
  '1.10',
  '0644',
  'null',
  'a b',
  'a#b',
  'http://h:1',
  '"q\\tq"',
  "'it''s'",
  '<<',
]
const mergeKeys = [
  '<<',
  '<< ',
  '!!merge <<',
  '!!merge "<<"',
  "!!merge '<<'",
  '!<tag:yaml.org,2002:merge> <<',
]
const mergeLookalikes = ['"<<"', "'<<'", '!!str <<', '! <<']

type Kind = 'scalar' | 'list' | 'mapping'

/** Writes a valid document. There are only three anchor names, so that anchors are often reused. */
class DocumentWriter {
  readonly #choices: Iterator<number>
  /** The kind of each anchor's node, or 'open' while the node is being written. */
  readonly #anchors = new Map<string, { kind: Kind | 'open' }>()

  constructor(choices: Iterator<number>) {
    this.#choices = choices
  }

  write(): string {
    const lines = Array.from({ length: 5 }, (_, index) => `k${index}: ${this.#value(1, false)}\n`)
    return this.#pick(['', '---\n', '%YAML 1.1\n---\n', '# comment\n']) + lines.join('')
  }

  #pick<Item>(items: readonly Item[]): Item {
    const item = items[this.#choices.next().value % items.length]
    if (item === undefined) throw new Error('there is nothing to pick')
    return item
  }

  #value(depth: number, isFlow: boolean, wanted?: Kind): string {
    const aliases = [...this.#anchors]
      .filter(([, { kind }]) => (wanted ? kind === wanted : kind !== 'open'))
      .map(([name]) => `*${name}`)
    if (aliases.length > 0 && this.#pick([true, wanted !== undefined, false]))
      return this.#pick(aliases)
    const kind = wanted ?? this.#pick<Kind>(depth > 3 ? ['scalar'] : ['scalar', 'list', 'mapping'])
    const name = this.#pick(['p', 'q', 'r', '', ''])
    const anchor: { kind: Kind | 'open' } = { kind: 'open' }
    if (name !== '') this.#anchors.set(name, anchor)
    const text = this.#content(kind, depth, isFlow)
    anchor.kind = kind
    return name === '' ? text : `&${name} ${text}`
  }

  #content(kind: Kind, depth: number, isInFlow: boolean): string {
    const lineBreak = `\n${'  '.repeat(depth)}`
    if (kind === 'scalar') {
      const blocks = ['|', '>-'].map((style) => [style, 'one', 'two'].join(lineBreak))
      return this.#pick(isInFlow ? scalars : [...scalars, ...blocks, '"" # comment'])
    }
    const isFlow = isInFlow || this.#pick([true, false, false])
    const items =
      kind === 'list'
        ? Array.from({ length: this.#pick([1, 2]) }, () => this.#value(depth + 1, isFlow))
        : this.#fields(depth, isFlow)
    if (isFlow) return kind === 'list' ? `[${items.join(', ')}]` : `{${items.join(', ')}}`
    return items.map((item) => lineBreak + (kind === 'list' ? `- ${item}` : item)).join('')
  }

  #fields(depth: number, isFlow: boolean): string[] {
    const names = [this.#pick(['a', 'b']), this.#pick(['c', 'd', this.#pick(mergeLookalikes)])]
    const mergeCount = depth > 3 ? 0 : this.#pick([0, 1, 1, 2])
    for (let count = 0; count < mergeCount; count++)
      names.splice(this.#pick([0, 1, 2]), 0, this.#pick(mergeKeys))
    return names.map((name) => {
      const value = mergeKeys.includes(name)
        ? this.#mergeValue(depth + 1, isFlow)
        : this.#value(depth + 1, isFlow)
      const separator = isFlow ? ' ' : `\n${'  '.repeat(depth)}`
      const isExplicit = this.#pick([true, false, false, false, false])
      return isExplicit ? `? ${name}${separator}: ${value}` : `${name}: ${value}`
    })
  }

  #mergeValue(depth: number, isFlow: boolean): string {
    if (this.#pick([true, true, false])) return this.#value(depth, isFlow, 'mapping')
    return `[${this.#value(depth, true, 'mapping')}, ${this.#value(depth, true, 'mapping')}]`
  }
}

const documents = fc
  .infiniteStream(fc.noBias(fc.nat()))
  .map((choices) => new DocumentWriter(choices).write())

test('valid files give the same values as in js-yaml', () => {
  const property = fc.property(documents, fc.constantFrom('\n', '\r\n'), (document, lineEnd) => {
    const text = document.replaceAll('\n', lineEnd)
    const expected = readWithJsYaml(text)
    expect(expected).not.toBe(refused)
    expect(readWithTsctl(text)).toEqual(expected)
  })
  fc.assert(property, { numRuns, endOnFailure: true })
})

const edits = fc.record({
  position: fc.noBias(fc.nat()),
  removedCount: fc.constantFrom(0, 1, 1, 3),
  inserted: fc.constantFrom('', '', '', ...' \t\n:#&*"\',-[]{}|!\\', '\n=======\n'),
})

test('slightly broken files give the same values as in js-yaml, a warning or a refusal', () => {
  const property = fc.property(documents, edits, (document, edit) => {
    const start = edit.position % document.length
    const text =
      document.slice(0, start) + edit.inserted + document.slice(start + edit.removedCount)
    const actual = readWithTsctl(text)
    if (actual === refused) return
    // js-yaml is stricter about whitespace: it refuses some tabs between tokens, and some
    // indentation that is not ambiguous. Such a file must mean the same as with a space in place of
    // the tab, or as before the edit.
    const expected = [text, text.replace('\t', ' '), document]
      .map(readWithJsYaml)
      .find((value) => value !== refused)
    expect(actual, text).toEqual(expected)
  })
  fc.assert(property, { numRuns, endOnFailure: true })
})
