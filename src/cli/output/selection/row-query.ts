// This module implements `RowQuery`: the conditions of --where, and the fields of values that they
// and --columns may name. It is loaded only for a command line that has either.
import { quoteGoString } from '../../../protocol/etcd/quote.js'
import type { Column, RowFilter, RowQuery } from '../column.js'
import { displayText } from '../display-text.js'
import { UnsupportedFormatError } from '../result.js'
import { previewValue } from '../value-text.js'
import { fieldText } from './field-text.js'
import { findColumn, validNames } from './select-rows.js'
import { FieldReader, type FieldReaderOptions } from './value-fields.js'

interface RowQueryOptions extends FieldReaderOptions {
  /** The arguments of --where. They are bytes, because a key need not be text. */
  readonly conditions: readonly Buffer[]
}

export function createRowQuery({ conditions, decode, onWarning }: RowQueryOptions): RowQuery {
  const fields = new FieldReader({ decode, onWarning })
  /** Whether a row had the text, for each condition that has been compared with a row. */
  const hasEqualRow = new Map<Buffer, boolean>()
  const parse = <Row>(argument: Buffer, columns: readonly Column<Row>[]): Condition<Row> =>
    parseCondition(argument, columns, {
      fields,
      onCompared: (isEqual) => hasEqualRow.set(argument, isEqual || !!hasEqualRow.get(argument)),
    })
  return {
    hasConditions: conditions.length > 0,
    findField: (offered, name) => fields.findColumn(offered, name),
    createFilter: (comparable) =>
      toFilter(comparable === 'none' ? [] : conditions.map((it) => parse(it, comparable)), fields),
    finish() {
      fields.reportUnseenFields()
      for (const argument of conditions.filter((it) => hasEqualRow.get(it) === false)) {
        const text = `${argument}`.replace(conditionPattern, '')
        const mistake = foreignSyntax.find(({ pattern }) => pattern.test(text))
        if (mistake)
          onWarning(`no row has the text ${displayText(Buffer.from(text))}; ${mistake.rule}`)
      }
    },
  }
}

interface Condition<Row> {
  readonly column: Column<Row>
  holds(row: Row): boolean
}

/**
 * Matches the field and the operator. A field that ends with a space or with part of another
 * operator, as in `value.n>=5`, is a mistake and not a name.
 */
const conditionPattern = /^([^=]*[^=!<>~ \t])(!?==?)/

/** The syntax of other tools is a valid text, so it is a mistake only if no row has that text. */
const foreignSyntax = [
  { pattern: /^(["']).*\1$/s, rule: '--where compares quotes too' },
  { pattern: /(,|&&) ?[\w.]+ ?!?=/, rule: 'repeat --where for several conditions' },
  { pattern: /^~|\*$/, rule: '--where has no patterns' },
]

function parseCondition<Row>(
  argument: Buffer,
  columns: readonly Column<Row>[],
  { fields, onCompared }: { fields: FieldReader; onCompared(isEqual: boolean): void },
): Condition<Row> {
  const [start, field, operator] = conditionPattern.exec(argument.toString()) ?? []
  if (start === undefined || field === undefined) {
    throw new UnsupportedFormatError(
      `invalid condition ${quoteGoString(argument)}; ` +
        `use FIELD=TEXT or FIELD!=TEXT with one of: ${validNames(columns).join(', ')}`,
    )
  }
  const column = fields.findColumn(columns, field) ?? findColumn(columns, field)
  const bytes = argument.subarray(Buffer.byteLength(start))
  const text = bytes.toString()
  const wantsEqual = !operator?.startsWith('!')
  return {
    column,
    holds(row) {
      const actual = fieldText(column.value(row))
      const isEqual = typeof actual === 'string' ? actual === text : actual.equals(bytes)
      onCompared(isEqual)
      return isEqual === wantsEqual
    },
  }
}

function toFilter<Row>(conditions: readonly Condition<Row>[], fields: FieldReader): RowFilter<Row> {
  // Fields come last, so that a row which another column excludes is not decoded.
  const isField = ({ column }: Condition<Row>): number => Number(column.name.includes('.'))
  const ordered = conditions.toSorted((a, b) => isField(a) - isField(b))
  function findUnmet(row: Row): Condition<Row> | undefined {
    fields.startRow()
    return ordered.find(({ holds }) => !holds(row))
  }
  return {
    columns: conditions.map(({ column }) => column),
    matches: (row) => findUnmet(row) === undefined,
    describeMismatch(row) {
      const column = findUnmet(row)?.column
      return column && describeField(column, row)
    },
  }
}

const describedBytesMax = 60

function describeField<Row>(column: Column<Row>, row: Row): string {
  const name = displayText(Buffer.from(column.name))
  const value = column.value(row)
  if (value === undefined) return `no ${name}`
  return `${name}=${previewValue(Buffer.from(fieldText(value)), describedBytesMax)}`
}
