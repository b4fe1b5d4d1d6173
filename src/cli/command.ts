// This module defines what a command is. A command declares its arguments and flags, validates them
// in a pure `options()`, and does its work in `run()`. `run()` reaches connections, streams and the
// clock only through a `CommandContext`, so tests can supply their own.

import type { ConnectDeps, Connection, ConnectOptions } from '../connection/connect.js'
import type { Bucket } from '../data/s3/bucket.js'
import type { ClusterName } from '../platform/operating-error.js'
import { goQuote } from './command-line/arguments/argument.js'
import {
  type ArgsDeclaration,
  type ArgsDeclarer,
  toArgsDeclarer,
} from './command-line/arguments/declaration.js'
import { describeIdForm } from './command-line/arguments/id-form.js'
import type { TypedFlag } from './command-line/arguments/parse.js'
import type { Environment, ProgramName } from './command-line/arguments/program.js'
import {
  allCountFlags,
  declareCountBy,
  declareCountFlags,
  declareWhereFlags,
} from './command-line/flags/check-flags.js'
import type { GlobalOptions, Settings } from './command-line/flags/global-flags.js'
import type { DeclaredRows } from './command-line/flags/row-flags.js'
import { declareSortFlags } from './command-line/flags/sort-flags.js'
import type { SupportedFormats } from './command-line/flags/supported-formats.js'
import { UsageError } from './errors.js'
import type { Audience } from './output/audience.js'
import { findFormat, type OutputFormat } from './output/format-traits.js'
import type { Notice } from './output/notice.js'
import type { CountFlag, OutputFlags, SortDeclaration } from './output/plan.js'
import type { HostDeps } from './runtime/streams/io.js'
import type { CommandOutput } from './runtime/streams/printer.js'
import type { CommandInput } from './runtime/streams/standard-input.js'

export { argToBytes, bytesToArg, goQuote } from './command-line/arguments/argument.js'
export type { Environment } from './command-line/arguments/program.js'
export { CommandError, CommandExit, UsageError } from './errors.js'
export type { HostDeps } from './runtime/streams/io.js'

export type ConnectOverrides = Partial<ConnectOptions> & Pick<ConnectDeps, 'logsInLazily'>

/** Everything that a running command may use: connections, output, input, signals and settings. */
export interface CommandContext extends HostDeps {
  /**
   * Returns the shared connection that the global flags describe, opening it on first use. With
   * `overrides`, opens a separate connection. All connections are closed when the command ends.
   */
  connect(overrides?: ConnectOverrides): Promise<Connection>
  /**
   * Returns a shared connection to another cluster, which may have its own credentials. With
   * `overrides`, opens a separate connection.
   */
  connectTo(cluster: SecondCluster, overrides?: ConnectOverrides): Promise<Connection>
  /**
   * If the shared connection has failed to open, lets the next call try again, and read the
   * password again if it was rejected. Until then the failure is kept, so advice costs no login.
   */
  forgetFailedLogin(cluster?: SecondCluster): void
  /**
   * Returns the longest round trip that a connection to `cluster`, by default the command's own,
   * has measured. It is undefined until a server has responded.
   */
  roundTripMs(cluster?: SecondCluster): number | undefined
  /** Returns the settings that a command would have if `cluster` were its own. */
  settingsOf(cluster: SecondCluster): Promise<CommandContext['settings']>
  /** Returns the endpoints of `cluster`, or by default of --endpoints or --discovery-srv. */
  endpoints(cluster?: SecondCluster): Promise<readonly string[]>
  /**
   * Opens an S3 bucket without sending a request. The server's URL is the first of these that is
   * set: (1) the --s3-endpoint flag, (2) the `endpoint` argument, (3) ETCDCTL_S3_ENDPOINT or the
   * user's context (a saved cluster configuration), (4) the AWS environment variables.
   */
  openBucket(name: string, endpoint?: string): Promise<Bucket>
  /** Returns whether the user has a context (a saved cluster configuration) with this name. */
  hasContext(name: string): Promise<boolean>
  /**
   * Starts the --command-timeout timer and returns a function that gives call options with the
   * remaining time. Call it before `connect()` to include connecting and authenticating in the
   * timeout, or after it to cover only the RPCs.
   */
  startCommandTimeout(): () => { deadlineMs: number }
  /** Returns the call options that give one RPC all of --command-timeout. */
  commandTimeout(): { deadlineMs: number }
  /** Standard output: its format, and the ways to print to it. */
  readonly out: CommandOutput
  /** Says which hints and other messages for people this run prints. */
  readonly audience: Audience
  /** Standard input: its data, and the prompts. */
  readonly input: CommandInput
  /**
   * Writes text to standard error without a label: etcdctl's own texts, logs, reports and the parts
   * of a prompt. The caller supplies the newline.
   */
  writeStderr(text: string): void
  /** Prints a caution or an outage. See `Notice` for the rules of `text` and `command`. */
  warning(text: string, command?: string): void
  /** Prints progress or a next step. See `Notice` for the rules of `text` and `command`. */
  hint(text: string, command?: string): void
  /**
   * Prints a likely mistake: a notice which says that the result is probably not what the user
   * meant. Under --strict it then throws, so call it before writing or starting a child wherever
   * that is possible. A line that is certainly wrong gets a `UsageError` instead.
   */
  mistake(text: string, options?: Partial<Pick<Notice, 'kind' | 'command'>>): void
  /** Whether --strict is on, so that `mistake()` throws. */
  readonly isStrict: boolean
  /**
   * Whether the line must behave as in etcdctl, even if that gives a wrong result: the program has
   * that name, etcdctl accepts the line, and --strict is off.
   */
  readonly isDropIn: boolean
  /**
   * Whether a user was named, but the command connected without logging in because the password was
   * empty. etcdctl does the same, and it works while authentication is off.
   */
  isPasswordMissing(cluster?: SecondCluster): boolean
  /**
   * Whether standard input, output and error are all terminals, so that the user can be prompted.
   */
  readonly isInteractive: boolean
  /** Whether standard output and standard error go to the same destination. */
  readonly isOneOutput: boolean
  /** A hook that a command with a log sets. It takes the warnings of connections and buckets. */
  logWarning?: (text: string) => void
  /** The standard error stream, for progress displays. Check `isTTY` before drawing on it. */
  readonly stderr: NodeJS.WritableStream & {
    readonly isTTY?: boolean
    readonly columns?: number
    readonly rows?: number
  }
  /**
   * A signal that is aborted when the reader of standard output closes the pipe. After a call to
   * `catchInterrupts()`, the first SIGINT or SIGTERM aborts it too. Without that call, SIGINT and
   * SIGTERM terminate the process immediately.
   */
  readonly signal: AbortSignal
  /** Makes the first SIGINT or SIGTERM abort `signal` instead of terminating the process. */
  catchInterrupts(): void
  /** The effective values of the global flags. */
  readonly globals: GlobalOptions
  /** The value and origin of each global flag. */
  readonly settings: Settings
  /** The name under which the CLI was invoked. */
  readonly program: ProgramName
}

