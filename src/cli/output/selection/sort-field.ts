// This module defines the order of one field of --sort-by. A row's key depends on that row alone.
//
// Numbers come first, then times, durations, sizes and text. A descending order reverses that. In
// both orders, missing and null fields come last, and so do empty stored values.
import type { Column } from '../columns/column.js'
import type { UnjudgedRows } from '../columns/query-types.js'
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
import type { RowOrder } from './select-rows.js'

/** A string has one character for each byte. Only a quoted decimal has a `fractionLength`. */
export type SortKey = (OrderedValue & { readonly fractionLength?: number }) | string | undefined

export function toSortKey(value: Value, column: Column<never>): SortKey {
  if (value === undefined || value === null) return undefined
  const reading = readValue(value, column)
  if (reading !== undefined && reading.kind !== 'text') return reading
  const fraction = reading && /^-?\d+\.(\d+)$/.exec(reading.text)?.[1]
  const decimal = fraction && parseDecimal(reading.text)
  if (decimal) return { ...decimal, fractionLength: fraction.length }
  const bytes = toByteString(fieldText(value))
  if (!column.isStoredValue) return bytes
  return bytes === '' ? undefined : toNaturalKey(bytes)
}

function toByteString(text: string | Buffer): string {
  if (typeof text !== 'string') return text.toString('latin1')
  return /[^\p{ASCII}]/u.test(text) ? Buffer.from(text).toString('latin1') : text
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

/** Compares the keys of two rows. A field's direction is 1 if it ascends, and -1 otherwise. */
export function compareKeys(
  a: readonly SortKey[],
  b: readonly SortKey[],
  directions: readonly number[],
) {
  let result = 0
  for (let index = 0; index < a.length && result === 0; index++)
    result = compareKey(a[index], b[index], directions[index] ?? 1)
  return result
}

function compareKey(a: SortKey, b: SortKey, direction: number): number {
  if (a === undefined || b === undefined) return Number(a === undefined) - Number(b === undefined)
  if (typeof a === 'string') return direction * (typeof b === 'string' ? compare(a, b) : 1)
  return direction * (typeof b === 'string' ? -1 : compareOrdered(a, b))
}

/** Returns the rounded amount of a key that has the kind of `sample`, and otherwise NaN. */
export function amountOf(key: SortKey, sample: SortKey): number {
  if (typeof key !== 'object' || typeof sample !== 'object' || key.kind !== sample.kind)
    return Number.NaN
  if (key.kind === 'time') return key.epochSeconds + key.fraction
  return key.kind === 'number' ? key.rounded : key.amount
}

/** The rows of one kind. Unreadable values count as a kind, and have a `reason`. */
type KindCount = { kind: string; count: number; key: Uint8Array | undefined; reason?: string }

/** Reads the keys of one field, and counts the kinds of its stored values. */
export function createSortField<Row>(column: Column<Row>, order: RowOrder<Row>) {
  const counts = new Map<string, KindCount>()
  function read(row: Row): SortKey {
    const value = column.value(row)
    const sortKey = toSortKey(value, column)
    if (!column.isStoredValue) return sortKey
    const reason = value === undefined ? column.describeUnreadable?.(row) : undefined
    const kind = reason === undefined ? kindOf(sortKey) : 'unreadable'
    const known = kind && counts.get(kind)
    if (known) known.count++
    else if (kind) {
      counts.set(kind, { kind, count: 1, key: order.keyOf?.(row), ...(reason && { reason }) })
    }
    return sortKey
  }
  return { read, findMixedRows: () => findMixedRows([...counts.values()], column.name) }
}

/** It also distinguishes the values whose kind depends on the others in `findMixedRows()`. */
function kindOf(key: SortKey): string | undefined {
  if (typeof key !== 'object') return key && 'text'
  if (key.kind === 'duration' && key.amount < 0) return 'negative duration'
  if (key.fractionLength !== undefined) return `decimal ${key.fractionLength}`
  return key.kind === 'number' && key.rounded === 0 ? 'zero' : key.kind
}

/** Returns the rows without the most frequent kind. `counts` is in the order of the first rows. */
function findMixedRows(counts: readonly KindCount[], name: string): UnjudgedRows | undefined {
  const kinds = counts.toSorted((a, b) => b.count - a.count).map(({ kind }) => kind)
  const subkinds: Readonly<Record<string, readonly (string | undefined)[]>> = {
    number: ['zero', kinds.find((kind) => kind.startsWith('decimal'))],
    // The number 0 precedes all durations, which is wrong beside a negative one.
    duration: [kinds.includes('negative duration') ? 'negative duration' : 'zero'],
    size: ['zero'],
  }
  const candidates = [...kindOrder, 'text'].map((usual) => {
    const others = counts.filter(({ kind }) => kind !== usual && !subkinds[usual]?.includes(kind))
    return { usual, first: others[0], count: others.reduce((sum, it) => sum + it.count, 0) }
  })
  const { usual, first, count } = candidates.reduce((a, b) => (b.count < a.count ? b : a))
  return first && { count, key: first.key, reason: first.reason ?? describe(first, usual, name) }
}

function describe({ kind }: KindCount, usual: string, name: string): string {
  if (kind.startsWith('decimal') && usual === 'number')
    return `has a quoted decimal in ${name} whose fraction has another length than in other rows`
  const noun = (it: string) => (it === 'text' ? it : `a ${it.replace(/zero|decimal.*/, 'number')}`)
  return `has ${noun(kind)} in ${name}, where other rows have ${noun(usual)}`
}
