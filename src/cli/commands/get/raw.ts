// This module implements `get --raw`, which prints the exact bytes of one value or of one field.

import { RangeResponse } from '../../../protocol/etcd/gen/rpc.js'
import { type CommandContext, type CommandLine, UsageError } from '../../command.js'
import { globalFlags } from '../../command-line/flags/global-flags.js'
import { originOf } from '../../command-line/flags/settings.js'
import { withoutTitle } from '../../output/selection/column-titles.js'
import { isValuePath } from '../../output/selection/field-names.js'
import type { PrintKeys, ReadOptions } from './read.js'

/** The flags of `get` that select the value, or that make no difference for a single value. */
const honoredFlags: readonly string[] = [
  ...['raw', 'exit-code', 'print-value-only', 'consistency', 'stream', 'rev', 'from', 'snapshot'],
  ...['min-create-rev', 'max-create-rev', 'min-mod-rev', 'max-mod-rev'],
  ...['limit', 'order', 'sort-by', 'default', 'expect-count'],
]

/** With --columns, these flags decide what the fields of the value are. */
const fieldFlags: readonly string[] = ['columns', 'decode', 'encryption-provider-config']

/** The global flags that change how a value is printed. `formats` of `get` checks --write-out. */
const formattingFlags: readonly string[] = ['hex', 'columns']

const isHonored = (name: string): boolean =>
  honoredFlags.includes(name) ||
  (globalFlags.some((flag) => flag.name === name) && !formattingFlags.includes(name))

/** Throws if the command line asks for more than the bytes of one value or of one of its fields. */
export function checkRawFlags({ explicitFlags, values }: CommandLine, args: readonly string[]) {
  const { columns } = values
  const isField =
    Array.isArray(columns) && columns.length === 1 && isValuePath(withoutTitle(columns[0]))
  const flag = [...explicitFlags].find(
    (name) => !isHonored(name) && !(isField && fieldFlags.includes(name)),
  )
  if (flag === undefined && args.length === 1) return
  const conflict = flag === undefined ? 'a range' : `--${flag}`
  const exception =
    flag === 'columns' ? ', unless that names one field of it, such as value.host' : ''
  throw new UsageError(
    `--${values.raw ? 'raw' : 'default'} prints the exact bytes of one value, ` +
      `and cannot be combined with ${conflict}${exception}`,
  )
}

/** Prepares to print the value, or the field that --columns names. */
export async function prepareRawValue(
  ctx: CommandContext,
  options: ReadOptions & { exitCode: boolean; defaultValue: Buffer | undefined },
): Promise<PrintKeys> {
  const hasField = originOf('columns', ctx.settings) === 'flag'
  const fields = hasField ? await import('./raw-field.js') : undefined
  return async (reader) => {
    let count = 0
    for await (const message of reader.read(options.request)) {
      const [kv] = RangeResponse.decode(message).kvs
      if (kv === undefined) continue
      count = 1
      if (fields) await fields.printRawField(ctx, kv, options)
      else await ctx.out.write(kv.value)
    }
    return count
  }
}
