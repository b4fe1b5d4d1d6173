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
  readonly row: Row
}

/** Collects rows. With a limit, it holds at most twice as many, and then discards the last half. */
export class RowSorter<Row> {
  readonly #order: RowOrder<Row>
  readonly #options: SortOptions<Row>
  readonly #held: HeldRow<Row>[] = []
  #heldBytes = 0
  /** The last row within the limit. A later row is needed only if it precedes this one. */
  #lastKept: HeldRow<Row> | undefined

  constructor(order: RowOrder<Row>, options: SortOptions<Row>) {
    this.#order = order
    this.#options = options
  }

  /** Throws if the rows that must be held exceed the memory limit. */
  add(row: Row): void {
    const { column, isDescending } = this.#order
    const { limit, retention } = this.#options
    const key = toSortKey(row, column)
    if (this.#lastKept && compareKeys(key, this.#lastKept.key, isDescending) >= 0) return
    const held = { key, row: retention ? retention.copy(row) : row }
    this.#held.push(held)
    this.#heldBytes += this.#sizeOf(held)
    const isFull = this.#heldBytes > heldBytesMax
    if (limit > 0 && (isFull || this.#held.length >= 2 * limit)) this.#sort()
    if (this.#heldBytes <= heldBytesMax) return
    const problem = `cannot sort more than ${this.#held.length} rows`
    throw new GeneralError(`${problem}; add a small --limit, or select fewer rows`)
  }

  /** Returns the first rows of all that were added. */
  finish(): Row[] {
    this.#sort()
    return this.#held.map(({ row }) => row)
  }

  #sort(): void {
    const { isDescending } = this.#order
    const { limit } = this.#options
    this.#held.sort((a, b) => compareKeys(a.key, b.key, isDescending))
    if (limit === 0) return
    for (const discarded of this.#held.splice(limit)) this.#heldBytes -= this.#sizeOf(discarded)
    this.#lastKept = this.#held[limit - 1]
  }

  #sizeOf({ key, row }: HeldRow<Row>): number {
    const keyBytes = typeof key === 'string' ? key.length : 0
    return rowOverheadBytes + keyBytes + (this.#options.retention?.sizeOf(row) ?? 0)
  }
}
