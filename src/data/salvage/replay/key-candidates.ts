// A request can depend on keys that it does not name: those in a range, and those of a lease.
// `KeyCandidates` collects them while the records are read. It does so only for the ranges and
// leases that the replayed requests use, because all keys would not fit in memory.

import { countWhile } from '../../../platform/count-while.js'
import type { DeleteRangeRequest } from '../../../protocol/etcd/gen/rpc.js'
import { Compare_CompareTarget as CompareTarget } from '../../../protocol/etcd/gen/rpc.js'
import { endText, keyText } from '../../../storage/mvcc/range.js'
import type { KeySpan } from '../../snapshot/keys/record.js'
import { visitOperations } from '../../snapshot/wal/operations.js'
import type { LoggedRequest } from '../../snapshot/wal/replay.js'
import type { IndexRange, MemberLog } from '../log/member-log.js'

/** A half-open range of keys, which are Latin-1 strings as in the store. */
interface KeyRange {
  readonly start: string
  readonly end: string
}

/** What some requests read or change. */
export interface Dependencies {
  /** Each named key, with whether its value is needed. */
  readonly keys: Map<string, boolean>
  readonly ranges: (KeyRange & { readonly needsValue: boolean })[]
  /** Each lease, with whether it is revoked. */
  readonly leases: Map<bigint, boolean>
}

export function findDependencies(requests: readonly LoggedRequest[]): Dependencies {
  const { keys, ranges, leases }: Dependencies = { keys: new Map(), ranges: [], leases: new Map() }
  const addKey = (key: string, needsValue: boolean): void => {
    if (keys.get(key) !== true) keys.set(key, needsValue)
  }
  const addRange = (range: Pick<DeleteRangeRequest, 'key' | 'range_end'>, needsValue: boolean) => {
    const start = keyText(range.key)
    if (range.range_end.length === 0) addKey(start, needsValue)
    else ranges.push({ start, end: endText(range.range_end), needsValue })
  }
  for (const { request } of requests) {
    if (request.lease_revoke) leases.set(BigInt(request.lease_revoke.ID), true)
    visitOperations(request, {
      onPut({ key, lease, ignore_value: needsValue }) {
        addKey(keyText(key), needsValue)
        if (lease !== '0' && !leases.has(BigInt(lease))) leases.set(BigInt(lease), false)
      },
      onDelete: (deletion) => addRange(deletion, false),
      onCompare: (compare) => addRange(compare, compare.target === CompareTarget.VALUE),
    })
  }
  return { keys, ranges, leases }
}

/** Prepares the candidates for a replay of the entries in `parts`. */
export async function createCandidates(
  log: MemberLog,
  parts: readonly IndexRange[],
): Promise<KeyCandidates> {
  const rangeEnds = new Map<string, string>()
  const leases = new Set<bigint>()
  for (const part of parts) {
    for await (const requests of log.requests(part)) {
      const found = findDependencies(requests)
      for (const id of found.leases.keys()) leases.add(id)
      for (const { start, end } of found.ranges) {
        if (end > (rangeEnds.get(start) ?? start)) rangeEnds.set(start, end)
      }
    }
  }
  return new KeyCandidates(
    [...rangeEnds].map(([start, end]) => ({ start, end })),
    leases,
  )
}

/** A candidate may have been deleted since, or have another lease by now. */
export class KeyCandidates {
  /** The ranges are ordered, and do not overlap. */
  readonly #ranges: { start: string; end: string; keys: Set<string> }[] = []
  readonly #keysByLease = new Map<bigint, Set<string>>()

  constructor(ranges: readonly KeyRange[], leases: Iterable<bigint>) {
    for (const { start, end } of ranges.toSorted((a, b) => (a.start < b.start ? -1 : 1))) {
      const last = this.#ranges.at(-1)
      if (last === undefined || start >= last.end)
        this.#ranges.push({ start, end, keys: new Set() })
      else if (end > last.end) last.end = end
    }
    for (const id of leases) this.#keysByLease.set(id, new Set())
  }

  add(bytes: Buffer, { start, end }: KeySpan, lease: bigint): void {
    const leasedKeys = lease === 0n ? undefined : this.#keysByLease.get(lease)
    if (leasedKeys === undefined && this.#ranges.length === 0) return
    const key = bytes.toString('latin1', start, end)
    leasedKeys?.add(key)
    this.#keysAround(key)?.add(key)
  }

  *inRange({ start, end }: KeyRange): Iterable<string> {
    for (const key of this.#keysAround(start) ?? []) if (key >= start && key < end) yield key
  }

  ofLease(id: bigint): Iterable<string> {
    return this.#keysByLease.get(id) ?? []
  }

  #keysAround(key: string): Set<string> | undefined {
    const range = this.#ranges[countWhile(this.#ranges, ({ start }) => start <= key) - 1]
    return range !== undefined && key < range.end ? range.keys : undefined
  }
}
