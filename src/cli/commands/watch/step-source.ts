// This module produces the steps of a resumable watch: the existing keys if they are wanted, and
// then the changes after the checkpoint. If those are lost, it fails or lists the keys again.
//
//   saved checkpoint      the steps begin
//   none                  at the requested revision or now; with --initial, with a listing
//   within a listing      at the next key, or at the first if the listing's revision is gone
//   after a revision      at the next revision, without those of its events that were handled
//
// If a compaction or a restore has removed the next revision, --initial begins a new listing, and
// any other watch fails. With `--only delete`, a listing has no keys.

import { hasStartedFromSnapshot } from '../../../connection/cluster-position.js'
import type { Connection, WatchCreate } from '../../../connection/connect.js'
import type { WatchOptions } from '../../../connection/connection.js'
import { isHistoryChanged } from '../../../connection/errors.js'
import type { Checkpoint } from '../../../connection/watch/watch-checkpoint.js'
import { revisionOf } from '../../../connection/watch/watch-position.js'
import type { Source } from '../../../data/keyspace/sources/source.js'
import type { Event } from '../../../protocol/etcd/gen/kv.js'
import { WatchCreateRequest_FilterType } from '../../../protocol/etcd/gen/rpc.js'
import { keyAfter } from '../../../protocol/etcd/key-order.js'
import { EtcdError } from '../../../protocol/etcd/rpc-errors.js'
import { type CommandContext, CommandError } from '../../framework/command.js'
import type { Origin } from './origin.js'
import type { WatchStep } from './step.js'

export interface StepOptions {
  /** Whether to start with the existing keys, each as a put event. */
  initial: boolean
  /** The path of the file that stores the checkpoint. */
  stateFile: string | undefined
  /** The only type of event to report, or undefined for both. */
  only: 'put' | 'delete' | undefined
}

interface WatchParams {
  connection: Connection
  createRequest: WatchCreate
  /** The checkpoint saved by an earlier run, if any. */
  checkpoint?: Checkpoint | undefined
  /** The origin of that checkpoint, if it is known. */
  origin?: Origin | undefined
  signal: AbortSignal
  watchOptions?: WatchOptions | undefined
}

type Steps = AsyncGenerator<WatchStep, void, undefined>

export function watchSteps(ctx: CommandContext, params: WatchParams, options: StepOptions): Steps {
  const startsFresh = params.checkpoint === undefined && !options.initial
  return (startsFresh ? watchWithoutCheckpoint : watchFromCheckpoint)(ctx, params, options)
}

async function* watchWithoutCheckpoint(
  ctx: CommandContext,
  params: WatchParams,
  options: StepOptions,
): Steps {
  const watchOptions = { ...params.watchOptions, signal: params.signal, decodesLate: true }
  for await (const response of params.connection.watch(requestOf(params, options), watchOptions)) {
    yield { kind: 'response', response }
    if (!response.created) continue
    // The first checkpoint is the revision at which the watch was created. Every later change
    // arrives as an event. No earlier change is pending, because --state excludes --rev.
    yield { kind: 'checkpoint', revision: BigInt(response.header?.revision ?? '0') }
    if (response.canceled) continue
    // The watch outlasts an outage or ends by its timeout, so this read must not fail it.
    const found = await findOrigin(ctx, params, options).catch(() => undefined)
    if (found) yield { kind: 'origin', origin: found.origin, isResumed: true }
  }
}

async function* watchFromCheckpoint(
  ctx: CommandContext,
  params: WatchParams,
  options: StepOptions,
): Steps {
  const createRequest = requestOf(params, options)
  let checkpoint = params.checkpoint ?? startOfListing(0n)
  let found = await findOrigin(ctx, params, options, params.origin)
  if (found?.evidence !== undefined) {
    const reason = `the cluster was restored or replaced: ${found.evidence}`
    checkpoint = restartAfter(ctx, { reason, isRestored: true }, checkpoint, options)
  }
  for (;;) {
    if (found) {
      // A checkpoint that is ahead of the cluster is not of this origin, and will be refused.
      const isResumed =
        checkpoint === params.checkpoint && checkpoint.revision <= found.origin.position.revision
      yield { kind: 'origin', origin: found.origin, isResumed }
    }
    if (checkpoint.list !== undefined) {
      const revision =
        options.only === 'delete'
          ? await fetchCurrentRevision(ctx, params)
          : yield* listExistingKeys(ctx, params, checkpoint)
      yield { kind: 'checkpoint', revision }
      checkpoint = { revision, extraEvents: 0 }
    }
    const failure = yield* resumeWatch(ctx, { ...params, createRequest, checkpoint })
    if (failure === undefined) return
    checkpoint = restartAfter(ctx, failure, checkpoint, options)
    found = await findOrigin(ctx, params, options)
  }
}

