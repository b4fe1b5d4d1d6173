// This module reads and compares the two prefixes of a mirror, each at a fixed revision and with
// constant memory.

import type { CallOptions } from '../../connection/contracts/calls.js'
import { readRangePages } from '../../connection/range/whole-range.js'
import { hexId } from '../../protocol/etcd/ids.js'
import { prefixRange, rangesOverlap } from '../../protocol/etcd/key-range.js'
import type { KeyValueView } from '../../protocol/etcd/key-value-view.js'
import { toRevisionNumber } from '../../protocol/etcd/revision-number.js'
import { isEtcdError } from '../../protocol/etcd/rpc-errors.js'
import { startsWith } from '../keyspace/key-directory.js'
import { decodeKeyValues } from '../keyspace/key-values.js'
import { mergeByKey } from '../keyspace/plans/compare.js'
import {
  isMirroredKey,
  type KeyChange,
  type Mirror,
  type MirrorConnection,
  positionDirectory,
  type Side,
  skipsLeasedKey,
} from './mirror.js'

export interface ComparedRevisions {
  readonly sourceRevision: number
  readonly destinationRevision: number
  /** Called after each page of the source has arrived, and before it is used. */
  checkSource?(): Promise<unknown>
}

/** A key of either side. `value` is the value that the copy should have. */
export interface ComparedKey extends KeyChange {
  readonly original: KeyValueView | undefined
  readonly copy: KeyValueView | undefined
  readonly isEqual: boolean
}

/** Yields all keys of both sides, in key order. */
export async function* compareKeys(
  mirror: Mirror,
  { sourceRevision, destinationRevision, checkSource }: ComparedRevisions,
): AsyncGenerator<readonly ComparedKey[], void, undefined> {
  const { source, destination } = mirror
  const needsFilter = source.mayHavePositions || destination.mayHavePositions
  const originals = readKeys(mirror, source, {
    revision: sourceRevision,
    isWanted: (kv) => !needsFilter || isMirroredKey(mirror, kv.key),
    checkPage: checkSource,
  })
  const copies = readKeys(mirror, destination, {
    revision: destinationRevision,
    isWanted: (kv) => !needsFilter || destination.includes(kv.key),
  })
  for await (const batch of mergeByKey(copies, originals)) {
    yield batch.map(({ key: suffix, before: copy, after: original }) => {
      const isSkipped = original !== undefined && original.lease !== 0n && skipsLeasedKey(mirror)
      const value = isSkipped ? undefined : original?.value
      const isEqual = copy === undefined ? value === undefined : hasPermanentValue(copy, value)
      return { suffix, value, original, copy, isEqual }
    })
  }
}

const hasPermanentValue = (kv: KeyValueView, value: Buffer | undefined): boolean =>
  value !== undefined && kv.lease === 0n && kv.value.equals(value)

export interface KeyCounts {
  readonly keyCount: number
  /** The number of source keys that have a lease, whether they are copied or not. */
  readonly leasedCount: number
}

/** Returns the first key that differs, or the number of keys if both sides are equal. */
export async function findDifference(
  mirror: Mirror,
  revisions: ComparedRevisions,
): Promise<{ quotedKey: string } | KeyCounts> {
  let keyCount = 0
  let leasedCount = 0
  for await (const batch of compareKeys(mirror, revisions)) {
    for (const { suffix, original, copy, isEqual } of batch) {
      if (!isEqual) return { quotedKey: mirror.destination.quoteKey(suffix) }
      if (copy !== undefined) keyCount++
      if (original !== undefined && original.lease !== 0n) leasedCount++
    }
  }
  return { keyCount, leasedCount }
}

export async function isCopyEmpty(mirror: Mirror, revision: number): Promise<boolean> {
  const { destination } = mirror
  const isWanted = ({ key }: KeyValueView): boolean => destination.includes(key)
  for await (const _ of readKeys(mirror, destination, { revision, isWanted })) return false
  return true
}

interface ReadKeysOptions {
  revision: number
  isWanted(kv: KeyValueView): boolean
  checkPage?: (() => Promise<unknown>) | undefined
}

/** A comparison holds up to three pages of each side. */
const pageLimits = { firstPageMaxKeys: 1000, pageBytes: 4 * 1024 * 1024 }

/** A read of many keys may cross a slow link, or make a member load the whole prefix. */
const minScanTimeoutMs = 60_000

const scanOptions = (call: CallOptions): CallOptions => ({
  ...call,
  deadlineMs: Math.max(call.deadlineMs ?? 0, minScanTimeoutMs),
})

