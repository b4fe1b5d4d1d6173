// `tsctl ls [prefix]` lists the keys and directories directly under a prefix, like `ls` in a file
// system. It reads only the first keys of a large directory, however many that contains.

import { type DirectoryEntry, listDirectory } from '../../data/keyspace/listing/list-directory.js'
import type { Source } from '../../data/keyspace/sources/source.js'
import { defineCommand, UsageError } from '../command.js'
import { parseWholeNumber } from '../command-line/arguments/flag-values.js'
import { separatorFlag } from '../command-line/flags/source-flag.js'
import { type Column, countKind, requestedColumn } from '../output/columns/column.js'
import { reportNoKeys } from '../runtime/guards/keys-below.js'
import { folderPrefixFlag, parseFolder } from '../runtime/sources/folder-flags.js'
import { fromFlag, withSource } from '../runtime/sources/sources.js'

interface ListingRow extends DirectoryEntry {
  keyCount?: number
}

export const lsCommand = defineCommand({
  declareArgs: (command) =>
    command
      .argument('[prefix]', 'prefix')
      .option('-l, --long', 'also print the number of keys under each entry', false)
      .option('--depth <int>', 'number of levels to print, as a tree', parseWholeNumber, 1)
      .option(...fromFlag)
      .option(...folderPrefixFlag)
      .option(...separatorFlag),
  options(flags, args) {
    const [prefix = ''] = args
    const { depth, from } = flags
    if (depth < 1) throw new UsageError(`--depth must be at least 1, not ${depth}`)
    const directory = parseFolder(prefix, flags)
    return { directory, depthMax: depth, withCounts: flags.long, from }
  },
  formats: 'rows',
  rows: ({ long }) => ({ columns: listingColumns(long) }),
  sorting: { defaultField: 'name' },
  async run(ctx, options) {
    const { directory, depthMax, withCounts } = options
    await withSource(ctx, options.from, async (source) => {
      let isEmpty = true
      async function* rows(): AsyncGenerator<readonly ListingRow[]> {
        for await (const entries of listDirectory(source, directory, { depthMax })) {
          isEmpty = false
          yield withCounts ? await withKeyCounts(source, entries) : entries
        }
      }
      const columns = listingColumns(withCounts)
      // Scripts pass the names to other commands, so FORCE_COLOR must not change them in a pipe.
      const isStyled = ctx.out.isTerminal || ctx.globals.color === 'always'
      // Sorted rows do not form a tree, so each shows its path.
      const isTree = ctx.out.plan.sortField === undefined
      await ctx.out.printRows(
        columns,
        rows(),
        (out, { path, nameOffset, depth, keyCount, isDirectory }) => {
          if (keyCount !== undefined) out.text(`${String(keyCount).padStart(8)} `)
          if (isTree) out.text('  '.repeat(depth - 1))
          const name = isTree ? path.subarray(nameOffset) : path
          if (isDirectory && isStyled) out.styledLine('heading', name)
          else out.line(name)
        },
        { header: withCounts ? '    KEYS NAME' : undefined },
      )
      if (isEmpty) await reportNoKeys(ctx, source, directory, { mayBeKey: true })
    })
  },
})

const nameColumn: Column<ListingRow> = {
  name: 'name',
  fit: { narrowing: 'middle' },
  isLeftAligned: true,
  value: ({ path }) => path,
  wholeKey: ({ range }) => range.key,
}
const countColumn: Column<ListingRow> = {
  name: 'keys',
  kind: countKind,
  value: ({ keyCount }) => keyCount,
}

const listingColumns = (withCounts: boolean): readonly Column<ListingRow>[] =>
  withCounts ? [nameColumn, requestedColumn(countColumn)] : [nameColumn]

async function withKeyCounts(
  source: Source,
  entries: readonly DirectoryEntry[],
): Promise<ListingRow[]> {
  const directories = entries.filter(({ isDirectory }) => isDirectory)
  const counts = (await source.countKeys(directories.map(({ range }) => range))).values()
  return entries.map((entry) => ({
    ...entry,
    keyCount: entry.isDirectory ? (counts.next().value ?? 0) : 1,
  }))
}
