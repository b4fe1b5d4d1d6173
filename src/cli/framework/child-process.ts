// This module runs a command on behalf of the user, as in `watch … -- command` and `lock NAME
// command`. The child shares our standard output and error, and gets no input by default.
//
// There are two ways to report that the child failed. `describeChildFailure` returns Go's error
// text, for the commands that etcdctl also has. `runInForeground` exits with the code that a shell
// would use, for tsctl's own commands.
import { type StdioOptions, spawn } from 'node:child_process'
import { fstatSync, type Stats } from 'node:fs'
import { constants } from 'node:os'
import { isatty } from 'node:tty'
import { quoteGoString } from '../../protocol/etcd/quote.js'
import { type CommandContext, CommandError, type Interrupt } from './command.js'

/** How a child process ended, or why it could not be started. */
export type ChildExit =
  | { kind: 'exit'; code: number }
  | { kind: 'signal'; signal: NodeJS.Signals }
  | { kind: 'unstarted'; reason: string }

export interface Child {
  readonly exited: Promise<ChildExit>
  /** Sends a signal to the child. Does nothing if the child has already exited. */
  kill(signal: NodeJS.Signals): void
}

export interface ChildOptions {
  /** The child's standard input: none (the default), our own, or the given bytes. */
  stdin?: 'ignore' | 'inherit' | { text: Uint8Array }
  /** Whether the first argument is a command line for the system shell. */
  shell?: boolean
}

/** Starts a command. A failure to start is reported through `Child.exited`, not thrown. */
export function startChild(
  [file = '', ...args]: readonly string[],
  env: Readonly<Record<string, string | undefined>>,
  { stdin = 'ignore', shell = false }: ChildOptions = {},
): Child {
  const input = typeof stdin === 'string' ? stdin : 'pipe'
  const stdio: StdioOptions = [input, 'inherit', 'inherit', ...inheritedDescriptors()]
  const child = spawn(file, args, { env, shell, stdio })
  // Ignore EPIPE: the command does not have to read its input.
  child.stdin?.on('error', () => undefined)
  if (typeof stdin !== 'string') child.stdin?.end(stdin.text)
  const exited = new Promise<ChildExit>((resolve) => {
    child.on('error', (error) => {
      // Node also emits 'error' when a signal cannot be sent, although the child is still running.
      if (child.pid === undefined)
        resolve({ kind: 'unstarted', reason: describeSpawnError(file, error) })
    })
    child.on('close', (code, signal) => {
      resolve(signal === null ? { kind: 'exit', code: code ?? 0 } : { kind: 'signal', signal })
    })
  })
  return { exited, kill: (signal) => void child.kill(signal) }
}

/**
 * The number of file descriptors to inspect. All descriptors that are open at startup, including
 * Node's own, have lower numbers than this.
 */
const startupDescriptorsMax = 32

/**
 * Returns the `stdio` entries for descriptors 3 to 9, so that the child inherits those that the
 * shell opened for us (`3>&1`, `9<file`). Node does not pass them on by default.
 *
 * Node's own descriptors must not be inherited. They are recognized by having no file type, or by
 * being pipes with both ends in this process. Files that tsctl opens never get a number from 3 to
 * 9, because Node's own descriptors take the unused ones at startup. The single-executable build of
 * tsctl reserves those numbers too.
 */
function inheritedDescriptors(): (number | 'ignore')[] {
  const descriptorStats = Array.from({ length: startupDescriptorsMax }, (_, descriptor) => {
    try {
      return fstatSync(descriptor)
    } catch {
      return undefined
    }
  })
  return descriptorStats.slice(3, 10).map((stats, index) => {
    if (stats === undefined) return 'ignore'
    const isSameFile = (other: Stats | undefined) =>
      other?.ino === stats.ino && other.dev === stats.dev
    const isInheritedPipe =
      stats.isFIFO() &&
      (descriptorStats.findIndex(isSameFile) < 3 || descriptorStats.filter(isSameFile).length === 1)
    const isInherited =
      isInheritedPipe || stats.isFile() || stats.isCharacterDevice() || stats.isSocket()
    return isInherited ? index + 3 : 'ignore'
  })
}

/**
 * Runs a command as if the user had started it directly: it inherits standard input and receives
 * our signals. If it fails, this throws a `CommandError` with the exit code that a shell would
 * report.
 */
export async function runInForeground(
  ctx: Pick<CommandContext, 'onInterrupt' | 'stderr'>,
  command: readonly string[],
  env: CommandContext['env'],
): Promise<void> {
  const child = startChild(command, env, { stdin: 'inherit' })
  const stopForwarding = ctx.onInterrupt((signal) => forwardSignal(signal, child, ctx))
  const exit = await child.exited.finally(stopForwarding)
  if (exit.kind === 'exit' && exit.code === 0) return
  if (exit.kind === 'exit') throw new CommandError('', { exitCode: exit.code })
  if (exit.kind === 'signal') {
    throw new CommandError('', { exitCode: 128 + constants.signals[exit.signal] })
  }
  const isNotFound = exit.reason.includes('not found') || exit.reason.includes('no such file')
  const message = `cannot run ${command[0]}: ${exit.reason}`
  throw new CommandError(message, { exitCode: isNotFound ? 127 : 126 })
}

/**
 * Forwards a signal to the child, except for SIGINT on a terminal. Ctrl-C already reaches the child
 * through our process group, and many programs treat a second SIGINT as a request to exit
 * immediately.
 */
export function forwardSignal(
  signal: Interrupt,
  child: Child,
  { stderr }: Pick<CommandContext, 'stderr'>,
): void {
  const isOnTerminal = stderr.isTTY === true || [0, 1, 2].some(isatty)
  if (signal !== 'SIGINT' || !isOnTerminal) child.kill(signal)
}

/** Describes a failure as Go's os/exec does, or returns undefined if the child succeeded. */
export function describeChildFailure(exit: ChildExit): string | undefined {
  if (exit.kind === 'unstarted') return exit.reason
  if (exit.kind === 'signal') return `signal: ${goSignalNames[exit.signal] ?? exit.signal}`
  return exit.code === 0 ? undefined : `exit status ${exit.code}`
}

function describeSpawnError(file: string, { code, message }: NodeJS.ErrnoException): string {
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
