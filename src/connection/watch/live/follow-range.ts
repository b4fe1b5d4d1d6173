// `followRange()` lists a range and then follows its changes. docs/internals/watch.md defines its
// terms, such as checkpoint, baseline and loss.
//
//   the caller's checkpoint   the updates
//   `startOfListing()`        `keys` of the current revision, `listed`, and then responses
//   within a listing          the remaining `keys` of that revision, `listed`, and then responses
//   after a revision          the responses from the next revision on
//   none                      the responses from the request's start revision, or from now on
//
// After a loss, the last update is `lost`. The caller then fails, or lists the keys again.
import type { WatchResponse } from '../../../protocol/etcd/gen/rpc.js'
import { keyAfter } from '../../../protocol/etcd/key-order.js'
import type { KeyRange } from '../../../protocol/etcd/key-range.js'
import { toRevisionNumber } from '../../../protocol/etcd/revision-number.js'
import { EtcdError, isEtcdError } from '../../../protocol/etcd/rpc-errors.js'
import type { Connection, Watch, WatchCreate, WatchOptions } from '../../connection.js'
import type { Baseline } from '../../contracts/watch.js'
import { cancellationError, isHistoryChanged, needsReread } from '../../errors.js'
import { emptyBaseline, type ListedKey } from '../restore/baseline.js'
import { findRestore } from '../restore/restore-check.js'
import { afterKeys, type Checkpoint, startOfListing } from './watch-checkpoint.js'

/** Reads keys at one revision. The `Source` of a cluster is such a reader. */
export interface KeyReader<Key> {
  keyValues(range: KeyRange, options: { detail: 'values' }): AsyncIterable<readonly Key[]>
  revision(): Promise<number | bigint>
}

export interface FollowParams<Key> extends Omit<WatchOptions, 'baseline'> {
  readonly request: WatchCreate
  readonly checkpoint: Checkpoint | undefined
  /** Opens the reader for a listing, at `revision` or else at the current one. */
  readonly openReader?: (revision: number | undefined) => KeyReader<Key>
  /** The time limit of each read that compares the baseline with the cluster. */
  readonly deadlineMs?: number
  /** The caller's own search for evidence of a restore, which runs beside the first comparison. */
  readonly findEvidence?: (checkpoint: Checkpoint) => Promise<string | undefined>
  readonly matchesAt?: Baseline['matchesAt']
  readonly onWatch?: (watch: Watch) => void
}

export interface Loss {
  readonly kind: 'lost'
  readonly cause: 'compaction' | 'restore'
  readonly error: Error
  /** What shows the restore, if it was found before the watch. */
  readonly evidence?: string
  /** The response that has canceled the watch, if the loss was found by the watch. */
  readonly response?: WatchResponse
}

export type RangeUpdate<Key> =
  /** The next keys of the listing. `checkpoint` is the one before them. */
  | { readonly kind: 'keys'; readonly keys: readonly Key[]; readonly checkpoint: Checkpoint }
  | { readonly kind: 'listed'; readonly checkpoint: Checkpoint }
  /** It begins with the `extraEvents` of the checkpoint, which the consumer must skip. */
  | { readonly kind: 'response'; readonly response: WatchResponse }
  | Loss

const lostByRestore = (evidence: string): Loss => {
  return { kind: 'lost', cause: 'restore', error: new EtcdError('historyChanged'), evidence }
}

export async function* followRange<Key extends ListedKey>(
  connection: Connection,
  params: FollowParams<Key>,
): AsyncGenerator<RangeUpdate<Key>, void, undefined> {
  const { request, matchesAt } = params
  let { checkpoint } = params
  // A restore ends all connections, so a check holds for as long as this count stays the same.
  const checked = { disconnectCount: connection.disconnectCount }
  if (checkpoint !== undefined) {
    const checks = [
      params.findEvidence?.(checkpoint),
      compareBaseline(connection, params, checkpoint),
    ]
    const evidence = (await Promise.all(checks)).find((it) => it !== undefined)
    if (evidence !== undefined) return yield lostByRestore(evidence)
  }
  if (checkpoint?.list !== undefined) {
    const end = yield* listKeys(connection, { ...params, checkpoint }, checked)
    yield end
    if (end.kind === 'lost') return
    checkpoint = end.checkpoint
  }
  const known = checkpoint && (checkpoint.baseline ?? emptyBaseline(checkpoint.revision))
  const baseline = known && { ...known, ...(matchesAt && { matchesAt }) }
  const watch = connection.watch(
    checkpoint ? { ...request, start_revision: String(checkpoint.revision + 1n) } : request,
    { ...params, ...checked, baseline },
  )
  params.onWatch?.(watch)
  for await (const response of watch) {
    if (needsReread(response)) {
      const cause = isHistoryChanged(response) ? 'restore' : 'compaction'
      return yield { kind: 'lost', cause, error: cancellationError(response), response }
    }
    yield { kind: 'response', response }
  }
}

