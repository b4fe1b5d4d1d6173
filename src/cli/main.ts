// This module runs one invocation of tsctl: it finds the command, builds its context and runs it.
// It is also where an error becomes a message and an exit code.

import { fstatSync } from 'node:fs'
import { constants } from 'node:os'
import { isatty } from 'node:tty'
import { systemClock } from '../platform/clock.js'
import type { OutputStream } from '../platform/descriptor-output.js'
import { errorMessage } from '../platform/error-message.js'
import { ExitCode } from '../platform/exit-codes.js'
import { blockingFiles } from '../platform/files.js'
import { ignoreSignalsAsGoDoes } from '../platform/ignored-signals.js'
import { setLocalZone } from '../platform/local-time.js'
import { causeChain, hasErrorCode, OperatingError } from '../platform/operating-error.js'
import { setProcessTitle } from '../platform/process-title.js'
import { systemRandom } from '../platform/random.js'
import { openStdin, readStdinChunks } from '../platform/standard-input.js'
import {
  exitWaitsForWrites,
  interceptRuntimeStderr,
  openStderr,
  openStdout,
} from '../platform/standard-streams.js'
import { formatFileError, originalError } from '../platform/system-error.js'
import { terminalColumns } from '../platform/terminal-size.js'
import { loadTimeZone } from '../platform/time-zone.js'
import { table } from './commands/table.js'
import { recoverRawArgs } from './framework/arguments/argument.js'
import { ParseError, parseCommandLine, parseServerArgs } from './framework/arguments/parse.js'
import {
  type Program,
  type ResolvedCommand,
  resolveCommand,
  UnknownCommandError,
} from './framework/arguments/resolve-command.js'
import {
  hideSecretArguments,
  shortenArguments,
  titleWithoutSecrets,
} from './framework/arguments/secret-arguments.js'
import {
  argToBytes,
  type CommandContext,
  type CommandLine,
  UsageError,
} from './framework/command.js'
import { colorizeError, isTsctl } from './framework/command-run/appearance.js'
import type { Io, OutputState } from './framework/command-run/io.js'
import { createCommandRun } from './framework/command-run.js'
import { loadCurrentContext } from './framework/contexts/current.js'
import { exitCodeOf } from './framework/errors.js'
import { isLongRunning, startsChildren } from './framework/process/command-needs.js'
import { type ProgramName, programName } from './framework/process/program.js'
import {
  createOutputWriter,
  OutputClosed,
  OutputError,
  type OutputWriter,
} from './framework/terminal/output-writer.js'
import { noPaint, type Paint, renderSpans, type StyledText } from './output/colors.js'
import { escapeForTerminal } from './output/display-text.js'
import { formatPlainNotice, formatTerminalNotice, type Notice } from './output/notice.js'

export type { Io } from './framework/command-run/io.js'
// The golden tests of the formats also run on the build, where only this module's names are kept.
export { loadFormat } from './output/format.js'

/**
 * The maximum number of bytes that are buffered for standard error if its reader stalls. Further
 * messages are dropped, so that a server keeps running.
 */
const stderrBufferBytesMax = 1024 * 1024

/**
 * The signal that this process has caught, if any. It then waits at most `flushTimeoutMs` for a
 * stalled reader to accept the remaining output.
 */
let interruptSignal: NodeJS.Signals | undefined

const flushTimeoutMs = 1000

const flushTimeout = ({ clock }: Io): Promise<void> =>
  new Promise((resolve) => clock.after(flushTimeoutMs, resolve).hold?.())

/** The `Io` of a run, with what only `main` uses. */
export interface ProcessIo extends Io {
  /** Replaces `stdout` and `stderr`, before their first use, with streams that never block. */
  useNonBlockingOutput?(): Promise<void>
  /** Records what child processes must inherit. It takes too long to do for every command. */
  recordInheritance?(): Promise<void>
}

