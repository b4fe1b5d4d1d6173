// context.ts: what every command is made of. A command declares its words, checks them in a pure
// options(), and does its work in run() through a CommandContext: the only way to a connection, to
// the streams and to the clock. main.ts builds the real context; tests build their own.
import type { LookupFunction } from 'node:net'
import type { Readable } from 'node:stream'
import type { Connection, ConnectOptions } from '../../connection/connect.js'
import type { OtherCluster } from '../../data/keyspace/source-spec.js'
import type { Bucket } from '../../data/s3/bucket.js'
import type { Clock } from '../../platform/clock.js'
import type { Files } from '../../platform/files.js'
import type { Random } from '../../platform/random.js'
import type { Paint } from '../output/colors.js'
import type { Column } from '../output/column.js'
import type { RangeOptions, Result } from '../output/result.js'
import type { Batches, SimpleRowWriter } from '../output/row-list.js'
import { goQuote } from './argument.js'
import type { GlobalOptions, Settings } from './global-flags.js'
import type { ArgsDeclaration, ArgsDeclarer } from './parse.js'
import type { ProgramName } from './program.js'

export { argToBytes, bytesToArg, goQuote } from './argument.js'

/** What a run gets of the machine that it is on; commands see it as it is. */
export interface HostDeps {
  readonly env: Environment
  readonly clock: Clock
  readonly random: Random
  /** Snapshot files and data directories; nothing else is read or written. */
  readonly files: Files
  /** Stands in for the machine's way from a host name to an address, in a test. */
  readonly lookup?: LookupFunction | undefined
  /**
   * Calls back at each SIGINT and SIGTERM, which do not end the process until the answer is
   * called. For commands that have something to give back first: `signal` stays as it is, and
   * with it the connection.
   */
  onInterrupt(callback: (signal: Interrupt) => void): () => void
}

export interface CommandContext extends HostDeps {
  /**
   * The connection that the global flags describe: dialled on first use, then shared. With
   * `changes` another one, of its own. main closes them all.
   */
  connect(overrides?: Partial<ConnectOptions>): Promise<Connection>
  /**
   * Another cluster than that one, with credentials of its own: see other-cluster.ts. The same
   * place gives the same connection; with `changes` there is another one, of its own.
   */
  connectTo(cluster: OtherCluster, overrides?: Partial<ConnectOptions>): Promise<Connection>
  /** Where commands go: --endpoints, or what --discovery-srv finds. */
  endpoints(): Promise<readonly string[]>
  /**
   * Where --s3-endpoint says, else `endpoint`, else the context or the variables of AWS's tools.
   * Nothing is asked yet.
   */
  bucket(name: string, endpoint?: string): Promise<Bucket>
  /** Whether the user has a context of that name. */
  hasContext(name: string): Promise<boolean>
  /**
   * Starts the clock of --command-timeout; each call of the answer gives the call options for the
   * time that is left. Take it before connect() when the budget covers connecting and
   * authenticating too, after it when it covers the calls alone.
   */
  commandBudget(): () => { deadlineMs: number }
  /** Prints in the format of --write-out. Resolves when the reader has room for more. */
  print(result: Result): Promise<void>
  /** Like print(), for answers with a long time between them: see Printing.writeLines(). */
  printLines(result: Result): Promise<void>
  /**
   * Prints the answer that undecoded RangeResponses are together, each as it comes. The first one
   * must have the header in formats that begin with it.
   */
  printRange(
    messages: AsyncIterable<Buffer> | Iterable<Buffer>,
    options: RangeOptions,
  ): Promise<void>
  /**
   * Prints rows of any number in the format of --write-out, each batch when it comes. `simple`
   * writes a row in the format simple, line feed included: `(out, { key }) => out.line(key)`.
   */
  printRows<Row>(
    columns: readonly Column<Row>[],
    batches: Batches<Row>,
    simple: SimpleRowWriter<Row>,
  ): Promise<void>
  /** Writes to standard output as it is. Resolves when the reader has room for more. */
  write(data: string | Uint8Array): Promise<void>
  /** Writes text, line feed included, to standard error. */
  warn(text: string): void
  /** All of standard input. */
  readStdin(): Promise<Buffer>
  /**
   * One line of standard input, white space around it cut; nothing of it is shown on a terminal.
   * Without a prompt nothing is written either.
   */
  promptPassword(prompt?: string): Promise<string>
  /** A person is there to ask: standard input, output and error are all terminals. */
  readonly isInteractive: boolean
  /**
   * Columns of the terminal that standard output is. Undefined: it is none, or the output is to be
   * that of etcdctl, however wide.
   */
  readonly width: number | undefined
  /** Returns the function that colours standard output; it changes nothing if colour is off. */
  loadPaint(): Promise<Paint>
  /** Whoever reads standard output reads standard error in the same place. */
  readonly isOneOutput: boolean
  /** Set by whoever has the terminal to itself: gives it back while a password is asked for. */
  withTerminalReleased?: <T>(prompt: () => Promise<T>) => Promise<T>
  /** Asks that person on standard error. */
  confirm(question: string): Promise<boolean>
  /** Standard input piece by piece, for commands that answer while they read. */
  readonly input: AsyncIterable<Uint8Array>
  /** The same for commands that also ask, or read single keys. */
  readonly stdin: Stdin
  /** Standard error itself, for a spinner. `isTTY` says whether a person is watching. */
  readonly stderr: NodeJS.WritableStream & {
    readonly isTTY?: boolean
    readonly columns?: number
    readonly rows?: number
  }
  /**
   * Aborted when nobody reads standard output any more and, after catchInterrupts(), at the first
   * SIGINT or SIGTERM. Without catchInterrupts() those end the process at once, as by default.
   */
  readonly signal: AbortSignal
  catchInterrupts(): void
  readonly globals: GlobalOptions
  /** Where the global flags have their values from. */
  readonly settings: Settings
  /** The name that the tool was started under. */
  readonly program: ProgramName
}

