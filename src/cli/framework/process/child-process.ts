// This module runs a command on behalf of the user, as in `watch … -- command` and `lock NAME
// command`, and forwards our signals to it.
//
// There are two ways to report that the child failed. `describeChildFailure` returns Go's error
// text, for the commands that etcdctl also has. `throwIfFailed` exits with the code that a shell
// would use, for tsctl's own commands.
import { constants } from 'node:os'
import { isatty } from 'node:tty'
import {
  type Child,
  type ChildExit,
  type ChildOptions,
  startChild,
} from '../../../platform/child-process.js'
import { startGroupSignalDetector, terminalSignals } from '../../../platform/group-signals.js'
import { quoteGoString } from '../../../protocol/etcd/quote.js'
import { type CommandContext, CommandError, type Environment } from '../command.js'

type SignalContext = Pick<CommandContext, 'onInterrupt' | 'stderr'>

/** The signals with which users and supervisors stop a service or make it reload. */
const forwardedSignals: readonly NodeJS.Signals[] = [
  ...terminalSignals,
  'SIGTERM',
  'SIGUSR1',
  'SIGUSR2',
]

export interface ForwardingOptions extends ChildOptions {
  /** Called for each signal that this process receives while the child runs. */
  onSignal?(signal: NodeJS.Signals): void
}

/**
 * Starts a command and forwards our signals to it until it exits. A signal from the terminal is not
 * forwarded: it already reaches the child through our process group, and many programs treat a
 * second SIGINT as a request to exit immediately.
 */
export function startWithSignals(
  ctx: SignalContext,
  command: readonly string[],
  env: Environment,
  { onSignal, ...options }: ForwardingOptions = {},
): Child {
  // Windows has only the events of the console, which reach the child too. Sending it a signal
  // would kill it.
  const isWindows = process.platform === 'win32'
  const hasTerminal = ctx.stderr.isTTY === true || [0, 1, 2].some((stream) => isatty(stream))
  const detector = hasTerminal && !isWindows ? startGroupSignalDetector() : undefined
  const forward = async (signal: NodeJS.Signals): Promise<void> => {
    const hasReachedChild = terminalSignals.includes(signal) && (await detector?.wasSignaled())
    if (!hasReachedChild) child.kill(signal)
  }
  // Forward one signal at a time, so that the child receives them in order.
  let forwarded = Promise.resolve()
  // Catch signals before the child exists, so that none can end this process and leave it running.
  const stopCatching = ctx.onInterrupt(
    (signal) => {
      onSignal?.(signal)
      if (!isWindows) forwarded = forwarded.then(() => forward(signal))
    },
    isWindows ? ['SIGINT', 'SIGBREAK'] : forwardedSignals,
  )
  const child = startChild(command, env, options)
  const exited = child.exited.finally(() => {
    stopCatching()
    detector?.stop()
  })
  return { ...child, exited }
}

/**
 * Runs a command as if the user had started it directly: it inherits standard input and receives
 * our signals.
 */
export const runInForeground = (
  ctx: SignalContext,
  command: readonly string[],
  env: Environment,
): Promise<ChildExit> => startWithSignals(ctx, command, env, { stdin: 'inherit' }).exited

/** Throws a `CommandError` with the exit code that a shell would report, unless that is 0. */
export function throwIfFailed(exit: ChildExit): void {
  if (exit.kind === 'signal') throw signalExitError(exit.signal)
  if (exit.kind === 'unstarted') {
    const exitCode = exit.error.code === 'ENOENT' ? 127 : 126
    throw new CommandError(`cannot run ${exit.file}: ${describeChildFailure(exit)}`, { exitCode })
  }
  if (exit.code !== 0) throw new CommandError('', { exitCode: exit.code })
}

/** Returns a silent error with the exit code that a shell reports after `signal`. */
export const signalExitError = (signal: NodeJS.Signals): CommandError =>
  new CommandError('', { exitCode: 128 + constants.signals[signal] })

/** Describes a failure as Go's os/exec does, or returns undefined if the child succeeded. */
export function describeChildFailure(exit: ChildExit): string | undefined {
  if (exit.kind === 'unstarted') return describeSpawnError(exit.file, exit.error)
  if (exit.kind === 'signal') return `signal: ${goSignalNames[exit.signal] ?? exit.signal}`
  return exit.code === 0 ? undefined : `exit status ${exit.code}`
}

function describeSpawnError(file: string, { code, message }: NodeJS.ErrnoException): string {
  if (code === 'E2BIG') return `fork/exec ${file}: argument list too long`
  const isPath = file.includes('/')
  const reason = code === 'ENOENT' ? 'no such file or directory' : 'permission denied'
  if (code !== 'ENOENT' && code !== 'EACCES') return message
  if (isPath) return `fork/exec ${file}: ${reason}`
  return `exec: ${quoteGoString(file)}: executable file not found in $PATH`
}

const goSignalNames: Readonly<Record<string, string>> = {
  SIGABRT: 'aborted',
  SIGHUP: 'hangup',
  SIGINT: 'interrupt',
  SIGKILL: 'killed',
  SIGPIPE: 'broken pipe',
  SIGQUIT: 'quit',
  SIGSEGV: 'segmentation fault',
  SIGTERM: 'terminated',
}
