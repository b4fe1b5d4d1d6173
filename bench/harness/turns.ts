// This module measures tsctl, its last release and a program of etcd, and prints how tsctl compares
// with each of the two. It decides which of them may run at the same time:
//
//     row                                      how the sides run
//     processor time, with the last release    at once
//     processor time, with etcd's program      in turns
//     wall time, rate, latency and memory      in turns
//
// A shared machine changes its speed within seconds, so the processor times of two copies of one
// file differ by a tenth or more in turns. Two builds that run at once are slowed down alike. That
// does not hold for etcd's programs, which use the processors differently.
import { copyFileSync, mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import path from 'node:path'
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
  const ours = tsctlOn[runtime]
  const release = build && {
    // The names must differ, because sides that run at once name their files after themselves.
    name: build.name === ours.name ? `other ${build.name}` : build.name,
    argv: argvOfBuild(build.folder, runtime),
  }
  return { release, ours, theirs: process.env.OTHER_TSCTL ? undefined : theirs }
}

export interface RowFormat {
  readonly digits: number
  /** More is better for `/s`, and less for every other unit. */
  readonly unit: string
  /** `held` is a goal relative to the last release. One relative to etcd's program implies it. */
  readonly goal?: Goal | 'held' | undefined
  /** It replaces the goal of a held row. */
  readonly releaseGoal?: Goal | undefined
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

type Measure<Result> = (program: Program) => Promise<Result>

/** Returns a result for each program. */
type MeasureAll<Result> = (programs: readonly Program[]) => Promise<readonly Result[]>

/** The results of each side, in the order of the rounds. */
type Results<Result> = ReadonlyMap<Program, readonly Result[]>

const inTurns =
  <Result>(measure: Measure<Result>): MeasureAll<Result> =>
  async (programs) => {
    const results: Result[] = []
    for (const program of programs) results.push(await measure(program))
    return results
  }

/** A failure is thrown only after all programs have ended, so that none disturbs a later row. */
export const atOnce =
  <Result>(measure: Measure<Result>): MeasureAll<Result> =>
  async (programs) => {
    const runs = programs.map((program) => measure(program))
    await Promise.allSettled(runs)
    return Promise.all(runs)
  }

/** Measures one side after the other in each round. It is for rows other than processor time. */
export const takeTurns = <Result>(
  rounds: Rounds,
  measure: Measure<Result>,
): Promise<PrintRow<Result>> => compareRounds(rounds, inTurns(measure))

/** Leaves it to `measureRound` to decide how the sides share the machine in a round. */
export async function compareRounds<Result>(
  rounds: Rounds,
  measureRound: MeasureAll<Result>,
): Promise<PrintRow<Result>> {
  const { release, ours, theirs } = rounds.sides
  const results = await runRounds(rounds, [release, ours, theirs], measureRound)
  return createPrintRow(rounds, { withTheirs: results, withRelease: results })
}

/** Measures only processor time. `measureAtOnce` receives one program, or two to run at once. */
export async function compareCpuTimes<Result>(
  rounds: Rounds,
  measureAtOnce: MeasureAll<Result>,
): Promise<PrintRow<Result>> {
  const { ours, theirs } = rounds.sides
  const measureAlone = inTurns((program) => measureAtOnce([program]))
  const withTheirs = await runRounds(rounds, theirs ? [ours, theirs] : [], async (programs) =>
    (await measureAlone(programs)).flat(),
  )
  const withRelease = await runWithRelease(rounds, measureAtOnce)
  return createPrintRow(rounds, { withTheirs, withRelease })
}

/** Measures processor time and other metrics. Two calls of `measure` must not share files. */
export async function compareAllMetrics<Result>(
  rounds: Rounds,
  measure: Measure<Result>,
): Promise<{ printRow: PrintRow<Result>; printCpuRow: PrintRow<Result> }> {
  const { release, ours, theirs } = rounds.sides
  const alone = await runRounds(rounds, [release, ours, theirs], inTurns(measure))
  const together = await runWithRelease(rounds, atOnce(measure))
  return {
    printRow: createPrintRow(rounds, { withTheirs: alone, withRelease: alone }),
    printCpuRow: createPrintRow(rounds, { withTheirs: alone, withRelease: together }),
  }
}

/**
 * Each round runs new copies of single executables, because the layout of a file in the page cache
 * changes its processor time by several percent, in every run of that file.
 */
function runWithRelease<Result>(
  rounds: Rounds,
  measureAtOnce: MeasureAll<Result>,
): Promise<Results<Result>> {
  const { release, ours } = rounds.sides
  return runRounds(rounds, release ? [release, ours] : [], async (programs) => {
    if (ours !== tsctlOn.executable) return measureAtOnce(programs)
    const folder = mkdtempSync(path.join(tmpdir(), 'tsctl-bench-copies-'))
    try {
      return await measureAtOnce(programs.map((program) => copyExecutable(program, folder)))
    } finally {
      rmSync(folder, { recursive: true })
    }
  })
}

function copyExecutable({ name, argv: [file = '', ...args] }: Program, folder: string): Program {
  const copy = path.join(mkdtempSync(path.join(folder, 'copy-')), path.basename(file))
  copyFileSync(file, copy)
  return { name, argv: [copy, ...args] }
}

/**
 * The order is reversed after every round, so with an even number of rounds, no side gains from its
 * position.
 */
async function runRounds<Result>(
  { rounds }: Rounds,
  programs: readonly (Program | undefined)[],
  measureRound: MeasureAll<Result>,
): Promise<Results<Result>> {
  const order = programs.filter((program) => program !== undefined)
  const results = new Map(order.map((program) => [program, [] as Result[]]))
  for (let round = 0; round < rounds && order.length > 0; round++) {
    for (const [index, result] of (await measureRound(order)).entries())
      results.get(order[index] as Program)?.push(result)
    order.reverse()
  }
  return results
}

function createPrintRow<Result>(
  { sides: { release, ours, theirs }, print }: Rounds,
  { withTheirs, withRelease }: Record<'withTheirs' | 'withRelease', Results<Result>>,
): PrintRow<Result> {
  return (label, select, { goal, releaseGoal, digits, unit }) => {
    const compareWith = (baseline: Program, results: Results<Result>, goal: Goal | undefined) => {
      const seriesOf = (program: Program) => ({
        name: program.name,
        samples: (results.get(program) ?? []).flatMap(select),
      })
      const mediansOfRounds = (program: Program) =>
        (results.get(program) ?? []).map((result) => median([select(result)].flat()))
      const [own, other] = [seriesOf(ours), seriesOf(baseline)]
      const ratios = pairedRatios([ours, baseline].map(mediansOfRounds))
      const comparison = compareSamples(label, own, other, { digits, unit, goal })
      print({ ...comparison, ratio: median(ratios), noise: noiseOf(ratios) })
    }
    const held = unit === '/s' ? budgets.heldRate : budgets.heldTime
    if (theirs) compareWith(theirs, withTheirs, goal === 'held' ? undefined : goal)
    if (release) compareWith(release, withRelease, releaseGoal ?? (goal && held))
  }
}