const requestOf = (
  { createRequest }: WatchParams,
  { only, stateFile }: StepOptions,
): WatchCreate => ({
  ...createRequest,
  // Progress notifications advance the checkpoint of an idle watch, which would otherwise fall
  // behind the compaction revision.
  progress_notify: createRequest.progress_notify === true || stateFile !== undefined,
  ...(only !== undefined && { filters: [filters[only]] }),
})

/** Reads the cluster's origin, and compares it with `saved`. Only a state file needs an origin. */
async function findOrigin(
  ctx: CommandContext,
  params: WatchParams,
  { stateFile }: StepOptions,
  saved?: Origin,
) {
  if (stateFile === undefined) return undefined
  const { readOrigin } = await import('./origin.js')
  const call = { deadlineMs: ctx.globals.commandTimeoutMs, signal: params.signal }
  return readOrigin({ ...params, call }, saved)
}

/** Returns the checkpoint that replaces `lost`. Throws unless the user accepts a new listing. */
function restartAfter(
  ctx: CommandContext,
  failure: ResumeFailure,
  lost: Checkpoint,
  { initial }: StepOptions,
): Checkpoint {
  if (initial) return restartListing(ctx, failure, lost.revision)
  const advice = 'use --initial to print the existing keys and watch from there'
  throw new CommandError(`${failure.reason}; ${advice}`)
}

/** Returns the checkpoint before a listing of the keys that were modified after `since`. */
const startOfListing = (since: bigint): Checkpoint => ({
  revision: 0n,
  extraEvents: 0,
  list: { since, after: undefined },
})

/**
 * Returns the checkpoint of a new listing, for a consumer that has handled all puts up to revision
 * `since`. It warns, because a listing cannot show which of the consumer's keys no longer exist.
 */
function restartListing(
  ctx: CommandContext,
  { reason, isRestored }: ResumeFailure,
  since: bigint,
): Checkpoint {
  ctx.warning(`${reason}; keys that were deleted in the meantime may not be reported`)
  return startOfListing(isRestored ? 0n : since)
}

/** The reason why a watch cannot resume from its checkpoint. */
interface ResumeFailure {
  reason: string
  /**
   * Whether the cluster was restored from a backup. Keys may then have older values again, so
   * listing only recently modified keys is not enough.
   */
  isRestored: boolean
}

/**
 * Resumes the watch after the checkpoint. Returns the reason if that is impossible, or undefined
 * when the watch ends.
 */
async function* resumeWatch(
  ctx: CommandContext,
  params: WatchParams & { checkpoint: Checkpoint },
): AsyncGenerator<WatchStep, ResumeFailure | undefined, undefined> {
  const { connection, createRequest, checkpoint, signal, watchOptions } = params
  const { revision } = checkpoint
  const startRevision = revision + 1n
  const clusterRevision = await fetchCurrentRevision(ctx, params)
  if (clusterRevision < revision) {
    const evidence = `it is at revision ${clusterRevision}, but this watch had reached ${revision}`
    const reason = `the cluster was restored: ${evidence}`
    return { reason, isRestored: true }
  }
  let skipCount = checkpoint.extraEvents
  let deliveredRevision = String(revision)
  for await (const response of connection.watch(
    { ...createRequest, start_revision: String(startRevision) },
    { ...watchOptions, signal, decodesLate: true, baseline: { revision } },
  )) {
    if (isHistoryChanged(response)) return { reason: 'the cluster was restored', isRestored: true }
    if (response.canceled && response.compact_revision !== '0') {
      const reason = `changes after revision ${deliveredRevision} were compacted`
      const call = { deadlineMs: ctx.globals.commandTimeoutMs, signal }
      const status = await connection.maintenance.status(call)
      // A restore with --bump-revision also looks like a compaction.
      return { reason, isRestored: hasStartedFromSnapshot(status) }
    }
    deliveredRevision = response.events.at(-1)?.kv?.mod_revision ?? deliveredRevision
    const alreadyHandled = response.events
      .slice(0, skipCount)
      .filter((event) => revisionOf(event) === startRevision)
    if (response.events.length > 0) skipCount = 0
    const events = response.events.slice(alreadyHandled.length)
    // If all events of this response were already handled, set the checkpoint to their revision. An
    // empty response would move it to the header revision, which may be ahead of events that are
    // still to come.
    if (alreadyHandled.length > 0 && events.length === 0)
      yield { kind: 'checkpoint', revision: startRevision }
    else yield { kind: 'response', response: { ...response, events } }
  }
  return undefined
}

