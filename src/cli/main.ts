// main.ts: one run of tsctl. Finds the command in the table, builds its context, runs it, and is
// the only place where an error becomes text and an exit code:
//
//   0  done, or help               4  a value that is known and not supported
//   1  an error                    5  interrupted, or no snapshot saved
//   2  no connection               6  input or output
//   3  bad txn or watch input    128  words that make no sense
//
// An error class carries its code as `exitCode`; an error without one is a 1.
import { fstatSync } from 'node:fs'
import { constants } from 'node:os'
import { Readable } from 'node:stream'
import { isatty } from 'node:tty'
import { systemClock } from '../platform/clock.js'
import { DescriptorOutput, type OutputStream } from '../platform/descriptor-output.js'
import { blockingFiles } from '../platform/files.js'
import { systemRandom } from '../platform/random.js'
import { formatFileError, originalError } from '../platform/system-error.js'
import { table } from './commands/table.js'
import { recoverRawArgs, titleWithoutSecrets } from './framework/argument.js'
import {
  argToBytes,
  type CommandContext,
  type CommandLine,
  type Interrupt,
  UsageError,
} from './framework/command.js'
import {
  colorizeError,
  createCommandRun,
  type Io,
  type OutputState,
} from './framework/command-run.js'
import { loadCurrentContext } from './framework/contexts/current.js'
import { createOutputWriter, OutputClosed } from './framework/output-writer.js'
import { ParseError, parseCommandLine, parseServerArgs } from './framework/parse.js'
import { type ProgramName, programName } from './framework/program.js'
import {
  type Program,
  type ResolvedCommand,
  resolveCommand,
  UnknownCommandError,
} from './framework/resolve-command.js'

export type { Io } from './framework/command-run.js'

/** What standard error may hold back for a reader that has stopped reading; a server goes on. */
const stderrBufferBytesMax = 1024 * 1024

/** Whether this process has caught a signal. It then waits for no terminal that takes nothing. */
let isInterrupted = false

const flushTimeoutMs = 1000

const flushTimeout = ({ clock }: Io): Promise<void> =>
  new Promise((resolve) => clock.after(flushTimeoutMs, resolve).hold?.())

/** Runs one command line; the answer is the exit code. All output is with its reader by then. */
export async function main(argv: readonly string[], io: Io): Promise<number> {
  const warn = (text: string): void => {
    const { stderr } = io
    if ((stderr.writableLength ?? 0) < stderrBufferBytesMax) stderr.write(argToBytes(text))
  }
  const output: OutputState = { writer: createOutputWriter(io.stdout), warn, isDebug: false }
  const flush = async (): Promise<void> => {
    const { writer } = output
    // A pager is closed by whoever reads.
    const hasFlushTimeout = isInterrupted && output.isPaged !== true
    await (hasFlushTimeout ? Promise.race([writer.flush(), flushTimeout(io)]) : writer.flush())
  }
  const program = await loadProgram(io.program ?? 'tsctl')
  try {
    await runCommandLine(argv, program, io, output)
    await flush()
    return 0
  } catch (thrown) {
    const error = findGuardError(thrown) ?? thrown
    // A reader that has seen enough ends the command, whatever that made of it: no failure.
    if (error instanceof OutputClosed || output.writer.isReaderGone()) {
      if (output.isPaged) await flush()
      return 0
    }
    await flush().catch(() => undefined)
    const isInteractive = io.stderr.isTTY === true && program.name === 'tsctl'
    const text = await formatError(error, argv, program, { ...output, isInteractive })
    warn(isInteractive ? await colorizeError(text, io, output) : text)
    return exitCode(error)
  }
}

async function loadProgram(name: ProgramName): Promise<Program> {
  if (name !== 'etcdutl') return { name, table }
  return { name, table: (await import('./commands/etcdutl-table.js')).etcdutlTable }
}

