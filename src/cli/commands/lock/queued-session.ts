// This module provides the session with which `lock` and `elect` wait for their turn.
//
//   while the client waits                   what happens
//   an outage, after which the lease exists  It keeps its position, however long the outage was.
//   the lease is gone after an outage        It joins the queue again, with a new lease.
//   the lease is gone without an outage      It fails, so that revoking the lease cancels a job.
import { openSession, type TimedSession } from '../../../connection/concurrency/session.js'
import type { Connection } from '../../../connection/connect.js'
import type { CommandContext } from '../../command.js'
import { catchInterrupts, type InterruptHandler } from '../../runtime/process/interrupts.js'
import {
  createSessionErrorReporter,
  warnOfClockJump,
  warnOfUnconfirmedEnd,
} from '../../runtime/waiting-notice.js'

interface QueuedSessionOptions {
  readonly connection: Connection
  readonly ttlSeconds: number
  readonly claim: 'the lock' | 'leadership'
  /** Returns the time that is left for obtaining a lease. */
  readonly getDeadlineMs?: () => number | undefined
}

/** Calls `work` with a session, and with another if that expires in an outage before its turn. */
export async function withQueuedSession(
  ctx: CommandContext,
  { connection, ttlSeconds, claim, getDeadlineMs }: QueuedSessionOptions,
  work: (session: TimedSession, interrupts: InterruptHandler) => Promise<void>,
): Promise<void> {
  for (;;) {
    const session = await openSession(connection, ttlSeconds, {
      isProvisional: true,
      onError: createSessionErrorReporter(ctx, claim),
      onLostAfterJump: () => warnOfClockJump(ctx),
      onNotRenewed: (cause) => warnOfUnconfirmedEnd(ctx, connection.lastConnectError ?? cause),
      deadlineMs: getDeadlineMs?.(),
    })
    const interrupts = catchInterrupts(ctx)
    try {
      return await work(session, interrupts)
    } catch (error) {
      if (!session.hasExpiredInOutage || interrupts.signal.aborted) throw error
      ctx.warning(`the lease expired during an outage; waiting for ${claim} again, with a new one`)
    } finally {
      interrupts.stop()
      await session.close()
    }
  }
}
