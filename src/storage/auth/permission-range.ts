// This module computes which keys a user may read and write, as the union of the ranges that the
// user's roles grant.
//
//     granted     [a, c)  [c, f)  [p]        the single key p is the interval [p, p\0)
//     stored as   [a, f)  [p, p\0)           adjacent or overlapping intervals are merged
//
// A range is permitted if one merged interval covers it: in the example, [b, e) is permitted and
// [e, g) is not. Keys are Latin-1 strings, which compare in byte order.

import { countWhile } from '../../platform/count-while.js'
import { type Permission, Permission_Type as Type } from '../../protocol/etcd/gen/auth.js'
import { isOpenEnd } from '../../protocol/etcd/key-order.js'

export type Access = 'read' | 'write'

interface Interval {
  readonly begin: string
  /** The exclusive end of the interval. */
  readonly end: string
}

/** A range end that is greater than every key, because its character is outside Latin-1. */
const openEnd = '\u0100'

export class PermittedKeys {
  readonly #intervals: readonly Interval[]
  /** The granted intervals, merged and sorted by `begin`. */
  readonly #union: readonly Interval[]

  constructor(intervals: readonly Interval[]) {
    this.#intervals = intervals
    this.#union = mergeIntervals(intervals)
  }

  /**
   * Returns whether the range [key, end) is permitted. An empty `end` means a single key, and a
   * single NUL byte means all keys from `key` on.
   */
  covers(key: Buffer, end: Buffer): boolean {
    const range = toInterval(key, end)
    if (range.begin >= range.end) return this.#coversEmptyRange(range)
    const candidate = lastAtOrBefore(this.#union, range.begin)
    return candidate !== undefined && range.end <= candidate.end
  }

  /** Returns the permitted parts of a range, in the notation of `covers`. They do not overlap. */
  partsOf(key: Buffer, end: Buffer): { key: Buffer; range_end: Buffer }[] {
    const range = toInterval(key, end)
    return this.#union.flatMap((granted) => {
      const [, partBegin = ''] = [granted.begin, range.begin].sort()
      const [partEnd = ''] = [granted.end, range.end].sort()
      if (partBegin >= partEnd) return []
      const rangeEnd = Buffer.from(partEnd === openEnd ? '\0' : partEnd, 'latin1')
      return [{ key: Buffer.from(partBegin, 'latin1'), range_end: rangeEnd }]
    })
  }

  /**
   * Checks a range that contains no keys because its end is not after its start. etcd requires a
   * single granted interval to contain both bounds.
   */
  #coversEmptyRange({ begin, end }: Interval): boolean {
    return this.#intervals.some((grant) => grant.begin < end && begin < grant.end)
  }
}

/** Builds the readable and the writable key sets from a list of permissions. */
export function buildPermittedKeys(
  permissions: readonly Permission[],
): Readonly<Record<Access, PermittedKeys>> {
  const keysForType = (permissionType: Type) => {
    const matchingPermissions = permissions.filter(({ permType, key }) => {
      return (permType === permissionType || permType === Type.READWRITE) && key.length > 0
    })
    return new PermittedKeys(
      matchingPermissions.map(({ key, range_end }) => toInterval(key, range_end)),
    )
  }
  return { read: keysForType(Type.READ), write: keysForType(Type.WRITE) }
}

/**
 * Returns whether the range may be granted to a role. It must contain at least one possible key.
 */
export function isGrantable(key: Buffer, end: Buffer): boolean {
  if (key.length === 0) return false
  return end.length === 0 || isOpenEnd(end) || Buffer.compare(key, end) < 0
}

function toInterval(key: Buffer, end: Buffer): Interval {
  const begin = key.toString('latin1')
  if (end.length === 0) return { begin, end: `${begin}\0` }
  return { begin, end: isOpenEnd(end) ? openEnd : end.toString('latin1') }
}

function mergeIntervals(intervals: readonly Interval[]): Interval[] {
  const sortedIntervals = intervals
    .filter(({ begin, end }) => begin < end)
    .sort((a, b) => (a.begin < b.begin ? -1 : a.begin > b.begin ? 1 : 0))
  const result: { begin: string; end: string }[] = []
  for (const { begin, end } of sortedIntervals) {
    const last = result.at(-1)
    if (last === undefined || last.end < begin) result.push({ begin, end })
    else if (last.end < end) last.end = end
  }
  return result
}

/**
 * Returns the last interval that begins at or before `key`. `intervals` must be sorted by `begin`.
 */
function lastAtOrBefore(intervals: readonly Interval[], key: string): Interval | undefined {
  return intervals[countWhile(intervals, ({ begin }) => begin <= key) - 1]
}