/** During a listing, the baseline covers only the keys up to the last one. */
async function compareBaseline(
  connection: Connection,
  { request, signal, deadlineMs }: FollowParams<unknown>,
  { baseline, list }: Checkpoint,
): Promise<string | undefined> {
  if (baseline === undefined || (list && list.after === undefined)) return undefined
  const end = request.range_end?.length && list?.after ? { range_end: keyAfter(list.after) } : {}
  return findRestore({ ...request, ...end }, baseline, { connection, call: { signal, deadlineMs } })
}

/** A listing that is being read. */
interface ListingRun<Key> {
  readonly connection: Connection
  readonly params: FollowParams<Key> & { checkpoint: Checkpoint }
  readonly reader: KeyReader<Key>
  /** The connection's `disconnectCount` when the baseline was last known to be valid. */
  readonly checked: { disconnectCount: number }
  /** How far the keys have been read. In a new listing, it is undefined until the first batch. */
  checkpoint: Checkpoint | undefined
}

/** Yields the keys after the checkpoint, and returns the update that ends the listing. */
async function* listKeys<Key extends ListedKey>(
  connection: Connection,
  params: ListingRun<Key>['params'],
  checked: ListingRun<Key>['checked'],
): AsyncGenerator<RangeUpdate<Key>, RangeUpdate<Key> & { kind: 'listed' | 'lost' }, undefined> {
  const start = params.checkpoint
  const reader = params.openReader?.(toRevisionNumber(start.revision) || undefined)
  if (reader === undefined) throw new Error('internal error: a listing needs a reader')
  // Keys that were handled without a baseline are read again to build one, but are not yielded.
  const checkpoint = start.baseline?.keyCount ? start : undefined
  const listing = { connection, params, reader, checked, checkpoint }
  try {
    let end = yield* readRemainingKeys(listing)
    while (end === 'reconnected') end = yield* readRemainingKeys(listing)
    if (end !== 'complete') return end
    const { revision, baseline } = await pinCheckpoint(listing)
    return { kind: 'listed', checkpoint: { revision, extraEvents: 0, baseline } }
  } catch (error) {
    return await toLossOrThrow(listing, error)
  }
}

/** Yields the keys that the listing has yet to read, and returns why it has stopped. */
async function* readRemainingKeys<Key extends ListedKey>(
  listing: ListingRun<Key>,
): AsyncGenerator<RangeUpdate<Key>, 'complete' | 'reconnected' | Loss, undefined> {
  const { connection, params, reader, checked } = listing
  const range = remainingRange(params.request, listing.checkpoint)
  if (range === undefined) return 'complete'
  let mayBeReadAhead = false
  for await (const batch of reader.keyValues(range, { detail: 'values' })) {
    const before = await pinCheckpoint(listing)
    if (checked.disconnectCount !== connection.disconnectCount) {
      // A batch that was read ahead may be from before a restore, so it is read again.
      if (mayBeReadAhead) return 'reconnected'
      checked.disconnectCount = connection.disconnectCount
      const evidence = await compareBaseline(connection, params, before)
      if (evidence !== undefined) return lostByRestore(evidence)
    }
    mayBeReadAhead = true
    const { handled, keys } = splitBatch(batch, params.checkpoint)
    const checkpoint = afterKeys(before, handled)
    if (keys.length > 0) yield { kind: 'keys', keys, checkpoint }
    listing.checkpoint = afterKeys(checkpoint, keys)
  }
  return 'complete'
}

/** Returns the checkpoint of a listing. A new listing takes its revision from the reader. */
async function pinCheckpoint(listing: ListingRun<unknown>): Promise<Checkpoint> {
  const since = listing.params.checkpoint.list?.since
  listing.checkpoint ??= startOfListing(since, BigInt(await listing.reader.revision()))
  return listing.checkpoint
}

/** Separates the keys that the consumer had handled before `start` from those that are new. */
function splitBatch<Key extends ListedKey>(batch: readonly Key[], start: Checkpoint) {
  const lastHandled = start.list?.after
  const handled = lastHandled ? batch.filter(({ key }) => key.compare(lastHandled) <= 0) : []
  return { handled, keys: batch.slice(handled.length) }
}

/** Returns the loss that a failed read of a listing shows. Throws any other failure. */
async function toLossOrThrow(listing: ListingRun<unknown>, error: unknown): Promise<Loss> {
  if (!(error instanceof Error)) throw error
  if (isEtcdError(error.cause, 'futureRevision'))
    return lostByRestore(`revision ${await listing.reader.revision()} no longer exists`)
  // If a new listing is too slow for the compactions, the next one would be too.
  const isNewListing = listing.params.checkpoint.list?.after === undefined
  if (isNewListing || !isEtcdError(error.cause, 'compacted')) throw error
  return { kind: 'lost', cause: 'compaction', error }
}

/** Returns the keys that a listing has yet to read. A single key has none after its first. */
function remainingRange(
  { key, range_end = Buffer.alloc(0) }: WatchCreate,
  checkpoint: Checkpoint | undefined,
): KeyRange | undefined {
  const after = checkpoint?.list?.after
  if (after === undefined) return { key, range_end }
  return range_end.length > 0 ? { key: keyAfter(after), range_end } : undefined
}