/** Every command that prints values has this flag. See output/decode.ts. */
export const decodeHelp = 'decode values: Kubernetes objects as YAML, JSON, text'

export type Stdin = Readable & { readonly isTTY?: boolean; setRawMode?(isRaw: boolean): unknown }

/** What a person or a supervisor ends a process with. */
export type Interrupt = 'SIGINT' | 'SIGTERM'

export type Environment = Readonly<Record<string, string | undefined>>

/** What options() may look at beside flags and positionals. */
export interface CommandLine {
  /** Every word after `tsctl`, as typed. */
  readonly argv: readonly string[]
  /** Positionals that stand before the first `--`; undefined without one. */
  readonly positionalsBeforeSeparator: number | undefined
  /** Long names of the flags that were given, global ones included: `prev-kv`. */
  readonly explicitFlags: ReadonlySet<string>
  /** What the flags that were given hold, by their keys. */
  readonly values: Readonly<Record<string, unknown>>
  readonly env: Environment
  /** The name that the tool was started under. */
  readonly program: ProgramName
}

/** Words that make no sense. Thrown before anything was done, unless etcdctl is late too. */
export class UsageError extends Error {
  override readonly name = 'UsageError'
  readonly exitCode: number

  constructor(message: string, exitCode = 128) {
    super(message)
    this.exitCode = exitCode
  }
}

/** A failure at work, where etcdctl has an exit code of its own. Empty: all was said already. */
export class CommandError extends Error {
  override readonly name = 'CommandError'
  readonly exitCode: number

  constructor(message: string, options: { exitCode: number; cause?: unknown }) {
    super(message, 'cause' in options ? { cause: options.cause } : undefined)
    this.exitCode = options.exitCode
  }
}

/**
 * A command as its module writes it. `Flags` is what the declared options hold, by their camel
 * case name; `Options` is what run() needs.
 */
