// This module sorts rows by the fields of --sort-by, and holds only those that --limit may need.
// `sort-field.ts` defines the order of one field. Equal rows keep their order.
import { GeneralError } from '../../../platform/operating-error.js'
import type { RowOrder } from './select-rows.js'
import { compareKeys, SortField, type SortKey, toSortKey } from './sort-field.js'

function compareKeyLists(a: readonly SortKey[], b: readonly SortKey[], direction: number): number {
  let result = 0
  for (let index = 0; index < a.length && result === 0; index++)
    result = compareKeys(a[index], b[index], direction)
  return result
}

/** Returns the comparison of two rows, for a command that ranks rows while it computes them. */
export function compareRows<Row>({ columns, isDescending }: RowOrder<Row>) {
  const keysOf = (row: Row) => columns.map((column) => toSortKey(column.value(row), column))
  return (a: Row, b: Row): number => compareKeyLists(keysOf(a), keysOf(b), isDescending ? -1 : 1)
}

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
  /** The key of each field. */
  readonly keys: readonly SortKey[]
  row: Row
  /** It is 0 until the row has been copied. */
  sizeBytes: number
}

/**
 * Collects rows. With a limit, it discards the rows beyond it whenever their number has doubled. A
 * row is copied only at the end of its batch, by when a later row may have displaced it.
 */
export class RowSorter<Row> {
  readonly #order: RowOrder<Row>
  readonly #options: SortOptions<Row>
  readonly #fields: readonly SortField<Row>[]
  readonly #direction: number
  /** Equal rows are in the order of their arrival. */
  #held: HeldRow<Row>[] = []
  #heldBytes = 0
  /** The held rows before this index have been copied. */
  #copiedCount = 0
  #addedCount = 0
  /** The last row within the limit. A later row is needed only if it precedes this one. */
  #lastKept: HeldRow<Row> | undefined

  constructor(order: RowOrder<Row>, options: SortOptions<Row>) {
    this.#order = order
    this.#options = options
    this.#fields = order.columns.map((column) => new SortField(column, order.keyOf))
    this.#direction = order.isDescending ? -1 : 1
  }

  /** Adds the rows that `matches` accepts. Throws if the held rows exceed the memory limit. */
  addBatch(batch: Iterable<Row>, matches: (row: Row) => boolean): void {
    const { limit, retention } = this.#options
    for (const row of batch) {
      if (!matches(row)) continue
      this.#addedCount++
      const keys = this.#fields.map((field) => field.read(row))
      if (this.#lastKept && compareKeyLists(keys, this.#lastKept.keys, this.#direction) >= 0)
        continue
      this.#held.push({ keys, row: retention?.detach ? retention.detach(row) : row, sizeBytes: 0 })
      if (this.#held.length === 2 * limit) this.#discard()
    }
    this.#copyRows()
  }

  /** Returns the first rows of all that were added, and reports the first field of mixed kinds. */
  finish(): Row[] {
    const rows = this.#firstRows().map(({ row }) => row)
    const mixed = this.#fields.map((field) => field.findMixedRows()).find(Boolean)
    if (mixed) this.#order.onMixedKinds?.(mixed, { isCut: rows.length < this.#addedCount })
    return rows
  }

  #firstRows(): HeldRow<Row>[] {
    const direction = this.#direction
    const sorted = this.#held.sort((a, b) => compareKeyLists(a.keys, b.keys, direction))
    return sorted.slice(0, this.#options.limit || undefined)
  }

  #copyRows(): void {
    const { limit, retention } = this.#options
    for (let held = this.#held[this.#copiedCount]; held; held = this.#held[this.#copiedCount]) {
      this.#copiedCount++
      if (held.sizeBytes > 0) continue
      if (retention) held.row = retention.copy(held.row)
      held.sizeBytes = rowOverheadBytes + (retention?.sizeOf(held.row) ?? 0)
      for (const key of held.keys) if (typeof key === 'string') held.sizeBytes += key.length
      this.#heldBytes += held.sizeBytes
      if (this.#heldBytes > heldBytesMax && limit > 0) this.#discard()
      if (this.#heldBytes <= heldBytesMax) continue
      const count = this.#held.filter(({ sizeBytes }) => sizeBytes > 0).length
      throw new GeneralError(
        `cannot sort more than ${count} rows; add a small --limit, or select fewer rows`,
      )
    }
  }

  #discard(): void {
    this.#held = this.#firstRows()
    this.#lastKept = this.#held[this.#options.limit - 1]
    this.#heldBytes = this.#held.reduce((sum, { sizeBytes }) => sum + sizeBytes, 0)
    this.#copiedCount = 0
  }
}
