// This module compares a `Baseline` with the cluster, and returns the evidence of a restore.
// docs/internals/watch.md lists the kinds of evidence.
//
// Only the search for a newer key loads the range. No cheaper read can replace it: a data directory
// that was copied back has the same ID, Raft term and number of keys.
//
// A read that the server rejects because of a compaction or a permission is no evidence.
import type { KeyValue } from '../../../protocol/etcd/gen/kv.js'
import type { RangeRequest } from '../../../protocol/etcd/gen/rpc.js'
// Through rpc.js, the bundle of every watch would load the codecs of all services.
import { WatchCreateRequest_FilterType } from '../../../protocol/etcd/gen/rpc_watch.js'
import { type KeyRange, rangesOverlap } from '../../../protocol/etcd/key-range.js'
import type { Change } from '../../../protocol/etcd/key-value-view.js'
import { toRevisionNumber } from '../../../protocol/etcd/revision-number.js'
import { isEtcdError } from '../../../protocol/etcd/rpc-errors.js'
import type { Connection, WatchCreate } from '../../connection.js'
import type { CallOptions } from '../../contracts/calls.js'
import type { Baseline, KeyState } from '../../contracts/watch.js'
import { isTransientFailure } from '../../failure-rules.js'
import { latestOf, revisionOfKey } from './baseline.js'

export interface RestoreCheckDeps {
  readonly connection: Pick<Connection, 'abilities' | 'kv' | 'maintenance' | 'pastEvents'>
  readonly call: CallOptions
}

type Check = RestoreCheckDeps & Baseline & { range: KeyRange; completeAfter: bigint }

/** A larger range is only counted, because a search loads all keys, for every client at once. */
const maxSearchedKeys = 10_000

const noEnd = Buffer.alloc(0)

/** Returns the evidence of a restore, if there is any. Throws if the cluster is unavailable. */
export async function findRestore(
  { key, range_end = noEnd, filters = [] }: WatchCreate,
  baseline: Baseline,
  deps: RestoreCheckDeps,
): Promise<string | undefined> {
  const { revision, lastDeletion, completeAfter = revision } = baseline
  const range = { key, range_end }
  // A filter hides changes, and a listing hides the key that kine has for itself.
  const ownKey = completeAfter === 0n ? deps.connection.abilities.internalKey : undefined
  const isPartial =
    filters.length > 0 || (ownKey && rangesOverlap(range, { key: ownKey, range_end: noEnd }))
  const hidesDeletions = filters.includes(WatchCreateRequest_FilterType.NODELETE)
  const newestKey = hidesDeletions ? undefined : baseline.newestKey
  const known = isPartial ? { completeAfter: revision, keyCount: undefined } : { completeAfter }
  const check = { ...deps, ...baseline, ...known, newestKey, range }
  const checks = [lacksPut(check), lacksDeletion(check), hasOtherKeys(check)]
  // By the time of any later read, other clients may have written the missing revisions.
  const found = await Promise.all(checks).catch((error: unknown) => {
    if (!isEtcdError(error, 'futureRevision')) throw error
  })
  if (found === undefined) return `it no longer has revision ${revision}`
  const missing = found[1] ? lastDeletion : found[0] ? newestKey : undefined
  if (missing) return `it no longer has the event of revision ${missing.mod_revision}`
  return found[2] ? `it has other keys at revision ${revision}` : undefined
}

async function lacksPut(check: Check): Promise<boolean> {
  const { newestKey: put, lastDeletion, revision, completeAfter } = check
  if (put === undefined) return false
  const hasValue = (value: Buffer) => put.matchesValue?.(value) ?? put.value.equals(value)
  const isSame = (kv: KeyValue) => kv.mod_revision === put.mod_revision && hasValue(kv.value)
  // If the consumer has seen all later changes, the key is the same at its revision, or deleted.
  const isLastPut = revisionOfKey(put) > completeAfter
  if (isLastPut) {
    const kvs = await readKey(check, put, revision)
    if (kvs === undefined) return false
    if (kvs.length > 0 || lastDeletion === undefined) return !kvs.some(isSame)
  }
  const kvs = await readKey(check, put, revisionOfKey(put))
  if (kvs === undefined || kvs.some(isSame)) return false
  // The state file of an earlier release may have a put that its own transaction has undone.
  const isPut = ({ isDeletion, pair }: Change) => !isDeletion && hasValue(pair.value)
  return isLastPut || (await isReplayed(check, put, isPut)) !== true
}