export interface CommandSpec<Flags, Options> {
  /** Words as etcd's server takes them, without the global flags: see parse.ts. */
  readonly isServer?: boolean
  /** What it prints may be long, and is for reading: see pager.ts. */
  readonly isPaged?: boolean
  /** Absent: neither operands nor flags. */
  declareArgs?(command: ArgsDeclaration): ArgsDeclaration<Flags>
  options(flags: Flags, args: readonly string[], line: CommandLine): Options
  run(ctx: CommandContext, options: Options): Promise<void>
}

/** A command as main sees it: words checked by prepare() give the work to be done. */
export interface DefinedCommand {
  readonly kind: 'command'
  readonly isServer: boolean
  readonly isPaged: boolean
  readonly declareArgs: ArgsDeclarer
  prepare(
    flags: Readonly<Record<string, unknown>>,
    args: readonly string[],
    line: CommandLine,
  ): (ctx: CommandContext) => Promise<void>
}

/** A word with further words below it: `member list`. Its options are valid below it too. */
export interface DefinedGroup {
  readonly kind: 'group'
  readonly declareArgs: ArgsDeclarer
  readonly commands: Readonly<Record<string, Subcommand>>
}

export type CommandNode = DefinedCommand | DefinedGroup

export interface Subcommand {
  readonly summary: string
  /** etcdctl has no such word in this group. */
  readonly isTsctlOnly?: boolean
  readonly command: DefinedCommand
}

export function defineCommand<Flags, Options>(spec: CommandSpec<Flags, Options>): DefinedCommand {
  return {
    kind: 'command',
    isServer: spec.isServer === true,
    isPaged: spec.isPaged === true,
    declareArgs: toArgsDeclarer(spec.declareArgs),
    prepare(flags, args, line) {
      // The parser fills exactly the options that words() declares, each by its declared type.
      const options = spec.options(flags as Flags, args, line)
      return (ctx) => spec.run(ctx, options)
    },
  }
}

const toArgsDeclarer =
  (declare?: (command: ArgsDeclaration) => ArgsDeclaration): ArgsDeclarer =>
  (command) => {
    declare?.(command)
    return command
  }

/** A command that is a word of a group. */
export const subcommand = <Flags, Options>(
  summary: string,
  spec: CommandSpec<Flags, Options>,
): Subcommand => ({ summary, command: defineCommand(spec) })

/** `words` adds the options that all words below share; most groups have none. */
export function defineGroup(
  commands: Readonly<Record<string, Subcommand>>,
  declareArgs?: (command: ArgsDeclaration) => ArgsDeclaration,
): DefinedGroup {
  return { kind: 'group', declareArgs: toArgsDeclarer(declareArgs), commands }
}

/** A lease ID: signed 64 bits in hexadecimal. `what` opens the message, as commands differ. */
export function parseLeaseId(text: string, errorPrefix = 'bad lease ID arg'): bigint {
  const parseError = hexParseError(text, 'signed')
  if (parseError === undefined) return parseHex(text)
  throw new UsageError(`${errorPrefix} (${parseError}), expecting ID in Hex`)
}

/** What Go's strconv says about a hexadecimal number; undefined when it is one. */
export function hexParseError(text: string, sign: 'signed' | 'unsigned'): string | undefined {
  const isSigned = sign === 'signed'
  const prefix = `strconv.${isSigned ? 'ParseInt' : 'ParseUint'}: parsing ${goQuote(text)}`
  if (!(isSigned ? /^[+-]?[0-9a-f]+$/i : /^[0-9a-f]+$/i).test(text))
    return `${prefix}: invalid syntax`
  const value = parseHex(text)
  const fits = isSigned ? value === BigInt.asIntN(64, value) : value === BigInt.asUintN(64, value)
  return fits ? undefined : `${prefix}: value out of range`
}

/** The value of a text that hexProblem() accepts. */
export function parseHex(text: string): bigint {
  const magnitude = BigInt(`0x${text.replace(/^[+-]/, '')}`)
  return text.startsWith('-') ? -magnitude : magnitude
}
