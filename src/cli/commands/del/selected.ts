// This module deletes the keys that --where, --name and --regex select, as a plan. The keys are
// read at one revision, and a key that has changed since then stays.

import type { Guard, GuardError } from '../../../connection/contracts/guard.js'
import type { PlannedChange } from '../../../data/keyspace/plans/plan.js'
import { requireWritePermission, summarizePlan } from '../../../data/keyspace/plans/plan-checks.js'
import { DeleteRangeResponse } from '../../../protocol/etcd/gen/rpc.js'
import type { KeyRange } from '../../../protocol/etcd/key-range.js'
import type { CommandContext } from '../../command.js'
import { checkDryRunRefusal } from '../../runtime/contexts/dry-run-refusal.js'
import { applyPlan } from '../../runtime/plans/execute-plan.js'
import { openDestination } from '../../runtime/sources/destination.js'
import { withSource } from '../../runtime/sources/sources.js'
import { confirmSelection, printKeyRows } from './many-keys.js'
import { createSelection, type Selectors } from './selection.js'

interface SelectedDeletion {
  readonly range: KeyRange
  readonly selectors: Selectors
  readonly isDryRun: boolean
  /** Whether to prompt before deleting many keys. */
  readonly prompts: boolean
  /** Whether to prompt before deleting any key. */
  readonly isDoubtful: boolean
}

/** Returns the number of selected keys. */
export async function deleteSelected(
  ctx: CommandContext,
  { range, selectors, isDryRun, prompts, isDoubtful }: SelectedDeletion,
): Promise<number> {
  const { read, finish } = await createSelection(ctx, range, selectors)
  const destination = await openDestination(ctx)
  const { connection, call } = destination
  const count = await withSource(ctx, destination, async (source) => {
    if (isDryRun) return printSelection(ctx, read(source), connection.guard)
    async function* changes(): AsyncGenerator<PlannedChange[]> {
      for await (const kvs of read(source))
        yield kvs.map((kv) => ({
          key: kv.key,
          before: kv,
          expectedModRevision: kv.modRevision,
          value: undefined,
          lease: 0n,
        }))
    }
    async function printResult({ deletedCount }: { deletedCount: number }): Promise<void> {
      // The keys are deleted in many revisions, so the header is that of a later read.
      const read = await connection.kv
        .range({ key: range.key, count_only: true }, call)
        .catch(() => undefined)
      const response = DeleteRangeResponse.fromPartial({
        header: read?.header,
        deleted: String(deletedCount),
      })
      await ctx.out.print({ kind: 'del', response })
    }
    const plan = { destination, changes, fetchLeaseTtl: undefined, printResult }
    const limits = { guard: connection.guard, limit: 0 }
    const { deleted, guardError } = await summarizePlan(plan, limits, () => undefined)
    if (guardError !== undefined) throw guardError
    if (deleted.count === 0) await printResult({ deletedCount: 0 })
    else {
      await requireWritePermission(plan, destination)
      if (prompts) await confirmSelection(ctx, deleted, { isDoubtful })
      await applyPlan(ctx, plan, { total: deleted.count, leases: 'drop' })
    }
    return deleted.count
  })
  finish()
  return count
}

/** Returns the number of keys. The guard checks each selected key, and not their range. */
async function printSelection(
  ctx: CommandContext,
  batches: AsyncIterable<readonly { key: Buffer }[]>,
  guard: Guard | undefined,
): Promise<number> {
  let refusal: GuardError | undefined
  async function* checkedBatches() {
    for await (const kvs of batches) {
      for (const { key } of kvs)
        refusal = guard?.refusal({ key, range_end: Buffer.alloc(0) }, refusal)
      yield kvs
    }
  }
  const count = await printKeyRows(ctx, checkedBatches())
  checkDryRunRefusal(guard, refusal)
  return count
}
