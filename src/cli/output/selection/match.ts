// This module implements the conditions that have the operator `matches` or `not matches`.
import {
  compileFieldRegex,
  describePatternError,
  type Pattern,
} from '../../../data/keyspace/search/pattern.js'
import type { Column } from '../columns/column.js'
import type { Value } from '../columns/value.js'
import { type ConditionParts, invalidCondition } from './condition-syntax.js'
import { allItemsOf } from './field-items.js'
import { fieldText } from './field-text.js'

export interface Match<Row> {
  readonly kind: 'match'
  readonly column: Column<Row>
  readonly expression: string
  readonly wantsMatch: boolean
  isMatch(value: Value): boolean
}

/** An expression such as `"state":"done"` has further quotes, and is meant as it is. */
const quotedPattern = /^(?:"[^"]*"|'[^']*'|“[^“”]*”|‘[^‘’]*’)$/

/** Throws `SelectionError` for an expression that is empty, quoted or invalid. */
export function createMatch<Row>(
  column: Column<Row>,
  { typed, isNegated }: ConditionParts,
  { argument, isLiteral }: { argument: Buffer; isLiteral: boolean },
): Match<Row> {
  const expression = `${typed}`
  if (expression === '')
    throw invalidCondition(argument, 'its expression is empty; is a shell variable unset?')
  if (!isLiteral && quotedPattern.test(expression)) {
    const advice = 'write its expression without quotes, or add --literal if they are meant'
    throw invalidCondition(argument, advice)
  }
  const pattern = tryCompile(expression)
  if (pattern instanceof SyntaxError)
    throw invalidCondition(argument, describePatternError(pattern))
  const isMatch = (value: Value) => searchedTexts(value, column).some((it) => pattern.test(it))
  return { kind: 'match', column, expression, wantsMatch: !isNegated, isMatch }
}

export function tryCompile(expression: string): Pattern | SyntaxError {
  try {
    return compileFieldRegex(expression)
  } catch (error) {
    if (error instanceof SyntaxError) return error
    throw error
  }
}

/** Returns the text of a field, or that of each of its items. */
export const searchedTexts = (value: Value, column: Column<never>): string[] =>
  (allItemsOf(value, column) ?? [value]).map((it) => (it === null ? '' : `${fieldText(it)}`))
