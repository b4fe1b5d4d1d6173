// This module implements the watch options that track progress: starting with the existing keys
// (--initial), resuming from a checkpoint saved by an earlier run (--state), and stopping
// automatically (--count, --timeout). A checkpoint is the position up to which events have been
// handled. The "listing" is the read of the existing keys for --initial.
//
// The consumer requests the next response only after it has handled the previous one, that is,
// printed it and run its command. The checkpoint is saved only then, so delivery is at least once:
// a process that is killed in between handles that response again, but never misses one.

import { hasStartedFromSnapshot } from '../../../connection/cluster-position.js'
import type { Connection, WatchCreate } from '../../../connection/connect.js'
import { isHistoryChanged } from '../../../connection/errors.js'
import { LinkedAbortController } from '../../../connection/linked-abort.js'
import {
  type Checkpoint,
  formatCheckpoint,
  parseCheckpoint,
} from '../../../connection/watch/watch-checkpoint.js'
import type { Source } from '../../../data/keyspace/sources/source.js'
import { replaceFileWith } from '../../../platform/replace-file.js'
import { type Event, Event_EventType } from '../../../protocol/etcd/gen/kv.js'
import { WatchCreateRequest_FilterType, WatchResponse } from '../../../protocol/etcd/gen/rpc.js'
import { keyAfter } from '../../../protocol/etcd/key-order.js'
import type { KeyValueView } from '../../../protocol/etcd/key-value-view.js'
import { EtcdError } from '../../../protocol/etcd/rpc-errors.js'
import { type CommandContext, CommandError } from '../../framework/command.js'
import type { EventFilter } from './rows.js'

/**
 * A watch response, with a function that computes the checkpoint after some of its events have been
 * handled.
 */
interface WatchStep {
  response: WatchResponse
  /**
   * Returns the checkpoint after the first `count` events, or undefined if the response does not
   * advance it.
   */
  checkpointAfter(count: number, previous: Checkpoint): Checkpoint | undefined
}

/** The options of `watch` that need progress tracking. */
export interface ResumableWatchOptions {
  /** Whether to start with the existing keys, each as a put event. */
  initial: boolean
  /** The path of the file that stores the checkpoint. */
  stateFile: string | undefined
  /** The only type of event to report, or undefined for both. */
  only: 'put' | 'delete' | undefined
  /** The number of events after which the watch stops. */
  eventCount: number | undefined
  timeoutMs: number | undefined
}

/** Yields watch responses, and saves the checkpoint after the consumer has handled each one. */
export async function* startResumableWatch(
  ctx: CommandContext,
  { connection, createRequest }: { connection: Connection; createRequest: WatchCreate },
  options: ResumableWatchOptions & { matches?: EventFilter | undefined },
): AsyncGenerator<WatchResponse, void, undefined> {
  const { only, stateFile, eventCount, timeoutMs, matches } = options
  const timeoutController = new AbortController()
  const timer =
    timeoutMs === undefined
      ? undefined
      : ctx.clock.after(timeoutMs, () => timeoutController.abort())
  const { signal } = new LinkedAbortController(ctx.signal, timeoutController.signal)
  let remainingCount = eventCount ?? Number.POSITIVE_INFINITY
  let hasResponse = false
  try {
    const checkpoint = stateFile === undefined ? undefined : await readCheckpoint(ctx, stateFile)
    const steps = watchSteps(ctx, { connection, createRequest, checkpoint, signal }, options)
    let previous = checkpoint ?? { revision: 0n, extraEvents: 0 }
    for await (const { response, checkpointAfter } of steps) {
      hasResponse = true
      const events: Event[] = []
      for (const event of response.events) {
        if (remainingCount <= 0) break
        events.push(event)
        if (eventCount !== undefined && (matches?.(event) ?? true)) remainingCount--
      }
      const isProgress =
        createRequest.progress_notify === true && response.watch_id !== syntheticWatchIds.checkpoint
      const shouldYield = events.length > 0 || response.canceled || isProgress
      if (shouldYield) yield { ...response, events }
      const nextCheckpoint = checkpointAfter(events.length, previous)
      if (stateFile !== undefined && nextCheckpoint !== undefined)
        await writeCheckpoint(ctx, stateFile, nextCheckpoint)
      previous = nextCheckpoint ?? previous
      if (remainingCount <= 0) return
    }
  } finally {
    timer?.cancel()
  }
  if (timeoutController.signal.aborted && eventCount !== undefined) {
    const eventNoun = only === undefined ? 'changes' : only === 'put' ? 'puts' : 'deletions'
    const events = matches ? `matching ${eventNoun}` : eventNoun
    const problem = `only ${eventCount - remainingCount} of ${eventCount} ${events} arrived`
    throw new CommandError(problem, { code: 'conditionNotMet' })
  }
  // Without a response, the absence of events does not show that nothing has changed.
  if (timeoutController.signal.aborted && !hasResponse) {
    throw new CommandError('timed out before any server accepted the watch', {
      code: 'noConnection',
      cause: connection.lastConnectError,
    })
  }
}

