// key-lines.ts: a line of JSON for each key, as `get -w jsonl` prints them and scripts write them:
//
//     {"key":"app/a","value":"1"}
//     {"key":"app/b","valueBase64":"/w=="}
//
// Unlike an export, nothing says that all of them are there, and they come in any order. There may
// be millions, so the lines are read again each time, and never kept.

import { parseJsonLine, rowBytes } from '../../../data/keyspace/export-file.js'
import {
  compareToRange,
  createExportSource,
  type ExportSource,
} from '../../../data/keyspace/export-source.js'
import { batchMax, createKeyValue } from '../../../data/keyspace/key-values.js'
import type { ClosableText } from '../../../data/keyspace/open-export.js'
import { readLines, type TextInput } from '../../../data/keyspace/text-lines.js'
import { UsageError } from '../../framework/command.js'
import type { ImportEntry } from './document.js'
import { parseJson } from './json.js'
import { KeyBloomFilter } from './key-bloom-filter.js'

/** Undefined: it is something else. @throws SourceError, UsageError naming the line */
export async function openJsonLines(text: ClosableText): Promise<ExportSource | undefined> {
  if (!(await isJsonLines(text))) return undefined
  const { name } = text
  const count = await validateAndCount(text)
  return createExportSource({
    name,
    directory: { prefix: Buffer.alloc(0), separator: Buffer.from('/') },
    revision: 0,
    count,
    ttls: new Map(),
    close: () => text.close(),
    async *pairs(range) {
      for await (const entries of readEntryBatches(text)) {
        yield entries.filter(({ key }) => compareToRange(key, range) === 0).map(createKeyValue)
      }
    },
  })
}

/** An answer of `get -w json`, which is a single line, however long. */
const otherFormatPattern = /^\ufeff?\s*([^\s{]|\{\s*"header")/

/** By the first line: an object of its own, with a key and a value. */
async function isJsonLines(text: TextInput): Promise<boolean> {
  const start = Buffer.alloc(64)
  await text.read(start, 0)
  if (otherFormatPattern.test(start.toString())) return false
  for await (const { lines } of readLines(text)) {
    const firstLine = lines.find((line) => line.trim() !== '')
    if (firstLine === undefined) continue
    try {
      const row = parseJsonLine(firstLine, { name: text.name, line: 1 })
      return 'key' in row && ('value' in row || 'valueBase64' in row)
    } catch {
      return false
    }
  }
  return false
}

async function* readEntryBatches(text: TextInput): AsyncGenerator<ImportEntry[], void, undefined> {
  const { name } = text
  for await (const { lines, line: firstLine } of readLines(text)) {
    let entries: ImportEntry[] = []
    for (const [index, lineText] of lines.entries()) {
      if (lineText.trim() === '') continue
      const line = firstLine + index
      const row = parseJsonLine(lineText, { name, line })
      const lineError = (reason: string) => new UsageError(`${name}, line ${line}: ${reason}`, 1)
      const key = rowBytes(row, 'key') ?? unquotedField(lineText, 'key')
      const value = rowBytes(row, 'value') ?? unquotedField(lineText, 'value')
      if (key === undefined || key.length === 0) throw lineError('the key is missing or empty')
      if (value === undefined)
        throw lineError('the value is not text; was it written with --decode?')
      entries.push({ key, value, line })
      if (entries.length < batchMax) continue
      yield entries
      entries = []
    }
    if (entries.length > 0) yield entries
  }
}

/** Programs leave the quotes out around 5432 and true. What counts is what they wrote. */
function unquotedField(line: string, field: string): Buffer | undefined {
  const row = parseJson(line)
  const node = row.kind === 'names' ? row.values.get(field) : undefined
  const hasValue = node?.kind === 'text' && node.text !== 'null'
  return hasValue ? Buffer.from(node.text) : undefined
}

/** Reads all of it once, so that a broken line is refused before anything is done. */
async function validateAndCount(text: TextInput): Promise<number> {
  const seenKeys = new KeyBloomFilter()
  const suspects = new Set<string>()
  let count = 0
  for await (const entries of readEntryBatches(text)) {
    for (const { key } of entries) if (seenKeys.add(key)) suspects.add(key.toString('latin1'))
    count += entries.length
    if (suspects.size < suspectsMax) continue
    await rejectDuplicates(text, suspects)
    suspects.clear()
  }
  if (suspects.size > 0) await rejectDuplicates(text, suspects)
  return count
}

/** In memory at a time. */
const suspectsMax = 50_000

async function rejectDuplicates(text: TextInput, suspects: ReadonlySet<string>): Promise<void> {
  const firstLineByKey = new Map<string, number>()
  for await (const entries of readEntryBatches(text)) {
    for (const { key, line } of entries) {
      const name = key.toString('latin1')
      if (!suspects.has(name)) continue
      const firstLine = firstLineByKey.get(name)
      if (firstLine !== undefined) {
        const problem = `${key} is there twice, first in line ${firstLine}`
        throw new UsageError(`${text.name}, line ${line}: ${problem}`, 1)
      }
      firstLineByKey.set(name, line)
    }
  }
}
