// This module compacts the history, for `compaction` and `defrag --compact`.

import type { Connection } from '../../../connection/connect.js'
import type { CallOptions } from '../../../connection/contracts/calls.js'
import { isEtcdError } from '../../../protocol/etcd/rpc-errors.js'
import { argToBytes, type CommandContext, CommandError } from '../../command.js'
import { requireSingleCluster } from '../../runtime/cluster/single-cluster.js'
import { warnOfBackupGap } from '../../runtime/guards/backup-gap.js'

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

/** Returns the revision before which the history is gone, or undefined if `keep` keeps it all. */
export async function compact(
  ctx: CommandContext,
  { revision: requestedRevision, keep, physical, yes }: CompactionOptions,
  callOptions: CallOptions,
): Promise<bigint | undefined> {
  await requireSingleCluster(ctx, { ignoresCommandTimeout: physical })
  const connection = await ctx.connect()
  const { kv } = connection
  const revision =
    keep === undefined ? requestedRevision : await computeRevisionForKeep(ctx, connection, keep)
  if (revision === undefined) return undefined
  await checkBackup(ctx, revision, { mayAsk: !yes && !ctx.isDropIn })
  try {
    await kv.compact({ revision: String(revision), physical }, callOptions)
    await ctx.out.write(`compacted revision ${revision}\n`)
  } catch (error) {
    // --keep names a goal, which an earlier compaction has reached. With --physical, the server
    // sends this error only after that compaction has finished.
    const isCompacted = isEtcdError(error, 'compacted')
    if (keep === undefined || !isCompacted) throw error
    ctx.hint(`nothing to compact: the cluster is already compacted up to revision ${revision}`)
  }
  return revision
}

async function checkBackup(ctx: CommandContext, revision: bigint, { mayAsk }: { mayAsk: boolean }) {
  if (!(await warnOfBackupGap(ctx, revision)) || !mayAsk) return
  if (!ctx.isInteractive) {
    const advice = 'let `backup follow` catch up, or add --yes to compact anyway'
    throw new CommandError(`nothing compacted: the backup could get a gap; ${advice}`, {
      code: 'conditionNotMet',
    })
  }
  if (!(await ctx.input.confirm('Compact anyway?')))
    throw new CommandError('nothing compacted', { code: 'conditionNotMet' })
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
  ctx.hint(`nothing to compact: the newest revision is ${currentRevision}, and ${keep} are kept`)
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
