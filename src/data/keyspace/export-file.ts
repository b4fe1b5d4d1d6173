// export-file.ts: keys as lines of JSON, for people, for version control and for `import`. The
// first line says what they are of, the last one that all of them are there:
//
//     {"tsctlExport":1,"from":"staging:2379","prefix":"app","separator":"/","revision":7,"count":2}
//     {"key":"app/a","value":"1"}
//     {"key":"app/b","valueBase64":"/w==","lease":"694d81417acd4a0b","ttl":60}
//     {"end":2}
//
// Keys are in order. What is not text is base64, in a field whose name says so. A file without its
// end was cut off, and nothing of it is taken.
import type { KeyValueView } from '../../protocol/etcd/key-value-view.js'
import { compareToRange, createExportSource, type ExportSource } from './export-source.js'
import { isInDirectory, type KeyDirectory } from './key-directory.js'
import { createKeyValue } from './key-values.js'
import { type ReadDetail, SourceError } from './source.js'
import { type LinePosition, readLines, startOfText, type TextInput } from './text-lines.js'

/** Of the format; a file with a higher one was written by a newer version. */
export const exportVersion = 1

/** Persisted format: the first line of an export. */
export interface StoredExportHeader {
  tsctlExport: number
  from: string
  /** As it was named; every key is it or is below it. */
  prefix: Uint8Array
  /** What stands between the names of keys: it decides what is below the prefix. */
  separator: Uint8Array
  revision: number
  count: number
}

/** Persisted format: the line of one key in an export. */
export interface StoredExportRow {
  key: Uint8Array
  value: Uint8Array
  lease: string | undefined
  /** Seconds that the lease was granted for. */
  ttl: number | undefined
}

/** Persisted format: in an exported folder's list, a key with a lease or a final line feed. */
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

export type Fields = Readonly<Record<string, unknown>>

export interface Row {
  readonly line: number
  readonly fields: Fields
}

/** Rows that follow each other, and where reading can begin to get them again. */
export interface RowBatch {
  readonly position: LinePosition
  readonly rows: readonly Row[]
}

/** How a format is read, from a place on that an earlier reading has told. */
export type ReadRows = (text: TextInput, from: LinePosition) => AsyncIterable<RowBatch>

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

/** Reads the whole file once, so that a broken one is refused before anything is done. */
export async function openExportFile(
  text: TextInput & { close(): Promise<void> },
  readRows: ReadRows,
): Promise<ExportSource> {
  const { name } = text
  const indexer = new ExportIndexer(name)
  for await (const batch of readRows(text, startOfText)) indexer.add(batch)
  const { directory, revision, count, index: keyIndex, ttls } = indexer.finish()
  return createExportSource({
    name,
    directory,
    revision,
    count,
    ttls,
    close: () => text.close(),
    async *pairs(range, { detail = 'keys' } = {}) {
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
      // Keys that are missing now would be deleted by --prune.
      throw new SourceError(`${name} was changed while it was read`)
    },
  })
}

/** The first key of a portion, and where that begins. */
interface IndexEntry {
  key: Buffer
  position: LinePosition
}

/** Where a reading begins that does not miss the key. */
function seekPosition(keyIndex: readonly IndexEntry[], key: Buffer): LinePosition {
  let [low, high] = [0, keyIndex.length]
  while (low < high) {
    const middle = (low + high) >> 1
    if ((keyIndex[middle]?.key.compare(key) ?? 1) <= 0) low = middle + 1
    else high = middle
  }
  return keyIndex[low - 1]?.position ?? startOfText
}

class ExportIndexer {
  readonly #name: string
  readonly index: IndexEntry[] = []
  readonly ttls = new Map<bigint, number | undefined>()
  directory: KeyDirectory = { prefix: Buffer.alloc(0), separator: Buffer.from('/') }
  revision = 0
  count = 0
  #header: Fields | undefined
  #endCount: unknown
  #lastKey: Buffer | undefined

  constructor(name: string) {
    this.#name = name
  }

