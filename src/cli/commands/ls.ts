// ls [prefix]: the names one level below a prefix, as a file system has them. It looks at few keys
// of each name, however many there are.

import { type Name, namesOf } from '../../data/keyspace/names.js'
import type { Source } from '../../data/keyspace/source.js'
import { bytes, defineCommand, UsageError } from '../framework/context.js'
import { fromHelp, separatorOf, sourceWord, tellEmpty, withSource } from '../framework/sources.js'
import { count } from '../framework/values.js'
import type { Column } from '../output/column.js'

interface Row extends Name {
  keyCount?: number
}

export const lsCommand = defineCommand({
  words: (command) =>
    command
      .argument('[prefix]')
      .option('-l, --long', 'also print the number of keys of each name', false)
      .option('--depth <int>', 'print this many levels of names, as a tree', count, 1)
      .option('--from <source>', fromHelp, sourceWord)
      .option('--separator <string>', 'separator between names', '/'),
  options(flags, args) {
    const [prefix = '', ...rest] = args
    if (rest.length > 0) throw new UsageError('ls takes one prefix')
    const { depth, from } = flags
    if (depth < 1) throw new UsageError(`--depth must be at least 1, not ${depth}`)
    const level = { prefix: bytes(prefix), separator: separatorOf(flags.separator) }
    return { level, depthMax: depth, withCounts: flags.long, from }
  },
  async run(ctx, options) {
    const { level, depthMax, withCounts } = options
    await withSource(ctx, options.from, async (source) => {
      let isEmpty = true
      async function* rows(): AsyncGenerator<readonly Row[]> {
        for await (const names of namesOf(source, level, { depthMax })) {
          isEmpty = false
          yield withCounts ? await counted(source, names) : names
        }
      }
      const columns = withCounts ? [nameColumn, countColumn] : [nameColumn]
      const [open = '', close = ''] = (await ctx.loadPaint())('door', ' ').split(' ')
      await ctx.printRows(columns, rows(), (out, { path, start, depth, keyCount, hasMore }) => {
        if (keyCount !== undefined) out.text(`${String(keyCount).padStart(8)} `)
        out.text('  '.repeat(depth - 1))
        if (hasMore) out.text(open).data(path.subarray(start)).text(`${close}\n`)
        else out.line(path.subarray(start))
      })
      if (isEmpty) await tellEmpty(ctx, source, level)
    })
  },
})

const nameColumn: Column<Row> = { name: 'name', isLeft: true, value: ({ path }) => path }
const countColumn: Column<Row> = { name: 'keys', value: ({ keyCount }) => keyCount }

async function counted(source: Source, names: readonly Name[]): Promise<Row[]> {
  const levels = names.filter(({ hasMore }) => hasMore)
  const counts = (await source.counts(levels.map(({ range }) => range))).values()
  return names.map((name) => ({
    ...name,
    keyCount: name.hasMore ? (counts.next().value ?? 0) : 1,
  }))
}
