// This module reads an export file as a `Source`. By default an export is written as JSON Lines,
// which suits people, version control and `import`. The first line describes the export, and the
// last line shows that it is complete:
//
//     {"tsctlExport":1,"from":"staging:2379","prefix":"app","separator":"/","revision":7,"count":2}
//     {"key":"app/a","value":"1"}
//     {"key":"app/b","valueBase64":"/w==","lease":"694d81417acd4a0b","ttl":60}
//     {"end":2}
//
// Keys are sorted. Data that is not text is stored in base64, in a field whose name ends in
// `Base64`. A file without the last line was truncated and is rejected as a whole.

import { countWhile } from '../../../platform/count-while.js'
import type { KeyValueView } from '../../../protocol/etcd/key-value-view.js'
import { quoteGoString } from '../../../protocol/etcd/quote.js'
import { conflictMessage, isConflictMarker } from '../../documents/conflict-markers.js'
import { isInDirectory, type KeyDirectory } from '../key-directory.js'
import { createKeyValue } from '../key-values.js'
import { type ReadDetail, SourceError } from '../sources/source.js'
import { compareToRange, createExportSource, type ExportSource } from './export-source.js'
import { invalidLeaseMessage, parseLeaseField } from './lease-field.js'
import { type LinePosition, readLines, startOfText, type TextInput } from './text-lines.js'

/** The version of the export format. A file with a higher one was written by a newer tsctl. */
export const exportVersion = 1

/** Persisted format: the first line of an export. */
export interface StoredExportHeader {
  tsctlExport: number
  from: string
  /** The prefix as the user gave it. Every key equals it or lies below it. */
  prefix: Uint8Array
  /**
   * The separator between the path segments of keys. It determines which keys lie below the prefix.
   */
  separator: Uint8Array
  revision: number
  count: number
}

/** Persisted format: the line of one key in an export. */
export interface StoredExportRow {
  key: Uint8Array
  value: Uint8Array
  lease: string | undefined
  /** The TTL in seconds that the lease was granted with. */
  ttl: number | undefined
}

/**
 * Persisted format: a line in the metadata file of `export --to-dir`. It describes a key that has a
 * lease, or whose value ends with a line feed (`endsLine`).
 */
export interface StoredExportListEntry {
  key: Uint8Array
  lease: string | undefined
  ttl: number | undefined
  endsLine: true | undefined
}

/** Persisted format: the last line of an export, with the number of keys. */
export interface StoredExportEnd {
  end: number
}

export type RowFields = Readonly<Record<string, unknown>>

/** One parsed record of an export file, with its line number. */
export interface Row {
  readonly line: number
  readonly fields: RowFields
}

/** Consecutive rows, and the position from which they can be read again. */
export interface RowBatch {
  readonly position: LinePosition
  readonly rows: readonly Row[]
}

/**
 * Parses one export format into rows. `from` is the start of the file or a position from an earlier
 * read.
 */
export type ReadRows = (text: TextInput, from: LinePosition) => AsyncIterable<RowBatch>

/** Parses JSON Lines into rows, skipping blank lines. */
export const readJsonRows: ReadRows = async function* (text, from) {
  for await (const { lines, ...position } of readLines(text, from)) {
    const rows: Row[] = []
    for (const [index, lineText] of lines.entries()) {
      const line = position.line + index
      if (lineText.trim() !== '')
        rows.push({ line, fields: parseJsonLine(lineText, { name: text.name, line }) })
    }
    yield { position, rows }
  }
}

/**
 * Opens an export file as a source. It validates the whole file first, so that a damaged one is
 * rejected before anything is written.
 */
export async function openExportFile(
  text: TextInput & { close(): Promise<void> },
  readRows: ReadRows,
): Promise<ExportSource> {
  const { name } = text
  const indexer = new ExportIndexer(name)
  const { contents, keyIndex } = await indexer.read(readRows(text, startOfText))
  return createExportSource({
    name,
    ...contents,
    close: () => text.close(),
    async *keyValues(range, { detail = 'keys' } = {}) {
      let isPastRange = false
      for await (const { rows } of readRows(text, seekPosition(keyIndex, range.key))) {
        const kvs: KeyValueView[] = []
        for (const row of rows) {
          if ('tsctlExport' in row.fields) continue
          const key = 'end' in row.fields ? undefined : rowKey(row, name)
          const side = key === undefined ? 1 : compareToRange(key, range)
          isPastRange ||= side === 1
          if (key !== undefined && side === 0) kvs.push(rowKeyValue(key, row, { name, detail }))
        }
        if (kvs.length > 0) yield kvs
        if (isPastRange) return
      }
    },
  })
}

/**
 * An entry of the sparse index: the first key of a batch of rows, and the position of the batch.
 */
