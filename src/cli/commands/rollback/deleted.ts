// `rollback --deleted` restores the deleted keys below a prefix with their last values. Keys from
// several deletions need a confirmation, because some were probably deleted on purpose.

import type { DeletedKeysQuery } from '../../../data/keyspace/deleted/deleted-keys.js'
import {
  type DeletionGroup,
  type DeletionGroups,
  groupByDeletion,
  planUndelete,
} from '../../../data/keyspace/deleted/plan-undelete.js'
import { LiveLeases } from '../../../data/keyspace/plans/kept-leases.js'
import { describeEmptySource } from '../../../data/keyspace/plans/plan-checks.js'
import type { Source } from '../../../data/keyspace/sources/source.js'
import { formatCount } from '../../../platform/plural.js'
import type { CommandContext } from '../../command.js'
import { displayText } from '../../output/text/display-text.js'
import { confirmAction, executePlan, type PlanFlags } from '../../runtime/plans/execute-plan.js'
import {
  formatDeletionTime,
  openDeletedKeys,
  reportSearch,
} from '../../runtime/sources/deleted-flags.js'
import type { Destination } from '../../runtime/sources/destination.js'

/** Restores in `cluster` what `source` has of its deleted keys. The two may be the same. */
export async function restoreDeletedKeys(
  ctx: CommandContext,
  { source, cluster, destination }: { source: Source; cluster: Source; destination: Destination },
  options: PlanFlags & Pick<DeletedKeysQuery, 'directory' | 'since'>,
): Promise<void> {
  const { directory, since, leases = 'skip' } = options
  const target = source === cluster ? undefined : cluster
  const deleted = await openDeletedKeys(ctx, source, { directory, since, target, withValues: true })
  const { recreatedKeys } = deleted
  if (recreatedKeys.count > 0) {
    ctx.warning(
      'these deleted keys are not restored, because they have been created again: ' +
        recreatedKeys.format(displayText),
    )
  }
  const liveLeases = leases === 'keep' ? new LiveLeases(destination) : undefined
  const deletions = await groupByDeletion(deleted, { leases }, liveLeases)
  const { keyCount } = deletions
  if (keyCount === 0) reportSearch(ctx, deleted, { prefix: directory.prefix, keyCount })
  const needsConfirmation = !isOneDeletion(deletions)
  const shortfall = recreatedKeys.count > 0 ? 'some deleted keys were not restored' : undefined
  // If keys exist, an earlier run may have restored them.
  const emptiness = keyCount === 0 ? await describeEmptySource(cluster, directory) : undefined
  const plan = {
    destination,
    source,
    isRollback: true,
    changes: () => planUndelete(deleted, { leases }),
    fetchLeaseTtl: deleted.ttlOf,
    incompleteness:
      deleted.incompleteness ??
      describeOutdatedValues(deletions, deleted.lastGapEnd) ??
      (emptiness && `no key was restored, and ${emptiness}`),
    shortfall: keyCount === 0 ? 'no key was restored' : shortfall,
    ...(needsConfirmation && { confirm: () => confirmDeletions(ctx, deletions, cluster.name) }),
  }
  await executePlan(ctx, plan, options)
}

/** A key that was deleted after the source ends is no such case: the user has chosen the source. */
function describeOutdatedValues({ unrecordedAfter }: DeletionGroups, lastGapEnd: number) {
  if (unrecordedAfter >= lastGapEnd) return undefined
  const problem = 'keys that were deleted in a gap of the history may get outdated values'
  return `${problem}; check them, or leave them out with --since ${lastGapEnd + 1}`
}

/** Keys that disappeared in a gap may come from any number of deletions. */
const isOneDeletion = ({ groups, keyCount }: DeletionGroups): boolean =>
  keyCount <= 1 || (groups.length === 1 && groups[0]?.deletion.revision !== undefined)

async function confirmDeletions(
  ctx: CommandContext,
  { groups, keyCount }: DeletionGroups,
  targetName: string,
): Promise<void> {
  const earlierCount = groups.reduce((rest, group) => rest - group.keyCount, keyCount)
  const lines = groups.map(formatGroup)
  if (earlierCount > 0) lines.push(`earlier: ${formatCount(earlierCount, 'key')}`)
  ctx.writeStderr(lines.map((line) => `  ${line}\n`).join(''))
  const origin = groups.length > 1 ? 'several deletions' : 'deletions whose revision is unknown'
  const action = `restore ${keyCount} keys from ${origin}`
  await confirmAction(ctx, { action, targetName })
}

function formatGroup({ deletion, keyCount, firstKeys }: DeletionGroup): string {
  const { revision, revisionBefore, time } = deletion
  const when = revision === undefined ? `after revision ${revisionBefore}` : `revision ${revision}`
  const timeText = time === undefined ? '' : `, ${formatDeletionTime(deletion)}`
  const keys = [...firstKeys.map(displayText), ...(keyCount > firstKeys.length ? ['…'] : [])]
  return `${when}${timeText}: ${formatCount(keyCount, 'key')} (${keys.join(', ')})`
}
