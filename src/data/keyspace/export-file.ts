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
import type { Pair } from '../../protocol/etcd/pair.js'
import { type Exported, exported, sideOf } from './exported.js'
import { isWithin, type Level } from './level.js'
import { newPair } from './pairs.js'
import { type Detail, SourceError } from './source.js'
import { beginning, type LineStart, linesFrom, type Text } from './text-lines.js'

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
export interface RowPortion {
  readonly place: LineStart
  readonly rows: readonly Row[]
}

/** How a format is read, from a place on that an earlier reading has told. */
export type ReadRows = (text: Text, from: LineStart) => AsyncIterable<RowPortion>

export const jsonRows: ReadRows = async function* (text, from) {
  for await (const { lines, ...place } of linesFrom(text, from)) {
    const rows: Row[] = []
    for (const [at, one] of lines.entries()) {
      const line = place.line + at
      if (one.trim() !== '') rows.push({ line, fields: objectOf(one, { name: text.name, line }) })
    }
    yield { place, rows }
  }
}

/** Reads the whole file once, so that a broken one is refused before anything is done. */
export async function exportFile(
  text: Text & { close(): Promise<void> },
  readRows: ReadRows,
): Promise<Exported> {
  const { name } = text
  const contents = new Contents(name)
  for await (const portion of readRows(text, beginning)) contents.add(portion)
  const { level, revision, count, marks, ttls } = contents.whole()
  return exported({
    ...{ name, level, revision, count, ttls },
    close: () => text.close(),
    async *pairs(range, { detail = 'keys' } = {}) {
      let isWhole = false
      for await (const { rows } of readRows(text, placeOf(marks, range.key))) {
        const pairs: Pair[] = []
        for (const row of rows) {
          if ('tsctlExport' in row.fields) continue
          const key = 'end' in row.fields ? undefined : keyOf(row, name)
          const side = key === undefined ? 1 : sideOf(key, range)
          isWhole ||= side === 1
          if (key !== undefined && side === 0) pairs.push(pairOf(key, row, { name, detail }))
        }
        if (pairs.length > 0) yield pairs
        if (isWhole) return
      }
      // Keys that are missing now would be deleted by --prune.
      throw new SourceError(`${name} was changed while it was read`)
    },
  })
}

/** The first key of a portion, and where that begins. */
interface Mark {
  key: Buffer
  place: LineStart
}

/** Where a reading begins that does not miss the key. */
function placeOf(marks: readonly Mark[], key: Buffer): LineStart {
  let [first, behind] = [0, marks.length]
  while (first < behind) {
    const middle = (first + behind) >> 1
    if ((marks[middle]?.key.compare(key) ?? 1) <= 0) first = middle + 1
    else behind = middle
  }
  return marks[first - 1]?.place ?? beginning
}

class Contents {
  readonly #name: string
  readonly marks: Mark[] = []
  readonly ttls = new Map<bigint, number | undefined>()
  level: Level = { prefix: Buffer.alloc(0), separator: Buffer.from('/') }
  revision = 0
  count = 0
  #header: Fields | undefined
  #end: unknown
  #last: Buffer | undefined

  constructor(name: string) {
    this.#name = name
  }

