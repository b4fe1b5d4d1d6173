// This module defines the order of one field of --sort-by. A row's key depends on that row alone.
//
// Numbers come first, then times, durations, sizes and text. A descending order reverses that. In
// both orders, missing and null fields come last, and so do empty stored values.
import type { Column, UnjudgedRows } from '../columns/column.js'
import type { Value } from '../columns/value.js'
import { fieldText } from './field-text.js'
import {
  compare,
  compareOrdered,
  kindOrder,
  type OrderedValue,
  parseDecimal,
  readValue,
} from './ordered-value.js'

/** A string has one character for each byte. Only a quoted decimal has a `fractionLength`. */
export type SortKey = (OrderedValue & { readonly fractionLength?: number }) | string | undefined

export function toSortKey(value: Value, column: Column<never>): SortKey {
  if (value === undefined || value === null) return undefined
  const reading = readValue(value, column)
  if (reading !== undefined && reading.kind !== 'text') return reading
  const fraction = reading && /^-?\d+\.(\d+)$/.exec(reading.text)?.[1]
  const decimal = fraction && parseDecimal(reading.text)
  if (decimal) return { ...decimal, fractionLength: fraction.length }
  const text = fieldText(value)
  const isAscii = typeof text === 'string' && !/[^\p{ASCII}]/u.test(text)
  const bytes = isAscii ? text : Buffer.from(text).toString('latin1')
  if (!column.isStoredValue) return bytes
  return bytes === '' ? undefined : toNaturalKey(bytes)
}

/** An ID has a run of 12 letters and digits with a digit, so other text has shorter numbers. */
const idPattern = /(?=[a-z]{0,11}\d)[a-z\d]{12}/i
const digitsMax = 11

/** Pads the numbers in a text, so that they sort by amount. The text itself then breaks ties. */
function toNaturalKey(text: string): string {
  if (!/\d/.test(text) || idPattern.test(text)) return text
  return `${text.replace(/\d+(?:\.\d+)*/g, padNumbers)}\0${text}`
}

/** A single dot is a decimal point. It becomes the last character, so `1x` precedes `1.5x`. */
function padNumbers(dotted: string): string {
  const parts = dotted.split('.')
  const padded = parts.map((part) => part.padStart(digitsMax, '0'))
  if (parts.length !== 2) return padded.join('.')
  return `${padded[0]}\xff${parts[1]?.padEnd(digitsMax, '0')}`
}

/** `direction` is 1 for an ascending order, and -1 for a descending one. */
export function compareKeys(a: SortKey, b: SortKey, direction: number): number {
  if (a === undefined || b === undefined) return Number(a === undefined) - Number(b === undefined)
  if (typeof a === 'string') return direction * (typeof b === 'string' ? compare(a, b) : 1)
  return direction * (typeof b === 'string' ? -1 : compareOrdered(a, b))
}

/** The rows of one kind. `reason` is set if their values are unreadable. */
interface KindCount {
  readonly kind: string
  count: number
  readonly key: Uint8Array | undefined
  readonly reason: string | undefined
}

/** Reads the keys of one field, and counts the kinds of its stored values. */
export class SortField<Row> {
  readonly #column: Column<Row>
  readonly #keyOf: ((row: Row) => Uint8Array | undefined) | undefined
  /** The kinds in the order of their first rows. */
  readonly #counts = new Map<string, KindCount>()
  #hasNegativeDuration = false

  constructor(column: Column<Row>, keyOf?: (row: Row) => Uint8Array | undefined) {
    this.#column = column
    this.#keyOf = keyOf
  }

  read(row: Row): SortKey {
    const column = this.#column
    const value = column.value(row)
    const sortKey = toSortKey(value, column)
    if (!column.isStoredValue) return sortKey
    const reason = value === undefined ? column.describeUnreadable?.(row) : undefined
    if (reason !== undefined) this.#count(row, 'unreadable', reason)
    else if (sortKey !== undefined) this.#count(row, this.#kindOf(sortKey))
    return sortKey
  }

  #kindOf(key: NonNullable<SortKey>): string {
    if (typeof key === 'string') return 'text'
    if (key.kind === 'duration' && key.amount < 0) this.#hasNegativeDuration = true
    if (key.fractionLength !== undefined) return `decimal ${key.fractionLength}`
    return key.kind === 'number' && key.rounded === 0 ? 'zero' : key.kind
  }

  #count(row: Row, kind: string, reason?: string): void {
    const known = this.#counts.get(kind)
    if (known !== undefined) return void known.count++
    const key = this.#keyOf?.(row)
    this.#counts.set(kind, { kind, count: 1, key: key && Buffer.from(key), reason })
  }

  /** Returns the rows that are unreadable or do not have the most frequent kind. */
  findMixedRows(): UnjudgedRows | undefined {
    const counts = [...this.#counts.values()]
    const decimals = counts.filter(({ kind }) => kind.startsWith('decimal'))
    const usualDecimal = decimals.toSorted((a, b) => b.count - a.count)[0]?.kind
    // The number 0 is also a size and a duration, but it would precede a negative duration.
    const alsoCounts: Readonly<Record<string, readonly (string | undefined)[]>> = {
      number: ['zero', usualDecimal],
      duration: this.#hasNegativeDuration ? [] : ['zero'],
      size: ['zero'],
    }
    const candidates = [...kindOrder, 'text'].map((usual) => {
      const others = counts.filter(
        ({ kind }) => kind !== usual && !alsoCounts[usual]?.includes(kind),
      )
      return { usual, first: others[0], count: others.reduce((sum, it) => sum + it.count, 0) }
    })
    const { usual, first, count } = candidates.reduce((a, b) => (b.count < a.count ? b : a))
    if (first === undefined) return undefined
    return { count, key: first.key, reason: first.reason ?? this.#describe(first.kind, usual) }
  }

  #describe(kind: string, usual: string): string {
    const { name } = this.#column
    if (kind.startsWith('decimal') && usual === 'number')
      return `has a quoted decimal in ${name} whose fraction has another length than in other rows`
    const noun = (it: string) =>
      it === 'text' ? it : `a ${it.replace(/zero|decimal.*/, 'number')}`
    return `has ${noun(kind)} in ${name}, where other rows have ${noun(usual)}`
  }
}
