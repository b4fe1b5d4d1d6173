// This module implements `lease keep-alive` without --once.

import { type CommandContext, CommandError } from '../../command.js'
import {
  createSessionErrorReporter,
  reportOutages,
  warnOfUnconfirmedEnd,
} from '../../runtime/waiting-notice.js'

/**
 * The maximum number of lines waiting to be written. Go's client buffers the same number of
 * responses.
 */
const pendingLinesMax = 16

export async function renewUntilEnd(ctx: CommandContext, leaseId: string): Promise<void> {
  const connection = await ctx.connect()
  using _outages = reportOutages(ctx, connection)
  const reportError = createSessionErrorReporter(ctx)
  /** The last failure since the last successful renewal. */
  let renewalError: unknown
  let isEndConfirmed = true
  const renewals = connection.keepAlive(leaseId, {
    signal: ctx.signal,
    // No work depends on this command, so giving up after a jump of the clock could only do harm.
    // As in etcdctl, it ends when the server has no lease, or has not responded for a TTL.
    confirmationTimeoutMs: Number.POSITIVE_INFINITY,
    onError(error) {
      renewalError = error
      reportError(error, 'renewal')
    },
    onUnconfirmedEnd() {
      isEndConfirmed = false
    },
  })
  let pendingCount = 0
  for await (const response of renewals) {
    renewalError = undefined
    // Renewal must not wait for a slow reader of standard output, so lines are dropped while the
    // queue is full. Write errors are ignored here: if the output is closed, `ctx.signal` ends the
    // loop and the CLI's entry point reports the reason.
    if (pendingCount >= pendingLinesMax) continue
    pendingCount++
    const onWritten = () => {
      pendingCount--
    }
    ctx.out.print({ kind: 'leaseKeepAlive', response }).then(onWritten, () => undefined)
  }
  if (ctx.signal.aborted) return
  await ctx.out.print({ kind: 'leaseKeepAliveEnd', leaseId })
  const cause = connection.lastConnectError ?? renewalError
  if (!isEndConfirmed) warnOfUnconfirmedEnd(ctx, cause)
  // etcdctl exits with 0.
  if (ctx.isDropIn) return
  throw isEndConfirmed
    ? new CommandError('the lease has ended, or has never existed')
    : new CommandError('the lease may still exist', { code: 'noConnection', cause })
}