/** Runs one command line and returns the exit code, after flushing standard output. */
export async function main(argv: readonly string[], io: ProcessIo): Promise<number> {
  const writeToStderr = (text: string): void => {
    const { stderr } = io
    if ((stderr.writableLength ?? 0) < stderrBufferBytesMax) stderr.write(argToBytes(text))
  }
  // Messages repeat keys, names and servers' errors, which must not control the terminal.
  const writeStyledStderr = (spans: StyledText, paint: Paint): void =>
    writeToStderr(renderSpans(spans, paint, io.stderr.isTTY ? escapeForTerminal : undefined))
  const writeStderr = (text: string): void => writeStyledStderr([text], noPaint)
  const notify = (notice: Notice): void => {
    const isLabeled = io.stderr.isTTY === true && isTsctl(io)
    if (isLabeled) writeToStderr(formatTerminalNotice(notice, terminalColumns(io.stderr)))
    else writeStderr(formatPlainNotice(notice))
  }
  let writer: OutputWriter | undefined
  const output: OutputState = {
    // Standard output is opened lazily, because the kind of stream depends on the command.
    get writer() {
      writer ??= createOutputWriter(io.stdout)
      return writer
    },
    set writer(replacement) {
      writer = replacement
    },
    writeStderr,
    writeStyledStderr,
    notify,
    isDebug: false,
  }
  const flush = async (): Promise<void> => {
    const { writer } = output
    // The timeout never applies to a pager, which runs until the user closes it.
    const hasFlushTimeout = interruptSignal !== undefined && output.isPaged !== true
    await (hasFlushTimeout ? Promise.race([writer.flush(), flushTimeout(io)]) : writer.flush())
  }
  const program = await loadProgram(io.program ?? 'tsctl')
  try {
    await runCommandLine(argv, program, io, output)
    await flush()
    return ExitCode.success
  } catch (thrown) {
    const error = findGuardError(thrown) ?? thrown
    // If the reader closed the pipe (`| head`), exit successfully, whatever error that caused in
    // the command.
    if (error instanceof OutputClosed || output.writer.isReaderGone()) {
      if (output.isPaged) await flush()
      return ExitCode.success
    }
    await flush().catch(() => undefined)
    if (error instanceof OutputError && output.outcome !== undefined)
      notify({ kind: 'warning', text: `${output.outcome}, but the result could not be printed` })
    const isInteractive = io.stderr.isTTY === true && isTsctl(io)
    const message = await formatError(error, argv, program, { ...output, isInteractive })
    const variables = Object.entries(io.env).filter(([name]) => /^(ETCD|TSCTL)/.test(name))
    const text = hideSecretArguments(message, [...argv, ...variables.map(([, it]) => it ?? '')])
    if (isInteractive) writeToStderr(await colorizeError(escapeForTerminal(text), io, output))
    else writeStderr(text)
    return exitCodeOf(error)
  }
}

async function loadProgram(name: ProgramName): Promise<Program> {
  // As etcd, the program runs `tsctl server`, and has its flags and its help.
  if (name !== 'etcdutl') return { name: name === 'etcd' ? 'tsctl' : name, table }
  return { name, table: (await import('./commands/etcdutl-table.js')).etcdutlTable }
}

async function runCommandLine(
  argv: readonly string[],
  { name, table }: Program,
  io: ProcessIo,
  output: OutputState,
): Promise<void> {
  const resolved = await resolveCommand(argv, table, name)
  const isServer = resolved.node?.kind === 'command' && resolved.node.isServer
  const parsed = (isServer ? parseServerArgs : parseCommandLine)(
    resolved.remainingArgs,
    resolved.flags,
  )
  if (parsed.values.version === true && resolved.node === undefined) {
    const { formatFullVersion } = await import('./commands/version.js')
    return output.writer.write(formatFullVersion(io.program ?? 'tsctl'))
  }
  const [firstPositional] = parsed.positionals
  const isUnknownSubcommand = resolved.node?.kind === 'group' && firstPositional !== undefined
  if (isUnknownSubcommand && name === 'tsctl' && parsed.values.help !== true) {
    throw new UnknownCommandError(firstPositional, resolved)
  }
  const isHelp = parsed.values.help === true || resolved.node?.kind !== 'command'
  if ((isHelp || resolved.node.isPaged) && io.stdout.isTTY && name === 'tsctl') {
    const { startPager } = await import('./framework/terminal/pager.js')
    if (parsed.values.noPager !== true) startPager(io, output)
  }
  if (isHelp) {
    const { formatHelp } = await import('./framework/manual/help.js')
    return output.writer.write(await formatHelp(resolved, table))
  }
  if (startsChildren(resolved.path, parsed)) await io.recordInheritance?.()
  if (isLongRunning(resolved.path, parsed.values)) await io.useNonBlockingOutput?.()
  const { explicitFlags, values, positionalsBeforeSeparator, positionals } = parsed
  const { env, program = 'tsctl' } = io
  const line: CommandLine = {
    argv,
    explicitFlags,
    values,
    positionalsBeforeSeparator,
    env,
    program,
  }
  const { isTsctlOnly } = resolved
  const command = resolved.node
  const flags = localFlags(resolved, values)
  const run = command.prepare(flags, positionals, line)
  const getCurrentContext = isServer
    ? () => undefined
    : await loadCurrentContext({ parsed, env, program })
  const {
    context: ctx,
    checkRowFlags,
    finish,
    close,
  } = createCommandRun(parsed, io, {
    output,
    getCurrentContext,
    isTsctlOnly,
    loadRows: () => command.loadRows(flags),
  })
  const stopKeepingAlive = io.stayAwake()
  try {
    await checkRowFlags()
    await run(ctx)
    await finish()
  } catch (thrown) {
    const error = originalError(thrown)
    if (!output.writer.isReaderGone() && interruptSignal === undefined) {
      output.explanation = await tryExplainError(error, ctx, argv)
    }
    throw error
  } finally {
    await close()
    stopKeepingAlive()
  }
}

