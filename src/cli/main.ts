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
import { fileProblem, firstError } from '../platform/system-error.js'
import { table } from './commands/table.js'
import { titleWithoutSecrets, typedWords } from './framework/argument.js'
import {
  bytes,
  type CommandContext,
  type CommandLine,
  type Interrupt,
  UsageError,
} from './framework/context.js'
import { currentContext } from './framework/contexts/current.js'
import { type Found, find, type Tool, UnknownCommandError } from './framework/find.js'
import { ParseError, parse, parseServerWords } from './framework/parse.js'
import { OutputClosed, printingTo } from './framework/printing.js'
import { type ProgramName, programName } from './framework/program.js'
import { type Io, newRun, shownError, type Writing } from './framework/run.js'

export type { Io } from './framework/run.js'

/** What standard error may hold back for a reader that has stopped reading; a server goes on. */
const unreadBytesMax = 1024 * 1024

/** Whether this process has caught a signal. It then waits for no terminal that takes nothing. */
let isInterrupted = false

const lastWordsMs = 1000

const lastWords = ({ clock }: Io): Promise<void> =>
  new Promise((resolve) => clock.after(lastWordsMs, resolve).hold?.())

/** Runs one command line; the answer is the exit code. All output is with its reader by then. */
export async function main(argv: readonly string[], io: Io): Promise<number> {
  const warn = (text: string): void => {
    const { stderr } = io
    if ((stderr.writableLength ?? 0) < unreadBytesMax) stderr.write(bytes(text))
  }
  const writing: Writing = { printing: printingTo(io.stdout), warn, isDebug: false }
  const flush = async (): Promise<void> => {
    const { printing } = writing
    // A pager is closed by whoever reads.
    const isHurried = isInterrupted && writing.isPaged !== true
    await (isHurried ? Promise.race([printing.flush(), lastWords(io)]) : printing.flush())
  }
  const tool = await toolOf(io.program ?? 'tsctl')
  try {
    await perform(argv, tool, io, writing)
    await flush()
    return 0
  } catch (thrown) {
    const error = refusalIn(thrown) ?? thrown
    // A reader that has seen enough ends the command, whatever that made of it: no failure.
    if (error instanceof OutputClosed || writing.printing.isReaderGone()) {
      if (writing.isPaged) await flush()
      return 0
    }
    await flush().catch(() => undefined)
    const isForPerson = io.stderr.isTTY === true && tool.name === 'tsctl'
    const text = await errorText(error, argv, tool, { ...writing, isForPerson })
    warn(isForPerson ? await shownError(text, io, writing) : text)
    return exitCode(error)
  }
}

async function toolOf(name: ProgramName): Promise<Tool> {
  if (name !== 'etcdutl') return { name, table }
  return { name, table: (await import('./commands/etcdutl-table.js')).etcdutlTable }
}

async function perform(
  argv: readonly string[],
  { name, table }: Tool,
  io: Io,
  writing: Writing,
): Promise<void> {
  const found = await find(argv, table, name)
  const isServer = found.defined?.kind === 'command' && found.defined.isServer
  const parsed = (isServer ? parseServerWords : parse)(found.rest, found.flags)
  if (parsed.values.version === true && found.defined === undefined) {
    const { allVersions } = await import('./commands/version.js')
    return writing.printing.write(allVersions(io.program ?? 'tsctl'))
  }
  const [unknown] = parsed.positionals
  const isOfGroup = found.defined?.kind === 'group' && unknown !== undefined
  if (isOfGroup && name === 'tsctl' && parsed.values.help !== true) {
    throw new UnknownCommandError(unknown, found)
  }
  const isHelp = parsed.values.help === true || found.defined?.kind !== 'command'
  if ((isHelp || found.defined.isPaged) && io.stdout.isTTY && name === 'tsctl') {
    const { startPager } = await import('./framework/pager.js')
    if (parsed.values.noPager !== true) startPager(io, writing)
  }
  if (isHelp) {
    const { helpText } = await import('./framework/help.js')
    return writing.printing.write(await helpText(found, table))
  }
  const { given, values, beforeSeparator, positionals } = parsed
  const { env, program = 'tsctl' } = io
  const line: CommandLine = { argv, given, values, beforeSeparator, env, program }
  const run = found.defined.prepare(localFlags(found, values), positionals, line)
  const context = isServer ? () => undefined : await currentContext({ parsed, env, program })
  const { context: ctx, finish, close } = newRun(parsed, io, { writing, context })
  const letSleep = io.stayAwake()
  try {
    await run(ctx)
    await finish()
  } catch (thrown) {
    const error = firstError(thrown)
    if (!writing.printing.isReaderGone() && !isInterrupted) {
      writing.explanation = await explained(error, ctx)
    }
    throw error
  } finally {
    await close()
    letSleep()
  }
}

/** For a person; loaded when there is something to explain. */
async function explained(error: unknown, context: CommandContext): Promise<string> {
  if (!(error instanceof Error) || error instanceof UsageError) return ''
  const { explanation } = await import('./framework/explanation.js')
  // What goes wrong here must not hide the error that it is about.
  return explanation(error, context).catch(() => '')
}

/** The flags that the command declares, given or by default, without the global ones. */
function localFlags(
  { declared }: Found,
  values: Readonly<Record<string, unknown>>,
): Record<string, unknown> {
  const flags: Record<string, unknown> = {}
  for (const { key, initial } of declared) {
    flags[key] = Object.hasOwn(values, key) ? values[key] : initial
  }
  return flags
}

