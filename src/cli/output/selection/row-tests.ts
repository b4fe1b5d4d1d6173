// This module tests rows against one condition, and records the evidence from which `row-query.ts`
// reports a mistyped one.
import { JsonText } from '../../../data/values/json-text.js'
import { GeneralError } from '../../../platform/operating-error.js'
import type { Column } from '../columns/column.js'
import type { Finding, Verdict } from '../columns/query-types.js'
import { displayText } from '../text/display-text.js'
import type { Comparison } from './comparison.js'
import { type Equality, isWord, itemsOf } from './condition.js'
import { isEmptyField } from './field-text.js'
import { createNearMatchCheck } from './near-match.js'
import { createReadingFinder } from './other-readings.js'

/** What the rows have shown about one condition. It outlasts a filter, of which a run has many. */
export interface Evidence {
  hasEqualRow?: boolean
  /** These two count only if no row has the text. */
  otherReading?: Finding | undefined
  nearMatch?: Finding | undefined
  /** It is false once a row has had anything but an object in the field. */
  onlyObjects?: Finding | false
  /** It is false once a row has shown that both of two `=` on a field can hold. */
  contradiction?: Finding | false
  /** It counts whatever other rows have. */
  deletionMistake?: Finding | undefined
}

export const findingOf = (evidence: Evidence): Finding | undefined =>
  evidence.deletionMistake ??
  (evidence.hasEqualRow ? undefined : (evidence.otherReading ?? evidence.nearMatch)) ??
  (evidence.onlyObjects || evidence.contradiction || undefined)

export interface RowTest<Row> {
  readonly column: Column<Row>
  judge(row: Row): Verdict
  /** Returns whether a row is evidence even if another condition has excluded it. */
  isObserving?(): boolean
  /** Is called for a row that meets every condition. */
  onSelected?(row: Row): void
}

/** `earlier` has the conditions that the same rows must meet too. */
export function createEqualityTest<Row>(
  equality: Equality<Row>,
  { evidence, earlier }: { evidence: Evidence; earlier: readonly Equality<Row>[] },
): RowTest<Row> {
  const { column, bytes, isEqual, wantsEqual } = equality
  const findReading = createReadingFinder(equality)
  const findNearMatch = createNearMatchCheck(equality)
  const rival = earlier.find((it) => wantsEqual && it.wantsEqual && it.column.name === column.name)
  const texts = rival && `${displayText(rival.bytes)} and ${displayText(bytes)}`
  const text = `${column.name} cannot be both ${texts}; a row must meet every condition`
  const onlyObjects = isWord(`${bytes}`) && {
    text: `${column.name} holds only objects, which equal no word; compare one of their fields`,
    severity: 'likelyMistake' as const,
  }
  const isContradictable = (): boolean => rival !== undefined && evidence.contradiction !== false
  return {
    column,
    isObserving: () => !evidence.hasEqualRow || isContradictable(),
    judge(row) {
      const reason = column.describeUnreadable?.(row)
      if (reason !== undefined) return reason
      const value = column.value(row)
      if (!value && bytes.length > 0) requireRecorded(column, row)
      const hasText = isEqual(value)
      evidence.hasEqualRow ||= hasText
      if (!evidence.hasEqualRow) {
        if (value !== undefined) evidence.otherReading ??= findReading?.(value)
        evidence.nearMatch ??= findNearMatch(value)
      }
      if (evidence.onlyObjects !== false && !isEmptyField(value))
        evidence.onlyObjects = value instanceof JsonText && value.type === 'object' && onlyObjects
      if (!isEmptyField(value) && isContradictable()) {
        const isPossible = itemsOf(value, column) || (hasText && rival?.isEqual(value))
        const isSameText = rival?.bytes.equals(bytes)
        evidence.contradiction = isPossible || isSameText ? false : { text, severity: 'impossible' }
      }
      return hasText === wantsEqual
    },
  }
}

/** In --require, `!=` needs a field that is not empty. A bare `FIELD!=` also rejects `[]`. */
export const requirePresence = <Row>({ column, bytes }: Equality<Row>, test: RowTest<Row>) => ({
  ...test,
  judge(row: Row): Verdict {
    const verdict = test.judge(row)
    if (verdict !== true) return verdict
    const value = column.value(row)
    const isEmptyJson = value instanceof JsonText && /^[[{]\s*[\]}]$/.test(value.text)
    return !isEmptyField(value) && !(isEmptyJson && bytes.length === 0)
  },
})

export const createComparisonTest = <Row>({ column, test }: Comparison<Row>): RowTest<Row> => ({
  column,
  judge(row) {
    const value = column.value(row)
    if (!value) requireRecorded(column, row)
    return column.describeUnreadable?.(row) ?? test(value)
  },
})

function requireRecorded<Row>(column: Column<Row>, row: Row): void {
  if (column.isRecorded?.(row) !== false) return
  throw new GeneralError(
    `the source does not record ${column.name}, so a condition cannot compare it; ` +
      'an export has no revisions or versions, and kine has no versions',
  )
}
