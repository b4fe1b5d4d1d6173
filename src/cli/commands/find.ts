// find [prefix]: the keys at and below a prefix for which every condition holds. Values are only
// read where a condition is about them.

import { rangesOf } from '../../data/keyspace/level.js'
import { detailFor, matcher, type Search } from '../../data/keyspace/matches.js'
import { globPattern, type Pattern, regexPattern } from '../../data/keyspace/pattern.js'
import { type FoundKey, type Order, orders, sorted } from '../../data/keyspace/sorted-keys.js'
import { Pair } from '../../protocol/etcd/pair.js'
import { bytes, defineCommand, parseLeaseId, UsageError } from '../framework/context.js'
import { decodeOptions, decodingFor, keysFlag } from '../framework/decoding.js'
import { fromHelp, separatorOf, sourceWord, tellEmpty, withSource } from '../framework/sources.js'
import { count, ValueError } from '../framework/values.js'
import type { Column } from '../output/column.js'
import type { Decoding } from '../output/decode.js'
import { humanSize } from '../output/numbers.js'
import type { Batches } from '../output/row-list.js'

export const findCommand = defineCommand({
  isPaged: true,
  words: (command) =>
    command
      .argument('[prefix]')
      .option(
        '--name <glob>',
        'glob for the last name of the key, or for the whole key if the glob has a /',
        glob,
      )
      .option('--regex <re>', 'regular expression for a part of the key', regex)
      .option('--value <text>', 'text in the value')
      .option('--value-regex <re>', 'the same as a regular expression', regex)
      .option('--text <text>', 'text in the key or the value')
      .option('--newer-than <rev>', 'changed after this revision', count)
      .option('--larger <size>', 'value larger than this size: 500, 10k, 1M', sizeOf)
      .option('--lease <id>', 'the key has this lease (hexadecimal; 0: none)')
      .option('-l, --long', 'also print the size of the value and the last revision')
      .option(
        '--sort-by <order>',
        'size (largest first) or revision (newest first); reads all keys before it prints',
        orderOf,
      )
      .option('-0, --null', 'end each key with a NUL byte, for xargs -0', false)
      .option('--decode', 'print decoded values, and search them with --value', false)
      .option(...keysFlag)
      .option('--from <source>', fromHelp, sourceWord)
      .option('--separator <string>', 'separator between names', '/'),
  options(flags, args) {
    const [prefix = '', ...rest] = args
    if (rest.length > 0) throw new UsageError('find takes one prefix')
    const { name, value, newerThan, larger: largerThan, lease, from } = flags
    const separator = separatorOf(flags.separator)
    const isWhole = name?.text.includes(flags.separator)
    const search: Search = {
      ...{ newerThan, largerThan, separator, valueRegex: flags.valueRegex },
      name: isWhole ? undefined : name?.pattern,
      regexes: [isWhole ? name?.pattern : undefined, flags.regex].filter(
        (one) => one !== undefined,
      ),
      value: value === undefined ? undefined : bytes(value),
      text: flags.text === undefined ? undefined : bytes(flags.text),
      lease: lease === undefined ? undefined : parseLeaseId(lease),
    }
    const level = { prefix: bytes(prefix), separator }
    const { null: endsWithNul, long: isLong = false, sortBy: order } = flags
    return { level, search, endsWithNul, ...decodeOptions(flags), isLong, from, order }
  },
  async run(ctx, options) {
    const { level, endsWithNul, isLong, order } = options
    const decoding = await decodingFor(ctx.files, options)
    let unreadCount = 0
    const unread = (): number => unreadCount++
    const read: Search['read'] = decoding && ((value, key) => decoding.text(value, key, unread))
    const search = { ...options.search, read }
    const shown = [
      ...columns,
      ...(isLong ? [sizeColumn] : []),
      ...(decoding === undefined ? [] : [valueColumn(decoding)]),
    ]
    await withSource(ctx, options.from, async (source) => {
      if (source.level !== undefined && search.newerThan !== undefined) {
        throw new UsageError(`${source.name} is an export: it has no revisions for --newer-than`, 1)
      }
      let isEmpty = true
      const detail =
        decoding === undefined ? detailFor(search, isLong || order === 'size') : 'values'
      const matches = matcher(search)
      const isWanted = (pair: Pair): boolean => {
        isEmpty = false
        return matches(pair)
      }
      async function* found(): AsyncGenerator<Iterable<Pair>> {
        for (const range of rangesOf(level)) {
          const options = { detail, isWanted }
          yield* source.passingPairs?.(range, options) ?? source.pairs(range, options)
        }
      }
      const rows: Batches<FoundKey> =
        order === undefined
          ? found()
          : [await sorted(found(), { order, withValues: decoding !== undefined })]
      await ctx.printRows(shown, rows, (out, pair) => {
        if (isLong) out.text(figures(pair))
        if (endsWithNul) out.bytes(pair.key).text('\0')
        else if (pair instanceof Pair) out.lineOf(pair.bytes, pair.keyFrom, pair.keyTo)
        else out.line(pair.key)
        if (decoding !== undefined && !endsWithNul) out.valueLine(pair)
      })
      if (isEmpty) await tellEmpty(ctx, source, level)
      if (unreadCount > 0) {
        const values = unreadCount === 1 ? '1 value is' : `${unreadCount} values are`
        ctx.warn(`${values} encrypted or damaged, so they may match or not\n`)
      }
    })
  },
})

const glob = (text: string) => ({ text, pattern: compiled(globPattern, text) })
const regex = (text: string): Pattern => compiled(regexPattern, text)

function compiled(compile: (text: string) => Pattern, text: string): Pattern {
  try {
    return compile(text)
  } catch (error) {
    if (error instanceof SyntaxError) throw new ValueError(error.message)
    throw error
  }
}

function orderOf(text: string): Order {
  const order = orders.find((one) => one === text)
  if (order !== undefined) return order
  throw new ValueError(`must be one of ${orders.join(', ')}`)
}

const units: Readonly<Record<string, number>> = { '': 1, k: 1e3, m: 1e6, g: 1e9 }

/** As sizes are printed: 10k is 10,000 bytes, 10Ki is 10,240. */
export function sizeOf(text: string): number {
  const [, digits, unit = '', binary] = /^(\d+(?:\.\d+)?)\s*([kmg]?)(i?)b?$/i.exec(text) ?? []
  if (digits === undefined) throw new ValueError('a size is a number, such as 500, 10k or 1M')
  const factor = units[unit.toLowerCase()] ?? 1
  return Number(digits) * (binary ? 1024 ** Math.round(Math.log10(factor) / 3) : factor)
}

const columns: readonly Column<FoundKey>[] = [
  { name: 'key', isLeft: true, value: ({ key }) => key },
  // An export has none.
  { name: 'createRevision', value: ({ createRevision }) => createRevision || undefined },
  { name: 'modRevision', value: ({ modRevision }) => modRevision || undefined },
  { name: 'version', value: ({ version }) => version || undefined },
]

const sizeColumn: Column<FoundKey> = {
  name: 'size',
  value: ({ valueSize }) => valueSize,
  cell: ({ valueSize }) => humanSize(valueSize),
}

const valueColumn = ({ decode }: Decoding): Column<FoundKey> => ({
  name: 'value',
  isLeft: true,
  value: ({ key, value }) => decode(value, key) ?? value,
})

const figures = ({ valueSize, modRevision }: FoundKey): string =>
  `${humanSize(valueSize).padStart(8)} ${String(modRevision || '').padStart(10)}  `
