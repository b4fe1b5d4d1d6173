// This module compares a `Baseline` with the cluster. It detects a restore even if the cluster has
// kept its ID and has reached the consumer's revision again. Each of these is evidence:
//
// - The last put or the last deletion that the consumer has seen is not in the cluster's history.
// - At the consumer's revision, the range has another number of keys, or a newer key.
//
// A read that the server rejects, for example after a compaction, is no evidence.
// docs/reference/client.md lists the restores that pass these checks.
import type { KeyValue } from '../../protocol/etcd/gen/kv.js'
import type { RangeRequest } from '../../protocol/etcd/gen/rpc.js'
import type { Change } from '../../protocol/etcd/key-value-view.js'
import { toRevisionNumber } from '../../protocol/etcd/revision-number.js'
import type { Connection, WatchCreate } from '../connection.js'
import type { CallOptions } from '../contracts/calls.js'
import type { Baseline, KeyState } from '../contracts/watch.js'
import { isTransientFailure } from '../failure-rules.js'
import { latestOf, revisionOfKey } from './baseline.js'

export interface RestoreCheckDeps {
  readonly connection: Pick<Connection, 'kv' | 'maintenance' | 'pastEvents'>
  readonly call: CallOptions
}

/**
 * A larger range is only counted. etcd loads all keys of a range to search it, and all clients
 * reconnect at the same time.
 */
const maxSearchedKeys = 10_000

const noEnd = Buffer.alloc(0)

/** Returns the evidence of a restore, if there is any. Throws if the cluster is unavailable. */
export async function findRestore(
  request: WatchCreate,
  baseline: Baseline,
  deps: RestoreCheckDeps,
): Promise<string | undefined> {
  const { revision, lastDeletion } = baseline
  // A watch with filters has not seen all changes, not even those of one transaction.
  const seen = request.filters?.length ? { revision, lastDeletion } : baseline
  const check = new RestoreCheck(request, seen, deps)
  const [lacksPut, lacksDeletion, hasOtherKeys] = await Promise.all([
    check.lacksPut(),
    check.lacksDeletion(),
    check.hasOtherKeys(),
  ])
  const missing = lacksDeletion ? lastDeletion : lacksPut ? seen.newestKey : undefined
  if (missing) return `it no longer has the event of revision ${missing.mod_revision}`
  return hasOtherKeys ? `it has other keys at revision ${revision}` : undefined
}

class RestoreCheck {
  readonly #range: { key: Buffer; range_end: Buffer }
  readonly #baseline: Baseline
  readonly #completeAfter: bigint
  readonly #deps: RestoreCheckDeps

  constructor({ key, range_end = noEnd }: WatchCreate, baseline: Baseline, deps: RestoreCheckDeps) {
    this.#range = { key, range_end }
    this.#baseline = baseline
    this.#completeAfter = baseline.completeAfter ?? baseline.revision
    this.#deps = deps
  }

  async lacksPut(): Promise<boolean> {
    const { newestKey: put, lastDeletion, revision } = this.#baseline
    if (put === undefined) return false
    const isSame = (kv: KeyValue) => kv.mod_revision === put.mod_revision && hasValue(put, kv.value)
    // If the key must be unchanged, a read at the consumer's revision shows it despite compactions.
    if (this.#isFollowed(put)) {
      const kvs = await this.#readKey(put, revision)
      if (kvs === undefined) return false
      if (kvs.length > 0 || lastDeletion === undefined) return !kvs.some(isSame)
    }
    const kvs = await this.#readKey(put, revisionOfKey(put))
    if (kvs === undefined || kvs.some(isSame)) return false
    // The state file of an earlier release may have a put that its own transaction has undone.
    const isPut = ({ isDeletion, pair }: Change) => !isDeletion && hasValue(put, pair.value)
    return this.#isFollowed(put) || (await this.#isReplayed(put, isPut)) !== true
  }