/**
 * Returns a human-readable explanation of an error, or '' if there is none. The code that builds it
 * is loaded lazily.
 */
async function tryExplainError(
  error: unknown,
  context: CommandContext,
  argv: readonly string[],
): Promise<string> {
  if (!(error instanceof Error) || error instanceof UsageError) return ''
  if (hasErrorCode(error, 'ambiguousSource', 'invalidSource') && 'choices' in error) {
    const { formatSourceChoices } = await import('./framework/hints/source-choices.js')
    const args = argv.map((arg) => hideSecretArguments(arg, argv))
    return formatSourceChoices(error, args, context)
  }
  const { describeOutcome } = await import('./framework/hints/unknown-outcome.js')
  const { explainError } = await import('./framework/hints/explain-error.js')
  // A failure here must not hide the original error.
  const explanation = await explainError(error, context).catch(() => '')
  return explanation + describeOutcome(error)
}

/**
 * Returns the values of the command's own flags, with defaults applied and without the global
 * flags.
 */
function localFlags(
  { declaredFlags }: ResolvedCommand,
  values: Readonly<Record<string, unknown>>,
): Record<string, unknown> {
  const flags: Record<string, unknown> = {}
  for (const { key, defaultValue } of declaredFlags) {
    flags[key] = Object.hasOwn(values, key) ? values[key] : defaultValue
  }
  return flags
}

async function formatError(
  error: unknown,
  argv: readonly string[],
  program: Program,
  { isDebug, explanation = '', isInteractive }: OutputState & { isInteractive: boolean },
): Promise<string> {
  if (error instanceof UnknownCommandError || error instanceof ParseError) {
    const { formatCommandLineError } = await import('./framework/arguments/suggestions.js')
    // The secrets are hidden first, because they are not recognized in a shortened argument.
    const text = hideSecretArguments(await formatCommandLineError(error, argv, program), argv)
    return shortenArguments(text, argv)
  }
  const message = formatFileError(error) ?? errorMessage(error)
  const line = message === '' ? '' : `Error: ${message}\n`
  // Scripts expect etcdctl's error message on the last line. On a terminal, that message would only
  // distract from the explanation, so only the explanation is printed.
  if (isInteractive && explanation !== '' && !isDebug && etcdctlErrorPattern.test(message)) {
    return `Error: ${explanation}`
  }
  return `${isDebug ? formatCauseChain(error) : formatHint(error)}${explanation}${line}`
}

/** Matches RPC and connection errors in the wording of the etcd server or Go's client. */
const etcdctlErrorPattern =
  /^(etcd(server|client): |rpc error: |context (deadline|canceled)|tls: |x509: |open |KeyFile ).*$/

/** Formats the stack traces of an error and all its causes, for --debug. */
const formatCauseChain = (error: unknown): string =>
  causeChain(error)
    .map(({ stack, message }) => `${stack ?? message}\n`)
    .join('')

/**
 * Finds a `GuardError` (a write that the context's restrictions forbid) in the chain of causes. It
 * is reported directly, even if the command wrapped it.
 */
const findGuardError = (error: unknown): Error | undefined =>
  causeChain(error).find((each) => hasErrorCode(each, 'forbiddenByContext'))

/** Returns the error's `hint` as a line, or '' if it has none. */
const formatHint = (error: unknown): string =>
  error instanceof OperatingError && error.hint !== undefined ? `${error.hint}\n` : ''

