// document.ts: the YAML of the file of contexts. Every value is read as the text that stands there:
// a password of 0123 is neither 123 nor 83. Mistakes are told by line and never quote the file, in
// which passwords may stand.
import {
  type Document,
  isMap,
  isScalar,
  LineCounter,
  parseDocument,
  visit,
  type YAMLMap,
} from 'yaml'
import { UsageError } from '../context.js'

export interface ContextsDocument {
  readonly file: string
  readonly yaml: Document
  /** Plain texts, lists and mappings; aliases and merged keys are looked up. */
  readonly content: unknown
  /** Counted from 1: where the last of the keys stands, as far down as there are some. */
  lineOf(keys: readonly string[]): number
}

const reasons: Readonly<Record<string, string>> = {
  BAD_ALIAS: 'an alias (*) without its anchor (&); put quotes around a text that begins with *',
  BAD_INDENT: 'the indentation does not match the lines above',
  BAD_SCALAR_START: 'a text that begins with this character needs quotes',
  BLOCK_AS_IMPLICIT_KEY: 'a text with ": " in it needs quotes',
  DUPLICATE_KEY: 'this key appears twice',
  MISSING_CHAR: 'a quote, bracket or colon is missing here',
  MULTILINE_IMPLICIT_KEY: 'a colon is missing after a key',
  TAB_AS_INDENT: 'indent with spaces, not with tabs',
  TAG_RESOLVE_FAILED: 'put quotes around a text that begins with !',
}

export const mistake = (file: string, line: number, what: string): UsageError =>
  new UsageError(`${file}:${line}: ${what}`, 1)

/** @throws UsageError with the line of the first mistake */
export function parsedDocument(text: string, file: string): ContextsDocument {
  const lines = new LineCounter()
  const options = { schema: 'failsafe', merge: true, logLevel: 'silent' } as const
  const yaml = parseDocument(text, { ...options, lineCounter: lines })
  const lineAt = (offset: number): number => lines.linePos(offset).line
  const [problem] = [...yaml.errors, ...yaml.warnings]
  if (problem !== undefined) {
    const what = reasons[problem.code] ?? 'this is not YAML'
    throw mistake(file, lineAt(problem.pos[0]), what)
  }
  const lineOf = (keys: readonly string[]): number => {
    let node: unknown = yaml.contents
    let offset = 0
    for (const key of keys) {
      const pair = isMap(node) ? pairOf(node, key) : undefined
      if (pair === undefined) break
      if (isScalar(pair.key)) offset = pair.key.range?.[0] ?? offset
      node = pair.value
    }
    return lineAt(offset)
  }
  return { file, yaml, content: contentOf(yaml, lineAt, file), lineOf }
}

function contentOf(
  yaml: Document,
  lineOfOffset: (offset: number) => number,
  file: string,
): unknown {
  visit(yaml, {
    Alias(_key, alias) {
      if (alias.resolve(yaml) !== undefined) return
      throw mistake(file, lineOfOffset(alias.range?.[0] ?? 0), reasons.BAD_ALIAS ?? '')
    },
  })
  try {
    return yaml.toJS()
  } catch {
    // They multiply, or merge what is no mapping.
    throw new UsageError(`${file}: its aliases (*) cannot be followed`, 1)
  }
}

export const pairOf = (map: YAMLMap, key: string) =>
  map.items.find((pair) => isScalar(pair.key) && pair.key.value === key)
