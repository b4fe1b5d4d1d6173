// `tsctl wait <key>` waits until a key exists, is deleted, or has a given value. It is meant for
// scripts that start services in order.

import type { Connection } from '../../connection/connection.js'
import { ConnectionError, ContextError, needsReread } from '../../connection/errors.js'
import { LinkedAbortController } from '../../connection/linked-abort.js'
import { waitForLogin } from '../../connection/login.js'
import type { Timer } from '../../platform/clock.js'
import { Event_EventType } from '../../protocol/etcd/gen/kv.js'
import { parseShortDurationMs } from '../framework/arguments/flag-values.js'
import {
  argToBytes,
  CommandError,
  defineCommand,
  goQuote,
  UsageError,
} from '../framework/command.js'
import { reportOutages } from '../framework/hints/waiting-notice.js'

export interface WaitOptions {
  key: string
  /** The condition to wait for: the key is deleted, exists (`there`), or has this value. */
  until: 'deleted' | 'there' | { value: string }
  /** The maximum time to wait, or 0 for no limit. */
  timeoutMs: number
}

export const waitCommand = defineCommand({
  declareArgs: (command) =>
    command
      .argument('<key>')
      .option('--deleted', 'wait until the key is deleted', false)
      .option('--value <string>', 'wait until the key has this value')
      .addOption<{ timeout: number }>(
        command
          .createOption('--timeout <duration>', 'maximum time to wait; 0 for no limit')
          .default(30_000, '30s')
          .argParser(parseShortDurationMs),
      ),
  options(flags, args): WaitOptions {
    const [key, ...rest] = args
    const { deleted, value, timeout: timeoutMs } = flags
    if (key === undefined || rest.length > 0) throw new UsageError('wait needs one key')
    if (deleted && value !== undefined) {
      throw new UsageError('--deleted and --value cannot be used together')
    }
    const until = deleted ? 'deleted' : value === undefined ? 'there' : { value }
    return { key, until, timeoutMs }
  },
  formats: 'any',
  async run(ctx, options) {
    const { key, until, timeoutMs } = options
    const timeoutController = new AbortController()
    // Connecting can take longer than a short --timeout. If no response has arrived when the
    // timeout expires, the abort is therefore postponed until the dial timeout has passed too.
    const progress = { hasResponse: false, isTimedOut: false }
    let timer: Timer | undefined
    if (timeoutMs > 0) {
      timer = ctx.clock.after(timeoutMs, () => {
        progress.isTimedOut = true
        const extraMs = progress.hasResponse
          ? 0
          : Math.max(0, ctx.globals.dialTimeoutMs - timeoutMs)
        timer = ctx.clock.after(extraMs, () => timeoutController.abort())
      })
    }
    const signal = new LinkedAbortController(ctx.signal, timeoutController.signal).signal
    const connection = await ctx.connect({ logsInLazily: true })
    using _outages = reportOutages(ctx, connection)
    try {
      const waitMs = timeoutMs > 0 ? timeoutMs : Number.POSITIVE_INFINITY
      await waitForLogin(connection, { waitMs, dialTimeoutMs: ctx.globals.dialTimeoutMs })
      if (await waitForCondition(connection, options, { signal, progress })) return
    } catch (error) {
      if (!timeoutController.signal.aborted || error instanceof ConnectionError) throw error
    } finally {
      timer?.cancel()
    }
    if (ctx.signal.aborted) return
    if (!progress.hasResponse) {
      const cause = connection.lastConnectError ?? new ContextError('deadlineExceeded')
      const timeout = `${timeoutMs / 1000}s`
      const problem =
        `no server responded within ${timeout}, ` +
        `so it is unknown whether ${goQuote(key)} exists`
      throw new CommandError(problem, { code: 'noConnection', cause })
    }
    const keyState =
      until === 'deleted'
        ? 'still exists'
        : until === 'there'
          ? 'does not exist'
          : `does not have the value ${goQuote(until.value)}`
    throw new CommandError(`${goQuote(key)} ${keyState} after ${timeoutMs / 1000}s`, {
      code: 'conditionNotMet',
    })
  },
})

/** Returns true once the condition holds, or false if the wait timed out or was aborted. */
async function waitForCondition(
  connection: Connection,
  { key: name, until }: WaitOptions,
  {
    signal,
    progress,
  }: { signal: AbortSignal; progress: { hasResponse: boolean; isTimedOut: boolean } },
): Promise<boolean> {
  const key = argToBytes(name)
  const isMet = (value: Buffer | undefined): boolean =>
    until === 'deleted'
      ? value === undefined
      : value !== undefined && (until === 'there' || value.equals(argToBytes(until.value)))
  for (;;) {
    const { kvs, header } = await connection.kv.range({ key }, { signal })
    progress.hasResponse = true
    if (isMet(kvs[0]?.value)) return true
    if (progress.isTimedOut) return false
    const revision = BigInt(header?.revision ?? '0')
    let isIncomplete = false
    for await (const response of connection.watch(
      { key, start_revision: String(revision + 1n) },
      { signal, baseline: { revision } },
    )) {
      for (const { type, kv } of response.events) {
        if (isMet(type === Event_EventType.DELETE ? undefined : kv?.value)) return true
      }
      isIncomplete = needsReread(response)
      if (response.canceled && !isIncomplete) throw new CommandError(response.cancel_reason)
    }
    // After a compaction or a restore, events may have been missed, so the key is read again.
    if (!isIncomplete) return false
  }
}