interface IndexEntry {
  key: Buffer
  position: LinePosition
}

/** Returns the position from which to read in order to find `key`. */
function seekPosition(keyIndex: readonly IndexEntry[], key: Buffer): LinePosition {
  const count = countWhile(keyIndex, (entry) => entry.key.compare(key) <= 0)
  return keyIndex[count - 1]?.position ?? startOfText
}

/**
 * Validates the rows of an export, and collects its header fields, lease TTLs and a sparse key
 * index.
 */
class ExportIndexer {
  readonly #name: string
  readonly #index: IndexEntry[] = []
  readonly #ttls = new Map<bigint, number | undefined>()
  #directory: KeyDirectory = { prefix: Buffer.alloc(0), separator: Buffer.from('/') }
  #count = 0
  #header: RowFields | undefined
  #endCount: unknown
  #lastKey: Buffer | undefined

  constructor(name: string) {
    this.#name = name
  }

  async read(batches: AsyncIterable<RowBatch>) {
    for await (const batch of batches) this.#add(batch)
    return this.#finish()
  }

  #add({ position, rows }: RowBatch): void {
    let isIndexed = false
    for (const row of rows) {
      const { line, fields } = row
      if (this.#endCount !== undefined) throw lineError(this.#name, line, afterEndMessage('data'))
      if (this.#header === undefined) this.#readHeader(fields)
      else if ('end' in fields) this.#readEnd(row)
      else {
        const key = this.#addKey(row)
        if (!isIndexed) this.#index.push({ key, position })
        isIndexed = true
      }
    }
  }

  #readHeader(header: RowFields): void {
    this.#header = validateHeader(header, this.#name)
    this.#directory = headerDirectory(header)
  }

  #readEnd({ line, fields }: Row): void {
    // In YAML, a `name: value` line that is appended to the file becomes a field of its last row.
    const extra = Object.keys(fields).find((name) => name !== 'end')
    if (extra !== undefined)
      throw lineError(this.#name, line, afterEndMessage(`field ${JSON.stringify(extra)}`))
    this.#endCount = fields.end
  }

