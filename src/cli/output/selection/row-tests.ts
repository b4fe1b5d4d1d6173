// This module tests rows against one condition, and records the evidence from which `row-query.ts`
// reports a mistyped one.
import { JsonText } from '../../../data/values/json-text.js'
import { GeneralError } from '../../../platform/operating-error.js'
import type { Column } from '../columns/column.js'
import type { Finding, Verdict } from '../columns/query-types.js'
import { displayText } from '../text/display-text.js'
import type { Comparison } from './comparison.js'
import { type Equality, isWord } from './condition.js'
import { itemsOf } from './field-items.js'
import { isEmptyField } from './field-text.js'
import type { Match } from './match.js'
import { createMisspellingCheck, createNearMatchCheck } from './near-match.js'
import { createReadingFinder } from './other-readings.js'

/** What the rows have shown about one text. It outlasts a filter, of which a run has many. */
export interface Evidence {
  hasEqualRow?: boolean
  /** These four count only if no row has the text. */
  otherReading?: Finding | undefined
  nearMatch?: Finding | undefined
  misspelling?: Finding | undefined
  doubtfulSyntax?: Finding
  /** It is false once a row has had anything but an object in the field. */
  onlyObjects?: Finding | false
  /** It is false once a row has shown that both of two `=` on a field can hold. */
  contradiction?: Finding | false
  /** It counts whatever other rows have. */
  deletionMistake?: Finding | undefined
}

export const findingOf = (evidence: Evidence): Finding | undefined =>
  evidence.deletionMistake ??
  (evidence.hasEqualRow
    ? undefined
    : (evidence.doubtfulSyntax ??
      evidence.otherReading ??
      evidence.nearMatch ??
      evidence.misspelling)) ??
  (evidence.onlyObjects || evidence.contradiction || undefined)

export interface RowTest<Row> {
  readonly column: Column<Row>
  judge(row: Row): Verdict
  /** Returns whether a row is evidence even if another condition has excluded it. */
  isObserving?(): boolean
  /** Is called for a row that meets every condition. */
  onSelected?(row: Row): void
}

interface EqualityDeps<Row> {
  readonly evidence: Evidence
  /** The conditions that the same rows must meet too. */
  readonly earlier: readonly Equality<Row>[]
  readonly findsMisspellings: boolean
}

export function createEqualityTest<Row>(
  equality: Equality<Row>,
  { evidence, earlier, findsMisspellings }: EqualityDeps<Row>,
): RowTest<Row> {
  const { column, bytes, isEqual, wantsEqual } = equality
  const findReading = createReadingFinder(equality)
  const findNearMatch = createNearMatchCheck(equality)
  const findMisspelling = findsMisspellings ? createMisspellingCheck(equality) : undefined
  const rival = earlier.find((it) => wantsEqual && it.wantsEqual && it.column.name === column.name)
  const texts = rival && `${displayText(rival.bytes)} and ${displayText(bytes)}`
  const text =
    `${column.name} cannot be both ${texts}; a row must meet every condition, ` +
    `so for either value, write '${column.name} in (A, B)'`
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
        evidence.misspelling ??= findMisspelling?.(value)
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

/** Combines the tests of a list's items. A row that equals one is no evidence against another. */
export function createListTest<Row>(
  column: Column<Row>,
  items: readonly (RowTest<Row> & Pick<Equality<Row>, 'isEqual'>)[],
): RowTest<Row> {
  return {
    column,
    isObserving: () => items.some((it) => it.isObserving?.()),
    judge(row) {
      const value = column.value(row)
      const equal = items.filter((it) => it.isEqual(value))
      const verdicts = (equal.length > 0 ? equal : items).map((it) => it.judge(row))
      return verdicts.find((it) => typeof it === 'string') ?? verdicts.every(Boolean)
    },
    onSelected(row) {
      for (const item of items) item.onSelected?.(row)
    },
  }
}

/** In --require, a negation needs a field that is not empty. A bare `FIELD!=` also rejects `[]`. */
export const requirePresence = <Row>(test: RowTest<Row>, { isBare = false } = {}) => ({
  ...test,
  judge(row: Row): Verdict {
    const verdict = test.judge(row)
    if (verdict !== true) return verdict
    const value = test.column.value(row)
    const isEmptyJson = value instanceof JsonText && /^[[{]\s*[\]}]$/.test(value.text)
    return !isEmptyField(value) && !(isEmptyJson && isBare)
  },
})

export const createComparisonTest = <Row>({
  column,
  test,
}: Omit<Comparison<Row>, 'kind'>): RowTest<Row> => ({
  column,
  judge(row) {
    const value = column.value(row)
    if (!value) requireRecorded(column, row)
    return column.describeUnreadable?.(row) ?? test(value)
  },
})

export const createMatchTest = <Row>({ column, isMatch, wantsMatch }: Match<Row>): RowTest<Row> =>
  createComparisonTest({ column, test: (value) => isMatch(value) === wantsMatch })

function requireRecorded<Row>(column: Column<Row>, row: Row): void {
  if (column.isRecorded?.(row) !== false) return
  throw new GeneralError(
    `the source does not record ${column.name}, so a condition cannot compare it; ` +
      'an export has no revisions or versions, and kine has no versions; ' +
      'remove the condition, or read an etcd cluster or a snapshot',
  )
}
