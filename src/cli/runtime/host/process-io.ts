// This module provides the arguments and streams of the process to a command, and ends the process.

import { fstatSync } from 'node:fs'
import { isatty } from 'node:tty'
import { blockingFiles } from '../../../platform/files/files.js'
import { ignoreSignalsAsGoDoes } from '../../../platform/process/ignored-signals.js'
import { setProcessTitle } from '../../../platform/process/process-title.js'
import { systemRandom } from '../../../platform/random.js'
import type { OutputStream } from '../../../platform/streams/descriptor-output.js'
import { openStdin, readStdinChunks } from '../../../platform/streams/standard-input.js'
import {
  exitWaitsForWrites,
  interceptRuntimeStderr,
  openStderr,
  openStdout,
} from '../../../platform/streams/standard-streams.js'
import { systemClock } from '../../../platform/time/clock.js'
import { recoverRawArgs } from '../../command-line/arguments/argument.js'
import { programName } from '../../command-line/arguments/program.js'
import { titleWithoutSecrets } from '../../command-line/arguments/secret-arguments.js'
import type { Io } from '../streams/io.js'
import { flushTimeoutMs } from './output.js'
import { exitOnSignals, interruptSignal, onInterrupt } from './signals.js'

/** The `Io` of a run, with what only `main` uses. */
export interface ProcessIo extends Io {
  /** Replaces `stdout` and `stderr`, before their first use, with streams that never block. */
  useNonBlockingOutput?(): Promise<void>
  /** Records what child processes must inherit. It takes too long to do for every command. */
  recordInheritance?(): Promise<void>
  /** Calls `listener` once standard output is an anonymous pipe without a reader. */
  onReaderGone?(listener: () => void): void
}

/** Returns the exact bytes of the arguments, and hides a password from the process list. */
export function processArgs(onLostBytes?: () => void): readonly string[] {
  const decoded = process.argv.slice(2)
  // The arguments of Windows are text, not bytes.
  const exact = process.platform === 'win32' ? decoded : recoverRawArgs(decoded)
  if (exact === undefined) onLostBytes?.()
  const args = exact ?? decoded
  setProcessTitle(titleWithoutSecrets(args))
  return args
}

/** Exits the process once standard error is flushed. */
export function endProcess(code: number): void {
  const exit = (): void => process.exit(code)
  if (nonBlockingOutput !== undefined) void nonBlockingOutput.flushNonBlockingOutputs().then(exit)
  else if (shortCommandStderr?.writableLength) shortCommandStderr.write('', exit)
  else exit()
  if (interruptSignal !== undefined)
    setTimeout(exitWithoutFlush, flushTimeoutMs, code, interruptSignal)
}

/** If the exit would wait for a blocked write, only a signal can end the process. */
function exitWithoutFlush(code: number, signal: NodeJS.Signals): void {
  if (exitWaitsForWrites && nonBlockingOutput?.isWritingInBackground())
    process.removeAllListeners(signal).kill(process.pid, signal)
  process.exit(code)
}

let shortCommandStderr: OutputStream | undefined

/** It is loaded only for a long-running command. */
let nonBlockingOutput: typeof import('../../../platform/streams/non-blocking-output.js') | undefined

const nonBlockingStreams: { stdout?: OutputStream; stderr?: OutputStream } = {}

async function useNonBlockingOutput(): Promise<void> {
  nonBlockingOutput = await import('../../../platform/streams/non-blocking-output.js')
  // Only the runtime's streams convert text for a Windows console.
  const isConsole = (descriptor: number) => process.platform === 'win32' && isatty(descriptor)
  if (!isConsole(1)) nonBlockingStreams.stdout = nonBlockingOutput.openNonBlockingOutput(1)
  if (!isConsole(2)) nonBlockingStreams.stderr = nonBlockingOutput.openNonBlockingOutput(2)
}

/** A command that ends sooner than this does not load the detection of a closed pipe. */
const readerCheckDelayMs = 200

function onReaderGone(listener: () => void): void {
  const start = async (): Promise<void> =>
    (await import('../../../platform/streams/pipe-reader.js')).onReaderGone(1, listener)
  // If the module cannot be loaded, the next write still detects the closed pipe.
  setTimeout(() => start().catch(() => undefined), readerCheckDelayMs).unref()
}

/**
 * Returns whether standard output and standard error are the same file, pipe or terminal. This is
 * also assumed for PID 1, because a container's log merges them.
 */
function isOneOutput(): boolean {
  if (process.pid === 1) return true
  try {
    const [stdout, stderr] = [fstatSync(1), fstatSync(2)]
    return stdout.dev === stderr.dev && stdout.ino === stderr.ino
  } catch {
    return false // one of the streams is closed
  }
}

function currentStderr(): OutputStream {
  if (nonBlockingStreams.stderr !== undefined) return nonBlockingStreams.stderr
  shortCommandStderr = openStderr()
  return shortCommandStderr
}

export type EntryPointIo = Pick<Io, 'fastPathResult' | 'setV8Flag'>

/** Returns the `Io` of the current process. Its streams are opened lazily. */
export function processIo(fromEntryPoint: EntryPointIo = {}): ProcessIo {
  if (process.pid === 1) exitOnSignals()
  interceptRuntimeStderr(currentStderr)
  return {
    ...fromEntryPoint,
    get stdin() {
      return openStdin()
    },
    input: readStdinChunks,
    get stdout() {
      return nonBlockingStreams.stdout ?? openStdout()
    },
    get stderr() {
      // Only `browse` needs more of the stream than an `OutputStream` has, and only of a terminal.
      return currentStderr() as Io['stderr']
    },
    get isOneOutput() {
      return isOneOutput()
    },
    leavesConnections: true,
    env: process.env,
    program: programName([process.argv[1], process.argv0]),
    clock: systemClock,
    random: systemRandom,
    files: {
      ...blockingFiles,
      cleanUpOnSignal: async (cleanUp) =>
        (await import('./signal-cleanup.js')).cleanUpOnSignal(cleanUp),
    },
    onInterrupt,
    useNonBlockingOutput,
    onReaderGone,
    recordInheritance: async () =>
      (await import('../../../platform/process/inheritance.js')).recordInheritance(),
    isTyped: async () =>
      (await import('../../../platform/process/process-state.js')).isShellForegroundJob(
        blockingFiles,
      ),
    stayAwake() {
      const timer = setInterval(() => undefined, 2 ** 30)
      ignoreSignalsAsGoDoes()
      return () => clearInterval(timer)
    },
  }
}
