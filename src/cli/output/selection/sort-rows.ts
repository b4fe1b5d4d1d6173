// This module sorts rows by a field, for --sort-by.
//
// Numbers come first, then times, and then all other text in the order of its bytes. A descending
// order reverses that. In both orders, rows that lack the field come last, and equal rows keep
// their order.
import { GeneralError } from '../../../platform/operating-error.js'
import type { Column } from '../columns/column.js'
import { fieldText } from './field-text.js'
import { compareOrdered, type OrderedValue, toOrderedValue } from './ordered-value.js'
import type { RowOrder } from './select-rows.js'

/** A string has one character for each byte. A missing or null field has no key. */
type SortKey = OrderedValue | number | string | undefined

function toSortKey<Row>(row: Row, column: Column<Row>): SortKey {
  const value = column.value(row)
  if (value === undefined || value === null) return undefined
  // This saves an object for each size, count and revision.
  if (typeof value === 'number' && Number.isFinite(value)) return value
  const ordered = toOrderedValue(value, column)
  if (ordered !== undefined) return ordered
  const text = fieldText(value)
  if (typeof text !== 'string') return text.toString('latin1')
  return nonAsciiPattern.test(text) ? Buffer.from(text).toString('latin1') : text
}

const nonAsciiPattern = /[^\p{ASCII}]/u

function compareKeys(a: SortKey, b: SortKey, isDescending: boolean): number {
  if (a === undefined || b === undefined) return Number(a === undefined) - Number(b === undefined)
  return isDescending ? compareAscending(b, a) : compareAscending(a, b)
}

function compareAscending(a: NonNullable<SortKey>, b: NonNullable<SortKey>): number {
  if (typeof a === 'number' && typeof b === 'number') return a - b
  if (typeof a === 'string') return typeof b !== 'string' || a > b ? 1 : -Number(a < b)
  return typeof b === 'string' ? -1 : compareOrdered(asOrdered(a), asOrdered(b))
}

const asOrdered = (key: OrderedValue | number): OrderedValue =>
  typeof key === 'number' ? { kind: 'number', rounded: key, exactText: undefined } : key

/** Returns the comparison of two rows, for a command that ranks rows while it computes them. */
export const compareRows =
  <Row>({ column, isDescending }: RowOrder<Row>) =>
  (a: Row, b: Row): number =>
    compareKeys(toSortKey(a, column), toSortKey(b, column), isDescending)

/** Says how a row is held until all rows have arrived. */
export interface RowRetention<Row> {
  /** Returns a row that stays valid until the end of its batch, if the source reuses the object. */
  detach?(row: Row): Row
  /** Returns a row that shares no memory with its source. */
  copy(row: Row): Row
  /** Returns the number of bytes in the keys and values of a held row. */
  sizeOf(row: Row): number
}

export interface SortOptions<Row> {
  /** The number of first rows to keep, or 0 for all. */
  readonly limit: number
  readonly retention?: RowRetention<Row> | undefined
}

/** The memory limit for the held rows: their keys and values, plus `rowOverheadBytes` each. */
const heldBytesMax = 256 * 1024 * 1024
const rowOverheadBytes = 200

interface HeldRow<Row> {
  readonly key: SortKey
  row: Row
  /** It is 0 until the row has been copied. */
  sizeBytes: number
}

/**
 * Collects rows. With a limit, it holds at most twice as many, and then discards the last half. A
 * row is copied only at the end of its batch, by when a later row may have displaced it.
 */
export class RowSorter<Row> {
  readonly #order: RowOrder<Row>
  readonly #options: SortOptions<Row>
  readonly #held: HeldRow<Row>[] = []
  #heldBytes = 0
  /** The held rows before this index have been copied. */
  #copiedCount = 0
  /** The last row within the limit. A later row is needed only if it precedes this one. */
  #lastKept: HeldRow<Row> | undefined

  constructor(order: RowOrder<Row>, options: SortOptions<Row>) {
    this.#order = order
    this.#options = options
  }

  /** Adds the rows that `matches` accepts. Throws if the held rows exceed the memory limit. */
  addBatch(batch: Iterable<Row>, matches: (row: Row) => boolean): void {
    const { column, isDescending } = this.#order
    const { limit, retention } = this.#options
    for (const row of batch) {
      if (!matches(row)) continue
      const key = toSortKey(row, column)
      if (this.#lastKept && compareKeys(key, this.#lastKept.key, isDescending) >= 0) continue
      this.#held.push({ key, row: retention?.detach ? retention.detach(row) : row, sizeBytes: 0 })
      if (limit > 0 && this.#held.length >= 2 * limit) this.#sort()
    }
    this.#copyRows()
  }

  /** Returns the first rows of all that were added. */
  finish(): Row[] {
    this.#sort()
    return this.#held.map(({ row }) => row)
  }

  #copyRows(): void {
    const { limit, retention } = this.#options
    for (let held = this.#held[this.#copiedCount]; held; held = this.#held[this.#copiedCount]) {
      this.#copiedCount++
      if (held.sizeBytes > 0) continue
      if (retention) held.row = retention.copy(held.row)
      const keyBytes = typeof held.key === 'string' ? held.key.length : 0
      held.sizeBytes = rowOverheadBytes + keyBytes + (retention?.sizeOf(held.row) ?? 0)
      this.#heldBytes += held.sizeBytes
      if (this.#heldBytes > heldBytesMax && limit > 0) this.#sort()
      if (this.#heldBytes <= heldBytesMax) continue
      const count = this.#held.filter(({ sizeBytes }) => sizeBytes > 0).length
      throw new GeneralError(
        `cannot sort more than ${count} rows; add a small --limit, or select fewer rows`,
      )
    }
  }

  #sort(): void {
    const { isDescending } = this.#order
    const { limit } = this.#options
    this.#held.sort((a, b) => compareKeys(a.key, b.key, isDescending))
    this.#copiedCount = 0
    if (limit === 0) return
    for (const { sizeBytes } of this.#held.splice(limit)) this.#heldBytes -= sizeBytes
    this.#lastKept = this.#held[limit - 1]
  }
}
