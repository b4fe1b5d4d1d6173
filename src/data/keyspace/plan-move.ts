// This module plans the renaming of a key and of the keys under it, within one cluster. Each key
// becomes one change that writes the new name and deletes the old one, if neither has changed.
import { directoryRanges, type KeyDirectory } from './key-directory.js'
import { lookUpKeys } from './key-lookup.js'
import { type PlanItem, type PlanRules, planChange } from './plan.js'
import type { Source } from './source.js'

/**
 * Yields the plan that moves the keys of `from` to the prefix `to`. The two must not overlap. A key
 * that `rules` skip keeps its old name.
 */
export async function* planMove(
  cluster: Source,
  { from, to }: { from: KeyDirectory; to: Buffer },
  rules: Omit<PlanRules, 'prune'>,
): AsyncGenerator<readonly PlanItem[], void, undefined> {
  const newName = (key: Buffer): Buffer => Buffer.concat([to, key.subarray(from.prefix.length)])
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
          if (typeof write === 'string') return write
          const deletion = { key: kv.key, before: kv, value: undefined, lease: 0n }
          return { ...write, movedFrom: { ...deletion, expectedModRevision: kv.modRevision } }
        })
        offset += existing.length
      }
    }
  }
}
