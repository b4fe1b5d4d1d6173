// This module times short processes with hyperfine. Starting a process from Node takes several
// milliseconds, which would be added to both sides of a comparison and pull its ratio toward 1.
import { execFileSync, spawn } from 'node:child_process'
import { once } from 'node:events'
import { closeSync, copyFileSync, mkdtempSync, openSync, readFileSync, rmSync } from 'node:fs'
import path from 'node:path'
import { shellQuote } from '../../src/cli/command-line/arguments/shell-quote.js'
import { runTimeoutMs } from './processes.js'

/** A round runs each command once, because a shared machine changes speed within a second. */
const roundsPerBatch = 8
const defaultRoundsMin = 32

export interface LaunchOptions {
  readonly env: NodeJS.ProcessEnv
  /** The folder for temporary files. */
  readonly dir: string
  /**
   * Ends a command that would run forever when it first prints. Its output is then a pipe without a
   * reader. Otherwise it is /dev/null, as in a plain run of hyperfine.
   */
  readonly endsAtFirstOutput?: boolean
  /**
   * The single executables in the commands. Each batch runs new copies of them, because the layout
   * of a file in the page cache changes a short command's time by up to a fifth.
   */
  readonly executables?: readonly string[]
  /** A command that runs before each run, and is not timed. */
  readonly prepare?: readonly string[]
  readonly roundsMin?: number
  /** Returns whether the samples so far are too few. It is called after the minimum of rounds. */
  needsMore?(samples: readonly (readonly number[])[]): boolean
}

/**
 * Returns the wall times of each command in milliseconds. Samples with the same index were taken
 * in the same round. Throws if a run fails.
 */
export async function timeCommandsMs(
  commands: readonly (readonly string[])[],
  options: LaunchOptions,
): Promise<number[][]> {
  const sides = commands.map((argv): Side => ({ argv, samples: [] }))
  const samples = sides.map((side) => side.samples)
  const { roundsMin = defaultRoundsMin } = options
  const order = [...sides]
  for (let done = 0; done < roundsMin || options.needsMore?.(samples); done += roundsPerBatch)
    await runBatch(order.reverse(), options)
  return samples
}

interface Side {
  readonly argv: readonly string[]
  readonly samples: number[]
}

/** Runs a warm-up round, and then adds `roundsPerBatch` samples to each side. */
async function runBatch(sides: readonly Side[], options: LaunchOptions): Promise<void> {
  const folder = mkdtempSync(path.join(options.dir, 'batch-'))
  const copies = new Map<string, string>()
  for (const file of new Set(sides.flatMap(({ argv }) => argv))) {
    if (!options.executables?.includes(file)) continue
    const copy = path.join(mkdtempSync(path.join(folder, 'copy-')), path.basename(file))
    copyFileSync(file, copy)
    copies.set(file, copy)
  }
  // A command runs faster or slower after certain others, so every second round is reversed.
  const runs = Array.from({ length: 1 + roundsPerBatch }, (_, round) =>
    round % 2 === 0 ? sides : sides.toReversed(),
  ).flat()
  const commands = runs.map(({ argv }) => argv.map((arg) => copies.get(arg) ?? arg))
  const results = await runHyperfine(commands, { ...options, dir: folder })
  for (const [index, { times }] of results.entries()) {
    if (index >= sides.length) runs[index]?.samples.push(...times.map((seconds) => seconds * 1000))
  }
  rmSync(folder, { recursive: true })
}

interface HyperfineResult {
  readonly command: string
  readonly times: readonly number[]
  readonly exit_codes: readonly number[]
}

/** 141 is the exit code of a process that SIGPIPE has ended. */
const closedOutputExitCodes: readonly number[] = [0, 141]

async function runHyperfine(
  commands: readonly (readonly string[])[],
  { env, dir, endsAtFirstOutput, prepare }: LaunchOptions,
): Promise<readonly HyperfineResult[]> {
  const report = path.join(dir, 'hyperfine.json')
  const output = path.join(dir, 'output')
  const stdout = endsAtFirstOutput ? openPipeWithoutReader(output) : openSync('/dev/null', 'w')
  const lineOf = (argv: readonly string[]): string => argv.map((arg) => shellQuote(arg)).join(' ')
  const args = [
    ...['--shell=none', '--style=none', '--output=inherit', '--ignore-failure'],
    ...['--runs=1', `--export-json=${report}`],
    ...(prepare ? [`--prepare=${lineOf(prepare)}`] : []),
    ...commands.map(lineOf),
  ]
  const child = spawn('hyperfine', args, {
    env,
    stdio: ['ignore', stdout, 'ignore'],
    timeout: runTimeoutMs,
  })
  closeSync(stdout)
  const [code, signal] = await once(child, 'exit')
  if (code !== 0) throw new Error(`hyperfine exited with ${code ?? signal}`)
  const results: readonly HyperfineResult[] = JSON.parse(readFileSync(report, 'utf8')).results
  const allowedCodes = endsAtFirstOutput ? closedOutputExitCodes : [0]
  for (const { command, exit_codes } of results) {
    const failure = exit_codes.find((exitCode) => !allowedCodes.includes(exitCode))
    if (failure !== undefined) throw new Error(`${command} exited with ${failure}`)
  }
  return results
}

function openPipeWithoutReader(file: string): number {
  execFileSync('mkfifo', [file])
  const reader = openSync(file, 'r+')
  const writer = openSync(file, 'w')
  closeSync(reader)
  return writer
}
