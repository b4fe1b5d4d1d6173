// `compaction <revision>` discards the history of all keys before a revision.

import type { KvClient } from '../../connection/codecs.js'
import { EtcdError } from '../../protocol/etcd/rpc-errors.js'
import { argToBytes, type CommandContext, defineCommand, UsageError } from '../framework/command.js'
import { parseDecimalInt64, parseInt64, ValueError } from '../framework/flag-values.js'
import { requireSingleCluster } from '../framework/single-cluster.js'

export interface CompactionOptions {
  revision: bigint
  /**
   * The number of revisions to keep before the current one. If it is set, `revision` is ignored.
   */
  keep?: bigint
  /** Whether to wait until the old revisions are physically removed. */
  physical: boolean
}

export const compactionCommand = defineCommand({
  declareArgs: (command) =>
    command
      .argument('[revision]')
      .option('--physical', 'wait until the old revisions are physically removed', false)
      .option('--keep <revisions>', 'keep this many revisions before the newest one', parseInt64),
  options: parseCompactionOptions,
  async run(ctx, { revision: requestedRevision, keep, physical }) {
    await requireSingleCluster(ctx)
    const { kv } = await ctx.connect()
    const revision =
      keep === undefined ? requestedRevision : await computeRevisionForKeep(ctx, kv, keep)
    if (revision === undefined) return
    try {
      await kv.compact({ revision: String(revision), physical }, ctx.startCommandTimeout()())
    } catch (error) {
      // --keep names a goal, which an earlier compaction has reached. With --physical, the server
      // sends this error only after that compaction has finished.
      const isCompacted = error instanceof EtcdError && error.code === 'compacted'
      if (keep === undefined || !isCompacted) throw error
      return ctx.warn(`nothing to compact: the history before ${revision} is already discarded\n`)
    }
    await ctx.write(`compacted revision ${revision}\n`)
  },
})

export function parseCompactionOptions(
  { physical, keep }: { physical: boolean; keep?: bigint | undefined },
  args: readonly string[],
): CompactionOptions {
  const [text, ...rest] = args
  if (keep !== undefined) {
    if (args.length > 0) throw new UsageError('compaction takes a revision or --keep, not both')
    if (keep < 0n) throw new UsageError(`--keep ${keep}: the value must not be negative`)
    return { revision: 0n, keep, physical }
  }
  if (text === undefined || rest.length > 0) {
    throw new UsageError('compaction command needs 1 argument')
  }
  try {
    return { revision: parseDecimalInt64(text), physical }
  } catch (error) {
    if (!(error instanceof ValueError)) throw error
    throw new UsageError(error.message, 1)
  }
}

/**
 * Computes and reports the compaction revision for --keep. Returns undefined if there is nothing to
 * compact.
 */
async function computeRevisionForKeep(
  ctx: CommandContext,
  kv: KvClient,
  keep: bigint,
): Promise<bigint | undefined> {
  const { header } = await kv.range(
    { key: argToBytes('\0'), count_only: true },
    ctx.startCommandTimeout()(),
  )
  const currentRevision = BigInt(header?.revision ?? '0')
  const revision = currentRevision - keep
  if (revision > 0n) {
    ctx.warn(`the newest revision is ${currentRevision}; discarding history before ${revision}\n`)
    return revision
  }
  ctx.warn(`nothing to compact: there are only ${currentRevision} revisions\n`)
  return undefined
}
