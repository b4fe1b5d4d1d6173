// This module implements the watch options that track progress: starting with the existing keys
// (--initial), resuming from a checkpoint saved by an earlier run (--state), and stopping
// automatically (--count, --timeout). A checkpoint is the position up to which events have been
// handled. The "listing" is the read of the existing keys for --initial.
//
// The consumer requests the next response only after it has handled the previous one, that is,
// printed it and run its command. The checkpoint is saved only then, so delivery is at least once:
// a process that is killed in between handles that response again, but never misses one.

import type { Connection, WatchCreate } from '../../../connection/connect.js'
import type { WatchOptions } from '../../../connection/connection.js'
import { classifyFailure } from '../../../connection/failure-rules.js'
import { ContextError } from '../../../platform/abort/context-error.js'
import { LinkedAbortController } from '../../../platform/abort/linked-abort.js'
import { WatchResponse } from '../../../protocol/etcd/gen/rpc.js'
import { type CommandContext, CommandError } from '../../framework/command.js'
import { takeEvents, timeoutError, type WatchLimits, type WatchProgress } from './limits.js'
import type { StateFile } from './state-file.js'
import { checkpointAfter, type WatchStep } from './step.js'
import { type StepOptions, watchSteps } from './step-source.js'

/** The options of `watch` that need progress tracking. */
export interface ResumableWatchOptions extends StepOptions {
  /** The number of events after which the watch stops. */
  eventCount: number | undefined
  timeoutMs: number | undefined
}

/** Yields watch responses, and saves the checkpoint after the consumer has handled each one. */
export async function* startResumableWatch(
  ctx: CommandContext,
  { connection, createRequest }: { connection: Connection; createRequest: WatchCreate },
  options: ResumableWatchOptions & WatchLimits,
): AsyncGenerator<WatchResponse, void, undefined> {
  const { stateFile, eventCount, timeoutMs } = options
  const timeoutController = new AbortController()
  const timer =
    timeoutMs === undefined
      ? undefined
      : ctx.clock.after(timeoutMs, () => timeoutController.abort())
  const { signal } = new LinkedAbortController(ctx.signal, timeoutController.signal)
  const remainingCount = eventCount ?? Number.POSITIVE_INFINITY
  const progress: WatchProgress = { remainingCount, hasResponse: false, noLeaderError: undefined }
  try {
    await using state = stateFile === undefined ? undefined : await openState(ctx, stateFile)
    await state?.resume(ctx, createRequest)
    const watch = { connection, createRequest, signal, options, state, progress }
    if ((yield* deliverSteps(await openSteps(ctx, watch), watch)) === 'countReached') return
  } catch (error) {
    // The timeout has canceled the read with which --initial and --state begin.
    const isTimedOut = timeoutController.signal.aborted && error instanceof ContextError
    if (!isTimedOut) throw error
    if (progress.hasResponse)
      throw new CommandError('timed out while reading the keys', { cause: error })
  } finally {
    timer?.cancel()
  }
  if (!timeoutController.signal.aborted) return
  const error = timeoutError(progress, options, connection.lastConnectError)
  if (error !== undefined) throw error
}

interface RunningWatch {
  readonly connection: Connection
  readonly createRequest: WatchCreate
  readonly signal: AbortSignal
  readonly options: ResumableWatchOptions & WatchLimits
  readonly state: StateFile | undefined
  readonly progress: WatchProgress
}

/** With a state file, the steps begin at its checkpoint, and do so again after each outage. */
async function openSteps(
  ctx: CommandContext,
  { options, state, progress, ...params }: RunningWatch,
): Promise<AsyncIterable<WatchStep>> {
  if (state === undefined) return watchSteps(ctx, params, options)
  const { connection, signal } = params
  const call = { deadlineMs: ctx.globals.commandTimeoutMs, signal }
  const watchOptions: WatchOptions = {
    waitsForLeader: true,
    confirmHistory: (read) => state.confirmLastEvent({ read, connection, call }),
    onInterrupt(cause) {
      if (classifyFailure(cause) === 'noLeader') progress.noLeaderError = cause
    },
    onResponse() {
      progress.noLeaderError = undefined
    },
  }
  const startSteps = () => {
    const { checkpoint, origin } = state.saved
    return watchSteps(ctx, { ...params, watchOptions, checkpoint, origin }, options)
  }
  const { retryAfterOutages } = await import('./outage.js')
  const waitsAtStart = options.timeoutMs !== undefined
  return retryAfterOutages(ctx, startSteps, { connection, signal, waitsAtStart })
}

/** Yields the response of each step, and saves its checkpoint when the consumer has returned. */
async function* deliverSteps(
  steps: AsyncIterable<WatchStep>,
  { createRequest, options, state, progress }: RunningWatch,
): AsyncGenerator<WatchResponse, 'countReached' | 'ended', undefined> {
  let previous = state?.saved.checkpoint ?? { revision: 0n, extraEvents: 0 }
  for await (const step of steps) {
    if (step.kind === 'origin') state?.setOrigin(step.origin)
    else progress.hasResponse = true
    const response = responseOf(step)
    const { events, remainingCount } = takeEvents(
      response?.events ?? [],
      progress.remainingCount,
      options,
    )
    progress.remainingCount = remainingCount
    if (response && (events.length > 0 || response.canceled || createRequest.progress_notify))
      yield { ...response, events }
    const checkpoint = checkpointAfter(step, events.length, previous)
    if (checkpoint !== undefined) await state?.write(checkpoint, events)
    previous = checkpoint ?? previous
    if (remainingCount <= 0) return 'countReached'
  }
  return 'ended'
}

const openState = async ({ files }: CommandContext, name: string): Promise<StateFile> =>
  (await import('./state-file.js')).StateFile.open(name, files)

/** Returns what the consumer receives for a step, if anything. */
function responseOf(step: WatchStep): WatchResponse | undefined {
  if (step.kind !== 'listing') return step.kind === 'response' ? step.response : undefined
  const header = { revision: String(step.revision) }
  return { ...WatchResponse.fromPartial({ header }), events: step.events }
}
