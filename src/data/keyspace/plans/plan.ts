// This module computes a plan: the writes that make a cluster match another source. It turns
// differences and rules into changes, each with the mod revision that its key must still have when
// it is written. `applyChanges` executes them. Below, `a=1@7` is the key a with value 1 and mod
// revision 7, and `-` is a missing key:
//
//     current  desired    change
//     -        a=1        write a, if it does not exist
//     a=1@7    a=2        write a, if its mod revision is still 7
//     a=1@7    -          delete a, if its mod revision is still 7; only with `prune`
//
// `planChange` applies the lease rule. A key cannot gain a lease without a new mod revision, so
// its decision still holds when the change is written. `LiveLeases` handles leases that have ended.

import { openEnd } from '../../../protocol/etcd/key-order.js'
import { type KeyRange, prefixRange } from '../../../protocol/etcd/key-range.js'
import type { KeyValueView } from '../../../protocol/etcd/key-value-view.js'
import { createKeyValue } from '../key-values.js'
import { lookUpKeys } from '../sources/key-lookup.js'
import type { ComparableSource, ReadOptions, Source } from '../sources/source.js'
import { type CompareOptions, compareSources } from './compare.js'

export const leaseRules = ['skip', 'keep', 'renew', 'drop'] as const
/**
 * What to do with leased keys, which are the locks and registrations of running programs. 'skip'
 * changes no key that has a lease in the source or in the target. The other rules overwrite and
 * delete leased keys of the target like any others. They put a leased key of the source on the same
 * lease ('keep'), on a new lease with the same TTL ('renew'), or on none ('drop').
 */
export type LeaseRule = (typeof leaseRules)[number]

export interface PlanRules {
  /** Whether keys that exist only in the target are deleted. */
  prune: boolean
  /**
   * Set if the source is not a complete copy of a store, such as a hand-written file. The absence
   * of a leased key from it means nothing, so no lease rule deletes that key.
   */
  mayOmitLeasedKeys?: boolean
  /** Whether keys that already exist are left unchanged. */
  onlyNew: boolean
  leases: LeaseRule
  /** Set if the source is an earlier state of the target, so that `isRestored` compares keys. */
  isRestore?: boolean
}

export interface PlannedChange {
  readonly key: Buffer
  /** The current value and lease of the key, or undefined if it does not exist. */
  readonly before: { readonly value: Buffer; readonly lease: bigint } | undefined
  /** The mod revision that the key must still have; 0 means that it must not exist. */
  readonly expectedModRevision: number
  /** The value to write, or undefined to delete the key. */
  readonly value: Buffer | undefined
  /** The key's lease in the source, or 0n if it is to be written without one. */
  readonly lease: bigint
  /**
   * For a key that is being renamed: the change that removes its value from the previous name.
   * Both are one change, so that whatever filters or splits a plan cannot keep only the removal.
   */
  readonly movedFrom?: PlannedChange
}

/** Returns one change for each key that `changes` touch: a move is a write and a deletion. */
export const changesByKey = (changes: readonly PlannedChange[]): readonly PlannedChange[] =>
  changes.some(({ movedFrom }) => movedFrom !== undefined)
    ? changes.flatMap(({ movedFrom, ...change }) => (movedFrom ? [change, movedFrom] : [change]))
    : changes

/** Why a difference is not turned into a change. */
export type SkipReason =
  /** The key is not written, because it has a lease in the source or in the target. */
  | 'leasedWrite'
  /** The creation of the key is not reverted, because the key has a lease. */
  | 'leasedDeletion'
  /** The key is not pruned, because it has a lease, so a running program has registered it. */
  | 'leasedOmission'
  /** The key exists only in the target, and `prune` would delete it. */
  | 'extra'
  /** The key exists only in the target, and `prune` would not delete it, because it has a lease. */
  | 'leasedExtra'
  /** The key already exists. */
  | 'there'
  /** The key was modified after the changes that are being reverted. */
  | 'newer'
  /** A moved key cannot get its old name back, because that name was written again. */
  | 'oldNameUsed'
  /** A moved key cannot get its old name back for another reason. */
  | 'renamed'

export interface SkippedKey {
  readonly key: Buffer
  readonly skipReason: SkipReason
  /** For 'leasedWrite' and 'newer', the key's lease on each side, or 0n if it has none there. */
  readonly leases?: { readonly source: bigint; readonly target: bigint }
}

export type PlanItem = PlannedChange | SkippedKey

export const isSkipped = (item: PlanItem): item is SkippedKey => 'skipReason' in item

type LeasedSides = Readonly<Record<'before' | 'after', { readonly lease?: bigint } | undefined>>

/** Returns whether a key has a lease on either side, so that the rule 'skip' leaves it alone. */
export const involvesLease = ({ before, after }: LeasedSides): boolean =>
  (before?.lease ?? 0n) !== 0n || (after?.lease ?? 0n) !== 0n

/** What a plan needs of a `Difference`. A desired state need not come from a source. */
interface KeyStates {
  readonly key: Buffer
  readonly before: Pick<KeyValueView, 'value' | 'lease' | 'modRevision'> | undefined
  readonly after: Pick<KeyValueView, 'value' | 'lease'> | undefined
}

/** Returns the change that resolves one difference, or the reason why `rules` skip it. */
export function planChange(difference: KeyStates, rules: PlanRules): PlanItem {
  const { key, before, after } = difference
  const expectedModRevision = before?.modRevision ?? 0
  const skipsLeased = rules.leases === 'skip' || (after === undefined && rules.mayOmitLeasedKeys)
  const isLeftAlone = skipsLeased && involvesLease(difference)
  if (after === undefined) {
    if (!rules.prune) return { key, skipReason: isLeftAlone ? 'leasedExtra' : 'extra' }
    if (isLeftAlone) return { key, skipReason: 'leasedOmission' }
    return { key, before, expectedModRevision, value: undefined, lease: 0n }
  }
  if (before !== undefined && rules.onlyNew) return { key, skipReason: 'there' }
  if (isLeftAlone)
    return {
      key,
      skipReason: 'leasedWrite',
      leases: { source: after.lease, target: before?.lease ?? 0n },
    }
  const lease = rules.leases === 'drop' ? 0n : after.lease
  return { key, before, expectedModRevision, value: after.value, lease }
}

