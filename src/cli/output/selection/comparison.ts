// This module implements the conditions that have the operator `<`, `<=`, `>` or `>=`.
// Their right side is called the bound.
import { JsonText } from '../../../data/values/json-text.js'
import {
  parseDuration,
  parseUnsignedDurationMs,
  tsctlUnits,
} from '../../../protocol/etcd/duration.js'
import { quoteGoString } from '../../../protocol/etcd/quote.js'
import type { Column, ColumnKind } from '../columns/column.js'
import type { Verdict } from '../columns/query-types.js'
import { isList, type Value } from '../columns/value.js'
import { parseSize } from '../text/parse-size.js'
import { isEmptyField } from './field-text.js'
import {
  compareOrdered,
  isQuantity,
  lacksZone,
  type OrderedValue,
  parseDecimal,
  parseQuantity,
  parseRfc3339,
  parseTime,
  readUnixTime,
  readValue,
  round,
} from './ordered-value.js'
import { SelectionError } from './selection-error.js'

export interface Comparison<Row> {
  readonly kind: 'comparison'
  readonly column: Column<Row>
  test(value: Value): Verdict
}

/** Without `nowMs`, a bound such as `now-24h` is refused. */
export function createComparison<Row>(
  column: Column<Row>,
  { operator, text, nowMs }: { operator: string; text: string; nowMs: number | undefined },
): Comparison<Row> {
  const bound = parseBound(text, column, nowMs)
  const acceptsNow = nowMs !== undefined
  if (bound === undefined) {
    const condition = quoteGoString(column.name + operator + text)
    const advice = adviceForBound(text, column, { acceptsNow })
    throw new SelectionError(`invalid condition ${condition}; ${advice}`)
  }
  const wantsLess = operator.startsWith('<')
  const acceptsEqual = operator.endsWith('=')
  // A revision may have ten digits too, so a field of tsctl is never a Unix time.
  const takesUnixTime = bound.kind === 'time' && (column.isStoredValue || column.segmentSeparator)
  const test = (value: Value): Verdict => {
    if (isEmptyField(value)) return false
    const reading = readValue(value, column)
    const mayBeUnixTime = takesUnixTime && (reading?.kind === 'number' || column.segmentSeparator)
    const actual = (mayBeUnixTime && readUnixTime(value)) || reading
    const order =
      actual === undefined || actual.kind === 'text' ? undefined : compare(actual, bound)
    if (order === undefined) return describeOtherKind(value, { column, bound, acceptsNow })
    return order === 0 ? acceptsEqual : order < 0 === wantsLess
  }
  return { kind: 'comparison', column, test }
}

/** Returns undefined for values of different kinds. `0` is also a size and a duration. */
function compare(a: OrderedValue, b: OrderedValue): number | undefined {
  if (a.kind === b.kind) return compareOrdered(a, b)
  if (isQuantity(a) && isZero(b)) return a.amount
  return isZero(a) && isQuantity(b) ? -b.amount : undefined
}

const isZero = (value: OrderedValue): boolean => value.kind === 'number' && value.rounded === 0

function parseBound(
  text: string,
  { kind, isStoredValue }: Column<never>,
  nowMs: number | undefined,
): OrderedValue | undefined {
  // Such a column never holds a time, so `ttl<now+5m` would be a check that always passes.
  if (kind !== undefined)
    return parseDecimal(text) ?? parseRfc3339(text) ?? parseWithUnit(text, kind.unit)
  const bound = parseDecimal(text) ?? parseTime(text) ?? parseRelativeTime(text, nowMs)
  return bound ?? (isStoredValue ? parseQuantity(text) : undefined)
}

