// This module selects and groups the keys of `export PREFIX --nested`, a YAML file for editing.
// `import --to-prefix PREFIX --prune` must find no difference between that file and the keys, so
// whatever `import` would refuse or read differently is refused here.

import { isUtf8 } from 'node:buffer'
import { displayText } from '../../../protocol/etcd/quote.js'
import { nestedCharactersMax } from '../../documents/parse-document.js'
import { destinationDirectory, findWholeKey } from '../import/destination.js'
import { isErrorMessage } from '../import/error-message.js'
import { childPrefix, directoryRanges, type KeyDirectory, startsWith } from '../key-directory.js'
import { type Source, SourceError } from '../sources/source.js'

export interface NestedEntry {
  /** The whole key, for error messages. */
  readonly key: Buffer
  /** The name that `import` reads as this key. It is not empty. */
  readonly name: string
  readonly value: Buffer
}

/** Path segments below this depth stay in one name, so that the indentation is bounded. */
const levelsMax = 16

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

/** Throws if `import --prune` would refuse the file as a likely mistake. */
export function requirePrunable(entries: readonly NestedEntry[], directory: KeyDirectory): void {
  const [first] = entries
  if (first === undefined) {
    const problem = `there are no keys to export under ${displayText(directory.prefix)}`
    throw new SourceError(problem)
  }
  if (isErrorMessage(entries, `${directory.separator}`)) {
    throw cannotExport(
      first.key,
      '`import --prune` would reject the file, because it has only field names that are ' +
        "typical of a server's error response; export without --nested",
    )
  }
  const { prefix, separator } = directory
  const topNames = [...groupFields(entries, `${separator}`).keys()].map((name) => ({
    name,
    line: 1,
  }))
  const wholeKey = findWholeKey(topNames, destinationDirectory(prefix, separator))
  if (wholeKey === undefined) return
  const { key } = entries.find(({ name }) => name.startsWith(wholeKey.name)) ?? first
  throw cannotExport(
    key,
    `its name in the file, ${JSON.stringify(wholeKey.name)}, ` +
      'repeats the prefix or looks like a full key, rather than a name relative to ' +
      `${displayText(prefix)}, so \`import\` would reject the file; export without --nested`,
  )
}

export const tooLargeError = (key: Buffer): SourceError =>
  new SourceError(
    `too much data for --nested: at the key ${displayText(key)}, the file would exceed the 4 MB ` +
      'that `import` reads; export fewer keys, or leave out --nested',
  )

const cannotExport = (key: Buffer, reason: string): SourceError =>
  new SourceError(`cannot export ${displayText(key)} with --nested: ${reason}`)

/** A character of the file stands for at most this many bytes of a value. */
const bytesPerCharacterMax = 3
/** The length of the shortest line, `a: 1` and a line feed, without its value. */
const lineCharactersMin = 4

export async function readEntries(source: Source, directory: KeyDirectory) {
  const entries: NestedEntry[] = []
  const leased: { count: number; firstKey?: Buffer } = { count: 0 }
  // This lower bound of the file's size ends the read before a large prefix fills the memory.
  let fileCharactersMin = 0
  for (const range of directoryRanges(directory)) {
    for await (const kvs of source.keyValues(range, { detail: 'values' })) {
      for (const { key, value, lease } of kvs) {
        if (lease !== 0n) {
          leased.count++
          leased.firstKey ??= key
          continue
        }
        fileCharactersMin += lineCharactersMin + value.length / bytesPerCharacterMax
        if (fileCharactersMin > nestedCharactersMax) throw tooLargeError(key)
        entries.push({ key, name: nameOf(key, directory), value })
      }
    }
  }
  return { entries, leased }
}

/** Returns the name that `import --to-prefix` turns into `key`; the inverse of `keyBelow`. */
function nameOf(key: Buffer, directory: KeyDirectory): string {
  const { separator } = directory
  const prefix = childPrefix(directory)
  if (!startsWith(key, prefix)) {
    const remedy = `to export only the keys under it, use the prefix ${displayText(prefix)}`
    throw cannotExport(
      key,
      `the prefix is itself a key, and nested YAML has no place for its value; ${remedy}`,
    )
  }
  const path = key.subarray(prefix.length)
  // `import` removes one leading separator from a name.
  const needsSeparator = path.length === 0 || startsWith(path, separator)
  const name = needsSeparator ? Buffer.concat([separator, path]) : path
  if (isUtf8(name)) return name.toString()
  throw cannotExport(key, 'the key is not text; export without --nested')
}