/** The description of --decode, which is shared by the commands that have that flag. */
export const decodeFlagHelp =
  'print Kubernetes objects as YAML, indent JSON, and hex-dump binary values'

/**
 * The parts of the command line that `CommandSpec.options()` may use besides its flags and
 * positional arguments.
 */
export interface CommandLine {
  /** All arguments after the program name, as typed. */
  readonly argv: readonly string[]
  /** The number of positional arguments before the first `--`, or undefined if there is no `--`. */
  readonly positionalsBeforeSeparator: number | undefined
  /**
   * The long names (such as `prev-kv`) of the flags that were set explicitly, including global
   * flags.
   */
  readonly explicitFlags: ReadonlySet<string>
  /** The values of the flags that were set explicitly, by `Flag.key`. */
  readonly values: Readonly<Record<string, unknown>>
  /** Each occurrence of a flag, for flags whose order matters. */
  readonly typedFlags: readonly TypedFlag[]
  readonly env: Environment
  /** The name under which the CLI was invoked. */
  readonly program: ProgramName
  /** See `CommandContext.isDropIn`. */
  readonly isDropIn: boolean
}

/**
 * Returns the format of --write-out if it is on the command line. ETCDCTL_WRITE_OUT and contexts do
 * not count, because they may be meant for other commands.
 */
export const explicitFormat = ({
  values,
}: Pick<CommandLine, 'values'>): OutputFormat | undefined =>
  typeof values.writeOut === 'string' ? findFormat(values.writeOut) : undefined

/**
 * The definition of a command, as passed to `defineCommand`. `Flags` holds the values of the
 * declared flags by camel-case name, and `Options` is the input of `run()`.
 */
