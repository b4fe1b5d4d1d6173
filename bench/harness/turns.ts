// This module measures tsctl, its last release and a program of etcd in turns, and prints how tsctl
// compares with each of the two.
import path from 'node:path'
import { budgets } from '../budgets.js'
import { compareSamples, type Goal, type Print } from './comparison.js'
import { findLastRelease } from './last-release.js'
import { type Program, tsctl } from './processes.js'

export interface Sides {
  readonly release?: Program | undefined
  readonly ours: Program
  readonly theirs?: Program | undefined
}

/** With OTHER_TSCTL, that build is the only baseline. */
export function findSides(theirs: Program): Sides {
  const build = findLastRelease()
  const release = build && {
    name: build.name,
    argv: [process.execPath, path.join(build.folder, 'bin/tsctl.js')],
  }
  return { release, ours: tsctl, theirs: process.env.OTHER_TSCTL ? undefined : theirs }
}

export interface RowFormat {
  readonly digits: number
  /** More is better for `/s`, and less for every other unit. */
  readonly unit: string
  /** A goal relative to etcd's program, or `held` for one relative to the last release. */
  readonly goal?: Goal | 'held' | undefined
}

/** Prints one metric of all sides. `select` returns its samples in the result of one round. */
export type PrintRow<Result> = (
  label: string,
  select: (result: Result) => number | readonly number[],
  format: RowFormat,
) => void

/** In a ratio of these means, unlike one of medians, the speed of each round cancels out. */
const geometricMean = (samples: readonly number[]): number =>
  Math.exp(samples.reduce((sum, sample) => sum + Math.log(sample), 0) / samples.length)

/**
 * Measures each side `rounds` times. The order is reversed after every round, so with an even
 * number of rounds, no side gains from a machine that gets slower or faster.
 */
export async function takeTurns<Result>(
  { rounds, sides, print }: { rounds: number; sides: Sides; print: Print },
  measure: (program: Program) => Promise<Result>,
): Promise<PrintRow<Result>> {
  const { release, ours, theirs } = sides
  const order = [release, ours, theirs].filter((side) => side !== undefined)
  const results = new Map(order.map((program) => [program, [] as Result[]]))
  for (let round = 0; round < rounds; round++) {
    for (const program of order) results.get(program)?.push(await measure(program))
    order.reverse()
  }
  return (label, select, { goal, digits, unit }) => {
    const seriesOf = (program: Program) => ({
      name: program.name,
      samples: (results.get(program) ?? []).flatMap(select),
    })
    const compareWith = (baseline: Program, goal: Goal | undefined) => {
      const [own, other] = [seriesOf(ours), seriesOf(baseline)]
      const ratio = geometricMean(own.samples) / geometricMean(other.samples)
      print({ ...compareSamples(label, own, other, { digits, unit, goal }), ratio })
    }
    const held = unit === '/s' ? budgets.heldRate : budgets.heldTime
    if (theirs) compareWith(theirs, goal === 'held' ? undefined : goal)
    if (release) compareWith(release, goal === 'held' ? held : undefined)
  }
}
