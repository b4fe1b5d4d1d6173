// compaction <revision>: forgets what keys were before a revision.

import type { KvClient } from '../../connection/codecs.js'
import { bytes, type CommandContext, defineCommand, UsageError } from '../framework/context.js'
import { refuseMix } from '../framework/one-cluster.js'
import { decimal, int64, ValueError } from '../framework/values.js'

export interface CompactionOptions {
  revision: bigint
  /** How many revisions before the newest are kept, instead of a revision. */
  keep?: bigint
  physical: boolean
}

export const compactionCommand = defineCommand({
  words: (command) =>
    command
      .argument('[revision]')
      .option('--physical', 'wait until the space of old revisions is free', false)
      .option('--keep <revisions>', 'keep this many revisions before the newest one', int64),
  options: compactionOptions,
  async run(ctx, { revision: asked, keep, physical }) {
    await refuseMix(ctx)
    const { kv } = await ctx.connect()
    const revision = keep === undefined ? asked : await kept(ctx, kv, keep)
    if (revision === undefined) return
    await kv.compact({ revision: String(revision), physical }, ctx.commandBudget()())
    await ctx.write(`compacted revision ${revision}\n`)
  },
})

export function compactionOptions(
  { physical, keep }: { physical: boolean; keep?: bigint | undefined },
  args: readonly string[],
): CompactionOptions {
  const [text, ...rest] = args
  if (keep !== undefined) {
    if (args.length > 0) throw new UsageError('compaction takes a revision or --keep, not both')
    if (keep < 0n) throw new UsageError(`--keep ${keep}: nothing newer than now can be compacted`)
    return { revision: 0n, keep, physical }
  }
  if (text === undefined || rest.length > 0) {
    throw new UsageError('compaction command needs 1 argument')
  }
  try {
    return { revision: decimal(text), physical }
  } catch (error) {
    if (!(error instanceof ValueError)) throw error
    throw new UsageError(error.message, 1)
  }
}

/** The revision to compact, after saying so; undefined when there is nothing to do. */
async function kept(ctx: CommandContext, kv: KvClient, keep: bigint): Promise<bigint | undefined> {
  const { header } = await kv.range({ key: bytes('\0'), count_only: true }, ctx.commandBudget()())
  const newest = BigInt(header?.revision ?? '0')
  const revision = newest - keep
  if (revision > 0n) {
    ctx.warn(`the newest revision is ${newest}; history before ${revision} will be gone\n`)
    return revision
  }
  ctx.warn(`nothing to compact: there are only ${newest} revisions\n`)
  return undefined
}
