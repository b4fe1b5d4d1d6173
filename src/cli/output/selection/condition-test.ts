// This module builds the test of a condition, with the rules that a check or a deletion adds to it.
import type { Finding } from '../columns/query-types.js'
import type { Condition, Equality } from './condition.js'
import { guardExclusion, guardMismatch } from './deletion-conditions.js'
import {
  createComparisonTest,
  createEqualityTest,
  createListTest,
  createMatchTest,
  type Evidence,
  type RowTest,
  requirePresence,
} from './row-tests.js'
import { SelectionError } from './selection-error.js'

/** A check and a deletion refuse a likely mistake, on which their result would depend. */
export type Purpose = 'report' | 'check' | 'deletion'

interface TestDeps<Row> {
  readonly purpose: Purpose
  /** Whether the condition is one of --require. */
  readonly isRequirement: boolean
  readonly isLiteral: boolean
  /** The conditions with `=` or `!=` that the same rows must meet too. */
  readonly earlier: readonly Equality<Row>[]
  /** Returns the evidence on one of the condition's texts, such as an item of its list. */
  evidenceOf(index: number): Evidence
  /** Receives a likely mistake that needs no rows to show it. */
  onMistake(finding: Finding): void
}

export function createConditionTest<Row>(
  condition: Condition<Row>,
  deps: TestDeps<Row>,
): RowTest<Row> {
  switch (condition.kind) {
    case 'comparison':
      return createComparisonTest(condition)
    case 'equality':
      return createTextTest(condition, deps)
    case 'list': {
      const itemDeps = { ...deps, earlier: [] }
      const items = condition.items.map((it) => ({
        ...createTextTest(it, itemDeps),
        isEqual: it.isEqual,
      }))
      return createListTest(condition.column, items)
    }
    case 'match': {
      const test = createMatchTest(condition)
      if (condition.wantsMatch) return test
      if (deps.isRequirement) return requirePresence(test)
      return deps.purpose === 'deletion' ? guardMismatch(condition, { ...deps, test }) : test
    }
  }
}

function createTextTest<Row>(equality: Equality<Row>, deps: TestDeps<Row>): RowTest<Row> {
  const { bytes, wantsEqual, wordProblem, position } = equality
  const { purpose, isLiteral, earlier } = deps
  if (wordProblem !== undefined) {
    if (wantsEqual) throw new SelectionError(wordProblem)
    deps.onMistake({ text: wordProblem, severity: 'likelyMistake' })
  }
  const evidence = deps.evidenceOf(position?.index ?? 0)
  const findsMisspellings = purpose !== 'report'
  const test = createEqualityTest(equality, { evidence, earlier, findsMisspellings })
  if (wantsEqual) return test
  if (deps.isRequirement) return requirePresence(test, { isBare: bytes.length === 0 })
  return purpose === 'deletion' ? guardExclusion(equality, { test, evidence, isLiteral }) : test
}
