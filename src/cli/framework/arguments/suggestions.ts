// This module formats the error for a command line that cannot be parsed: the message, "Did you
// mean this?" suggestions, and a pointer to help. It is loaded only after such an error. When the
// CLI is invoked as etcdctl or etcdutl, it prints what they print: the full usage, and no
// suggestions based on other tools.
import { ownValue } from '../../../platform/own-value.js'
import { goQuote } from '../command.js'
import { formatUsage } from '../manual/help.js'
import type { ParseError } from './parse.js'
import {
  type CommandEntry,
  type Program,
  type ResolvedCommand,
  resolveCommand,
  UnknownCommandError,
} from './resolve-command.js'

/** Maps command names from other tools and from etcd 2 to the equivalent tsctl commands. */
const foreignCommands: Readonly<Record<string, readonly string[]>> = {
  apply: ['import'],
  cat: ['get'],
  'cluster-health': ['status', 'endpoint health'],
  config: ['context'],
  count: ['get --prefix --count-only -w fields', 'ls -l'],
  create: ['put'],
  'current-context': ['context show'],
  delete: ['del'],
  dump: ['export'],
  'get-contexts': ['context list'],
  health: ['status', 'endpoint health'],
  list: ['ls'],
  load: ['import'],
  log: ['history', 'watch'],
  logs: ['history', 'watch'],
  mk: ['put'],
  move: ['copy --move'],
  mv: ['copy --move'],
  cp: ['copy'],
  read: ['get'],
  remove: ['del'],
  rename: ['copy --move'],
  restore: ['rollback', 'snapshot restore'],
  rm: ['del'],
  rmdir: ['del'],
  save: ['snapshot save'],
  set: ['put'],
  'set-context': ['context set'],
  start: ['server'],
  tree: ['ls'],
  undo: ['rollback'],
  update: ['put'],
  'use-context': ['context use'],
  write: ['put'],
}

/** Groups of subcommand names that are synonyms. */
const subcommandSynonyms: readonly (readonly string[])[] = [
  ['add', 'create', 'new', 'grant', 'set'],
  ['remove', 'delete', 'del', 'rm', 'revoke', 'disarm'],
  ['list', 'ls'],
  ['get', 'show', 'info', 'describe', 'view', 'current', 'timetolive'],
  ['set', 'edit', 'update', 'change', 'modify'],
  ['use', 'switch', 'select'],
  ['save', 'backup', 'create', 'take'],
  ['passwd', 'password'],
]

/**
 * Returns suggestions for an invalid use of `backup`. `input` is the unknown subcommand, if any.
 * Users may expect `backup FILE` from other tools, or `backup --data-dir … --backup-dir …` from
 * etcd 2.
 */
const backupSuggestions = (input: string): readonly string[] =>
  input === 'restore' ? ['rollback', 'snapshot restore'] : ['snapshot save', 'backup follow']

/**
 * Maps the flags of other tools and other commands to their equivalents. The first one that the
 * command has is suggested.
 */
const foreignFlags: Readonly<Record<string, readonly string[]>> = {
  all: ['prefix'],
  'dest-prefix': ['to-prefix'],
  'file-prefix': ['to-prefix'],
  force: ['yes'],
  format: ['write-out'],
  host: ['endpoints'],
  o: ['write-out'],
  output: ['write-out'],
  prefix: ['to-prefix'],
  recursive: ['prefix'],
  rev: ['from'],
  revision: ['rev', 'from'],
  snapshot: ['from'],
  'to-prefix': ['dest-prefix'],
  username: ['user'],
}

