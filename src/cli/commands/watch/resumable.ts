// This module runs a watch that has --initial, --state, --only, --count or --timeout. It resumes
// from the state file or lists the keys, follows the changes, prints each response, and then saves
// its checkpoint. A process that is killed in between repeats that response, but never misses one.
// `loss-decision.ts` decides what follows a compaction or a restore. docs/internals/watch.md
// defines the terms.

import { hasStartedFromSnapshot } from '../../../connection/cluster-position.js'
import type { Connection, WatchCreate } from '../../../connection/connect.js'
import { classifyFailure, isTransientFailure } from '../../../connection/failure-rules.js'
import {
  type FollowParams,
  followRange,
  type KeyReader,
  type Loss,
} from '../../../connection/watch/live/follow-range.js'
import { type Checkpoint, startOfListing } from '../../../connection/watch/live/watch-checkpoint.js'
import { unlessRejected } from '../../../connection/watch/restore/restore-check.js'
import { ContextError } from '../../../platform/abort/context-error.js'
import { LinkedAbortController } from '../../../platform/abort/linked-abort.js'
import { errorMessage } from '../../../platform/error-message.js'
import { pause } from '../../../platform/time/pause.js'
import { WatchCreateRequest_FilterType } from '../../../protocol/etcd/gen/rpc.js'
import type { KeyRange } from '../../../protocol/etcd/key-range.js'
import type { KeyValueView } from '../../../protocol/etcd/key-value-view.js'
import { toRevisionNumber } from '../../../protocol/etcd/revision-number.js'
import { type CommandContext, CommandError } from '../../framework/command.js'
import { explainSilentWatch } from './hints.js'
import { timeoutError, type WatchLimits, type WatchProgress } from './limits.js'
import { decideAfterLoss } from './loss-decision.js'
import { ReaderCheck } from './reader.js'
import { selectEvents, takeAll } from './selection.js'
import type { PrintResponse } from './single-watch.js'
import type { StateFile } from './state-file.js'

export interface ResumableWatchOptions extends WatchLimits {
  readonly createRequest: WatchCreate
  /** Whether to start with the existing keys, each as a put event. */
  readonly initial: boolean
  readonly stateFile: string | undefined
  readonly timeoutMs: number | undefined
  /** The command to run for each event, or empty for none. */
  readonly command: readonly string[]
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
  /** It is undefined until a watch that starts now, or at --rev, has been created. */
  checkpoint: Checkpoint | undefined
  /** Unless the cluster has responded in this run, its address may be wrong. */
  cluster: 'notReached' | 'available' | 'unavailable'
}

const retryDelayMs = 500