  #addKey(row: Row): Buffer {
    const { line, fields } = row
    const key = rowKey(row, this.#name)
    if (this.#lastKey !== undefined && this.#lastKey.compare(key) >= 0) {
      const problem = this.#lastKey.equals(key)
        ? 'appears twice'
        : `is out of order: it must come before ${quoteGoString(this.#lastKey)}`
      throw lineError(this.#name, line, `the key ${quoteGoString(key)} ${problem}; ${editingHint}`)
    }
    if (!isInDirectory(key, this.#directory)) {
      const prefix = `the export's prefix ${quoteGoString(this.#directory.prefix)}`
      throw lineError(this.#name, line, `the key ${quoteGoString(key)} is not below ${prefix}`)
    }
    if (!hasBytes(fields, 'value')) throw lineError(this.#name, line, missingValueMessage(fields))
    const lease = rowLease(row, this.#name)
    if (lease !== 0n) this.#ttls.set(lease, rowTtl(fields))
    this.#lastKey = key
    this.#count++
    return key
  }

  /**
   * Returns what was collected. Throws SourceError if any part of the export is missing.
   */
  #finish() {
    if (this.#header === undefined) throw new SourceError(`${this.#name} is empty`)
    const { count } = this.#header
    const endCount = this.#endCount
    if (count === this.#count && endCount === count) {
      const revision = headerRevision(this.#header)
      const contents = { directory: this.#directory, revision, keyCount: count, ttls: this.#ttls }
      return { contents, keyIndex: this.#index }
    }
    // The numbers are spelled as in the file, without separators.
    const countText = `it has ${this.#count} ${this.#count === 1 ? 'key' : 'keys'}`
    if (typeof count === 'number' && this.#count > count) {
      const problem = `${this.#name} was edited: ${countText}, but its header says ${count}`
      throw new SourceError(`${problem}; set "count" and "end" to ${this.#count}; ${editingHint}`)
    }
    let problem: string
    if (count !== this.#count) problem = `${countText} instead of ${String(count)}`
    else if (endCount === undefined) problem = 'its last line is missing'
    else problem = `${countText}, but its last line says ${String(endCount)}`
    // An interruption always removes the last line.
    const cause =
      endCount === undefined
        ? 'was the export interrupted?'
        : `it seems to have been edited, but ${editingHint}`
    throw new SourceError(`${this.#name} is not complete: ${problem}; ${cause}`)
  }
}

const editingHint = 'only files from `export --nested` are meant to be edited'
const afterEndMessage = (what: string): string =>
  `unexpected ${what} after "end", which marks the end of the export; ${editingHint}`

const missingValueMessage = (fields: RowFields): string =>
  'value' in fields
    ? 'the value is not a string; are its quotes missing?'
    : 'the field "value" is missing'

export const lineError = (name: string, line: number, problem: string): SourceError =>
  new SourceError(`${name}, line ${line}: ${problem}`)

/**
 * Matches a line with only a key and a value, neither containing escapes. Most lines are like that
 * and can skip `JSON.parse()`. That function takes twice as long, and the short strings that it
 * creates are not freed until memory is nearly full.
 */
const simpleRowPattern = /^\{"key":"([^"\\\p{Cc}]*)","value":"([^"\\\p{Cc}]*)"\}\r?$/u

/**
 * Parses one line as a JSON object. Throws SourceError, with `name` and `line`, if it is not one.
 */
export function parseJsonLine(
  text: string,
  { name, line }: { name: string; line: number },
): RowFields {
  const [, key, value] = simpleRowPattern.exec(text) ?? []
  if (key !== undefined) return { key, value }
  try {
    const value: unknown = JSON.parse(text)
    if (typeof value === 'object' && value !== null && !Array.isArray(value))
      return value as RowFields
  } catch {
    // Invalid JSON is rejected by the `throw` below.
  }
  if (isConflictMarker(text)) throw lineError(name, line, conflictMessage)
  if (/^\s*(#|\/\/)/.test(text)) throw lineError(name, line, 'JSON Lines cannot have comments')
  if (/\}\r\{/.test(text)) throw lineError(name, line, carriageReturnMessage)
  if (text.trim() === '{')
    throw lineError(name, line, 'the JSON is indented; write one object per line, as `jq -c` does')
  throw lineError(name, line, 'the line is not a JSON object')
}

export const carriageReturnMessage = 'the lines end with CR alone; convert them to LF or CRLF'

/**
 * Returns `row` if it is an export header of a supported version, and throws SourceError otherwise.
 */
export function validateHeader(row: RowFields, name: string): RowFields {
  if (typeof row.tsctlExport !== 'number') {
    throw new SourceError(`${name} was not written by \`tsctl export\``)
  }
  if (row.tsctlExport <= exportVersion) return row
  throw new SourceError(
    `${name} was written by a newer tsctl; ` +
      `upgrade tsctl to read export format ${row.tsctlExport}`,
  )
}

/** Returns the directory that an export header names. The separator defaults to `/`. */
export function headerDirectory(header: RowFields): KeyDirectory {
  const [prefix, separator] = [rowBytes(header, 'prefix'), rowBytes(header, 'separator')]
  return {
    prefix: prefix ?? Buffer.alloc(0),
    separator: separator === undefined || separator.length === 0 ? Buffer.from('/') : separator,
  }
}

export const headerRevision = ({ revision }: RowFields): number =>
  typeof revision === 'number' ? revision : 0

function rowKey({ line, fields }: Row, name: string): Buffer {
  const key = rowBytes(fields, 'key')
  if (key !== undefined && key.length > 0) return key
  throw lineError(name, line, 'the field "key" is missing, empty or not a string')
}

const noBytes = Buffer.alloc(0)

function rowKeyValue(
  key: Buffer,
  { line, fields }: Row,
  { name, detail }: { name: string; detail: ReadDetail },
): KeyValueView {
  if (detail === 'keys') return createKeyValue({ key, value: noBytes, lease: 0n })
  const value = rowBytes(fields, 'value')
  if (value === undefined) throw lineError(name, line, missingValueMessage(fields))
  return createKeyValue({ key, value, lease: rowLease({ line, fields }, name) })
}

/**
 * Returns the hexadecimal `lease` field of a row as a lease ID, or 0n if the key has no lease.
 * @throws SourceError
 */
export function rowLease({ line, fields }: Row, name: string): bigint {
  const lease = parseLeaseField(fields.lease, 16)
  if (lease === undefined) throw lineError(name, line, invalidLeaseMessage)
  return lease
}

/** Returns the TTL in seconds that the lease of a row was granted with, if the row has it. */
export const rowTtl = ({ ttl }: RowFields): number | undefined =>
  typeof ttl === 'number' ? ttl : undefined

const hasBytes = (row: RowFields, field: string): boolean =>
  typeof row[field] === 'string' || typeof row[`${field}Base64`] === 'string'

/**
 * Returns the bytes of `field`, which a row stores as text or, under the name `<field>Base64`, in
 * base64.
 */
export function rowBytes(row: RowFields, field: string): Buffer | undefined {
  const text = row[field]
  if (typeof text === 'string') return Buffer.from(text)
  const base64 = row[`${field}Base64`]
  return typeof base64 === 'string' ? Buffer.from(base64, 'base64') : undefined
}