async function lacksDeletion(check: Check): Promise<boolean> {
  const { lastDeletion: deletion, revision, completeAfter } = check
  if (deletion === undefined) return false
  const isLastEvent = revisionOfKey(deletion) > completeAfter
  const [after, before] = await Promise.all([
    readKey(check, deletion, isLastEvent ? revision : revisionOfKey(deletion)),
    read(check, { key: deletion.key }, revisionOfKey(deletion) - 1n),
  ])
  if (after?.some((kv) => isLastEvent || kv.mod_revision !== deletion.mod_revision)) return true
  if (!after?.length && before?.kvs.length !== 0) return false
  // The deletion's own transaction may have put the key again, or may have created it.
  return (await isReplayed(check, deletion, ({ isDeletion }) => isDeletion)) === false
}

async function hasOtherKeys(check: Check): Promise<boolean> {
  const { range, revision, keyCount, newestKey, lastDeletion, completeAfter } = check
  const lastPutAt = latestOf(completeAfter, revisionOfKey(newestKey))
  const lastChangeAt = latestOf(lastPutAt, revisionOfKey(lastDeletion))
  // The other checks have compared the state of a single key.
  if (range.range_end.length === 0 && lastChangeAt > completeAfter) return false
  if (lastPutAt >= revision && keyCount === undefined) return false
  const countAt = async (at: bigint) =>
    (await read(check, { ...range, count_only: true }, at))?.count
  const [count, expected = count] = await Promise.all([
    countAt(revision),
    keyCount ?? (lastChangeAt < revision ? countAt(lastChangeAt) : undefined),
  ])
  if (count === undefined) return false
  if (Number(count) !== Number(expected)) return true
  if (count === '0' || Number(count) > maxSearchedKeys || lastPutAt >= revision) return false
  const search = { min_mod_revision: String(lastPutAt + 1n), keys_only: true, limit: '1' }
  // The revision is compared again, because another implementation may ignore the filter.
  const found = (await read(check, { ...range, ...search }, revision))?.kvs[0]
  return revisionOfKey(found) > lastPutAt
}

async function read({ connection, call }: Check, request: Partial<RangeRequest>, at: bigint) {
  if (at < 1n) return undefined
  return unlessInconclusive(connection.kv.range({ ...request, revision: String(at) }, call))
}

/** Like `unlessRejected()`, but also throws if the cluster has not reached the revision. */
const unlessInconclusive = <T>(call: Promise<T>): Promise<T | undefined> =>
  call.catch((error: unknown) => {
    if (isTransientFailure(error) || isEtcdError(error, 'futureRevision')) throw error
    return undefined
  })

/** Reads a key at a revision. If that was compacted, a key that is unchanged since shows it too. */
async function readKey(check: Check, { key }: KeyState, revision: bigint) {
  const response = await read(check, { key }, revision)
  if (response !== undefined) return response.kvs
  const unchanged = check.connection.kv.range({ key, max_mod_revision: `${revision}` }, check.call)
  const kv = (await unlessRejected(unchanged))?.kvs[0]
  return kv && revisionOfKey(kv) <= revision ? [kv] : undefined
}

/** Returns whether a watch of the change's key and revision delivers such an event. */
function isReplayed(
  { connection, call }: Check,
  change: KeyState,
  isEvent: (it: Change) => boolean,
) {
  async function replay(): Promise<boolean> {
    // The watch would wait for a revision that the cluster has not reached, but a read fails.
    await connection.kv.range({ key: change.key, revision: change.mod_revision }, call)
    const to = toRevisionNumber(change.mod_revision)
    // A compaction at the event's own revision may have removed it, so that must fail the replay.
    const span = { range: { key: change.key, range_end: noEnd }, from: to - 1, to }
    for await (const changes of connection.pastEvents(span, call)) {
      if (changes.some((it) => it.revision === to && isEvent(it))) return true
    }
    return false
  }
  return unlessInconclusive(replay())
}

/** Returns undefined if the server rejects a call. Throws if the cluster is unavailable. */
export async function unlessRejected<T>(call: Promise<T>): Promise<T | undefined> {
  try {
    return await call
  } catch (error) {
    if (isTransientFailure(error)) throw error
    return undefined
  }
}
