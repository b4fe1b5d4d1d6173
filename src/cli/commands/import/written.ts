// written.ts: an object of JSON or YAML as it is written. A key holds text: `1.10`, `0644` and an
// id of twenty digits are stored as they stand in the file, so nothing becomes a number on the way.

export type Written = WrittenText | WrittenList | WrittenNames

interface At {
  /** Counted from one. */
  readonly line: number
}

export interface WrittenText extends At {
  readonly kind: 'text'
  readonly text: string
  /** As it stands in a list, which is stored as JSON; absent: in quotes. */
  readonly literal?: string | undefined
  /** What the text stands for, where that is no text. */
  readonly bytes?: Buffer | undefined
}

export interface WrittenList extends At {
  readonly kind: 'list'
  readonly items: readonly Written[]
}

export interface WrittenNames extends At {
  readonly kind: 'names'
  readonly values: ReadonlyMap<string, Written>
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
export function checkWhole(text: string, line: number): void {
  if (!/\p{Surrogate}/u.test(text)) return
  throw new WrittenProblem(line, `${JSON.stringify(text)} has half a character, so it is not text`)
}

export const noNames = 'it holds no names with values'
export const twice = (name: string): string =>
  `the name ${JSON.stringify(name)} is there twice, but must be unique`

export interface Entry {
  readonly key: Buffer
  readonly value: Buffer
  readonly line: number
}

/** Names become levels, each value a key: `{"db":{"port":5432}}` is `db/port`. */
export function* nested(
  { values }: WrittenNames,
  separator: string,
  above = '',
): Generator<Entry, void, undefined> {
  for (const [name, value] of values) {
    const { line } = value
    if (name === '') {
      const place = above === '' ? '' : ` below ${above.slice(0, -separator.length)}`
      throw new WrittenProblem(line, `there is an empty name${place}`)
    }
    const key = above + name
    if (value.kind === 'names') yield* nested(value, separator, key + separator)
    else yield { key: Buffer.from(key), value: bytesOf(value), line }
  }
}

const bytesOf = (value: WrittenText | WrittenList): Buffer =>
  value.kind === 'list' ? Buffer.from(jsonOf(value)) : (value.bytes ?? Buffer.from(value.text))

function jsonOf(value: Written): string {
  if (value.kind === 'text') return value.literal ?? JSON.stringify(value.text)
  if (value.kind === 'list') return `[${value.items.map(jsonOf)}]`
  return `{${Array.from(value.values, ([name, one]) => `${JSON.stringify(name)}:${jsonOf(one)}`)}}`
}

/** Undefined: it is something else. Buffer takes any text and leaves out what it cannot read. */
export function base64Bytes(text: string): Buffer | undefined {
  const written = text.replace(/\s/g, '')
  const isBase64 = written.length % 4 === 0 && /^[A-Za-z0-9+/]*={0,2}$/.test(written)
  return isBase64 ? Buffer.from(written, 'base64') : undefined
}
