// This module formats keys as the nested YAML that `import` flattens again. A name may contain the
// separator, which is how keys that do not fit into a tree are written:
//
//     cache:
//       size: 64              cache/size
//     db: primary             db, which is also a directory
//     db/host: db1            db/host
import { isUtf8 } from 'node:buffer'
import { formatJson } from '../../output/value.js'
import { formatScalar, formatString } from '../../output/yaml.js'

export interface NestedEntry {
  /** The whole key, for error messages. */
  readonly key: Buffer
  /** The name that `import` reads as this key. It is not empty. */
  readonly name: string
  readonly value: Buffer
}

/** Path segments below this depth stay in one name, so that the indentation is bounded. */
const levelsMax = 16

/** YAML allows 1024 characters for a name, unless `?` introduces it. */
const simpleNameCharactersMax = 1000

const indentStep = '  '

/** Returns the fields of one mapping by name: a value, or the entries of a nested mapping. */
export function groupFields(
  entries: readonly NestedEntry[],
  separator: string,
  level = 0,
): ReadonlyMap<string, NestedEntry | NestedEntry[]> {
  const names = new Set(entries.map(({ name }) => name))
  const fields = new Map<string, NestedEntry | NestedEntry[]>()
  for (const entry of entries) {
    const end = entry.name.indexOf(separator)
    const segment = entry.name.slice(0, end)
    const rest = entry.name.slice(end + separator.length)
    const canNest = end > 0 && rest !== '' && !names.has(segment) && level < levelsMax
    const siblings = fields.get(segment)
    if (!canNest) fields.set(entry.name, entry)
    else if (Array.isArray(siblings)) siblings.push({ ...entry, name: rest })
    else fields.set(segment, [{ ...entry, name: rest }])
  }
  return fields
}

/** Yields the text of the file in chunks, each with the key that it is written for. */
export function* formatNested(
  entries: readonly NestedEntry[],
  separator: string,
  level = 0,
): Generator<{ key: Buffer; text: string }, void, undefined> {
  const indent = indentStep.repeat(level)
  for (const [name, field] of groupFields(entries, separator, level)) {
    let heading = formatName(name, indent)
    if (!Array.isArray(field)) {
      yield { key: field.key, text: `${heading} ${formatValue(field.value, indent)}\n` }
      continue
    }
    heading += '\n'
    for (const { key, text } of formatNested(field, separator, level + 1)) {
      yield { key, text: heading + text }
      heading = ''
    }
  }
}

/** Matches an integer that every YAML tool writes back unchanged. */
const integerPattern = /^(0|[1-9]\d{0,14})$/

function formatName(name: string, indent: string): string {
  // Without quotes, `import` would take a first line with these for a .env file or an export.
  const isMisleading = name.includes('=') || name.startsWith('tsctlExport')
  const quotedIfNeeded = isMisleading ? formatJson(name) : formatString(name)
  const text = integerPattern.test(name) ? name : quotedIfNeeded
  return text.length > simpleNameCharactersMax
    ? `${indent}? ${text}\n${indent}:`
    : `${indent}${text}:`
}

function formatValue(value: Buffer, indent: string): string {
  if (!isUtf8(value)) return `!!binary ${value.toString('base64')}`
  const text = value.toString()
  if (integerPattern.test(text) || text === 'true' || text === 'false') return text
  // JSON and regular expressions are easier to edit without escapes.
  if (/["\\]/.test(text) && /^[ -~]*$/.test(text)) return `'${text.replaceAll("'", "''")}'`
  return formatScalar(text, indent + indentStep)
}
