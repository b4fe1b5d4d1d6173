// This module runs a watch that has --initial, --state, --only, --count or --timeout. It resumes
// from the state file or lists the keys, follows the changes, prints each response, and then saves
// its checkpoint. A process that is killed in between repeats that response, but never misses one.
// If the user's command ends within a response, the checkpoint is that of its last success.
// `loss-decision.ts` decides what follows a compaction or a restore. docs/internals/watch.md
// defines the terms.

import {
  hasSkippedRevisions,
  hasStartedFromSnapshot,
} from '../../../connection/cluster-position.js'
import type { Connection, Watch, WatchCreate } from '../../../connection/connect.js'
import { isTransientFailure } from '../../../connection/failure-rules.js'
import {
  type FollowParams,
  followRange,
  type KeyReader,
  type Loss,
  type RangeUpdate,
} from '../../../connection/watch/live/follow-range.js'
import { type Checkpoint, startOfListing } from '../../../connection/watch/live/watch-checkpoint.js'
import { unlessRejected } from '../../../connection/watch/restore/restore-check.js'
import { ContextError } from '../../../platform/abort/context-error.js'
import { errorMessage } from '../../../platform/error-message.js'
import { pause } from '../../../platform/time/pause.js'
import {
  WatchCreateRequest_FilterType,
  type WatchResponse,
} from '../../../protocol/etcd/gen/rpc.js'
import type { KeyRange } from '../../../protocol/etcd/key-range.js'
import type { KeyValueView } from '../../../protocol/etcd/key-value-view.js'
import { toRevisionNumber } from '../../../protocol/etcd/revision-number.js'
import { type CommandContext, CommandError } from '../../command.js'
import { explainSilentWatch } from './hints.js'
import { IncompleteBatch } from './incomplete-batch.js'
import { type KeyCount, withCreations, withDeletions } from './key-count.js'
import { throwIfTooFewEvents, type WatchLimits, type WatchProgress } from './limits.js'
import { decideAfterLoss, describeLoss, lossError } from './loss-decision.js'
import { ReaderCheck } from './reader.js'
import { checkpointAfter, countMatches, selectEvents } from './selection.js'
import type { PrintResponse } from './single-watch.js'
import type { StateFile } from './state-file.js'
import { WatchTimeout } from './timeout.js'

export interface ResumableWatchOptions extends WatchLimits {
  readonly createRequest: WatchCreate
  readonly command: readonly string[]
  /** Whether to start with the existing keys, each as a put event. */
  readonly initial: boolean
  readonly stateFile: string | undefined
  readonly timeoutMs: number | undefined
}

interface RunningWatch {
  readonly ctx: CommandContext
  readonly connection: Connection
  readonly print: PrintResponse
  readonly options: ResumableWatchOptions
  readonly call: { readonly deadlineMs: number; readonly signal: AbortSignal }
  readonly state: StateFile | undefined
  readonly progress: WatchProgress
  readonly reader: ReaderCheck
  readonly timeout: WatchTimeout
  readonly onWatch?: (watch: Watch) => void
  /** It is undefined until a watch that starts now, or at --rev, has been created. */
  checkpoint: Checkpoint | undefined
  /** It is undefined until the keys have been counted, and if the watch receives no puts. */
  keyCount: KeyCount | undefined
  /** It is set from the search for deletions until the listing that follows it has begun. */
  fallback?: Fallback | undefined
  /** Whether a read has failed since the cluster last responded. */
  isUnavailable: boolean
}

/** The state of a watch before it has searched for deletions. */
interface Fallback extends Pick<RunningWatch, 'checkpoint' | 'keyCount'> {
  readonly disconnectCount: number
  /** The deletions that the search has found. They are printed when the listing has begun. */
  readonly deletions?: WatchResponse | undefined
}

type Update = Exclude<RangeUpdate<KeyValueView>, Loss>

const retryDelayMs = 500

