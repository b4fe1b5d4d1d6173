// plan.ts: what has to be written so that a cluster becomes like another source. From differences
// and rules to changes, each with the state that the key must still be in when it is written.
// apply.ts carries them out.
//
//     now      wanted     change
//     -        a=1        write a, if it does not exist
//     a=1@7    a=2        write a, if it was changed last at revision 7
//     a=1@7    -          delete a, if it is still of revision 7; only with prune

import { type KeyRange, openEnd, prefixRange } from '../../connection/key-range.js'
import type { KeyValueView } from '../../protocol/etcd/key-value-view.js'
import { compareSources, type Difference } from './compare.js'
import { lookUpKeys } from './key-lookup.js'
import { createKeyValue } from './key-values.js'
import type { ComparableSource, ReadOptions, Source } from './source.js'

export const leaseRules = ['skip', 'renew', 'drop'] as const
/** Keys with a lease are left out, get a new lease of the same time, or are written without one. */
export type LeaseRule = (typeof leaseRules)[number]

export interface PlanRules {
  prune: boolean
  /** Leave keys alone that exist already. */
  onlyNew: boolean
  leases: LeaseRule
}

export interface PlannedChange {
  readonly key: Buffer
  /** What the key holds; undefined: it does not exist. */
  readonly before: { readonly value: Buffer; readonly lease: bigint } | undefined
  /** Revision at which the key was changed last; 0: it must not exist. */
  readonly expected: number
  readonly value: Buffer | undefined
  /** That of the source; 0n: none is to be given. */
  readonly lease: bigint
}

/**
 * Why a difference is left as it is: its key has a lease, is not wanted, exists already, or was
 * changed after what is to be taken back.
 */
export type SkipReason = 'leased' | 'extra' | 'there' | 'newer'

export type PlanItem = PlannedChange | SkipReason

export function planChange({ key, before, after }: Difference, rules: PlanRules): PlanItem {
  const expected = before?.modRevision ?? 0
  if (after === undefined) {
    return rules.prune ? { key, before, expected, value: undefined, lease: 0n } : 'extra'
  }
  if (before !== undefined && rules.onlyNew) return 'there'
  if (after.lease !== 0n && rules.leases === 'skip') return 'leased'
  const lease = rules.leases === 'renew' ? after.lease : 0n
  return { key, before, expected, value: after.value, lease }
}

/** What makes `now` like `wanted`. */
export async function* planSync(
  { current, desired }: { current: ComparableSource; desired: ComparableSource },
  ranges: readonly KeyRange[],
  rules: PlanRules,
): AsyncGenerator<readonly PlanItem[], void, undefined> {
  for (const range of ranges) {
    for await (const batch of compareSources({ before: current, after: desired }, range)) {
      yield batch.map((difference) => planChange(difference, rules))
    }
  }
}

/** What takes back the changes between two states of one history, for keys that stayed since. */
export async function* planRevert(
  {
    older,
    newer,
    current,
  }: { older: ComparableSource; newer: ComparableSource; current: ComparableSource },
  ranges: readonly KeyRange[],
  leases: LeaseRule,
): AsyncGenerator<readonly PlanItem[], void, undefined> {
  const rules = { prune: true, onlyNew: false, leases }
  for (const range of ranges) {
    for await (const batch of compareSources({ before: newer, after: older }, range)) {
      const modRevisions: (number | undefined)[] = []
      const keys = batch.map(({ key }) => key)
      for await (const kvs of lookUpKeys(current, keys, { keysOnly: true })) {
        for (const kv of kvs) modRevisions.push(kv?.modRevision)
      }
      yield batch.map((difference, index) => {
        const isUnmodified = modRevisions[index] === difference.before?.modRevision
        return isUnmodified ? planChange(difference, rules) : 'newer'
      })
    }
  }
}

/** What a plan needs of the side that says how it shall be. */
export type DesiredSource = Pick<Source, 'name' | 'timeline' | 'pairs' | 'get'>

interface Relocation {
  /** What keys begin with in the source. */
  from: Buffer
  /** What stands there instead. */
  to: Buffer
}

/**
 * A source whose keys have another prefix: what `copy` copies, and where it goes. It answers for
 * keys that begin with `to`: one key, or all below.
 */
export function withReplacedPrefix(source: DesiredSource, { from, to }: Relocation): DesiredSource {
  const toSourceKey = (key: Buffer): Buffer => Buffer.concat([from, key.subarray(to.length)])
  const toTargetKeyValue = (kv: KeyValueView): KeyValueView => {
    const key = Buffer.concat([to, kv.key.subarray(from.length)])
    return createKeyValue({ key, value: kv.value, lease: kv.lease })
  }
  return {
    name: source.name,
    // Other keys have other histories: only values can be compared.
    timeline: {},
    async *pairs({ key, range_end: end }: KeyRange, options: ReadOptions = {}) {
      const { isWanted = () => true, ...rest } = options
      // The range of all keys begins with a byte that is no part of a key.
      const isEverything = key.equals(openEnd) && end.equals(openEnd)
      const sourceKey = isEverything ? from : toSourceKey(key)
      const range = end.length === 0 ? { key: sourceKey, range_end: end } : prefixRange(sourceKey)
      for await (const kvs of source.pairs(range, rest)) {
        yield kvs.map(toTargetKeyValue).filter(isWanted)
      }
    },
    async get(keys) {
      const kvs = await source.get(keys.map(toSourceKey))
      return kvs.map((kv) => kv && toTargetKeyValue(kv))
    },
  }
}
