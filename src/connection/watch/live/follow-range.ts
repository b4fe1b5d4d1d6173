// `followRange()` is the one way to list a range and then follow its changes. It has two terms:
//
//   checkpoint   how far the consumer has got in a listing or in the events (`watch-checkpoint.ts`)
//   baseline     a sample of what it has seen up to there, which reveals a restore (`baseline.ts`)
//
//   the caller's checkpoint   the updates
//   `startOfListing()`        `keys` of the current revision, `listed`, and then responses
//   within a listing          the remaining `keys` of that revision, `listed`, and then responses
//   after a revision          the responses from the next revision on
//   none                      the responses from the request's start revision, or from now on
//
// A lost connection does not end the updates. If a compaction or a restore has removed changes that
// the consumer needs, the last update is `lost`. The caller then fails, or lists the keys again.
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

/** Yields the keys after the checkpoint, and returns the update that ends the listing. */
async function* listKeys<Key extends ListedKey>(
  connection: Connection,
  params: FollowParams<Key> & { checkpoint: Checkpoint },
  checked: { disconnectCount: number },
): AsyncGenerator<RangeUpdate<Key>, RangeUpdate<Key> & { kind: 'listed' | 'lost' }, undefined> {
  const { request, checkpoint: start } = params
  const range = { key: request.key, range_end: request.range_end ?? Buffer.alloc(0) }
  const { since = 0n, after: handledKey } = start.list ?? {}
  const reader = params.openReader?.(toRevisionNumber(start.revision) || undefined)
  if (reader === undefined) throw new Error('internal error: a listing needs a reader')
  // Keys that were handled without a baseline are read again to build one, but are not yielded.
  let checkpoint = start.baseline?.keyCount ? start : undefined
  try {
    for (let rest = rangeAfter(range, checkpoint); rest !== undefined; ) {
      const batches = reader.keyValues(rest, { detail: 'values' })
      rest = undefined
      let mayBeReadAhead = false
      for await (const batch of batches) {
        checkpoint ??= startOfListing(since, BigInt(await reader.revision()))
        if (checked.disconnectCount !== connection.disconnectCount) {
          // A batch that was read ahead may be from before a restore, so it is read again.
          rest = mayBeReadAhead ? rangeAfter(range, checkpoint) : undefined
          if (mayBeReadAhead) break
          checked.disconnectCount = connection.disconnectCount
          const evidence = await compareBaseline(connection, params, checkpoint)
          if (evidence !== undefined) return lostByRestore(evidence)
        }
        mayBeReadAhead = true
        const handled = handledKey ? batch.filter(({ key }) => key.compare(handledKey) <= 0) : []
        const keys = batch.slice(handled.length)
        checkpoint = afterKeys(checkpoint, handled)
        if (keys.length > 0) yield { kind: 'keys', keys, checkpoint }
        checkpoint = afterKeys(checkpoint, keys)
      }
    }
    const { revision, baseline } = checkpoint ?? startOfListing(0n, BigInt(await reader.revision()))
    return { kind: 'listed', checkpoint: { revision, extraEvents: 0, baseline } }
  } catch (error) {
    if (!(error instanceof Error)) throw error
    if (isEtcdError(error.cause, 'futureRevision'))
      return lostByRestore(`revision ${await reader.revision()} no longer exists`)
    // If a new listing is too slow for the compactions, the next one would be too.
    if (handledKey === undefined || !isEtcdError(error.cause, 'compacted')) throw error
    return { kind: 'lost', cause: 'compaction', error }
  }
}

/** Returns the keys that a listing has yet to read. A single key has none after its first. */
function rangeAfter(range: KeyRange, checkpoint: Checkpoint | undefined): KeyRange | undefined {
  const after = checkpoint?.list?.after
  if (after === undefined) return range
  return range.range_end.length > 0 ? { ...range, key: keyAfter(after) } : undefined
}
