// This module is the entry point of the fast path, which runs the simplest forms of `get`, `put`,
// `del` and `member list` without loading the full CLI. Loading the full CLI takes longer than such
// a call does.
//
// The fast path is an optimization only, and has three outcomes. It completes the command; or it
// falls back to the full CLI without having changed anything; or it passes the result of its call
// to the full CLI, which reports it.

import { ignoreSignalsAsGoDoes } from '../../platform/process/ignored-signals.js'
import { createStdoutStream, isTerminal } from '../../platform/streams/own-output.js'
import { systemClock } from '../../platform/time/clock.js'
import { programName } from '../command-line/arguments/program.js'
import type { FastPathResult } from '../runtime/streams/fast-path-result.js'
import { parseFastCommand } from './commands.js'
import type { FastPathIo, FastPathOutcome } from './run.js'

/** Runs the command line of this process on the fast path, or else calls `runFullCli`. */
export async function startFastPath(runFullCli: (result?: FastPathResult) => void): Promise<void> {
  const { argv, argv0, env } = process
  const program = programName([argv[1], argv0])
  if (program === 'etcdutl' || program === 'etcd') return runFullCli()
  const outcome = await tryFastPath(argv.slice(2), {
    env,
    program,
    clock: systemClock,
    isInteractive: () => program === 'tsctl' && isTerminal(2),
    openStdout: createStdoutStream,
    ignoreSignals: ignoreSignalsAsGoDoes,
  })
  if (outcome.isComplete) process.exit(0)
  runFullCli(outcome.result)
}

/** Runs `args` if they are a fast-path command. The networking code is loaded only in that case. */
export async function tryFastPath(
  args: readonly string[],
  io: FastPathIo,
): Promise<FastPathOutcome> {
  const command = await parseFastCommand(args, io)
  if (command === undefined) return { isComplete: false, result: undefined }
  io.ignoreSignals?.()
  return (await import('./run.js')).runFastCommand(command, io)
}