export async function runResumableWatch(
  ctx: CommandContext,
  deps: Pick<RunningWatch, 'connection' | 'print'>,
  options: ResumableWatchOptions,
): Promise<void> {
  const { eventCount: remainingCount = Number.POSITIVE_INFINITY, timeoutMs } = options
  using timeout = new WatchTimeout(ctx, deps.connection, requestOf(options))
  await timeout.start(timeoutMs)
  const call = { deadlineMs: ctx.globals.commandTimeoutMs, signal: timeout.signal }
  const progress: WatchProgress = { remainingCount }
  // The end of a watch discards the responses that have arrived while a command was running.
  const unread: WatchResponse[] = []
  let wasWatching = false
  const keepUnread = (watch: Watch): void => {
    timeout.onExpire = () => {
      wasWatching = true
      for (let next = watch.takeEvents?.(); next; next = watch.takeEvents?.()) unread.push(next)
    }
  }
  const mustHandleAll = options.command.length > 0 && options.stateFile === undefined
  let isBatchIncomplete = false
  let watch: RunningWatch | undefined
  try {
    using reader = new ReaderCheck(ctx)
    await using state = await openState(ctx, options)
    const saved = await state?.load()
    watch = {
      ctx,
      ...deps,
      options,
      call,
      state,
      progress,
      reader,
      timeout,
      ...(mustHandleAll && { onWatch: keepUnread }),
      checkpoint: saved?.checkpoint ?? (options.initial ? startOfListing() : undefined),
      keyCount: options.only === 'delete' ? undefined : saved?.keyCount,
      isUnavailable: false,
    }
    await follow(watch)
  } catch (error) {
    // The timeout has canceled a read with which --initial and --state begin.
    const isReadCanceled = timeout.hasExpired && error instanceof ContextError
    const hasBegunListing = mustHandleAll && Boolean(watch?.checkpoint?.revision)
    if (isReadCanceled && !hasBegunListing) {
      timeout.throwIfUnconfirmed()
      throw new CommandError('timed out while reading the keys', { cause: error })
    }
    isBatchIncomplete =
      isReadCanceled || (error instanceof IncompleteBatch && error.end.reason === 'timeout')
    if (!isBatchIncomplete) throw error
  }
  const hasReachedCount = remainingCount > 0 && progress.remainingCount <= 0
  if (hasReachedCount || !timeout.hasExpired) return
  timeout.throwIfUnconfirmed()
  // If the time has ended with the listing, no watch has received the changes since then.
  const listedRevision = options.initial && !wasWatching ? watch?.checkpoint?.revision : undefined
  const hasUnread = async (): Promise<boolean> =>
    listedRevision
      ? timeout.hasEventAfter(listedRevision)
      : unread.some(({ events }) => countMatches(events, options) > 0)
  if (mustHandleAll && (isBatchIncomplete || (await hasUnread()))) {
    const hint = 'raise --timeout, or use --state so that the next run handles the rest'
    const problem = 'timed out before the command had run for every event'
    throw new CommandError(problem, { code: 'interrupted', hint })
  }
  throwIfTooFewEvents(progress, options)
}

async function follow(watch: RunningWatch): Promise<void> {
  for (;;) {
    try {
      const beganAtCheckpoint = watch.checkpoint !== undefined
      const end = await printUpdates(watch)
      if (end === undefined) return
      const listing = 'cause' in end ? await handleLoss(watch, end, { beganAtCheckpoint }) : end
      if (listing === undefined) return
      watch.checkpoint = listing
    } catch (error) {
      watch.reader.suspend()
      await waitForCluster(watch, error)
    }
  }
}

