// replay.ts: what the last requests in the log of a stopped member did to its keys. A member that
// was killed has them in its log and not yet in its database; when it starts again it does them
// first. Here the same code does them, to as much of the store as they can be about: the keys that
// they name, those in the intervals that they name, and, where a lease is used, every key with a
// lease. A database may have millions of others.
import type { InternalRaftRequest } from '../../protocol/etcd/gen/raft_internal.js'
import type { DeleteRangeRequest, PutRequest, TxnRequest } from '../../protocol/etcd/gen/rpc.js'
import { EtcdError } from '../../protocol/etcd/rpc-errors.js'
import { applyRequest } from '../../storage/apply/request.js'
import { attachKeys, restoreAllButKeys } from '../../storage/apply/restore.js'
import { type AppliedState, newState } from '../../storage/apply/state.js'
import { Passwords } from '../../storage/auth/password.js'
import { SimpleTokens } from '../../storage/auth/token.js'
import type { Database } from '../../storage/bbolt/reader.js'
import type { Item } from '../../storage/bbolt/writer.js'
import { encodeRevision } from '../../storage/schema.js'
import { keyAt, pairAt, revisionAt } from './history.js'
import { type Interval, isInside } from './interval.js'
import { extended, type Records } from './records.js'

export interface LoggedRequest {
  readonly request: InternalRaftRequest
  /** Of the entry in the log. */
  readonly index: number
}

/** With --heartbeat-interval and --election-timeout as they are by default. */
const minTtlSeconds = 2

/** The records of the database, and behind them those that the requests write. */
export async function replayed(
  records: Records,
  database: Database,
  requests: readonly LoggedRequest[],
): Promise<Records> {
  const state = await stateWithoutKeys(database)
  await restoreNamedKeys(state, records, requests)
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
  const written = Array.from(
    state.store.records(records.lastRevision + 1),
    ({ main, sub, tombstone, encoded }): Item => {
      return { key: encodeRevision(main, sub, tombstone), value: encoded }
    },
  )
  return extended(records, written, { lastRevision, compactRevision, ttls: async () => ttls })
}

async function restoreNamedKeys(
  { store, lessor }: AppliedState,
  records: Records,
  requests: readonly LoggedRequest[],
): Promise<void> {
  const { file: source, compactRevision, lastRevision } = records
  const restoring = store.restoring({
    ...{ source, scheduledCompactRevision: compactRevision },
    finishedCompactRevision: compactRevision,
  })
  const add = ({ key, value }: Item): void => {
    const bytes = Buffer.concat([key, value])
    const valueEnd = bytes.length
    restoring.add({ bytes, keyStart: 0, valueStart: key.length, valueEnd })
  }
  for (const item of await newestOf(namedIn(requests), records)) add(item)
  // An item without a value stands for a revision and for no key.
  const marker = encodeRevision(lastRevision, Number.MAX_SAFE_INTEGER)
  add({ key: marker, value: Buffer.alloc(0) })
  restoring.finish()
  attachKeys({ store, lessor })
}

/** Users, leases and alarms as the database has them. Nobody logs in, and nothing expires. */
export async function stateWithoutKeys(database: Database): Promise<AppliedState> {
  const clock = { now: () => 0 }
  const random = { below: () => 0, bytes: (count: number) => Buffer.alloc(count) }
  const state = newState({
    ...{ clock, minTtlSeconds },
    tokens: new SimpleTokens({ clock, random }, 0),
    passwords: new Passwords(0, random),
  })
  await restoreAllButKeys(database, state)
  return state
}

type Keys = Pick<DeleteRangeRequest, 'key' | 'range_end'>

interface Named {
  readonly keys: Set<string>
  readonly intervals: Interval[]
  /** Revoking a lease deletes its keys, and who may use it depends on them. */
  usesLease: boolean
}

/** The newest record of each key that is there, in order of revisions. */
async function newestOf(named: Named, records: Records): Promise<Iterable<Item>> {
  const { keys, intervals, usesLease } = named
  // In the order of the last change, since each change puts its key at the end.
  const newest = new Map<string, Item>()
  if (keys.size === 0 && intervals.length === 0 && !usesLease) return []
  for await (const block of records.blocks()) {
    const { bytes } = block
    for (let at = 0; at < block.count; at++) {
      const span = keyAt(records, block, at)
      const key = bytes.toString('latin1', span.start, span.end)
      const isNamed = keys.has(key) || intervals.some((one) => isInside(bytes, span, one))
      if (!isNamed && !usesLease) continue
      newest.delete(key)
      if (revisionAt(records, block, at).tombstone) continue
      if (!isNamed && pairAt(records, block, at).lease === 0n) continue
      const [keyStart, valueStart] = [block.keyStart(at), block.valueStart(at)]
      // Copies: the page of a small value is much larger.
      newest.set(key, {
        key: Buffer.from(bytes.subarray(keyStart, valueStart)),
        value: Buffer.from(bytes.subarray(valueStart, block.valueEnd(at))),
      })
    }
  }
  return newest.values()
}

function namedIn(requests: readonly LoggedRequest[]): Named {
  const named: Named = { keys: new Set(), intervals: [], usesLease: false }
  for (const { request } of requests) {
    const { put, delete_range, txn, lease_revoke } = request
    if (put) namePut(put, named)
    if (delete_range) nameRange(delete_range, named)
    if (txn) nameInTxn(txn, named)
    if (lease_revoke) named.usesLease = true
  }
  return named
}

function nameInTxn({ compare, success, failure }: TxnRequest, named: Named): void {
  for (const each of compare) nameRange(each, named)
  for (const { request_put, request_delete_range, request_txn } of [...success, ...failure]) {
    if (request_put) namePut(request_put, named)
    if (request_delete_range) nameRange(request_delete_range, named)
    if (request_txn) nameInTxn(request_txn, named)
  }
}

function namePut({ key, lease }: PutRequest, named: Named): void {
  named.keys.add(key.toString('latin1'))
  if (lease !== '0') named.usesLease = true
}

/** No end stands for a single key, one of one NUL byte for the last key. */
function nameRange({ key, range_end: end }: Keys, named: Named): void {
  if (end.length === 0) named.keys.add(key.toString('latin1'))
  else named.intervals.push({ from: key, end: end.length === 1 && end[0] === 0 ? undefined : end })
}
