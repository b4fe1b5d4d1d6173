// This module combines the tests of --where and --require, and counts what they decide.
import type { Column } from '../columns/column.js'
import type { RowFilter, UnjudgedRows, Verdict } from '../columns/query-types.js'
import { displayText } from '../text/display-text.js'
import { previewValue } from '../text/value-text.js'
import { isValuePath } from './field-names.js'
import { fieldText } from './field-text.js'
import type { RowTest } from './row-tests.js'
import { keyReaderOf } from './select-rows.js'

export interface RowCounts {
  /** The rows that meet --where, and those of them that do not meet --require. */
  selected: number
  failed: number
  /** Whether the conditions have judged a row. */
  hasJudgedRow?: boolean
  /** Whether a later stage has judged none of the rows that it received. */
  isLaterStageEmpty?: boolean
  unjudged?: UnjudgedRows
  /** The first row that --require could not judge. */
  firstUnjudgedFailure?: UnjudgedRows
}

export function addUnjudged(counts: RowCounts, rows: UnjudgedRows): void {
  const { unjudged } = counts
  if (rows.areOthersJudged === false) counts.isLaterStageEmpty = true
  if (rows.areOthersJudged) counts.hasJudgedRow = true
  counts.unjudged = unjudged ? { ...unjudged, count: unjudged.count + rows.count } : rows
}

interface FilterDeps<Row> {
  readonly conditions: readonly RowTest<Row>[]
  readonly requirements: readonly RowTest<Row>[]
  readonly columns: readonly Column<Row>[]
  getCounts(): RowCounts
  startRow(): void
}

/**
 * A row is unjudged only if no condition excludes it. The fields of its value are tested last, so
 * that a row which another column excludes is not decoded.
 */
function createJudge<Row>(tests: readonly RowTest<Row>[]): (row: Row) => Verdict {
  const isField = ({ column }: RowTest<Row>): boolean => isValuePath(column.name)
  const ordered = [...tests.filter((it) => !isField(it)), ...tests.filter(isField)]
  const firstField = tests.find(isField)
  return (row) => {
    let verdict: Verdict = true
    for (const test of ordered) {
      if (verdict === false && test === firstField) break
      // Every key is evidence of the segments that keys have.
      if (verdict === false && !test.column.segmentSeparator && !test.isObserving?.()) continue
      const result = test.judge(row)
      if (verdict === true || result === false) verdict = result
    }
    return verdict
  }
}

export function createFilter<Row>(deps: FilterDeps<Row>): Omit<RowFilter<Row>, 'hasComparison'> {
  const { conditions, requirements, getCounts, startRow } = deps
  const judgeConditions = createJudge(conditions)
  const judgeRequirements = createJudge(requirements)
  const keyOf = keyReaderOf(deps.columns)
  function judge(row: Row): Verdict {
    startRow()
    const verdict = judgeConditions(row)
    if (typeof verdict === 'boolean' && conditions.length > 0) getCounts().hasJudgedRow = true
    return verdict
  }
  const columns = [...conditions, ...requirements].map(({ column }) => column)
  return {
    columns,
    judge,
    matches(row) {
      const verdict = judge(row)
      // A filter without tests sees rows that another one has counted.
      if (verdict === false || columns.length === 0) return verdict === true
      const counts = getCounts()
      if (verdict !== true) {
        addUnjudged(counts, { count: 1, key: counts.unjudged?.key ?? keyOf(row), reason: verdict })
        return false
      }
      counts.selected++
      for (const test of conditions) test.onSelected?.(row)
      if (requirements.length === 0) return true
      const result = judgeRequirements(row)
      if (typeof result === 'string')
        counts.firstUnjudgedFailure ??= { count: 1, key: keyOf(row), reason: result }
      if (result !== true) counts.failed++
      return result !== true
    },
    describeMismatch(row) {
      const column = conditions.find((test) => test.judge(row) !== true)?.column
      return column ? describeField(column, row) : ''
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
