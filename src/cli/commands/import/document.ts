// written.ts: an object of JSON or YAML as it is written. A key holds text: `1.10`, `0644` and an
// id of twenty digits are stored as they stand in the file, so nothing becomes a number on the way.

export type DocumentNode = ScalarNode | ListNode | MappingNode

interface SourcePosition {
  /** Counted from one. */
  readonly line: number
}

export interface ScalarNode extends SourcePosition {
  readonly kind: 'text'
  readonly text: string
  /** As it stands in a list, which is stored as JSON; absent: in quotes. */
  readonly literal?: string | undefined
  /** What the text stands for, where that is no text. */
  readonly bytes?: Buffer | undefined
}

export interface ListNode extends SourcePosition {
  readonly kind: 'list'
  readonly items: readonly DocumentNode[]
}

export interface MappingNode extends SourcePosition {
  readonly kind: 'names'
  readonly values: ReadonlyMap<string, DocumentNode>
}

/** What is wrong, and where; who knows the name of the file says it. */
export class WrittenProblem extends Error {
  readonly line: number

  constructor(line: number, problem: string) {
    super(problem)
    this.name = 'WrittenProblem'
    this.line = line
  }
}

/** It may be right in another language. */
export class SyntaxProblem extends WrittenProblem {}

/** An escape may stand for half of a character, which has no bytes. @throws WrittenProblem */
export function checkWellFormed(text: string, line: number): void {
  if (!/\p{Surrogate}/u.test(text)) return
  throw new WrittenProblem(line, `${JSON.stringify(text)} has half a character, so it is not text`)
}

export const notAMappingMessage = 'it holds no names with values'
export const duplicateNameMessage = (name: string): string =>
  `the name ${JSON.stringify(name)} is there twice, but must be unique`

export interface ImportEntry {
  readonly key: Buffer
  readonly value: Buffer
  readonly line: number
}

/** Names become levels, each value a key: `{"db":{"port":5432}}` is `db/port`. */
export function* flattenMapping(
  { values }: MappingNode,
  separator: string,
  prefix = '',
): Generator<ImportEntry, void, undefined> {
  for (const [name, value] of values) {
    const { line } = value
    if (name === '') {
      const location = prefix === '' ? '' : ` below ${prefix.slice(0, -separator.length)}`
      throw new WrittenProblem(line, `there is an empty name${location}`)
    }
    const key = prefix + name
    if (value.kind === 'names') yield* flattenMapping(value, separator, key + separator)
    else yield { key: Buffer.from(key), value: valueBytes(value), line }
  }
}

const valueBytes = (value: ScalarNode | ListNode): Buffer =>
  value.kind === 'list' ? Buffer.from(toJson(value)) : (value.bytes ?? Buffer.from(value.text))

function toJson(value: DocumentNode): string {
  if (value.kind === 'text') return value.literal ?? JSON.stringify(value.text)
  if (value.kind === 'list') return `[${value.items.map(toJson)}]`
  return `{${Array.from(value.values, ([name, child]) => `${JSON.stringify(name)}:${toJson(child)}`)}}`
}

/** Undefined: it is something else. Buffer takes any text and leaves out what it cannot read. */
export function decodeBase64(text: string): Buffer | undefined {
  const compactText = text.replace(/\s/g, '')
  const isBase64 = compactText.length % 4 === 0 && /^[A-Za-z0-9+/]*={0,2}$/.test(compactText)
  return isBase64 ? Buffer.from(compactText, 'base64') : undefined
}
