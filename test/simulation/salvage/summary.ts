// This module formats the result of one seed, and counts the outcomes of many.
import { inspect } from 'node:util'
import { outcomes, type SeedResult } from './simulation.js'

const failuresShownMax = 5

const inOneLine = (value: unknown) =>
  inspect(value, { depth: 4, compact: true, breakLength: Infinity })

export function describeSeed(seed: number, result: SeedResult): string {
  const { outcome, failures, report, scenario } = result
  const { plan, steps } = scenario.recording
  const indexes = [...scenario.intactIndexes]
  const hiddenCount = failures.length - failuresShownMax
  return [
    `seed ${seed}: ${outcome}`,
    ...failures.slice(0, failuresShownMax).map((failure) => `FAILURE ${failure}`),
    ...(hiddenCount > 0 ? [`and ${hiddenCount} more failures`] : []),
    `workload: ${Object.entries(plan).flatMap(([name, value]) => (value === true ? [name] : []))}`,
    `acknowledged: revision ${steps.at(-1)?.revision}, index ${steps.at(-1)?.index}`,
    `log: ${indexes.length} intact entries from ${indexes[0] ?? 0} to ${indexes.at(-1) ?? 0}`,
    ...[...scenario.damage].map(([kind, description]) => `${kind}: ${description}`),
    `report: ${inOneLine(report)}`,
  ].join('\n    ')
}

export class OutcomeTable {
  readonly #seeds: { row: string; outcome: string; isPurged: boolean }[] = []

  add({ outcome, scenario: { damage, isPurged } }: SeedResult): void {
    const kinds = damage.size > 0 ? [...damage.keys()] : ['no damage']
    const rows = kinds.map((kind) => (kinds.length > 1 ? `${kind} and more` : kind))
    for (const row of ['all seeds', ...rows]) this.#seeds.push({ row, outcome, isPurged })
  }

  format(): string {
    const formatLine = (label: string, cells: readonly string[]) =>
      label.padEnd(30) + cells.map((cell) => cell.padStart(12)).join('')
    const rows = [...new Set(this.#seeds.map(({ row }) => row))].sort()
    return [
      formatLine('complete log / purged log', outcomes),
      ...rows.map((row) =>
        formatLine(
          row,
          outcomes.map((outcome) => this.#formatCell({ row, outcome })),
        ),
      ),
    ].join('\n')
  }

  #formatCell({ row, outcome }: { row: string; outcome: string }): string {
    const seeds = this.#seeds.filter((seed) => seed.row === row && seed.outcome === outcome)
    const purgedCount = seeds.filter(({ isPurged }) => isPurged).length
    return `${seeds.length - purgedCount} / ${String(purgedCount).padStart(3)}`
  }
}
