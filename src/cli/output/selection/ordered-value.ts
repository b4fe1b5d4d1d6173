// This module decides which fields are numbers or times, and orders them. The comparisons of
// --where and --sort-by share it.
//
// - A number of a column or of JSON is a number, and so is a whole value such as `9` or `1.5`.
//   Columns give sizes and durations as numbers.
// - Other text, such as a JSON string, is a number only if it is an integer, because `1.10` may be
//   a later version than `1.9`. `128Mi` is text.
// - Text in the form of an RFC 3339 date or time is a time.
// - Null, booleans, empty text, lists, objects and IDs have no order.
import { JsonText } from '../../../data/values/json-text.js'
import { bufferView } from '../../../protocol/etcd/quote.js'
import type { Column } from '../columns/column.js'
import type { Value } from '../columns/value.js'

/** It refers neither to the bytes nor to the text that it was read from. */
export type OrderedValue = OrderedNumber | OrderedTime

export interface OrderedNumber {
  readonly kind: 'number'
  /** The nearest double. */
  readonly rounded: number
  /** The number as it was written, if `rounded` may have lost digits. */
  readonly exactText: string | undefined
}

export interface OrderedTime {
  readonly kind: 'time'
  readonly epochSeconds: number
  /** The fraction of a second. It is kept apart, because one double would lose nanoseconds. */
  readonly fraction: number
}

/** Returns undefined if the value of a column is neither a number nor a time. */
export function toOrderedValue(
  value: Value,
  column: Pick<Column<never>, 'kind' | 'isStoredValue'>,
): OrderedValue | undefined {
  if (column.kind?.isId) return undefined
  if (typeof value === 'number')
    return Number.isFinite(value)
      ? { kind: 'number', rounded: value, exactText: undefined }
      : undefined
  if (typeof value === 'string') return parseText(value)
  if (typeof value === 'bigint') return toNumber(String(value))
  if (value instanceof JsonText) return value.type === 'scalar' ? parseWhole(value.text) : undefined
  if (!(value instanceof Uint8Array) || !mayBeOrdered(value)) return undefined
  const text = bufferView(value).toString('latin1')
  return column.isStoredValue ? parseWhole(text) : parseText(text)
}

/** Digits, the minus sign, the quote and white space all precede the colon in ASCII. */
const mayBeOrdered = (bytes: Uint8Array): boolean => (bytes[0] ?? colon) < colon

const colon = 0x3a

const integerPattern = /^-?\d+$/
const numberPattern = /^(-?)(\d+)(?:\.(\d+))?(?:e([+-]?\d+))?$/i

/** Matches a string without escapes, or a word. As in JSON, white space may surround either. */
const wholePattern = /^[ \t\r\n]*(?:"([^"]*)"|([-\d](?:[\w.:+ -]*\w)?))[ \t\r\n]*$/

const parseText = (text: string): OrderedValue | undefined =>
  integerPattern.test(text) ? toNumber(text) : parseRfc3339(text)

function parseWhole(text: string): OrderedValue | undefined {
  if (numberPattern.test(text)) return toNumber(text)
  const [, quoted, word] = wholePattern.exec(text) ?? []
  if (quoted !== undefined) return parseText(quoted)
  return word === undefined ? undefined : (parseDecimal(word) ?? parseRfc3339(word))
}

/** Parses a number as JSON writes it. Leading zeros are allowed. */
export const parseDecimal = (text: string): OrderedNumber | undefined =>
  numberPattern.test(text) ? toNumber(text) : undefined

/** A double distinguishes all numbers with up to this many digits, unless they have an exponent. */
const exactDigitsMax = 15

function toNumber(text: string): OrderedNumber {
  const isExact = text.length <= exactDigitsMax && !text.includes('e') && !text.includes('E')
  // The text is copied, because a substring keeps its whole document in memory.
  const exactText = isExact ? undefined : Buffer.from(text, 'latin1').toString('latin1')
  return { kind: 'number', rounded: Number(text), exactText }
}

const timePattern =
  /^(\d{4})-(\d\d)-(\d\d)(?:[t ](\d\d):(\d\d):(\d\d)(\.\d+)?(?:z|([+-])(\d\d):(\d\d)))?$/i

/** `Date.UTC()` reads the years below 100 as 19xx, so years are shifted by one calendar cycle. */
const cycleYears = 400
const cycleSeconds = 146_097 * 86_400

/** Parses an RFC 3339 time, which has a time zone, or a date, which starts at midnight in UTC. */
export function parseRfc3339(text: string): OrderedTime | undefined {
  const match = timePattern.exec(text)
  if (match === null) return undefined
  const part = (index: number): number => Number(match[index] ?? 0)
  const year = part(1) + cycleYears
  const month = part(2)
  const dayMs = Date.UTC(year, month - 1, part(3))
  const isDate = month >= 1 && month <= 12 && part(3) >= 1 && dayMs < Date.UTC(year, month, 1)
  // The second 60 is a leap second.
  const isTime = part(4) < 24 && part(5) < 60 && part(6) <= 60 && part(9) < 24 && part(10) < 60
  if (!isDate || !isTime) return undefined
  const offsetMinutes = (match[8] === '-' ? -1 : 1) * (part(9) * 60 + part(10))
  const seconds = part(4) * 3600 + (part(5) - offsetMinutes) * 60 + part(6)
  return { kind: 'time', epochSeconds: dayMs / 1000 - cycleSeconds + seconds, fraction: part(7) }
}

/** A total order, in which numbers precede times. Numbers are compared exactly, at any size. */
export function compareOrdered(a: OrderedValue, b: OrderedValue): number {
  if (a.kind === 'number') return b.kind === 'number' ? compareNumbers(a, b) : -1
  if (b.kind === 'number') return 1
  return compare(a.epochSeconds, b.epochSeconds) || compare(a.fraction, b.fraction)
}

const compare = <T extends number | string>(a: T, b: T): number => (a < b ? -1 : Number(a > b))

function compareNumbers(a: OrderedNumber, b: OrderedNumber): number {
  // Rounding never reverses an order, so only numbers with the same double need their digits.
  if (a.rounded !== b.rounded || a.exactText === b.exactText) return compare(a.rounded, b.rounded)
  const first = toScientific(a)
  const second = toScientific(b)
  if (first.sign !== second.sign || first.sign === 0) return compare(first.sign, second.sign)
  const [left, right] = first.sign > 0 ? [first, second] : [second, first]
  return compare(left.exponent, right.exponent) || compare(left.digits, right.digits)
}

/** Returns a number as `sign * 0.digits * 10 ** exponent`, without zeros around the digits. */
function toScientific({ rounded, exactText }: OrderedNumber) {
  const [, minus, whole = '', fraction = '', exponent = '0'] =
    numberPattern.exec(exactText ?? String(rounded)) ?? []
  const digits = whole + fraction
  const start = digits.search(/[1-9]/)
  if (start < 0) return { sign: 0, digits: '', exponent: 0 }
  let end = digits.length
  while (digits[end - 1] === '0') end--
  return {
    sign: minus ? -1 : 1,
    digits: digits.slice(start, end),
    exponent: whole.length - start + Number(exponent),
  }
}
