// This module implements `RowQuery`: the conditions of --where and --require, the fields of values,
// and what follows if the rows show a mistake. It is loaded only for a line that needs it.
import { formatCount } from '../../../platform/plural.js'
import type { Column } from '../columns/column.js'
import type { Finding, RowQuery, UnjudgedRows } from '../columns/query-types.js'
import type { Decode } from '../columns/value.js'
import { UnsupportedFormatError } from '../result.js'
import { decodeValue } from '../text/decode.js'
import { displayText } from '../text/display-text.js'
import { type Equality, parseCondition } from './condition.js'
import { guardExclusion } from './deletion-conditions.js'
import { addUnjudged, createFilter, type RowCounts } from './row-filter.js'
import {
  createComparisonTest,
  createEqualityTest,
  type Evidence,
  findingOf,
  type RowTest,
  requirePresence,
} from './row-tests.js'
import { FieldReader } from './value-fields.js'

export interface RowQueryOptions {
  /** The arguments of --where and --require. They are bytes, because a key need not be text. */
  readonly conditions: readonly Buffer[]
  readonly requirements?: readonly Buffer[]
  /** The default decodes JSON, and Kubernetes objects that are not encrypted. */
  readonly decode: Decode | undefined
  /** The time that `now` stands for. Without it, `now` is refused. */
  readonly nowMs?: number | undefined
  /** A check and a deletion refuse a likely mistake, on which their result would depend. */
  readonly purpose?: 'report' | 'check' | 'deletion'
  readonly isLiteral?: boolean
  readonly allowsUnjudged?: boolean
  onWarning(text: string, options: { isMistake: boolean }): void
}

export function createRowQuery(options: RowQueryOptions): RowQuery {
  const { conditions, requirements = [], nowMs, purpose = 'report', isLiteral = false } = options
  const fields = new FieldReader(options.decode ?? decodeValue, {
    searchesAllValues: purpose !== 'report',
  })
  const allEvidence = new Map([...conditions, ...requirements].map((it) => [it, {} as Evidence]))
  const reported = new Set<string>()
  let counts: RowCounts = { selected: 0, failed: 0 }
  let hasReportedUnjudged = false

  const isAccepted = ({ severity }: Finding): boolean => isLiteral && severity !== 'impossible'
  const isRefused = (finding: Finding): boolean =>
    !isAccepted(finding) &&
    finding.severity !== 'warning' &&
    (finding.severity !== 'likelyMistake' || purpose !== 'report')

  function warn(finding: Finding): void {
    const { text, severity } = finding
    if (reported.has(text) || (isAccepted(finding) && severity !== 'warning')) return
    reported.add(text)
    options.onWarning(text, { isMistake: severity !== 'warning' })
  }

  function refuse({ text, severity }: Finding): never {
    // The error takes the place of the warning.
    reported.add(text)
    const start = purpose === 'deletion' ? 'nothing deleted: ' : ''
    const end = severity === 'impossible' ? '' : '; --literal accepts the line as it is'
    throw new UnsupportedFormatError(start + text + end)
  }

  const listFindings = (): Finding[] => [
    ...[...allEvidence.values()].flatMap((it) => findingOf(it) ?? []),
    ...fields.describeUnseenFields(),
  ]

  function createTests<Row>(args: readonly Buffer[], columns: readonly Column<Row>[]) {
    const earlier: Equality<Row>[] = []
    return args.map((argument): RowTest<Row> & { isComparison?: boolean } => {
      const condition = parseCondition(argument, columns, { fields, nowMs, isLiteral })
      if (condition.kind === 'comparison')
        return { ...createComparisonTest(condition), isComparison: true }
      const { wantsEqual, wordProblem } = condition
      if (wordProblem !== undefined) {
        const finding: Finding = { text: wordProblem, severity: 'likelyMistake' }
        if (wantsEqual) throw new UnsupportedFormatError(wordProblem)
        if (isRefused(finding)) refuse(finding)
        warn(finding)
      }
      const evidence = allEvidence.get(argument) ?? {}
      const test = createEqualityTest(condition, { evidence, earlier })
      earlier.push(condition)
      if (wantsEqual) return test
      if (args === requirements) return requirePresence(condition, test)
      if (purpose !== 'deletion') return test
      return guardExclusion(condition, { test, evidence, isLiteral })
    })
  }

  return {
    hasConditions: allEvidence.size > 0,
    isLiteral,
    findField: (offered, name, use) => fields.findColumn(offered, name, use),
    observeEncryption: (column) => fields.observeEncryption(column),
    createFilter(comparable) {
      const columns = comparable === 'none' ? [] : comparable
      const testsOf = (args: readonly Buffer[]) =>
        comparable === 'none' ? [] : createTests(args, columns)
      const tests = { conditions: testsOf(conditions), requirements: testsOf(requirements) }
      const startRow = (): void => fields.startRow()
      return {
        ...createFilter({ ...tests, columns, startRow, getCounts: () => counts }),
        hasComparison: (name) =>
          Object.values(tests).some((list) =>
            list.some((it) => it.isComparison && it.column.name === name),
          ),
      }
    },
    addUnjudged: (rows) => addUnjudged(counts, rows),
    restartCounts() {
      counts = { selected: 0, failed: 0 }
    },
    warnOfMistakes() {
      for (const finding of listFindings()) warn(finding)
    },
    warnOfUnjudged() {
      const { unjudged } = counts
      const text = unjudged ? describeUnjudged(unjudged) : fields.describeUnreadable()
      if (text === undefined || hasReportedUnjudged) return
      hasReportedUnjudged = true
      warn({ text, severity: 'warning' })
    },
    refuseMistyped({ isFinal }) {
      const finding = listFindings()
        .filter(isRefused)
        .find(({ severity }) => isFinal || severity === 'refusedAtOnce')
      if (finding !== undefined) refuse(finding)
    },
    refuseUnjudged() {
      if (counts.unjudged === undefined || options.allowsUnjudged) return
      hasReportedUnjudged = true
      const advice = 'exclude such rows with another --where, or add --allow-unjudged'
      throw new UnsupportedFormatError(`${describeUnjudged(counts.unjudged)}; ${advice}`)
    },
    describeUnmet() {
      const { selected, failed, firstUnjudgedFailure: first } = counts
      if (requirements.length === 0 || (selected > 0 && failed === 0)) return undefined
      if (selected === 0) return '--require needs at least one row, but there is none'
      const rows = `${failed} of ${formatCount(selected, 'row')}`
      const reason = first ? `; ${nameOf(first.key)} ${first.reason}` : ''
      return `${rows} ${failed === 1 ? 'does' : 'do'} not meet --require${reason}`
    },
  }
}

const nameOf = (key: Uint8Array | undefined): string => (key ? displayText(key) : 'a row')

function describeUnjudged({ count, key, reason }: UnjudgedRows): string {
  const first = count === 1 && key ? nameOf(key) : `the first${key ? `, ${nameOf(key)},` : ''}`
  return `${formatCount(count, 'row')} cannot be judged: ${first} ${reason}`
}
