// notation.ts: whether a value is JSON or YAML, so that an edit cannot break it unnoticed, and how
// JSON of one line is laid out for it.

export interface Notation {
  readonly name: 'JSON' | 'YAML'
  /** Of a file, for the colours of an editor. */
  readonly extension: string
  /** Why a text is not written in it; undefined: it is. */
  problemOf(text: Buffer): string | undefined
}

/** Undefined: neither, or both, as a lone word or number, which to most people is a text. */
export async function notationOf(value: Buffer): Promise<Notation | undefined> {
  const text = value.toString()
  if (/^\s*[[{]/.test(text) && jsonProblem(text) === undefined) {
    return { name: 'JSON', extension: '.json', problemOf: (edited) => jsonProblem(String(edited)) }
  }
  const { isCollection, parseAllDocuments } = await import('yaml')
  const documents = (source: string) => {
    const all = parseAllDocuments(source)
    // Without any document it is an object of its own, with the same fields.
    return Array.isArray(all) ? all : [all]
  }
  const problemOf = (source: string): string | undefined => {
    const [problem] = documents(source).flatMap(({ errors }) => errors)
    return problem?.message.split('\n')[0]?.replace(/:$/, '')
  }
  const isYaml = documents(text).some(({ contents }) => isCollection(contents))
  if (!isYaml || problemOf(text) !== undefined) return undefined
  return { name: 'YAML', extension: '.yaml', problemOf: (edited) => problemOf(String(edited)) }
}

function jsonProblem(text: string): string | undefined {
  try {
    JSON.parse(text)
    return undefined
  } catch (error) {
    return error instanceof Error ? error.message : String(error)
  }
}

/**
 * JSON that is stored on one line, on many lines for an editor and back. Only the space between its
 * parts changes, so numbers and texts keep every character.
 */
interface Layout {
  readonly shown: string
  /** An edit as it is stored: on one line, or exactly as it was where only space has changed. */
  stored(edited: string): string
}

/** `text` is valid JSON. Undefined: it has lines already, and they are its author's business. */
export function jsonLayout(text: string): Layout | undefined {
  const line = text.trimEnd()
  if (line.includes('\n')) return undefined
  const parts = partsOf(line)
  const spacing = spacings.find((one) => onOneLine(parts, one) === line.trimStart()) ?? spacings[0]
  return {
    shown: onLines(parts) + text.slice(line.length),
    stored(edited) {
      const now = partsOf(edited)
      const isSame = now.length === parts.length && now.every((part, at) => part === parts[at])
      return isSame ? text : onOneLine(now, spacing) + text.slice(line.length)
    },
  }
}

const partsOf = (text: string): string[] =>
  text.match(/"(?:[^"\\]|\\.)*"|[{}[\],:]|[^\s{}[\],:"]+/g) ?? []

interface Spacing {
  readonly ','?: string
  readonly ':'?: string
}

/** As JavaScript, Go and jq write it; as Python does; and between the two. */
const spacings: readonly [Spacing, ...Spacing[]] = [{}, { ',': ', ', ':': ': ' }, { ':': ': ' }]

const onOneLine = (parts: readonly string[], spacing: Spacing): string =>
  parts.map((part) => spacing[part as keyof Spacing] ?? part).join('')

function onLines(parts: readonly string[]): string {
  let depth = 0
  const newLine = (): string => `\n${'  '.repeat(depth)}`
  const shown = parts.map((part, at) => {
    if (part === ',') return part + newLine()
    if (part === ':') return ': '
    if (part === '{' || part === '[') {
      if (/^[}\]]$/.test(parts[at + 1] ?? '')) return part
      depth++
      return part + newLine()
    }
    if (!/^[}\]]$/.test(part) || /^[{[]$/.test(parts[at - 1] ?? '')) return part
    depth--
    return newLine() + part
  })
  return shown.join('')
}