/** Yields the key-values of one side, with their suffixes as keys. */
async function* readKeys(
  { clock, call }: Mirror,
  { connection, ranges, prefix }: Side,
  { revision, isWanted, checkPage }: ReadKeysOptions,
): AsyncGenerator<readonly KeyValueView[], void, undefined> {
  const rangeRaw: MirrorConnection['rangeRaw'] = (request, options) =>
    connection.rangeRaw({ ...request, revision: String(revision) }, options)
  const options = { keysOnly: false, ...pageLimits, clock, callOptions: scanOptions(call) }
  for (const range of ranges) {
    for await (const { message } of readRangePages({ rangeRaw }, range, options)) {
      await checkPage?.()
      for (const batch of decodeKeyValues(message, isWanted)) {
        for (const kv of batch) kv.keyFrom += prefix.length
        yield batch
      }
    }
  }
}

/** Returns the header of a linearizable read. */
export async function fetchHeader(
  { call }: Pick<Mirror, 'call'>,
  { connection, watchRange }: Side,
) {
  const { header } = await connection.kv.range({ key: watchRange.key, count_only: true }, call)
  return {
    clusterId: hexId(header?.cluster_id ?? '0'),
    memberId: header?.member_id,
    revision: toRevisionNumber(header?.revision),
  }
}

/** Returns the number of keys at a revision, or undefined if that revision is compacted or 0. */
export async function countKeysAt(
  { call }: Pick<Mirror, 'call'>,
  { connection, ranges }: Pick<Side, 'connection' | 'ranges'>,
  revision: number,
): Promise<number | undefined> {
  if (revision === 0) return undefined
  const request = { count_only: true, revision: String(revision) }
  try {
    const responses = await Promise.all(
      ranges.map((range) => connection.kv.range({ ...range, ...request }, scanOptions(call))),
    )
    return responses.reduce((sum, { count }) => sum + Number(count), 0)
  } catch (error) {
    if (isEtcdError(error, 'compacted')) return undefined
    throw error
  }
}

/** Returns the current number of keys in a copy, without the positions among them. */
export async function countCurrentKeys(
  deps: Pick<Mirror, 'call'>,
  copy: Side,
  positionKey: Buffer,
): Promise<number | undefined> {
  const { revision } = await fetchHeader(deps, copy)
  const count = await countKeysAt(deps, copy, revision)
  if (count === undefined || !copy.mayHavePositions) return count
  const ownKey = { key: positionKey, range_end: Buffer.alloc(0) }
  const others = startsWith(positionKey, positionDirectory) ? [] : [ownKey]
  const ranges = [prefixRange(positionDirectory), ...others].filter((range) =>
    copy.ranges.some((copied) => rangesOverlap(range, copied)),
  )
  return count - ((await countKeysAt(deps, { ...copy, ranges }, revision)) ?? 0)
}

/** The limit of a search for modified keys. It leaves room for positions, which do not count. */
const maxModifiedKeys = 100

/**
 * Returns whether a side has the same keys at two revisions, or undefined if the first has been
 * compacted. If no key was put and the number of keys is the same, then none was deleted either.
 */
export async function isUnchanged(
  mirror: Pick<Mirror, 'call'>,
  side: Side,
  { from, to }: { from: number; to: number },
): Promise<boolean | undefined> {
  if (from >= to) return true
  const count = await countKeysAt(mirror, side, from)
  if (count === undefined) return undefined
  if (count !== (await countKeysAt(mirror, side, to))) return false
  return !(await hasPuts(mirror, side, { from, to }))
}

/** Returns whether a key at revision `to` was put after `from`, which may have been compacted. */
export async function hasPuts(
  mirror: Pick<Mirror, 'call'>,
  side: Side,
  { from, to }: { from: number; to: number },
): Promise<boolean> {
  const filter = (await side.connection.abilities.has('rangeFilters', mirror.call))
    ? { min_mod_revision: String(from + 1), limit: String(maxModifiedKeys) }
    : {}
  for (const range of side.ranges) {
    const request = { ...range, ...filter, revision: String(to), keys_only: true }
    const { kvs, more } = await side.connection.kv.range(request, scanOptions(mirror.call))
    const modified = kvs.filter((kv) => toRevisionNumber(kv.mod_revision) > from)
    const hasPut = modified.some((kv) => side.includes(kv.key) || Number(kv.create_revision) > from)
    if (more || hasPut) return true
  }
  return false
}
