// yaml.ts: reads YAML without making numbers, dates or nothing of what is written. Quotes, blocks,
// anchors and merged names mean what YAML defines; what cannot be said by keys with text, as a tag
// of another program, is refused.
import * as yaml from 'yaml'
import {
  base64Bytes,
  checkWhole,
  noNames,
  twice,
  type Written,
  type WrittenNames,
  WrittenProblem,
  type WrittenText,
} from './written.js'

/** What aliases may repeat: a few lines can stand for more than any memory. */
const repeatedCharactersMax = 16 * 1024 * 1024
/** An item without text takes memory, too. */
const itemCharacters = 64

/** @throws WrittenProblem */
export function readYaml(text: string): Written {
  const lineCounter = new yaml.LineCounter()
  // Only text: what looks like a number is none. Equal names are looked for here, faster.
  const options = { schema: 'failsafe', resolveKnownTags: false, uniqueKeys: false } as const
  const documents = [yaml.parseAllDocuments(text, { ...options, lineCounter })].flat()
  for (const { errors } of documents) {
    const [problem] = errors
    if (problem === undefined) continue
    const [what = ''] = problem.message.split(/ at line |\n/)
    throw new WrittenProblem(problem.linePos?.[0].line ?? 1, what)
  }
  const reader = new Reader(text, lineCounter)
  const [first, second] = documents.flatMap(({ contents }) => {
    // Of comments alone.
    const isEmpty = contents === null || (yaml.isScalar(contents) && contents.source === '')
    return isEmpty ? [] : [contents]
  })
  if (first === undefined) throw new WrittenProblem(1, noNames)
  if (second !== undefined) {
    const problem = 'a second document begins here; import each from a file of its own'
    throw new WrittenProblem(reader.lineOf(second), problem)
  }
  return reader.value(first)
}

const tagOf = (name: string): string => `tag:yaml.org,2002:${name}`
const textTags = ['str', 'int', 'float', 'bool', 'null', 'timestamp'].map(tagOf)

class Reader {
  readonly #source: string
  readonly #lines: yaml.LineCounter
  /** By name; a later one takes the place of an earlier one. */
  readonly #anchors = new Map<string, yaml.Node>()
  /** Nodes that contain the one at hand: an alias of one of them never ends. */
  readonly #open = new Set<yaml.Node>()
  /** Aliases that the node at hand is read for. */
  #aliases = 0
  #repeatedCharacters = 0

  constructor(source: string, lines: yaml.LineCounter) {
    this.#source = source
    this.#lines = lines
  }

  lineOf({ range }: yaml.Node): number {
    return Math.max(1, this.#lines.linePos(range?.[0] ?? 0).line)
  }

  /** `isFlow`: it stands between brackets. */
  value(node: yaml.Node, isFlow = false): Written {
    const line = this.lineOf(node)
    if (yaml.isAlias(node)) return this.#repeated(node, line)
    if (this.#aliases > 0) this.#count(itemCharacters, line)
    const { anchor } = node as { anchor?: string }
    if (anchor !== undefined && this.#aliases === 0) this.#anchors.set(anchor, node)
    if (this.#open.has(node)) throw new WrittenProblem(line, 'it contains itself')
    if (yaml.isScalar(node)) return this.#text(node, { line, isFlow })
    this.#open.add(node)
    const value = yaml.isMap(node) ? this.#names(node, line) : this.#list(node, line)
    this.#open.delete(node)
    return value
  }

  #repeated({ source }: yaml.Alias, line: number): Written {
    const node = this.#anchors.get(source)
    if (node === undefined) throw new WrittenProblem(line, `there is no &${source} above`)
    this.#aliases++
    const value = this.value(node)
    this.#aliases--
    return value
  }

  #count(characters: number, line: number): void {
    this.#repeatedCharacters += characters
    if (this.#repeatedCharacters <= repeatedCharactersMax) return
    throw new WrittenProblem(line, 'its aliases repeat more than 16 MB')
  }

  #list(node: yaml.Node, line: number): Written {
    this.#checkTag(node, line, [tagOf('seq')])
    const { items, flow } = node as yaml.YAMLSeq<yaml.Node>
    return { kind: 'list', line, items: items.map((one) => this.value(one, flow === true)) }
  }

  #names(map: yaml.YAMLMap, line: number): WrittenNames {
    this.#checkTag(map, line, [tagOf('map')])
    const values = new Map<string, Written>()
    const merged: Written[] = []
    const isFlow = map.flow === true
    for (const { key, value } of map.items as yaml.Pair<yaml.Node, yaml.Node | null>[]) {
      const name = this.value(key, isFlow)
      const written = value === null ? nothing(name.line) : this.value(value, isFlow)
      if (isMergeSign(key)) merged.push(written)
      else if (name.kind !== 'text') throw new WrittenProblem(name.line, 'a name must be text')
      else if (values.has(name.text)) throw new WrittenProblem(name.line, twice(name.text))
      else values.set(name.text, written)
    }
    // Its own names count more, and then those that were merged first.
    for (const one of merged.flatMap((all) => (all.kind === 'list' ? all.items : [all]))) {
      if (one.kind !== 'names') throw new WrittenProblem(one.line, 'what << merges must have names')
      for (const [name, value] of one.values) if (!values.has(name)) values.set(name, value)
    }
    return { kind: 'names', line, values }
  }

  #text(node: yaml.Scalar, { line, isFlow }: { line: number; isFlow: boolean }): WrittenText {
    const { source: text = '', tag } = node
    if (this.#aliases > 0) this.#count(text.length, line)
    if (tag === tagOf('binary')) {
      const bytes = base64Bytes(text)
      if (bytes === undefined) throw new WrittenProblem(line, 'it is not base64')
      return { kind: 'text', line, text: bytes.toString('base64'), bytes }
    }
    this.#checkTag(node, line, textTags)
    if (node.type === 'QUOTE_DOUBLE') checkWhole(text, line)
    if (node.type !== 'PLAIN' || tag === tagOf('str')) return { kind: 'text', line, text }
    const [from, to] = node.range ?? [0, 0]
    if (isFlow && /(^|\s)\/\/(\s|.*\n)/.test(this.#source.slice(from, to))) {
      throw new WrittenProblem(line, 'a comment begins with #, not with //')
    }
    return { kind: 'text', line, text, literal: literalOf(text) }
  }

  #checkTag(node: yaml.Node, line: number, known: readonly string[]): void {
    const { tag } = node as { tag?: string }
    if (tag === undefined || tag === '!' || known.includes(tag)) return
    throw new WrittenProblem(
      line,
      `import cannot store a value tagged ${tag.replace(tagOf(''), '!!')}`,
    )
  }
}

const nothing = (line: number): WrittenText => ({ kind: 'text', line, text: '', literal: 'null' })

/** In quotes it is a name like others. */
const isMergeSign = (key: yaml.Node): boolean =>
  yaml.isScalar(key) && key.type === 'PLAIN' && key.source === '<<'

/** What a list, which is stored as JSON, has without quotes. */
function literalOf(text: string): string | undefined {
  if (/^(~|null|Null|NULL|)$/.test(text)) return 'null'
  if (/^(true|True|TRUE|false|False|FALSE)$/.test(text)) return text.toLowerCase()
  return /^-?(0|[1-9]\d*)(\.\d+)?([eE][+-]?\d+)?$/.test(text) ? text : undefined
}
