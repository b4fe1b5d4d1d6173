// This module implements `RowQuery`: the conditions of --where and --require, the fields of values,
// and what follows if the rows show a mistake. It is loaded only for a line that needs it.
import { formatCount } from '../../../platform/plural.js'
import type { Column } from '../columns/column.js'
import type { FieldUse, Finding, RowQuery, UnjudgedRows } from '../columns/query-types.js'
import type { Decode } from '../columns/value.js'
import { decodeValue } from '../text/decode.js'
import { displayText } from '../text/display-text.js'
import { type Equality, parseCondition } from './condition.js'
import { createConditionTest, type Purpose } from './condition-test.js'
import { isValuePath } from './field-names.js'
import { SegmentReader } from './key-segments.js'
import { addUnjudged, createFilter, type RowCounts } from './row-filter.js'
import { type Evidence, findingOf } from './row-tests.js'
import { findColumn } from './select-rows.js'
import { SelectionError } from './selection-error.js'
import { type DocumentParsers, loadYamlReader } from './value-document.js'
import { FieldReader } from './value-fields.js'

export interface RowQueryOptions {
  /** The arguments of --where and --require. They are bytes, because a key need not be text. */
  readonly conditions: readonly Buffer[]
  readonly requirements?: readonly Buffer[]
  /** The default decodes JSON, and Kubernetes objects that are not encrypted. */
  readonly decode: Decode | undefined
  /** The time that `now` stands for. Without it, `now` is refused. */
  readonly nowMs?: number | undefined
  /** It separates the segments of a key. The default is a slash. */
  readonly separator?: Uint8Array | undefined
  readonly purpose?: Purpose
  readonly isLiteral?: boolean
  readonly allowsUnjudged?: boolean
  onWarning(text: string, options: { isMistake: boolean }): void
}

/** `fields` has the names that are printed or sorted. */
export async function loadRowQuery(options: RowQueryOptions, fields: readonly string[] = []) {
  const { conditions, requirements = [] } = options
  const hasPath = [...fields, ...conditions, ...requirements].some((it) => isValuePath(`${it}`))
  return createRowQuery(options, hasPath ? await loadYamlReader() : undefined)
}

export function createRowQuery(
  options: RowQueryOptions,
  readYaml?: DocumentParsers['readYaml'],
): RowQuery {
  const { conditions, requirements = [], nowMs, purpose = 'report', isLiteral = false } = options
  const parsers = { decode: options.decode ?? decodeValue, readYaml }
  const fields = new FieldReader(parsers, { searchesAllValues: purpose !== 'report' })
  const segments = new SegmentReader(options.separator)
  const allEvidence = new Map([...conditions, ...requirements].map((it) => [it, [] as Evidence[]]))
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
    throw new SelectionError(start + text + end)
  }

  const listFindings = (): Finding[] => [
    ...[...allEvidence.values()].flat().flatMap((it) => findingOf(it) ?? []),
    ...fields.describeUnseenFields(),
    ...segments.describeUnseenSegments(),
  ]

  const findField: RowQuery['findField'] = (offered, name, use) =>
    fields.findColumn(offered, name, use) ?? segments.findColumn(offered, name)

  function createTests<Row>(args: readonly Buffer[], columns: readonly Column<Row>[]) {
    const earlier: Equality<Row>[] = []
    const find = (field: string, use?: FieldUse): Column<Row> =>
      findField(columns, field, use) ?? fields.observeEncryption(findColumn(columns, field))
    return args.map((argument) => {
      const condition = parseCondition(argument, { columns, findColumn: find, nowMs, isLiteral })
      const evidence = allEvidence.get(argument) ?? []
      const test = createConditionTest(condition, {
        purpose,
        isRequirement: args === requirements,
        isLiteral,
        earlier,
        evidenceOf: (index) => (evidence[index] ??= {}),
        onMistake: (finding) => (isRefused(finding) ? refuse(finding) : warn(finding)),
      })
      if (condition.kind === 'equality') earlier.push(condition)
      return { ...test, isComparison: condition.kind === 'comparison' }
    })
  }

  return {
    hasConditions: allEvidence.size > 0,
    isLiteral,
    findField,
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
      // Without a judged row, --allow-unjudged would only turn the failure into an empty success.
      const advice =
        counts.hasJudgedRow && !counts.isLaterStageEmpty
          ? 'exclude such rows with another --where, or add --allow-unjudged'
          : 'no row could be judged, so correct the command or the values'
      throw new SelectionError(`${describeUnjudged(counts.unjudged)}; ${advice}`)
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