  add({ position, rows }: RowBatch): void {
    let isIndexed = false
    for (const row of rows) {
      const { line, fields } = row
      if (this.#endCount !== undefined)
        throw lineError(this.#name, line, 'nothing may follow the end')
      if (this.#header === undefined) this.#readHeader(fields)
      else if ('end' in fields) this.#endCount = fields.end
      else {
        const key = this.#addKey(row)
        if (!isIndexed) this.index.push({ key, position })
        isIndexed = true
      }
    }
  }

  #readHeader(header: Fields): void {
    this.#header = validateHeader(header, this.#name)
    this.directory = headerDirectory(header)
    this.revision = headerRevision(header)
  }

  #addKey(row: Row): Buffer {
    const { line, fields } = row
    const key = rowKey(row, this.#name)
    if (this.#lastKey !== undefined && this.#lastKey.compare(key) >= 0) {
      throw lineError(this.#name, line, 'the keys are not in order, or one is there twice')
    }
    if (!isInDirectory(key, this.directory))
      throw lineError(this.#name, line, 'the key is not below the prefix')
    if (!hasBytes(fields, 'value')) throw lineError(this.#name, line, missingValueMessage(fields))
    const lease = rowLease(fields)
    if (lease !== 0n) this.ttls.set(lease, typeof fields.ttl === 'number' ? fields.ttl : undefined)
    this.#lastKey = key
    this.count++
    return key
  }

  /** @throws SourceError unless everything that the export had is there */
  finish(): this {
    if (this.#header === undefined) throw new SourceError(`${this.#name} is empty`)
    const { count } = this.#header
    const countText = `it has ${this.count} keys`
    let problem: string
    if (count !== this.count) problem = `${countText} of ${String(count)}`
    else if (this.#endCount === undefined) problem = 'its last line is missing'
    else if (this.#endCount !== count)
      problem = `${countText}, and its last line counts ${String(this.#endCount)}`
    else return this
    throw new SourceError(`${this.#name} is not complete: ${problem}; was the export interrupted?`)
  }
}

const missingValueMessage = (fields: Fields): string =>
  'value' in fields ? 'the value is not text; does it lack quotes?' : 'there is no value'

export const lineError = (name: string, line: number, problem: string): SourceError =>
  new SourceError(`${name}, line ${line}: ${problem}`)

/** Most lines. JSON.parse() takes twice as long, and keeps short texts until the memory is full. */
const simpleRowPattern = /^\{"key":"([^"\\\p{Cc}]*)","value":"([^"\\\p{Cc}]*)"\}\r?$/u

export function parseJsonLine(
  text: string,
  { name, line }: { name: string; line: number },
): Fields {
  const [, key, value] = simpleRowPattern.exec(text) ?? []
  if (key !== undefined) return { key, value }
  try {
    const value: unknown = JSON.parse(text)
    if (typeof value === 'object' && value !== null && !Array.isArray(value)) return value as Fields
  } catch {
    // Said below.
  }
  throw lineError(name, line, 'it is not a JSON object')
}

export function validateHeader(row: Fields, name: string): Fields {
  if (typeof row.tsctlExport !== 'number') {
    throw new SourceError(`${name} was not written by \`tsctl export\``)
  }
  if (row.tsctlExport <= exportVersion) return row
  throw new SourceError(`${name} was written by a newer tsctl: its format is ${row.tsctlExport}`)
}

/** Of a header, which names a prefix and mostly a separator. */
export function headerDirectory(header: Fields): KeyDirectory {
  const [prefix, separator] = [rowBytes(header, 'prefix'), rowBytes(header, 'separator')]
  return {
    prefix: prefix ?? Buffer.alloc(0),
    separator: separator === undefined || separator.length === 0 ? Buffer.from('/') : separator,
  }
}

export const headerRevision = ({ revision }: Fields): number =>
  typeof revision === 'number' ? revision : 0

function rowKey({ line, fields }: Row, name: string): Buffer {
  const key = rowBytes(fields, 'key')
  if (key !== undefined && key.length > 0) return key
  throw lineError(name, line, 'there is no key')
}

const noBytes = Buffer.alloc(0)

function rowKeyValue(
  key: Buffer,
  { line, fields }: Row,
  { name, detail }: { name: string; detail: ReadDetail },
): KeyValueView {
  if (detail === 'keys') return createKeyValue({ key, value: noBytes })
  const value = rowBytes(fields, 'value')
  if (value === undefined) throw lineError(name, line, missingValueMessage(fields))
  return createKeyValue({ key, value, lease: rowLease(fields) })
}

export function rowLease({ lease }: Fields): bigint {
  const isLeased = typeof lease === 'string' && /^[0-9a-f]{1,16}$/i.test(lease)
  return isLeased ? BigInt.asIntN(64, BigInt(`0x${lease}`)) : 0n
}

const hasBytes = (row: Fields, field: string): boolean =>
  typeof row[field] === 'string' || typeof row[`${field}Base64`] === 'string'

export function rowBytes(row: Fields, field: string): Buffer | undefined {
  const text = row[field]
  if (typeof text === 'string') return Buffer.from(text)
  const base64 = row[`${field}Base64`]
  return typeof base64 === 'string' ? Buffer.from(base64, 'base64') : undefined
}