  add({ place, rows }: RowPortion): void {
    let isMarked = false
    for (const row of rows) {
      const { line, fields } = row
      if (this.#end !== undefined) throw wrong(this.#name, line, 'nothing may follow the end')
      if (this.#header === undefined) this.#begin(fields)
      else if ('end' in fields) this.#end = fields.end
      else {
        const key = this.#key(row)
        if (!isMarked) this.marks.push({ key, place })
        isMarked = true
      }
    }
  }

  #begin(header: Fields): void {
    this.#header = checkedHeader(header, this.#name)
    this.level = levelOf(header)
    this.revision = revisionOf(header)
  }

  #key(row: Row): Buffer {
    const { line, fields } = row
    const key = keyOf(row, this.#name)
    if (this.#last !== undefined && this.#last.compare(key) >= 0) {
      throw wrong(this.#name, line, 'the keys are not in order, or one is there twice')
    }
    if (!isWithin(key, this.level)) throw wrong(this.#name, line, 'the key is not below the prefix')
    if (!hasBytes(fields, 'value')) throw wrong(this.#name, line, noValue(fields))
    const lease = leaseOf(fields)
    if (lease !== 0n) this.ttls.set(lease, typeof fields.ttl === 'number' ? fields.ttl : undefined)
    this.#last = key
    this.count++
    return key
  }

  /** @throws SourceError unless everything that the export had is there */
  whole(): this {
    if (this.#header === undefined) throw new SourceError(`${this.#name} is empty`)
    const { count } = this.#header
    const has = `it has ${this.count} keys`
    let problem: string
    if (count !== this.count) problem = `${has} of ${String(count)}`
    else if (this.#end === undefined) problem = 'its last line is missing'
    else if (this.#end !== count) problem = `${has}, and its last line counts ${String(this.#end)}`
    else return this
    throw new SourceError(`${this.#name} is not complete: ${problem}; was the export interrupted?`)
  }
}

const noValue = (fields: Fields): string =>
  'value' in fields ? 'the value is not text; does it lack quotes?' : 'there is no value'

export const wrong = (name: string, line: number, what: string): SourceError =>
  new SourceError(`${name}, line ${line}: ${what}`)

/** Most lines. JSON.parse() takes twice as long, and keeps short texts until the memory is full. */
const plainRow = /^\{"key":"([^"\\\p{Cc}]*)","value":"([^"\\\p{Cc}]*)"\}\r?$/u

export function objectOf(text: string, { name, line }: { name: string; line: number }): Fields {
  const [, key, value] = plainRow.exec(text) ?? []
  if (key !== undefined) return { key, value }
  try {
    const value: unknown = JSON.parse(text)
    if (typeof value === 'object' && value !== null && !Array.isArray(value)) return value as Fields
  } catch {
    // Said below.
  }
  throw wrong(name, line, 'it is not a JSON object')
}

export function checkedHeader(row: Fields, name: string): Fields {
  if (typeof row.tsctlExport !== 'number') {
    throw new SourceError(`${name} was not written by \`tsctl export\``)
  }
  if (row.tsctlExport <= exportVersion) return row
  throw new SourceError(`${name} was written by a newer tsctl: its format is ${row.tsctlExport}`)
}

/** Of a header, which names a prefix and mostly a separator. */
export function levelOf(header: Fields): Level {
  const [prefix, separator] = [bytesOf(header, 'prefix'), bytesOf(header, 'separator')]
  return {
    prefix: prefix ?? Buffer.alloc(0),
    separator: separator === undefined || separator.length === 0 ? Buffer.from('/') : separator,
  }
}

export const revisionOf = ({ revision }: Fields): number =>
  typeof revision === 'number' ? revision : 0

function keyOf({ line, fields }: Row, name: string): Buffer {
  const key = bytesOf(fields, 'key')
  if (key !== undefined && key.length > 0) return key
  throw wrong(name, line, 'there is no key')
}

const noBytes = Buffer.alloc(0)

function pairOf(
  key: Buffer,
  { line, fields }: Row,
  { name, detail }: { name: string; detail: Detail },
): Pair {
  if (detail === 'keys') return newPair({ key, value: noBytes })
  const value = bytesOf(fields, 'value')
  if (value === undefined) throw wrong(name, line, noValue(fields))
  return newPair({ key, value, lease: leaseOf(fields) })
}

export function leaseOf({ lease }: Fields): bigint {
  const isLeased = typeof lease === 'string' && /^[0-9a-f]{1,16}$/i.test(lease)
  return isLeased ? BigInt.asIntN(64, BigInt(`0x${lease}`)) : 0n
}

const hasBytes = (row: Fields, field: string): boolean =>
  typeof row[field] === 'string' || typeof row[`${field}Base64`] === 'string'

export function bytesOf(row: Fields, field: string): Buffer | undefined {
  const text = row[field]
  if (typeof text === 'string') return Buffer.from(text)
  const base64 = row[`${field}Base64`]
  return typeof base64 === 'string' ? Buffer.from(base64, 'base64') : undefined
}
