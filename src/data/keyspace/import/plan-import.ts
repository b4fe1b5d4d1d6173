// This module computes the plan of an import: the changes that bring the keys of a file into a
// cluster.
import type { KeyRange } from '../../../protocol/etcd/key-range.js'
import { destinationPrefix, directoryRanges, type KeyDirectory } from '../key-directory.js'
import { KeySample } from '../key-sample.js'
import { batchKeysMax } from '../key-values.js'
import { type Difference, mergeByKey } from '../plans/compare.js'
import {
  type DesiredSource,
  isSkipped,
  type PlanItem,
  type PlanRules,
  planChange,
  withReplacedPrefix,
} from '../plans/plan.js'
import type { Source } from '../sources/source.js'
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

/** The keys of an import that its user should know about. */
export interface NotableKeys {
  /** Keys of the file that have a lease in the cluster and need no write, so they expire. */
  readonly keepingLease: KeySample
  /** Keys that are not pruned, because they belong to an ignored file. */
  readonly ignored: KeySample
}

interface ImportSides {
  readonly current: Source
  readonly input: ImportInput
  readonly target: ImportTarget
}

/**
 * Returns a function that yields the plan. Every call yields the same items, because the revision
 * of `current` is pinned here. `onNotableKeys` is called after the first complete pass.
 */
export async function planImport(
  sides: ImportSides,
  rules: PlanRules,
  onNotableKeys?: (keys: NotableKeys) => void,
): Promise<() => AsyncIterable<readonly PlanItem[]>> {
  const { current, input, target } = sides
  const { desired, directory } = target
  const ranges = directoryRanges(directory)
  // The first read pins the revision. Without pruning, it covers just one of the file's keys,
  // because the prefix may contain millions of other keys.
  await current.countKeys(rules.prune ? ranges : await findFirstKeyRange(desired, ranges))
  let isReported = false
  return async function* () {
    const { planKey, notableKeys } = createKeyPlanner(input, rules)
    for await (const pairs of (rules.prune ? pairAllKeys : pairKeysOfFile)(sides, ranges))
      yield pairs.map(planKey).filter((item) => item !== undefined)
    if (!isReported) onNotableKeys?.(notableKeys)
    isReported = true
  }
}

/** `planKey` returns undefined for a key that needs no change, and fills `notableKeys`. */
function createKeyPlanner(input: ImportInput, importRules: PlanRules) {
  const rules = { ...importRules, mayOmitLeasedKeys: input.kind !== 'export' }
  const isUntouched = matchKeys(input.untouchedKeys)
  const notableKeys: NotableKeys = {
    keepingLease: new KeySample(),
    ignored: new KeySample(),
  }
  function planKey(pair: Difference): PlanItem | undefined {
    const { key, before, after } = pair
    if (after === undefined) {
      if (isUntouched(key)) return undefined
      if (!input.isIgnoredKey?.(key)) return planChange(pair, rules)
      notableKeys.ignored.add(key)
      return undefined
    }
    const item = before?.value.equals(after.value) ? undefined : planChange(pair, rules)
    const needsNoWrite = item === undefined || (isSkipped(item) && item.skipReason === 'there')
    if (needsNoWrite && after.lease === 0n && before?.lease !== 0n)
      notableKeys.keepingLease.add(key)
    return item
  }
  return { planKey, notableKeys }
}

/** Yields every key of the file or the cluster with its state in both, in key order. */
async function* pairAllKeys(
  { current, target: { desired } }: ImportSides,
  ranges: readonly KeyRange[],
): AsyncGenerator<readonly Difference[], void, undefined> {
  const options = { detail: 'values' } as const
  for (const range of ranges)
    yield* mergeByKey(current.keyValues(range, options), desired.keyValues(range, options))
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
 * Yields the keys of the file with their state in the cluster, in file order (which need not be key
 * order). Only these keys are looked up, because the cluster may have millions of others.
 */
async function* pairKeysOfFile(
  { current, input, target: { desired } }: ImportSides,
  ranges: readonly KeyRange[],
): AsyncGenerator<readonly Difference[], void, undefined> {
  const isTargetEmpty =
    input.source.keyCount >= emptinessCheckKeysMin &&
    (await current.countKeys(ranges)).every((keyCount) => keyCount === 0)
  for (const range of ranges) {
    for await (const kvs of desired.keyValues(range, { detail: 'values' })) {
      for (let index = 0; index < kvs.length; index += batchKeysMax) {
        const batch = kvs.slice(index, index + batchKeysMax)
        const existingKvs = isTargetEmpty ? [] : await current.get(batch.map(({ key }) => key))
        yield batch.map((after, position) => ({
          key: after.key,
          before: existingKvs[position],
          after,
        }))
      }
    }
  }
}
