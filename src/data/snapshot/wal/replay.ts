// This module replays the last requests in a stopped member's WAL, to find their effect on its
// keys. A member that was killed has these requests in its WAL but not yet in its database, and
// applies them when it restarts.
//
// The replay uses the server's own apply code. Because the database may have millions of keys, only
// those that the requests can affect are loaded: the keys and ranges that the requests name and, if
// a lease is involved, every key that has a lease.

import { type Random, systemRandom } from '../../../platform/random.js'
import type { Entry } from '../../../protocol/etcd/gen/raft.js'
import type { InternalRaftRequest } from '../../../protocol/etcd/gen/raft_internal.js'
import type { DeleteRangeRequest, PutRequest } from '../../../protocol/etcd/gen/rpc.js'
import { EtcdError } from '../../../protocol/etcd/rpc-errors.js'
import { applyRequest } from '../../../storage/apply/request.js'
import { attachKeysToLeases, restoreNonKeyState } from '../../../storage/apply/restore.js'
import { type AppliedState, createAppliedState } from '../../../storage/apply/state.js'
import { defaultCost, PasswordHasher } from '../../../storage/auth/password.js'
import { SimpleTokens } from '../../../storage/auth/token.js'
import type { Database } from '../../../storage/bbolt/reader.js'
import type { Item } from '../../../storage/bbolt/writer.js'
import { encodeRevision } from '../../../storage/schema.js'
import { type Interval, isInInterval, toInterval } from '../keys/interval.js'
import { keyAt, keyValueAt, revisionAt } from '../keys/key-bucket.js'
import { appendRecords, type Records } from '../keys/records.js'
import { decodeRequest, visitOperations } from './operations.js'

export interface LoggedRequest {
  readonly request: InternalRaftRequest
  /** The index of the request's log entry. */
  readonly index: number
}

/** Returns the v3 requests of those entries that have one. */
export const toLoggedRequests = (entries: readonly Entry[]): LoggedRequest[] =>
  entries.flatMap((entry) => {
    const request = decodeRequest(entry)
    return request === undefined ? [] : [{ request, index: entry.Index }]
  })

/** The minimum lease TTL with the default --heartbeat-interval and --election-timeout. */
const minTtlSeconds = 2

/** Returns the records of the database, followed by those that `requests` write. */
export async function replayRequests(
  records: Records,
  database: Database,
  requests: readonly LoggedRequest[],
): Promise<Records> {
  const state = await loadStateWithoutKeys(database)
  loadKeys(state, await readNewestRecords(findAffectedKeys(requests), records), records)
  for (const request of requests) applyLoggedRequest(state, request)
  const { revision: lastRevision, compactRevision } = state.store
  const ttls = new Map(state.lessor.records().map(({ id, ttlSeconds }) => [id, ttlSeconds]))
  return appendRecords(records, recordsAfter(state, records.lastRevision), {
    lastRevision,
    compactRevision,
    leaseTtls: async () => ttls,
    replayedAuth: state.auth.records(),
  })
}

/** Returns the records of the revisions after `revision`, as items of the `key` bucket. */
export const recordsAfter = ({ store }: AppliedState, revision: number): Item[] =>
  Array.from(store.records(revision + 1), ({ main, sub, tombstone, encoded }) => ({
    key: encodeRevision(main, sub, tombstone),
    value: encoded,
  }))

/** Applies a request, unless the member rejects it too. */
export function applyLoggedRequest(state: AppliedState, { request, index }: LoggedRequest): void {
  try {
    applyRequest(state, request, index)
  } catch (error) {
    if (!(error instanceof EtcdError)) throw error
  }
}

