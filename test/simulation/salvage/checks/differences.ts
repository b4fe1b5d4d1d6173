// This module compares a salvaged state with the model, and returns the differences that the
// reported losses do not explain. An exact result has no losses, so it may have no differences.
import { isDeepStrictEqual } from 'node:util'
import type { Losses } from '../../../../src/data/salvage/report.js'
import type { Scenario } from '../damage/scenario.js'
import { type State, type Step, stateAfter } from '../model.js'
import type { SnapshotState } from './snapshot-state.js'

export interface Difference {
  /** `key NAME`, `revision NUMBER` or a `SettingName`. */
  readonly subject: string
  readonly expected: unknown
  readonly actual: unknown
}

export interface Salvaged {
  readonly state: SnapshotState
  readonly losses: Losses
}

/**
 * Compares with the last acknowledged state. If the end of the log is damaged, the requests after
 * the last intact entry may have left no trace, so the history may end at any of them.
 */
export function findUnexplained(
  { recording: { steps }, intactIndexes }: Scenario,
  salvaged: Salvaged,
  excepted: ReadonlySet<string> = new Set(),
): Difference[] {
  const lastIntactIndex = Math.max(0, ...intactIndexes)
  const countMin = steps.filter(({ index }) => index <= lastIntactIndex).length
  const compareAfter = (count: number) =>
    compare(steps.slice(0, count), salvaged).filter(({ subject }) => !excepted.has(subject))
  let fewest = compareAfter(steps.length)
  for (let count = steps.length - 1; count >= countMin && fewest.length > 0; count--) {
    const differences = compareAfter(count)
    if (differences.length < fewest.length) fewest = differences
  }
  return fewest
}

function compare(steps: readonly Step[], salvaged: Salvaged): Difference[] {
  const model = stateAfter(steps)
  return [
    ...compareRevisions(steps, salvaged),
    ...compareKeys(steps, model, salvaged),
    ...compareSettings(model, salvaged),
  ]
}

const isLost = ({ revisions }: Losses, revision: number | undefined): boolean =>
  revision !== undefined && revisions.some(({ from, to }) => from <= revision && revision <= to)

function compareRevisions(steps: readonly Step[], { state, losses }: Salvaged): Difference[] {
  const expected = steps.at(-1)?.revision ?? 1
  const actual = state.revision
  const missing = new Set(steps.map(({ revision }) => revision).filter((each) => each > actual))
  return (actual > expected ? [actual] : [...missing])
    .filter((revision) => !isLost(losses, revision))
    .map((revision) => ({ subject: `revision ${revision}`, expected, actual }))
}

function compareKeys(steps: readonly Step[], model: State, salvaged: Salvaged): Difference[] {
  const { state, losses } = salvaged
  return differingEntries(model.keys, state.keys).flatMap(({ name, expected, actual }) => {
    const histories = [
      steps.filter(({ keys }) => keys.has(name)),
      state.changes.filter(({ key }) => key === name),
    ]
    // A put inherits fields from earlier changes. But if the two sides end with different changes,
    // only the loss of one of those is an explanation.
    const causes =
      expected?.modRevision === actual?.modRevision
        ? histories.flat()
        : histories.map((history) => history.at(-1))
    const isExplained = causes.some((change) => isLost(losses, change?.revision))
    return isExplained ? [] : [{ subject: `key ${name}`, expected, actual }]
  })
}

function compareSettings(model: State, { state, losses }: Salvaged): Difference[] {
  return differingEntries(model.settings, state.settings)
    .filter(({ name }) => !(name.startsWith('lease ') ? losses.leases : losses.auth))
    .map(({ name, ...values }) => ({ subject: name, ...values }))
}

export function differingEntries<K, V>(expected: ReadonlyMap<K, V>, actual: ReadonlyMap<K, V>) {
  return [...new Set([...expected.keys(), ...actual.keys()])]
    .map((name) => ({ name, expected: expected.get(name), actual: actual.get(name) }))
    .filter((entry) => !isDeepStrictEqual(entry.expected, entry.actual))
}
