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
import type { Event } from '../../../protocol/etcd/gen/kv.js'
import { WatchResponse } from '../../../protocol/etcd/gen/rpc.js'
import { type CommandContext, CommandError } from '../../framework/command.js'
import type { EventFilter } from './rows.js'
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
  let noLeaderError: unknown
  try {
    await using state = stateFile === undefined ? undefined : await openState(ctx, stateFile)
    await state?.resume(ctx, createRequest)
    const call = { deadlineMs: ctx.globals.commandTimeoutMs, signal }
    const watchOptions: WatchOptions | undefined = state && {
      waitsForLeader: true,
      confirmHistory: (read) => state.confirmLastEvent({ read, connection, call }),
      onInterrupt(cause) {
        if (classifyFailure(cause) === 'noLeader') noLeaderError = cause
      },
      onResponse() {
        noLeaderError = undefined
      },
    }
    const params = { connection, createRequest, signal, watchOptions }
    const startSteps = () => {
      const { checkpoint, origin } = state?.saved ?? {}
      return watchSteps(ctx, { ...params, checkpoint, origin }, options)
    }
    const retryOptions = { connection, signal, waitsAtStart: timeoutMs !== undefined }
    const steps = state
      ? (await import('./outage.js')).retryAfterOutages(ctx, startSteps, retryOptions)
      : startSteps()
    let previous = state?.saved.checkpoint ?? { revision: 0n, extraEvents: 0 }
    for await (const step of steps) {
      if (step.kind === 'origin') state?.setOrigin(step.origin)
      else hasResponse = true
      const response = responseOf(step)
      const events: Event[] = []
      for (const event of response?.events ?? []) {
        if (remainingCount <= 0) break
        events.push(event)
        if (eventCount !== undefined && (matches?.(event) ?? true)) remainingCount--
      }
      if (response && (events.length > 0 || response.canceled || createRequest.progress_notify))
        yield { ...response, events }
      const nextCheckpoint = checkpointAfter(step, events.length, previous)
      if (nextCheckpoint !== undefined) await state?.write(nextCheckpoint, events)
      previous = nextCheckpoint ?? previous
      if (remainingCount <= 0) return
    }
  } catch (error) {
    // The timeout has canceled the read with which --initial and --state begin.
    const isTimedOut = timeoutController.signal.aborted && error instanceof ContextError
    if (!isTimedOut) throw error
    if (hasResponse) throw new CommandError('timed out while reading the keys', { cause: error })
  } finally {
    timer?.cancel()
  }
  // The other members may have committed events, so this ends as a watch without --state does.
  if (timeoutController.signal.aborted && noLeaderError !== undefined) {
    const problem = 'timed out while waiting for a leader'
    throw new CommandError(problem, { code: 'interrupted', cause: noLeaderError })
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

const openState = async ({ files }: CommandContext, name: string): Promise<StateFile> =>
  (await import('./state-file.js')).StateFile.open(name, files)

/** Returns what the consumer receives for a step, if anything. */
function responseOf(step: WatchStep): WatchResponse | undefined {
  if (step.kind !== 'listing') return step.kind === 'response' ? step.response : undefined
  const header = { revision: String(step.revision) }
  return { ...WatchResponse.fromPartial({ header }), events: step.events }
}
