// This module plans the renaming of a key and of the keys under it within one cluster, and the undo
// of that. Each key becomes one change of both names, which applies only if neither has changed.
import { rangesOverlap } from '../../../protocol/etcd/key-range.js'
import { directoryRanges, type KeyDirectory } from '../key-directory.js'
import { lookUpKeys } from '../sources/key-lookup.js'
import type { Source } from '../sources/source.js'
import { isSkipped, type PlanItem, type PlannedChange, type PlanRules, planChange } from './plan.js'

/** A move of the keys of `from` to `to`. The two do not overlap. */
export interface Move {
  readonly from: KeyDirectory
  readonly to: KeyDirectory
}

/** Yields the plan of a move. A key that `rules` skip keeps its old name. */
export async function* planMove(
  cluster: Source,
  { from, to }: Move,
  rules: Omit<PlanRules, 'prune'>,
): AsyncGenerator<readonly PlanItem[], void, undefined> {
  const newName = (key: Buffer): Buffer =>
    Buffer.concat([to.prefix, key.subarray(from.prefix.length)])
  for (const range of directoryRanges(from)) {
    for await (const kvs of cluster.keyValues(range, { detail: 'values' })) {
      const newKeys = kvs.map(({ key }) => newName(key))
      let offset = 0
      for await (const existing of lookUpKeys(cluster, newKeys)) {
        yield kvs.slice(offset, offset + existing.length).map((kv, index) => {
          // The value is written even if the new key already has it, so that the deletion always
          // depends on a write of the same transaction.
          const difference = { key: newName(kv.key), before: existing[index], after: kv }
          const write = planChange(difference, { ...rules, prune: false })
          if (isSkipped(write)) return write
          const deletion = { key: kv.key, before: kv, value: undefined, lease: 0n }
          return { ...write, movedFrom: { ...deletion, expectedModRevision: kv.modRevision } }
        })
        offset += existing.length
      }
    }
  }
}

/**
 * Yields the plan that undoes a move. `planRevert` reverts the move's revisions in one directory.
 * A new name is reverted only together with its old one, because it may otherwise hold the only
 * copy of the value. The changes of the new names are held in memory.
 */
export async function* planMoveBack(
  { from, to }: Move,
  planRevert: (directory: KeyDirectory) => AsyncIterable<readonly PlanItem[]>,
): AsyncGenerator<readonly PlanItem[], void, undefined> {
  const nameIn = ({ prefix }: KeyDirectory, key: Buffer): string =>
    key.toString('latin1', prefix.length)
  const removals = new Map<string, PlannedChange>()
  for await (const items of planRevert(to)) {
    for (const item of items) if (!isSkipped(item)) removals.set(nameIn(to, item.key), item)
    yield items.filter(isSkipped)
  }
  for await (const items of planRevert(from)) {
    yield items.map((item): PlanItem => {
      const name = nameIn(from, item.key)
      const movedFrom = removals.get(name)
      removals.delete(name)
      if (movedFrom === undefined) return item
      if (!isSkipped(item)) return { ...item, movedFrom }
      // Both names stay as they are, which is reported once, under the name that has the value.
      const skipReason = item.skipReason === 'newer' ? 'oldNameUsed' : item.skipReason
      return { ...item, key: movedFrom.key, skipReason }
    })
  }
  yield Array.from(removals.values(), ({ key }): PlanItem => ({ key, skipReason: 'renamed' }))
}

/** Returns whether a key can be both among the old and among the new names of `move`. */
export const isOverlapping = ({ from, to }: Move): boolean =>
  directoryRanges(from).some((oldRange) =>
    directoryRanges(to).some((newRange) => rangesOverlap(oldRange, newRange)),
  )