/** Returns the complete text for standard error. */
export async function formatCommandLineError(
  error: UnknownCommandError | ParseError,
  argv: readonly string[],
  program: Program,
): Promise<string> {
  const { table, name } = program
  const isTsctl = name === 'tsctl'
  if (error instanceof UnknownCommandError) {
    const { commandName: input, group } = error
    if (group !== undefined) return formatUnknownSubcommand(input, group, name)
    const suggestions =
      (isTsctl && ownValue(foreignCommands, input.toLowerCase())) || similarCommands(input, table)
    const errorLine = `Error: unknown command ${goQuote(input)} for "${name}"\n`
    const hint =
      name === 'etcdutl' && suggestions.length === 0
        ? 'etcdutl works only on files. For a running cluster, use etcdctl or tsctl.\n'
        : formatSuggestions(suggestions)
    return `${errorLine}${hint}Run '${name} --help' for usage.\n`
  }
  const resolved = await resolveCommand(argv, table, name)
  const errorLine = error.message === '' ? '' : `Error: ${error.message}\n`
  if (!isTsctl) return `${errorLine}${formatUsage(resolved, table)}\n`
  const { unknownFlag } = error
  const isBackupGroup = resolved.path.join() === 'backup'
  const flagSuggestions = unknownFlag === undefined ? [] : similarFlags(unknownFlag, resolved)
  const suggestions = isBackupGroup ? backupSuggestions('') : flagSuggestions
  const usage = suggestions.length > 0 ? '' : `${formatUsage(resolved, table).split('\n\n')[0]}\n\n`
  const command = [name, ...resolved.path].join(' ')
  const helpHint = `Run '${command} --help' for its flags.\n`
  const reason = unknownFlag === 'where' ? `${whereRefusal}\n` : ''
  return `${errorLine}${reason}${formatSuggestions(suggestions)}${usage}${helpHint}`
}

const whereRefusal =
  '--where only selects rows to print, so a command that changes data or has no rows refuses it.'

function formatUnknownSubcommand(
  input: string,
  { path, node }: NonNullable<UnknownCommandError['group']>,
  programName: string,
): string {
  const names = node?.kind === 'group' ? Object.keys(node.commands) : []
  const lowercase = input.toLowerCase()
  const synonyms = subcommandSynonyms.filter((group) => group.includes(lowercase)).flat()
  const equivalents = names.filter((name) => synonyms.includes(name))
  const closestNames =
    equivalents.length > 0 ? equivalents : names.filter((name) => isSimilar(lowercase, name))
  const command = [programName, ...path].join(' ')
  const suggestions =
    path[0] === 'backup' && closestNames.length === 0 ? backupSuggestions(lowercase) : closestNames
  const errorLine = `Error: unknown command ${goQuote(input)} for "${command}"\n`
  const hint =
    suggestions.length > 0
      ? formatSuggestions(suggestions)
      : `Available commands: ${names.join(', ')}\n`
  return `${errorLine}${hint}Run '${command} --help' for usage.\n`
}

const formatSuggestions = (suggestions: readonly string[]): string =>
  suggestions.length === 0
    ? ''
    : `\nDid you mean this?\n${suggestions.map((suggestion) => `\t${suggestion}\n`).join('')}\n`

/** The maximum edit distance at which a name is still suggested. */
const editDistanceMax = 2

function similarCommands(input: string, table: readonly CommandEntry[]): string[] {
  const lowercase = input.toLowerCase()
  const names = table.map(({ name }) => name).filter((name) => name !== 'help')
  return names.filter((name) => isSimilar(lowercase, name))
}

const isSimilar = (input: string, name: string): boolean =>
  name.startsWith(input) || editDistance(input, name) <= editDistanceMax

/**
 * Returns the flags to suggest for an unknown one. It is stricter than `similarCommands` and
 * returns only the closest matches, because there are many flags and most have short names.
 */
function similarFlags(input: string, { flags }: ResolvedCommand): string[] {
  const names = flags.map(({ name }) => name)
  const equivalent = ownValue(foreignFlags, input)?.find((name) => names.includes(name))
  if (equivalent !== undefined) return [`--${equivalent}`]
  const lowercase = input.toLowerCase()
  const distances = names.map((name) => editDistance(lowercase, name))
  const minDistance = Math.min(...distances)
  const isNear = minDistance <= editDistanceMax && minDistance < lowercase.length / 2
  const closestNames = isNear
    ? names.filter((_, index) => distances[index] === minDistance)
    : names.filter((name) => lowercase.length > 2 && name.startsWith(lowercase))
  return closestNames.map((name) => `--${name}`)
}

/** Returns the Levenshtein distance between two strings. */
function editDistance(from: string, to: string): number {
  let row = Array.from({ length: to.length + 1 }, (_, i) => i)
  for (let i = 1; i <= from.length; i++) {
    const next = [i]
    for (let j = 1; j <= to.length; j++) {
      const substitutionCost = (row[j - 1] ?? 0) + (from[i - 1] === to[j - 1] ? 0 : 1)
      next.push(Math.min(substitutionCost, (row[j] ?? 0) + 1, (next[j - 1] ?? 0) + 1))
    }
    row = next
  }
  return row[to.length] ?? 0
}
