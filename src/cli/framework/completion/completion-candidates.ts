// This module computes the shell completion candidates for the last argument of a command line.
// Commands and flags come from the same declarations that the parser and help use, so completion
// never suggests one that does not exist.

import { Command } from 'commander'
import { ownValue } from '../../../platform/own-value.js'
import { formatNames } from '../../output/result.js'
import { defaultFlagValues, type Flag, parseCommandLine } from '../arguments/parse.js'
import {
  type CommandEntry,
  type ResolvedCommand,
  resolveCommand,
} from '../arguments/resolve-command.js'
import { globalFlags } from '../flags/global-flags.js'
import { declareProgramFlags } from '../flags/program-flags.js'
import { loadDeclaredColumns } from '../flags/row-flags.js'
import type { ProgramName } from '../process/program.js'

export interface Candidate {
  readonly value: string
  readonly description?: string
}

/**
 * A kind of candidate that must be looked up at run time. 'sources' means context names and files.
 */
export type CandidateLookup = 'contexts' | 'keys' | 'members' | 'sources'

export interface Completions {
  /**
   * The text to put before each candidate, such as `--write-out=` when completing an attached
   * value.
   */
  readonly flagPrefix: string
  /** The candidates, or the kind of candidate that the caller has to look up. */
  readonly candidates: readonly Candidate[] | CandidateLookup
  /** The command that the preceding arguments resolve to. */
  readonly resolved: ResolvedCommand
}

export const shellNames = ['bash', 'zsh', 'fish', 'powershell'] as const

/**
 * The possible values of each flag that takes one of a fixed set, by flag name. They apply to every
 * command that declares the flag, unless `flagChoicesByCommand` overrides them.
 */
export const flagChoices: Readonly<Record<string, readonly string[]>> = {
  'write-out': formatNames.toSorted(),
  'table-style': ['ascii', 'unicode'],
  color: ['auto', 'always', 'never'],
  consistency: ['l', 's'],
  order: ['ASCEND', 'DESCEND'],
  'sort-by': ['CREATE', 'KEY', 'MODIFY', 'VALUE', 'VERSION'],
  load: ['s', 'm', 'l', 'xl'],
  'initial-cluster-state': ['new', 'existing'],
  'auto-compaction-mode': ['periodic', 'revision'],
  'log-level': ['debug', 'info', 'warn', 'error'],
}

/**
 * Overrides of `flagChoices` for flags whose meaning depends on the command, by command and flag
 * name.
 */
export const flagChoicesByCommand: Readonly<
  Record<string, Readonly<Record<string, readonly string[]>>>
> = {
  export: { format: ['env', 'jsonl', 'yaml'] },
  find: { 'sort-by': ['revision', 'size', 'version'] },
  top: { 'sort-by': ['bytes', 'writes'] },
}

/**
 * Returns the candidates for the last of `args`, which is being typed and may be empty. `args` does
 * not include the program name.
 */
export async function findCompletions(
  args: readonly string[],
  table: readonly CommandEntry[],
  program: ProgramName,
): Promise<Completions> {
  const partial = args.at(-1) ?? ''
  const resolved = await resolveCommand(args.slice(0, -1), table, program)
  const { isAfterSeparator, pendingFlag, positionalCount } = scanArgs(resolved)
  const flagPrefix = pendingFlag === undefined ? (/^--[^=]+=/.exec(partial)?.[0] ?? '') : ''
  const flag = pendingFlag ?? findFlag(flagPrefix.slice(0, -1), resolved)
  if (isAfterSeparator) return { resolved, flagPrefix, candidates: [] }
  if (flag?.name === 'columns' || flag?.name === 'where') {
    const typed = partial.slice(flagPrefix.length)
    return { resolved, flagPrefix, candidates: await columnCandidates(flag, resolved, typed) }
  }
  if (flag !== undefined)
    return { resolved, flagPrefix, candidates: flagValueCandidates(flag.name, resolved) }
  const candidates = partial.startsWith('-')
    ? flagCandidates(resolved)
    : positionalCandidates(resolved, positionalCount, table)
  return { resolved, flagPrefix, candidates }
}

const findFlag = (arg: string, { flags }: ResolvedCommand): Flag | undefined =>
  flags.find(({ name, short }) => arg === `--${name}` || arg === `-${short}`)

