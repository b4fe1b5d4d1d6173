// This module parses one condition, and tests `=` and `!=` as the kind of its column demands.
// The other operators are in `comparison.ts`.
import { JsonText } from '../../../data/values/json-text.js'
import { ownValue } from '../../../platform/own-value.js'
import { bufferView, quoteGoString } from '../../../protocol/etcd/quote.js'
import type { Column } from '../columns/column.js'
import type { FieldUse } from '../columns/query-types.js'
import { isList, type Value } from '../columns/value.js'
import { UnsupportedFormatError } from '../result.js'
import { type Comparison, createComparison } from './comparison.js'
import { fieldText } from './field-text.js'
import { findColumn, isPathOf, validNames } from './select-rows.js'
import type { FieldReader } from './value-fields.js'

export type Condition<Row> = Equality<Row> | Comparison<Row>

/** A condition with `=` or `!=`. */
export interface Equality<Row> {
  readonly kind: 'equality'
  readonly column: Column<Row>
  /** The text to compare, in the column's own spelling. */
  readonly bytes: Buffer
  readonly wantsEqual: boolean
  /** It is set if the column has fixed words, and the text is none of them. */
  readonly wordProblem: string | undefined
  isEqual(value: Value): boolean
}

/**
 * These match the field and the operator. A field that ends with a space or with part of another
 * operator, as in `value.n~=5`, is a mistake and not a name.
 */
export const equalityPattern = /^([^=]*[^=!<>~ \t])(!?==?)/
const comparisonPattern = /^([^=<>]*[^=!<>~ \t])([<>]=?)/

interface ConditionDeps {
  readonly fields: FieldReader
  /** The time that `now` stands for. Without it, `now` is refused. */
  readonly nowMs?: number | undefined
  readonly isLiteral: boolean
}

/** Throws `UnsupportedFormatError` for a malformed condition or an unknown column. */
export function parseCondition<Row>(
  argument: Buffer,
  columns: readonly Column<Row>[],
  { fields, nowMs, isLiteral }: ConditionDeps,
): Condition<Row> {
  const text = argument.toString()
  const equality = equalityPattern.exec(text)
  const comparison = comparisonPattern.exec(text)
  const find = (field: string, use?: FieldUse): Column<Row> =>
    fields.findColumn(columns, field, use) ?? fields.observeEncryption(findColumn(columns, field))
  // With --literal, `value.a>b=c` tests the field `a>b`.
  if (equality && (!comparison || (isLiteral && columns.some((it) => isPathOf(it, text))))) {
    const [start, field = '', operator = ''] = equality
    const typed = argument.subarray(Buffer.byteLength(start))
    // A text such as `<none>` is no bound.
    if (!isLiteral && operator === '=' && /^[<>] ?(?:-?\.?\d|now(?:[+-]\d|$))/i.test(`${typed}`)) {
      const advice = `write ${`${typed}`[0]}= to compare, or add --literal if that text is meant`
      throw new UnsupportedFormatError(`invalid condition ${quoteGoString(argument)}; ${advice}`)
    }
    if (!isLiteral && operator === '==' && `${typed}`.startsWith('=')) {
      const advice = 'write = or ==, or add --literal if the text begins with ='
      throw new UnsupportedFormatError(`invalid condition ${quoteGoString(argument)}; ${advice}`)
    }
    const mayBeGone = operator.startsWith('!') && typed.length === 0
    return createEquality(find(field, { mayBeGone }), { operator, typed })
  }
  if (!comparison) throw malformedError(argument, columns)
  const [start, field = '', operator = ''] = comparison
  return createComparison(find(field), { operator, text: text.slice(start.length), nowMs })
}

function malformedError(argument: Buffer, columns: readonly Column<never>[]): Error {
  const isBareField = /^[^=<>]+$/.test(argument.toString())
  const quoting = 'quote a condition that has < or >, which a shell takes for a redirection; '
  return new UnsupportedFormatError(
    `invalid condition ${quoteGoString(argument)}; ${isBareField ? quoting : ''}` +
      'use FIELD=TEXT, FIELD!=TEXT or a comparison such as FIELD>=NUMBER, without spaces, ' +
      `with one of: ${validNames(columns).join(', ')}`,
  )
}

export function createEquality<Row>(
  column: Column<Row>,
  { operator, typed }: { operator: string; typed: Buffer },
): Equality<Row> {
  const lowerCase = typed.toString().toLowerCase()
  const { words, synonyms = {}, isId } = column.kind ?? {}
  const word = ownValue(synonyms, lowerCase) ?? words?.find((it) => it.toLowerCase() === lowerCase)
  const bytes = word === undefined ? typed : Buffer.from(word)
  const text = bytes.toString()
  function hasText(value: Value): boolean {
    if (typeof value === 'boolean') return String(value) === lowerCase || String(value) === text
    const actual = fieldText(value)
    if (isId) return withoutLeadingZeros(`${actual}`) === withoutLeadingZeros(lowerCase)
    return typeof actual === 'string' ? actual === text : actual.equals(bytes)
  }
  const isUnknownWord = words !== undefined && word === undefined && typed.length > 0
  return {
    kind: 'equality',
    column,
    bytes,
    wantsEqual: !operator.startsWith('!'),
    wordProblem: isUnknownWord
      ? `${column.name} is never ${quoteGoString(typed)}; use one of: ${words.join(', ')}`
      : undefined,
    isEqual: (value) =>
      (value === null && text === '') ||
      hasText(value) ||
      (itemsOf(value, column)?.some(hasText) ?? false),
  }
}

/** Returns whether a text is one that no object can equal, unlike JSON, `null` and `true`. */
export const isWord = (text: string): boolean =>
  !/^(null|true|false|)$/i.test(text) && JsonText.parse(text) === undefined

const withoutLeadingZeros = (id: string): string => id.replace(/^0+/, '')

const openingBracket = 0x5b

/** Returns the items of a list, or of a JSON array of plain values. Anything else has none. */
export function itemsOf(value: Value, column: Column<never>): readonly Value[] | undefined {
  if (typeof value !== 'object' || isList(value)) return isList(value) ? value : undefined
  // A stored value is bytes unless --decode is set, which must not change what matches.
  const mayBeArray = value instanceof Uint8Array && column.isStoredValue
  const json =
    mayBeArray && value.find((byte) => byte > 0x20) === openingBracket
      ? JsonText.parse(bufferView(value).toString())
      : value
  if (!(json instanceof JsonText) || json.type !== 'array') return undefined
  const items = [...json.children().values()]
  return items.every(({ type }) => type === 'scalar')
    ? items.map((it) => it.toPrimitive())
    : undefined
}
