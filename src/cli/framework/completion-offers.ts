// completion-offers.ts: what may stand for the last word of a line. Words and flags come from the
// declaration that the parser and help read, so that nothing is offered that does not exist.
import { Command } from 'commander'
import { type Entry, type Found, find } from './find.js'
import { globalFlags } from './global-flags.js'
import type { Flag } from './parse.js'
import { type ProgramName, toolWords } from './program.js'

export interface Offer {
  readonly word: string
  readonly about?: string
}

/** What has to be looked up: names of contexts, of keys, of members; contexts or files. */
export type Asked = 'contexts' | 'keys' | 'members' | 'sources'

export interface Offers {
  /** `--write-out=` where its value is typed behind it. */
  readonly front: string
  readonly offered: readonly Offer[] | Asked
  /** The command that the line means so far. */
  readonly found: Found
}

export const shellNames = ['bash', 'zsh', 'fish', 'powershell'] as const

/** Flags with few values. One name has the same values wherever it is declared. */
export const flagValues: Readonly<Record<string, readonly string[]>> = {
  'write-out': [
    ...['csv', 'fields', 'json', 'jsonl', 'markdown', 'protobuf', 'simple', 'table', 'yaml'],
  ],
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

/** The same for flags that mean something else elsewhere, by their command. */
export const ownFlagValues: Readonly<Record<string, Readonly<Record<string, readonly string[]>>>> =
  {
    export: { format: ['env', 'jsonl', 'yaml'] },
    find: { 'sort-by': ['revision', 'size'] },
  }

/** `words` are those behind the name of the tool; the last one is being typed, and may be empty. */
export async function offersFor(
  words: readonly string[],
  table: readonly Entry[],
  tool: ProgramName,
): Promise<Offers> {
  const typed = words.at(-1) ?? ''
  const found = await find(words.slice(0, -1), table, tool)
  const { isOver, awaited, operandCount } = stateOf(found)
  const front = awaited === undefined ? (/^--[^=]+=/.exec(typed)?.[0] ?? '') : ''
  const flag = awaited ?? flagNamed(front.slice(0, -1), found)
  if (isOver) return { found, front, offered: [] }
  if (flag !== undefined) return { found, front, offered: valuesOf(flag.name, found) }
  const offered = typed.startsWith('-') ? flagsOf(found) : operandsOf(found, operandCount, table)
  return { found, front, offered }
}

const flagNamed = (word: string, { flags }: Found): Flag | undefined =>
  flags.find(({ name, short }) => word === `--${name}` || word === `-${short}`)

interface State {
  /** Behind `--` the words belong to another program. */
  readonly isOver: boolean
  /** The flag whose value comes next. */
  readonly awaited: Flag | undefined
  readonly operandCount: number
}

function stateOf(found: Found): State {
  let awaited: Flag | undefined
  let operandCount = 0
  for (const word of found.rest) {
    if (awaited !== undefined) {
      awaited = undefined
      continue
    }
    if (word === '--') return { isOver: true, awaited, operandCount }
    const flag = flagNamed(word, found)
    if (flag?.isBoolean === false) awaited = flag
    if (!word.startsWith('-')) operandCount++
  }
  return { isOver: false, awaited, operandCount }
}

const offersOf = (words: readonly string[] = []): Offer[] => words.map((word) => ({ word }))

function valuesOf(flag: string, { path: [command = ''] }: Found): Offers['offered'] {
  if (flag === 'context') return 'contexts'
  if (flag === 'from' || flag === 'to') return 'sources'
  return offersOf(ownFlagValues[command]?.[flag] ?? flagValues[flag])
}

function flagsOf({ tool, group, defined, flags }: Found): readonly Offer[] {
  const common = globalFlags.filter((flag) => flags.includes(flag))
  const declared = [toolWords(tool), group?.words, defined?.words]
    .flatMap((words) => words?.(new Command()).options ?? [])
    .filter(({ hidden }) => !hidden)
  return [
    { word: '--help' },
    ...common.map(({ name, description }) => ({ word: `--${name}`, about: description })),
    ...declared.map(({ long, description }) => ({ word: long ?? '', about: description })),
  ]
}

/** Commands, or what may stand as the operand at that place, counted from 0. */
function operandsOf(
  { path, defined, tool }: Found,
  at: number,
  table: readonly Entry[],
): Offers['offered'] {
  const named = (name: string, summary: string): Offer => {
    return { word: name, about: summary.replaceAll('tsctl', tool) }
  }
  const commands = table.map(({ name, summary }) => named(name, summary))
  if (defined === undefined) return commands
  if (defined.kind === 'group') {
    return Object.entries(defined.commands).map(([name, { summary }]) => named(name, summary))
  }
  const command = path.join(' ')
  if (/^(copy|del|diff|get)$/.test(command) && at < 2) return 'keys'
  if (command === 'role grant-permission' && at === 1) {
    return offersOf(['read', 'write', 'readwrite'])
  }
  if (at > 0) return []
  if (command === 'completion') return offersOf(shellNames)
  if (command === 'help') return commands
  if (command === 'auth can-i') return offersOf(['read', 'write'])
  if (/^context (set|use|show|remove)$/.test(command)) return 'contexts'
  if (/^(member (remove|replace|update|promote)|move-leader)$/.test(command)) return 'members'
  return /^(du|edit|env|export|find|history|ls|put|rollback|wait|watch)$/.test(command)
    ? 'keys'
    : []
}
