// This module implements the conditions of --where that have the operator `<`, `<=`, `>` or `>=`.
// Their right side is called the bound.
import { JsonText } from '../../../data/values/json-text.js'
import { parseDuration, tsctlUnits } from '../../../protocol/etcd/duration.js'
import { quoteGoString } from '../../../protocol/etcd/quote.js'
import type { Column, ColumnKind } from '../columns/column.js'
import { isList, type Value } from '../columns/value.js'
import { UnsupportedFormatError } from '../result.js'
import { parseSize } from '../text/parse-size.js'
import {
  compareOrdered,
  type OrderedValue,
  parseDecimal,
  parseRfc3339,
  toOrderedValue,
} from './ordered-value.js'

export interface Comparison<Row> {
  readonly kind: 'comparison'
  readonly column: Column<Row>
  readonly bound: OrderedValue
  /** Returns undefined if the value is missing, or cannot be compared with the bound. */
  test(value: Value): boolean | undefined
}

/** The field and the operator of a comparison are valid, but its right side is not. */
export class InvalidBoundError extends UnsupportedFormatError {}

export function createComparison<Row>(
  column: Column<Row>,
  { operator, text }: { operator: string; text: string },
): Comparison<Row> {
  const unit = column.kind?.unit
  const bound = parseDecimal(text) ?? parseRfc3339(text) ?? parseWithUnit(text, unit)
  if (bound === undefined) {
    const condition = quoteGoString(column.name + operator + text)
    throw new InvalidBoundError(`invalid condition ${condition}; ${adviceForBound(text, unit)}`)
  }
  const wantsLess = operator.startsWith('<')
  const acceptsEqual = operator.endsWith('=')
  function test(value: Value): boolean | undefined {
    const actual = toOrderedValue(value, column)
    if (actual === undefined || actual.kind !== bound?.kind) return undefined
    const order = compareOrdered(actual, bound)
    return order === 0 ? acceptsEqual : order < 0 === wantsLess
  }
  return { kind: 'comparison', column, bound, test }
}

function parseWithUnit(text: string, unit: ColumnKind['unit']): OrderedValue | undefined {
  if (unit === undefined) return undefined
  const amount = unit === 'bytes' ? parseSize(text) : parseSeconds(text)
  if (amount === undefined) return undefined
  // Rounding removes the error of the multiplication, which makes 1.1k slightly more than 1,100.
  return parseDecimal(Number.isInteger(amount) ? String(amount) : amount.toPrecision(15))
}

function parseSeconds(text: string): number | undefined {
  const duration = parseDuration(text, tsctlUnits)
  return duration.kind === 'valid' ? duration.ms / 1000 : undefined
}

function adviceForBound(text: string, unit: ColumnKind['unit']): string {
  if (text === '') return 'its right side is empty; is a shell variable unset?'
  if (/^[<>]/.test(text)) return 'the operators are =, !=, <, <=, > and >='
  if (/.[<>=]/.test(text)) return 'repeat --where for several conditions'
  if (/^\s|\s$|["']/.test(text)) return 'write its right side without spaces or quotes'
  if (unit === 'bytes') return 'compare this field with a size, such as 500, 10k or 1Mi'
  if (unit === 'seconds') return 'compare this field with seconds or a duration, such as 90 or 5m'
  return (
    'text has no order, so compare this field with a number without a unit, ' +
    'a date such as 2026-01-31, or a time such as 2026-01-31T12:00:00Z'
  )
}

/** Returns the warning for a comparison that no row could take part in. `value` is that of one. */
export function describeIncomparable(
  { column, bound }: Pick<Comparison<never>, 'column' | 'bound'>,
  value: Value,
): string {
  const problem = `no row has a ${bound.kind} in ${column.name}, so the comparison selects nothing`
  return `${problem}; the first has ${describeType(value, column, bound)}`
}

/** The value itself is not shown, because it may be a secret. */
function describeType(value: Value, column: Column<never>, bound: OrderedValue): string {
  const kind = toOrderedValue(value, column)?.kind
  if (kind !== undefined) return `a ${kind}`
  if (column.kind?.isId) return 'an ID'
  if (value === null) return 'null'
  if (typeof value === 'boolean') return 'a boolean'
  if (isList(value) || (value instanceof JsonText && value.type === 'array')) return 'a list'
  if (typeof value === 'object' && !(value instanceof Uint8Array)) return 'an object'
  if (bound.kind === 'time') return 'text that is not in the form of RFC 3339'
  return typeof value === 'string' ? 'text that is not an integer' : 'text'
}
