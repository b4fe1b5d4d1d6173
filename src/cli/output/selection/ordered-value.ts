// This module reads a field as a number, a time, a duration or a size, and orders such values. The
// comparisons of --where and --sort-by share it. No unit or time zone is ever guessed.
//
// - A number of a column or of JSON is a number, and so is a whole value such as `9` or `1.5`.
//   Columns give sizes and durations as numbers.
// - Other text, such as a JSON string, is a number only if it is an integer, because `1.10` may be
//   a later version than `1.9`.
// - Text in the form of an RFC 3339 date or time is a time.
// - Only a stored value or its field may also be a duration such as `90s`, a size such as `128Mi`,
//   or a time in one of the spellings of `parseStoredTime()`. A name such as `3d` stays text.
// - A number is a Unix time only in a comparison with a time: see `readUnixTime()`.
// - Null, booleans, empty text, lists, objects and IDs have no order.
import { JsonText } from '../../../data/values/json-text.js'
import { parseDuration, tsctlUnits } from '../../../protocol/etcd/duration.js'
import { bufferView } from '../../../protocol/etcd/quote.js'
import type { Column } from '../columns/column.js'
import type { Value } from '../columns/value.js'
import { parseSize } from '../text/parse-size.js'
import { fieldText } from './field-text.js'

export type OrderedValue = OrderedNumber | OrderedTime | Quantity

/** Like a time, it refers neither to the bytes nor to the text that it was read from. */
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

export interface Quantity {
  readonly kind: 'duration' | 'size'
  /** The number of milliseconds or bytes. */
  readonly amount: number
}

/** A stored text that begins like a number but has no order, such as `1.10` or `10.0.0.1`. */
export interface NumericText {
  readonly kind: 'text'
  readonly text: string
}

export type ValueReading = OrderedValue | NumericText

export const isQuantity = (reading: ValueReading): reading is Quantity =>
  reading.kind === 'duration' || reading.kind === 'size'

/** Returns undefined if the value of a column has no order, and does not look as if it had one. */
export function readValue(
  value: Value,
  { kind, isStoredValue }: Pick<Column<never>, 'kind' | 'isStoredValue'>,
): ValueReading | undefined {
  if (kind?.isId) return undefined
  if (typeof value === 'number')
    return Number.isFinite(value)
      ? { kind: 'number', rounded: value, exactText: undefined }
      : undefined
  if (typeof value === 'string') return isStoredValue ? parseStoredText(value) : parseText(value)
  if (typeof value === 'bigint') return toNumber(String(value))
  if (value instanceof JsonText) return value.type === 'scalar' ? parseWhole(value.text) : undefined
  if (!(value instanceof Uint8Array) || !mayBeOrdered(value[0])) return undefined
  const text = bufferView(value).toString()
  return isStoredValue ? parseWhole(text) : parseText(text)
}

/** Digits, signs, the dot, the quote and white space all precede the colon in ASCII. */
const mayBeOrdered = (firstCode = colon): boolean => firstCode < colon

const colon = 0x3a
const hyphen = 0x2d
const zero = 0x30

const mayBeDate = (text: string): boolean => text.charCodeAt(4) === hyphen

function hasDigitAt(text: string, index: number): boolean {
  const code = text.charCodeAt(index)
  return code >= zero && code < colon
}

const integerPattern = /^-?\d+$/
const numberPattern = /^(-?)(\d+)(?:\.(\d+))?(?:e([+-]?\d+))?$/i

/** Matches a string without escapes, or other text. As in JSON, white space may surround either. */
const wholePattern = /^[ \t\r\n]*(?:"([^"]*)"|([-+.\d](?:.*[^ \t\r\n])?))[ \t\r\n]*$/s

const parseText = (text: string): OrderedValue | undefined =>
  integerPattern.test(text) ? toNumber(text) : parseRfc3339(text)

function parseStoredText(text: string): ValueReading | undefined {
  if (!mayBeOrdered(text.charCodeAt(0))) return undefined
  if (integerPattern.test(text)) return toNumber(text)
  // A unit ends with a letter, so an address or a version needs no further pattern.
  const mayHaveUnit = !hasDigitAt(text, text.length - 1)
  const ordered = parseStoredTime(text) ?? (mayHaveUnit ? parseQuantity(text) : undefined)
  const isNumeric = hasDigitAt(text, text.charCodeAt(0) === hyphen ? 1 : 0)
  return ordered ?? (isNumeric ? { kind: 'text', text } : undefined)
}

function parseWhole(text: string): ValueReading | undefined {
  if (numberPattern.test(text)) return toNumber(text)
  const [, quoted, word] = wholePattern.exec(text) ?? []
  if (quoted !== undefined) return parseStoredText(quoted)
  return word === undefined ? undefined : (parseDecimal(word) ?? parseStoredText(word))
}

/** It has a unit, but not a lone `i`, or an `m` after a space, which may mean minutes or mega. */
const quantityPattern = /^[-+]?[\d.]+(?! m$| ?i$) ?[a-zA-Zµμ][\w.µμ]*$/

/** Parses a duration or a size. `m` means minutes, and `M` a million bytes. */
export function parseQuantity(text: string): Quantity | undefined {
  if (!quantityPattern.test(text)) return undefined
  const duration = parseDuration(text, tsctlUnits)
  if (duration.kind === 'valid') return { kind: 'duration', amount: round(duration.ms) }
  const bytes = parseSize(text)
  return bytes === undefined ? undefined : { kind: 'size', amount: round(bytes) }
}

