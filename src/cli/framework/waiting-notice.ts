// This module prints the notices of a command that waits, because a silent command looks hung: what
// it is waiting for, and when it cannot reach its cluster. Each appears only after a short delay.
import type { Connection } from '../../connection/connection.js'
import type { CommandContext } from './command.js'

const noticeDelayMs = 400

/**
 * Schedules the notice and returns a function that cancels it. The notice is printed only if
 * standard error is a terminal and the CLI was invoked as tsctl.
 */
export function scheduleWaitingNotice(
  ctx: Pick<CommandContext, 'clock' | 'program' | 'stderr' | 'warn'>,
  message: string,
): () => void {
  if (ctx.program !== 'tsctl' || ctx.stderr.isTTY !== true) return () => undefined
  const timer = ctx.clock.after(noticeDelayMs, () =>
    ctx.warn(`${message}; press Ctrl-C to cancel\n`),
  )
  return () => timer.cancel()
}

const checkIntervalMs = 1000

/** A quick restart or a change of leader is over before this many checks, and is not reported. */
const checksBeforeNotice = 3

/** A stream that cannot be established fails again within this time. */
const streamRetryMs = 2000

/** Reports the outages of a connection until the result is disposed. */
export function reportOutages(
  { clock, warn }: Pick<CommandContext, 'clock' | 'warn'>,
  connection: Pick<Connection, 'lastConnectError' | 'lastStreamFailure'>,
  clusterName = 'the cluster',
): Disposable {
  let failedCheckCount = 0
  const timer = clock.every(checkIntervalMs, () => {
    const { lastConnectError, lastStreamFailure: failure } = connection
    const isFailing = failure !== undefined && clock.now() - failure.atMs < streamRetryMs
    const cause = lastConnectError ?? (isFailing ? failure.error : undefined)
    if (cause === undefined) {
      if (failedCheckCount >= checksBeforeNotice) warn(`reconnected to ${clusterName}\n`)
      failedCheckCount = 0
    } else if (++failedCheckCount === checksBeforeNotice) {
      warn(`${clusterName} is unavailable, retrying: ${cause.message}\n`)
    }
  })
  return { [Symbol.dispose]: () => timer.cancel() }
}
