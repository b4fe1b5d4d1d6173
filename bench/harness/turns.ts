// This module measures tsctl, its last release and a program of etcd in turns, and prints how tsctl
// compares with each of the two.
import { budgets } from '../budgets.js'
import { compareSamples, type Goal, median, type Print, pairedRatios } from './comparison.js'
import { findLastRelease } from './last-release.js'
import { argvOfBuild, type Program, runtimes, tsctlOn } from './processes.js'

export interface Sides {
  readonly release?: Program | undefined
  readonly ours: Program
  readonly theirs?: Program | undefined
}

/** With OTHER_TSCTL, that build is the only baseline. */
export function findSides(theirs?: Program, runtime = runtimes[0]): Sides {
  const build = findLastRelease()
  const release = build && { name: build.name, argv: argvOfBuild(build.folder, runtime) }
  return { release, ours: tsctlOn[runtime], theirs: process.env.OTHER_TSCTL ? undefined : theirs }
}

export interface RowFormat {
  readonly digits: number
  /** More is better for `/s`, and less for every other unit. */
  readonly unit: string
  /** `held` is a goal relative to the last release. One relative to etcd's program implies it. */
  readonly goal?: Goal | 'held' | undefined
}

/** Prints one metric of all sides. `select` returns its samples in the result of one round. */
export type PrintRow<Result> = (
  label: string,
  select: (result: Result) => number | readonly number[],
  format: RowFormat,
) => void

const meanOf = (values: readonly number[]): number =>
  values.reduce((sum, value) => sum + value, 0) / values.length

/** Returns two standard errors of the median of `ratios`, as a factor. */
function noiseOf(ratios: readonly number[]): number {
  const logs = ratios.map(Math.log)
  const mean = meanOf(logs)
  const errorOfMean = Math.sqrt(meanOf(logs.map((log) => (log - mean) ** 2)) / (logs.length - 1))
  // The error of a median is about a quarter larger than that of a mean.
  return Math.exp(2 * 1.25 * errorOfMean)
}

interface Rounds {
  readonly rounds: number
  readonly sides: Sides
  readonly print: Print
}

/** Measures one side after the other in each round. */
export const takeTurns = <Result>(
  rounds: Rounds,
  measure: (program: Program) => Promise<Result>,
): Promise<PrintRow<Result>> =>
  compareRounds(rounds, async (programs) => {
    const results: Result[] = []
    for (const program of programs) results.push(await measure(program))
    return results
  })

/**
 * Runs `measureRound`, which returns a result for each program, `rounds` times. The order is
 * reversed after every round, so with an even number of rounds, no side gains from its position.
 */
export async function compareRounds<Result>(
  { rounds, sides, print }: Rounds,
  measureRound: (programs: readonly Program[]) => Promise<readonly Result[]>,
): Promise<PrintRow<Result>> {
  const { release, ours, theirs } = sides
  const order = [release, ours, theirs].filter((side) => side !== undefined)
  const results = new Map(order.map((program) => [program, [] as Result[]]))
  for (let round = 0; round < rounds; round++) {
    for (const [index, result] of (await measureRound(order)).entries())
      results.get(order[index] as Program)?.push(result)
    order.reverse()
  }
  return (label, select, { goal, digits, unit }) => {
    const seriesOf = (program: Program) => ({
      name: program.name,
      samples: (results.get(program) ?? []).flatMap(select),
    })
    const mediansOfRounds = (program: Program) =>
      (results.get(program) ?? []).map((result) => median([select(result)].flat()))
    const compareWith = (baseline: Program, goal: Goal | undefined) => {
      const [own, other] = [seriesOf(ours), seriesOf(baseline)]
      const ratios = pairedRatios([ours, baseline].map(mediansOfRounds))
      const comparison = compareSamples(label, own, other, { digits, unit, goal })
      print({ ...comparison, ratio: median(ratios), noise: noiseOf(ratios) })
    }
    const held = unit === '/s' ? budgets.heldRate : budgets.heldTime
    if (theirs) compareWith(theirs, goal === 'held' ? undefined : goal)
    if (release) compareWith(release, goal && held)
  }
}