/** Prints and saves each update. Returns the loss or the other checkpoint that has ended them. */
async function printUpdates(watch: RunningWatch): Promise<Loss | Checkpoint | undefined> {
  const { ctx, connection, options, state, progress, reader, timeout } = watch
  for await (const update of followRange(connection, await followParamsOf(watch))) {
    reader.suspend()
    if (timeout.endIfLate(update)) break
    const startRevision = watch.checkpoint
      ? watch.checkpoint.revision + 1n
      : BigInt(options.createRequest.start_revision ?? 0)
    timeout.recordArrival(update, startRevision)
    if (update.kind === 'lost') return update
    const deletions = watch.fallback?.deletions
    const previous = takeFallback(watch)
    if (previous) return previous
    if (update.kind === 'response') explainSilentWatch(ctx, options.createRequest, update.response)
    const newer = update.kind === 'keys' ? await renewListing(watch, update.checkpoint) : undefined
    if (newer) return newer
    await countKeys(watch, update)
    if (deletions) await printDeletions(watch, deletions)
    const { remainingCount } = progress
    const { response, listingStart, checkpoint, mayEndListing } = selectEvents(update, watch)
    if (listingStart) await state?.save(listingStart, watch.keyCount)
    try {
      if (response) await watch.print(response, { timeout })
    } catch (error) {
      if (!(error instanceof IncompleteBatch)) throw error
      progress.remainingCount = remainingCount - error.end.handledCount
      await saveLastSuccess(watch, update, error)
      throw error
    }
    if (options.eventCount === 0) break
    if (checkpoint) await advance(watch, update, checkpoint)
    if (response) reader.recordEvents(response)
    if (update.kind === 'response') reader.resume(update.response, startRevision)
    timeout.recordHandled(update, startRevision)
    // Only the next update shows whether these were the last keys, which the state file must say.
    if (progress.remainingCount <= 0 && !(state && mayEndListing)) break
  }
  return undefined
}

/** Records and saves that `update` has been handled up to `checkpoint`. */
async function advance(watch: RunningWatch, update: Update, checkpoint: Checkpoint): Promise<void> {
  const isFirst = watch.checkpoint === undefined
  watch.checkpoint = checkpoint
  if (watch.keyCount && update.kind === 'response')
    watch.keyCount = withDeletions(watch.keyCount, update.response.events, checkpoint.revision)
  await watch.state?.save(checkpoint, watch.keyCount)
  if (isFirst) await watch.state?.addCounters(watch, checkpoint)
}

async function saveLastSuccess(watch: RunningWatch, update: Update, { end }: IncompleteBatch) {
  // The next run reads a corrected value only if it can renew the listing.
  const isFirstBatch = update.kind === 'keys' && update.checkpoint.list?.after === undefined
  if (isFirstBatch && end.reason === 'failure') return
  const checkpoint = checkpointAfter(end.handledCount, update, watch)
  if (checkpoint) await advance(watch, update, checkpoint)
}

/**
 * Prints the deletions before a renewed listing. No checkpoint lies between two of them, so
 * --timeout does not stop their commands. The listing's first update has already been read, so that
 * its checkpoint can be saved even if the time ends meanwhile.
 */
async function printDeletions(watch: RunningWatch, deletions: WatchResponse): Promise<void> {
  watch.progress.remainingCount -= countMatches(deletions.events, watch.options)
  await watch.print(deletions)
  watch.reader.recordEvents(deletions)
}

/** Counts the keys that the consumer may have once `update` is printed. */
async function countKeys(watch: RunningWatch, update: Update) {
  const { connection, call, options, state } = watch
  const checkpoint = update.kind === 'response' ? watch.checkpoint : update.checkpoint
  if (checkpoint === undefined || options.only === 'delete') return
  const { revision, baseline } = checkpoint
  if (update.kind === 'listed') watch.keyCount = { count: baseline?.keyCount ?? 0, revision }
  // A run may end within its listing, and a state file may lack the count.
  else if (state && options.initial && watch.keyCount === undefined && revision > 0n) {
    const request = { ...rangeOf(options), count_only: true, revision: String(revision) }
    const response = await unlessRejected(connection.kv.range(request, call))
    if (response) watch.keyCount = { count: Number(response.count), revision }
  }
  if (update.kind !== 'response' || watch.keyCount === undefined) return
  const known = watch.keyCount
  watch.keyCount = withCreations(known, update.response.events)
  if (watch.keyCount !== known) await state?.saveKeyCount(checkpoint, watch.keyCount)
}

