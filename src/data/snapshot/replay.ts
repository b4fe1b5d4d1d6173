// replay.ts: what the last requests in the log of a stopped member did to its keys. A member that
// was killed has them in its log and not yet in its database; when it starts again it does them
// first. Here the same code does them, to as much of the store as they can be about: the keys that
// they name, those in the intervals that they name, and, where a lease is used, every key with a
// lease. A database may have millions of others.
import type { InternalRaftRequest } from '../../protocol/etcd/gen/raft_internal.js'
import type { DeleteRangeRequest, PutRequest, TxnRequest } from '../../protocol/etcd/gen/rpc.js'
import { EtcdError } from '../../protocol/etcd/rpc-errors.js'
import { applyRequest } from '../../storage/apply/request.js'
import { attachKeysToLeases, restoreNonKeyState } from '../../storage/apply/restore.js'
import { type AppliedState, createAppliedState } from '../../storage/apply/state.js'
import { PasswordHasher } from '../../storage/auth/password.js'
import { SimpleTokens } from '../../storage/auth/token.js'
import type { Database } from '../../storage/bbolt/reader.js'
import type { Item } from '../../storage/bbolt/writer.js'
import { encodeRevision } from '../../storage/schema.js'
import { type Interval, isInInterval } from './interval.js'
import { keyAt, keyValueAt, revisionAt } from './key-bucket.js'
import { appendRecords, type Records } from './records.js'

export interface LoggedRequest {
  readonly request: InternalRaftRequest
  /** Of the entry in the log. */
  readonly index: number
}

/** With --heartbeat-interval and --election-timeout as they are by default. */
const minTtlSeconds = 2

/** The records of the database, and behind them those that the requests write. */
export async function replayRequests(
  records: Records,
  database: Database,
  requests: readonly LoggedRequest[],
): Promise<Records> {
  const state = await loadStateWithoutKeys(database)
  await restoreAffectedKeys(state, records, requests)
  for (const { request, index } of requests) {
    try {
      applyRequest(state, request, index)
    } catch (error) {
      // It was refused then, too.
      if (!(error instanceof EtcdError)) throw error
    }
  }
  const { revision: lastRevision, compactRevision } = state.store
  const ttls = new Map(state.lessor.records().map(({ id, ttlSeconds }) => [id, ttlSeconds]))
  const newItems = Array.from(
    state.store.records(records.lastRevision + 1),
    ({ main, sub, tombstone, encoded }): Item => {
      return { key: encodeRevision(main, sub, tombstone), value: encoded }
    },
  )
  return appendRecords(records, newItems, { lastRevision, compactRevision, ttls: async () => ttls })
}

async function restoreAffectedKeys(
  { store, lessor }: AppliedState,
  records: Records,
  requests: readonly LoggedRequest[],
): Promise<void> {
  const { file: source, compactRevision, lastRevision } = records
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
  for (const item of await readNewestRecords(findAffectedKeys(requests), records)) add(item)
  // An item without a value stands for a revision and for no key.
  const marker = encodeRevision(lastRevision, Number.MAX_SAFE_INTEGER)
  add({ key: marker, value: Buffer.alloc(0) })
  restorer.commit()
  attachKeysToLeases({ store, lessor })
}

/** Users, leases and alarms as the database has them. Nobody logs in, and nothing expires. */
export async function loadStateWithoutKeys(database: Database): Promise<AppliedState> {
  const clock = { now: () => 0 }
  const random = { below: () => 0, bytes: (count: number) => Buffer.alloc(count) }
  const state = createAppliedState({
    clock,
    minTtlSeconds,
    tokens: new SimpleTokens({ clock, random }, 0),
    passwords: new PasswordHasher(0, random),
  })
  await restoreNonKeyState(database, state)
  return state
}

type RequestRange = Pick<DeleteRangeRequest, 'key' | 'range_end'>

interface AffectedKeys {
  readonly keys: Set<string>
  readonly intervals: Interval[]
  /** Revoking a lease deletes its keys, and who may use it depends on them. */
  usesLease: boolean
}

/** The newest record of each key that is there, in order of revisions. */
async function readNewestRecords(
  affected: AffectedKeys,
  records: Records,
): Promise<Iterable<Item>> {
  const { keys, intervals, usesLease } = affected
  // In the order of the last change, since each change puts its key at the end.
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
      // Copies: the page of a small value is much larger.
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
    const { put, delete_range, txn, lease_revoke } = request
    if (put) addPutKey(put, affected)
    if (delete_range) addRange(delete_range, affected)
    if (txn) addTxnKeys(txn, affected)
    if (lease_revoke) affected.usesLease = true
  }
  return affected
}

function addTxnKeys({ compare, success, failure }: TxnRequest, affected: AffectedKeys): void {
  for (const comparison of compare) addRange(comparison, affected)
  for (const { request_put, request_delete_range, request_txn } of [...success, ...failure]) {
    if (request_put) addPutKey(request_put, affected)
    if (request_delete_range) addRange(request_delete_range, affected)
    if (request_txn) addTxnKeys(request_txn, affected)
  }
}

function addPutKey({ key, lease }: PutRequest, affected: AffectedKeys): void {
  affected.keys.add(key.toString('latin1'))
  if (lease !== '0') affected.usesLease = true
}

/** No end stands for a single key, one of one NUL byte for the last key. */
function addRange({ key, range_end: end }: RequestRange, affected: AffectedKeys): void {
  if (end.length === 0) affected.keys.add(key.toString('latin1'))
  else
    affected.intervals.push({ from: key, end: end.length === 1 && end[0] === 0 ? undefined : end })
}