export interface CommandSpec<Flags, Options> {
  /**
   * Whether to parse flags as the etcd server does (see `parseServerArgs`), without the global
   * flags.
   */
  readonly isServer?: boolean
  /** Whether the output may be long and should go through a pager on a terminal. */
  readonly isPaged?: boolean
  /**
   * Whether the command must keep working while the reader of its output stalls, because it holds a
   * lease, serves clients or follows a cluster. Other commands use streams with more throughput.
   */
  readonly isLongRunning?: boolean | ((options: Options) => boolean)
  /** Whether it may call `startChild` although `endsWithChildCommand` is false. */
  readonly startsChildren?: boolean | ((options: Options) => boolean)
  /** Whether `ctx.out.observeReader()` reports that its pipe has no reader, without a write. */
  readonly endsWithReader?: boolean | ((options: Options) => boolean)
  /** Whether its output is for a program in any format, as a file, a log or a health check is. */
  readonly printsData?: boolean | ((options: Options) => boolean)
  /** Whether it takes more arguments than it declares, so that none of them is extra. */
  readonly hasHiddenArgs?: boolean
  /** What it does with its key or name, which selects the checks of `line-checks.ts`. */
  readonly effect?: KeyEffect
  /** Declares the positional arguments and flags. Omit it if the command has neither. */
  declareArgs?(command: ArgsDeclaration): ArgsDeclaration<Flags>
  /**
   * Validates the flags and arguments and converts them to the input of `run()`. It must not do
   * I/O.
   */
  options(flags: Flags, args: readonly string[], line: CommandLine): Options
  /**
   * The formats that the command prints, which may depend on its options. Any other format on the
   * command line is refused before `run()`. Only etcdctl's commands may omit this.
   */
  readonly formats?: SupportedFormats | ((options: Options) => SupportedFormats)
  /** The rows of a command that only reads. It then has the flag --where. */
  readonly rows?: RowsDeclaration<Flags>
  /**
   * The flags that count the `rows`, by default all. A command leaves one out if its rows never
   * end, or if it declares the flag itself.
   */
  readonly countFlags?: readonly CountFlag[]
  /**
   * The `rows` get --sort-by, --order and --limit. `'none'` is for a command that has only one row,
   * or whose rows never end.
   */
  readonly sorting?: SortDeclaration | 'none'
  /** The `rows` get --count-by, which needs `printRows()`. It conflicts with these own flags. */
  readonly countBy?: { readonly conflicts: string[] }
  /** The rows in which a command that changes data prints its outcome or its preview. */
  readonly outcome?: RowsDeclaration<Flags>
  run(ctx: CommandContext, options: Options): Promise<void>
}

type KeyEffect = 'store' | 'delete' | 'grant' | 'revoke' | 'acquire'

/** A function may load the columns lazily, and returns undefined if these flags print no rows. */
type RowsDeclaration<Flags> =
  | DeclaredRows
  | ((flags: Flags) => DeclaredRows | undefined | Promise<DeclaredRows | undefined>)

/**
 * A command with its type parameters erased. `prepare()` validates the arguments and returns the
 * function that runs the command.
 */
export interface DefinedCommand extends Omit<OutputFlags, 'explicitFlags' | 'values'> {
  readonly kind: 'command'
  readonly isServer: boolean
  readonly isPaged: boolean
  readonly hasHiddenArgs: boolean
  readonly effect?: KeyEffect | undefined
  readonly declareArgs: ArgsDeclarer
  loadRows(flags: Readonly<Record<string, unknown>>): Promise<DeclaredRows | undefined>
  prepare(
    flags: Readonly<Record<string, unknown>>,
    args: readonly string[],
    line: CommandLine,
  ): {
    isLongRunning: boolean
    startsChildren: boolean
    endsWithReader: boolean
    printsData: boolean
    run(ctx: CommandContext): Promise<void>
  }
}

/**
 * A command that has subcommands, such as `member` in `member list`. The subcommands inherit its
 * flags.
 */
export interface DefinedGroup {
  readonly kind: 'group'
  readonly declareArgs: ArgsDeclarer
  readonly commands: Readonly<Record<string, Subcommand>>
}

export type CommandNode = DefinedCommand | DefinedGroup

export interface Subcommand {
  readonly summary: string
  /** Whether only tsctl has this subcommand, and etcdctl does not. */
  readonly isTsctlOnly?: boolean | undefined
  /** Whether etcdctl 3.7 lacks this subcommand because it belongs to etcdutl. */
  readonly isFromEtcdutl?: boolean
  readonly command: DefinedCommand
}

