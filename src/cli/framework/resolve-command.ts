// find.ts: which command a line means. The words of commands are the first positionals; flags may
// stand between them, so the search must know which flags take the word behind them. A word may
// be shortened as long as it stays the beginning of one name only.
import type { CommandNode, DefinedCommand, DefinedGroup } from './command.js'
import { parseBool } from './flag-values.js'
import { globalFlags } from './global-flags.js'
import { collectFlags, type DeclaredFlag, type Flag } from './parse.js'
import { declareProgramFlags, type ProgramName } from './program.js'

export interface ResolvedCommand {
  /** The name that the tool was started under. */
  readonly program: ProgramName
  /** Full names, outermost first; empty for the tool itself. */
  readonly path: readonly string[]
  readonly summary: string
  /** Undefined for the tool itself. */
  readonly node: CommandNode | undefined
  /** That the command is in. */
  readonly group: DefinedGroup | undefined
  /** Flags that the command declares, and those that the group or else the tool does. */
  readonly declaredFlags: readonly DeclaredFlag[]
  /** Every flag that may stand on the line. */
  readonly flags: readonly Flag[]
  /** The line without the words of the path. */
  readonly remainingArgs: readonly string[]
}

/** The tool under one of its names, with its words. */
export interface Program {
  readonly name: ProgramName
  readonly table: readonly CommandEntry[]
}

/** A word names no command of the tool, or of a group. */
export class UnknownCommandError extends Error {
  override readonly name = 'UnknownCommandError'
  readonly exitCode = 1
  readonly commandName: string
  /** Undefined: the word is the first. */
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

/** Of every command, so that nobody has to know which have a pager. */
const noPagerFlag: Flag = { ...helpFlag, name: 'no-pager', short: undefined, key: 'noPager' }

/** Of the tool itself: `tsctl --version`. */
const versionFlag: Flag = { ...helpFlag, name: 'version', short: 'v', key: 'version' }

export async function resolveCommand(
  args: readonly string[],
  table: readonly CommandEntry[],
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
    const root = { path: [], summary: '', node: undefined, group: undefined }
    const flags = [...rootFlags, versionFlag]
    return { ...root, program, declaredFlags: programFlags, flags, remainingArgs: args }
  }
  const entry = findByName(commandName, table)
  if (entry === undefined) throw new UnknownCommandError(commandName)
  const node = await entry.load()
  const ownFlags = collectFlags(node.declareArgs)
  const isServer = node.kind === 'command' && node.isServer
  const resolved: ResolvedCommand = {
    program,
    path: [entry.name],
    summary: entry.summary,
    node,
    group: undefined,
    declaredFlags: [...programFlags, ...ownFlags],
    // Global flags are about a client: a server that took --discovery-srv would not know of it.
    flags: [...(isServer ? [helpFlag] : rootFlags), ...ownFlags],
    remainingArgs: args.toSpliced(index, 1),
  }
  return node.kind === 'group' ? resolveSubcommand(resolved, node) : resolved
}

/** The command of a group that comes next on the line; the group itself when none does. */
function resolveSubcommand(group: ResolvedCommand, node: DefinedGroup): ResolvedCommand {
  const index = findCommandIndex(group.remainingArgs, group.flags)
  const commandName = index === undefined ? undefined : group.remainingArgs[index]
  if (index === undefined || commandName === undefined) return group
  const entries = Object.entries(node.commands).map(([name, entry]) => ({ name, ...entry }))
  const entry = findByName(commandName, entries)
  if (entry === undefined) return group
  const command: DefinedCommand = entry.command
  const ownFlags = collectFlags(command.declareArgs)
  return {
    program: group.program,
    path: [...group.path, entry.name],
    summary: entry.summary,
    node: command,
    group: node,
    declaredFlags: [...collectFlags(node.declareArgs), ...ownFlags],
    flags: [...group.flags, ...ownFlags],
    remainingArgs: group.remainingArgs.toSpliced(index, 1),
  }
}

/**
 * Where the first positional stands. A flag that is not known here may belong to the command and
 * have a value, so, as in etcdctl, the word behind it is passed over, unless it is the last.
 */
function findCommandIndex(args: readonly string[], flags: readonly Flag[]): number | undefined {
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

/** By its name, else by the beginning of it. What is only ours must be written out: */
function findByName<T extends { name: string; isTsctlOnly?: boolean }>(
  commandName: string,
  entries: readonly T[],
): T | undefined {
  const exact = entries.find(({ name }) => name === commandName)
  if (exact !== undefined) return exact
  // otherwise it would take away a short form that works with etcdctl.
  const prefixMatches = entries.filter(
    ({ name, isTsctlOnly }) => !isTsctlOnly && name.startsWith(commandName),
  )
  return prefixMatches.length === 1 ? prefixMatches[0] : undefined
}

/** Headings of help, in its order. */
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

export interface CommandEntry {
  readonly name: string
  readonly summary: string
  readonly group: (typeof helpSections)[number]
  /** etcdctl has no such word. */
  readonly isTsctlOnly?: boolean
  load(): Promise<CommandNode>
}
