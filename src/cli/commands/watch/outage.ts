// A watch with --state outlasts an outage. Its stream resumes by itself, but the reads before the
// stream time out. This module then starts the steps again from the saved checkpoint.
import type { Connection } from '../../../connection/connect.js'
import { isTransientFailure } from '../../../connection/failure-rules.js'
import { errorMessage } from '../../../platform/error-message.js'
import { pause } from '../../../platform/time/pause.js'
import type { CommandContext } from '../../framework/command.js'
import type { WatchStep } from './step.js'

const retryDelayMs = 500

interface RetryOptions {
  readonly connection: Pick<Connection, 'lastConnectError'>
  readonly signal: AbortSignal
  /** Whether to wait for a cluster that has never responded, whose address may be wrong. */
  readonly waitsAtStart: boolean
}

export async function* retryAfterOutages(
  ctx: Pick<CommandContext, 'clock' | 'warning'>,
  startSteps: () => AsyncIterable<WatchStep>,
  { connection, signal, waitsAtStart }: RetryOptions,
): AsyncGenerator<WatchStep, void, undefined> {
  let waits = waitsAtStart
  let isInOutage = false
  for (;;) {
    try {
      for await (const step of startSteps()) {
        waits = true
        isInOutage = false
        yield step
      }
      return
    } catch (error) {
      if (!waits || !isTransientFailure(error)) throw error
      // `reportOutages` reports the failures to connect.
      if (!isInOutage && connection.lastConnectError === undefined)
        ctx.warning(`the cluster is unavailable, retrying: ${errorMessage(error)}`)
      isInOutage = true
    }
    await pause(ctx, retryDelayMs, { signal })
  }
}
