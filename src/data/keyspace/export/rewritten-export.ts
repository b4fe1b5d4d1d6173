// This module reads an export that another program has saved again as one YAML or JSON document,
// with its fields in any order. Such a file cannot be read in parts, so its size is limited.
import { isUtf8 } from 'node:buffer'
import { looksLikeJson } from '../../documents/json.js'
import { nestedCharactersMax } from '../../documents/parse-document.js'
import { batchKeysMax } from '../key-values.js'
import { SourceError } from '../sources/source.js'
import { openExportFile, type RowFields } from './export-file.js'
import type { ExportSource } from './export-source.js'
import type { TextInput } from './text-lines.js'

const fieldNamePattern = /^(tsctlExport|from|(prefix|separator)(Base64)?|revision|count|keys|end)$/

/**
 * Returns undefined for any other file, such as settings that have a field named `keys`.
 * @throws SourceError
 */
export async function openRewrittenExport(
  text: TextInput & { close(): Promise<void> },
): Promise<ExportSource | undefined> {
  const buffer = Buffer.allocUnsafe(nestedCharactersMax + 1)
  const size = await text.read(buffer, 0)
  if (size === buffer.length || !isUtf8(buffer.subarray(0, size))) return undefined
  const content = buffer.toString('utf8', 0, size).replace(/^\ufeff/, '')
  if (!/\b(tsctlExport|end)["']?\s*:/.test(content)) return undefined
  if (/^\s*\{"end":\d+\}\r?\n\{/.test(content))
    throw new SourceError(`${text.name} is an export whose lines were reordered; export it again`)
  if (hasOriginalLayout(content)) return undefined
  const fields = toRowFields(await parseDocument(content), text.name)
  if (fields === undefined) return undefined
  if (!looksLikeJson(content))
    (await import('./yaml-rows.js')).checkExportSpaces(content, { name: text.name, firstLine: 1 })
  const rows = fields.map((it) => ({ line: 1, fields: it }))
  return openExportFile(text, async function* (_text, from) {
    for (let offset = from.offset; offset < rows.length; offset += batchKeysMax) {
      yield {
        position: { offset, line: 1 },
        rows: rows.slice(offset, offset + batchKeysMax),
      }
    }
  })
}

/** `readYamlRows` reports the errors of such a file, with their line numbers. */
function hasOriginalLayout(content: string): boolean {
  const names = (content.match(/^\w+(?=:)/gm) ?? []).filter((it) => fieldNamePattern.test(it))
  return (
    /^tsctlExport (.* )?count keys( end)?$/.test(names.join(' ')) && !/^keys: *\[/m.test(content)
  )
}

/** Returns undefined for an invalid document, whose error the caller's other readers report. */
async function parseDocument(content: string): Promise<unknown> {
  const yaml = looksLikeJson(content) ? undefined : await import('../../documents/yaml-parser.js')
  try {
    if (yaml === undefined) return JSON.parse(content)
    const document = yaml.parseYamlDocument(content)
    return document.errors.length + document.warnings.length === 0 ? document.toJS() : undefined
  } catch {
    return undefined
  }
}

const isMapping = (value: unknown): value is RowFields =>
  typeof value === 'object' && value !== null && !Array.isArray(value)

/** Returns the header, the keys and the end, as the lines of an export in JSON Lines have them. */
function toRowFields(document: unknown, name: string): RowFields[] | undefined {
  // `jq -s` collects the lines in a list.
  if (Array.isArray(document))
    return document.every(isMapping) && document[0]?.tsctlExport ? document : undefined
  if (!isMapping(document)) return undefined
  const { keys, end, ...header } = document
  const rows = keys ?? []
  if (!Array.isArray(rows) || !rows.every(isMapping) || keys === undefined) return undefined
  const otherField = Object.keys(document).find((field) => !fieldNamePattern.test(field))
  if ('tsctlExport' in header) {
    if (otherField === undefined) return [header, ...rows, { end }]
    throw new SourceError(`${name} is an export with the unknown field "${otherField}"`)
  }
  const hasKeys = rows.every((row) => 'key' in row || 'keyBase64' in row)
  if (otherField !== undefined || !hasKeys || end !== rows.length) return undefined
  throw new SourceError(
    `${name} has the keys of an export, but the header of that export is missing`,
  )
}
