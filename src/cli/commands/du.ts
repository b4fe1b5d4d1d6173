// du [prefix]: what the names one level below a prefix take, the largest first. Of a file it also
// says what old revisions take, which is what a compaction would free.

import { type NameUsage, usageOfNames } from '../../data/keyspace/name-usage.js'
import { bytes, defineCommand, UsageError } from '../framework/context.js'
import { fromHelp, separatorOf, sourceWord, tellEmpty, withSource } from '../framework/sources.js'
import { count } from '../framework/values.js'
import type { Column } from '../output/column.js'
import { humanSize } from '../output/numbers.js'

export const duCommand = defineCommand({
  words: (command) =>
    command
      .argument('[prefix]')
      .option('--depth <int>', 'print the names of this many levels', count, 1)
      .option('--from <source>', fromHelp, sourceWord)
      .option('--separator <string>', 'separator between names', '/'),
  options(flags, args) {
    const [prefix = '', ...rest] = args
    if (rest.length > 0) throw new UsageError('du takes one prefix')
    const { depth: depthMax, from } = flags
    if (depthMax < 1) throw new UsageError(`--depth must be at least 1, not ${depthMax}`)
    const level = { prefix: bytes(prefix), separator: separatorOf(flags.separator) }
    return { level, depthMax, from }
  },
  async run(ctx, options) {
    const { level, depthMax } = options
    await withSource(ctx, options.from, async (source) => {
      const { names, leftOutCount, total } = await usageOfNames(source, level, { depthMax })
      const hasPast = total.pastBytes !== undefined
      const columns = [nameColumn, countColumn, bytesColumn, ...(hasPast ? [pastColumn] : [])]
      await ctx.printRows(columns, [names], (out, { path, keyCount, ...sizes }) => {
        const figures = [size(sizes.bytes), size(sizes.pastBytes), String(keyCount)]
        for (const figure of figures) if (figure !== undefined) out.text(`${figure.padStart(8)} `)
        out.text(' ').line(path)
      })
      if (leftOutCount > 0) ctx.warn(`${leftOutCount} smaller names are not listed\n`)
      if (names.length === 0) await tellEmpty(ctx, source, level)
      else if (ctx.stderr.isTTY) ctx.warn(`${totalText(total)}\n`)
    })
  },
})

const size = (value: number | undefined): string | undefined =>
  value === undefined ? undefined : humanSize(value)

const nameColumn: Column<NameUsage> = { name: 'name', isLeft: true, value: ({ path }) => path }
const countColumn: Column<NameUsage> = { name: 'keys', value: ({ keyCount }) => keyCount }
const bytesColumn: Column<NameUsage> = {
  name: 'bytes',
  title: 'SIZE',
  value: (name) => name.bytes,
  cell: (name) => size(name.bytes),
}

const pastColumn: Column<NameUsage> = {
  name: 'pastBytes',
  title: 'OLD REVISIONS',
  value: ({ pastBytes }) => pastBytes,
  cell: ({ pastBytes }) => size(pastBytes),
}

function totalText({ keyCount, bytes: present, pastBytes }: NameUsage): string {
  const past = pastBytes === undefined ? '' : `, ${humanSize(pastBytes)} in old revisions`
  return `total: ${keyCount} keys, ${humanSize(present)}${past}`
}
