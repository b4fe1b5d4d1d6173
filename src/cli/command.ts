// This module defines what a command is. A command declares its arguments and flags, validates them
// in a pure `options()`, and does its work in `run()`. `command-line/` calls the first two, and
// `runtime/` supplies the context of the last.

import { goQuote } from './command-line/arguments/argument.js'
import {
  type ArgsDeclaration,
  type ArgsDeclarer,
  toArgsDeclarer,
} from './command-line/arguments/declaration.js'
import { describeIdForm } from './command-line/arguments/id-form.js'
import type { ParsedArgs } from './command-line/arguments/parse.js'
import type { Environment, ProgramName } from './command-line/arguments/program.js'
import {
  allCountFlags,
  declareCountBy,
  declareCountFlags,
  declareWhereFlags,
} from './command-line/flags/check-flags.js'
import type { DeclaredRows } from './command-line/flags/row-flags.js'
import { declareSortFlags } from './command-line/flags/sort-flags.js'
import type { SupportedFormats } from './command-line/flags/supported-formats.js'
import { etcdctl, type Origin } from './command-line/origin.js'
import { UsageError } from './errors.js'
import { findFormat, type OutputFormat } from './output/format-traits.js'
import {
  type CountFlag,
  hasCheckFlag,
  type OutputFlags,
  type OutputPlan,
  type SortDeclaration,
} from './output/plan.js'
import type { CommandContext } from './runtime/command-context.js'

export { argToBytes, bytesToArg, goQuote } from './command-line/arguments/argument.js'
export type { Environment } from './command-line/arguments/program.js'
export { etcdctl, etcdutl } from './command-line/origin.js'
export { CommandError, CommandExit, UsageError } from './errors.js'
export type { CommandContext, ConnectOverrides, SecondCluster } from './runtime/command-context.js'
export type { HostDeps } from './runtime/streams/io.js'

/**
 * The parts of the command line that `CommandSpec.options()` may use besides its flags and
 * positional arguments.
 */
export interface CommandLine extends ParsedArgs {
  /** All arguments after the program name, as typed. */
  readonly argv: readonly string[]
  readonly env: Environment
  readonly program: ProgramName
  /** See `CommandContext.isDropIn`. */
  readonly isDropIn: boolean
  /** Returns how the output is printed. It throws if a variable or the context is invalid. */
  plan(): OutputPlan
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
  /** The program that has this command too. Omit it for a command that only tsctl has. */
  readonly origin?: Origin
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
  /** Whether its exit code is a result without --exit-code, so a closed pipe must keep it. */
  readonly isCheck?: boolean | ((options: Options) => boolean)
  /** Whether it takes more arguments than it declares, so that none of them is extra. */
  readonly hasHiddenArgs?: boolean
  /** What to write in place of an extra argument, such as `pass a URL with --peer-urls`. */
  readonly extraArgAdvice?: string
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

type Facts = 'origin' | 'isServer' | 'isPaged' | 'hasHiddenArgs' | 'extraArgAdvice' | 'effect'

/** A command with its type parameters erased. */
export interface DefinedCommand
  extends Omit<OutputFlags, 'explicitFlags' | 'values'>,
    Pick<CommandSpec<unknown, unknown>, Facts> {
  readonly kind: 'command'
  readonly declareArgs: ArgsDeclarer
  loadRows(flags: Readonly<Record<string, unknown>>): Promise<DeclaredRows | undefined>
  /** Validates the flags and the arguments. */
  prepare(flags: Readonly<Record<string, unknown>>, line: CommandLine): PreparedCommand
}

/** A command with its options, and with those parts of `CommandSpec` that depend on them. */
export interface PreparedCommand {
  readonly isLongRunning: boolean
  readonly startsChildren: boolean
  readonly endsWithReader: boolean
  readonly printsData: boolean
  readonly isCheck: boolean
  readonly formats: SupportedFormats
  readonly doFormatsDependOnFlags: boolean
  run(ctx: CommandContext): Promise<void>
}

/**
 * A command that has subcommands, such as `member` in `member list`. The subcommands inherit its
 * flags.
 */
export interface DefinedGroup {
  readonly kind: 'group'
  /** etcdctl has a group if it has one of its commands. */
  readonly origin: Origin | undefined
  readonly declareArgs: ArgsDeclarer
  readonly commands: Readonly<Record<string, Subcommand>>
}

export type CommandNode = DefinedCommand | DefinedGroup

export interface Subcommand {
  readonly summary: string
  readonly command: DefinedCommand
}

/** Turns a `CommandSpec` into a command that can be put in the registry. */
export function defineCommand<Flags, Options>(spec: CommandSpec<Flags, Options>): DefinedCommand {
  const countFlags = spec.rows ? (spec.countFlags ?? allCountFlags) : []
  const sorting = spec.rows && spec.sorting !== 'none' ? (spec.sorting ?? {}) : undefined
  return {
    ...spec,
    kind: 'command',
    countFlags,
    sorting,
    filtersRows: spec.rows !== undefined,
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
    prepare(flags, line) {
      const options = spec.options(flags as Flags, line.positionals, line)
      const { formats = 'etcdctl' } = spec
      const has = (need: typeof spec.isLongRunning = false): boolean =>
        typeof need === 'function' ? need(options) : need
      return {
        run: (ctx) => spec.run(ctx, options),
        formats: typeof formats === 'function' ? formats(options) : formats,
        doFormatsDependOnFlags: typeof formats === 'function',
        isLongRunning: has(spec.isLongRunning),
        startsChildren: has(spec.startsChildren),
        endsWithReader: has(spec.endsWithReader),
        printsData: has(spec.printsData),
        isCheck: has(spec.isCheck) || hasCheckFlag(line.values),
      }
    },
  }
}

/** Defines a subcommand for `defineGroup`, in place or from a command that is defined elsewhere. */
export function subcommand<Flags, Options>(
  summary: string,
  definition: (CommandSpec<Flags, Options> & { kind?: undefined }) | DefinedCommand,
): Subcommand {
  return { summary, command: definition.kind ? definition : defineCommand(definition) }
}

/**
 * Defines a command group. `declareArgs` declares flags that all subcommands share; most groups
 * have none.
 */
export function defineGroup(
  commands: Readonly<Record<string, Subcommand>>,
  declareArgs?: (command: ArgsDeclaration) => ArgsDeclaration,
): DefinedGroup {
  const origins = Object.values(commands).flatMap(({ command }) => command.origin ?? [])
  const origin = origins.length > 0 ? etcdctl(...origins.flatMap((it) => it.flags)) : undefined
  return { kind: 'group', origin, declareArgs: toArgsDeclarer(declareArgs), commands }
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
