// This module sorts rows by the fields of --sort-by, and holds only those that --limit may need.
// `sort-field.ts` defines the order of one field. Equal rows keep their order.
import { GeneralError } from '../../../platform/operating-error.js'
import type { RowOrder } from './select-rows.js'
import { amountOf, compareKeys, createSortField, type SortKey, toSortKey } from './sort-field.js'

/** Returns the comparison of two rows, for a command that ranks rows while it computes them. */
export function compareRows<Row>(order: RowOrder<Row>) {
  const columns = columnsOf(order)
  const directions = directionsOf(order)
  const keysOf = (row: Row) => columns.map((column) => toSortKey(column.value(row), column))
  return (a: Row, b: Row): number => compareKeys(keysOf(a), keysOf(b), directions)
}

const columnsOf = <Row>({ columns, tieBreakers = [] }: RowOrder<Row>) => [
  ...columns,
  ...tieBreakers,
]

const directionsOf = <Row>(order: RowOrder<Row>): number[] =>
  columnsOf(order).map((_, index) => (order.isDescending && index < order.columns.length ? -1 : 1))

/** Says how a row is held until all rows have arrived. Only `detach` can change its type. */
export interface RowRetention<Row, Held = Row> {
  /** Returns a row that stays valid until the end of its batch, if the source reuses the object. */
  detach?(row: Row): Held
  /** Returns a row that shares no memory with its source. */
  copy(row: Held): Held
  /** Returns the number of bytes in the keys and values of a held row. */
  sizeOf(row: Held): number
}

export interface SortOptions<Row, Held> {
  /** The number of first rows to keep, or 0 for all. */
  readonly limit: number
  readonly retention?: RowRetention<Row, Held> | undefined
}

/** The memory limit for the held rows: their keys and values, plus `rowOverheadBytes` each. */
const heldBytesMax = 256 * 1024 * 1024
const rowOverheadBytes = 200

interface HeldRow<Row> {
  /** The key of each field. */
  readonly keys: SortKey[]
  row: Row
  /** It is 0 until the row has been copied. */
  sizeBytes: number
}

/**
 * Collects rows. With a limit, it discards the rows beyond it whenever their number has doubled. A
 * row is copied only at the end of its batch, by when a later row may have displaced it.
 */
export class RowSorter<Row, Held = Row> {
  readonly #order: RowOrder<Row>
  readonly #options: SortOptions<Row, Held>
  readonly #fields: readonly ReturnType<typeof createSortField<Row>>[]
  readonly #directions: readonly number[]
  /** Equal rows are in the order of their arrival. */
  #held: HeldRow<Held>[] = []
  #heldBytes = 0
  /** The held rows before this index have been copied. */
  #copiedCount = 0
  #addedCount = 0
  /** The last row within the limit. A later row is needed only if it precedes this one. */
  #lastKept: HeldRow<Held> | undefined

  constructor(order: RowOrder<Row>, options: SortOptions<Row, Held>) {
    this.#order = order
    this.#options = options
    this.#fields = columnsOf(order).map((column) => createSortField(column, order))
    this.#directions = directionsOf(order)
  }

  /** Adds the rows that `matches` accepts. Throws if the held rows exceed the memory limit. */
  addBatch(batch: Iterable<Row>, matches: (row: Row) => boolean): void {
    const { limit, retention } = this.#options
    // The array is reused, because a limit drops most rows at once.
    const keys: SortKey[] = []
    for (const row of batch) {
      if (!matches(row)) continue
      this.#addedCount++
      let index = 0
      for (const field of this.#fields) keys[index++] = field.read(row)
      if (this.#lastKept && compareKeys(keys, this.#lastKept.keys, this.#directions) >= 0) continue
      const held = retention?.detach ? retention.detach(row) : (row as Row & Held)
      this.#held.push({ keys: keys.slice(), row: held, sizeBytes: 0 })
      if (this.#held.length === 2 * limit) this.#discard()
    }
    this.#copyRows()
  }

  /** Returns the first rows of all that were added, and reports the first field of mixed kinds. */
  finish(): Held[] {
    const rows = this.#firstRows().map(({ row }) => row)
    const mixed = this.#fields.map((field) => field.findMixedRows()).find(Boolean)
    if (mixed === undefined) return rows
    const unjudged = { ...mixed, areOthersJudged: mixed.count < this.#addedCount }
    this.#order.onMixedKinds?.(unjudged, { isCut: rows.length < this.#addedCount })
    return rows
  }

  #firstRows(): HeldRow<Held>[] {
    const held = this.#held
    const directions = this.#directions
    const [direction = 1] = directions
    // Most comparisons need only the amounts of the first field, which are adjacent in memory.
    const sample = held.find(({ keys }) => typeof keys[0] === 'object')?.keys[0]
    const amounts = new Float64Array(held.map(({ keys }) => amountOf(keys[0], sample)))
    const indexes = held.map((_, index) => index)
    indexes.sort(
      (a, b) =>
        direction * ((amounts[a] ?? 0) - (amounts[b] ?? 0)) ||
        compareKeys(held[a]?.keys ?? [], held[b]?.keys ?? [], directions),
    )
    const first = indexes.slice(0, this.#options.limit || undefined)
    // The indexes are those of `held`.
    return first.map((index) => held[index] as HeldRow<Held>)
  }

  #copyRows(): void {
    const { limit, retention } = this.#options
    for (let held = this.#held[this.#copiedCount]; held; held = this.#held[this.#copiedCount]) {
      this.#copiedCount++
      if (held.sizeBytes > 0) continue
      if (retention) held.row = retention.copy(held.row)
      held.sizeBytes = rowOverheadBytes + (retention?.sizeOf(held.row) ?? 0)
      for (let index = 0; index < held.keys.length; index++) {
        const key = held.keys[index]
        if (typeof key !== 'string') continue
        // The text is copied, because a substring keeps its whole document in memory.
        held.keys[index] = Buffer.from(key, 'latin1').toString('latin1')
        held.sizeBytes += key.length
      }
      this.#heldBytes += held.sizeBytes
      if (this.#heldBytes > heldBytesMax && limit > 0) this.#discard()
      if (this.#heldBytes <= heldBytesMax) continue
      const count = this.#held.filter(({ sizeBytes }) => sizeBytes > 0).length
      const problem = `cannot hold more than ${count} rows for a sort or for value.*`
      throw new GeneralError(`${problem}; add a small --limit, or select fewer rows`)
    }
  }

  #discard(): void {
    this.#held = this.#firstRows()
    this.#lastKept = this.#held[this.#options.limit - 1]
    this.#heldBytes = this.#held.reduce((sum, { sizeBytes }) => sum + sizeBytes, 0)
    this.#copiedCount = 0
  }
}