/**
 * Yields the existing keys as put events, continuing from the checkpoint's position in the listing.
 * Returns the revision of the listing.
 */
async function* listExistingKeys(
  ctx: CommandContext,
  params: WatchParams,
  { revision: listingRevision, list }: Checkpoint,
): AsyncGenerator<WatchStep, bigint, undefined> {
  const { toPutEvent } = await import('../../../protocol/etcd/wrap-key-values.js')
  const { since = 0n, after } = list ?? {}
  const { key, range_end: end = Buffer.alloc(0) } = params.createRequest
  const sourceRevision = after === undefined ? undefined : Number(listingRevision)
  const startKey = after === undefined ? key : keyAfter(after)
  try {
    const { source, revision } = await openSource(ctx, params, sourceRevision)
    const step = { kind: 'listing', revision, since } as const
    let pendingEvents: Event[] = []
    // A watch on a single key has nothing left to list once that key has been handled.
    const ranges =
      after !== undefined && end.length === 0 ? [] : [{ key: startKey, range_end: end }]
    for (const range of ranges) {
      for await (const kvs of source.keyValues(range, { detail: 'values' })) {
        const events = kvs.filter((kv) => BigInt(kv.modRevision) > since).map(toPutEvent)
        if (events.length === 0) continue
        if (pendingEvents.length > 0) yield { ...step, events: pendingEvents, isLast: false }
        pendingEvents = events
      }
    }
    if (pendingEvents.length > 0) yield { ...step, events: pendingEvents, isLast: true }
    return revision
  } catch (error) {
    const { cause } = error as { cause?: unknown }
    const code = cause instanceof EtcdError ? cause.code : undefined
    // After a restore, the cluster may be behind the checkpoint's revision.
    const isBehind = code === 'futureRevision'
    if (after === undefined || !(isBehind || code === 'compacted')) throw error
    const problem = isBehind ? 'no longer exists' : 'was compacted'
    const failure = {
      reason: `revision ${listingRevision} ${problem}, so the existing keys are listed again`,
      isRestored: isBehind,
    }
    return yield* listExistingKeys(ctx, params, restartListing(ctx, failure, since))
  }
}

const fetchCurrentRevision = async (ctx: CommandContext, params: WatchParams): Promise<bigint> =>
  (await openSource(ctx, params, undefined)).revision

/** Opens the cluster's keys at `revision`, or else at the current revision. */
async function openSource(
  ctx: CommandContext,
  { connection, createRequest, signal }: WatchParams,
  revision: number | undefined,
): Promise<{ source: Source; revision: bigint }> {
  const { createClusterSource } = await import('../../../data/keyspace/sources/cluster-source.js')
  const call = { deadlineMs: ctx.globals.commandTimeoutMs, signal }
  const source = createClusterSource(
    { connection, clock: ctx.clock, call },
    { name: 'the cluster', revision },
  )
  // Pin the source's revision with a request for keys that the user has permission to read.
  const { key, range_end = Buffer.alloc(0) } = createRequest
  await source.countKeys([{ key, range_end }])
  return { source, revision: BigInt(await source.revision()) }
}

/** The server-side filter for each value of --only. A filter names the events to exclude. */
const filters = {
  put: WatchCreateRequest_FilterType.NODELETE,
  delete: WatchCreateRequest_FilterType.NOPUT,
} as const
