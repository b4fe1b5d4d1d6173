// `compaction <revision>` discards the history of all keys before a revision.

import type { Connection } from '../../connection/connect.js'
import { isEtcdError } from '../../protocol/etcd/rpc-errors.js'
import { parseDecimalInt64, parseInt64, ValueError } from '../framework/arguments/flag-values.js'
import { requireSingleCluster } from '../framework/cluster/single-cluster.js'
import {
  argToBytes,
  type CommandContext,
  CommandError,
  defineCommand,
  requireOneArg,
  UsageError,
} from '../framework/command.js'
import { warnOfBackupGap } from '../framework/sources/backup-gap.js'

export interface CompactionOptions {
  revision: bigint
  /**
   * The number of revisions to keep before the current one. If it is set, `revision` is ignored.
   */
  keep?: bigint
  /** Whether to wait until the old revisions are physically removed. */
  physical: boolean
  yes: boolean
}

export const compactionCommand = defineCommand({
  declareArgs: (command) =>
    command
      .argument('[revision]')
      .option('--physical', 'wait until the old revisions are physically removed', false)
      .option('--keep <revisions>', 'keep this many revisions before the newest one', parseKeep)
      .option('--yes', "with --keep: do not ask if the context's backup lacks revisions", false),
  options: parseCompactionOptions,
  async run(ctx, { revision: requestedRevision, keep, physical, yes }) {
    await requireSingleCluster(ctx)
    const connection = await ctx.connect()
    const { kv } = connection
    const revision =
      keep === undefined ? requestedRevision : await computeRevisionForKeep(ctx, connection, keep)
    if (revision === undefined) return
    // Like etcdctl, the command never asks about a revision that the user has named.
    await checkBackup(ctx, revision, { mayAsk: keep !== undefined && !yes })
    try {
      await kv.compact({ revision: String(revision), physical }, ctx.commandTimeout())
    } catch (error) {
      // --keep names a goal, which an earlier compaction has reached. With --physical, the server
      // sends this error only after that compaction has finished.
      const isCompacted = isEtcdError(error, 'compacted')
      if (keep === undefined || !isCompacted) throw error
      return ctx.hint(
        `nothing to compact: the cluster is already compacted up to revision ${revision}`,
      )
    }
    await ctx.write(`compacted revision ${revision}\n`)
  },
})

async function checkBackup(ctx: CommandContext, revision: bigint, { mayAsk }: { mayAsk: boolean }) {
  if (!(await warnOfBackupGap(ctx, revision)) || !mayAsk || !ctx.isInteractive) return
  if (!(await ctx.confirm('Compact anyway?')))
    throw new CommandError('nothing compacted', { code: 'conditionNotMet' })
}

/** --keep is not a flag of etcdctl, so its error does not need Go's wording. */
function parseKeep(text: string): bigint {
  try {
    return parseInt64(text)
  } catch (error) {
    if (!(error instanceof ValueError)) throw error
    throw new ValueError('must be a number of revisions, such as 1000')
  }
}

export function parseCompactionOptions(
  { physical, keep, yes = false }: { physical: boolean; keep?: bigint | undefined; yes?: boolean },
  args: readonly string[],
): CompactionOptions {
  if (keep !== undefined) {
    if (args.length > 0) throw new UsageError('compaction takes a revision or --keep, not both')
    if (keep < 0n) throw new UsageError(`--keep ${keep}: the value must not be negative`)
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

/** Returns the compaction revision for --keep, or undefined if there is nothing to compact. */
async function computeRevisionForKeep(
  ctx: CommandContext,
  connection: Connection,
  keep: bigint,
): Promise<bigint | undefined> {
  const currentRevision = await readCurrentRevision(ctx, connection)
  const revision = currentRevision - keep
  if (revision > 0n) return revision
  ctx.hint(
    `nothing to compact: --keep ${keep} keeps all revisions; the newest is ${currentRevision}`,
  )
  return undefined
}

/**
 * A compaction needs no permission for any key, so a user who may not read gets the revision from
 * the member's status. The compaction itself then shows whether the user may compact.
 */
async function readCurrentRevision(ctx: CommandContext, { kv, maintenance }: Connection) {
  const budget = ctx.startCommandTimeout()
  const request = { key: argToBytes('\0'), count_only: true }
  const { header } = await kv.range(request, budget()).catch((error: unknown) => {
    if (!isEtcdError(error, 'permissionDenied')) throw error
    return maintenance.status(budget())
  })
  return BigInt(header?.revision ?? '0')
}