interface WatchParams {
  connection: Connection
  createRequest: WatchCreate
  /** The checkpoint saved by an earlier run, if any. */
  checkpoint: Checkpoint | undefined
  signal: AbortSignal
}

async function* watchSteps(
  ctx: CommandContext,
  params: WatchParams,
  { initial, only, stateFile }: ResumableWatchOptions,
): AsyncGenerator<WatchStep, void, undefined> {
  const request: WatchCreate = {
    ...params.createRequest,
    // Progress notifications advance the checkpoint of an idle watch, which would otherwise fall
    // behind the compaction revision.
    progress_notify: params.createRequest.progress_notify === true || stateFile !== undefined,
    ...(only !== undefined && { filters: [filters[only]] }),
  }
  const { connection, signal, checkpoint } = params
  if (checkpoint === undefined && !initial) {
    for await (const response of connection.watch(request, { signal })) {
      yield toStep(response)
      // The first checkpoint is the revision at which the watch was created. Every later change
      // arrives as an event.
      if (response.created) yield toStep(checkpointResponse(response.header?.revision))
    }
    return
  }
  let position = checkpoint ?? {
    revision: 0n,
    extraEvents: 0,
    list: { since: 0n, after: undefined },
  }
  while (true) {
    if (position.list !== undefined) {
      const revision =
        only === 'delete'
          ? await fetchCurrentRevision(ctx, params)
          : yield* listExistingKeys(ctx, params, position)
      yield toStep(checkpointResponse(String(revision)))
      position = { revision: BigInt(revision), extraEvents: 0 }
    }
    const resumeFailure = yield* resumeWatch(ctx, {
      ...params,
      createRequest: request,
      checkpoint: position,
    })
    if (resumeFailure === undefined) return
    if (!initial) {
      const advice = 'use --initial to print the existing keys and watch from there'
      const problem = `${resumeFailure.reason}; ${advice}`
      throw new CommandError(problem)
    }
    position = restartListing(ctx, resumeFailure, position.revision)
  }
}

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
  const list = { since: isRestored ? 0n : since, after: undefined }
  return { revision: 0n, extraEvents: 0, list }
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
  const { connection, createRequest, checkpoint, signal } = params
  const { revision } = checkpoint
  const startRevision = String(revision + 1n)
  const clusterRevision = await fetchCurrentRevision(ctx, params)
  if (clusterRevision < revision) {
    const evidence = `it is at revision ${clusterRevision}, but this watch had reached ${revision}`
    const reason = `the cluster was restored: ${evidence}`
    return { reason, isRestored: true }
  }
  let skipCount = checkpoint.extraEvents
  let deliveredRevision = String(revision)
  for await (const response of connection.watch(
    { ...createRequest, start_revision: startRevision },
    { signal, baseline: { revision } },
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
    skipCount -= response.events.length > 0 ? skipCount : 0
    const events = response.events.slice(alreadyHandled.length)
    // If all events of this response were already handled, set the checkpoint to their revision. An
    // empty response would move it to the header revision, which may be ahead of events that are
    // still to come.
    yield toStep(
      alreadyHandled.length > 0 && events.length === 0
        ? checkpointResponse(startRevision)
        : { ...response, events },
    )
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
): AsyncGenerator<WatchStep, number, undefined> {
  const { since = 0n, after } = list ?? {}
  const { key, range_end: end = Buffer.alloc(0) } = params.createRequest
  const source = await createSourceAt(
    ctx,
    params,
    after === undefined ? undefined : Number(listingRevision),
  )
  const startKey = after === undefined ? key : keyAfter(after)
  try {
    // Pin the source's revision with a request for keys that the user has permission to read.
    await source.countKeys([{ key, range_end: end }])
    const revision = await source.revision()
    const stepFor = (events: readonly Event[], isLast: boolean): WatchStep => ({
      response: WatchResponse.fromPartial({
        watch_id: syntheticWatchIds.initial,
        events: [...events],
      }),
      // The listing is in key order, not revision order, so the checkpoint records the last key.
      checkpointAfter(count) {
        const finalCheckpoint = { revision: BigInt(revision), extraEvents: 0 }
        const last = events[count - 1]?.kv?.key
        if (last === undefined) return undefined
        return isLast && count === events.length
          ? finalCheckpoint
          : { ...finalCheckpoint, list: { since, after: last } }
      },
    })
    let pendingEvents: readonly Event[] = []
    // A watch on a single key has nothing left to list once that key has been handled.
    const ranges =
      after !== undefined && end.length === 0 ? [] : [{ key: startKey, range_end: end }]
    for (const range of ranges) {
      for await (const kvs of source.keyValues(range, { detail: 'values' })) {
        const events = kvs.filter((kv) => BigInt(kv.modRevision) > since).map(toPutEvent)
        if (events.length === 0) continue
        if (pendingEvents.length > 0) yield stepFor(pendingEvents, false)
        pendingEvents = events
      }
    }
    if (pendingEvents.length > 0) yield stepFor(pendingEvents, true)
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

async function fetchCurrentRevision(ctx: CommandContext, params: WatchParams): Promise<number> {
  const { key, range_end: end = Buffer.alloc(0) } = params.createRequest
  const source = await createSourceAt(ctx, params, undefined)
  await source.countKeys([{ key, range_end: end }])
  return source.revision()
}

async function createSourceAt(
  ctx: CommandContext,
  params: WatchParams,
  revision: number | undefined,
): Promise<Source> {
  const { createClusterSource } = await import('../../../data/keyspace/sources/cluster-source.js')
  const { connection, signal } = params
  const call = { deadlineMs: ctx.globals.commandTimeoutMs, signal }
  return createClusterSource(
    { connection, clock: ctx.clock, call },
    { name: 'the cluster', revision },
  )
}

function toPutEvent({
  key,
  value,
  createRevision,
  modRevision,
  version,
  lease,
}: KeyValueView): Event {
  const revisions = { create_revision: String(createRevision), mod_revision: String(modRevision) }
  const kv = { key, value, ...revisions, version: String(version), lease: String(lease) }
  return { type: Event_EventType.PUT, kv, prev_kv: undefined }
}

const toStep = (response: WatchResponse): WatchStep => ({
  response,
  checkpointAfter: (count, previous) => checkpointAfterEvents(response, count, previous),
})

/** The server-side filter for each value of --only. A filter names the events to exclude. */
const filters = {
  put: WatchCreateRequest_FilterType.NODELETE,
  delete: WatchCreateRequest_FilterType.NOPUT,
} as const

/**
 * The watch IDs of the responses that this module creates itself: `initial` carries existing keys,
 * and `checkpoint` only advances the checkpoint.
 */
const syntheticWatchIds = { initial: '-2', checkpoint: '-3' } as const

const checkpointResponse = (revision = '0'): WatchResponse =>
  WatchResponse.fromPartial({ watch_id: syntheticWatchIds.checkpoint, header: { revision } })

const revisionOf = ({ kv }: Event): string => kv?.mod_revision ?? '0'

/** Returns the checkpoint after the first `count` events of a server response. */
function checkpointAfterEvents(
  response: WatchResponse,
  count: number,
  previous: Checkpoint,
): Checkpoint | undefined {
  const { events, created, canceled, watch_id: id, header } = response
  if (canceled) return undefined
  const last = events[count - 1]
  if (last === undefined) {
    // A periodic progress notification advances the checkpoint to its header revision. The response
    // to an explicit progress request (watch ID -1) does not, because old servers can send it
    // before the events that it covers.
    const isUpToDate = !created && id !== '-1' && events.length === 0
    return isUpToDate && header !== undefined
      ? { revision: BigInt(header.revision), extraEvents: 0 }
      : undefined
  }
  const revision = BigInt(revisionOf(last))
  const next = events[count]
  if (next === undefined || revisionOf(next) !== revisionOf(last))
    return { revision, extraEvents: 0 }
  const sameRevisionEvents = events
    .slice(0, count)
    .filter((event) => revisionOf(event) === revisionOf(last))
  const earlierCount = previous.revision === revision - 1n ? previous.extraEvents : 0
  return { revision: revision - 1n, extraEvents: earlierCount + sameRevisionEvents.length }
}

/** Reads the checkpoint from a --state file, or returns undefined if the file does not exist. */
async function readCheckpoint(ctx: CommandContext, file: string): Promise<Checkpoint | undefined> {
  if (!(await ctx.files.exists(file))) return undefined
  const checkpoint = parseCheckpoint((await ctx.files.readFile(file)).toString().trim())
  if (checkpoint !== undefined) return checkpoint
  throw new CommandError(`${file} has no revision; was it written by \`watch --state\`?`)
}

function writeCheckpoint({ files }: CommandContext, file: string, checkpoint: Checkpoint) {
  const content = Buffer.from(`${formatCheckpoint(checkpoint)}\n`)
  return replaceFileWith(file, content, { files, tempFile: `${file}.next` })
}