/** Runs the command line of this process, and exits. Both entry points call it. */
export async function runProcess(fromEntryPoint: EntryPointIo): Promise<void> {
  const io = processIo(fromEntryPoint)
  const args = processArgs()
  setLocalZone(() => loadTimeZone(process.env))
  endProcess(await main(io.program === 'etcd' ? ['server', ...args] : args, io))
}

/** Returns the exact bytes of the arguments, and hides a password from the process list. */
export function processArgs(): readonly string[] {
  const args = recoverRawArgs(process.argv.slice(2))
  setProcessTitle(titleWithoutSecrets(args))
  return args
}

/** Exits the process once standard error is flushed. */
function endProcess(code: number): void {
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

const ignore = (): void => undefined

/**
 * A signal that repeats within this time is treated as a duplicate, because the `timeout` utility
 * sends its signal twice.
 */
const duplicateSignalMs = 200

function listenForSignals(
  signals: readonly NodeJS.Signals[],
  listener: (signal: NodeJS.Signals) => void,
): () => void {
  for (const signal of signals) process.on(signal, listener).off(signal, raiseAgain)
  return () => {
    for (const signal of signals) process.off(signal, listener)
  }
}

/** Runs as the last listener of `signal` and is removed first, so the default action follows. */
const raiseAgain = (signal: NodeJS.Signals): void => void process.kill(process.pid, signal)

/**
 * Call this before a listener of `signals` is removed. With the last listener, Node discards a
 * signal that has arrived but is not dispatched yet, such as one sent just as a child exits.
 */
function keepPendingSignals(signals: readonly NodeJS.Signals[]): void {
  if (process.platform === 'win32') return
  for (const signal of signals) {
    if (process.listenerCount(signal) === 1) process.once(signal, raiseAgain)
  }
}

const interruptSignals: readonly NodeJS.Signals[] = ['SIGINT', 'SIGTERM']

function onInterrupt(
  callback: (signal: NodeJS.Signals) => void,
  signals = interruptSignals,
): () => void {
  let last = { signal: '', atMs: Number.NEGATIVE_INFINITY }
  const isRecent = (): boolean => performance.now() - last.atMs < duplicateSignalMs
  const stop = listenForSignals(signals, (signal) => {
    if (interruptSignals.includes(signal)) {
      if (signal === last.signal && isRecent()) return
      last = { signal, atMs: performance.now() }
      interruptSignal = signal
    }
    callback(signal)
  })
  return () => {
    if (isRecent())
      setTimeout(listenForSignals(interruptSignals, ignore), duplicateSignalMs).unref()
    // Only for the signals that are forwarded to a child. Other commands may continue with long
    // synchronous work, which only the default action can interrupt.
    if (signals !== interruptSignals) keepPendingSignals(signals)
    stop()
  }
}

let shortCommandStderr: OutputStream | undefined

/** It is loaded only for a long-running command. */
let nonBlockingOutput: typeof import('../platform/non-blocking-output.js') | undefined

const nonBlockingStreams: { stdout?: OutputStream; stderr?: OutputStream } = {}

async function useNonBlockingOutput(): Promise<void> {
  nonBlockingOutput = await import('../platform/non-blocking-output.js')
  // Only the runtime's streams convert text for a Windows console.
  const isConsole = (descriptor: number) => process.platform === 'win32' && isatty(descriptor)
  if (!isConsole(1)) nonBlockingStreams.stdout = nonBlockingOutput.openNonBlockingOutput(1)
  if (!isConsole(2)) nonBlockingStreams.stderr = nonBlockingOutput.openNonBlockingOutput(2)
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

/**
 * Installs handlers that exit on a signal, because PID 1 in a container receives only the signals
 * that it handles.
 */
function exitOnSignals(): void {
  for (const signal of ['SIGHUP', ...interruptSignals] as const) {
    process.on(signal, () => {
      if (process.listenerCount(signal) === 1) process.exit(128 + constants.signals[signal])
    })
  }
}

function currentStderr(): OutputStream {
  if (nonBlockingStreams.stderr !== undefined) return nonBlockingStreams.stderr
  shortCommandStderr = openStderr()
  return shortCommandStderr
}

type EntryPointIo = Pick<Io, 'fastPathResult' | 'setV8Flag'>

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
    files: blockingFiles,
    onInterrupt,
    useNonBlockingOutput,
    recordInheritance: async () => (await import('../platform/inheritance.js')).recordInheritance(),
    stayAwake() {
      const timer = setInterval(() => undefined, 2 ** 30)
      ignoreSignalsAsGoDoes()
      return () => clearInterval(timer)
    },
  }
}
