// This module turns deleted keys into a plan that restores them. The plan only creates keys, and
// each only if it still does not exist, so it never overwrites or deletes anything.
import type { LiveLeases } from '../plans/kept-leases.js'
import { isSkipped, type LeaseRule, type PlanItem, planChange } from '../plans/plan.js'
import type { DeletedKey, DeletedKeys, Deletion } from './deleted-keys.js'

export interface UndeleteRules {
  readonly leases: LeaseRule
  /** Selects the keys to restore. By default, all are restored. */
  readonly isWanted?: ((key: DeletedKey) => boolean) | undefined
}

/** Returns the change that restores one key, or the reason why it is skipped. */
export const planRestoration = ({ kv }: DeletedKey, leases: LeaseRule): PlanItem =>
  planChange({ key: kv.key, before: undefined, after: kv }, { prune: false, onlyNew: true, leases })

/** Yields the plan. `deleted` must have been found with values. */
export async function* planUndelete(
  deleted: Pick<DeletedKeys, 'read'>,
  { leases, isWanted = () => true }: UndeleteRules,
): AsyncGenerator<readonly PlanItem[], void, undefined> {
  for await (const batch of deleted.read()) {
    yield batch.filter(isWanted).map((key) => planRestoration(key, leases))
  }
}

export interface DeletionGroup {
  readonly deletion: Deletion
  readonly keyCount: number
  /** The first `listedKeysMax` keys. */
  readonly firstKeys: readonly Buffer[]
}

export interface DeletionGroups {
  /** The newest `groupsMax` deletions, newest first. */
  readonly groups: readonly DeletionGroup[]
  /** The number of keys in all deletions, including those that are not in `groups`. */
  readonly keyCount: number
  /** The lowest `revisionBefore` of the deletions whose revision is unknown, or Infinity. */
  readonly unrecordedAfter: number
}

const groupsMax = 10
const listedKeysMax = 3

/**
 * Groups the keys that `planUndelete` would restore by the deletion that removed them. With
 * `liveLeases`, keys whose lease has ended are left out.
 */
export async function groupByDeletion(
  deleted: Pick<DeletedKeys, 'read'>,
  { leases }: Pick<UndeleteRules, 'leases'>,
  liveLeases?: LiveLeases,
): Promise<DeletionGroups> {
  const groups: { deletion: Deletion; keyCount: number; firstKeys: Buffer[] }[] = []
  let keyCount = 0
  let unrecordedAfter = Number.POSITIVE_INFINITY
  for await (const batch of deleted.read()) {
    const ended = await liveLeases?.findEnded(batch.map(({ kv }) => kv.lease))
    for (const deletedKey of batch) {
      const { kv, deletion } = deletedKey
      if (isSkipped(planRestoration(deletedKey, leases)) || ended?.has(kv.lease)) continue
      keyCount++
      const { revision, revisionBefore } = deletion
      if (revision === undefined) unrecordedAfter = Math.min(unrecordedAfter, revisionBefore)
      const group = groups.find((other) => other.deletion.revisionBefore === revisionBefore)
      if (group === undefined) {
        groups.push({ deletion, keyCount: 1, firstKeys: [Buffer.from(kv.key)] })
        groups.sort((a, b) => b.deletion.revisionBefore - a.deletion.revisionBefore)
        groups.splice(groupsMax)
      } else if (group.keyCount++ < listedKeysMax) group.firstKeys.push(Buffer.from(kv.key))
    }
  }
  return { groups, keyCount, unrecordedAfter }
}
