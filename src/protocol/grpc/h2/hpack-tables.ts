// hpack-tables.ts: the fields that a header block can name by number (RFC 7541 §2.3). The first 61
// are always the same; behind them comes what this connection's blocks put there, the newest first:
//
//     1 ... 61 | 62    ...    61 + count
//     static   | newest ... oldest, which goes first
import { type Field, fieldOverheadBytes, newField } from './field.js'
import { HpackError } from './huffman.js'

type TableEntry = readonly [name: string, value: string]

/**
 * Names and values by number, in the order of RFC 7541 appendix A; nothing has the number 0. Made
 * with little code, because every short command waits for it.
 */
export const staticTable: readonly (TableEntry | undefined)[] = [
  undefined,
  ...entriesForName(':authority', ''),
  ...entriesForName(':method', 'GET', 'POST'),
  ...entriesForName(':path', '/', '/index.html'),
  ...entriesForName(':scheme', 'http', 'https'),
  ...entriesForName(':status', '200', '204', '206', '304', '400', '404', '500'),
  ...entriesForName('accept-charset', ''),
  ...entriesForName('accept-encoding', 'gzip, deflate'),
  ...entriesWithoutValue(
    'accept-language accept-ranges accept access-control-allow-origin age allow',
  ),
  ...entriesWithoutValue('authorization cache-control content-disposition content-encoding'),
  ...entriesWithoutValue(
    'content-language content-length content-location content-range content-type',
  ),
  ...entriesWithoutValue('cookie date etag expect expires from host if-match if-modified-since'),
  ...entriesWithoutValue('if-none-match if-range if-unmodified-since last-modified link location'),
  ...entriesWithoutValue(
    'max-forwards proxy-authenticate proxy-authorization range referer refresh',
  ),
  ...entriesWithoutValue(
    'retry-after server set-cookie strict-transport-security transfer-encoding',
  ),
  ...entriesWithoutValue('user-agent vary via www-authenticate'),
]

function entriesForName(name: string, ...values: readonly string[]): TableEntry[] {
  const entries: TableEntry[] = []
  for (const value of values) entries.push([name, value])
  return entries
}

function entriesWithoutValue(names: string): TableEntry[] {
  const entries: TableEntry[] = []
  for (const name of names.split(' ')) entries.push([name, ''])
  return entries
}

export const firstDynamicIndex = staticTable.length

/** By number. Judged when they are first asked for: of most nobody ever does. */
const staticFields: (Field | undefined)[] = []

function staticField(index: number): Field | undefined {
  const cached = staticFields[index]
  if (cached !== undefined) return cached
  const entry = staticTable[index]
  if (entry === undefined) return undefined
  const field = newField(...entry)
  staticFields[index] = field
  return field
}

export class DynamicTable {
  /** A ring. The place of the nth field that went in is the remainder of n. */
  readonly #slots: (Field | undefined)[] = []
  readonly #capacity: number
  /** How many went in so far, and how many of them have gone again. */
  #insertedCount = 0
  #evictedCount = 0
  sizeBytes = 0
  #maxBytes: number

  /** `bytesMax` is also the most that resize() may ask for. */
  constructor(maxBytes: number) {
    this.#maxBytes = maxBytes
    this.#capacity = Math.floor(maxBytes / fieldOverheadBytes)
  }

  /** The field with that number, in whichever table. */
  at(index: number): Field {
    const position = this.#insertedCount - 1 - (index - firstDynamicIndex)
    const field = index < firstDynamicIndex ? staticField(index) : this.#fieldAtPosition(position)
    if (field === undefined) throw new HpackError(`index ${index} is in no table`)
    return field
  }

  /** What is larger than the table empties it, and that is no error (§4.4). */
  add(field: Field): void {
    this.#evict(Math.max(0, this.#maxBytes - field.size))
    if (field.size > this.#maxBytes) return
    this.#slots[this.#insertedCount++ % this.#capacity] = field
    this.sizeBytes += field.size
  }

  resize(maxBytes: number): void {
    this.#maxBytes = maxBytes
    this.#evict(maxBytes)
  }

  #fieldAtPosition(position: number): Field | undefined {
    return position < this.#evictedCount ? undefined : this.#slots[position % this.#capacity]
  }

  #evict(maxBytes: number): void {
    while (this.sizeBytes > maxBytes) {
      const slot = this.#evictedCount++ % this.#capacity
      this.sizeBytes -= (this.#slots[slot] as Field).size
      this.#slots[slot] = undefined
    }
  }
}