/** Removes the error of a multiplication, which makes 1.1k slightly more than 1,100. */
export const round = (amount: number): number =>
  Number.isSafeInteger(amount) ? amount : Number(amount.toPrecision(exactDigitsMax))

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

const timePattern = /^\d{4}-\d\d-\d\d(?:[t ]\d\d:\d\d:\d\d(?:\.\d+)?(?:z|[+-]\d\d:\d\d))?$/i

/** Returns the number that two digits form, or 0 beyond the end of the text. */
const twoDigitsAt = (text: string, index: number): number =>
  index < text.length ? (text.charCodeAt(index) - zero) * 10 + text.charCodeAt(index + 1) - zero : 0

/** `Date.UTC()` reads the years below 100 as 19xx, so years are shifted by one calendar cycle. */
const cycleYears = 400
const cycleSeconds = 146_097 * 86_400

/** Parses an RFC 3339 time, which has a time zone, or a date, which starts at midnight in UTC. */
export function parseRfc3339(text: string): OrderedTime | undefined {
  // The parts are read by their positions, which is faster than capturing them.
  if (!timePattern.test(text)) return undefined
  const part = (index: number): number => twoDigitsAt(text, index)
  const year = part(0) * 100 + part(2) + cycleYears
  const month = part(5)
  const dayMs = Date.UTC(year, month - 1, part(8))
  const isBeyondMonth = part(8) > 28 && dayMs >= Date.UTC(year, month, 1)
  if (month < 1 || month > 12 || part(8) < 1 || isBeyondMonth) return undefined
  const hasOffset = text.charCodeAt(text.length - 3) === colon
  const zone = text.length - (hasOffset ? '+01:00'.length : 'Z'.length)
  if (hasOffset && (part(zone + 1) > 23 || part(zone + 4) > 59)) return undefined
  // The second 60 is a leap second.
  if (part(11) > 23 || part(14) > 59 || part(17) > 60) return undefined
  const offset = hasOffset ? part(zone + 1) * 60 + part(zone + 4) : 0
  const minutes = part(11) * 60 + part(14) + (text[zone] === '-' ? offset : -offset)
  const epochSeconds = dayMs / 1000 - cycleSeconds + minutes * 60 + part(17)
  return { kind: 'time', epochSeconds, fraction: Number(text.slice(19, zone)) }
}

const dateAndClock = /^(\d{4}-\d\d-\d\d(?:[Tt]\d\d:\d\d|[Tt ](\d\d:\d\d:\d\d)(?:[.,]\d+)?))/.source
const zoneOffset = /(?:[Zz]| ?([+-]\d\d)(?::?(\d\d))?(?!:?\d))/.source
const programTimePattern = new RegExp(dateAndClock + zoneOffset)

/** Parses RFC 3339, and its variations in programs. It ignores what follows `Z` or the offset. */
function parseStoredTime(text: string): OrderedTime | undefined {
  if (!mayBeDate(text)) return undefined
  const time = parseRfc3339(text)
  if (time !== undefined) return time
  const [, start, clock, hours = '+00', minutes = '00'] = programTimePattern.exec(text) ?? []
  if (start === undefined) return undefined
  return parseRfc3339(`${start.replace(',', '.')}${clock ? '' : ':00'}${hours}:${minutes}`)
}

/** Java writes `[Europe/Paris]`, and Go ` CET` or ` +03`. */
const zoneNamePattern = /^(?:\[[A-Z][\w/:+-]*\]| [A-Z][\w/+-]*| [+-]\d{2,4})?$/

/** Parses a typed time. Only a zone's name may follow it, since other text may be a condition. */
export const parseTime = (text: string): OrderedTime | undefined =>
  zoneNamePattern.test(text.replace(programTimePattern, ''))
    ? parseStoredTime(text)
    : parseRfc3339(text)

/** With 10, 13, 16 or 19 digits, only one unit gives a time between 2001 and 2286. */
const unixTimePattern = /^\s*"?([1-9]\d{9})((?:\d{3}){0,3})(?:\.(\d+))?"?\s*$/

/** Reads a number as a Unix time in seconds, milliseconds, microseconds or nanoseconds. */
export function readUnixTime(value: Value): OrderedTime | undefined {
  const [, seconds, digits, fraction = ''] = unixTimePattern.exec(`${fieldText(value)}`) ?? []
  if (seconds === undefined) return undefined
  return { kind: 'time', epochSeconds: Number(seconds), fraction: Number(`0.${digits}${fraction}`) }
}

/** Returns whether a text has a date and a time of day, but neither `Z` nor an offset. */
export const lacksZone = (text: string): boolean => /^\d{4}-\d\d-\d\d[t ]\d\d:[\d:.]+$/i.test(text)

export const kindOrder: readonly OrderedValue['kind'][] = ['number', 'time', 'duration', 'size']

/** A total order, in which numbers precede times. Numbers are compared exactly, at any size. */
export function compareOrdered(a: OrderedValue, b: OrderedValue): number {
  if (a.kind === 'number' && b.kind === 'number') return compareNumbers(a, b)
  if (a.kind === 'time' && b.kind === 'time')
    return compare(a.epochSeconds, b.epochSeconds) || compare(a.fraction, b.fraction)
  if (isQuantity(a) && a.kind === b.kind) return compare(a.amount, b.amount)
  return kindOrder.indexOf(a.kind) - kindOrder.indexOf(b.kind)
}

export const compare = <T extends number | string>(a: T, b: T): number =>
  a < b ? -1 : Number(a > b)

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