/**
 * Returns the start of a newer listing, if it can replace one that ended in its first batch. The
 * deletions between the two are left in `watch.fallback`.
 */
async function renewListing(
  watch: RunningWatch,
  { revision, list }: Checkpoint,
): Promise<Checkpoint | undefined> {
  // Only the placeholder of `beforeKeys()` names a last key although no key has been handled.
  if (watch.checkpoint?.list?.after === undefined || list?.after !== undefined) return undefined
  const { ctx, connection, call, options, progress } = watch
  if (progress.remainingCount <= 0) return undefined
  const fallback = fallbackOf(watch)
  const { findRenewal } = await import('./stopped-listing.js')
  const openSource = await loadSourceOpener(watch)
  const sources = { listed: openSource(toRevisionNumber(revision)), current: openSource(undefined) }
  // Half of --timeout remains for the listing.
  const waitMs = Math.min(call.deadlineMs, (options.timeoutMs ?? Number.POSITIVE_INFINITY) / 2)
  const deps = { connection, clock: ctx.clock, signal: call.signal, waitMs, ...sources }
  const needsDeletions = options.only !== 'put'
  // After a compaction or a restore, the saved listing continues, and reports the loss.
  const renewal = await unlessRejected(findRenewal(deps, options.createRequest, { needsDeletions }))
  if (renewal === undefined || call.signal.aborted) return undefined
  const { deletions } = renewal
  // No checkpoint lies between two of these deletions, so --count must allow all of them.
  if (countMatches(deletions?.events ?? [], options) > progress.remainingCount) return undefined
  watch.fallback = { ...fallback, deletions }
  watch.keyCount = undefined
  return startOfListing(list?.since, renewal.revision)
}

async function loadSourceOpener({ ctx, connection, call }: RunningWatch) {
  const { createClusterSource } = await import('../../../data/keyspace/sources/cluster-source.js')
  const deps = { connection, clock: ctx.clock, call }
  return (revision: number | undefined) =>
    createClusterSource(deps, { name: 'the cluster', revision })
}

/** Acts on `decideAfterLoss()`. Returns the start of the next listing, unless the watch ends. */
async function handleLoss(
  watch: RunningWatch,
  loss: Loss,
  { beganAtCheckpoint }: { beganAtCheckpoint: boolean },
): Promise<Checkpoint | undefined> {
  const { ctx, connection, call, options, checkpoint, keyCount } = watch
  const decision = decideAfterLoss(loss, { ...options, beganAtCheckpoint, checkpoint, keyCount })
  const reason = describeLoss(loss, checkpoint)
  switch (decision.action) {
    case 'cancel':
      await watch.print(decision.response)
      return undefined
    case 'fail':
      throw lossError(reason, options)
    case 'listAll':
      ctx.warning(`${reason}; all keys are listed again`)
      watch.keyCount = undefined
      return startOfListing()
    case 'listChanged': {
      const { since, requiredKeys } = decision
      const fallback = fallbackOf(watch)
      const current = requiredKeys && (await recountKeys(watch, requiredKeys))
      // A restore with --bump-revision looks like a compaction, but keys may have older values.
      const status = await unlessRejected(connection.maintenance.status(call))
      if (current && status && hasSkippedRevisions(status, checkpoint?.revision ?? 0n))
        throw lossError(describeLoss({ cause: 'restore' }, checkpoint), options)
      if (current?.lacksKeys) throw lossError(reason, options)
      watch.fallback = current && fallback
      watch.keyCount = current?.keyCount
      const listsAll = status === undefined || hasStartedFromSnapshot(status)
      return startOfListing(listsAll ? 0n : since, current?.keyCount.revision)
    }
  }
}

/** Counts the current keys, and finds out whether any of the `known` ones was deleted. */
async function recountKeys(watch: RunningWatch, known: KeyCount) {
  const source = (await loadSourceOpener(watch))(undefined)
  let count = 0
  let knownCount = 0
  // etcd's own count ignores a filter by revision, so the keys are read, without their values.
  for await (const keys of source.keyValues(rangeOf(watch.options))) {
    count += keys.length
    knownCount += keys.filter((key) => key.exactCreateRevision <= known.revision).length
  }
  const keyCount = { count, revision: BigInt(await source.revision()) }
  return { keyCount, lacksKeys: knownCount !== known.count }
}