export async function runResumableWatch(
  ctx: CommandContext,
  deps: Pick<RunningWatch, 'connection' | 'print'>,
  options: ResumableWatchOptions,
): Promise<void> {
  const { eventCount: remainingCount = Number.POSITIVE_INFINITY, timeoutMs } = options
  const timeout = new AbortController()
  const timer =
    timeoutMs === undefined ? undefined : ctx.clock.after(timeoutMs, () => timeout.abort())
  const { signal } = new LinkedAbortController(ctx.signal, timeout.signal)
  const call = { deadlineMs: ctx.globals.commandTimeoutMs, signal }
  const progress: WatchProgress = { remainingCount, hasResponse: false, noLeaderError: undefined }
  try {
    using reader = new ReaderCheck(ctx)
    await using state = await openState(ctx, options)
    const checkpoint = (await state?.load(ctx)) ?? (options.initial ? startOfListing() : undefined)
    await follow({
      ctx,
      ...deps,
      options,
      call,
      state,
      progress,
      reader,
      checkpoint,
      cluster: 'notReached',
    })
    if (progress.hasResponse && progress.remainingCount <= 0) return
  } catch (error) {
    // The timeout has canceled a read with which --initial and --state begin.
    if (!(timeout.signal.aborted && error instanceof ContextError)) throw error
    if (progress.hasResponse)
      throw new CommandError('timed out while reading the keys', { cause: error })
  } finally {
    timer?.cancel()
  }
  if (!timeout.signal.aborted) return
  const error = timeoutError(progress, options, deps.connection.lastConnectError)
  if (error !== undefined) throw error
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

/** Prints and saves each update. Returns the loss or the newer listing that has ended them. */
async function printUpdates(watch: RunningWatch): Promise<Loss | Checkpoint | undefined> {
  const { ctx, connection, print, options, state, progress, reader } = watch
  for await (const update of followRange(connection, await followParamsOf(watch))) {
    reader.suspend()
    const startRevision = watch.checkpoint
      ? watch.checkpoint.revision + 1n
      : BigInt(options.createRequest.start_revision ?? 0)
    progress.hasResponse = true
    if (update.kind === 'lost') return update
    if (update.kind === 'response') explainSilentWatch(ctx, options.createRequest, update.response)
    const newer = update.kind === 'keys' ? await renewListing(watch, update.checkpoint) : undefined
    if (newer) return newer
    const { response, listingStart, checkpoint, mayEndListing } = selectEvents(update, watch)
    if (listingStart) await state?.save(listingStart)
    if (response) await print(response)
    if (options.eventCount === 0) break
    const isFirst = watch.checkpoint === undefined
    watch.checkpoint = checkpoint ?? watch.checkpoint
    if (checkpoint) await state?.save(checkpoint)
    if (checkpoint && isFirst) await state?.addCounters(watch, checkpoint)
    if (response) reader.recordEvents(response)
    if (update.kind === 'response') reader.resume(update.response, startRevision)
    // Only the next update shows whether these were the last keys, which the state file must say.
    if (progress.remainingCount <= 0 && !(state && mayEndListing)) break
  }
  return undefined
}

/**
 * Returns the start of a newer listing, if it can replace one that ended in its first batch. The
 * deletions between the two are printed first.
 */
async function renewListing(
  watch: RunningWatch,
  { revision, list }: Checkpoint,
): Promise<Checkpoint | undefined> {
  // Only the placeholder of `beforeKeys()` names a last key although no key has been handled.
  if (watch.checkpoint?.list?.after === undefined || list?.after !== undefined) return undefined
  const { ctx, connection, call, options, progress, reader } = watch
  if (progress.remainingCount <= 0) return undefined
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
  if (typeof deletions === 'object' && takeAll(deletions.events, watch)) {
    await watch.print(deletions)
    reader.recordEvents(deletions)
  } else if (deletions !== undefined) {
    // The saved listing loses no deletion, but a command could fail on its values in every run.
    if (options.command.length === 0) return undefined
    const reason = deletions === 'unread' ? 'could not be read in time' : 'exceed --count'
    ctx.warning(`the deletions since the last run ${reason}, and are not reported`)
  }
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
  const { ctx, connection, call, options, checkpoint, state } = watch
  const decision = decideAfterLoss(loss, {
    initial: options.initial,
    beganAtCheckpoint,
    checkpoint,
    hasOrigin: state?.hasOrigin === true,
  })
  switch (decision.action) {
    case 'cancel':
      await watch.print(decision.response)
      return undefined
    case 'fail':
      throw new CommandError(decision.message)
    case 'listAll':
      ctx.warning(decision.warning)
      return startOfListing()
    case 'listChanged': {
      // A restore with --bump-revision looks like a compaction, but keys may have older values.
      const status = await unlessRejected(connection.maintenance.status(call))
      ctx.warning(decision.warning)
      return startOfListing(status && !hasStartedFromSnapshot(status) ? decision.since : 0n)
    }
  }
}

/** A stream resumes by itself, but the reads before it time out. Only --state repeats them. */
async function waitForCluster(watch: RunningWatch, error: unknown): Promise<void> {
  const { ctx, connection, options, state, call, cluster } = watch
  const waits = state !== undefined && (cluster !== 'notReached' || options.timeoutMs !== undefined)
  if (!waits || !isTransientFailure(error)) throw error
  // `reportOutages` reports the failures to connect.
  if (cluster !== 'unavailable' && connection.lastConnectError === undefined)
    ctx.warning(`the cluster is unavailable, retrying: ${errorMessage(error)}`)
  watch.cluster = 'unavailable'
  await pause(ctx, retryDelayMs, { signal: call.signal })
}

async function followParamsOf(watch: RunningWatch): Promise<FollowParams<KeyValueView>> {
  const { options, call, state, progress, checkpoint } = watch
  const params: FollowParams<KeyValueView> = {
    ...call,
    request: requestOf(options),
    checkpoint,
    decodesLate: true,
    waitsForLeader: state !== undefined,
    async findEvidence(start) {
      const evidence = await state?.updateCounters(watch, start)
      watch.cluster = 'available'
      return evidence
    },
    onInterrupt(cause) {
      watch.reader.suspend()
      if (classifyFailure(cause) === 'noLeader') progress.noLeaderError = cause
    },
    onResponse() {
      progress.noLeaderError = undefined
    },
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
