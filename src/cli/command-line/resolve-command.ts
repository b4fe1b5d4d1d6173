// This module determines which command a command line refers to. The command names are the first
// positional arguments. Flags may appear between them, so the search must know which flags take a
// value. The name of a command that etcdctl also has may be abbreviated to an unambiguous prefix.
import { type Argument, Command } from 'commander'
import { OperatingError } from '../../platform/operating-error.js'
import type { CommandNode, DefinedCommand, DefinedGroup } from '../command.js'
import {
  type ArgsDeclarer,
  type DeclaredFlag,
  kindOf,
  toDeclaredFlag,
} from './arguments/declaration.js'
import { parseBool } from './arguments/flag-values.js'
import type { Flag, ParsedArgs } from './arguments/parse.js'
import type { ProgramName } from './arguments/program.js'
import { globalFlags } from './flags/global-flags.js'
import { declareProgramFlags } from './flags/program-flags.js'

/** The command that a command line refers to, with its flags and remaining arguments. */
export interface ResolvedCommand {
  /** The name under which the CLI was invoked. */
  readonly program: ProgramName
  /**
   * The full command names, outermost first, such as `['member', 'list']`. It is empty for the root
   * command.
   */
  readonly path: readonly string[]
  readonly summary: string
  /** The command or group, or undefined for the root command. */
  readonly node: CommandNode | undefined
  /** The group that contains the command, if any. */
  readonly group: DefinedGroup | undefined
  /**
   * The flags that the command declares, plus those of its group or, without a group, of the
   * program.
   */
  readonly declaredFlags: readonly DeclaredFlag[]
  readonly declaredArgs: readonly Argument[]
  /** Every flag that is valid on this command line. */
  readonly flags: readonly Flag[]
  /** The arguments that remain after removing the command names. */
  readonly remainingArgs: readonly string[]
}

/** The CLI under one of its names, with the command registry for that name. */
export interface Program {
  readonly name: ProgramName
  readonly registry: readonly CommandEntry[]
}

/** An argument is not the name of a command, or of a subcommand of the group. */
export class UnknownCommandError extends OperatingError {
  readonly code = 'unknownCommand'
  readonly commandName: string
  /** The group that was searched, or undefined for a top-level command. */
  readonly group: Pick<ResolvedCommand, 'path' | 'node'> | undefined

  constructor(commandName: string, group?: Pick<ResolvedCommand, 'path' | 'node'>) {
    super(`unknown command ${JSON.stringify(commandName)}`)
    this.commandName = commandName
    this.group = group
  }
}

const helpFlag: Flag = {
  name: 'help',
  short: 'h',
  key: 'help',
  isBoolean: true,
  parse: parseBool,
}

/**
 * Under the name tsctl, every command except the server accepts --no-pager, so users need not know
 * which commands use a pager.
 */
const noPagerFlag: Flag = { ...helpFlag, name: 'no-pager', short: undefined, key: 'noPager' }

/** Only the root command accepts this flag: `tsctl --version`. */
const versionFlag: Flag = { ...helpFlag, name: 'version', short: 'v', key: 'version' }

/**
 * Finds and loads the command that `args` refer to.
 * @throws UnknownCommandError
 */
export async function resolveCommand(
  args: readonly string[],
  registry: readonly CommandEntry[],
  program: ProgramName = 'tsctl',
): Promise<ResolvedCommand> {
  const programFlags = collectFlags(declareProgramFlags(program))
  const rootFlags = [
    ...globalFlags,
    helpFlag,
    ...(program === 'tsctl' ? [noPagerFlag] : []),
    ...programFlags,
  ]
  const index = findCommandIndex(args, [...rootFlags, versionFlag])
  const commandName = index === undefined ? undefined : args[index]
  if (index === undefined || commandName === undefined) {
    const root = { path: [], summary: '', node: undefined, group: undefined, declaredArgs: [] }
    const flags = [...rootFlags, versionFlag]
    return { ...root, program, declaredFlags: programFlags, flags, remainingArgs: args }
  }
  const entry = await findByName(commandName, registry, program)
  if (entry === undefined) throw new UnknownCommandError(commandName)
  const node = await entry.load()
  const { declaredArgs, ownFlags } = readDeclaration(node.declareArgs)
  const isServer = node.kind === 'command' && node.isServer
  const resolved: ResolvedCommand = {
    program,
    path: [entry.name],
    summary: entry.summary,
    node,
    group: undefined,
    declaredArgs,
    declaredFlags: [...programFlags, ...ownFlags],
    // Server commands do not accept the global flags, which configure a client. Otherwise a server
    // would accept a flag such as --discovery-srv and silently ignore it.
    flags: [...(isServer ? [helpFlag] : rootFlags), ...ownFlags],
    remainingArgs: args.toSpliced(index, 1),
  }
  return node.kind === 'group' ? resolveSubcommand(resolved, node) : resolved
}

/**
 * Resolves the next argument as a subcommand of the group. Returns the group itself if there is no
 * such subcommand.
 */
