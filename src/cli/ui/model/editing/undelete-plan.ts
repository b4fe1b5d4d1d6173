// This module finds the changes that restore deleted keys, and the equivalent `rollback` commands.

import type { DeletedKey } from '../../../../data/keyspace/deleted/deleted-keys.js'
import { planRestoration, planUndelete } from '../../../../data/keyspace/deleted/plan-undelete.js'
import { isSkipped, type PlannedChange } from '../../../../data/keyspace/plans/plan.js'
import type { Source } from '../../../../data/keyspace/sources/source.js'
import { bytesToArg } from '../../../framework/arguments/argument.js'
import { commandArgs } from '../../../framework/suggested/command-args.js'
import { openDeletedKeys } from '../history/deleted-rows.js'
import type { ChangeIntent } from '../protocol.js'

export interface UndeleteOutcome {
  /** The number of requested keys that are not restored because they had a lease. */
  readonly leasedCount: number
  readonly warnings: readonly string[]
  /** The arguments of the commands that together restore the same keys. */
  readonly commands: readonly (readonly string[])[]
}

/** Passes each change to `addStep`, which must copy its buffers. */
export async function collectUndeleteSteps(
  source: Source,
  { prefix, keys }: ChangeIntent & { what: 'undelete' },
  addStep: (step: PlannedChange) => void,
): Promise<UndeleteOutcome> {
  const deleted = await openDeletedKeys(source, { prefix })
  const selected = keys && new Set(keys)
  let [oldestSelected, newestOther] = [Infinity, -1]
  /** The selected keys below which other deleted keys lie. */
  const parents = new Set<string>()
  const isWanted = (deletedKey: DeletedKey): boolean => {
    const key = bytesToArg(deletedKey.kv.key)
    const { revisionBefore } = deletedKey.deletion
    if (selected?.has(key) ?? true) {
      oldestSelected = Math.min(oldestSelected, revisionBefore)
      return true
    }
    if (!isSkipped(planRestoration(deletedKey, 'skip')))
      newestOther = Math.max(newestOther, revisionBefore)
    for (const { index } of key.matchAll(/\//g)) {
      if (selected?.has(key.slice(0, index))) parents.add(key.slice(0, index))
    }
    return false
  }
  let leasedCount = 0
  for await (const batch of planUndelete(deleted, { leases: 'skip', isWanted })) {
    for (const item of batch) {
      if (isSkipped(item)) leasedCount++
      else addStep(item)
    }
  }
  const rollback = (path: string, flags: readonly string[]): readonly string[] =>
    commandArgs(['rollback'], [path], ['--deleted', ...flags])
  // One command suffices if the selection is everything that was deleted from some revision on.
  // Otherwise each key needs its own, in which `--separator //` excludes the keys below it.
  const sinceFlag = newestOther < 0 ? [] : ['--since', String(oldestSelected + 1)]
  const commands =
    keys === undefined || (newestOther < oldestSelected && oldestSelected !== Infinity)
      ? [rollback(prefix, sinceFlag)]
      : keys.map((key) => rollback(key, parents.has(key) ? ['--separator', '//'] : []))
  return { leasedCount, warnings: deleted.warnings, commands }
}
