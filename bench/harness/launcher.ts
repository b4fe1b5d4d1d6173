// This module times short processes with hyperfine. Starting a process from Node takes several
// milliseconds, which would be added to both sides of a comparison and pull its ratio toward 1.
import { execFileSync, spawn } from 'node:child_process'
import { once } from 'node:events'
import { closeSync, openSync, readFileSync, rmSync } from 'node:fs'
import path from 'node:path'
import { shellQuote } from '../../src/cli/framework/hints/shell-quote.js'
import { runTimeoutMs } from './processes.js'

/** The commands take turns, so that a change in the machine's speed affects all of them. */
const rounds = 12
/** These follow one warm-up run, because hyperfine's first start of a process takes longer. */
const runsPerRound = 3

export interface LaunchOptions {
  readonly env: NodeJS.ProcessEnv
  /** The folder for temporary files. */
  readonly dir: string
  /**
   * Ends a command that would run forever when it first prints. Its output is then a pipe without a
   * reader. Otherwise it is /dev/null, as in a plain run of hyperfine.
   */
  readonly endsAtFirstOutput?: boolean
}

/**
 * Returns the wall times of each command in milliseconds. Samples with the same index were taken
 * in the same round. Throws if a run fails.
 */
export async function timeCommandsMs(
  commands: readonly (readonly string[])[],
  options: LaunchOptions,
): Promise<number[][]> {
  const samples = commands.map((): number[] => [])
  for (let round = 0; round < rounds; round++) {
    // A command runs faster or slower after certain others, so every second round is reversed.
    const inOrder = <T>(items: readonly T[]) => (round % 2 === 0 ? items : items.toReversed())
    const results = inOrder(await runHyperfine(inOrder(commands), options))
    for (const [index, { times }] of results.entries())
      samples[index]?.push(...times.map((seconds) => seconds * 1000))
  }
  return samples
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
  { env, dir, endsAtFirstOutput }: LaunchOptions,
): Promise<readonly HyperfineResult[]> {
  const report = path.join(dir, 'hyperfine.json')
  const output = path.join(dir, 'output')
  rmSync(output, { force: true })
  const stdout = endsAtFirstOutput ? openPipeWithoutReader(output) : openSync('/dev/null', 'w')
  const args = [
    ...['--shell=none', '--style=none', '--output=inherit', '--ignore-failure'],
    ...['--warmup=1', `--runs=${runsPerRound}`, `--export-json=${report}`],
    ...commands.map((argv) => argv.map((arg) => shellQuote(arg)).join(' ')),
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
