// mistyped.ts: what is said of a line that cannot be understood: the error, what may have been
// meant, and where the help is. Loaded after such a line only. Under the names of etcd's own tools
// it is their text: a page of usage, and no words of other tools.
import { goQuote } from './context.js'
import { type Entry, type Found, find, type Tool, UnknownCommandError } from './find.js'
import { usageText } from './help.js'
import type { ParseError } from './parse.js'

/** Words that people bring along from other tools, and from etcd 2. */
const commandsElsewhere: Readonly<Record<string, readonly string[]>> = {
  cat: ['get'],
  'cluster-health': ['status', 'endpoint health'],
  config: ['context'],
  create: ['put'],
  delete: ['del'],
  dump: ['export'],
  health: ['status', 'endpoint health'],
  list: ['ls'],
  load: ['import'],
  mk: ['put'],
  move: ['copy'],
  mv: ['copy'],
  cp: ['copy'],
  read: ['get'],
  remove: ['del'],
  restore: ['snapshot restore'],
  rm: ['del'],
  rmdir: ['del'],
  save: ['snapshot save'],
  set: ['put'],
  start: ['server'],
  tree: ['ls'],
  undo: ['rollback'],
  update: ['put'],
  write: ['put'],
}

/** The same for the words of groups: each line means one thing. */
const wordsAlike: readonly (readonly string[])[] = [
  ['add', 'create', 'new', 'grant', 'set'],
  ['remove', 'delete', 'del', 'rm', 'revoke', 'disarm'],
  ['list', 'ls'],
  ['get', 'show', 'info', 'describe', 'view', 'timetolive'],
  ['set', 'edit', 'update', 'change', 'modify'],
  ['use', 'switch', 'select'],
  ['save', 'backup', 'create', 'take'],
  ['passwd', 'password'],
]

/** `backup FILE` of other tools, and `backup --data-dir … --backup-dir …` of etcd 2. */
const otherBackup = (typed: string): readonly string[] =>
  typed === 'restore' ? ['snapshot restore'] : ['snapshot save', 'backup follow']

const flagsElsewhere: Readonly<Record<string, string>> = {
  all: 'prefix',
  format: 'write-out',
  host: 'endpoints',
  o: 'write-out',
  output: 'write-out',
  recursive: 'prefix',
  revision: 'rev',
  username: 'user',
}

/** All that standard error gets. */
export async function mistypedText(
  error: UnknownCommandError | ParseError,
  argv: readonly string[],
  tool: Tool,
): Promise<string> {
  const { table, name } = tool
  const isOurs = name === 'tsctl'
  if (error instanceof UnknownCommandError) {
    const { typed, group } = error
    if (group !== undefined) return mistypedInGroup(typed, group, name)
    const meant = (isOurs && commandsElsewhere[typed.toLowerCase()]) || similarWords(typed, table)
    const line = `Error: unknown command ${goQuote(typed)} for "${name}"\n`
    return `${line}${question(meant)}Run '${name} --help' for usage.\n`
  }
  const found = await find(argv, table, name)
  const line = error.message === '' ? '' : `Error: ${error.message}\n`
  if (!isOurs) return `${line}${usageText(found, table)}\n`
  const { unknownFlag } = error
  const isOther = found.path.join() === 'backup'
  const similar = unknownFlag === undefined ? [] : similarFlags(unknownFlag, found)
  const meant = isOther ? otherBackup('') : similar
  const usage = meant.length > 0 ? '' : `${usageText(found, table).split('\n\n')[0]}\n\n`
  const command = [name, ...found.path].join(' ')
  return `${line}${question(meant)}${usage}Run '${command} --help' for its flags.\n`
}

function mistypedInGroup(
  typed: string,
  { path, defined }: NonNullable<UnknownCommandError['group']>,
  tool: string,
): string {
  const names = defined?.kind === 'group' ? Object.keys(defined.commands) : []
  const lower = typed.toLowerCase()
  const alike = wordsAlike.filter((words) => words.includes(lower)).flat()
  const near = names.filter((name) => alike.includes(name) || isSimilar(lower, name))
  const command = [tool, ...path].join(' ')
  const meant = path[0] === 'backup' && near.length === 0 ? otherBackup(lower) : near
  const line = `Error: unknown command ${goQuote(typed)} for "${command}"\n`
  const offer = meant.length > 0 ? question(meant) : `It has: ${names.join(', ')}\n`
  return `${line}${offer}Run '${command} --help' for usage.\n`
}

const question = (meant: readonly string[]): string =>
  meant.length === 0 ? '' : `\nDid you mean this?\n${meant.map((one) => `\t${one}\n`).join('')}\n`

/** Edits between a typed word and a name that is still taken to be meant. */
const editsMax = 2

function similarWords(typed: string, table: readonly Entry[]): string[] {
  const lower = typed.toLowerCase()
  const names = table.map(({ name }) => name).filter((name) => name !== 'help')
  return names.filter((name) => isSimilar(lower, name))
}

const isSimilar = (typed: string, name: string): boolean =>
  name.startsWith(typed) || edits(typed, name) <= editsMax

/** The nearest ones only: there are many flags, and most are short. */
function similarFlags(typed: string, { flags }: Found): string[] {
  const names = flags.map(({ name }) => name)
  const known = flagsElsewhere[typed]
  if (known !== undefined && names.includes(known)) return [`--${known}`]
  const lower = typed.toLowerCase()
  const distances = names.map((name) => edits(lower, name))
  const least = Math.min(...distances)
  const isNear = least <= editsMax && least < lower.length / 2
  const near = isNear
    ? names.filter((_, at) => distances[at] === least)
    : names.filter((name) => lower.length > 2 && name.startsWith(lower))
  return near.map((name) => `--${name}`)
}

/** Levenshtein's distance: letters to add, drop or change to make one word of the other. */
function edits(from: string, to: string): number {
  let row = Array.from({ length: to.length + 1 }, (_, i) => i)
  for (let i = 1; i <= from.length; i++) {
    const next = [i]
    for (let j = 1; j <= to.length; j++) {
      const kept = (row[j - 1] ?? 0) + (from[i - 1] === to[j - 1] ? 0 : 1)
      next.push(Math.min(kept, (row[j] ?? 0) + 1, (next[j - 1] ?? 0) + 1))
    }
    row = next
  }
  return row[to.length] ?? 0
}
