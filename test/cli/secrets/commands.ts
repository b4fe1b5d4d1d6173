// The command lines that the test of secrets runs. Every command in the registry has one or more: a
// line from the conformance cases, one from this file, or else one made from its declaration.
import { Command } from 'commander'
import type { DefinedCommand, DefinedGroup } from '../../../src/cli/command.js'
import { registry } from '../../../src/cli/commands/registry.js'
import { cases } from '../../conformance/command-cases.js'

export interface CommandCase {
  /** The name with its group, such as `member list`. */
  readonly name: string
  /** OTHER stands for the URL of a second cluster, and DIR for a folder with files to read. */
  readonly line: string
  readonly stdin?: string | undefined
  /** The long names of the command's own flags that take a value. */
  readonly valueFlags: readonly string[]
  readonly isServer: boolean
}

type Line = Pick<CommandCase, 'line' | 'stdin'>

export const serverUrlFlags = [
  '--listen-client-urls=http://127.0.0.1:0',
  '--advertise-client-urls=http://127.0.0.1:9',
  '--listen-peer-urls=http://127.0.0.1:0',
  '--initial-advertise-peer-urls=http://127.0.0.1:9',
]

/** Lines for the commands and the locations that the conformance cases do not have. */
const ownLines: readonly Line[] = [
  `server --data-dir=HOME/server ${serverUrlFlags.join(' ')}`,
  'run -- true',
  ...['hashkv', 'status', 'verify'].map((name) => `snapshot ${name} DIR/snapshot.db`),
  'snapshot restore DIR/snapshot.db --data-dir HOME/restored',
  'snapshot save s3://bucket/snapshot.db',
  'snapshot status s3://bucket/snapshot.db',
  'find --from s3://bucket/snapshot.db',
  'backup follow s3://bucket/backup',
  'backup status s3://bucket/backup',
  'backup status DIR/backup',
  'backup verify DIR/backup --live',
  'backup prune DIR/backup --keep-for 1d',
  'context import kubeadm DIR',
  'context show',
  ...['set', 'show', 'use', 'remove'].map((name) => `context ${name} marked`),
  'completion bash',
  'help get',
  'auth token',
  'user add new',
  'put /app/held 1 --while -- true',
  'del /app/ --prefix',
].map((line) => ({ line }))

/** The test itself names the cluster and the user, and does so in many ways. */
const sharedLines: readonly Line[] = cases.map(({ line, stdin }) => ({
  line: line
    .replace(/ (--endpoints OTHER|--user \S+)/, '')
    .replace('SELF', 'OTHER')
    .replace('save DIR', 'save HOME'),
  stdin,
}))

/** Of a command's shared lines, the first counts, and the first with a second cluster. */
function selectLines(name: string): Line[] {
  const isOfCommand = ({ line }: Line): boolean => `${line} `.startsWith(`${name} `)
  const shared = sharedLines.filter(isOfCommand)
  const selected = [shared[0], shared.find(({ line }) => line.includes('OTHER'))]
  const lines = [...selected.filter((it) => it !== undefined), ...ownLines.filter(isOfCommand)]
  return [...new Map(lines.map((it) => [it.line, it])).values()]
}

function casesOf(name: string, command: DefinedCommand, group?: DefinedGroup): CommandCase[] {
  const declaration = new Command()
  group?.declareArgs(declaration)
  const { options, registeredArguments } = command.declareArgs(declaration)
  const valueFlags = options.filter(({ required }) => required).map((option) => option.name())
  const args = registeredArguments.filter(({ required }) => required).map(() => 'a')
  const lines = selectLines(name)
  if (lines.length === 0) lines.push({ line: [name, ...args].join(' ') })
  return lines.map((line) => ({ ...line, name, valueFlags, isServer: command.isServer }))
}

/** The order is that of the shared lines, in which a command may need an earlier one's result. */
export async function listCommandCases(): Promise<CommandCase[]> {
  const all: CommandCase[] = []
  for (const { name, load } of registry) {
    const node = await load()
    if (node.kind === 'command') all.push(...casesOf(name, node))
    else {
      for (const [subcommand, { command }] of Object.entries(node.commands))
        all.push(...casesOf(`${name} ${subcommand}`, command, node))
    }
  }
  const order = [...sharedLines, ...ownLines].map(({ line }) => line)
  return all.sort((a, b) => order.indexOf(a.line) - order.indexOf(b.line))
}