  async lacksDeletion(): Promise<boolean> {
    const { lastDeletion: deletion, revision } = this.#baseline
    if (deletion === undefined) return false
    const isFollowed = this.#isFollowed(deletion)
    const [after, before] = await Promise.all([
      this.#readKey(deletion, isFollowed ? revision : revisionOfKey(deletion)),
      this.#readKey(deletion, revisionOfKey(deletion) - 1n),
    ])
    // The deletion's own transaction may have put the key again, or may have created it.
    if (after?.some((kv) => isFollowed || kv.mod_revision !== deletion.mod_revision)) return true
    if (!after?.length && before?.length !== 0) return false
    return (await this.#isReplayed(deletion, ({ isDeletion }) => isDeletion)) === false
  }

  async hasOtherKeys(): Promise<boolean> {
    const { revision, keyCount, newestKey, lastDeletion } = this.#baseline
    const lastPutAt = latestOf(this.#completeAfter, revisionOfKey(newestKey))
    const lastChangeAt = latestOf(lastPutAt, revisionOfKey(lastDeletion))
    // The other checks have compared the state of a single key.
    if (this.#range.range_end.length === 0 && lastChangeAt > this.#completeAfter) return false
    if (lastPutAt >= revision && keyCount === undefined) return false
    const [count, expected] = await Promise.all([
      this.#countAt(revision),
      keyCount ?? (lastChangeAt < revision ? this.#countAt(lastChangeAt) : undefined),
    ])
    if (count === undefined) return false
    if (count !== (expected ?? count)) return true
    if (count === 0 || count > maxSearchedKeys || lastPutAt >= revision) return false
    const search = { min_mod_revision: String(lastPutAt + 1n), keys_only: true, limit: '1' }
    // The revision is compared again, because another implementation may ignore the filter.
    const found = (await this.#read({ ...this.#range, ...search }, revision))?.kvs[0]
    return revisionOfKey(found) > lastPutAt
  }

  /** Returns whether the consumer has seen all changes of the range after this one. */
  #isFollowed(change: KeyState): boolean {
    return revisionOfKey(change) > this.#completeAfter
  }

  async #readKey({ key }: KeyState, revision: bigint): Promise<KeyValue[] | undefined> {
    return (await this.#read({ key }, revision))?.kvs
  }

  async #countAt(revision: bigint): Promise<number | undefined> {
    const response = await this.#read({ ...this.#range, count_only: true }, revision)
    return response && Number(response.count)
  }

  async #read(request: Partial<RangeRequest>, revision: bigint) {
    const { connection, call } = this.#deps
    if (revision < 1n) return undefined
    return unlessRejected(connection.kv.range({ ...request, revision: String(revision) }, call))
  }

  /** Returns whether a watch of the change's key and revision delivers such an event. */
  #isReplayed(change: KeyState, isEvent: (it: Change) => boolean): Promise<boolean | undefined> {
    const { connection, call } = this.#deps
    const replay = async (): Promise<boolean> => {
      const to = toRevisionNumber(change.mod_revision)
      // A compaction at the event's own revision may have removed it, so that must fail the replay.
      const span = { range: { key: change.key, range_end: noEnd }, from: to - 1, to }
      for await (const changes of connection.pastEvents(span, call)) {
        if (changes.some((it) => it.revision === to && isEvent(it))) return true
      }
      return false
    }
    return unlessRejected(replay())
  }
}

/** An empty value matches any, because a listing of only the keys has no values. */
const hasValue = ({ value, matchesValue }: KeyState, stored: Buffer): boolean =>
  matchesValue?.(stored) ?? (value.length === 0 || value.equals(stored))

/** Returns undefined if the server rejects a call. Throws if the cluster is unavailable. */
export async function unlessRejected<T>(call: Promise<T>): Promise<T | undefined> {
  try {
    return await call
  } catch (error) {
    if (isTransientFailure(error)) throw error
    return undefined
  }
}
