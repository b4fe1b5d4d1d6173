// find.ts: which command a line means. The words of commands are the first positionals; flags may
// stand between them, so the search must know which flags take the word behind them. A word may
// be shortened as long as it stays the beginning of one name only.
import type { Defined, DefinedCommand, DefinedGroup } from './context.js'
import { globalFlags } from './global-flags.js'
import { type DeclaredFlag, declaredFlags, type Flag } from './parse.js'
import { type ProgramName, toolWords } from './program.js'
import { boolean } from './values.js'

export interface Found {
  /** The name that the tool was started under. */
  readonly tool: ProgramName
  /** Full names, outermost first; empty for the tool itself. */
  readonly path: readonly string[]
  readonly summary: string
  /** Undefined for the tool itself. */
  readonly defined: Defined | undefined
  /** That the command is in. */
  readonly group: DefinedGroup | undefined
  /** Flags that the command declares, and those that the group or else the tool does. */
  readonly declared: readonly DeclaredFlag[]
  /** Every flag that may stand on the line. */
  readonly flags: readonly Flag[]
  /** The line without the words of the path. */
  readonly rest: readonly string[]
}

/** The tool under one of its names, with its words. */
export interface Tool {
  readonly name: ProgramName
  readonly table: readonly Entry[]
}

/** A word names no command of the tool, or of a group. */
export class UnknownCommandError extends Error {
  override readonly name = 'UnknownCommandError'
  readonly exitCode = 1
  readonly typed: string
  /** Undefined: the word is the first. */
  readonly group: Pick<Found, 'path' | 'defined'> | undefined

  constructor(typed: string, group?: Pick<Found, 'path' | 'defined'>) {
    super(`unknown command ${JSON.stringify(typed)}`)
    this.typed = typed
    this.group = group
  }
}

const helpFlag: Flag = {
  name: 'help',
  short: 'h',
  key: 'help',
  isBoolean: true,
  read: boolean,
}

/** Of every command, so that nobody has to know which have a pager. */
const noPagerFlag: Flag = { ...helpFlag, name: 'no-pager', short: undefined, key: 'noPager' }

/** Of the tool itself: `tsctl --version`. */
const versionFlag: Flag = { ...helpFlag, name: 'version', short: 'v', key: 'version' }

export async function find(
  words: readonly string[],
  table: readonly Entry[],
  tool: ProgramName = 'tsctl',
): Promise<Found> {
  const ofTool = declaredFlags(toolWords(tool))
  const rootFlags = [
    ...globalFlags,
    helpFlag,
    ...(tool === 'tsctl' ? [noPagerFlag] : []),
    ...ofTool,
  ]
  const at = commandWord(words, [...rootFlags, versionFlag])
  const typed = at === undefined ? undefined : words[at]
  if (at === undefined || typed === undefined) {
    const nothing = { path: [], summary: '', defined: undefined, group: undefined }
    const flags = [...rootFlags, versionFlag]
    return { ...nothing, tool, declared: ofTool, flags, rest: words }
  }
  const entry = named(typed, table)
  if (entry === undefined) throw new UnknownCommandError(typed)
  const defined = await entry.load()
  const own = declaredFlags(defined.words)
  const isServer = defined.kind === 'command' && defined.isServer
  const found: Found = {
    tool,
    path: [entry.name],
    summary: entry.summary,
    defined,
    group: undefined,
    declared: [...ofTool, ...own],
    // Global flags are about a client: a server that took --discovery-srv would not know of it.
    flags: [...(isServer ? [helpFlag] : rootFlags), ...own],
    rest: words.toSpliced(at, 1),
  }
  return defined.kind === 'group' ? below(found, defined) : found
}

/** The command of a group that comes next on the line; the group itself when none does. */
function below(group: Found, defined: DefinedGroup): Found {
  const at = commandWord(group.rest, group.flags)
  const typed = at === undefined ? undefined : group.rest[at]
  if (at === undefined || typed === undefined) return group
  const entries = Object.entries(defined.commands).map(([name, entry]) => ({ name, ...entry }))
  const entry = named(typed, entries)
  if (entry === undefined) return group
  const command: DefinedCommand = entry.command
  const own = declaredFlags(command.words)
  return {
    tool: group.tool,
    path: [...group.path, entry.name],
    summary: entry.summary,
    defined: command,
    group: defined,
    declared: [...declaredFlags(defined.words), ...own],
    flags: [...group.flags, ...own],
    rest: group.rest.toSpliced(at, 1),
  }
}

/**
 * Where the first positional stands. A flag that is not known here may belong to the command and
 * have a value, so, as in etcdctl, the word behind it is passed over, unless it is the last.
 */
function commandWord(words: readonly string[], flags: readonly Flag[]): number | undefined {
  for (let at = 0; at < words.length; at++) {
    const word = words[at] ?? ''
    if (word === '--') return undefined
    if (!word.startsWith('-')) {
      if (word !== '') return at
      continue
    }
    const isLong = word.startsWith('--')
    if (word.includes('=') || !(isLong || word.length === 2)) continue
    const flag = flags.find((one) => (isLong ? `--${one.name}` : `-${one.short}`) === word)
    if (flag?.isBoolean === true) continue
    if (at + 2 >= words.length) return undefined
    at++
  }
  return undefined
}

/** By its name, else by the beginning of it. What is only ours must be written out: */
function named<T extends { name: string; isOurs?: boolean }>(
  typed: string,
  entries: readonly T[],
): T | undefined {
  const exact = entries.find(({ name }) => name === typed)
  if (exact !== undefined) return exact
  // otherwise it would take away a short form that works with etcdctl.
  const beginning = entries.filter(({ name, isOurs }) => !isOurs && name.startsWith(typed))
  return beginning.length === 1 ? beginning[0] : undefined
}

/** Headings of help, in its order. */
export const groups = [
  'Key-value commands',
  'Browsing commands',
  'Bulk commands',
  'Cluster maintenance commands',
  'Concurrency commands',
  'Authentication commands',
  'Utility commands',
  'Server commands',
] as const

export interface Entry {
  readonly name: string
  readonly summary: string
  readonly group: (typeof groups)[number]
  /** etcdctl has no such word. */
  readonly isOurs?: boolean
  load(): Promise<Defined>
}
