// `compaction <revision>` discards the history of all keys before a revision.

import { defineCommand, etcdctl, UsageError } from '../command.js'
import { parseDecimalInt64, ValueError } from '../command-line/arguments/flag-values.js'
import { requireOneArg } from '../command-line/arguments/text-argument.js'
import { type CompactionOptions, compact } from './compaction/compact.js'
import { checkKeep, parseKeep } from './compaction/keep.js'

export const compactionCommand = defineCommand({
  origin: etcdctl('physical'),
  declareArgs: (command) =>
    command
      .argument('[revision]')
      .option('--physical', 'wait until the old revisions are physically removed', false)
      .option('--keep <revisions>', 'keep this many revisions before the newest one', parseKeep)
      .option('--yes', "compact even if the context's backup lacks revisions", false),
  options: parseCompactionOptions,
  async run(ctx, options) {
    await compact(ctx, options, ctx.commandTimeout())
  },
})

export function parseCompactionOptions(
  { physical, keep, yes = false }: { physical: boolean; keep?: bigint | undefined; yes?: boolean },
  args: readonly string[],
): CompactionOptions {
  if (keep !== undefined) {
    if (args.length > 0) throw new UsageError('compaction takes a revision or --keep, not both')
    checkKeep('--keep', keep)
    return { revision: 0n, keep, physical, yes }
  }
  const text = requireOneArg(args, 'compaction command needs 1 argument')
  try {
    return { revision: parseDecimalInt64(text), physical, yes }
  } catch (error) {
    if (!(error instanceof ValueError)) throw error
    throw new UsageError(error.message, 'failure')
  }
}
