// This module implements the HPACK tables, whose fields a header block references by index (RFC
// 7541 §2.3). The 61 static entries are followed by the connection's dynamic entries, newest first:
//
//     index   1 ... 61 | 62     ... 61 + number of dynamic entries
//     entry   static   | newest ... oldest (evicted first)
import { createField, type Field, fieldOverheadBytes } from './field.js'
import { HpackError } from './huffman.js'

type TableEntry = readonly [name: string, value: string]

/**
 * The static table (RFC 7541 Appendix A), in which index 0 is unused. It is written in a compact
 * form, because loading more code would slow down the start of every command.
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

/** The index of the newest dynamic table entry. */
export const firstDynamicIndex = staticTable.length

/**
 * The static entries as validated fields, by index. They are created lazily, because most are never
 * used.
 */
const staticFields: (Field | undefined)[] = []

function staticField(index: number): Field | undefined {
  const cached = staticFields[index]
  if (cached !== undefined) return cached
  const entry = staticTable[index]
  if (entry === undefined) return undefined
  const field = createField(...entry)
  staticFields[index] = field
  return field
}

/** The decoder's dynamic table. */
export class DynamicTable {
  /** A ring buffer. The nth inserted field is in slot n modulo `#capacity`. */
  readonly #slots: (Field | undefined)[] = []
  readonly #capacity: number
  /** The total numbers of fields that have been inserted and evicted. */
  #insertedCount = 0
  #evictedCount = 0
  #sizeBytes = 0
  #maxBytes: number

  /**
   * `maxBytes` is the initial size limit, and also the largest that may be passed to `resize()`.
   */
  constructor(maxBytes: number) {
    this.#maxBytes = maxBytes
    this.#capacity = Math.floor(maxBytes / fieldOverheadBytes)
  }

  get sizeBytes(): number {
    return this.#sizeBytes
  }

  /**
   * Returns the field at `index` in the static or dynamic table. Throws `HpackError` if there is
   * none.
   */
  at(index: number): Field {
    const position = this.#insertedCount - 1 - (index - firstDynamicIndex)
    const field = index < firstDynamicIndex ? staticField(index) : this.#fieldAtPosition(position)
    if (field === undefined) throw new HpackError(`invalid table index ${index}`)
    return field
  }

  /**
   * Inserts a field. One that is larger than the table empties it, which is not an error (RFC 7541
   * §4.4).
   */
  add(field: Field): void {
    this.#evict(Math.max(0, this.#maxBytes - field.size))
    if (field.size > this.#maxBytes) return
    this.#slots[this.#insertedCount++ % this.#capacity] = field
    this.#sizeBytes += field.size
  }

  resize(maxBytes: number): void {
    this.#maxBytes = maxBytes
    this.#evict(maxBytes)
  }

  #fieldAtPosition(position: number): Field | undefined {
    return position < this.#evictedCount ? undefined : this.#slots[position % this.#capacity]
  }

  #evict(maxBytes: number): void {
    while (this.#sizeBytes > maxBytes) {
      const slot = this.#evictedCount++ % this.#capacity
      this.#sizeBytes -= (this.#slots[slot] as Field).size
      this.#slots[slot] = undefined
    }
  }
}
