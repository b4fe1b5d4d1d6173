// This module formats keys as the nested YAML that `import` flattens again. A name may contain the
// separator, which is how keys that do not fit into a tree are written:
//
//     cache:
//       size: 64              cache/size
//     db: primary             db, which is also a directory
//     db/host: db1            db/host
//     zones:
//       - north               zones, with the value ["north"]

import { isUtf8 } from 'node:buffer'
import { InputError } from '../../../data/documents/file-text.js'
import { nestedCharactersMax } from '../../../data/documents/parse-document.js'
import {
  groupFields,
  type NestedEntry,
  readEntries,
  requirePrunable,
  tooLargeError,
} from '../../../data/keyspace/export/nested.js'
import type { KeyDirectory } from '../../../data/keyspace/key-directory.js'
import type { Source } from '../../../data/keyspace/sources/source.js'
import { JsonText } from '../../../data/values/json-text.js'
import { type CommandContext, CommandError } from '../../command.js'
import { formatJson } from '../../output/columns/value.js'
import { formatFieldValue, formatScalar, formatString } from '../../output/formats/yaml.js'
import { displayText } from '../../output/text/display-text.js'
import { checkHasKeys } from '../../runtime/guards/empty-sources.js'
import { skippedLeasesMessage } from '../../runtime/plans/plan-notices.js'

/** YAML allows 1024 characters for a name, unless `?` introduces it. */
const simpleNameCharactersMax = 1000

const indentStep = '  '

/** Writes the file only once it is complete, because it has no end marker. */
export async function exportNested(
  ctx: CommandContext,
  source: Source,
  { directory, leases }: { directory: KeyDirectory; leases?: 'skip' | undefined },
): Promise<void> {
  const { entries, leased } = await readEntries(source, directory)
  if (leased.firstKey !== undefined) {
    const others = leased.count > 1 ? ` and ${leased.count - 1} more` : ''
    const reason = 'keys with a lease are not exported with --nested'
    ctx.warning(`left out ${displayText(leased.firstKey)}${others}: ${reason}`)
  }
  if (entries.length === 0) await checkHasKeys(ctx, [{ source, directory }])
  requirePrunable(entries, directory)
  let fileText = ''
  for await (const { key, text } of formatNested(entries, `${directory.separator}`)) {
    fileText += text
    if (fileText.length > nestedCharactersMax) throw tooLargeError(key)
  }
  await ctx.out.write(fileText)
  if (leased.count > 0 && leases === undefined)
    throw new CommandError(skippedLeasesMessage, { code: 'conditionNotMet' })
}

/** Yields the text of the file in chunks, each with the key that it is written for. */
async function* formatNested(
  entries: readonly NestedEntry[],
  separator: string,
  level = 0,
): AsyncGenerator<{ key: Buffer; text: string }, void, undefined> {
  const indent = indentStep.repeat(level)
  const fields = groupFields(entries, separator, level)
  for (const [name, field] of fields) {
    let heading = formatName(name, indent)
    if (!Array.isArray(field)) {
      // With these fields, a list named `keys` could make the file look like an export.
      const isMisleading = name === 'keys' && (fields.has('end') || fields.has('tsctlExport'))
      const list = isMisleading ? undefined : await formatList(name, field.value, indent)
      const text = list ?? ` ${formatValue(field.value, indent)}\n`
      yield { key: field.key, text: heading + text }
      continue
    }
    heading += '\n'
    for await (const { key, text } of formatNested(field, separator, level + 1)) {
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

/** Returns the text after the name, unless importing a list would not give the same bytes. */
async function formatList(name: string, value: Buffer, indent: string) {
  const json = value.toString('latin1', 0, 1) === '[' ? JsonText.parse(`${value}`) : undefined
  if (json === undefined) return undefined
  const text = formatFieldValue(json, indent + indentStep)
  const { parseEntries } = await import('../../../data/keyspace/import/entries.js')
  try {
    const { entries, origin } = await parseEntries(formatName(name, indent) + text, {
      file: 'list.yaml',
      separator: '/',
      onMistake(mistake) {
        throw mistake
      },
    })
    return origin === 'settings' && entries[0]?.value.equals(value) ? text : undefined
  } catch (error) {
    if (error instanceof InputError) return undefined
    throw error
  }
}

function formatValue(value: Buffer, indent: string): string {
  if (!isUtf8(value)) return `!!binary ${value.toString('base64')}`
  const text = value.toString()
  if (integerPattern.test(text) || text === 'true' || text === 'false') return text
  // JSON and regular expressions are easier to edit without escapes.
  if (/["\\]/.test(text) && /^[ -~]*$/.test(text)) return `'${text.replaceAll("'", "''")}'`
  return formatScalar(text, indent + indentStep)
}
