// This module decides under which heading the help lists each flag. The flags that shape a report
// are listed together, and the few global flags that most users need are added to a command's own.
import type { Option } from 'commander'
import { type GlobalFlag, globalFlags } from '../command-line/flags/global-flags.js'
import type { ResolvedCommand } from '../command-line/resolve-command.js'
import { formatNames, formatsWith } from '../output/format-traits.js'
import { listFields } from './fields.js'

export interface FlagSection {
  /** It ends with `Flags`, as in etcdctl, because scripts find the lists of flags by that word. */
  readonly title: string
  /** The global flags, which are listed first. */
  readonly globals: readonly GlobalFlag[]
  /** The command's own flags, which this section takes out of the section `Flags`. */
  readonly options: readonly Option[]
}

const connectionFlagNames = ['endpoints', 'user', 'cacert', 'cert', 'key']

/** These commands and groups accept the connection flags, but have no cluster to connect to. */
const offlineCommands = [
  ...['completion', 'context', 'help', 'options', 'run', 'server', 'version'],
  ...['backup prune', 'backup status'],
  ...['snapshot hashkv', 'snapshot restore', 'snapshot status', 'snapshot verify'],
]

/** The flags that select, sort, limit and count rows, in the order in which they apply. */
const rowFlagNames = [
  ...['where', 'count-by', 'sort-by', 'order', 'limit'],
  ...['count-only', 'exit-code', 'expect-count', 'require', 'literal', 'allow-unjudged'],
]

const findGlobalFlags = (names: readonly string[]): GlobalFlag[] =>
  names.flatMap((name) => globalFlags.filter((flag) => flag.name === name))

export function findConnectionSection({
  program,
  path,
  node,
}: ResolvedCommand): FlagSection | undefined {
  const isOffline = [path[0], path.join(' ')].some((name = '') => offlineCommands.includes(name))
  if (program === 'etcdutl' || node?.kind === 'group' || isOffline) return undefined
  return { title: 'Connection Flags', globals: findGlobalFlags(connectionFlagNames), options: [] }
}

/** Returns undefined for a group, and for a command that declares no fields to print. */
export async function findReportSection(
  resolved: ResolvedCommand,
): Promise<FlagSection | undefined> {
  const { node, declaredFlags } = resolved
  const title = 'Report Flags'
  const globals = findGlobalFlags(['write-out', 'columns'])
  if (node === undefined) return { title, globals, options: [] }
  const [fields] = await listFields(resolved, 'printable')
  if (node.kind === 'group' || fields === undefined) return undefined
  // The --where of `del` selects the keys to delete, so it must not look like a filter of output.
  const names = node.filtersRows ? rowFlagNames : ['exit-code']
  const options = names.flatMap((name) =>
    declaredFlags.filter((flag) => flag.name === name).map(({ option }) => option),
  )
  // Some commands print rows only with a flag, such as --dry-run.
  const condition = fields.flags.length === 0 ? '' : `with ${fields.flags.join(' or ')}: `
  const formats = (node.origin ? formatNames : formatsWith('printsLists')).toSorted().join(', ')
  const describe = ({ key, description }: GlobalFlag): string =>
    condition + (key === 'writeOut' ? `output format (${formats})` : description)
  return { title, globals: globals.map((it) => ({ ...it, description: describe(it) })), options }
}