/**
 * Returns whether a restore has nothing to do for a key: it has its old value, and the restore
 * would neither give it a lease nor take one away. A program that has restarted has another lease,
 * which is no change.
 */
function isRestored({ before, after }: KeyStates, leases: LeaseRule): boolean {
  if (before === undefined || after === undefined) return before === after
  const wouldGainLease = before.lease === 0n && after.lease !== 0n && leases !== 'drop'
  const wouldLoseLease = before.lease !== 0n && after.lease === 0n
  return !wouldGainLease && !wouldLoseLease && before.value.equals(after.value)
}

/** Returns the options of `compareSources` that find the keys which a restore has to change. */
export const restoreComparison = (leases: LeaseRule): CompareOptions => ({
  isEqual: (states) => isRestored(states, leases),
})

/**
 * Plans the return of a key to its state before the changes that are being reverted. A key that
 * `isModified` since is skipped, unless it has its old state again, as when a rollback is repeated.
 */
export function planKeyRevert(
  states: KeyStates,
  { leases, isModified }: { leases: LeaseRule; isModified: boolean },
): PlanItem[] {
  const { key, before, after } = states
  if (isRestored(states, leases)) return []
  if (isModified) {
    const sides = { source: after?.lease ?? 0n, target: before?.lease ?? 0n }
    return [{ key, skipReason: 'newer', leases: sides }]
  }
  const item = planChange(states, { prune: true, onlyNew: false, leases })
  return [isSkipped(item) && after === undefined ? { key, skipReason: 'leasedDeletion' } : item]
}

/** Yields the plan that makes `current` match `desired` within `ranges`. */
export async function* planSync(
  { current, desired }: { current: ComparableSource; desired: ComparableSource },
  ranges: readonly KeyRange[],
  rules: PlanRules,
): AsyncGenerator<readonly PlanItem[], void, undefined> {
  const sides = { before: current, after: desired }
  const options = rules.isRestore ? restoreComparison(rules.leases) : {}
  for (const range of ranges) {
    for await (const batch of compareSources(sides, range, options)) {
      yield batch.map((difference) => planChange(difference, rules))
    }
  }
}

/**
 * Yields the plan that reverts the changes from `older` to `newer`, two states of the same cluster.
 * Keys that `current` shows to have been modified since `newer` are skipped.
 */
export async function* planRevert(
  {
    older,
    newer,
    current,
  }: { older: ComparableSource; newer: ComparableSource; current: ComparableSource },
  ranges: readonly KeyRange[],
  leases: LeaseRule,
): AsyncGenerator<readonly PlanItem[], void, undefined> {
  const sides = { before: newer, after: older }
  for (const range of ranges) {
    for await (const batch of compareSources(sides, range, restoreComparison(leases))) {
      const keys = batch.map(({ key }) => key)
      let offset = 0
      for await (const kvs of lookUpKeys(current, keys)) {
        yield batch.slice(offset, offset + kvs.length).flatMap((difference, index) => {
          const isModified = kvs[index]?.modRevision !== difference.before?.modRevision
          const states = isModified ? { ...difference, before: kvs[index] } : difference
          return planKeyRevert(states, { leases, isModified })
        })
        offset += kvs.length
      }
    }
  }
}

/** The part of `Source` that a plan needs from the side that holds the desired state. */
export type DesiredSource = Pick<Source, 'name' | 'timeline' | 'keyValues' | 'get'>

interface Relocation {
  /** The prefix of the keys in the source. */
  from: Buffer
  /** The prefix that replaces it. */
  to: Buffer
}

/**
 * Returns a view of `source` in which the key prefix `from` is replaced by `to`, as `copy` needs.
 * It can be queried for keys that start with `to`: either a single key or a whole prefix.
 */
export function withReplacedPrefix(source: DesiredSource, { from, to }: Relocation): DesiredSource {
  const toSourceKey = (key: Buffer): Buffer => Buffer.concat([from, key.subarray(to.length)])
  const toTargetKeyValue = (kv: KeyValueView): KeyValueView => {
    const key = Buffer.concat([to, kv.key.subarray(from.length)])
    return createKeyValue({ key, value: kv.value, lease: kv.lease })
  }
  return {
    name: source.name,
    // Two sources with the same `timeline` are compared by mod revision, but the revisions of the
    // renamed keys are unrelated to those in the target. A new object differs from every other
    // timeline, so this view is always compared by value.
    timeline: {},
    async *keyValues({ key, range_end: end }: KeyRange, options: ReadOptions = {}) {
      const { isWanted = () => true, ...rest } = options
      // The range of all keys starts at a NUL byte. That is not a real key, so its prefix must not
      // be replaced.
      const isEverything = key.equals(openEnd) && end.equals(openEnd)
      const sourceKey = isEverything ? from : toSourceKey(key)
      const range = end.length === 0 ? { key: sourceKey, range_end: end } : prefixRange(sourceKey)
      for await (const kvs of source.keyValues(range, rest)) {
        yield kvs.map(toTargetKeyValue).filter(isWanted)
      }
    },
    async get(keys) {
      const kvs = await source.get(keys.map(toSourceKey))
      return kvs.map((kv) => kv && toTargetKeyValue(kv))
    },
  }
}