/** Replaces the keys of `state` with those of `items`, which are records in revision order. */
export function loadKeys(
  { store, lessor }: AppliedState,
  items: Iterable<Item>,
  {
    file: source,
    compactRevision,
    lastRevision,
  }: Pick<Records, 'file' | 'compactRevision' | 'lastRevision'>,
): void {
  const restorer = store.beginRestore({
    source,
    scheduledCompactRevision: compactRevision,
    finishedCompactRevision: compactRevision,
  })
  const add = ({ key, value }: Item): void => {
    const bytes = Buffer.concat([key, value])
    const valueEnd = bytes.length
    restorer.add({ bytes, keyStart: 0, valueStart: key.length, valueEnd })
  }
  for (const item of items) add(item)
  // An item without a value sets the store's revision without creating a key.
  const marker = encodeRevision(lastRevision, Number.MAX_SAFE_INTEGER)
  add({ key: marker, value: Buffer.alloc(0) })
  restorer.commit()
  attachKeysToLeases({ store, lessor })
}

/** Returns an empty state for a replay. Its clock is a stub, because nothing expires. */
export function createReplayState(random: Random): AppliedState {
  const clock = { now: () => 0 }
  return createAppliedState({
    clock,
    minTtlSeconds,
    tokens: new SimpleTokens({ clock, random }, 0),
    passwords: new PasswordHasher(defaultCost, random),
  })
}

/** Loads the users, leases and alarms from the database, but no keys. */
export async function loadStateWithoutKeys(database: Database): Promise<AppliedState> {
  const state = createReplayState(systemRandom)
  await restoreNonKeyState(database, state)
  return state
}

type RequestRange = Pick<DeleteRangeRequest, 'key' | 'range_end'>

interface AffectedKeys {
  readonly keys: Set<string>
  readonly intervals: Interval[]
  /**
   * Whether a request uses a lease. All keys with a lease must then be loaded, because revoking a
   * lease deletes its keys, and a user needs permission for those keys to use the lease.
   */
  usesLease: boolean
}

/** Returns the newest record of each affected key that exists, in revision order. */
async function readNewestRecords(
  affected: AffectedKeys,
  records: Records,
): Promise<Iterable<Item>> {
  const { keys, intervals, usesLease } = affected
  // The map stays in revision order, because each change deletes its key and inserts it again.
  const newest = new Map<string, Item>()
  if (keys.size === 0 && intervals.length === 0 && !usesLease) return []
  for await (const block of records.blocks()) {
    const { bytes } = block
    for (let index = 0; index < block.count; index++) {
      const span = keyAt(records, block, index)
      const key = bytes.toString('latin1', span.start, span.end)
      const isAffected =
        keys.has(key) || intervals.some((interval) => isInInterval(bytes, span, interval))
      if (!isAffected && !usesLease) continue
      newest.delete(key)
      if (revisionAt(records, block, index).tombstone) continue
      if (!isAffected && keyValueAt(records, block, index).lease === 0n) continue
      const [keyStart, valueStart] = [block.keyStart(index), block.valueStart(index)]
      // Copy the bytes, because a view of a small value would retain its whole page.
      newest.set(key, {
        key: Buffer.from(bytes.subarray(keyStart, valueStart)),
        value: Buffer.from(bytes.subarray(valueStart, block.valueEnd(index))),
      })
    }
  }
  return newest.values()
}

function findAffectedKeys(requests: readonly LoggedRequest[]): AffectedKeys {
  const affected: AffectedKeys = { keys: new Set(), intervals: [], usesLease: false }
  for (const { request } of requests) {
    visitOperations(request, {
      onPut: (put) => addPutKey(put, affected),
      onDelete: (deletion) => addRange(deletion, affected),
      onCompare: (compare) => addRange(compare, affected),
    })
    if (request.lease_revoke) affected.usesLease = true
  }
  return affected
}

function addPutKey({ key, lease }: PutRequest, affected: AffectedKeys): void {
  affected.keys.add(key.toString('latin1'))
  if (lease !== '0') affected.usesLease = true
}

/**
 * Adds a key range. An empty `range_end` means the single key, and a NUL byte means no upper bound.
 */
function addRange(range: RequestRange, affected: AffectedKeys): void {
  if (range.range_end.length === 0) affected.keys.add(range.key.toString('latin1'))
  else affected.intervals.push(toInterval(range))
}