/** Turns a `CommandSpec` into a command that can be put in the registry. */
export function defineCommand<Flags, Options>(spec: CommandSpec<Flags, Options>): DefinedCommand {
  const countFlags = spec.rows ? (spec.countFlags ?? allCountFlags) : []
  const sorting = spec.rows && spec.sorting !== 'none' ? (spec.sorting ?? {}) : undefined
  return {
    kind: 'command',
    countFlags,
    sorting,
    filtersRows: spec.rows !== undefined,
    isServer: spec.isServer === true,
    isPaged: spec.isPaged === true,
    hasHiddenArgs: spec.hasHiddenArgs === true,
    effect: spec.effect,
    declareArgs: toArgsDeclarer((command) => {
      spec.declareArgs?.(command)
      if (spec.rows !== undefined) declareWhereFlags(command)
      if (sorting !== undefined) declareSortFlags(command, sorting)
      declareCountFlags(command, { names: countFlags, hasLimit: sorting !== undefined })
      if (spec.countBy) declareCountBy(command, spec.countBy.conflicts)
    }),
    // The casts are safe: the parser sets exactly the flags that `declareArgs()` declares, with
    // their declared types.
    async loadRows(flags) {
      const rows = spec.rows ?? spec.outcome
      return typeof rows === 'function' ? rows(flags as Flags) : rows
    },
    prepare(flags, args, line) {
      const options = spec.options(flags as Flags, args, line)
      const run = async (ctx: CommandContext): Promise<void> => {
        const { formats } = spec
        const format = explicitFormat(line)
        if (formats !== undefined && format !== undefined) {
          const { requireFormat } = await import('./command-line/flags/supported-formats.js')
          const dependsOnFlags = typeof formats === 'function'
          requireFormat(format, dependsOnFlags ? formats(options) : formats, { dependsOnFlags })
        }
        return spec.run(ctx, options)
      }
      const has = (need: typeof spec.isLongRunning = false): boolean =>
        typeof need === 'function' ? need(options) : need
      return {
        run,
        isLongRunning: has(spec.isLongRunning),
        startsChildren: has(spec.startsChildren),
        endsWithReader: has(spec.endsWithReader),
        printsData: has(spec.printsData),
      }
    },
  }
}

/** Defines a subcommand for `defineGroup`, in place or from a command that is defined elsewhere. */
export function subcommand<Flags, Options>(
  summary: string,
  definition: SubcommandSpec<Flags, Options> | DefinedCommand,
): Subcommand {
  if (definition.kind === 'command') return { summary, command: definition }
  return { summary, isTsctlOnly: definition.isTsctlOnly, command: defineCommand(definition) }
}

interface SubcommandSpec<Flags, Options>
  extends CommandSpec<Flags, Options>,
    Pick<Subcommand, 'isTsctlOnly'> {
  readonly kind?: undefined
}

/**
 * Defines a command group. `declareArgs` declares flags that all subcommands share; most groups
 * have none.
 */
export function defineGroup(
  commands: Readonly<Record<string, Subcommand>>,
  declareArgs?: (command: ArgsDeclaration) => ArgsDeclaration,
): DefinedGroup {
  return { kind: 'group', declareArgs: toArgsDeclarer(declareArgs), commands }
}

/** Returns the `options` function of a command that has no options, and refuses arguments. */
export const refuseArgs =
  (usageMessage: string) =>
  (_flags: unknown, args: readonly string[]): undefined => {
    if (args.length > 0) throw new UsageError(usageMessage)
  }

/**
 * Parses a lease ID, a signed 64-bit hexadecimal number. `errorPrefix` starts the error message,
 * which differs between etcdctl's commands.
 */
export function parseLeaseId(
  text: string,
  errorPrefix = 'bad lease ID arg',
  hint?: string,
): bigint {
  const parseError = describeHexParseError(text, 'signed')
  if (parseError === undefined) return parseHex(text)
  const message = `${errorPrefix} (${parseError}), expecting ID in Hex`
  throw new UsageError(message, 'invalidArguments', hint ?? describeIdForm(text, 'lease'))
}

/**
 * Returns the error text of Go's strconv for an invalid 64-bit hexadecimal number, or undefined if
 * `text` is valid.
 */
export function describeHexParseError(
  text: string,
  sign: 'signed' | 'unsigned',
): string | undefined {
  const isSigned = sign === 'signed'
  const prefix = `strconv.${isSigned ? 'ParseInt' : 'ParseUint'}: parsing ${goQuote(text)}`
  if (!(isSigned ? /^[+-]?[0-9a-f]+$/i : /^[0-9a-f]+$/i).test(text))
    return `${prefix}: invalid syntax`
  const value = parseHex(text)
  const fits = isSigned ? value === BigInt.asIntN(64, value) : value === BigInt.asUintN(64, value)
  return fits ? undefined : `${prefix}: value out of range`
}

/** Parses a hexadecimal number that `describeHexParseError` has found to be valid. */
export function parseHex(text: string): bigint {
  const magnitude = BigInt(`0x${text.replace(/^[+-]/, '')}`)
  return text.startsWith('-') ? -magnitude : magnitude
}

/** A cluster besides the command's own. That of `make-mirror` has flags for its `access`. */
export type SecondCluster =
  | ClusterName
  | { readonly endpoints: readonly string[]; readonly access: Pick<ConnectOptions, 'tls' | 'user'> }
