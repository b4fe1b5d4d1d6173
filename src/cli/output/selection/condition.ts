// This module parses one condition, and tests `=` and `!=` as the kind of its column demands.
// The other operators are in `comparison.ts` and `match.ts`.
import { JsonText } from '../../../data/values/json-text.js'
import { ownValue } from '../../../platform/own-value.js'
import { quoteGoString } from '../../../protocol/etcd/quote.js'
import type { Column } from '../columns/column.js'
import type { FieldUse } from '../columns/query-types.js'
import type { Value } from '../columns/value.js'
import { type Comparison, createComparison } from './comparison.js'
import { invalidCondition, type ListItem, parseList, splitCondition } from './condition-syntax.js'
import { itemsOf } from './field-items.js'
import { fieldText } from './field-text.js'
import { createMatch, type Match } from './match.js'
import { isPathOf, validNames } from './select-rows.js'

export type Condition<Row> = Equality<Row> | Membership<Row> | Comparison<Row> | Match<Row>

/** A condition with `=` or `!=`, or one item of a list. */
export interface Equality<Row> {
  readonly kind: 'equality'
  readonly column: Column<Row>
  /** The text to compare, in the column's own spelling. */
  readonly bytes: Buffer
  readonly wantsEqual: boolean
  /** It is set if the column can never have the text, because it has only fixed words. */
  readonly wordProblem: string | undefined
  /** It is set for an item of a list. */
  readonly position?: { readonly list: readonly ListItem[]; readonly index: number }
  isEqual(value: Value): boolean
}

/** A condition with `in` or `notin`, which is `=` with any item, or `!=` with all of them. */
export interface Membership<Row> {
  readonly kind: 'list'
  readonly column: Column<Row>
  readonly items: readonly Equality<Row>[]
}

interface ConditionDeps<Row> {
  readonly columns: readonly Column<Row>[]
  /** Throws `UnknownColumnError` for an unknown field. */
  findColumn(field: string, use?: FieldUse): Column<Row>
  /** The time that `now` stands for. Without it, `now` is refused. */
  readonly nowMs?: number | undefined
  readonly isLiteral: boolean
}

/** Throws `SelectionError` for a malformed condition or an unknown column. */
export function parseCondition<Row>(
  argument: Buffer,
  { columns, findColumn, nowMs, isLiteral }: ConditionDeps<Row>,
): Condition<Row> {
  const allowsAngles = isLiteral && columns.some((it) => isPathOf(it, `${argument}`))
  const parts = splitCondition(argument, { allowsAngles })
  if (parts === undefined) throw malformedError(argument, columns)
  const { kind, field, operator, isNegated, typed } = parts
  if (kind === 'comparison')
    return createComparison(findColumn(field), { operator, text: `${typed}`, nowMs })
  if (kind === 'match') return createMatch(findColumn(field), parts, { argument, isLiteral })
  if (kind === 'list') {
    const column = findColumn(field)
    const list = parseList(typed, argument)
    const items = list.map(({ bytes }, index) => ({
      ...createEquality(column, { operator: isNegated ? '!=' : '=', typed: bytes }),
      position: { list, index },
    }))
    return { kind, column, items }
  }
  // A text such as `<none>` is no bound.
  if (!isLiteral && operator === '=' && /^[<>] ?(?:-?\.?\d|now(?:[+-]\d|$))/i.test(`${typed}`)) {
    const advice = `write ${`${typed}`[0]}= to compare, or add --literal if that text is meant`
    throw invalidCondition(argument, advice)
  }
  if (!isLiteral && operator === '==' && `${typed}`.startsWith('='))
    throw invalidCondition(argument, 'write = or ==, or add --literal if the text begins with =')
  const mayBeGone = isNegated && typed.length === 0
  return createEquality(findColumn(field, { mayBeGone }), { operator, typed })
}

function malformedError(argument: Buffer, columns: readonly Column<never>[]): Error {
  const isBareField = /^[^=<>]+$/.test(argument.toString())
  const quoting = 'quote a condition that has < or >, which a shell takes for a redirection; '
  return invalidCondition(
    argument,
    `${isBareField ? quoting : ''}use FIELD=TEXT, FIELD!=TEXT, FIELD in (A, B), ` +
      'FIELD matches REGEX or a comparison such as FIELD>=NUMBER, ' +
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
      : describeSeparator(column, typed),
    isEqual: (value) =>
      (value === null && text === '') ||
      hasText(value) ||
      (itemsOf(value, column)?.some(hasText) ?? false),
  }
}

/** `ls` prints a folder with its slash, which is no part of a segment. */
function describeSeparator({ name, segmentSeparator }: Column<never>, typed: Buffer) {
  if (segmentSeparator === undefined || typed.indexOf(segmentSeparator) < 0) return undefined
  const rule = `write a segment without ${quoteGoString(segmentSeparator)}`
  return `${name} is never ${quoteGoString(typed)}; ${rule}`
}

/** Returns whether a text is one that no object can equal, unlike JSON, `null` and `true`. */
export const isWord = (text: string): boolean =>
  !/^(null|true|false|)$/i.test(text) && JsonText.parse(text) === undefined

const withoutLeadingZeros = (id: string): string => id.replace(/^0+/, '')