async function errorText(
  error: unknown,
  argv: readonly string[],
  tool: Tool,
  { isDebug, explanation = '', isForPerson }: Writing & { isForPerson: boolean },
): Promise<string> {
  if (error instanceof UnknownCommandError || error instanceof ParseError) {
    return (await import('./framework/mistyped.js')).mistypedText(error, argv, tool)
  }
  const message = fileProblem(error) ?? (error instanceof Error ? error.message : String(error))
  const line = message === '' ? '' : `Error: ${message}\n`
  // Scripts read etcdctl's words in the last line. To a person they say nothing that the cause
  // does not, and hide it.
  if (isForPerson && explanation !== '' && !isDebug && etcdctlsWords.test(message)) {
    return `Error: ${explanation}`
  }
  return `${isDebug ? causesText(error) : hintOf(error)}${explanation}${line}`
}

/** Errors of a call or of the connection, as they come from the server or from Go's client. */
const etcdctlsWords =
  /^(etcd(server|client): |rpc error: |context (deadline|canceled)|tls: |x509: |open |KeyFile ).*$/

/** The whole way down to the first cause, for --debug. */
function causesText(error: unknown): string {
  let text = ''
  for (let next = error; next instanceof Error; next = next.cause) {
    text += `${next.stack ?? next.message}\n`
  }
  return text
}

/** A context that forbids something says so itself, whatever a command makes of it. */
function refusalIn(error: unknown): Error | undefined {
  let next = error instanceof Error ? error : undefined
  while (next !== undefined && next.name !== 'GuardError') next = causeOf(next)
  return next
}

const causeOf = (error: unknown): Error | undefined =>
  error instanceof Error && error.cause instanceof Error ? error.cause : undefined

/** What an error says for a person beside its message. */
const hintOf = (error: unknown): string =>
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
export function processWords(show = setTitle): readonly string[] {
  const words = typedWords(process.argv.slice(2))
  const title = titleWithoutSecrets(words)
  if (title !== undefined) show(title)
  return words
}

function setTitle(title: string): void {
  process.title = title
}

/** Ends this process after main(), when standard error, too, has what was written to it. */
export function endProcess(code: number): void {
  const end = (): void => process.exit(code)
  const isWriting = isStderrOpen && process.stderr.writableLength > 0
  if (isWriting) process.stderr.write('', end)
  else end()
  if (isInterrupted) setTimeout(end, lastWordsMs)
}

const ignore = (): void => undefined

/** A signal that comes again so soon is the same one: `timeout` sends it twice. */
const repeatMs = 200

function catching(listener: (signal: Interrupt) => void): () => void {
  for (const signal of interrupts) process.on(signal, listener)
  return () => {
    for (const signal of interrupts) process.off(signal, listener)
  }
}

const interrupts = ['SIGINT', 'SIGTERM'] as const

let isStderrOpen = false

/** Opening it takes time that a command without a word to say there should not pay. */
function openedStderr(): NodeJS.WriteStream {
  // When nobody reads standard error any more, nobody needs to be told.
  if (!isStderrOpen) process.stderr.on('error', () => undefined)
  isStderrOpen = true
  return patient(process.stderr)
}

/**
 * Node waits for a terminal at each write, and with it all that goes on: a Ctrl-S would let a lease
 * run out and hold back signals. The handle has no public name; without it things stay as they are.
 */
function patient<T extends NodeJS.WriteStream>(stream: T): T {
  const { _handle: handle } = stream as { _handle?: { setBlocking?(isBlocking: boolean): void } }
  if (stream.isTTY) handle?.setBlocking?.(false)
  return stream
}

/** Neither Node nor Bun reads from one: to Node it is an empty input. */
export const isStdinDirectory = (): boolean => fstatSync(0).isDirectory()

function openedStdin(): Io['stdin'] {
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
function openedStdout(): OutputStream {
  const stream: OutputStream = process.stdout
  if (stream instanceof DescriptorOutput || !fstatSync(1).isFile()) return patient(process.stdout)
  fileOutput ??= new DescriptorOutput(1, { isTTY: false, atOnceBytesMax: Number.POSITIVE_INFINITY })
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
function endBySignals(): void {
  for (const signal of ['SIGHUP', ...interrupts] as const) {
    process.on(signal, () => {
      if (process.listenerCount(signal) === 1) process.exit(128 + constants.signals[signal])
    })
  }
}

/** The process that this code runs in. Its streams are opened when they are asked for. */
export function processIo(fastPathResult?: Io['fastPathResult']): Io {
  if (process.pid === 1) endBySignals()
  return {
    fastPathResult,
    get stdin() {
      return openedStdin()
    },
    get stdout() {
      return openedStdout()
    },
    get stderr() {
      return openedStderr()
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
      let lastAt = Number.NEGATIVE_INFINITY
      const onSignal = (signal: Interrupt): void => {
        if (performance.now() - lastAt < repeatMs) return
        lastAt = performance.now()
        isInterrupted = true
        callback(signal)
      }
      const stop = catching(onSignal)
      return () => {
        const isRecent = performance.now() - lastAt < repeatMs
        if (isRecent) setTimeout(catching(ignore), repeatMs).unref()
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