const fallbackOf = ({ checkpoint, keyCount, connection }: RunningWatch): Fallback => ({
  checkpoint,
  keyCount,
  disconnectCount: connection.disconnectCount,
})

/**
 * Returns the checkpoint before the search for deletions if the connection has broken since. A
 * restore ends all connections, so the listing may then be of another history than that search.
 */
function takeFallback(watch: RunningWatch): Checkpoint | undefined {
  const { fallback, connection } = watch
  watch.fallback = undefined
  if (!fallback || fallback.disconnectCount === connection.disconnectCount) return undefined
  watch.keyCount = fallback.keyCount
  return fallback.checkpoint
}

/**
 * A stream resumes by itself, but the reads before it time out. With --state or --timeout, this
 * repeats them.
 */
async function waitForCluster(watch: RunningWatch, error: unknown): Promise<void> {
  const { ctx, connection, call, state, options } = watch
  const repeatsReads = state !== undefined || options.timeoutMs !== undefined
  if (!repeatsReads || !isTransientFailure(error)) throw error
  watch.timeout.onInterrupt()
  // `reportOutages` reports the failures to connect.
  if (!watch.isUnavailable && connection.lastConnectError === undefined)
    ctx.warning(`the cluster is unavailable, retrying: ${errorMessage(error)}`)
  watch.isUnavailable = true
  await pause(ctx, retryDelayMs, { signal: call.signal })
}

async function followParamsOf(watch: RunningWatch): Promise<FollowParams<KeyValueView>> {
  const { options, call, state, timeout, checkpoint, onWatch } = watch
  const params: FollowParams<KeyValueView> = {
    ...call,
    request: requestOf(options),
    checkpoint,
    decodesLate: true,
    waitsForLeader: true,
    async findEvidence(start) {
      const evidence = await state?.updateCounters(watch, start)
      watch.isUnavailable = false
      return evidence
    },
    onInterrupt() {
      watch.reader.suspend()
      timeout.onInterrupt()
    },
    onResume: timeout.onResume,
    ...(onWatch && { onWatch }),
  }
  if (checkpoint?.list === undefined) return params
  const openSource = await loadSourceOpener(watch)
  function openReader(revision: number | undefined): KeyReader<KeyValueView> {
    const source = openSource(revision)
    if (options.only !== 'delete') return source
    // The count pins the revision, with a request for keys that the user may read.
    async function* keyValues(range: KeyRange): AsyncGenerator<KeyValueView[]> {
      yield await source.countKeys([range]).then(() => [])
    }
    return { keyValues, revision: () => source.revision() }
  }
  return { ...params, openReader }
}

const rangeOf = ({ createRequest: { key, range_end } }: ResumableWatchOptions): KeyRange => ({
  key,
  range_end: range_end ?? Buffer.alloc(0),
})

const requestOf = ({ createRequest, stateFile, only }: ResumableWatchOptions): WatchCreate => ({
  ...createRequest,
  // Progress notifications keep the checkpoint of an idle watch ahead of the compactions.
  progress_notify: createRequest.progress_notify === true || stateFile !== undefined,
  // `--only put` receives the deletions too. They keep its position ahead of the compactions, and
  // distinguish a deleted key from one that a restore has lost. A second watch could receive them
  // without their values, but etcd does not order the events of two watches.
  // With --prev-kv or --diff, the watch therefore downloads the value of every deleted key.
  ...(only === 'delete' && { filters: [WatchCreateRequest_FilterType.NOPUT] }),
})

async function openState({ files }: CommandContext, options: ResumableWatchOptions) {
  if (options.stateFile === undefined) return undefined
  const { StateFile } = await import('./state-file.js')
  return StateFile.open(options.stateFile, files, requestOf(options))
}
