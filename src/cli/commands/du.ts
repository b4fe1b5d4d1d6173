// `du [prefix]` prints the space used by each key or directory directly under a prefix, largest
// first. When --from names a database file, it also prints the space used by old revisions, which a
// compaction would free.

import { childPrefix } from '../../data/keyspace/key-directory.js'
import {
  type EntryUsage,
  measureEntries,
  totalBytes,
} from '../../data/keyspace/listing/directory-usage.js'
import { defineCommand, UsageError } from '../command.js'
import { parseWholeNumber } from '../command-line/arguments/flag-values.js'
import { sortByFlag } from '../command-line/flags/sort-flags.js'
import { separatorFlag } from '../command-line/flags/source-flag.js'
import { bytesKind, type Column, countKind, idKind } from '../output/columns/column.js'
import { findWord } from '../output/plan.js'
import { filterBatches } from '../output/row-list.js'
import { humanSize } from '../output/text/numbers.js'
import { reportNoKeys } from '../runtime/guards/keys-below.js'
import { folderPrefixFlag, parseFolder } from '../runtime/sources/folder-flags.js'
import { fromFlag, withSource } from '../runtime/sources/sources.js'

const sortWords = ['size', 'keys'] as const

/** More entries than a user would read. A directory may have more than a sort can hold. */
const listedEntriesMax = 100_000

export const duCommand = defineCommand({
  declareArgs: (command) =>
    command
      .argument('[prefix]', 'prefix')
      .option('--depth <int>', 'number of levels to print', parseWholeNumber, 1)
      .option(...sortByFlag('sort by size (the default) or keys, largest first, or by a field'))
      .option(...fromFlag)
      .option(...folderPrefixFlag)
      .option(...separatorFlag),
  options(flags, args) {
    const [prefix = ''] = args
    const { depth: depthMax, from } = flags
    if (depthMax < 1) throw new UsageError(`--depth must be at least 1, not ${depthMax}`)
    const directory = parseFolder(prefix, flags)
    return { directory, depthMax, from, word: findWord(sortWords, flags.sortBy) }
  },
  formats: 'rows',
  rows: () => ({ columns: usageColumns({ hasOldRevisions: true }) }),
  sorting: { words: sortWords, defaultField: 'size', ownFlags: ['sort-by'] },
  async run(ctx, options) {
    const { directory, depthMax, word } = options
    const { direction, isCountOnly } = ctx.out.plan
    const prefix = childPrefix(directory)
    const selection = await ctx.out.selectRows(usageColumns({ hasOldRevisions: true, prefix }))
    const order = selection.order ?? {
      columns: [word === 'keys' ? countColumn : totalColumn],
      isDescending: direction !== 'ascend',
    }
    await withSource(ctx, options.from, async (source) => {
      const { batches, total } = await measureEntries(source, directory, depthMax)
      const hasOldRevisions = total.pastBytes !== undefined
      const columns = usageColumns({ hasOldRevisions, prefix })
      const header = `    SIZE ${hasOldRevisions ? '     OLD ' : ''}    KEYS  NAME`
      const count = await ctx.out.printRows(
        columns,
        filterBatches(batches, selection),
        (out, { path, keyCount, ...sizes }) => {
          const cells = [
            formatOptionalSize(sizes.bytes),
            formatOptionalSize(sizes.pastBytes),
            String(keyCount),
          ]
          for (const cell of cells) if (cell !== undefined) out.text(`${cell.padStart(8)} `)
          out.text(' ').line(path)
        },
        { header, order: { ...order, tieBreakers }, sortedMax: listedEntriesMax, isFiltered: true },
      )
      if (total.keyCount === 0 && !total.pastBytes && count === 0)
        return reportNoKeys(ctx, source, directory)
      if (ctx.out.isTerminal && ctx.out.format.isForTerminal)
        await ctx.out.write(`${formatTotal(total)}\n`)
      if (count <= listedEntriesMax || isCountOnly) return
      const kind = order.columns[0] === totalColumn && order.isDescending ? 'smaller' : 'further'
      ctx.warning(`${count - listedEntriesMax} ${kind} entries are not listed`)
    })
  },
})

const totalColumn: Column<EntryUsage> = { name: 'size', value: totalBytes }

/** Entries that compare as equal are ordered by descending size, and then by their paths. */
const tieBreakers: readonly Column<EntryUsage>[] = [
  { name: 'size', value: (usage) => -totalBytes(usage) },
  { name: 'name', kind: idKind, value: ({ path }) => path },
]

const formatOptionalSize = (value: number | undefined): string | undefined =>
  value === undefined ? undefined : humanSize(value)

/** The paths are relative to `prefix`. */
const nameColumn = (prefix: Buffer): Column<EntryUsage> => ({
  name: 'name',
  fit: { narrowing: 'middle' },
  isLeftAligned: true,
  value: ({ path }) => path,
  wholeKey: ({ path }) => Buffer.concat([prefix, path]),
})
const countColumn: Column<EntryUsage> = {
  name: 'keys',
  kind: countKind,
  value: ({ keyCount }) => keyCount,
}
const bytesColumn: Column<EntryUsage> = {
  name: 'bytes',
  kind: bytesKind,
  title: 'SIZE',
  value: (usage) => usage.bytes,
  cell: (usage) => formatOptionalSize(usage.bytes),
}

const oldRevisionsColumn: Column<EntryUsage> = {
  name: 'pastBytes',
  kind: bytesKind,
  onlyFrom: 'SNAPSHOT',
  title: 'OLD REVISIONS',
  value: ({ pastBytes }) => pastBytes,
  cell: ({ pastBytes }) => formatOptionalSize(pastBytes),
}

const usageColumns = ({
  hasOldRevisions,
  prefix = Buffer.alloc(0),
}: {
  hasOldRevisions: boolean
  prefix?: Buffer
}) => [
  nameColumn(prefix),
  countColumn,
  bytesColumn,
  ...(hasOldRevisions ? [oldRevisionsColumn] : []),
]

function formatTotal({ keyCount, bytes: currentBytes, pastBytes }: EntryUsage): string {
  const oldRevisionsSuffix =
    pastBytes === undefined ? '' : `, ${humanSize(pastBytes)} in old revisions`
  return `total: ${keyCount} keys, ${humanSize(currentBytes)}${oldRevisionsSuffix}`
}
