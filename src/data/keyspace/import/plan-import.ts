// This module computes the plan of an import: the changes that bring the keys of a file into a
// cluster.
import type { KeyRange } from '../../../connection/key-range.js'
import { destinationPrefix, directoryRanges, type KeyDirectory } from '../key-directory.js'
import { batchKeysMax } from '../key-values.js'
import {
  type DesiredSource,
  type PlanItem,
  type PlanRules,
  planChange,
  planSync,
  withReplacedPrefix,
} from '../plan.js'
import type { Source } from '../source.js'
import { matchKeys } from './key-set.js'
import type { ImportInput } from './open-input.js'

/** The keys of an input under the names that they get in the cluster. */
export interface ImportTarget {
  readonly directory: KeyDirectory
  readonly desired: DesiredSource
}

/** Moves the keys of `input` to `toPrefix`, unless that is undefined or they are already there. */
export function relocateInput({ source }: ImportInput, toPrefix: Buffer | undefined): ImportTarget {
  const { prefix: from, separator } = source.directory
  const to = toPrefix === undefined ? from : destinationPrefix(from, toPrefix, separator)
  const desired = to.equals(from) ? source : withReplacedPrefix(source, { from, to })
  return { directory: { prefix: to, separator }, desired }
}

/**
 * Returns a function that yields the plan. Every call yields the same items, because the revision
 * of `current` is pinned here.
 */
export async function planImport(
  { current, input, target }: { current: Source; input: ImportInput; target: ImportTarget },
  rules: PlanRules,
): Promise<() => AsyncIterable<readonly PlanItem[]>> {
  const { desired, directory } = target
  const ranges = directoryRanges(directory)
  // The first read pins the revision. Without pruning, it covers just one of the file's keys,
  // because the prefix may contain millions of other keys.
  await current.countKeys(rules.prune ? ranges : await findFirstKeyRange(desired, ranges))
  if (!rules.prune) {
    const count = input.source.keyCount
    return () => planChangesWithoutPruning({ current, desired, count }, ranges, rules)
  }
  // A key with a lease belongs to a running program, so a hand-written file never lists it.
  const keepsLeased = input.kind !== 'export'
  const isUntouched = matchKeys(input.untouchedKeys)
  const isWanted = (item: PlanItem): boolean =>
    typeof item === 'string' || item.value !== undefined || !isUntouched(item.key)
  return async function* () {
    for await (const batch of planSync({ current, desired }, ranges, { ...rules, keepsLeased }))
      yield batch.filter(isWanted)
  }
}

/** Returns a range for only the first key of `input`, or no range if it has no keys. */
async function findFirstKeyRange(
  input: DesiredSource,
  ranges: readonly KeyRange[],
): Promise<KeyRange[]> {
  for (const range of ranges) {
    for await (const [kv] of input.keyValues(range)) {
      if (kv !== undefined) return [{ key: kv.key, range_end: Buffer.alloc(0) }]
    }
  }
  return []
}

/**
 * If the input has at least this many keys, the import first checks whether the target ranges are
 * empty, which makes the per-key lookups unnecessary.
 */
const emptinessCheckKeysMin = 100_000

/**
 * Yields the changes to write, in file order (which need not be key order). Only the keys in the
 * file are looked up, because the cluster may have millions of others.
 */
async function* planChangesWithoutPruning(
  {
    current,
    desired: input,
    count,
  }: { current: Pick<Source, 'get' | 'countKeys'>; desired: DesiredSource; count: number },
  ranges: readonly KeyRange[],
  rules: PlanRules,
): AsyncGenerator<readonly PlanItem[], void, undefined> {
  const isTargetEmpty =
    count >= emptinessCheckKeysMin &&
    (await current.countKeys(ranges)).every((keyCount) => keyCount === 0)
  for (const range of ranges) {
    for await (const kvs of input.keyValues(range, { detail: 'values' })) {
      for (let index = 0; index < kvs.length; index += batchKeysMax) {
        const batch = kvs.slice(index, index + batchKeysMax)
        const existingKvs = isTargetEmpty ? [] : await current.get(batch.map(({ key }) => key))
        const changes: PlanItem[] = []
        for (const [batchIndex, after] of batch.entries()) {
          const before = existingKvs[batchIndex]
          if (before?.value.equals(after.value)) continue
          changes.push(planChange({ key: after.key, before, after }, rules))
        }
        yield changes
      }
    }
  }
}