/** Parses `now`, `now-24h` or `now+7d`. */
function parseRelativeTime(text: string, nowMs: number | undefined): OrderedValue | undefined {
  const [isRelative, sign, duration = '0s'] = /^now(?:([+-])(.+))?$/i.exec(text) ?? []
  const distanceMs = parseUnsignedDurationMs(duration)
  if (!isRelative || nowMs === undefined || distanceMs === undefined) return undefined
  const ms = sign === '-' ? nowMs - distanceMs : nowMs + distanceMs
  const epochSeconds = Math.floor(ms / 1000)
  return { kind: 'time', epochSeconds, fraction: (ms - epochSeconds * 1000) / 1000 }
}

function parseWithUnit(text: string, unit: ColumnKind['unit']): OrderedValue | undefined {
  if (unit === undefined) return undefined
  const amount = unit === 'bytes' ? parseSize(text) : parseSeconds(text)
  return amount === undefined ? undefined : parseDecimal(String(round(amount)))
}

function parseSeconds(text: string): number | undefined {
  const duration = parseDuration(text, tsctlUnits)
  return duration.kind === 'valid' ? duration.ms / 1000 : undefined
}

const exampleTime = '2026-01-31T12:00:00Z'

function adviceForBound(
  text: string,
  { kind, isStoredValue }: Column<never>,
  { acceptsNow }: { acceptsNow: boolean },
): string {
  if (text === '') return 'its right side is empty; is a shell variable unset?'
  if (/^[<>]/.test(text)) return 'the operators are =, !=, <, <=, >, >=, in and matches'
  if (/.[<>=]/.test(text))
    return 'each condition needs its own flag; --literal allows < and > in a field'
  if (/^\s|\s$|["']/.test(text)) return 'write its right side without spaces or quotes'
  if (kind?.unit === 'bytes') return 'compare this field with a size, such as 500, 10k or 1Mi'
  if (kind?.unit === 'seconds')
    return 'compare this field with seconds or a duration, such as 90 or 5m'
  if (kind !== undefined) return 'this field holds no time and has no unit; give a plain number'
  const times = acceptsNow ? `${exampleTime} or now-24h` : exampleTime
  if (lacksZone(text))
    return `the time zone is missing; add Z or an offset such as +01:00, as in ${times}`
  if (/^now|ago$/i.test(text))
    return acceptsNow
      ? 'write <now-24h for "older than 24 hours", or >now-24h for "newer than 24 hours", ' +
          'without spaces and with the unit s, m, h, d or w'
      : `this command keeps running, so it has no fixed "now"; give a time such as ${times}`
  const amounts = isStoredValue
    ? 'a number, a duration such as 90s, a size such as 4Gi'
    : 'a number without a unit'
  return (
    `text has no order, so compare this field with ${amounts}, ` +
    `a date such as 2026-01-31, or a time such as ${times}`
  )
}

/** Returns why a value cannot be compared with the bound. */
function describeOtherKind(
  value: Value,
  { column, bound, acceptsNow }: ComparedField & { acceptsNow: boolean },
): string {
  const type = describeType({ column, bound }, value)
  const reason = `has ${type} in ${column.name}, but the condition has a ${bound.kind}`
  const isAge = acceptsNow && type === 'a time' && bound.kind === 'duration'
  return isAge ? `${reason} (<now-24h means "older than 24 hours")` : reason
}

type ComparedField = { readonly column: Column<never>; readonly bound: OrderedValue }

/** The value itself is not shown, because it may be a secret. */
function describeType({ column, bound }: ComparedField, value: Value): string {
  const actual = readValue(value, column)
  if (actual !== undefined && actual.kind !== 'text') return `a ${actual.kind}`
  if (column.kind?.isId) return 'an ID'
  if (typeof value === 'boolean') return 'a boolean'
  if (isList(value) || (value instanceof JsonText && value.type === 'array')) return 'a list'
  if (typeof value === 'object' && !(value instanceof Uint8Array)) return 'an object'
  if (actual !== undefined && lacksZone(actual.text)) return 'a time without a time zone'
  if (bound.kind === 'time') return 'text that is not in the form of RFC 3339'
  if (isQuantity(bound)) return `text that is not a ${bound.kind}`
  return typeof value === 'string' || actual ? 'text that is not an integer' : 'text'
}