async function runCommandLine(
  argv: readonly string[],
  { name, table }: Program,
  io: Io,
  output: OutputState,
): Promise<void> {
  const resolved = await resolveCommand(argv, table, name)
  const isServer = resolved.node?.kind === 'command' && resolved.node.isServer
  const parsed = (isServer ? parseServerArgs : parseCommandLine)(
    resolved.remainingArgs,
    resolved.flags,
  )
  if (parsed.values.version === true && resolved.node === undefined) {
    const { fullVersionText } = await import('./commands/version.js')
    return output.writer.write(fullVersionText(io.program ?? 'tsctl'))
  }
  const [firstPositional] = parsed.positionals
  const isUnknownSubcommand = resolved.node?.kind === 'group' && firstPositional !== undefined
  if (isUnknownSubcommand && name === 'tsctl' && parsed.values.help !== true) {
    throw new UnknownCommandError(firstPositional, resolved)
  }
  const isHelp = parsed.values.help === true || resolved.node?.kind !== 'command'
  if ((isHelp || resolved.node.isPaged) && io.stdout.isTTY && name === 'tsctl') {
    const { startPager } = await import('./framework/pager.js')
    if (parsed.values.noPager !== true) startPager(io, output)
  }
  if (isHelp) {
    const { helpText } = await import('./framework/help.js')
    return output.writer.write(await helpText(resolved, table))
  }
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
  const run = resolved.node.prepare(localFlags(resolved, values), positionals, line)
  const context = isServer ? () => undefined : await loadCurrentContext({ parsed, env, program })
  const { context: ctx, finish, close } = createCommandRun(parsed, io, { writing: output, context })
  const stopKeepingAlive = io.stayAwake()
  try {
    await run(ctx)
    await finish()
  } catch (thrown) {
    const error = originalError(thrown)
    if (!output.writer.isReaderGone() && !isInterrupted) {
      output.explanation = await tryExplainError(error, ctx)
    }
    throw error
  } finally {
    await close()
    stopKeepingAlive()
  }
}

/** For a person; loaded when there is something to explain. */
async function tryExplainError(error: unknown, context: CommandContext): Promise<string> {
  if (!(error instanceof Error) || error instanceof UsageError) return ''
  const { explainError } = await import('./framework/explain-error.js')
  // What goes wrong here must not hide the error that it is about.
  return explainError(error, context).catch(() => '')
}

/** The flags that the command declares, given or by default, without the global ones. */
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
    return (await import('./framework/suggestions.js')).formatCommandLineError(error, argv, program)
  }
  const message = formatFileError(error) ?? (error instanceof Error ? error.message : String(error))
  const line = message === '' ? '' : `Error: ${message}\n`
  // Scripts read etcdctl's words in the last line. To a person they say nothing that the cause
  // does not, and hide it.
  if (isInteractive && explanation !== '' && !isDebug && etcdctlErrorPattern.test(message)) {
    return `Error: ${explanation}`
  }
  return `${isDebug ? formatCauseChain(error) : formatHint(error)}${explanation}${line}`
}

/** Errors of a call or of the connection, as they come from the server or from Go's client. */
const etcdctlErrorPattern =
  /^(etcd(server|client): |rpc error: |context (deadline|canceled)|tls: |x509: |open |KeyFile ).*$/

/** The whole way down to the first cause, for --debug. */
function formatCauseChain(error: unknown): string {
  let text = ''
  for (let next = error; next instanceof Error; next = next.cause) {
    text += `${next.stack ?? next.message}\n`
  }
  return text
}

/** A context that forbids something says so itself, whatever a command makes of it. */
function findGuardError(error: unknown): Error | undefined {
  let next = error instanceof Error ? error : undefined
  while (next !== undefined && next.name !== 'GuardError') next = causeOf(next)
  return next
}

const causeOf = (error: unknown): Error | undefined =>
  error instanceof Error && error.cause instanceof Error ? error.cause : undefined

/** What an error says for a person beside its message. */
const formatHint = (error: unknown): string =>
  isObject(error) && typeof error.hint === 'string' ? `${error.hint}\n` : ''

const isObject = (value: unknown): value is Record<string, unknown> =>
  typeof value === 'object' && value !== null

function exitCode(error: unknown): number {
  return isObject(error) && typeof error.exitCode === 'number' ? error.exitCode : 1
}

/**
 * The words that this process was started with, byte for byte. `show` replaces them in the list of
 * processes where one may be a password.
 */
export function processArgs(replaceTitle = setTitle): readonly string[] {
  const args = recoverRawArgs(process.argv.slice(2))
  const title = titleWithoutSecrets(args)
  if (title !== undefined) replaceTitle(title)
  return args
}

function setTitle(title: string): void {
  process.title = title
}

/** Ends this process after main(), when standard error, too, has what was written to it. */
export function endProcess(code: number): void {
  const exit = (): void => process.exit(code)
  const isWriting = isStderrOpen && process.stderr.writableLength > 0
  if (isWriting) process.stderr.write('', exit)
  else exit()
  if (isInterrupted) setTimeout(exit, flushTimeoutMs)
}

