// `export PREFIX --nested` writes a YAML file for editing. `import --to-prefix PREFIX --prune` must
// find no difference between that file and the keys, so whatever `import` would refuse or read
// differently is refused here. The file has no end marker, and is therefore written only once it is
// complete.

import { isUtf8 } from 'node:buffer'
import { nestedCharactersMax } from '../../../data/documents/parse-document.js'
import { destinationDirectory, findWholeKey } from '../../../data/keyspace/import/destination.js'
import {
  childPrefix,
  directoryRanges,
  type KeyDirectory,
  startsWith,
} from '../../../data/keyspace/key-directory.js'
import type { Source } from '../../../data/keyspace/sources/source.js'
import { type CommandContext, CommandError } from '../../framework/command.js'
import { displayText } from '../../output/display-text.js'
import { isErrorMessage } from '../import/error-message.js'
import { formatNested, groupFields, type NestedEntry } from './nested-yaml.js'

export async function exportNested(
  ctx: CommandContext,
  source: Source,
  directory: KeyDirectory,
): Promise<void> {
  const { entries, leased } = await readEntries(source, directory)
  if (leased.firstKey !== undefined) {
    const others = leased.count > 1 ? ` and ${leased.count - 1} more` : ''
    const reason = 'keys with a lease are not exported with --nested'
    ctx.warning(`left out ${displayText(leased.firstKey)}${others}: ${reason}`)
  }
  requirePrunable(entries, directory)
  let fileText = ''
  for (const { key, text } of formatNested(entries, `${directory.separator}`)) {
    fileText += text
    if (fileText.length > nestedCharactersMax) throw tooLargeError(key)
  }
  await ctx.write(fileText)
}

/** Throws if `import --prune` would refuse the file as a likely mistake. */
function requirePrunable(entries: readonly NestedEntry[], directory: KeyDirectory): void {
  const [first] = entries
  if (first === undefined) {
    const problem = `there are no keys to export under ${displayText(directory.prefix)}`
    throw new CommandError(problem)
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

const tooLargeError = (key: Buffer): CommandError =>
  new CommandError(
    `too much data for --nested: at the key ${displayText(key)}, the file would exceed the 4 MB ` +
      'that `import` reads; export fewer keys, or leave out --nested',
  )

const cannotExport = (key: Buffer, reason: string): CommandError =>
  new CommandError(`cannot export ${displayText(key)} with --nested: ${reason}`)

/** A character of the file stands for at most this many bytes of a value. */
const bytesPerCharacterMax = 3
/** The length of the shortest line, `a: 1` and a line feed, without its value. */
const lineCharactersMin = 4

async function readEntries(source: Source, directory: KeyDirectory) {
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