async function resolveSubcommand(
  resolvedGroup: ResolvedCommand,
  node: DefinedGroup,
): Promise<ResolvedCommand> {
  const index = findCommandIndex(resolvedGroup.remainingArgs, resolvedGroup.flags)
  const commandName = index === undefined ? undefined : resolvedGroup.remainingArgs[index]
  if (index === undefined || commandName === undefined) return resolvedGroup
  const entries = Object.entries(node.commands).map(([name, entry]) => ({
    name,
    ...entry,
    load: async () => entry.command,
  }))
  const entry = await findByName(commandName, entries, resolvedGroup.program)
  if (entry === undefined) return resolvedGroup
  const command: DefinedCommand = entry.command
  const { declaredArgs, ownFlags } = readDeclaration(command.declareArgs)
  return {
    program: resolvedGroup.program,
    path: [...resolvedGroup.path, entry.name],
    summary: entry.summary,
    node: command,
    group: node,
    declaredArgs,
    declaredFlags: [...collectFlags(node.declareArgs), ...ownFlags],
    flags: [...resolvedGroup.flags, ...ownFlags],
    remainingArgs: resolvedGroup.remainingArgs.toSpliced(index, 1),
  }
}

/**
 * Returns the index of the first positional argument. An unknown flag may belong to the command and
 * take a value, so, as in etcdctl, the argument after it is skipped. Returns undefined if no
 * positional argument remains.
 */
export function findCommandIndex(
  args: readonly string[],
  flags: readonly Flag[],
): number | undefined {
  for (let index = 0; index < args.length; index++) {
    const arg = args[index] ?? ''
    if (arg === '--') return undefined
    if (!arg.startsWith('-')) {
      if (arg !== '') return index
      continue
    }
    const isLong = arg.startsWith('--')
    if (arg.includes('=') || !(isLong || arg.length === 2)) continue
    const flag = flags.find(
      (candidate) => (isLong ? `--${candidate.name}` : `-${candidate.short}`) === arg,
    )
    if (flag?.isBoolean === true) continue
    if (index + 2 >= args.length) return undefined
    index++
  }
  return undefined
}

/** Returns the declared flags in the form that `parseCommandLine` needs. */
export const collectFlags = (declareArgs: ArgsDeclarer): readonly DeclaredFlag[] =>
  readDeclaration(declareArgs).ownFlags

export function readDeclaration(declareArgs: ArgsDeclarer) {
  const { options, registeredArguments: declaredArgs } = declareArgs(new Command())
  return { declaredArgs, ownFlags: options.map(toDeclaredFlag) }
}

/** Returns whether the last positional argument belongs to a command for a child process. */
export function endsWithChildCommand(
  { declaredArgs, flags }: Pick<ResolvedCommand, 'declaredArgs' | 'flags'>,
  {
    values,
    positionals,
    positionalsBeforeSeparator,
  }: Omit<ParsedArgs, 'explicitFlags' | 'typedFlags'>,
): boolean {
  const index = declaredArgs.findIndex((argument) => kindOf(argument) === 'childCommand')
  const needsSeparator = declaredArgs[index]?.name().startsWith('--') ?? true
  if (positionalsBeforeSeparator === undefined) return !needsSeparator && positionals.length > index
  return index >= 0 || flags.some(({ key, parse }) => parse.kind === 'childCommand' && values[key])
}

/** Finds an entry by its exact name, or else by an unambiguous prefix. */
async function findByName<Entry extends Pick<CommandEntry, 'name' | 'load'>>(
  commandName: string,
  entries: readonly Entry[],
  program: ProgramName,
): Promise<Entry | undefined> {
  const exact = entries.find(({ name }) => name === commandName)
  if (exact !== undefined) return exact
  const candidates = entries.filter(({ name }) => name.startsWith(commandName))
  const origins = await Promise.all(candidates.map(async ({ load }) => (await load()).origin))
  // Commands that only tsctl has cannot be abbreviated, because they could make an abbreviation
  // that works with etcdctl ambiguous.
  const original = candidates.filter((_, index) => origins[index] !== undefined)
  // In etcdctl, `snapshot s` means `save`, because `status` has moved to etcdutl. Under the name
  // tsctl it stays ambiguous, so that it cannot overwrite a file that the user meant to inspect.
  const matches =
    program === 'etcdctl' && original.length > 1
      ? candidates.filter((_, index) => origins[index]?.program === 'etcdctl')
      : original
  return matches.length === 1 ? matches[0] : undefined
}

/** The headings under which help lists the commands, in display order. */
export const helpSections = [
  'Key-value commands',
  'Browsing commands',
  'Bulk commands',
  'Cluster maintenance commands',
  'Concurrency commands',
  'Authentication commands',
  'Utility commands',
  'Server commands',
] as const

/** An entry of the command registry. The command's module is loaded lazily. */
export interface CommandEntry {
  readonly name: string
  readonly summary: string
  readonly helpSection: (typeof helpSections)[number]
  load(): Promise<CommandNode>
}