interface ScanState {
  /** Whether `--` was seen, after which the arguments belong to another program. */
  readonly isAfterSeparator: boolean
  /** The flag whose value is the next argument, if any. */
  readonly pendingFlag: Flag | undefined
  readonly positionalCount: number
}

function scanArgs(resolved: ResolvedCommand): ScanState {
  let pendingFlag: Flag | undefined
  let positionalCount = 0
  for (const arg of resolved.remainingArgs) {
    if (pendingFlag !== undefined) {
      pendingFlag = undefined
      continue
    }
    if (arg === '--') return { isAfterSeparator: true, pendingFlag, positionalCount }
    const flag = findFlag(arg, resolved)
    if (flag?.isBoolean === false) pendingFlag = flag
    if (!arg.startsWith('-')) positionalCount++
  }
  return { isAfterSeparator: false, pendingFlag, positionalCount }
}

const toCandidates = (values: readonly string[] = []): Candidate[] =>
  values.map((value) => ({ value }))

function flagValueCandidates(
  flag: string,
  { path: [command = ''] }: ResolvedCommand,
): Completions['candidates'] {
  if (flag === 'context') return 'contexts'
  if (flag === 'from' || flag === 'to') return 'sources'
  return toCandidates(
    ownValue(flagChoicesByCommand[command] ?? {}, flag) ?? ownValue(flagChoices, flag),
  )
}

/** Completes the last name of a list for --columns, or the field of a condition for --where. */
async function columnCandidates(
  flag: Flag,
  { node, remainingArgs, flags, declaredFlags }: ResolvedCommand,
  typed: string,
): Promise<readonly Candidate[]> {
  // The empty argument is the value of the flag, if that is still pending.
  const { values } = parseCommandLine([...remainingArgs, ''], flags)
  const rows =
    node?.kind === 'command'
      ? await node.loadRows({ ...defaultFlagValues(declaredFlags), ...values })
      : undefined
  if (rows === undefined) return []
  const { printable, comparable } = await loadDeclaredColumns(rows)
  if (flag.name === 'where') return toCandidates(comparable.map(({ name }) => name))
  const chosen = typed.split(',').slice(0, -1)
  const names = printable.map(({ name }) => name).filter((name) => !chosen.includes(name))
  return toCandidates(names.map((name) => [...chosen, name].join(',')))
}

function flagCandidates({ program, group, node, flags }: ResolvedCommand): readonly Candidate[] {
  const commonFlags = globalFlags.filter((flag) => flags.includes(flag))
  const declaredOptions = [declareProgramFlags(program), group?.declareArgs, node?.declareArgs]
    .flatMap((declareArgs) => declareArgs?.(new Command()).options ?? [])
    .filter(({ hidden }) => !hidden)
  return [
    { value: '--help' },
    ...commonFlags.map(({ name, description }) => ({ value: `--${name}`, description })),
    ...declaredOptions.map(({ long, description }) => ({ value: long ?? '', description })),
  ]
}

/**
 * Returns the subcommands, or the candidates for the positional argument at the zero-based `index`.
 */
function positionalCandidates(
  { path, node, program }: ResolvedCommand,
  index: number,
  table: readonly CommandEntry[],
): Completions['candidates'] {
  const commandCandidate = (name: string, summary: string): Candidate => {
    return { value: name, description: summary.replaceAll('tsctl', program) }
  }
  const commands = table.map(({ name, summary }) => commandCandidate(name, summary))
  if (node === undefined) return commands
  if (node.kind === 'group') {
    return Object.entries(node.commands).map(([name, { summary }]) =>
      commandCandidate(name, summary),
    )
  }
  const command = path.join(' ')
  if (/^(copy|del|diff|get|mirror (follow|promote|reset))$/.test(command) && index < 2)
    return 'keys'
  if (command === 'role grant-permission' && index === 1) {
    return toCandidates(['read', 'write', 'readwrite'])
  }
  if (index > 0) return []
  if (command === 'completion') return toCandidates(shellNames)
  if (command === 'help') return commands
  if (command === 'auth can-i') return toCandidates(['read', 'write'])
  if (/^context (set|use|show|remove)$/.test(command)) return 'contexts'
  if (/^(member (remove|replace|update|promote)|move-leader)$/.test(command)) return 'members'
  return /^(browse|du|edit|env|export|find|history|ls|put|rollback|top|ui|wait|watch)$/.test(
    command,
  )
    ? 'keys'
    : []
}