const ignore = (): void => undefined

/** A signal that comes again so soon is the same one: `timeout` sends it twice. */
const duplicateSignalMs = 200

function listenForInterrupts(listener: (signal: Interrupt) => void): () => void {
  for (const signal of interruptSignals) process.on(signal, listener)
  return () => {
    for (const signal of interruptSignals) process.off(signal, listener)
  }
}

const interruptSignals = ['SIGINT', 'SIGTERM'] as const

let isStderrOpen = false

/** Opening it takes time that a command without a word to say there should not pay. */
function openStderr(): NodeJS.WriteStream {
  // When nobody reads standard error any more, nobody needs to be told.
  if (!isStderrOpen) process.stderr.on('error', () => undefined)
  isStderrOpen = true
  return setNonBlocking(process.stderr)
}

/**
 * Node waits for a terminal at each write, and with it all that goes on: a Ctrl-S would let a lease
 * run out and hold back signals. The handle has no public name; without it things stay as they are.
 */
function setNonBlocking<T extends NodeJS.WriteStream>(stream: T): T {
  const { _handle: handle } = stream as { _handle?: { setBlocking?(isBlocking: boolean): void } }
  if (stream.isTTY) handle?.setBlocking?.(false)
  return stream
}

/** Neither Node nor Bun reads from one: to Node it is an empty input. */
export const isStdinDirectory = (): boolean => fstatSync(0).isDirectory()

function openStdin(): Io['stdin'] {
  if (!isStdinDirectory()) return process.stdin
  const error = Object.assign(new Error('read /dev/stdin: is a directory'), { code: 'EISDIR' })
  return new Readable({
    read() {
      this.destroy(error)
    },
  })
}

let fileOutput: OutputStream | undefined

/** Of a file on a full disk, Node's own stream takes a write for done that was done in part. */
function openStdout(): OutputStream {
  const stream: OutputStream = process.stdout
  if (stream instanceof DescriptorOutput || !fstatSync(1).isFile())
    return setNonBlocking(process.stdout)
  fileOutput ??= new DescriptorOutput(1, {
    isTTY: false,
    immediateBytesMax: Number.POSITIVE_INFINITY,
  })
  return fileOutput
}

/** One file, pipe or terminal; and the log of a container, whose main process has the number 1. */
function isOneOutput(): boolean {
  if (process.pid === 1) return true
  try {
    const [stdout, stderr] = [fstatSync(1), fstatSync(2)]
    return stdout.dev === stderr.dev && stdout.ino === stderr.ino
  } catch {
    return false // one of them is closed
  }
}

/** The first process of a container gets only the signals that it listens to. */
function exitOnSignals(): void {
  for (const signal of ['SIGHUP', ...interruptSignals] as const) {
    process.on(signal, () => {
      if (process.listenerCount(signal) === 1) process.exit(128 + constants.signals[signal])
    })
  }
}

/** The process that this code runs in. Its streams are opened when they are asked for. */
export function processIo(fastPathResult?: Io['fastPathResult']): Io {
  if (process.pid === 1) exitOnSignals()
  return {
    fastPathResult,
    get stdin() {
      return openStdin()
    },
    get stdout() {
      return openStdout()
    },
    get stderr() {
      return openStderr()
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
    onInterrupt(callback) {
      let lastSignalMs = Number.NEGATIVE_INFINITY
      const onSignal = (signal: Interrupt): void => {
        if (performance.now() - lastSignalMs < duplicateSignalMs) return
        lastSignalMs = performance.now()
        isInterrupted = true
        callback(signal)
      }
      const stop = listenForInterrupts(onSignal)
      return () => {
        const isRecent = performance.now() - lastSignalMs < duplicateSignalMs
        if (isRecent) setTimeout(listenForInterrupts(ignore), duplicateSignalMs).unref()
        stop()
      }
    },
    stayAwake() {
      const timer = setInterval(() => undefined, 2 ** 30)
      // Node takes back what nohup says, that a hang-up should be ignored. Where no stream is a
      // terminal there is none to hang up, as behind nohup.
      const hasTerminal = [0, 1, 2].some((stream) => isatty(stream))
      if (!hasTerminal) process.on('SIGHUP', ignore)
      return () => {
        clearInterval(timer)
        process.off('SIGHUP', ignore)
      }
    },
  }
}
